"""The `conformance/containers` command."""

import argparse
import functools
import os
import signal
import subprocess
import sys

from .. import install, reporting
from ..brokers import ottla_binary
from ..paths import WORK_DIR, HarnessError
from . import compose_cases, docker, image_cases, modules

DESCRIPTION = """Starts a Docker daemon in a network namespace, builds both images, and runs them with the
Testcontainers modules and with Compose. Needs root on Debian or Ubuntu."""
CASES = modules.CASES | compose_cases.CASES | image_cases.CASES
FAILURES = (HarnessError, OSError, subprocess.TimeoutExpired)
SYSTEM_TOOLS = ["busybox", "docker", "dockerd", "ip", "kcat"]
CONDA_TOOLS = {"docker-compose": "docker-compose"}


def entry():
    parser = argparse.ArgumentParser(prog="conformance/containers", description=DESCRIPTION)
    reporting.add_options(parser)
    options = parser.parse_args()
    cases = reporting.select(parser, options, CASES)
    if sys.platform != "linux" or os.geteuid() != 0:
        print("skipping all cases, because they need root on Linux")
        return
    # Exit by an exception, so that the daemon's data is removed.
    signal.signal(signal.SIGTERM, signal.default_int_handler)
    directory = WORK_DIR / "run" / str(os.getpid())
    try:
        # Install first, because the daemon's network namespace reaches no registry.
        install.programs("compose", SYSTEM_TOOLS, CONDA_TOOLS)
        modules.install_for(cases)
        binary = ottla_binary()
        with docker.daemon(directory):
            docker.build_images(binary)
            passed = sum(
                reporting.run_case(name, functools.partial(docker.run_case, directory, name, case), FAILURES)
                for name, case in cases.items()
            )
    except HarnessError as error:
        sys.exit(f"conformance: {error}")
    reporting.finish(passed, len(cases), directory, options.keep)
