"""Whether a file or a URL has what its name promises."""
import glob
import os
import re
import subprocess
import urllib.parse

import machines
import stand_ins

TIMEOUT_SECONDS = 90
MEDIA = (".ts", ".mkv", ".mp4", ".m3u8")
FILE = re.compile(r"""(?<![^\s"'=:])[\w%][\w%/-]*\.(?:ts|mkv|mp4|json|csv|sdp)\b""")
WEBSOCKET = (
    "-HConnection: Upgrade", "-HUpgrade: websocket", "-HSec-WebSocket-Version: 13",
    "-HSec-WebSocket-Key: AAAAAAAAAAAAAAAAAAAAAA==")


def missing_files(text: str) -> list[str]:
    """Glob patterns for the files that `text` names and that do not exist yet."""
    names = FILE.findall(re.sub(r"\w+://\S+", "", text))
    return [re.sub(r"(%\d*\w)+", "*", name) for name in names if not os.path.exists(name)]


def decodes(location: str, machine: str = machines.SERVER, frame_count: int = 1) -> bool:
    """Whether FFmpeg gets so many frames from the first track, which is the video if there is any."""
    command = machines.on(
        machine, "ffmpeg", "-v", "quiet", "-analyzeduration", "2M", "-i", location, "-frames:0", str(frame_count),
        "-f", "framecrc", "-")
    try:
        ended = subprocess.run(command, stdin=subprocess.DEVNULL, capture_output=True, timeout=TIMEOUT_SECONDS)
    except subprocess.TimeoutExpired:
        return False
    return ended.stdout.count(b"\n0,") >= frame_count


def is_written(pattern: str, frame_count: int = 1) -> bool:
    return any(os.path.getsize(path) and (not path.endswith(MEDIA) or decodes(path, frame_count=frame_count))
               for path in glob.glob(pattern))


def fetch(machine: str, url: str, *options: str, limit: int = -1) -> str:
    """Up to `limit` bytes of the answer, or nothing after an error. Logs in if the server asks for that."""
    command = ["curl", "-sfN", "-m", str(TIMEOUT_SECONDS), "--anyauth", "-u", stand_ins.LOGIN, *options, url]
    with subprocess.Popen(machines.on(machine, *command), stdout=subprocess.PIPE) as curl:
        assert curl.stdout
        answer = curl.stdout.read(limit)
        curl.kill()
    return answer.decode(errors="replace")


def is_served(url: str) -> bool:
    """Asks from another machine, unless the URL is a local one. The viewers' page needs its script and WebSocket too."""
    parts = urllib.parse.urlsplit(url)
    machine = machines.SERVER if parts.hostname == "127.0.0.1" else machines.VIEWER
    if parts.path.endswith(MEDIA) or parts.path.startswith(("/udp/", "/rtp/")):
        return decodes(url, machine)
    page = fetch(machine, url)
    if script := re.search(r'src="([^"]*viewer-\w+\.js)"', page):
        feed = parts._replace(path=parts.path + "live").geturl()
        return bool(fetch(machine, urllib.parse.urljoin(url, script[1])) and fetch(machine, feed, *WEBSOCKET, limit=1))
    return bool(page)
