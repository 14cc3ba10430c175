"""Draws the headline rows as an SVG bar chart. Direction and text repeat what the colors show."""
from html import escape
from math import log2

from headlines import OVERLAP_NOTE, Headline

TITLE = "Apus compared with libvirt"
WIDTH, MARGIN, TOP, ROW_HEIGHT = 840, 20, 84, 46
AXIS, LONGEST_BAR = 560, 160
BETTER, WORSE, TEXT, MUTED = "#0969da", "#bc4c00", "#1f2328", "#59636e"


def text(x: int, y: int, content: str, anchor: str = "start", size: int = 14, color: str = TEXT) -> str:
    return f'<text x="{x}" y="{y}" text-anchor="{anchor}" font-size="{size}" fill="{color}">{escape(content)}</text>'


def chart(items: list[Headline], caption: str) -> str:
    bottom = TOP + ROW_HEIGHT * len(items)
    height = bottom + 58
    # On a logarithmic scale, "twice as good" and "twice as bad" have the same length.
    scale = LONGEST_BAR / max(1.0, *(abs(log2(item.advantage)) for item in items))
    description = " ".join(f"{item.label}: Apus {item.ours}, libvirt {item.peer}, {item.verdict}." for item in items)
    parts = [
        f'<svg xmlns="http://www.w3.org/2000/svg" width="{WIDTH}" height="{height}" viewBox="0 0 {WIDTH} {height}" '
        'font-family="sans-serif" role="img" aria-labelledby="title" aria-describedby="description">',
        f'<title id="title">{TITLE}</title>',
        f'<desc id="description">{escape(description)}</desc>',
        f'<rect width="{WIDTH}" height="{height}" rx="8" fill="#ffffff"/>',
        text(MARGIN, 38, TITLE, size=20),
        text(AXIS - 10, TOP - 12, "Apus is worse", "end", color=WORSE),
        text(AXIS + 10, TOP - 12, "Apus is better", color=BETTER),
    ]
    for index, item in enumerate(items):
        y = TOP + ROW_HEIGHT * index
        end = AXIS + round(scale * log2(item.advantage))
        color, anchor, gap = (BETTER, "start", 8) if item.advantage >= 1 else (WORSE, "end", -8)
        parts += [
            f'<path d="M{MARGIN} {y}H{WIDTH - MARGIN}" stroke="#d1d9e0"/>',
            text(MARGIN, y + 20, item.label),
            text(MARGIN, y + 37, f"Apus {item.ours}, libvirt {item.peer}", size=12, color=MUTED),
            f'<rect x="{min(AXIS, end)}" y="{y + 13}" width="{abs(end - AXIS)}" height="20" fill="{color}"/>',
            text(end + gap, y + 28, item.verdict, anchor),
        ]
    parts += [
        f'<path d="M{AXIS} {TOP - 26}V{bottom}" stroke="{TEXT}"/>',
        text(MARGIN, bottom + 24, f"Ratios of medians, on a logarithmic scale. {caption}", size=12, color=MUTED),
        text(MARGIN, bottom + 42, OVERLAP_NOTE, size=12, color=MUTED),
        "</svg>\n",
    ]
    return "\n".join(parts)
