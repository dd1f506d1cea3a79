#!/usr/bin/env python3
"""Plays recordings in Chromium, Firefox, mpv and VLC, from their start and after a seek. usage: players.py PROGRAM

The brightness of each picture tells its time, so a player must show the picture that FFmpeg reads at that place."""

import base64
import http.server
import json
import os
import pathlib
import subprocess
import sys
import tempfile
import threading
import time

sys.dont_write_bytecode = True
sys.path.insert(0, str(pathlib.Path(__file__).resolve().parent.parent / "Browser"))
import browsers  # noqa: E402

# The luma rises by 20 a second. A little noise in a corner makes an encoder refer to other pictures.
PICTURES = "color=s=96x64:r=25:d=10,geq=lum='if(lt(X,16),random(1)*255,20+T*20)':cb=128:cr=128"
CODINGS = {
    "closed": "-g 50 -x264-params b-adapt=0",
    # Chromium fails at every keyframe of an open GOP with a B-pyramid, also in a file that FFmpeg has written whole.
    "open": "-g 50 -x264-params open-gop=1:b-adapt=0:b-pyramid=none",
    "silent": "-g 50 -an",
}
SEEK_SECONDS = 1.5
# A player may seek to a keyframe, and may be slow to show its first picture.
TOLERANCE = 0.5
# Without preloading, a muted Firefox may hang at the start, also in files that FFmpeg has written.
PLAY = """(async () => {
  const video = Object.assign(document.createElement('video'), {muted: true, preload: 'auto'});
  const next = name => new Promise((resolve, reject) => {
    video.addEventListener(name, resolve, {once: true});
    video.onerror = () => reject(video.error.message);
    setTimeout(() => reject(`no ${name} event`), 30000);
  });
  const context = document.createElement('canvas').getContext('2d');
  const luma = () => (context.drawImage(video, 0, 0), 16 + context.getImageData(60, 30, 1, 1).data[1] * 219 / 255);
  const show = async time => {
    video.currentTime = time;
    await next('seeked');
    for (let round = 0; round < 100 && luma() == 16; round++) await new Promise(resolve => setTimeout(resolve, 50));
    return luma();
  };
  document.body.replaceChildren(video);
  video.src = URL.createObjectURL(new Blob([Uint8Array.from(atob('%s'), each => each.charCodeAt(0))], {type: '%s'}));
  await next('loadeddata');
  video.playbackRate = 8;
  video.play();
  await next('ended');
  const first = await show(0);
  context.clearRect(0, 0, 96, 64);
  return [first, await show(%s)];
})().then(result => window.result = result, error => window.result = String(error))"""


def run(*words, **options):
    return subprocess.run([str(word) for word in words], capture_output=True, timeout=120, **options)


def record(program, folder):
    """Makes recordings that join between keyframes: in one file, and in segments."""
    for name, coding in CODINGS.items():
        whole = folder / f"{name}.ts"
        sources = ["-f", "lavfi", "-i", PICTURES, "-f", "lavfi", "-i", "sine=r=48000:d=10"]
        options = f"-pix_fmt yuv420p -c:v libx264 -preset veryfast -sc_threshold 0 -c:a aac {coding}".split()
        run("ffmpeg", "-nostdin", *sources, *options, whole, check=True)
        stream = whole.read_bytes()
        joined = stream[len(stream) // 188 // 13 * 188 :]
        for ending in ("mp4", "mov", "mkv"):
            run(program, "record", "-", folder / f"{name}.{ending}", input=joined, check=True)
            run(program, "record", "-", folder / f"{name}-%01d.{ending}", "--segment", "3s", input=joined, check=True)
            yield from (folder / f"{name}.{ending}", folder / f"{name}-2.{ending}")


def seek_target(path):
    """The sound of a recording may begin before its pictures move."""
    entries = ["-select_streams", "v", "-show_entries", "packet=pts_time"]
    times = run("ffprobe", *entries, "-of", "default=nw=1:nk=1", path).stdout.split()
    return sorted(map(float, times))[1] - 0.04 + SEEK_SECONDS


def lumas(frames):
    """The luma of each picture in raw YUV 4:2:0."""
    return list(frames[30 * 96 + 60 :: 96 * 64 * 3 // 2])


class EmptyPage(http.server.BaseHTTPRequestHandler):
    def do_GET(self):
        self.wfile.write(b"HTTP/1.0 200 OK\r\nContent-Type: text/html\r\n\r\n<body>")


def wait_for(browser, expression):
    """The value of `expression`, once it is not null."""
    deadline = time.monotonic() + 120
    while (result := browser.evaluate(f"JSON.stringify({expression})")) in (None, "null") and time.monotonic() < deadline:
        time.sleep(0.05)
    return json.loads(result)


def in_browser(browser, path):
    # Firefox takes QuickTime for MP4.
    kind = "video/x-matroska" if path.suffix == ".mkv" else "video/mp4"
    script = PLAY % (base64.b64encode(path.read_bytes()).decode(), kind, seek_target(path))
    browser.evaluate(f"(window.result = null, {script}, 0)")
    return wait_for(browser, "window.result")


def in_mpv(path):
    result = []
    for start in (0, seek_target(path)):
        done = run("mpv", "--no-config", "--no-audio", f"--start={start}", "--of=rawvideo", "--ovc=rawvideo", "--o=-", path)
        result += lumas(done.stdout)[:1]
    return result


def vlc_lumas(path, start, seconds):
    shown = path.with_suffix(".yuv")
    shown.unlink(missing_ok=True)
    # VLC does not run as root.
    words = "unshare --user cvlc -q --no-dbus --no-audio --no-osd --no-drop-late-frames --no-skip-frames --play-and-exit"
    times = [f"--start-time={start}", f"--stop-time={start + seconds}"]
    run(*words.split(), *times, "-V", "yuv", "--yuv-chroma=I420", f"--yuv-file={shown}", path)
    pictures = shown.read_bytes().split(b"FRAME\n")[1:] if shown.exists() else []
    return [luma for picture in pictures for luma in lumas(picture)]


def in_vlc(path):
    first = vlc_lumas(path, 0, seek_target(path) - 1)[:1]
    if path.suffix == ".mkv":
        return first + vlc_lumas(path, seek_target(path), 0.6)[:1]
    # VLC 3 seeks in fragmented MP4 and MOV without regard to keyframes, so its picture is right only from the next one on.
    return first + [luma - 20 * 1.5 for luma in vlc_lumas(path, seek_target(path), 1.5)[-1:]]


def main():
    faults = []
    with tempfile.TemporaryDirectory() as name:
        folder = pathlib.Path(name)
        paths = list(record(os.path.abspath(sys.argv[1]), folder))
        expected = {path: lumas(run("ffmpeg", "-nostdin", "-i", path, "-f", "rawvideo", "-").stdout)[0] for path in paths}

        def check(player, path, shown):
            wanted = [expected[path], expected[path] + 20 * SEEK_SECONDS]
            is_pair = isinstance(shown, list) and len(shown) == 2
            if not is_pair or any(abs(one - other) > 20 * TOLERANCE for one, other in zip(shown, wanted, strict=True)):
                faults.append(f"{player}, {path.name}: the luma at the start and after a seek is {shown}, not {wanted}")

        for path in paths:
            check("mpv", path, in_mpv(path))
            check("VLC", path, in_vlc(path))
        # Firefox plays no blob in a page without an origin.
        server = http.server.ThreadingHTTPServer(("127.0.0.1", 0), EmptyPage)
        threading.Thread(target=server.serve_forever, daemon=True).start()
        for kind in (browsers.Chromium, browsers.Firefox):
            (folder / kind.__name__).mkdir()
            browser = kind(str(folder / kind.__name__), (400, 300))
            try:
                browser.open(f"http://127.0.0.1:{server.server_port}/")
                wait_for(browser, "location.port && document.body && 1 || null")
                knows_matroska = browser.evaluate("document.createElement('video').canPlayType('video/x-matroska')")
                for path in paths:
                    if knows_matroska or path.suffix != ".mkv":
                        check(kind.__name__, path, in_browser(browser, path))
            finally:
                browser.close()
    print(*faults, f"players: {len(faults)} faults in {len(paths)} recordings", sep="\n")
    return int(bool(faults))


if __name__ == "__main__":
    sys.exit(main())
