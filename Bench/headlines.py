"""The rows that the README and the chart show. The selection is fixed, so it does not depend on which side wins."""
from dataclasses import dataclass

from records import BenchError, Row

# These rows compare Apus with libvirt.
LABELS = {
    "live-idle-512M": "Live migration, idle 512 MiB VM",
    "live-1G-200M-at-50": "Live migration, busy 1 GiB VM",
    "live-idle-512M-gap": "Client interruption, idle VM",
    "live-echo-pause": "Migration pause, minimal guest",
    "site-move-8G": "Site move, replicated 8 GiB VM",
    "guest-net-receive": "Guest network, receive",
    "guest-disk-read-32": "iSCSI reads, queue depth 32",
    "guest-disk-write-1": "iSCSI writes, queue depth 1",
}
OVERLAP_NOTE = "† marks results whose interquartile ranges overlap, so the difference may be noise."


def number(value: float) -> str:
    """Formats a value with three significant digits, or as a whole number if it is larger."""
    return f"{value:,.0f}" if value >= 100 else f"{value:.3g}"


def find(rows: list[Row], name: str) -> Row:
    for row in rows:
        if row["name"] == name:
            return row
    raise BenchError(f"The run lacks the row {name}, which the README needs. Continue the run with: make bench")


@dataclass(frozen=True)
class Headline:
    label: str
    ours: str
    peer: str
    advantage: float  # Above 1 if Apus is better.
    overlaps: bool  # Whether the interquartile ranges of the two sides overlap.

    @property
    def verdict(self) -> str:
        factor = f"{max(self.advantage, 1 / self.advantage):.1f}"
        if factor == "1.0":
            return "about equal"
        return f"{factor}× {'better' if self.advantage > 1 else 'worse'}{' †' if self.overlaps else ''}"


def headlines(rows: list[Row]) -> list[Headline]:
    result = []
    for name, label in LABELS.items():
        row = find(rows, name)
        ours, peer, unit = row["ours"]["median"], row["peer"]["median"], row["unit"]
        if min(ours, peer) <= 0:
            raise BenchError(f"The row {name} has a median that is not positive. Repeat its benchmark.")
        advantage = peer / ours if unit in ("s", "ms") else ours / peer
        sides = (row["ours"], row["peer"])
        overlaps = max(side["lowerQuartile"] for side in sides) <= min(side["upperQuartile"] for side in sides)
        result.append(Headline(label, f"{number(ours)} {unit}", f"{number(peer)} {unit}", advantage, overlaps))
    return result
