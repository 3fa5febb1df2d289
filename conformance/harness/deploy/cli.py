"""The `conformance/deploy` command."""

import argparse
import functools
import os
import subprocess
import sys

from .. import install, reporting
from ..brokers import ottla_binary
from ..paths import WORK_DIR, HarnessError
from . import chart_cases, host_cases, recovery_cases
from .containers import Runtime

DESCRIPTION = """Builds the container image, and runs clusters in it from the Compose file, the systemd unit and the
Helm chart. Restarts their nodes under load. Needs root on Linux."""
CASES = host_cases.CASES | chart_cases.CASES | recovery_cases.CASES
FAILURES = (HarnessError, OSError, subprocess.TimeoutExpired)
SYSTEM_TOOLS = ["buildah", "curl", "ip", "openssl", "systemd-analyze"]
CONDA_TOOLS = {
    "actionlint": "actionlint",
    "docker-compose": "docker-compose",
    "etcd": "etcd",
    "helm": "kubernetes-helm",
    "kube-apiserver": "kubernetes-server",
    "kube-controller-manager": "kubernetes-server",
}


def entry():
    parser = argparse.ArgumentParser(prog="conformance/deploy", description=DESCRIPTION)
    reporting.add_options(parser)
    options = parser.parse_args()
    cases = reporting.select(parser, options, CASES)
    if sys.platform != "linux" or os.geteuid() != 0:
        print("skipping all cases, because they need root on Linux")
        return
    directory = WORK_DIR / "run" / str(os.getpid())
    try:
        install.programs("deploy", SYSTEM_TOOLS, CONDA_TOOLS)
        runtime = Runtime(directory, ottla_binary())
    except HarnessError as error:
        sys.exit(f"conformance: {error}")
    passed = sum(
        reporting.run_case(name, functools.partial(runtime.run_case, name, case), FAILURES)
        for name, case in cases.items()
    )
    reporting.finish(passed, len(cases), directory, options.keep)
