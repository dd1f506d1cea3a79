"""Headless Chromium and Firefox behind one interface, without a third-party module.

Chromium is driven by the DevTools protocol on a pipe, Firefox by Marionette on a port of the loopback.
"""
import base64
import fcntl
import json
import os
import socket
import subprocess
import time
from typing import Any

PROBE = os.path.join(os.path.dirname(os.path.abspath(__file__)), "probe.js")


def probe() -> str:
    with open(PROBE) as file:
        return file.read()


class Chromium:
    """Each page is a window of its own, so that all are visible. Without `autoplay`, sound needs a gesture."""

    def __init__(self, folder: str, size: tuple[int, int], autoplay: bool = True, flags: tuple[str, ...] = ()) -> None:
        ours, theirs = socket.socketpair()
        high = fcntl.fcntl(theirs.fileno(), fcntl.F_DUPFD, 10)

        def connect() -> None:
            # It reads descriptor 3 and writes descriptor 4.
            os.dup2(high, 3)
            os.dup2(high, 4)

        policy = "no-user-gesture-required" if autoplay else "document-user-activation-required"
        self.process = subprocess.Popen(
            ["chromium", "--headless=new", "--no-sandbox", "--disable-gpu", "--disable-dev-shm-usage", "--no-first-run",
             "--disable-background-networking", "--no-proxy-server", "--ignore-certificate-errors", "--no-startup-window",
             f"--autoplay-policy={policy}", "--remote-debugging-pipe", f"--user-data-dir={folder}", *flags],
            preexec_fn=connect, close_fds=False, stdin=subprocess.DEVNULL, stdout=subprocess.DEVNULL,
            stderr=subprocess.DEVNULL)
        os.close(high)
        theirs.close()
        ours.settimeout(120)
        self.connection, self.size, self.number, self.unread, self.page = ours, size, 0, b"", ""
        self.add_page()

    def call(self, method: str, **parameters: object) -> Any:
        self.number += 1
        session = {} if method.startswith("Target.") else {"sessionId": self.page}
        self.connection.sendall(json.dumps({"id": self.number, "method": method, "params": parameters, **session}).encode()
                                + b"\0")
        while True:
            while b"\0" not in self.unread:
                piece = self.connection.recv(1 << 20)
                if not piece:
                    raise SystemExit("Chromium has ended")
                self.unread += piece
            line, self.unread = self.unread.split(b"\0", 1)
            answer = json.loads(line)
            if answer.get("id") == self.number:
                return answer.get("result", {})

    def add_page(self) -> str:
        """Opens a window, makes it the current `page`, and returns that."""
        width, height = self.size
        target = self.call("Target.createTarget", url="about:blank", newWindow=True)["targetId"]
        self.page = self.call("Target.attachToTarget", targetId=target, flatten=True)["sessionId"]
        self.call("Emulation.setDeviceMetricsOverride", width=width, height=height, deviceScaleFactor=1, mobile=width < 600)
        self.call("Page.enable")
        self.call("Page.addScriptToEvaluateOnNewDocument", source=probe())
        return self.page

    def close_page(self) -> None:
        self.call("Page.close")

    def hide(self) -> None:
        """Opens another tab in front of the page, which must be the browser's only one."""
        self.call("Target.createTarget", url="about:blank")

    def freeze(self) -> None:
        """Stops the page's scripts for good. Its connections stay open."""
        self.call("Debugger.enable")
        self.call("Debugger.pause")

    def open(self, url: str) -> None:
        self.call("Page.navigate", url=url)

    def evaluate(self, expression: str) -> Any:
        return self.call("Runtime.evaluate", expression=expression, returnByValue=True).get("result", {}).get("value")

    def press(self, key: str) -> None:
        for kind in ("keyDown", "keyUp"):
            self.call("Input.dispatchKeyEvent", type=kind, key=key, text=key if len(key) == 1 and kind == "keyDown" else "")

    def click(self, selector: str) -> None:
        x, y = self.evaluate(f"(box => [box.x + box.width / 2, box.y + box.height / 2])"
                             f"(document.querySelector({json.dumps(selector)}).getBoundingClientRect())")
        for kind in ("mousePressed", "mouseReleased"):
            self.call("Input.dispatchMouseEvent", type=kind, x=x, y=y, button="left", clickCount=1)

    def screenshot(self) -> bytes:
        return base64.b64decode(self.call("Page.captureScreenshot")["data"])

    def close(self) -> None:
        self.process.kill()
        self.process.wait()


class Firefox:
    """It runs no audio graph without a sound server, so it has a PulseAudio of its own that plays to nowhere."""

    def __init__(self, folder: str, size: tuple[int, int], autoplay: bool = True) -> None:
        preferences = {"marionette.port": 0, "media.autoplay.default": 0 if autoplay else 1, "network.proxy.type": 0,
                       "network.manage-offline-status": False, "network.captive-portal-service.enabled": False}
        with open(os.path.join(folder, "user.js"), "w") as file:
            file.writelines(f"user_pref({json.dumps(name)}, {json.dumps(value)});\n" for name, value in preferences.items())
        sound = os.path.join(folder, "sound")
        variables = os.environ | {"HOME": folder, "XDG_RUNTIME_DIR": folder, "PULSE_SERVER": f"unix:{sound}"}
        self.sound_server = subprocess.Popen(
            ["pulseaudio", "-n", "--exit-idle-time=-1", "--use-pid-file=no", "--disable-shm",
             "--load=module-null-sink norewinds=1", f"--load=module-native-protocol-unix auth-anonymous=1 socket={sound}"],
            env=variables, stdin=subprocess.DEVNULL, stderr=subprocess.DEVNULL)
        self.process = subprocess.Popen(
            ["firefox-esr", "--headless", "--marionette", "--no-remote", "--profile", folder,
             f"--width={size[0]}", f"--height={size[1]}"],
            env=variables, stdin=subprocess.DEVNULL, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)
        try:
            self.stream = self.connect(os.path.join(folder, "MarionetteActivePort")).makefile("rwb")
            self.receive()
            self.call("WebDriver:NewSession", acceptInsecureCerts=True)
        except BaseException:
            self.close()
            raise

    def connect(self, port_file: str) -> socket.socket:
        deadline = time.monotonic() + 120
        while time.monotonic() < deadline and self.process.poll() is None:
            try:
                with open(port_file) as file:
                    return socket.create_connection(("127.0.0.1", int(file.read())), timeout=120)
            except (OSError, ValueError):
                time.sleep(0.1)
        raise SystemExit("Firefox has not started")

    def receive(self) -> Any:
        length = b""
        while (byte := self.stream.read(1)) != b":":
            if not byte:
                raise SystemExit("Firefox has ended")
            length += byte
        return json.loads(self.stream.read(int(length)))

    def call(self, method: str, **parameters: object) -> Any:
        message = json.dumps([0, 1, method, parameters]).encode()
        self.stream.write(b"%d:%s" % (len(message), message))
        self.stream.flush()
        _, _, error, result = self.receive()
        if error and error["error"] == "element click intercepted":
            raise SystemExit(error["message"])
        return (result or {}).get("value")

    def open(self, url: str) -> None:
        self.call("WebDriver:Navigate", url=url)
        self.call("WebDriver:ExecuteScript", script=probe(), args=[])

    def evaluate(self, expression: str) -> Any:
        return self.call("WebDriver:ExecuteScript", script=f"return ({expression});", args=[])

    def press(self, key: str) -> None:
        actions = [{"type": kind, "value": key} for kind in ("keyDown", "keyUp")]
        self.call("WebDriver:PerformActions", actions=[{"type": "key", "id": "keyboard", "actions": actions}])

    def click(self, selector: str) -> None:
        element = self.call("WebDriver:FindElement", using="css selector", value=selector)
        self.call("WebDriver:ElementClick", id=next(iter(element.values())))

    def screenshot(self) -> bytes:
        return base64.b64decode(self.call("WebDriver:TakeScreenshot"))

    def close(self) -> None:
        for process in (self.process, self.sound_server):
            process.kill()
            process.wait()
