"""The `conformance/registry` command."""

import argparse
import fnmatch
import os
import shutil
import sys
import textwrap
import time

from ..agents import AgentDied
from ..paths import WORK_DIR, HarnessError
from . import cases, clients
from .cluster import RegistryCluster

DESCRIPTION = "Real serializers write records, evolve their schemas and read each other's records, on three nodes."


def entry():
    options = parse_args()
    if options.list:
        print("\n".join(options.cases))
        return
    directory = WORK_DIR / "run" / str(os.getpid())
    try:
        failed = run_cases(options, directory)
    except HarnessError as error:
        sys.exit(f"conformance: {error}")
    if failed or options.keep:
        print(f"data and logs are in {directory}")
    else:
        shutil.rmtree(directory)
    print(f"{len(options.cases) - failed} passed, {failed} failed")
    sys.exit(1 if failed else 0)


def parse_args():
    by_name = {client.name: client for client in clients.ALL}
    parser = argparse.ArgumentParser(prog="conformance/registry", description=DESCRIPTION)
    parser.add_argument(
        "--clients",
        default=",".join(by_name),
        metavar="NAMES",
        help="the clients that write and read (default %(default)s)",
    )
    parser.add_argument("--only", action="append", metavar="GLOB", help="run only matching cases; may be repeated")
    parser.add_argument("--list", action="store_true", help="list the cases instead of running them")
    parser.add_argument("--keep", action="store_true", help="keep data and logs even if all cases pass")
    options = parser.parse_args()
    names = options.clients.split(",")
    if unknown := [name for name in names if name not in by_name]:
        parser.error(f"unknown client {', '.join(unknown)}; choose from {', '.join(by_name)}")
    options.clients = [client for client in clients.ALL if client.name in names]
    options.cases = {
        name: case
        for name, case in cases.select(options.clients).items()
        if any(fnmatch.fnmatchcase(name, glob) for glob in options.only or ["*"])
    }
    if not options.cases:
        parser.error("no case matches; see --list")
    return options


def run_cases(options, directory):
    """Returns the number of failed cases."""
    # A failed installation ends the run here, instead of failing every case.
    for client in options.clients:
        if client.install:
            client.install()
    cluster = RegistryCluster(directory)
    session = cases.Session(cluster, options.clients)
    try:
        cluster.start()
        return sum(not run_case(name, case, session) for name, case in options.cases.items())
    finally:
        session.close()
        cluster.kill()


def run_case(name, case, session):
    """Prints the result of a case, and returns whether it passed."""
    started = time.monotonic()
    try:
        case(session)
    except (cases.CaseFailure, AgentDied, HarnessError, OSError) as failure:
        print(f"FAIL {name}\n{textwrap.indent(str(failure), '     ')}", flush=True)
        return False
    print(f"PASS {name} ({time.monotonic() - started:.1f} s)", flush=True)
    return True
