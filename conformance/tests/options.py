"""The command-line options.

They are not in conftest.py, because pytest would take their values for paths while it searches for that file.
"""

import random

import pytest


def pytest_addoption(parser):
    add = parser.getgroup("conformance").addoption
    add("--broker", choices=["ottla", "kafka"], default="ottla", help="the broker of the tests that can run on either")
    add("--record", action="store_true", help="write Apache Kafka's results to expected/; requires --broker kafka")
    add("--keep", action="store_true", help="keep the data and logs of passed tests too")
    add("--strict-prerequisites", action="store_true", help="fail instead of skipping if a prerequisite is missing")
    add("--jvms", type=int, default=6, help="the number of JVMs that run Apache Kafka's own tests (default 6)")
    add("--seed", type=int, default=random.randrange(10_000), help="the seed of the random faults")
    add("--faults", type=int, help="the number of random faults, instead of each test's own")
    add("--minutes", type=float, help="the length of the endurance test (default 60) or of the incidents (default 30)")
    add("--first-incident", type=int, default=1, metavar="N", help="skip the seed's incidents before this one")
    add("--upgrade-from", metavar="REV|FILE", help="the old commit or binary of the upgrade test")
    add(
        "--client-tests",
        metavar="FILTER",
        default="",
        help="select among the client's Rust tests, as `cargo test` does",
    )


def pytest_configure(config):
    options = config.option
    if options.record and options.broker != "kafka":
        raise pytest.UsageError("--record requires --broker kafka")
    if any(value is not None and value <= 0 for value in (options.minutes, options.faults)):
        raise pytest.UsageError("--faults and --minutes must be positive")


def pytest_report_header(config):
    return f"broker: {config.option.broker}, seed: {config.option.seed}"
