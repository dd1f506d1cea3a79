#!/usr/bin/env python3
"""Installs the package on a minimal Debian, and runs it under systemd. Tests/System/Debian/prepare makes both.

usage: systemd.py [CASE...]"""

import concurrent.futures
import contextlib
import ctypes
import os
import pathlib
import re
import shlex
import signal
import subprocess
import sys
import time
import traceback

from machine import REPOSITORY, UNIT_FILE, Machine, children, wait

PLAYING = "source: '/media/clip.ts', loop: true"
URL = "http://127.0.0.1:8080"
WATCHDOG_SECONDS = 2


def blocks(guide, language):
    return re.findall(rf"```{language}\n(.*?)```", (REPOSITORY / "docs/guides" / guide).read_text(), re.DOTALL)


def install(machine, text=None):
    machine.run("dpkg --install /prepared/freshet.deb")
    if text:
        machine.configure(text)


def add_interface(machine, name, address):
    machine.in_network("sh", "-c", f"ip link add {name} type veth peer name far-{name}; ip link set far-{name} up; "
                       f"ip address add {address} dev {name}; ip link set {name} up")


def make_certificate(machine, folder, key):
    machine.run(f"mkdir -p {folder}")
    subprocess.run(["openssl", "req", "-x509", "-newkey", "rsa:2048", "-nodes", "-days", "90",
                    "-subj", "/CN=live.example.com", "-addext", "subjectAltName=DNS:live.example.com",
                    "-keyout", machine.path(f"{folder}/{key}"), "-out", machine.path(f"{folder}/fullchain.pem")],
                   check=True, capture_output=True)


def guides_files_run(machine):
    install(machine)
    add_interface(machine, "eth0", "192.0.2.10/24")
    add_interface(machine, "eth1", "203.0.113.10/24")
    make_certificate(machine, "/var/lib/freshet", "key.pem")
    machine.run("cd /var/lib/freshet; echo a-token >api-token; install -D /media/clip.mp4 lobby/a.mp4; chown -R freshet .")
    # The guides for writing stages and filters need programs of their own.
    guides = sorted(path.name for path in (REPOSITORY / "docs/guides").glob("*.md") if not path.name.startswith("write-"))
    files = [text for guide in guides for text in blocks(guide, "json5") if re.match(r"// \S+\.json5\n", text)]
    files = [text.replace("replace-this", "a-new") for text in files]
    assert len(files) > 8
    for text in [machine.run(f"cat {UNIT_FILE}"), *files]:
        machine.configure(text)
        start = len(machine.journal("--priority warning"))
        machine.run("systemctl start freshet")
        url = re.search(r"https?://\S+", machine.unit("StatusText"))[0]
        assert machine.status_of(url + "healthz") == "200", text
        machine.run("systemctl reload freshet; systemctl stop freshet")
        problems = machine.journal("--priority warning")[start:]
        # No camera is here.
        assert not problems or "rtsp://" in text or "/dev/video0" in text, text + problems
        assert machine.unit("Result") == "success", text
    # One service takes all of them in turn.
    machine.run("systemctl start freshet")
    # libgcrypt warns in these words where it may not lock memory.
    assert "insecure memory" not in machine.journal()
    for text in files:
        machine.configure(text)
        machine.run("systemctl reload freshet")
        assert machine.status_of(re.search(r"https?://\S+", machine.unit("StatusText"))[0] + "healthz") == "200", text


def an_upgrade_keeps_the_recording(machine):
    machine.run("dpkg --install /prepared/released.deb")
    machine.configure(f"""{{ access: 'token', api: {{ token: 'a-token' }},
        channels: {{ a: {{ {PLAYING}, record: 'a/%05d.ts', segment: 2, keep: '1d' }} }} }}""")
    machine.run("systemctl enable --now freshet")
    folder = machine.path("/var/lib/freshet/a")
    wait("two segments", lambda: len(list(folder.glob("*.ts"))) > 2)
    token = machine.run(f"runuser -u freshet -- freshet token --service {UNIT_FILE} --stream a 2>/dev/null").strip()
    finished = {path: path.read_bytes() for path in sorted(folder.glob("*.ts"))[:-1]}
    # dpkg would ask a question here if the packaged service file had changed.
    machine.run("dpkg --install /prepared/freshet.deb")
    assert (machine.unit("Type"), machine.unit("ActiveState")) == ("notify", "active")
    count = len(list(folder.glob("*.ts")))
    wait("further segments", lambda: len(list(folder.glob("*.ts"))) > count + 1)
    assert machine.status_of(f"{URL}/a/?token={token}") == "200"
    machine.run("systemctl reload freshet; systemctl stop freshet")
    assert all(path.read_bytes() == content for path, content in finished.items())
    index = (folder / "a-index.csv").read_text()
    for path in folder.glob("*.ts"):
        assert path.name in index, index
        # MPEG-TS is recorded as it comes, so a stop may fall within the last frame.
        count = subprocess.getoutput(f"ffprobe -v quiet -select_streams v -show_packets {path}").count("[PACKET]")
        whole = f"ffmpeg -v quiet -nostdin -i {path} -map 0:v -c copy -frames {count - 1} -f mpegts -"
        decoding = subprocess.getstatusoutput(f"{whole} | ffmpeg -v error -i - -f null -")
        assert count == 1 or decoding == (0, ""), (path, decoding)
    warnings = machine.journal("--priority warning").splitlines()
    assert len(warnings) == 1 and re.search("incomplete: 1 gap.*the recorder did not run$", warnings[0]), warnings


def start_and_reload_fail_with_the_reason(machine):
    install(machine, "{ lissen: 8080 }")
    machine.run("systemctl start freshet", check=False)
    assert machine.status != 0 and "lissen" in machine.unit("StatusText") and "lissen" in machine.journal("--priority err")
    machine.configure(f"{{ access: 'token', channels: {{ a: {{ {PLAYING} }} }} }}")
    token = machine.run(f"runuser -u freshet -- freshet token --service {UNIT_FILE} --stream a 2>/dev/null").strip()
    machine.run("systemctl start freshet")
    assert (machine.status_of(f"{URL}/a/?token={token}"), machine.status_of(f"{URL}/a/")) == ("200", "401")
    machine.configure(f"{{ threads: 5, channels: {{ a: {{ {PLAYING} }} }} }}")
    machine.run("systemctl reload freshet", check=False)
    assert machine.status != 0 and "threads cannot change" in machine.unit("StatusText")
    assert machine.status_of(f"{URL}/a/") == "401"
    said = machine.run(f"runuser -u nobody -- freshet reload {UNIT_FILE}", check=False)
    assert machine.status == 1 and "another user's" in said, said
    assert "started" in machine.journal() and "started" not in machine.journal("--priority notice")
    machine.configure("{ access: 'token' }")
    machine.run("systemctl reload freshet")
    assert machine.journal().count("reloaded /etc") == 1
    assert not re.search(r"\d\d:\d\d:\d\d", machine.journal())


def host_pid(machine):
    pattern = rf"NSpid:.*\t{machine.unit('MainPID')}\n"
    return next(
        pid for pid in children(machine.init) if re.search(pattern, pathlib.Path(f"/proc/{pid}/status").read_text()))


def the_watchdog_restarts_what_hangs(machine):
    install(machine, f"{{ channels: {{ a: {{ {PLAYING} }} }} }}")
    machine.edit_unit(f"[Service]\nWatchdogSec={WATCHDOG_SECONDS}\nRestartSec=0\nLimitCORE=0\n")
    machine.run("systemctl start freshet")
    seize, interrupt = 0x4206, 0x4207
    for count, name in enumerate(["freshet", "freshet-http-0", "freshet-net-0"], 1):
        wait("the service", lambda: machine.status_of(f"{URL}/a/") == "200" and machine.unit("SubState") == "running")
        tasks = pathlib.Path(f"/proc/{host_pid(machine)}/task")
        thread = wait(name, lambda name=name, tasks=tasks: next(
            (int(task.name) for task in tasks.iterdir() if (task / "comm").read_text().strip() == name), None))
        assert machine.unit("NRestarts") == str(count - 1)
        assert [ctypes.CDLL(None).ptrace(request, thread, None, None) for request in (seize, interrupt)] == [0, 0]
        wait(f"the watchdog, for {name}", lambda: machine.unit("Result") == "watchdog")
        # Its tracer must collect the thread, and would have to pass SIGABRT on.
        with contextlib.suppress(ProcessLookupError):
            os.kill(thread, signal.SIGKILL)
        all_children = 0x40000000
        while os.WIFSTOPPED(os.waitpid(thread, all_children)[1]):
            pass
        wait("the restart", lambda count=count: machine.unit("NRestarts") == str(count))


def the_watchdog_waits_for_a_disk(machine):
    install(machine, f"""{{ api: {{ token: 'a-token', 'state-file': '/srv/disk/changes.json' }},
        channels: {{ a: {{ {PLAYING}, record: '/srv/disk/%05d.ts', segment: 1 }} }} }}""")
    machine.edit_unit(f"[Service]\nWatchdogSec={WATCHDOG_SECONDS}\nReadWritePaths=/srv/disk\n")
    machine.run("systemctl start freshet")
    wait("a recording", lambda: list(machine.disk.glob("*.ts")))
    pid = host_pid(machine)
    subprocess.run(["fsfreeze", "--freeze", machine.disk], check=True)
    try:
        # The service's own thread saves this change.
        machine.in_network("curl", "-m", "1", "-X", "PATCH", "-H", "Authorization: Bearer a-token", "-d", '{"clients": 5}',
                           f"{URL}/api/channels/a")
        wait("a thread that waits", lambda: ") D " in pathlib.Path(f"/proc/{pid}/stat").read_text())
        time.sleep(5 * WATCHDOG_SECONDS)
    finally:
        subprocess.run(["fsfreeze", "--unfreeze", machine.disk], check=True)
    machine.run("systemctl reload freshet")
    assert (host_pid(machine), machine.unit("Result")) == (pid, "success")


def the_sandbox_names_its_settings(machine):
    homes = "/home"
    install(machine, f"""{{ channels: {{
        home: {{ source: '{homes}/lobby', loop: true, record: '{homes}/recordings/a.ts' }},
        temporary: {{ {PLAYING}, record: '/var/tmp/a.ts' }}, hidden: '/tmp/a.ts',
        webcam: {{ source: '/dev/video0', format: 'v4l2' }}, private: '{homes}/private/a.ts' }} }}""")
    machine.run(f"cd {homes}; install -d -o freshet recordings; install -D -m 644 /media/clip.ts lobby/a.ts; "
                "mkdir -m 700 private; cp /media/clip.ts /tmp/a.ts; systemctl start freshet")
    for channel, setting in [("home", "ReadWritePaths"), ("temporary", "PrivateTmp"), ("hidden", "PrivateTmp"),
                             ("webcam", "PrivateDevices"), ("private", "User=freshet")]:
        wait(f"{setting} for {channel}", lambda pattern=rf"\[{channel}\].*{setting}": re.search(
            pattern, machine.journal("--priority warning")))
    machine.edit_unit(blocks("record-for-a-week.md", "ini")[0].replace("/srv", homes))
    machine.run("systemctl restart freshet")
    wait("the recording", lambda: any(path.stat().st_size for path in machine.path(f"{homes}/recordings").glob("*.ts")))
    machine.edit_unit("[Service]\nProtectHome=yes\n")
    machine.run("systemctl restart freshet")
    machine.await_log("ProtectHome")


def certbots_hook_renews_the_certificate_on_port_443(machine):
    command = next(text for text in blocks("company-event.md", "sh") if "certbot" in text)
    words = shlex.split(command.replace("\\\n", ""))
    lineage = "/etc/letsencrypt/live/live.example.com"

    def renew():
        make_certificate(machine, lineage, "privkey.pem")
        machine.run(f"chmod 700 /etc/letsencrypt/live; export RENEWED_LINEAGE={lineage}\n"
                    + words[words.index("--deploy-hook") + 1])
        return machine.path(f"{lineage}/fullchain.pem").read_text()

    tls = re.search(r"`(tls: .*?/etc/freshet/.*?)`", (REPOSITORY / "docs/guides/company-event.md").read_text())[1]
    install(machine, f"{{ listen: '*:443', {tls} }}")
    renew()
    machine.run("systemctl start freshet", check=False)
    assert machine.status != 0
    machine.await_log("CAP_NET_BIND_SERVICE", "--priority err")
    machine.edit_unit(blocks("company-event.md", "ini")[0])
    machine.run("systemctl restart freshet")
    pid = machine.unit("MainPID")
    certificate = renew()
    assert certificate in machine.in_network("sh", "-c", "openssl s_client -connect 127.0.0.1:443 </dev/null")
    assert machine.unit("MainPID") == pid


def a_join_url_follows_a_late_address(machine):
    install(machine, f"""{{ channels: {{ a: {{ {PLAYING}, tree: true }},
        silent: {{ source: 'udp://127.0.0.1:5004', tree: true, listen: ':7500' }} }} }}""")
    machine.run("systemctl start freshet")
    machine.await_log("join with freshet://127.0.0.1:7500")
    machine.await_log("join with freshet://127.0.0.1:7400")
    add_interface(machine, "eth0", "192.0.2.10/24")
    machine.await_log("join with freshet://192.0.2.10:7500")
    machine.await_log("join with freshet://192.0.2.10:7400")
    url = re.search(r'"join":"(.*?)"', machine.in_network("curl", "-s", f"{URL}/api/channels/a"))[1]
    assert url.startswith("freshet://192.0.2.10:7400/")
    machine.run(f"freshet record '{url}' /srv/a.ts --duration 1; test -s /srv/a.ts")


CASES = [guides_files_run, an_upgrade_keeps_the_recording, start_and_reload_fail_with_the_reason,
         the_watchdog_restarts_what_hangs, the_watchdog_waits_for_a_disk, the_sandbox_names_its_settings,
         certbots_hook_renews_the_certificate_on_port_443, a_join_url_follows_a_late_address]


def passes(name):
    with Machine() as machine:
        machine.boot()
        try:
            next(case for case in CASES if case.__name__ == name)(machine)
        except (AssertionError, OSError, subprocess.SubprocessError):
            print(traceback.format_exc(), machine.run("journalctl --unit freshet --lines 25"), "failed", name, flush=True)
            return False
    print("passed", name, flush=True)
    return True


if __name__ == "__main__":
    with concurrent.futures.ProcessPoolExecutor(2) as pool:
        sys.exit(0 if all(list(pool.map(passes, sys.argv[1:] or [case.__name__ for case in CASES]))) else 1)
