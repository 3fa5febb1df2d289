"""Reads the commands of a guide, and runs them as an operator would."""

import os
import re
import shlex
import subprocess
import textwrap
import time

from .. import brokers
from ..cluster.nodes import ClusterFailure
from ..paths import ROOT, free_port, wait_until

TIMEOUT = 180  # seconds
# These commands fail until the cluster has caught up, so an operator repeats them.
POLLED = ("ottla cluster health",)


class Rejection(ClusterFailure):
    """A command has exited with an error message."""


def blocks(page, language):
    """Returns {heading: the lines of its code blocks in that language} for a page in docs/."""
    sections = {}
    for section in re.split(r"(?m)^#+ ", (ROOT / "docs" / page).read_text()):
        for block in re.findall(rf"(?s)```{language}\n(.*?) *```", section):
            lines = textwrap.dedent(block).replace("\\\n", "").splitlines()
            sections.setdefault(section.split("\n")[0], []).extend(lines)
    return sections


class Terminal:
    """A shell in a new directory. Leaving the context kills the nodes that it has started.

    All nodes share one machine, so each gets its own ports and its own /var/lib/ottla. Clients connect to node 1.
    """

    def __init__(self, directory, files, variables=()):
        self.dir = directory
        self.nodes = []
        self.port = free_port()
        self.placeholders = {"/tmp/": f"{directory}/", "node-1:9092": f"localhost:{self.port}"}
        self.bootstrap = {"OTTLA_BOOTSTRAP": f"localhost:{self.port}"}
        (directory / "bin").mkdir(parents=True)
        (directory / "bin" / "ottla").symlink_to(brokers.ottla_binary().resolve())
        self.environment = {"PATH": f"{directory}/bin:{os.environ['PATH']}", "HOME": str(directory), **dict(variables)}
        for name, text in files.items():
            (directory / name).write_text(text)

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.kill()

    def kill(self):
        for node in self.nodes:
            node.kill()
            node.wait()

    def run(self, line, timeout=TIMEOUT):
        """Returns the standard output, or raises Rejection. Repeats a POLLED command for up to `timeout` seconds."""
        machine = (re.findall(r"node\.id=(\d+)", line) or ["1"])[0]
        own = {"/var/lib/ottla": f"node-{machine}", "--controller-port 9093": f"--controller-port {free_port()}"}
        for placeholder, value in (self.placeholders | own).items():
            line = line.replace(placeholder, value)
        if line.startswith("ottla start"):
            return self.start(line, self.port if machine == "1" else free_port())
        options = {"cwd": self.dir, "env": self.environment | self.bootstrap, "input": "", "timeout": TIMEOUT}
        deadline = time.monotonic() + (timeout if line.startswith(POLLED) else 0)
        while True:
            process = subprocess.run(line, shell=True, capture_output=True, text=True, **options)
            if process.returncode == 0 or time.monotonic() >= deadline:
                break
            time.sleep(0.5)
        self.check(line, process.returncode, process.stdout[-3000:] + process.stderr)
        return process.stdout

    def start(self, line, port):
        log = self.dir / f"start-{len(self.nodes)}.log"
        ready = log.with_suffix(".ready")
        flags = [f"--port={port}", "--http-port=0", "--no-registry", f"--ready-file={ready}"]
        with open(log, "w") as output:
            streams = {"stdin": subprocess.DEVNULL, "stdout": output, "stderr": output}
            command = shlex.split(line, comments=True) + flags
            node = subprocess.Popen(command, cwd=self.dir, env=self.environment, **streams)
        self.nodes.append(node)

        def is_stuck():
            return "cannot discover the cluster" in log.read_text()

        wait_until(lambda: ready.exists() or node.poll() is not None or is_stuck(), f"no start: {log}", TIMEOUT, 0.1)
        self.check(line, 0 if ready.exists() else node.poll() or 1, log.read_text()[-3000:])
        return ""

    def check(self, line, status, output):
        with open(self.dir / "transcript.log", "a") as transcript:
            transcript.write(f"{time.strftime('%X')} $ {line}\n{output}\n")
        assert 0 <= status < 100, f"`{line}` has crashed with status {status}:\n{output}"
        if status:
            raise Rejection(f"`{line}` exited with status {status}:\n{output}")
