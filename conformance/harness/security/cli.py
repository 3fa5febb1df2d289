"""The `conformance/security` command."""

import argparse
import functools
import os
import random
import sys

from .. import install, reporting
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
    reporting.finish(passed, len(names), directory, options.keep)


def parse_args():
    parser = argparse.ArgumentParser(prog="conformance/security", description=DESCRIPTION)
    reporting.add_options(parser)
    parser.add_argument(
        "--clients", metavar="NAMES", help=f"run only the client cases, for a subset of {','.join(clients.NAMES)}"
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
    options = parser.parse_args()
    has_clusters = options.broker == "ottla" and not options.clients
    options.clients = options.clients.split(",") if options.clients else clients.NAMES
    if unknown := [name for name in options.clients if name not in clients.NAMES]:
        parser.error(f"unknown client {', '.join(unknown)}; choose from {', '.join(clients.NAMES)}")
    options.client_cases = reporting.matching(client_cases.select(options.clients), options.only)
    options.cluster_cases = reporting.matching(cluster_cases.CASES, options.only) if has_clusters else {}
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
            passed += reporting.run_case(name, functools.partial(case, session), FAILURES, [session.cluster.node])
            session.cluster.node.check()
    except FAILURES as failure:
        reporting.print_failure("the remaining client cases", failure)
    finally:
        if session:
            session.close()
    return passed


def run_cluster_cases(options, directory):
    """Returns the number of cases that passed."""

    def run(name, create_runner):
        print(f"starting {name}", flush=True)
        create_runner(directory / name.replace("/", "-"), options).verify()

    cases = options.cluster_cases.items()
    return sum(reporting.run_case(name, functools.partial(run, name, case), FAILURES) for name, case in cases)
