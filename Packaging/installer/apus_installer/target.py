"""Erases the system disk, copies the prebuilt system to it, and configures that system."""
import os
import re
import shutil
import subprocess
import sys
from pathlib import Path

from . import InstallerError, dialog
from .disks import ROOT_PARTITION_NAME, Disk
from .hardware import MEDIUM, refresh_udev, run
from .settings import Settings

TARGET = Path("/mnt")
LOG = Path("/run/apus-installer.log")


def configuration_files(settings: Settings) -> dict[str, str]:
    """Returns the content of each file that depends on the settings."""
    name, _, domain = settings.hostname.partition(".")
    port = settings.interface.name
    bridge = [f"address {settings.address}", *([f"gateway {settings.gateway}"] if settings.gateway else []),
              f"bridge_ports {port}", f"bridge_hw {port}", "bridge_stp off", "bridge_fd 0",
              "up ip link set br0 type bridge mcast_snooping 0"]
    return {
        "etc/hostname": f"{name}\n",
        "etc/hosts": f"127.0.0.1 localhost\n::1 localhost ip6-localhost ip6-loopback\n"
                     f"{settings.address.ip} {settings.hostname}{f' {name}' if domain else ''}\n",
        "etc/resolv.conf": (f"search {domain}\n" if domain else "") + "".join(f"nameserver {server}\n" for server in settings.dns),
        "etc/network/interfaces": "source /etc/network/interfaces.d/*\n\nauto lo\niface lo inet loopback\n\n"
                                  f"auto br0\niface br0 {'inet' if settings.address.version == 4 else 'inet6'} static\n"
                                  + "".join(f"    {line}\n" for line in bridge),
        "etc/apus/first-boot": f"{settings.address.ip}\n",
    }


def grub_settings(kernel_command_line: str) -> str:
    """The host keeps the installer's serial console, and the kernel parameters after "---", as with Debian's installer."""
    own, _, added = kernel_command_line.partition(" ---")
    words = [word for word in own.split() if word.startswith("console=ttyS")] + added.split()
    if any(word.startswith("console=") for word in words):
        words.insert(0, "console=tty0")
    parameters = re.sub(r'([$`"\\])', r"\\\1", " ".join(words))
    return f'GRUB_CMDLINE_LINUX="$GRUB_CMDLINE_LINUX {parameters}"\n'


def install(disk: Disk, settings: Settings) -> None:
    device = f"/dev/{disk.name}"
    prefix = device + ("p" if device[-1].isdigit() else "")
    efi, root = f"{prefix}2", f"{prefix}3"

    dialog.show_progress(0, f"Erasing {disk}")
    # The layout suits both BIOS and UEFI.
    run("sfdisk", "--lock", "--wipe", "always", "--wipe-partitions", "always", device, stdin=(
        "label: gpt\nsize=1MiB, type=21686148-6449-6E6F-744E-656564454649\nsize=512MiB, type=uefi\ntype=linux\n"))
    refresh_udev()
    run("mkfs.vfat", "-F", "32", efi)
    run("mkfs.ext4", "-q", "-F", "-m", "1", root)
    # Without udev's link for the UUID, GRUB would boot by the device name, which can be a SAN disk at the next boot.
    refresh_udev()
    run("mount", "-t", "ext4", root, TARGET)

    dialog.show_progress(5, "Copying the system")
    _copy_system()

    dialog.show_progress(80, "Configuring the system")
    (TARGET / "boot/efi").mkdir(exist_ok=True)
    run("mount", "-t", "vfat", efi, TARGET / "boot/efi")
    for directory in ("dev", "proc", "sys", "run"):
        run("mount", "--rbind", f"/{directory}", TARGET / directory)
    files = configuration_files(settings)
    files["etc/fstab"] = f"UUID={_uuid(root)} / ext4 errors=remount-ro 0 1\nUUID={_uuid(efi)} /boot/efi vfat umask=0077 0 2\n"
    files["etc/default/grub.d/apus.cfg"] = grub_settings(Path("/proc/cmdline").read_text())
    for path, content in files.items():
        (TARGET / path).parent.mkdir(parents=True, exist_ok=True)
        (TARGET / path).write_text(content)
    _in_target("chpasswd", *(["--encrypted"] if settings.is_password_hashed else []), stdin=f"admin:{settings.password}\n")
    if settings.ssh_key:
        _in_target("runuser", "-u", "admin", "--", "sh", "-c", "umask 077; mkdir /home/admin/.ssh; cat >/home/admin/.ssh/authorized_keys",
                   stdin=f"{settings.ssh_key}\n")

    dialog.show_progress(85, "Installing the boot loader")
    _install_boot_loader(device)

    dialog.show_progress(97, "Writing the remaining data to the disk")
    shutil.copy(LOG, TARGET / "var/log")
    run("umount", "--recursive", TARGET)
    # Only a complete installation gets the name that protects it from the next unattended installation.
    run("sfdisk", "--lock", "--part-label", device, "3", ROOT_PARTITION_NAME)
    os.sync()


def _copy_system() -> None:
    command = ["timeout", "2h", "unsquashfs", "-force", "-dest", str(TARGET), str(MEDIUM / "apus/system.squashfs")]
    failure = ""
    with subprocess.Popen(command, stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True) as copy:
        for line in copy.stdout or []:
            if bar := re.search(r"^\[.* (\d+)%$", line):
                dialog.show_progress(5 + int(bar[1]) * 75 // 100)
            elif line.strip():
                print(line, end="", file=sys.stderr)
                if re.search("error|fail", line, re.IGNORECASE):
                    failure = failure or line.strip()
    if copy.returncode:
        raise InstallerError(f"The system could not be copied. Check the installation medium and the disk. {failure}")


def _install_boot_loader(device: str) -> None:
    """Installs Debian's GRUB package for this firmware, so that its updates reach the disk."""
    if Path("/sys/firmware/efi").exists():
        run("mount", "-t", "efivarfs", "efivarfs", TARGET / "sys/firmware/efi/efivars")
        # The removable path boots the host even if its firmware loses the boot entry.
        package, selection = "grub-efi-amd64", "grub2/force_efi_extra_removable boolean true"
        options = ["--target=x86_64-efi", "--force-extra-removable"]
    else:
        stable_name = next((str(link) for link in sorted(Path("/dev/disk/by-id").glob("*")) if str(link.resolve()) == device), device)
        package, selection = "grub-pc", f"grub-pc/install_devices multiselect {stable_name}"
        options = ["--target=i386-pc", device]
    packages = TARGET / "var/cache/apus-installer"
    _in_target("debconf-set-selections", stdin=f"{package} {selection}\n")
    _in_target("dpkg", "--install", f"/{next(packages.glob(f'{package}_*.deb')).relative_to(TARGET)}")
    shutil.rmtree(packages)
    _in_target("grub-install", *options)
    _in_target("update-grub")


def _in_target(*command: str, stdin: str = "") -> None:
    run("chroot", TARGET, *command, stdin=stdin)


def _uuid(device: str) -> str:
    return run("blkid", "--probe", "--match-tag", "UUID", "--output", "value", device).strip()
