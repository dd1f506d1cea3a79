"""Virtual displays, and what they show when. A process of its own reads their pixels."""

import bisect
import dataclasses
import mmap
import multiprocessing
import os
import pathlib
import struct
import subprocess
import time
from typing import Any

from clips import COLUMNS, HEIGHT, ROWS, WIDTH, WORD_BITS, number_in

# Seconds between two looks at the displays.
INTERVAL = 0.004
BLANK = -1
DAMAGED = -2
WHOLE = (range(ROWS), range(2))
BITS = bytes(ord("1") if level > 127 else ord("0") for level in range(256))


def quarter(index: int) -> tuple[range, range]:
    """The rows and the words of a row in one of four tiles, which count from 1."""
    row, half = divmod(index - 1, 2)
    return range(row * ROWS // 2, (row + 1) * ROWS // 2), range(half, half + 1)


@dataclasses.dataclass
class Change:
    """From `time` on, a display shows the picture `number`, or is BLANK or DAMAGED."""

    time: float
    number: int


class Display:
    """An Xvfb server. `part` is the part of the picture that is expected to fill it."""

    def __init__(self, folder: pathlib.Path, part: tuple[range, range] = WHOLE) -> None:
        folder.mkdir()
        self.folder = folder
        self.part = part
        reader, writer = os.pipe()
        words = f"Xvfb -displayfd {writer} -screen 0 {WIDTH}x{HEIGHT}x24 -fbdir . -nolisten tcp -nocursor -noreset -ac"
        words += " -extension GLX"
        self.server = subprocess.Popen(words.split(), cwd=folder, pass_fds=[writer], stderr=subprocess.DEVNULL)
        os.close(writer)
        with open(reader) as answer:
            self.name = f":{int(answer.readline())}"
        self.changes: list[Change] = []
        self.log = open(folder / "changes", "a+b", buffering=0)
        self.read_count = 0

    def history(self) -> list[Change]:
        news = os.pread(self.log.fileno(), 1 << 24, self.read_count)
        self.read_count += len(news)
        self.changes += [Change(*fields) for fields in struct.iter_unpack("dq", news)]
        return self.changes

    def shown(self, when: float) -> int:
        """What it has shown at `when`, as of the last call of `history`."""
        index = bisect.bisect_right(self.changes, when, key=lambda change: change.time)
        return self.changes[index - 1].number if index else BLANK

    def close(self) -> None:
        self.server.terminate()
        self.server.wait()
        self.log.close()


class Reader:
    """Reads the number from a display's frame buffer, which is a file in the XWD format."""

    def __init__(self, display: Display) -> None:
        self.display = display
        with open(display.folder / "Xvfb_screen0", "rb") as file:
            self.pixels = mmap.mmap(file.fileno(), 0, prot=mmap.PROT_READ)
        header = struct.unpack_from(">20I", self.pixels)
        rows, halves = display.part
        step = 4 * WIDTH * 2 // (COLUMNS * len(halves))
        green = header[0] + 12 * header[19] + step // 2 + 1
        tops = [green + header[12] * ((2 * index + 1) * HEIGHT // (2 * len(rows))) for index in range(len(rows))]
        self.lines = [slice(top, top + 4 * WIDTH - step // 2, step) for top in tops]
        self.last_cells: list[bytes] = []
        self.number = BLANK

    def cells(self) -> list[bytes]:
        return [self.pixels[line].translate(BITS) for line in self.lines]

    def look(self) -> None:
        cells = self.cells()
        if cells == self.last_cells or cells != self.cells():
            return
        self.last_cells = cells
        number = self.judge(cells)
        if number != self.number:
            self.number = number
            self.display.log.write(struct.pack("dq", time.monotonic(), number))

    def judge(self, cells: list[bytes]) -> int:
        rows, halves = self.display.part
        numbers = [
            number_in(int(line[index * WORD_BITS : (index + 1) * WORD_BITS][::-1], 2), row, half)
            if len(set(line)) > 1 else BLANK
            for row, line in zip(rows, cells, strict=True)
            for index, half in enumerate(halves)
        ]
        switches = sum(first != second for first, second in zip(numbers, numbers[1:], strict=False))
        # The server may be halfway through drawing the next picture.
        return DAMAGED if numbers[0] is None or None in numbers or switches > 1 else numbers[0]


def watch(displays: list[Display], is_over: Any) -> None:
    readers = [Reader(display) for display in displays]
    while not is_over.wait(INTERVAL):
        for reader in readers:
            reader.look()


class Camera:
    """Looks at `displays` until it is closed."""

    def __init__(self, displays: list[Display]) -> None:
        context = multiprocessing.get_context("fork")
        self.is_over = context.Event()
        self.process = context.Process(target=watch, args=(displays, self.is_over), daemon=True)
        self.process.start()

    def close(self) -> None:
        self.is_over.set()
        self.process.join()
