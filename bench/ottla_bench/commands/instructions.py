"""Counts the instructions of common requests with Callgrind, and fails if one takes 5% more than its baseline.

    bench/run instructions           compare with bench/instructions/baselines.json
    bench/run instructions --update  accept the present counts

Unlike a time, a count does not depend on the machine's load. It does depend on the compiler and on the architecture:
the baselines are for the version in rust-toolchain.toml, on x86-64. Requires Valgrind and a C compiler.
"""

import json
import os
import platform
import re
import shutil
import subprocess

from harness import paths
from harness.paths import HarnessError

from ..rounds import print_header, print_row, write_json

CRATE = paths.ROOT / "bench" / "instructions"
BASELINES = CRATE / "baselines.json"
TARGET_DIR = paths.TARGET_DIR.resolve() / "instructions"
ARCHITECTURE = "x86_64"
# The same as in instructions/src/workload.rs.
OPERATIONS = 1000
TOLERANCE = 0.05


def install_runner():
    """Returns the path of Gungraun's runner, whose version must be that of its library."""
    version = re.search(r'name = "gungraun"\nversion = "(.*)"', (CRATE / "Cargo.lock").read_text())[1]
    root = paths.TARGET_DIR.resolve() / "tools" / f"gungraun-runner-{version}"
    runner = root / "bin" / "gungraun-runner"
    if not runner.exists():
        install = ["cargo", "install", "--debug", "--locked", "gungraun-runner", "--version", version]
        paths.run(*install, "--root", root, "--config", "profile.dev.debug=false")
    return runner


def count():
    """Returns the instructions per operation, by workload."""
    environment = os.environ | {"GUNGRAUN_RUNNER": str(install_runner()), "CARGO_TARGET_DIR": str(TARGET_DIR)}
    command = ["cargo", "bench", "--locked", "--", "--output-format=json"]
    process = subprocess.run(command, cwd=CRATE, env=environment, stdout=subprocess.PIPE, text=True)
    if process.returncode:
        raise HarnessError(f"`{' '.join(command)}` exited with status {process.returncode}")

    summaries = [json.loads(line) for line in process.stdout.splitlines()]
    return {summary["id"]: round(instructions_of(summary) / OPERATIONS) for summary in summaries}


def instructions_of(summary):
    return summary["profiles"][0]["data"]["total"]["metrics"]["Ir"]["values"]["new"]


def add_options(parser):
    parser.add_argument("--update", action="store_true", help="write the counts to baselines.json")


def run(options):
    if not shutil.which("valgrind"):
        raise HarnessError("Valgrind is not installed. On Debian or Ubuntu: sudo apt-get install valgrind")
    if platform.machine() != ARCHITECTURE:
        raise HarnessError(f"the baselines are for {ARCHITECTURE}, but this machine is {platform.machine()}")

    counts = count()
    if options.update:
        write_json(BASELINES, counts)
    baselines = json.loads(BASELINES.read_text())
    if counts.keys() != baselines.keys():
        raise HarnessError("the workloads are not those in baselines.json; run with --update")

    changes = {name: counts[name] / baselines[name] - 1 for name in counts}
    print_header(["workload", "instructions", "baseline", "change"])
    for name, change in changes.items():
        print_row(name, f"{counts[name]:,}", f"{baselines[name]:,}", f"{change:+.1%}")

    if faster := [name for name, change in changes.items() if change <= -TOLERANCE]:
        print(f"\nFaster than the baseline: {', '.join(faster)}. Run with --update, so that the gain is protected.")
    if slower := [name for name, change in changes.items() if change >= TOLERANCE]:
        raise HarnessError(
            f"slower than the baseline: {', '.join(slower)}. `callgrind_annotate` shows where the instructions go; "
            f"the profiles are in {TARGET_DIR / 'gungraun'}. If the cost is intended, run with --update."
        )
