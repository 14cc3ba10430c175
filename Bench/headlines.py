"""The rows of the published table, the README and the chart. The selection is fixed, so it does not depend on which side wins."""
from dataclasses import dataclass

from records import BenchError, Row


@dataclass(frozen=True)
class Entry:
    name: str
    title: str
    is_headline: bool = False  # Whether the README and the chart show the row.
    is_optional: bool = False  # Whether a complete run can lack the row.


def gap_entries(benchmark: str, guest: str, is_headline: bool) -> list[Entry]:
    """The longest client wait, followed by its two modes under libvirt."""
    return [
        Entry(f"{benchmark}-gap", f"Longest client wait, {guest}", is_headline),
        Entry(f"{benchmark}-gap-short", "– pairs in which libvirt took less than 200 ms", is_optional=True),
        Entry(f"{benchmark}-gap-long", "– pairs in which libvirt took 200 ms or more", is_optional=True),
    ]


def disk_entries(prefix: str, storage: str, headline: str = "", is_optional: bool = False) -> list[Entry]:
    return [
        Entry(f"{prefix}-disk-{verb}-{depth}", f"{storage}, 4 KiB {verb}s, queue depth {depth}", headline == f"{verb}-{depth}",
              is_optional)
        for verb in ("read", "write") for depth in (1, 32)
    ]


ENTRIES = [
    Entry("database-live", "Live migration of a database, 500 Mbit/s", True),
    Entry("database-live-best", "Live migration of a database, tuned libvirt", True),
    Entry("database-live-line", "– against the line rate"),
    Entry("database-quick", "Quick migration of a database, 500 Mbit/s"),
    Entry("database-quick-best", "Quick migration of a database, tuned libvirt"),
    Entry("database-quick-line", "– against the line rate"),
    Entry("database-drain", "Drain of four databases, 250 Mbit/s"),
    Entry("compression-cost-random", "Live migration of random data, 2 Gbit/s"),
    Entry("compression-cost-unlimited", "Live migration of a database, unlimited link"),
    Entry("live-idle-512M", "Live migration, idle 512 MiB VM", True),
    Entry("live-1G-200M-at-50", "Live migration, busy 1 GiB VM", True),
    *gap_entries("live-echo", "minimal guest", False),
    *gap_entries("live-idle-512M", "Linux guest", True),
    Entry("live-echo-pause", "Migration pause, minimal guest", True),
    Entry("pause-with-devices", "Migration pause with a TPM and two thin disks"),
    Entry("drain-8-machines", "Drain of eight VMs", is_optional=True),
    Entry("guest-net-receive", "Guest network, receive", True),
    Entry("guest-net-send", "Guest network, send"),
    *disk_entries("guest", "iSCSI", "read-32"),
    *(Entry(f"eight-guests-disk-{verb}-32", f"iSCSI, 4 KiB {verb}s of eight VMs") for verb in ("read", "write")),
    *(Entry(f"{prefix}diskd-cpu-{verb}-thread", f"{storage}, CPU time of the busiest thread of `apus-diskd` for a 4 KiB {verb}")
      for prefix, storage in (("", "iSCSI"), ("local-", "Local file")) for verb in ("read", "write")),
    *disk_entries("ceph", "Ceph"),
    *disk_entries("local", "Local file", "write-1"),
    Entry("local-disk-read-sequential", "Local file, 1 MiB reads"),
    Entry("local-disk-write-sequential", "Local file, 1 MiB writes"),
    *disk_entries("directory", "Local directory", is_optional=True),
    Entry("directory-disk-read-sequential", "Local directory, 1 MiB reads", is_optional=True),
    Entry("directory-disk-write-sequential", "Local directory, 1 MiB writes", is_optional=True),
    Entry("everyday-cli-vm-set", "`apus vm set` with 1,000 VMs"),
    Entry("everyday-cli-vm-list", "`apus vm list` with 1,000 VMs"),
    Entry("everyday-cli-apply-per-vm", "`apus apply` of 1,000 new VMs, for each VM"),
    Entry("everyday-powershell-vm-list", "`Get-ApusVM` with 1,000 VMs"),
    Entry("commit-1k-p50-etcd", "Configuration change, latency", True),
    Entry("commit-64-writers", "Configuration changes, 64 writers"),
    Entry("failover-witness-held-first-machine", "Power cut to the first running VM"),
    Entry("apusd-wakeups", "Idle `apusd` with 20 VMs, wakeups"),
    Entry("apusd-anonymous-memory", "Idle `apusd` with 20 VMs, anonymous memory"),
]


def number(value: float) -> str:
    """Formats a value with three significant digits, or as a whole number if it is larger."""
    return f"{value:,.0f}" if value >= 100 else f"{value:.3g}"


def ours(row: Row) -> str:
    return f"{number(row['ours'])} {row['unit']}"


def peer(row: Row) -> str:
    return f"{number(row['peer']['median'])} {row['unit']} ({row['peer']['name']})" if "peer" in row else ""


def ratio(row: Row) -> str:
    interval = "–".join(f"{end:.2f}" for end in row.get("interval", []))
    return f"{row['ratio']:.2f}" + (interval and f" ({interval})") if "ratio" in row else ""


def find(rows: dict[str, Row], name: str) -> Row:
    if name not in rows:
        raise BenchError(f"The run lacks the row {name}, which the README needs. Continue the run with: make bench")
    return rows[name]


def headlines(rows: dict[str, Row]) -> dict[str, Row]:
    """Returns the rows of the README and the chart by title."""
    return {entry.title: find(rows, entry.name) for entry in ENTRIES if entry.is_headline}
