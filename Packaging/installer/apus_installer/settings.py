"""The settings of an installation. Typed values and the answer file pass the same checks."""
import ipaddress
import re
from dataclasses import dataclass, field

from . import InstallerError

Address = ipaddress.IPv4Address | ipaddress.IPv6Address
HostAddress = ipaddress.IPv4Interface | ipaddress.IPv6Interface


@dataclass(frozen=True)
class Interface:
    name: str
    mac: str
    has_link: bool

    def __str__(self) -> str:
        return f"{self.name} ({self.mac}; {'connected' if self.has_link else 'no link'})"


@dataclass(frozen=True)
class Settings:
    hostname: str
    interface: Interface
    address: HostAddress
    gateway: Address | None
    dns: list[Address]
    password: str = field(repr=False)
    is_password_hashed: bool = False
    ssh_key: str | None = None


def parse_hostname(text: str) -> str:
    name = text.strip().lower()
    labels = name.split(".")
    if (len(name) > 253 or not all(re.fullmatch(r"[a-z0-9]([a-z0-9-]{0,61}[a-z0-9])?", label) for label in labels)
            or labels[0].isdigit() or labels[0] == "localhost"):
        raise InstallerError(f'"{text}" is not a valid host name. Use up to 63 letters, digits and hyphens, such as n1 or n1.example.com.')
    return name


def parse_address(text: str) -> HostAddress:
    example = "Enter an address with its prefix length, such as 192.168.1.10/24."
    if "/" not in text:
        raise InstallerError(f'"{text}" has no prefix length. {example}')
    try:
        address = ipaddress.ip_interface(text.strip())
    except ValueError:
        raise InstallerError(f'"{text}" is not a valid IP address. {example}') from None
    if "%" in text or address.ip.is_link_local or address.network.prefixlen == 0 or not _is_host(address.ip, address):
        raise InstallerError(f"A host cannot use the address {text}. {example}")
    return address


def parse_gateway(text: str, host: HostAddress) -> Address | None:
    """Returns None for an empty text or "none"."""
    if text.strip().lower() in ("", "none"):
        return None
    gateway = _parse_ip(text)
    if gateway == host.ip:
        raise InstallerError(f"The gateway {gateway} is the address of this host. Enter the address of your router.")
    is_link_local = gateway.version == host.version == 6 and gateway.is_link_local
    if not is_link_local and (gateway not in host.network or not _is_host(gateway, host)):
        raise InstallerError(f"The gateway {gateway} is not a host in the network {host.network}. Enter the address of your router.")
    return gateway


def parse_dns(text: str) -> list[Address]:
    servers = [] if text.strip().lower() == "none" else [_parse_ip(word) for word in text.replace(",", " ").split()]
    if len(servers) > 3:
        raise InstallerError(f"Linux uses at most 3 DNS servers, but you entered {len(servers)}.")
    return servers


def parse_password(text: str) -> str:
    if not 8 <= len(text) <= 128 or not text.isprintable():
        raise InstallerError("The password must have 8 to 128 printable characters.")
    return text


def default_interface(interfaces: list[Interface]) -> Interface | None:
    """Returns the only interface, or the only one with a link. Returns None if the user must choose."""
    if not interfaces:
        raise InstallerError("The installer found no network interface. Check that Debian supports the network adapter.")
    candidates = [interface for interface in interfaces if interface.has_link] or interfaces
    return candidates[0] if len(candidates) == 1 else None


def _parse_ip(text: str) -> Address:
    try:
        address = ipaddress.ip_address(text.strip())
    except ValueError:
        address = None
    if address is None or "%" in text or address.is_unspecified or address.is_multicast:
        raise InstallerError(f'"{text}" is not a valid IP address. Enter an address such as 192.168.1.1.')
    return address


def _is_host(ip: Address, host: HostAddress) -> bool:
    network = host.network
    is_reserved = network.version == 4 and network.prefixlen < 31 and ip in (network.network_address, network.broadcast_address)
    return not (is_reserved or ip.is_loopback or ip.is_multicast or ip.is_unspecified)
