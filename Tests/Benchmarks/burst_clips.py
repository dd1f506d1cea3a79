"""Makes the clips of `scripts/bench bursts`: 720p25 H.264 of constant quality, with AAC, in MP4."""
import hashlib
import os
import random
import subprocess
import tempfile
from pathlib import Path

from harness.build import BUILD_FOLDER
from harness.media import FFMPEG
from harness.report import progress

SECONDS = 20
SOUND = "anoisesrc=color=pink:amplitude=0.2:sample_rate=48000:seed=1"
ENCODING = ["-c:v", "libx264", "-preset", "veryfast", "-pix_fmt", "yuv420p", "-c:a", "aac", "-ac", "2"]

# A slide has text and a grainy picture, and changes every five seconds. The speaker is in a corner.
LECTURE = """
    mandelbrot=s=560x420:r=1/5:start_scale=0.02:end_scale=0.002:end_pts=4, format=yuv420p, noise=c0s=14:c0f=t [picture];
    color=white:s=1280x720:r=1/5, drawtext=textfile=text:font=Sans:fontsize=22:line_spacing=8:x=40:y=30-720*n [text];
    [text][picture] overlay=680:40, fps=25 [slides];
    testsrc2=s=320x180:r=25, noise=c0s=6:c0f=t [speaker];
    [slides][speaker] overlay=920:500
"""
# The camera pans over a grainy picture. A cut every 3.3 seconds leads to a scene with another speed.
FILM = """
    mandelbrot=s=1920x1080:r=0.3:start_scale=0.05:end_scale=0.001:end_pts=6:maxiter=400, format=yuv420p,
    noise=c0s=10:c0f=t, hue=h=70*n, fps=25,
    crop=1280:720:320+300*sin(t*(0.2+0.4*mod(floor(t*0.3)\\,3))):180+160*cos(t*0.5), noise=c0s=5:c0f=t
"""
# A page of text scrolls during one second of every seven, and the pointer moves.
SCREEN = """
    color=0x202428:s=1280x2400:r=25:d=0.04,
    drawtext=textfile=text:font=Mono:fontsize=16:fontcolor=0xd0d8d0:line_spacing=6:x=20:y=10, loop=-1:1,
    crop=1280:720:0:400*(floor(t/7)+clip(mod(t\\,7)-4.5\\,0\\,1)) [page];
    color=white:s=10x16:r=25 [pointer];
    [page][pointer] overlay=700+300*sin(t/2):360+200*sin(t/3)
"""
# The filter graph, the frames between keyframes, and the rate of the sound.
CLIPS = {"lecture": (LECTURE, 50, "96k"), "film": (FILM, 50, "128k"), "screen": (SCREEN, 125, "64k")}


def generated_clip(name: str) -> str:
    """The path of one of CLIPS. It is made on first use, and again when its recipe has changed."""
    graph, keyframe_interval, sound_rate = CLIPS[name]
    text = _text()
    command = [*FFMPEG, "-filter_complex", f"{graph}; {SOUND}", "-t", str(SECONDS), *ENCODING,
               "-g", str(keyframe_interval), "-b:a", sound_rate, "clip.mp4"]
    digest = hashlib.sha256(repr((command, text)).encode()).hexdigest()[:8]
    path = os.path.join(BUILD_FOLDER, f"{name}-{digest}.mp4")
    if not os.path.exists(path):
        progress(f"bench bursts: making {path}")
        with tempfile.TemporaryDirectory(dir=BUILD_FOLDER) as folder:
            Path(folder, "text").write_text(text)
            subprocess.run(command, cwd=folder, check=True)
            os.replace(os.path.join(folder, "clip.mp4"), path)
    return path


def write_excerpt(source: str, seconds: float, path: str) -> None:
    """Copies the beginning of a file's first video and audio tracks, so that all senders send the same tracks."""
    command = [*FFMPEG, "-i", source, "-map", "0:v:0", "-map", "0:a:0?", "-t", str(seconds), "-c", "copy", path]
    if subprocess.run(command).returncode != 0:
        raise SystemExit(f"bench bursts: the tracks of {source} cannot be copied into an MP4 file")


def _text() -> str:
    """Lines of random words, the same on every call."""
    generator = random.Random(1)
    words = ["".join(generator.choices("eeettaaooiinnsshrdlcumwfgypb", k=generator.randint(2, 8))) for _ in range(400)]
    return "\n".join(" ".join(generator.choices(words, k=generator.randint(4, 9))) for _ in range(110))
