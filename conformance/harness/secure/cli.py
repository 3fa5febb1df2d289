"""The `conformance/security` command."""

import argparse
import fnmatch
import functools
import os
import random
import shutil
import sys
import textwrap
import time

from .. import install
from ..agents import AgentDied
from ..cluster import load
from ..cluster.nodes import ClusterFailure
from ..paths import WORK_DIR, HarnessError
from . import client_cases, clients, cluster_cases, oidc

DESCRIPTION = """Real clients log in to a secured broker with every mechanism. Secured clusters survive faults, a
certificate rotation and a migration from plaintext, and share their users, ACLs and quotas with Apache Kafka."""
FAILURES = (ClusterFailure, clients.ClientError, AgentDied, HarnessError, OSError)


def entry():
    options = parse_args()
    names = [*options.client_cases, *options.cluster_cases]
    if options.list:
        print("\n".join(names))
        return
    directory = WORK_DIR / "run" / str(os.getpid())
    try:
        install_clients(options)
    except HarnessError as error:
        sys.exit(f"conformance: {error}")
    passed = run_client_cases(options, directory / "clients") + run_cluster_cases(options, directory)
    failed = len(names) - passed
    if failed or options.keep:
        print(f"data and logs are in {directory}")
    else:
        shutil.rmtree(directory)
    print(f"{passed} passed, {failed} failed")
    sys.exit(1 if failed else 0)


def parse_args():
    parser = argparse.ArgumentParser(prog="conformance/security", description=DESCRIPTION)
    parser.add_argument("--only", action="append", metavar="GLOB", help="run only matching cases; may be repeated")
    parser.add_argument("--list", action="store_true", help="list the cases instead of running them")
    parser.add_argument(
        "--clients", metavar="NAMES", help=f"run only the client cases, with these of {','.join(clients.NAMES)}"
    )
    parser.add_argument(
        "--broker",
        choices=["ottla", "kafka"],
        default="ottla",
        help="with kafka, run only the client cases, against Apache Kafka",
    )
    parser.add_argument(
        "--faults",
        type=int,
        default=30,
        metavar="N",
        help="inject N random faults before the certificate rotation, and N after it (default %(default)s)",
    )
    parser.add_argument(
        "--seed", type=int, default=random.randrange(10_000), metavar="N", help="seed for the random faults"
    )
    parser.add_argument("--keep", action="store_true", help="keep data and logs even if all cases pass")
    options = parser.parse_args()
    has_clusters = options.broker == "ottla" and not options.clients
    options.clients = options.clients.split(",") if options.clients else clients.NAMES
    if unknown := [name for name in options.clients if name not in clients.NAMES]:
        parser.error(f"unknown client {', '.join(unknown)}; choose from {', '.join(clients.NAMES)}")

    def matching(cases):
        globs = options.only or ["*"]
        return {name: case for name, case in cases.items() if any(fnmatch.fnmatchcase(name, glob) for glob in globs)}

    options.client_cases = matching(client_cases.select(options.clients))
    options.cluster_cases = matching(cluster_cases.CASES) if has_clusters else {}
    if not options.client_cases and not options.cluster_cases:
        parser.error("no case matches; see --list")
    return options


def install_clients(options):
    install.install(["java"])
    if options.client_cases:
        install.install(name for name in options.clients if name != "ottla")
        oidc.install_server()
    if options.cluster_cases:
        install.install(load.CLIENTS)


def run_client_cases(options, directory):
    """Returns the number of cases that passed."""
    if not options.client_cases:
        return 0
    session, passed = None, 0
    try:
        session = client_cases.Session(directory, options.broker)
        session.start()
        for name, case in options.client_cases.items():
            passed += run_case(name, functools.partial(case, session), [session.cluster.node])
            session.cluster.node.check()
    except FAILURES as failure:
        print(f"FAIL the remaining client cases\n{indent(failure)}", flush=True)
    finally:
        if session:
            session.close()
    return passed


def run_cluster_cases(options, directory):
    """Returns the number of cases that passed."""

    def run(name, create_runner):
        print(f"starting {name}", flush=True)
        create_runner(directory / name.replace("/", "-"), options).verify()

    return sum(run_case(name, functools.partial(run, name, case)) for name, case in options.cluster_cases.items())


def run_case(name, case, nodes=()):
    """Prints the result of a case, and returns whether it passed."""
    started = time.monotonic()
    try:
        case()
    except FAILURES as failure:
        warnings = [f"last warning of {node}: {node.last_warning()}" for node in nodes]
        print("\n".join([f"FAIL {name}", *map(indent, [failure, *warnings])]), flush=True)
        return False
    print(f"PASS {name} ({time.monotonic() - started:.1f} s)", flush=True)
    return True


def indent(text):
    return textwrap.indent(str(text), "     ")
