"""Finds the binary, and runs it as the `ottla` command."""

import os
import platform
import sys
from pathlib import Path

from ._error import OttlaError


def find_binary() -> str:
    if override := os.environ.get("OTTLA_BINARY"):
        return override
    binary = Path(__file__).with_name("bin") / "ottla"
    if not binary.exists():
        raise OttlaError(
            f"this package has no ottla binary for {platform.system()} on {platform.machine()}. Binaries exist for "
            "Linux and macOS, on x86-64 and ARM64. On Windows, run the tests in WSL 2. You can also run the container "
            "image in test mode and call Cluster.attach, or set OTTLA_BINARY to a binary that you have built"
        )
    return str(binary)


def main() -> None:
    try:
        binary = find_binary()
    except OttlaError as error:
        sys.exit(f"ottla: {error}")
    # The variable may name this command, which would then run itself forever.
    os.environ.pop("OTTLA_BINARY", None)
    try:
        os.execvp(binary, [binary, *sys.argv[1:]])
    except OSError as error:
        sys.exit(f"ottla: cannot run {binary}: {error.strerror}")
