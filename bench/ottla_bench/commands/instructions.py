"""Counts the instructions of common requests with Callgrind, and fails if one takes 5% more than its baseline.

    bench/run instructions           compare with bench/instructions/baselines.json
    bench/run instructions --update  accept the present counts

Each workload has two counts: all of its instructions, and those that run under the core lock.

Unlike a time, a count does not depend on the machine's load. It does depend on the compiler and on the architecture:
the baselines are for the version in rust-toolchain.toml, on x86-64. Requires Valgrind and a C compiler.
"""

import itertools
import json
import os
import platform
import re
import shutil
import subprocess
from typing import Any

from harness import paths
from harness.paths import HarnessError

from ..rounds import print_header, print_row, write_json

CRATE = paths.ROOT / "bench" / "instructions"
BASELINES = CRATE / "baselines.json"
TARGET_DIR = paths.TARGET_DIR.resolve() / "instructions"
PROFILES = TARGET_DIR / "gungraun"
ARCHITECTURE = "x86_64"
# The same as in instructions/src/workload.rs.
OPERATIONS = 1000
TOLERANCE = 0.05
PARTS = ("total", "locked")
# A call of `Machine::step_under_lock` in a Callgrind profile. The last number is its cost, including its callees.
LOCKED_CALL = re.compile(r"^cfn=.*::step_under_lock\ncalls=.*\n\S+ (\d+)", re.MULTILINE)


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
    """Returns the instructions per operation, by workload and part."""
    environment = os.environ | {"GUNGRAUN_RUNNER": str(install_runner()), "CARGO_TARGET_DIR": str(TARGET_DIR)}
    command = ["cargo", "bench", "--locked", "--", "--output-format=json"]
    process = subprocess.run(command, cwd=CRATE, env=environment, stdout=subprocess.PIPE, text=True)
    if process.returncode:
        raise HarnessError(f"`{' '.join(command)}` exited with status {process.returncode}")

    summaries = [json.loads(line) for line in process.stdout.splitlines()]
    return {summary["id"]: counts_of(summary) for summary in summaries}


def counts_of(summary: dict[str, Any]) -> dict[str, int]:
    total = summary["profiles"][0]["data"]["total"]["metrics"]["Ir"]["values"]["new"]

    # Each thread has a profile.
    profiles = "".join(path.read_text() for path in PROFILES.glob(f"**/run.{summary['id']}/*.out"))
    locked = sum(int(cost) for cost in LOCKED_CALL.findall(profiles))
    if not locked:
        raise HarnessError(f"{summary['id']} has no call of `step_under_lock`; was the function renamed?")

    return {"total": round(total / OPERATIONS), "locked": round(locked / OPERATIONS)}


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

    changes = {}
    print_header(["workload", "part", "instructions", "baseline", "change"])
    for name, part in itertools.product(counts, PARTS):
        present = counts[name][part]
        baseline = baselines[name][part]
        change = present / baseline - 1
        changes[f"{name} ({part})"] = change
        print_row(name, part, f"{present:,}", f"{baseline:,}", f"{change:+.1%}")

    if faster := [name for name, change in changes.items() if change <= -TOLERANCE]:
        print(f"\nFaster than the baseline: {', '.join(faster)}. Run with --update, so that the gain is protected.")
    if slower := [name for name, change in changes.items() if change >= TOLERANCE]:
        raise HarnessError(
            f"slower than the baseline: {', '.join(slower)}. `callgrind_annotate` shows where the instructions go; "
            f"the profiles are in {PROFILES}. If the cost is intended, run with --update."
        )
