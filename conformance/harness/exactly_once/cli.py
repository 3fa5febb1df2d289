"""The `conformance/exactly-once` command."""

import argparse
import functools
import os
import sys

from .. import install
from ..paths import WORK_DIR, HarnessError
from .connect import Connect
from .copier import Copier
from .processors import Flink, Streams
from .runner import Runner, combined_nodes
from .takeover import Takeover

DESCRIPTION = """Kills brokers and a transactional application, and checks that each output is committed exactly once.

tests:
  copier    Kafka's TransactionalMessageCopier
  streams   Kafka Streams with exactly_once_v2 and a state store
  flink     Flink's EXACTLY_ONCE sink; flink-incrementing and flink-pooling select one naming strategy
  connect   distributed Kafka Connect with an exactly-once source
  takeover  one Apache Kafka node is killed with open transactions, and Ottla starts on its log directory"""
APPLICATIONS = {
    "copier": Copier,
    "streams": Streams,
    "flink-incrementing": functools.partial(Flink, naming_strategy="INCREMENTING"),
    "flink-pooling": functools.partial(Flink, naming_strategy="POOLING"),
    "connect": Connect,
}
TESTS = [*APPLICATIONS, "takeover"]


def parse_args():
    parser = argparse.ArgumentParser(
        prog="conformance/exactly-once", description=DESCRIPTION, formatter_class=argparse.RawDescriptionHelpFormatter
    )
    parser.add_argument("tests", nargs="*", metavar="TEST", help="the tests to run (default all)")
    parser.add_argument(
        "--nodes",
        default="ottla,ottla,ottla",
        metavar="KINDS",
        help="three combined broker/controller nodes, each kafka or ottla (default ottla,ottla,ottla)",
    )
    parser.add_argument(
        "--transaction-version",
        choices=["1"],
        help="downgrade transaction.version, so that clients use the protocol that preceded KIP-890",
    )
    parser.add_argument(
        "--isolation-level",
        choices=["read_committed", "read_uncommitted"],
        default="read_committed",
        help="how the output is read (default read_committed); use read_uncommitted to see the checks fail",
    )
    parser.add_argument(
        "--keep",
        action="store_true",
        help="keep data and logs in target/conformance/run/PID-TEST even if a test passes",
    )
    options = parser.parse_args()
    options.nodes = options.nodes.split(",")
    if len(options.nodes) != 3 or set(options.nodes) - {"kafka", "ottla"}:
        parser.error("--nodes takes three entries, each kafka or ottla, for example ottla,kafka,ottla")
    if unknown := set(options.tests) - {*TESTS, "flink"}:
        parser.error(f"unknown test {', '.join(unknown)}; choose from {', '.join(TESTS)}")
    options.tests = [test for name in options.tests or TESTS for test in TESTS if test.startswith(name)]
    return options


def run_test(name, options):
    print(f"exactly-once: {name}", flush=True)
    directory = WORK_DIR / "run" / f"{os.getpid()}-{name}"
    if name == "takeover":
        return Takeover(options, directory).run(options.keep)
    return Runner(options, directory, APPLICATIONS[name], combined_nodes(directory, options.nodes)).run(options.keep)


def entry():
    options = parse_args()
    try:
        install.install(["java"])
        failed = [name for name in options.tests if not run_test(name, options)]
    except HarnessError as error:
        sys.exit(f"conformance: {error}")
    if failed:
        sys.exit(f"failed: {', '.join(failed)}")
