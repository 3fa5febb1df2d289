"""The `conformance/kafka-tests` command."""

import argparse
import os

from .. import reporting
from ..paths import WORK_DIR, HarnessError
from . import exceptions, workers

DESCRIPTION = """Runs Apache Kafka's own integration tests, unchanged, against Ottla processes.

Tests are named CLASS.METHOD, for example TopicCommandTest.testCreate. Every test must pass, unless
conformance/expected/kafka-tests.ini lists it with a reason. A listed test must fail for that reason."""
# The tests of --quick. They cover many APIs per second of run time, and depend little on timing.
QUICK = [
    "*RequestTest.*",
    "AclCommandTest.*",
    "ConfigCommandIntegrationTest.*",
    "ConsumerProtocolMigrationTest$WithAssignmentBatchingDisabledTest.*",
    "CordonedLogDirsIntegrationTest.*",
    "PlaintextConsumerCommitTest.*",
    "TopicCommandTest.*",
    "TransactionsTest.*",
]
# These wait for the heartbeats of their members, which takes many seconds per test.
NOT_QUICK = ["Share*RequestTest.*", "Streams*RequestTest.*"]
# More failures than this are not caused by timing, so they are not retried.
MAX_RETRIES = 20
ERROR_LINES = 12


def parse_args():
    parser = argparse.ArgumentParser(
        prog="conformance/kafka-tests", description=DESCRIPTION, formatter_class=argparse.RawDescriptionHelpFormatter
    )
    reporting.add_options(parser)
    parser.add_argument("--quick", action="store_true", help="run only the selection that `cargo xtask check` runs")
    parser.add_argument("--jobs", type=int, default=6, metavar="N", help="JVMs to run concurrently (default 6)")
    parser.add_argument(
        "--broker", choices=["ottla", "kafka"], default="ottla", help="with kafka, every test is expected to pass"
    )
    return parser.parse_args()


def matches_any(test, globs):
    return any(exceptions.matches(test, glob) for glob in globs)


def run(tests, reasons, directory, options):
    """Prints the result of each test, and returns the tests whose outcome is not the expected one."""
    failed = []
    for test, outcome in workers.run_tests(tests, directory, options.broker, options.jobs):
        if problems := exceptions.problems(outcome, reasons.get(test)):
            failed.append(test)
            reporting.print_failure(test, *("\n".join(it.splitlines()[:ERROR_LINES]) for it in problems))
        elif test in reasons:
            print(f"LISTED {test}: {reasons[test].text}", flush=True)
        else:
            print(f"PASS {test} ({outcome.invocations} in {outcome.seconds:.1f} s)", flush=True)
    return sorted(failed)


def main():
    options = parse_args()
    all_tests = workers.discover()
    reasons = exceptions.read(all_tests) if options.broker == "ottla" else {}
    globs, excluded = (QUICK, NOT_QUICK) if options.quick and not options.only else (options.only or ["*"], [])
    selected = [test for test in all_tests if matches_any(test, globs) and not matches_any(test, excluded)]
    if not selected:
        raise HarnessError("no test matches; list the tests with conformance/kafka-tests --list")
    if options.list:
        print("\n".join(f"{test}: {reasons[test].text}" if test in reasons else test for test in selected))
        return
    if reasons and not options.only:
        exceptions.check_published_counts(all_tests, reasons)
    tests = [test for test in selected if test not in reasons or reasons[test].error]
    directory = WORK_DIR / "run" / str(os.getpid())
    directory.mkdir(parents=True)
    failed = run(tests, reasons, directory / "first", options)
    # Many of the tests depend on timing, which is why Kafka's own build also retries them.
    if 0 < len(failed) <= MAX_RETRIES:
        print(f"running the {len(failed)} failed tests again", flush=True)
        options.keep = True
        failed = run(failed, reasons, directory / "second", options)
    listed = sum(test in reasons and test not in failed for test in selected)
    print(f"{listed} listed in {exceptions.PATH.name}, of which {len(selected) - len(tests)} were not run")
    reporting.finish(len(selected) - listed - len(failed), len(selected) - listed, directory, options.keep)
