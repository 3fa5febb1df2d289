"""The process of `ottla start --test`."""

import os
import subprocess
import tempfile
from collections.abc import Mapping

from ._binary import find_binary
from ._error import OttlaError

STOP_TIMEOUT_SECONDS = 30
# Other variables belong to the application. The nodes would read its KAFKA_* variables as broker properties.
INHERITED_VARIABLES = ("PATH", "TMPDIR", "LD_LIBRARY_PATH", "RUST_BACKTRACE")


class OttlaProcess:
    def __init__(self, arguments: list[str], env: Mapping[str, str]) -> None:
        binary = find_binary()
        inherited = {name: os.environ[name] for name in INHERITED_VARIABLES if name in os.environ}
        # A pipe would block the nodes once it is full.
        self._log = tempfile.TemporaryFile()
        self._final_log: str | None = None
        try:
            self._child = subprocess.Popen(
                [binary, "start", "--test", *arguments],
                env={**inherited, **env},
                stdin=subprocess.DEVNULL,
                stdout=subprocess.PIPE,
                stderr=self._log,
            )
        except OSError as error:
            self._log.close()
            raise OttlaError(f"cannot run {binary}: {error.strerror}") from error

    def read_ready_line(self) -> bytes:
        assert self._child.stdout is not None
        with self._child.stdout as stdout:
            line: bytes = stdout.readline()
        if not line:
            raise OttlaError(f"ottla exited with status {self._child.wait()} before it was ready:\n{self.log()}")
        if not line.startswith(b"{"):
            output = line.decode(errors="replace").strip()
            raise OttlaError(f"ottla printed `{output}` instead of its addresses; check OTTLA_BINARY")
        return line

    def log(self) -> str:
        if self._final_log is not None:
            return self._final_log
        # The process shares this file's position, so seeking would make it overwrite its log.
        descriptor = self._log.fileno()
        return os.pread(descriptor, os.fstat(descriptor).st_size, 0).decode(errors="replace")

    def stop(self) -> None:
        self._child.terminate()
        try:
            self._child.wait(STOP_TIMEOUT_SECONDS)
        except subprocess.TimeoutExpired:
            self._child.kill()
            self._child.wait()
        self._final_log = self.log()
        self._log.close()
