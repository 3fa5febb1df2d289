"""Runs a node, or a cluster in one process, of the version that writes a fixture."""

import json
import os
import subprocess
import time
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from dataclasses import dataclass
from pathlib import Path
from typing import Any

TIMEOUT_SECONDS = 60
# The test starts its nodes with the same file.
PROPERTIES_FILE = "node.properties"


def wait_until(description: str, condition: Callable[[], bool]) -> None:
    deadline = time.monotonic() + TIMEOUT_SECONDS
    while not condition():
        if time.monotonic() > deadline:
            raise TimeoutError(f"timed out waiting until {description}")
        time.sleep(0.05)


@dataclass(frozen=True)
class Ottla:
    """A binary, and the directory in which it runs."""

    binary: Path
    directory: Path

    @contextmanager
    def spawn(self, *args: str) -> Iterator[subprocess.Popen[bytes]]:
        """Runs a command in the background, and ends it with SIGKILL."""
        command = [str(self.binary), *args]
        with subprocess.Popen(command, cwd=self.directory, env=self.environment(), stdin=subprocess.PIPE) as process:
            try:
                yield process
            finally:
                process.kill()

    @contextmanager
    def start(self, data: str, *flags: str) -> Iterator[Node]:
        """Runs a node on free ports, and ends it with SIGKILL."""
        ready_file = self.directory / f"{data}.ready"
        args = ["start", "--data", data, "--config", PROPERTIES_FILE, "--port=0", "--http-port=0"]
        if b"--registry-port" in subprocess.check_output([self.binary, "start", "--help"]):
            args.append("--registry-port=0")

        with self.spawn(*args, "--ready-file", str(ready_file), *flags) as process:
            wait_until("the node is ready", ready_file.exists)
            addresses = json.loads(ready_file.read_text())
            ready_file.unlink()
            yield Node(self, process, self.directory / data, addresses["kafka"], addresses.get("registry"))

    def environment(self) -> dict[str, str]:
        # --secure saves a profile, which must neither replace the user's nor become a part of the fixture.
        return os.environ | {"XDG_CONFIG_HOME": str(self.directory.parent / "profiles")}


@dataclass(frozen=True)
class Node:
    ottla: Ottla
    process: subprocess.Popen[bytes]
    data: Path
    kafka_address: str
    registry_address: str | None

    @property
    def security_dir(self) -> Path:
        return self.data / "security"

    def client_config(self) -> dict[str, str]:
        """Returns the properties for librdkafka."""
        if not self.security_dir.exists():
            return {"bootstrap.servers": self.kafka_address}

        lines = (self.security_dir / "librdkafka.conf").read_text().splitlines()
        return dict(line.split("=", 1) for line in lines if not line.startswith("#"))

    def connection_flags(self) -> list[str]:
        if self.security_dir.exists():
            return ["--config", str(self.security_dir / "client.properties")]
        return ["-b", self.kafka_address, "-X", f"schema.registry.url=http://{self.registry_address}"]

    def run(self, line: str, stdin: str = "") -> list[dict[str, Any]]:
        """Runs a command against the node, and returns the items of its output."""
        command = [str(self.ottla.binary), *line.split(), *self.connection_flags(), "-o", "json"]
        output = subprocess.check_output(command, input=stdin, text=True, env=self.ottla.environment())
        return json.loads(output)["items"]

    def control(self, command: str) -> None:
        """Sends `kill ID` or `start ID` to a process with --nodes, which executes such commands in order."""
        assert self.process.stdin is not None
        self.process.stdin.write(f"{command}\n".encode())
        self.process.stdin.flush()
