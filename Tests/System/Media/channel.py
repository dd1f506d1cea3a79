"""Plays the group's stream through a channel, and stores what each of its live outputs gives.

The channel reads the stream from a socket here, so every client is there before the first frame. Each piece
follows as soon as the service and the clients have handled the one before."""

import concurrent.futures
import contextlib
import json
import re
import select
import socket
import threading
import urllib.error
import urllib.request

import transport
from browser_feed import BrowserFeed
from processes import TIMEOUT, wait_for_port, wait_until, wait_until_idle

SITE = "http://127.0.0.1:8080/c/"
AMF_OBJECT_END = b"\0\0\x09"
RENDITION_RATE = 80000
RENDITION = f"32p:{RENDITION_RATE // 1000}k"
PIPELINE = (
    "demux input=tcp://127.0.0.1:9001 timeout=60s ! tee policy=wait [ channel-serve ] [ push to=rtmp://127.0.0.1:1940/a/b ]"
)
RENDITION_BRANCH = (
    f" [ scale renditions={RENDITION} ! rendition name={RENDITION} ! tee policy=wait"
    f" [ channel-serve rendition={RENDITION} ] [ file path=rendition.ts ] ]"
)


def get(name):
    """The body of a file of the channel; empty if it is refused."""
    try:
        with urllib.request.urlopen(SITE + name, timeout=TIMEOUT) as response:
            return response.read()
    except urllib.error.HTTPError:
        return b""


def store_hls(prefix, name, folder):
    """Stores the last playlist, and all segments as one file: those that it no longer lists are still served."""
    playlist = get(prefix + "index.m3u8").decode()
    (folder / f"{name}.m3u8").write_text(playlist)
    last = max(map(int, re.findall(r"segment-(\d+)", playlist)), default=0)
    segments = []
    while segment := get(f"{prefix}segment-{last - len(segments)}.ts"):
        segments.insert(0, segment)
    (folder / f"{name}.ts").write_bytes(b"".join(segments))


def relay_rtmp(listener, is_publishing):
    """Passes the channel's connection on to FFmpeg, which does not tell when it has accepted the stream."""
    with listener, listener.accept()[0] as client, socket.create_connection(("127.0.0.1", 1941)) as server:
        answers = b""
        with contextlib.suppress(ConnectionError):
            while ready := select.select([client, server], [], [], TIMEOUT)[0]:
                if not (data := ready[0].recv(1 << 16)):
                    break
                if ready[0] is client:
                    server.sendall(data)
                elif not is_publishing.is_set():
                    client.sendall(data)
                    answers += data
                    if b"NetStream.Publish.Start" in answers and answers.endswith(AMF_OBJECT_END):
                        is_publishing.set()
            server.shutdown(socket.SHUT_WR)
            while server.recv(1 << 16):
                pass


def play(program, stream, processes, has_rendition=True):
    """Leaves `hls.ts`, `variant.ts`, `stream.mp4`, `rtmp.flv` and `rendition.ts`. Returns the runs of the browser feed."""
    folder = processes.folder
    settings = {"pipeline": PIPELINE + RENDITION_BRANCH * has_rendition, "restart": "never", "http-buffer": "32MB"}
    (folder / "service.json5").write_text(json.dumps({"channels": {"c": settings}}))
    # FFmpeg only copies the bytes, so that its own probing plays no part.
    server = processes.start(
        "rtmp", "ffmpeg", "-nostdin -v error -f data -listen 1 -i rtmp://127.0.0.1:1941/a/b -map 0 -c copy -f data rtmp.flv"
    )
    wait_for_port("tcp", 1941)
    is_publishing = threading.Event()
    rtmp_listener = socket.create_server(("127.0.0.1", 1940))
    threading.Thread(target=relay_rtmp, args=(rtmp_listener, is_publishing), daemon=True).start()
    pool = concurrent.futures.ThreadPoolExecutor()
    with socket.create_server(("127.0.0.1", 9001)) as listener:
        listener.settimeout(TIMEOUT)
        service = processes.start("serve", program, "serve service.json5")
        source, _ = listener.accept()
    source.sendall(transport.NULL_PACKET * 16)
    wait_for_port("tcp", 8080)
    movie = pool.submit(urllib.request.urlopen(SITE + "stream.mp4", timeout=TIMEOUT).read)
    pool.submit(get, "master.m3u8")
    # The first is for codecs that browsers take, and the second for the others.
    feeds = [BrowserFeed("off"), BrowserFeed("all")]
    readers = [pool.submit(each.read) for each in feeds]

    def feed(packets):
        source.sendall(packets)
        wait_until_idle(service)
        for each in feeds:
            each.synchronize()

    wait_until(lambda: source.sendall(transport.NULL_PACKET) or all(each.is_playing for each in feeds), "the clients")
    wait_until(is_publishing.is_set, "the RTMP handshake")
    feed(transport.NULL_PACKET)
    step = (len(stream) // 188 // 25 + 1) * 188
    for start in range(0, len(stream), step):
        feed(stream[start : start + step])
    source.close()
    wait_until(lambda: b"ENDLIST" in (get("index.m3u8") or b"ENDLIST"), "the end of the HLS playlist")
    store_hls("", "hls", folder)
    if has_rendition:
        store_hls("32p/", "variant", folder)
    (folder / "stream.mp4").write_bytes(movie.result(TIMEOUT))
    server.wait(TIMEOUT)
    wait_until_idle(service)
    service.terminate()
    service.wait(TIMEOUT)
    for reader in readers:
        reader.result(TIMEOUT)
    return feeds[feeds[0].needs_transcoding].runs
