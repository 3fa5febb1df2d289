"""Linux machines on which a test runs a guide's commands as root, exactly as they are written.

A machine is a set of namespaces. It sees the host's files, but its changes to them stay in its own overlays. It has no
init system and no SSH server, so scripts stand in for `systemctl` and `scp`.
"""

import os
import shlex
import subprocess

from . import brokers
from .paths import ROOT, run

TIMEOUT = 150  # seconds
WRITABLE = ["/etc", "/usr/local", "/var/lib"]

# Runs the unit's ExecStart as its User, with its EnvironmentFile, StateDirectory and WorkingDirectory.
SYSTEMCTL = r"""#!/bin/bash -e
name=${!#}
unit=$(ls /etc/systemd/system/$name.service /lib/systemd/system/$name.service 2>/dev/null | head -n 1)
setting() { sed -n "s/^$1=//p" "$unit"; }
case "$*" in "enable --now $name" | "restart $name") ;; *) echo "unsupported: systemctl $*" >&2; exit 1 ;; esac

if [ -e ~/$name.pid ] && kill "$(cat ~/$name.pid)" 2>/dev/null; then
    flock ~/$name.lock true
fi

user=$(setting User)
if state=$(setting StateDirectory) && [ "$state" ]; then
    install -d -m "$(setting StateDirectoryMode)" -o "$user" -g "$user" "/var/lib/$state"
fi
file=$(setting EnvironmentFile)
while IFS='=' read -r key value; do
    value=${value#\"}
    export "$key=${value%\"}"
done < <(grep -s '^[A-Z]' "${file#-}")

cd "$(setting WorkingDirectory | grep . || echo /)"
exec 9> ~/$name.lock
flock 9
home=$(getent passwd "$user" | cut -d: -f6)
setsid setpriv --reuid "$user" --regid "$user" --init-groups env HOME="$home" \
    sh -c "exec $(setting ExecStart)" >> ~/$name.log 2>&1 < /dev/null &
echo $! > ~/$name.pid
"""

# Copies from the upper layers of the other machines' overlays, which have the files that those machines have written.
SCP = r"""#!/bin/bash -e
for source in "${@:1:$#-1}"; do
    cp "$MACHINES/${source%%:*}/upper${source#*:}" "${!#}"
done
"""


class Machines:
    """Creates machines that reach each other by name. `variables` are set for all their commands and services."""

    def __init__(self, directory, network, variables):
        self.dir, self.network, self.by_name, self.numbers = directory, network, {}, {}

        self.archive = directory / "archive"
        self.archive.mkdir()
        (self.archive / "ottla").symlink_to(brokers.ottla_binary().resolve())
        (self.archive / "deploy").symlink_to(ROOT / "deploy")

        programs = directory / "bin"
        programs.mkdir()
        for name, text in {"systemctl": SYSTEMCTL, "scp": SCP}.items():
            (programs / name).write_text(text)
            (programs / name).chmod(0o755)

        path = f"{programs}:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin"
        self.environment = {"PATH": path, "MACHINES": str(directory), **variables}
        self.hosts = directory / "hosts"

    def add(self, name):
        """Creates an empty machine. It gets a new address, even if another machine has had its name."""
        number = self.numbers[name] = max(self.numbers.values(), default=0) + 1
        entries = [f"{self.network.host(number)} {name}\n" for name, number in self.numbers.items()]
        self.hosts.write_text("".join(["127.0.0.1 localhost\n", *entries]))

        if (self.dir / name).exists():
            (self.dir / name).rename(self.dir / f"{name}-before-{number}")
        self.by_name[name] = Machine(self, name, number)
        return self.by_name[name]

    def close(self):
        for machine in self.by_name.values():
            machine.power_off()


class Machine:
    def __init__(self, machines, name, number):
        self.name, self.machines, self.address = name, machines, machines.network.host(number)
        self.home = machines.dir / name / "home"
        self.home.mkdir(parents=True)

        steps = [["hostname", name]]
        for path in WRITABLE:
            upper, work = (machines.dir / name / f"{layer}{path}" for layer in ("upper", "work"))
            upper.mkdir(parents=True)
            work.mkdir(parents=True)
            options = f"lowerdir={path},upperdir={upper},workdir={work}"
            steps.append(["mount", "-t", "overlay", "overlay", "-o", options, path])
        steps.append(["mount", "--bind", machines.hosts, "/etc/hosts"])

        # The shell is the first process of its namespace. It exits when its input closes, which kills all others.
        script = "; ".join([*(shlex.join(map(str, step)) for step in steps), "echo up", "cat"])
        command = ["unshare", "--mount", "--uts", "--pid", "--kill-child", "--mount-proc", "sh", "-ec", script]
        pipes = {"stdin": subprocess.PIPE, "stdout": subprocess.PIPE}
        self.init = subprocess.Popen(machines.network.wrap_command(number, command), **pipes)
        assert self.init.stdout.readline() == b"up\n", f"{name} does not start"

    def run(self, script):
        """Runs `script` in the directory of the release archive, and returns its output. Every command must succeed."""
        namespaces = f"/proc/{self.init.pid}/ns"
        enter = ["nsenter", "--target", self.init.pid, "--mount", "--uts", "--net"]
        enter.append(f"--pid={namespaces}/pid_for_children")
        shell = ["bash", "-e", "-o", "pipefail", "-c", f"cd {shlex.quote(str(self.machines.archive))}\n{script}"]

        environment = self.machines.environment | {"HOME": os.fspath(self.home)}
        output = run(*enter, *shell, env=environment, stdin=subprocess.DEVNULL, timeout=TIMEOUT)
        with open(self.machines.dir / "transcript.log", "a") as transcript:
            transcript.write(f"{self.name}$ {script}\n{output}\n")
        return output

    def power_off(self):
        if self.init.poll() is None:
            self.init.communicate()
