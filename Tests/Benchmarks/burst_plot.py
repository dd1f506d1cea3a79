"""Draws rates against time as SVG. There is no background, and the colours have contrast on both white and black."""
import math
from collections.abc import Mapping, Sequence
from html import escape

WIDTH = 720
LEFT = 44
RIGHT = 704
# The heights of a panel's plot, of its title, and of the time axis.
PLOT_HEIGHT = 76
TITLE_HEIGHT = 32
AXIS_HEIGHT = 40
GREY = "#78808a"
BLUE = "#2f81e0"
STEPS_PER_LINE = 12


def plot(panels: Mapping[str, Sequence[float]], step: float) -> str:
    """One panel for each title, on a common scale. Its values are in Mbit/s, and `step` seconds apart."""
    highest = max(max(rates) for rates in panels.values())
    unit = _round_up(highest / 10)
    top = unit * math.ceil(highest / unit)
    seconds = step * max(len(rates) for rates in panels.values())
    scale = (RIGHT - LEFT) / seconds
    bottom = len(panels) * (TITLE_HEIGHT + PLOT_HEIGHT)
    height = bottom + AXIS_HEIGHT
    caption = f"Mbit/s over {1000 * step:g} ms, against seconds"
    lines = [f'<svg xmlns="http://www.w3.org/2000/svg" width="{WIDTH}" height="{height}" viewBox="0 0 {WIDTH} {height}"',
             f'     role="img" font-family="sans-serif" font-size="13" fill="{GREY}">',
             f"  <title>{caption}</title>"]
    for number, (title, rates) in enumerate(panels.items(), 1):
        lines.append(f'  <g transform="translate({LEFT} {number * (TITLE_HEIGHT + PLOT_HEIGHT)})">')
        lines += _panel(title, rates, top, step * scale)
        lines.append("  </g>")
    tick = _round_up(seconds / 12)
    for number in range(int(seconds / tick) + 1):
        position = LEFT + number * tick * scale
        lines.append(f'  <text x="{position:.0f}" y="{bottom + 16}" text-anchor="middle">{number * tick:g}</text>')
    lines.append(f'  <text x="{(LEFT + RIGHT) // 2}" y="{bottom + 35}" text-anchor="middle">{caption}</text>')
    return "\n".join([*lines, "</svg>", ""])


def _panel(title: str, rates: Sequence[float], top: float, step_width: float) -> list[str]:
    """The elements of a panel, whose origin is at its lower left corner."""
    width = RIGHT - LEFT
    steps = [f"V{-PLOT_HEIGHT * rate / top:.1f}H{number * step_width:.1f}" for number, rate in enumerate(rates, 1)]
    rows = [" ".join(steps[start:start + STEPS_PER_LINE]) for start in range(0, len(steps), STEPS_PER_LINE)]
    return [f'    <text y="{-PLOT_HEIGHT - 6}" font-weight="bold">{escape(title)}</text>',
            f'    <text x="-6" y="{4 - PLOT_HEIGHT}" text-anchor="end">{top:g}</text>',
            '    <text x="-6" y="4" text-anchor="end">0</text>',
            f'    <path stroke="{GREY}" stroke-opacity="0.4" d="M0 0H{width} M0 {-PLOT_HEIGHT}H{width}"/>',
            f'    <path fill="{BLUE}" d="M0 0',
            *(f"      {row}" for row in rows),
            '      V0Z"/>']


def _round_up(value: float) -> float:
    """The next of 1, 2 and 5 times a power of ten."""
    power = 10.0 ** math.floor(math.log10(value))
    return next(factor * power for factor in (1, 2, 5, 10) if factor * power >= value)
