"""An RTSP camera that wants a password, and sends the H.264 track of a file over TCP.

  rtsp_camera.py FILE
"""
import base64
import contextlib
import http.client
import io
import socket
import socketserver
import struct
import subprocess
import sys

AUTHORIZATION = "Basic " + base64.b64encode(b"admin:PASSWORD").decode()
DESCRIPTION = "v=0\r\ns=camera\r\nt=0 0\r\nm=video 0 RTP/AVP 96\r\na=rtpmap:96 H264/90000\r\na=control:video\r\n"


class Session(socketserver.StreamRequestHandler):
    rfile: io.BufferedReader

    def handle(self) -> None:
        while request := self.rfile.readline():
            headers = http.client.parse_headers(self.rfile)
            is_admitted = headers["Authorization"] == AUTHORIZATION
            body = DESCRIPTION if is_admitted and request.startswith(b"DESCRIBE") else ""
            lines = ["RTSP/1.0 200 OK"]
            if not is_admitted:
                lines = ["RTSP/1.0 401 Unauthorized", 'WWW-Authenticate: Basic realm="camera"']
            lines += [f"{name}: {headers[name]}" for name in ("CSeq", "Transport") if name in headers]
            self.wfile.write("\r\n".join([*lines, "Session: 1", f"Content-Length: {len(body)}", "", body]).encode())
            if is_admitted and request.startswith(b"PLAY"):
                self.play()
                return

    def play(self) -> None:
        with socket.socket(type=socket.SOCK_DGRAM) as packets:
            packets.bind(("127.0.0.1", 0))
            encoder = subprocess.Popen(
                ["ffmpeg", "-v", "error", "-re", "-stream_loop", "50", "-i", sys.argv[1], "-an", "-c", "copy",
                 "-bsf:v", "h264_mp4toannexb", "-f", "rtp", f"rtp://127.0.0.1:{packets.getsockname()[1]}"])
            with contextlib.suppress(ConnectionError):
                while packet := packets.recv(2048):
                    self.wfile.write(struct.pack(">cBH", b"$", 0, len(packet)) + packet)
            encoder.kill()
            encoder.wait()


if __name__ == "__main__":
    socketserver.ThreadingTCPServer(("", 554), Session).serve_forever()
