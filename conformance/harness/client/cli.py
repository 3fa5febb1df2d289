"""The `conformance/client` command."""

import argparse
import os
import sys

from .. import install
from ..paths import WORK_DIR, HarnessError
from .runner import Runner, list_tests

DESCRIPTION = """Tests Ottla's client library and commands on three nodes.

parts:
  groups  `ottla consume` shares groups with a Java consumer and a librdkafka consumer
  tests   the tests in crates/apps/ottla/tests/client, including those that kill brokers

Other arguments are test filters, as for `cargo test`. They imply `--only tests`."""


def parse_args():
    parser = argparse.ArgumentParser(
        prog="conformance/client",
        description=DESCRIPTION,
        formatter_class=argparse.RawDescriptionHelpFormatter,
        allow_abbrev=False,
    )
    parser.add_argument("--broker", choices=["kafka", "ottla"], default="kafka", help="the nodes (default kafka)")
    parser.add_argument("--only", choices=["groups", "tests"], help="run only this part")
    parser.add_argument(
        "--keep", action="store_true", help="keep data and logs in target/conformance/run/PID even if the run passes"
    )
    options, filters = parser.parse_known_args()
    return options, [item for item in filters if item != "--"]


def entry():
    options, filters = parse_args()
    only = options.only or ("tests" if filters else None)
    runs_groups = only != "tests"
    try:
        install.install(["java", "confluent-kafka"] if runs_groups else ["java"])
        tests = [] if only == "groups" else list_tests(filters)
        passed = Runner(WORK_DIR / "run" / str(os.getpid()), options.broker, runs_groups, tests).run(options.keep)
    except HarnessError as error:
        sys.exit(f"conformance: {error}")
    sys.exit(0 if passed else 1)
