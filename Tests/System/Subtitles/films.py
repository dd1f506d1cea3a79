"""Films whose pictures show their number in 16 bars, with subtitles in each of the forms that Freshet reads."""

import pathlib
import re
import subprocess
import sys

sys.path.append(str(pathlib.Path(__file__).parent.parent / "Media"))
import transport  # type: ignore[import]  # noqa: E402

RATE = 25
SECONDS = 12
WIDTH = 256
HEIGHT = 144
# A cue is its first frame, the frame behind its last, and its text. Each has another number of words.
GERMAN = [(10, 140, "Ä"), (150, 175, "Ö O"), (175, 212, "U Ü U"), (250, 300, "A B C D")]
ENGLISH = [(25, 155, "H H H H H"), (200, 225, "O O O O O O"), (240, 280, "N N N N N N N")]
TELETEXT_PID = 0x300
HAMMING = bytes.fromhex("1502495e6473382fd0c78c9ba1b6fdea")


def ffmpeg(words, folder):
    subprocess.run(["ffmpeg", "-nostdin", "-v", "error", "-y", *words.split()], cwd=folder, check=True, timeout=300)


def text_at(cues, number):
    return next((text for first, end, text in cues if first <= number < end), "")


def subrip(cues):
    def time(frame):
        return f"00:00:{frame // RATE:02},{frame % RATE * 1000 // RATE:03}"

    blocks = (f"{index}\n{time(first)} --> {time(end)}\n{text}\n" for index, (first, end, text) in enumerate(cues, 1))
    return "\n".join(blocks)


def spaced(cues):
    """With gaps between the words that stay open in a small picture."""
    return [(first, end, text.replace(" ", "\u2003\u2003")) for first, end, text in cues]


def film(folder, name, options="-x264-params bframes=3:b-adapt=0"):
    bars = f"color=s=16x2:r={RATE},format=gray,geq=lum='255*mod(floor(N/pow(2,X)),2)'"
    picture = f"{bars},scale={WIDTH}:32:flags=neighbor,pad={WIDTH}:{HEIGHT},setsar=1,format=yuv420p"
    sound = "" if name.endswith(".h264") else "-f lavfi -i sine=r=48000 -c:a aac"
    ffmpeg(f"-f lavfi -i {picture} {sound} -t {SECONDS} -c:v libx264 -preset superfast -g 50 {options} {name}", folder)
    return folder / name


def two_languages(folder, german, english):
    """Makes film.mkv, which has the English cues, and the file of the German ones beside it."""
    film(folder, "plain.mkv")
    (folder / "english.srt").write_text(subrip(english))
    ffmpeg("-i plain.mkv -i english.srt -map 0 -map 1 -c copy -metadata:s:s language=eng film.mkv", folder)
    (folder / "film.de.srt").write_text(subrip(german), encoding="utf-16", newline="\r\n")
    return folder / "film.mkv"


def odd(values):
    return bytes(value | 128 * (1 - value.bit_count() % 2) for value in values)


def pop_on(cues, channel):
    """The pair of CEA-608 for each frame of `channel` 0 or 1: a cue is loaded in the frames before it is shown."""
    control = 0x14 + 8 * channel
    pairs = {end: (control, 0x2C) for _, end, _ in cues}
    for first, _, text in cues:
        letters = text.encode().ljust(len(text) + len(text) % 2, b"\0")
        loading = [(control, 0x20), (control, 0x2E), (control, 0x70), *zip(letters[::2], letters[1::2], strict=True)]
        pairs |= dict(enumerate([*loading, (control, 0x2F)], first - len(loading)))
    return pairs


def embedded(folder, name, first_field, second_field):
    """A film with CC1 and CC4. FFmpeg's encoder puts the captions into pictures that are out of order."""
    stream = film(folder, "plain.h264", "-bf 0 -x264-params slices=1:sliced-threads=0").read_bytes()
    fields = [pop_on(first_field, 0), pop_on(second_field, 1)]
    numbers = iter(range(RATE * SECONDS))

    def with_captions(match):
        number = next(numbers)
        triples = b"".join(bytes([0xFC + field]) + odd(fields[field].get(number, (0, 0))) for field in range(2))
        message = b"\xb5\0\x31GA94\3\x42\xff" + triples + b"\xff"
        return b"\0\0\1\6\4" + bytes([len(message)]) + message + b"\x80" + match[0]

    (folder / "captioned.h264").write_bytes(re.sub(rb"\x00\x00\x01[\x41\x65]", with_captions, stream))
    coding = "-c:v libx264 -preset superfast -g 50 -x264-params bframes=3:b-adapt=0 -c:a aac"
    ffmpeg(f"-r {RATE} -i captioned.h264 -f lavfi -i sine=r=48000 -t {SECONDS} {coding} {name}", folder)
    return folder / name


def teletext_line(row, data):
    """A data unit of ETSI EN 300 472 for magazine 8, whose bits are in the order of transmission."""
    line = bytes([HAMMING[row << 3 & 15], HAMMING[row >> 1]]) + data
    return b"\3\x2c\xe7\xe4" + bytes(int(f"{byte:08b}"[::-1], 2) for byte in line)


def teletext_packet(page, text, ticks, counter):
    """A subtitle on page 8XX: its header, which erases the page; its text; and another header, which ends it."""

    def header(number):
        nibbles = [number & 15, number >> 4, 0, 8, 0, 8, 1, 0]
        return teletext_line(0, bytes(HAMMING[each] for each in nibbles) + odd(b" " * 32))

    units = header(page) + teletext_line(22, odd(f"\x0b\x0b{text}\x0a\x0a".encode().ljust(40))) + header(0xFF)
    stamp = (2 << 36 | ticks >> 30 << 33 | (ticks >> 15 & 0x7FFF) << 17 | (ticks & 0x7FFF) << 1 | 0x100010001).to_bytes(5)
    start = b"\0\0\1\xbd\0\xb2\x84\x80\x24" + stamp.ljust(36, b"\xff")
    return bytes([0x47, 0x40 | TELETEXT_PID >> 8, TELETEXT_PID & 255, 0x10 | counter % 16]) + start + b"\x10" + units


def teletext(folder, name, german, english):
    """A film with German subtitles on page 888, and English ones on 889."""
    entry = bytes([6, 0xE0 | TELETEXT_PID >> 8, TELETEXT_PID & 255, 0xF0, 12]) + b"\x56\x0adeu\x10\x88eng\x10\x89"
    packets = []
    number = 0
    counter = 0
    for packet in transport.packets(film(folder, name, "-bf 0").read_bytes()):
        if transport.pid(packet) == 0x1000:
            table = bytearray(transport.section(packet) + entry)
            table[2] += len(entry)
            packet = (packet[:5] + table + transport.checksum(table)).ljust(188, b"\xff")
        if transport.pid(packet) == 0x100 and (ticks := transport.decoding_time(packet)) is not None:
            for page, cues in (0x88, german), (0x89, english):
                if text_at(cues, number) != text_at(cues, number - 1):
                    packets.append(teletext_packet(page, text_at(cues, number), ticks, counter))
                    counter += 1
            number += 1
        packets.append(packet)
    (folder / name).write_bytes(b"".join(packets))
    return folder / name


def faults(looks, cues, tolerance):
    """Sentences on the `looks`, each the number of a picture and the text on it. A change may be `tolerance` frames off."""
    period = RATE * SECONDS
    wrong = [
        (number, text)
        for number, text in looks
        if text not in {text_at(cues, (number + offset) % period) for offset in range(-tolerance, tolerance + 1)}
    ]
    if wrong:
        yield f"{len(wrong)} pictures have a wrong text: {wrong[:12]}"
    if missing := {text for _, _, text in cues} - {text for _, text in looks}:
        yield f"it has not shown {sorted(missing)}"


def passes(looks):
    """The `looks` of each pass of a loop."""
    groups = [[]]
    for look in looks:
        if groups[-1] and look[0] < groups[-1][-1][0] - RATE:
            groups.append([])
        groups[-1].append(look)
    return groups
