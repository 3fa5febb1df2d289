"""Finds the binary, and runs it as the `ottla` command."""

import os
import shutil
import sys
from pathlib import Path

from ._error import OttlaError

PACKAGED_BINARY = Path(__file__).with_name("bin") / "ottla"


def find_binary() -> str:
    if override := os.environ.get("OTTLA_BINARY"):
        return override
    if PACKAGED_BINARY.exists():
        return str(PACKAGED_BINARY)
    if installed := shutil.which("ottla"):
        return installed
    raise OttlaError(
        "this package contains no ottla binary, and none is on the PATH. Install Ottla, which runs on Linux, on macOS "
        "and in WSL 2 on Windows. You can also run the container image in test mode and call Cluster.attach, or set "
        "OTTLA_BINARY to the path of a binary"
    )


def main() -> None:
    # The variable may name this command, which would then run itself forever. So might a search of the PATH, and only
    # a package with a binary has this command.
    binary = os.environ.pop("OTTLA_BINARY", None) or str(PACKAGED_BINARY)
    try:
        os.execvp(binary, [binary, *sys.argv[1:]])
    except OSError as error:
        sys.exit(f"ottla: cannot run {binary}: {error.strerror}")
