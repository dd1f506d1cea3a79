"""What replaces the reader's own things. A block gets those that it mentions."""
import os
import re
import shlex
import subprocess
import sys
from pathlib import Path

import machines
from markdown_blocks import ROOT, Block, Command, Failure

CLIP = shlex.quote(str(ROOT / "media/clip.mp4"))
# On the network of the server's eth1.
IPTV_GROUP = "239.1.1.1:5004"
STREAM_KEY = "replace-this-key"
LOGIN = "staff:replace-this-password"
# The block's directory stands for this one.
NGINX_FOLDER = "/etc/nginx/"
NGINX_MAIN = """
daemon off; master_process off; user root; pid nginx.pid; error_log stderr;
events {}
http {
    access_log off;
    client_body_temp_path temp; proxy_temp_path temp; fastcgi_temp_path temp; scgi_temp_path temp; uwsgi_temp_path temp;
    include conf.d/*.conf;
}
"""
FFMPEG_LOOP = f"ffmpeg -v error -re -stream_loop 50 -i {CLIP} -c copy"
MAKE_TALK = f"ffmpeg -v error -i {CLIP} -t 5 -c copy talk.mp4"
MAKE_CERTIFICATE = (
    "openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -keyout key.pem -out fullchain.pem "
    f"-subj /CN={machines.SERVER_NAME} -addext subjectAltName=DNS:{machines.SERVER_NAME}")


def write_files(block: Block) -> None:
    if block.is_in_checkout:
        for name in ("media", "Pipelines", "docs"):
            os.symlink(ROOT / name, name)
    for name, text in {"nginx.conf": NGINX_MAIN, **block.files}.items():
        path = Path(name.removeprefix(NGINX_FOLDER).lstrip("/"))
        path.parent.mkdir(parents=True, exist_ok=True)
        path.write_text(text.replace(NGINX_FOLDER, ""))
    if "talk.mp4" in block.source():
        subprocess.run(shlex.split(MAKE_TALK), check=True)
    if any("fullchain.pem" in text for text in block.files.values()):
        subprocess.run(shlex.split(MAKE_CERTIFICATE), check=True, capture_output=True)
        os.environ["CURL_CA_BUNDLE"] = os.path.abspath("fullchain.pem")


def sources(block: Block) -> list[Command]:
    """The equipment that runs before the block's first command."""
    lines = []
    if IPTV_GROUP in block.source() + block.text_after:
        lines.append(f"{FFMPEG_LOOP} -f rtp_mpegts 'rtp://{IPTV_GROUP}?pkt_size=1328'")
    if "rtsp://" in block.source():
        lines.append(shlex.join([sys.executable, str(Path(__file__).with_name("rtsp_camera.py"))]) + f" {CLIP}")
    return [Command(line, machines.EQUIPMENT) for line in lines]


def publishers(block: Block) -> list[Command]:
    """FFmpeg in place of OBS, with the server that the text after the block names."""
    outputs = [f"-f flv '{url}/{STREAM_KEY}'" for url in block.urls("rtmp")]
    outputs += [f"-f mpegts '{url}'" for url in block.urls("srt")]
    return [Command(f"{FFMPEG_LOOP} {output}", machines.VIEWER) for output in outputs]


def adapted(line: str, number: int) -> str:
    """The command for a machine without a screen and without systemd. `number` is its place in the block."""
    if line.startswith("vlc "):
        # VLC refuses to run as root.
        return f"unshare -U --map-user=1000 c{line} --no-dbus --sout=file/ts:vlc-{number}.ts"
    if line == "sudo systemctl reload nginx":
        return 'nginx -e stderr -p "$PWD" -c nginx.conf'
    line = line.replace(f"sudo tee {NGINX_FOLDER}", "tee ")
    if re.search(r"\b(sudo|systemctl|apt|apt-get|docker) ", line):
        raise Failure(f"`{line}` would change this machine; put <!-- not run: REASON --> before its block")
    return line
