"""Runs the commands of the pages on migration in docs/operate as they are written."""

import re
import shlex
import subprocess
import textwrap

from .. import brokers
from ..cluster.nodes import ClusterFailure
from ..paths import ROOT

PAGES = ["migrate.md", "migrate-machines.md", "mirror.md"]
BLOCK = re.compile(r"^( *)```\w+\n(.*?)^\1```$", re.MULTILINE | re.DOTALL)


def blocks(title):
    """Returns the code blocks of the section with this title. Callers unpack them, so a new block fails the test."""
    text = "".join((ROOT / "docs" / "operate" / page).read_text() for page in PAGES)
    sections = re.split(r"^##? (.*)\n", text, flags=re.MULTILINE)
    return [textwrap.dedent(block).strip() for _, block in BLOCK.findall(sections[sections.index(title) + 1])]


class Shell:
    """The operator's shell: `ottla` and Kafka's scripts are on its path, and it knows the cluster's address."""

    def __init__(self, directory, bootstrap):
        self.bin = directory / "bin"
        self.bin.mkdir(parents=True)
        self.environment = brokers.ENVIRONMENT | {
            "PATH": f"{self.bin}:{brokers.ENVIRONMENT['PATH']}",
            "XDG_CONFIG_HOME": str(directory),
            "OTTLA_BOOTSTRAP": bootstrap,
            # All nodes share this machine, so they cannot use the default ports.
            "OTTLA_HTTP_LISTENER": "127.0.0.1:0",
            "OTTLA_REGISTRY_LISTENER": "127.0.0.1:0",
        }
        self.add_program("ottla", [brokers.ottla_binary().resolve()])

    def add_program(self, name, command):
        (self.bin / name).write_text(f'#!/bin/sh\nexec {shlex.join(map(str, command))} "$@"\n')
        (self.bin / name).chmod(0o755)

    @staticmethod
    def server_command(line, directory):
        """Returns a command whose process is the server itself, so that signals reach it."""
        return ["sh", "-c", f"cd {shlex.quote(str(directory))} && exec {line}"]

    def run(self, driver, script, directory, status=0):
        """Runs `script` while `driver` keeps the load going. Returns its standard output and error."""
        with open(self.bin / "stdout", "w+") as out, open(self.bin / "stderr", "w+") as err:
            options = {"cwd": directory, "env": self.environment, "stdin": subprocess.DEVNULL}
            process = subprocess.Popen(["sh", "-ec", script], stdout=out, stderr=err, **options)
            try:
                driver.wait(lambda: process.poll() is None and "it is still running", f"for `{script}`")
            finally:
                process.kill()
        out, err = (self.bin / "stdout").read_text(), (self.bin / "stderr").read_text()
        if process.returncode != status:
            raise ClusterFailure(f"`{script}` exited with status {process.returncode}:\n{out[-2000:]}{err[-2000:]}")
        return out, err
