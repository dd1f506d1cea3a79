"""A minimal Debian that boots systemd in a container, with a network of its own. Its changes are thrown away."""

import contextlib
import os
import pathlib
import signal
import subprocess
import tempfile
import time

REPOSITORY = pathlib.Path(__file__).resolve().parents[3]
PREPARED = REPOSITORY / ".build/debian"
DEADLINE_SECONDS = 60
UNIT_FILE = "/etc/freshet/service.json5"
# systemd-nspawn is the container's own, so that the host needs no systemd. It gets a subtree of the host's cgroups.
BOOT = """
mount -t tmpfs none /run
umount --lazy /sys/fs/cgroup
mount -t cgroup2 none /sys/fs/cgroup
mount -t overlay none -o "lowerdir=$1,upperdir=upper,workdir=work" root
libraries=$(echo "$1"/usr/lib/*-linux-gnu)
LD_LIBRARY_PATH=$libraries:$libraries/systemd exec "$1/usr/bin/systemd-nspawn" --boot --directory root --machine test \
    --capability=CAP_IPC_LOCK --keep-unit --register=no \
    --private-network --console=passive --link-journal=no --resolv-conf=off --timezone=off \
    --bind-ro "$2:/prepared" --bind-ro "$3:/media" --bind "$PWD/disk:/srv/disk"
"""


def wait(what, condition):
    deadline = time.monotonic() + DEADLINE_SECONDS
    while not (result := condition()):
        assert time.monotonic() < deadline, f"not within {DEADLINE_SECONDS} s: {what}"
        time.sleep(0.1)
    return result


def children(pid):
    return list(map(int, pathlib.Path(f"/proc/{pid}/task/{pid}/children").read_text().split()))


class Machine(contextlib.ExitStack):
    """`disk` is a file system of its own, which the container has at /srv/disk."""

    def boot(self):
        self.folder = pathlib.Path(self.enter_context(tempfile.TemporaryDirectory()))
        self.disk = self.folder / "disk"
        for name in ["upper", "work", "root", "disk"]:
            (self.folder / name).mkdir(mode=0o755)
        subprocess.run("mkfs.ext4 -q image 64M >/dev/null && mount -o loop image disk && chmod 777 disk", shell=True,
                       cwd=self.folder, check=True)
        self.callback(subprocess.run, ["umount", self.disk], check=True)
        cgroups = subprocess.check_output(["findmnt", "-nf", "-t", "cgroup2", "-o", "TARGET"], text=True).strip()
        group = pathlib.Path(cgroups, f"freshet-test-{self.folder.name}")
        group.mkdir()
        self.callback(subprocess.run, ["find", group, "-type", "d", "-delete"], check=True)
        self.process = subprocess.Popen(
            ["unshare", "--cgroup", "--mount", "--net", "--pid", "--kill-child", "--mount-proc", "sh", "-ec", BOOT, "sh",
             PREPARED / "systemd", PREPARED, REPOSITORY / "media"],
            cwd=self.folder, stdin=subprocess.DEVNULL, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL,
            preexec_fn=lambda: (group / "cgroup.procs").write_text("0"))
        self.callback(self.halt, group)
        self.init = wait("systemd", self.find_init)
        wait("the boot", lambda: self.run("systemctl is-system-running", check=False).strip() in ("running", "degraded"))

    def find_init(self):
        assert self.process.poll() is None, "systemd-nspawn has ended"
        with contextlib.suppress(OSError):
            for pid in [pid for nspawn in children(self.process.pid) for pid in children(nspawn)]:
                if pathlib.Path(f"/proc/{pid}/comm").read_text() == "systemd\n":
                    return pid

    def halt(self, group):
        self.process.send_signal(signal.SIGKILL)
        self.process.wait()
        wait("the container's end", lambda: "populated 0" in (group / "cgroup.events").read_text())

    def run(self, command, check=True, text=""):
        """Returns what `command` prints as root in the container. `status` has its exit status."""
        result = subprocess.run(
            ["nsenter", "--target", str(self.init), "--all", "--root", "--wd", "sh", "-ec", command], input=text,
            stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, timeout=2 * DEADLINE_SECONDS,
            env={"PATH": "/usr/sbin:/usr/bin:/sbin:/bin", "LANG": "C.UTF-8"})
        self.status = result.returncode
        assert not check or result.returncode == 0, f"{command}: {result.stdout}"
        return result.stdout

    def in_network(self, *words):
        """Runs a program of the host in the container's network, and returns its output."""
        environment = os.environ | {"no_proxy": "*"}
        return subprocess.run(["nsenter", "--target", str(self.init), "--net", *words], env=environment, text=True,
                              capture_output=True, timeout=DEADLINE_SECONDS).stdout

    def status_of(self, url):
        return self.in_network("curl", "-sk", "-r", "0-0", "-m", "10", "-o", "/dev/null", "-w", "%{http_code}", "-I", url)

    def path(self, path):
        """Where the host finds a file of the container."""
        return pathlib.Path(f"/proc/{self.init}/root{path}")

    def configure(self, text):
        self.run(f"cat >{UNIT_FILE}", text=text)

    def edit_unit(self, text):
        folder = "/etc/systemd/system/freshet.service.d"
        self.run(f"mkdir -p {folder}; cat >{folder}/override.conf; systemctl daemon-reload", text=text)

    def unit(self, name):
        return self.run(f"systemctl show --value --property {name} freshet").strip()

    def journal(self, options=""):
        return self.run(f"journalctl --sync; journalctl --quiet --identifier freshet --output cat {options}")

    def await_log(self, text, options=""):
        wait(f"'{text}' in the journal", lambda: text in self.journal(options))
