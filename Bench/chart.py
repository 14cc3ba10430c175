"""Draws the headline rows as an SVG bar chart. Direction and text repeat what the colors show."""
from html import escape
from math import log2

from headlines import ours, peer
from records import Row

TITLE = "Apus compared with libvirt and etcd"
WIDTH, MARGIN, TOP, ROW_HEIGHT = 840, 20, 84, 46
AXIS, LONGEST_BAR = 590, 160
BETTER, WORSE, NEUTRAL, TEXT, MUTED = "#54aeff", "#fb8f44", "#afb8c1", "#1f2328", "#59636e"


def text(x: int, y: int, content: str, anchor: str = "start", size: int = 14, color: str = TEXT) -> str:
    return f'<text x="{x}" y="{y}" text-anchor="{anchor}" font-size="{size}" fill="{color}">{escape(content)}</text>'


def advantages(row: Row) -> list[float]:
    """Returns the ratio and the ends of its interval as logarithms that are positive if Apus is better."""
    return [log2(value) * (1 if row["better"] == "higher" else -1) for value in [row["ratio"], *row.get("interval", [])]]


def chart(items: dict[str, Row], caption: str) -> str:
    bottom = TOP + ROW_HEIGHT * len(items)
    height = bottom + 58
    # On a logarithmic scale, "twice as good" and "twice as bad" have the same length.
    scale = LONGEST_BAR / max(1.0, *(abs(value) for row in items.values() for value in advantages(row)))
    description = " ".join(f"{title}: Apus {ours(row)}, peer {peer(row)}, {row['verdict']}." for title, row in items.items())
    parts = [
        f'<svg xmlns="http://www.w3.org/2000/svg" width="{WIDTH}" height="{height}" viewBox="0 0 {WIDTH} {height}" '
        'font-family="sans-serif" role="img" aria-labelledby="title" aria-describedby="description">',
        f'<title id="title">{TITLE}</title>',
        f'<desc id="description">{escape(description)}</desc>',
        f'<rect width="{WIDTH}" height="{height}" rx="8" fill="#ffffff"/>',
        text(MARGIN, 38, TITLE, size=20),
        text(AXIS - 10, TOP - 12, "Apus is worse", "end"),
        text(AXIS + 10, TOP - 12, "Apus is better"),
    ]
    for index, (title, row) in enumerate(items.items()):
        y = TOP + ROW_HEIGHT * index
        ends = [AXIS + round(scale * value) for value in advantages(row)]
        color = {"ahead": BETTER, "behind": WORSE}.get(row["verdict"], NEUTRAL)
        label_x, anchor = (max(ends) + 8, "start") if ends[0] >= AXIS else (min(ends) - 8, "end")
        parts += [
            f'<path d="M{MARGIN} {y}H{WIDTH - MARGIN}" stroke="#d1d9e0"/>',
            text(MARGIN, y + 20, title),
            text(MARGIN, y + 37, f"Apus {ours(row)}, peer {peer(row)}", size=12, color=MUTED),
            f'<rect x="{min(AXIS, ends[0])}" y="{y + 13}" width="{abs(ends[0] - AXIS)}" height="20" fill="{color}"/>',
            f'<path d="M{min(ends)} {y + 23}H{max(ends)}" stroke="{TEXT}" stroke-width="2"/>',
            text(label_x, y + 28, row["verdict"], anchor),
        ]
    parts += [
        f'<path d="M{AXIS} {TOP - 26}V{bottom}" stroke="{TEXT}"/>',
        text(MARGIN, bottom + 24, "Median ratios with their 95% confidence intervals, on a logarithmic scale.", size=12, color=MUTED),
        text(MARGIN, bottom + 42, caption, size=12, color=MUTED),
        "</svg>\n",
    ]
    return "\n".join(parts)
