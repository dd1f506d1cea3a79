"""Computes the schedule with the lowest peak for a stream that is known in advance.

The bytes sent by each time lie between two staircases: what is due, and what may leave. The shortest path between them
has the lowest peak rate (Salehi, Zhang, Kurose and Towsley, "Supporting stored video", 1998).
"""
from bisect import bisect_left, bisect_right
from collections.abc import Sequence

from harness.media import DATAGRAM_SIZE, PACKET_SIZE

# The earliest and the latest time of a TS packet. The first lies before the second.
Span = tuple[float, float]
# A time, and the least and the most that may have been sent by then.
Gate = tuple[float, int, int]
# A time, and what has been sent by then.
Point = tuple[float, int]


def optimal_arrivals(spans: Sequence[Span]) -> list[tuple[float, int]]:
    """The time and size of each datagram of the best schedule. A datagram leaves when the path reaches its last byte."""
    path = taut_string(corridor(spans))
    total = path[-1][1]
    arrivals = []
    corner = 1
    for sent in range(0, total, DATAGRAM_SIZE):
        goal = min(sent + DATAGRAM_SIZE, total)
        while path[corner][1] < goal:
            corner += 1
        start, amount = path[corner - 1]
        arrivals.append((start + (goal - amount) / _slope(path[corner - 1], path[corner]), goal - sent))
    return arrivals


def corridor(spans: Sequence[Span]) -> list[Gate]:
    """The bounds in bytes at each time at which one of them steps."""
    earliest = sorted(span[0] for span in spans)
    latest = sorted(span[1] for span in spans)
    return [(time, PACKET_SIZE * bisect_right(latest, time), PACKET_SIZE * bisect_left(earliest, time))
            for time in sorted({*earliest, *latest})]


def taut_string(gates: Sequence[Gate]) -> list[Point]:
    """The corners of the shortest path through the gates. The first gate and the last one each allow a single value."""
    path = [gates[0][:2]]
    index = 0
    while index < len(gates) - 1:
        index, amount = _next_corner(gates, index, path[-1])
        path.append((gates[index][0], amount))
    return path


def _next_corner(gates: Sequence[Gate], start: int, origin: Point) -> tuple[int, int]:
    """The gate and the amount at which the path from `origin`, in the gate `start`, must bend or end."""
    lowest = float("-inf")
    highest = float("inf")
    floor = (start, origin[1])
    ceiling = floor
    for index in range(start + 1, len(gates)):
        time, least, most = gates[index]
        needed = _slope(origin, (time, least))
        allowed = _slope(origin, (time, most))
        if needed > highest:
            return ceiling
        if allowed < lowest:
            return floor
        if needed >= lowest:
            lowest = needed
            floor = (index, least)
        if allowed <= highest:
            highest = allowed
            ceiling = (index, most)
    return floor


def _slope(start: Point, end: Point) -> float:
    """The rate between two points."""
    return (end[1] - start[1]) / (end[0] - start[0])
