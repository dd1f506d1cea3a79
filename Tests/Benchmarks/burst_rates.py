"""Judges how bursty a series of datagrams is. Times are in seconds, sizes in bytes and rates in bit/s."""
from collections.abc import Sequence

# The time and the size of each datagram, in the order of time.
Arrivals = Sequence[tuple[float, int]]
# Times that differ by less count as equal, so that rounding adds no datagram to a window.
RESOLUTION = 1e-9


def peak_rate(arrivals: Arrivals, window: float) -> float:
    """The highest rate in a sliding window. Two datagrams that are a whole window apart are never in it together."""
    first = 0
    held = 0
    most = 0
    for time, size in arrivals:
        held += size
        while time - arrivals[first][0] > window - RESOLUTION:
            held -= arrivals[first][1]
            first += 1
        most = max(most, held)
    return 8 * most / window


def slowest_link(arrivals: Arrivals, queue: float) -> float:
    """The lowest rate at which no datagram waits longer than `queue` for its transmission to begin.

    A datagram's own transmission does not count, so an idle link takes one however slow it is.
    """
    low = 0.0
    high = 8 * sum(size for _, size in arrivals) / queue
    while high - low > 1:
        rate = (low + high) / 2
        if _overflows(arrivals, rate, queue):
            low = rate
        else:
            high = rate
    return high


def rate_series(arrivals: Arrivals, window: float) -> list[float]:
    """The rate in each of the consecutive windows from the first datagram on."""
    start = arrivals[0][0]
    rates = [0.0] * (int((arrivals[-1][0] - start) / window) + 1)
    for time, size in arrivals:
        rates[int((time - start) / window)] += 8 * size / window
    return rates


def _overflows(arrivals: Arrivals, rate: float, queue: float) -> bool:
    """True if a link of this rate loses a datagram."""
    idle_from = float("-inf")
    for time, size in arrivals:
        if idle_from - time > queue:
            return True
        idle_from = max(idle_from, time) + 8 * size / rate
    return False
