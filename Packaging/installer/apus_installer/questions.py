"""The questions of an interactive installation."""
from . import InstallerError, dialog
from .disks import Disk
from .settings import Interface, Settings, default_interface, parse_address, parse_dns, parse_gateway, parse_hostname, parse_password


class Questions:
    """Keeps the answers, so that they are the defaults after Go Back."""

    def __init__(self, disks: list[Disk], interfaces: list[Interface]) -> None:
        self.disks = disks
        self.interfaces = interfaces
        self.only_interface = default_interface(self.interfaces)
        self.previous: dict[str, str] = {}

    def ask(self) -> tuple[Disk, Settings]:
        """Raises GoBack if the user leaves the first question."""
        steps = [self.ask_disk, self.ask_hostname, self.ask_address, self.ask_gateway, self.ask_dns, self.ask_password, self.confirm]
        if self.only_interface:
            self.interface = self.only_interface
        else:
            steps.insert(2, self.ask_interface)
        index = 0
        while index < len(steps):
            try:
                steps[index]()
                index += 1
            except dialog.GoBack:
                if index == 0:
                    raise
                index -= 1
            except _Declined:
                index = 0
        return self.disk, Settings(self.hostname, self.interface, self.address, self.gateway, self.dns, self.password)

    def ask_disk(self) -> None:
        refused = [f"{disk}: {disk.refusal}" for disk in self.disks if disk.refusal and not disk.name.startswith("sr")]
        note = "\n\nThe installer does not use these disks:\n" + "\n".join(refused[:6]) if refused else ""
        note += f"\nand {len(refused) - 6} more" if len(refused) > 6 else ""
        usable = [disk for disk in self.disks if not disk.refusal]
        if not usable:
            raise InstallerError(f"The installer found no disk for the system. Add a local disk of at least 16 GB.{note}")
        text = f"Select the disk for the system. The installer asks before it erases the disk.{note}"
        self.disk = dialog.choose("System disk:", text, usable, lambda disk: disk.row)

    def ask_hostname(self) -> None:
        self.hostname = dialog.ask(
            "Host name:", "Enter a name such as n1 or n1.example.com. Its first part is the node name, which must be unique in a cluster.",
            parse_hostname, self.previous.get("hostname", ""))
        self.previous["hostname"] = self.hostname

    def ask_interface(self) -> None:
        self.interface = dialog.choose(
            "Network interface:", "Select the interface for the web console and the VMs.",
            sorted(self.interfaces, key=lambda interface: not interface.has_link))

    def ask_address(self) -> None:
        self.address = dialog.ask(
            "IP address:", f"Enter a static address with its prefix length, such as 192.168.1.10/24, for {self.interface}.",
            parse_address, self.previous.get("address", ""))
        self.previous["address"] = str(self.address)

    def ask_gateway(self) -> None:
        first = next(iter(self.address.network.hosts()))
        key = f"gateway in {self.address.network}"
        self.gateway = dialog.ask(
            "Gateway:", 'Enter the address of your router, or "none".', lambda text: parse_gateway(text, self.address),
            self.previous.get(key, "none" if first == self.address.ip else str(first)))
        self.previous[key] = str(self.gateway or "none")

    def ask_dns(self) -> None:
        self.dns = dialog.ask(
            "DNS servers:", 'Enter up to three addresses, or "none". The host needs DNS for updates and time synchronization.',
            parse_dns, self.previous.get("dns", str(self.gateway or "none")))
        self.previous["dns"] = " ".join(map(str, self.dns)) or "none"

    def ask_password(self) -> None:
        text = "The user admin signs in to the web console and to the host with this password. The keyboard has the US layout."
        while True:
            self.password = dialog.ask("Administrator password:", text, parse_password, kind="password")
            if dialog.ask("Repeat the password:", "Enter the same password again.", str, kind="password") == self.password:
                return
            dialog.show_error("Invalid value", "The passwords do not match.")

    def confirm(self) -> None:
        content = ", ".join(f"{each.type} {each.label}".strip() for each in self.disk.file_systems[:6])
        if self.disk.has_apus_system:
            content = "an Apus installation, with any VMs on its local volume"
        text = f"The installer will erase ALL DATA on this disk:\n\n{self.disk}\n" + (f"It contains: {content}\n" if content else "")
        text += f"\nHost: {self.hostname}, {self.address} on {self.interface.name}, gateway {self.gateway or 'none'}"
        if not dialog.confirm(f"Erase {self.disk.name} and install Apus?", text):
            raise _Declined


class _Declined(Exception):
    """The user did not confirm the erasure."""
