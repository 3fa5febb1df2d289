"""The `conformance/deploy` command."""

import argparse
import functools
import os
import shutil
import subprocess
import sys

from .. import reporting
from ..brokers import ottla_binary
from ..paths import WORK_DIR, HarnessError, run
from . import chart_cases, host_cases
from .containers import Runtime

DESCRIPTION = """Builds the container image, and runs clusters in it from the Compose file, the systemd unit and the
Helm chart. Restarts their nodes under load. Needs root on Linux."""
CASES = host_cases.CASES | chart_cases.CASES
FAILURES = (HarnessError, OSError, subprocess.TimeoutExpired)
SYSTEM_TOOLS = ["buildah", "curl", "ip", "openssl", "systemd-analyze"]
# Each program, and its conda-forge package.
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
    cases = reporting.matching(CASES, options.only)
    if not cases:
        parser.error("no case matches; see --list")
    if options.list:
        print("\n".join(cases))
        return
    if sys.platform != "linux" or os.geteuid() != 0:
        print("skipping all cases, because they need root on Linux")
        return
    directory = WORK_DIR / "run" / str(os.getpid())
    try:
        install_tools()
        runtime = Runtime(directory, ottla_binary())
    except HarnessError as error:
        sys.exit(f"conformance: {error}")
    passed = sum(
        reporting.run_case(name, functools.partial(runtime.run_case, name, case), FAILURES)
        for name, case in cases.items()
    )
    reporting.finish(passed, len(cases), directory, options.keep)


def install_tools():
    """Finds the required programs on PATH.

    Programs that Debian does not package are installed with micromamba, if micromamba is available.
    """
    prefix = WORK_DIR / "deploy-tools"
    os.environ["PATH"] += os.pathsep + str(prefix / "bin")
    if not all(map(shutil.which, CONDA_TOOLS)) and shutil.which("micromamba"):
        print("installing Helm, Kubernetes and Compose ...", flush=True)
        run("micromamba", "create", "--yes", "--prefix", prefix, "--channel", "conda-forge", *{*CONDA_TOOLS.values()})
    if missing := [tool for tool in (*SYSTEM_TOOLS, *CONDA_TOOLS) if not shutil.which(tool)]:
        raise HarnessError(f"not installed: {', '.join(missing)}; see conformance/README.md")
