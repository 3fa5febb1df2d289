"""The `conformance/registry` command."""

import argparse
import functools
import os
import sys

from .. import reporting
from ..agents import AgentDied
from ..paths import WORK_DIR, HarnessError
from . import cases, clients
from .cluster import RegistryCluster

DESCRIPTION = "Real serializers write records, evolve their schemas and read each other's records, on three nodes."
FAILURES = (cases.CaseFailure, AgentDied, HarnessError, OSError)


def entry():
    options = parse_args()
    if options.list:
        print("\n".join(options.cases))
        return
    directory = WORK_DIR / "run" / str(os.getpid())
    try:
        passed = run_cases(options, directory)
    except HarnessError as error:
        sys.exit(f"conformance: {error}")
    reporting.finish(passed, len(options.cases), directory, options.keep)


def parse_args():
    by_name = {client.name: client for client in clients.ALL}
    parser = argparse.ArgumentParser(prog="conformance/registry", description=DESCRIPTION)
    parser.add_argument(
        "--clients",
        default=",".join(by_name),
        metavar="NAMES",
        help="the clients that write and read (default %(default)s)",
    )
    reporting.add_options(parser)
    options = parser.parse_args()
    names = options.clients.split(",")
    if unknown := [name for name in names if name not in by_name]:
        parser.error(f"unknown client {', '.join(unknown)}; choose from {', '.join(by_name)}")
    options.clients = [client for client in clients.ALL if client.name in names]
    options.cases = reporting.matching(cases.select(options.clients), options.only)
    if not options.cases:
        parser.error("no case matches; see --list")
    return options


def run_cases(options, directory):
    """Returns the number of cases that passed."""
    # Install the clients first, so that a failed installation ends the run instead of failing every case.
    for client in options.clients:
        if client.install:
            client.install()
    cluster = RegistryCluster(directory)
    session = cases.Session(cluster, options.clients)
    try:
        cluster.start()
        selected = options.cases.items()
        return sum(reporting.run_case(name, functools.partial(case, session), FAILURES) for name, case in selected)
    finally:
        session.close()
        cluster.kill()
