"""Selects cases and reports results, for commands that do not compare with recordings of Apache Kafka."""

import fnmatch
import shutil
import sys
import textwrap
import time


def add_options(parser):
    parser.add_argument("--only", action="append", metavar="GLOB", help="run only matching cases; may be repeated")
    parser.add_argument("--list", action="store_true", help="list the cases instead of running them")
    parser.add_argument("--keep", action="store_true", help="keep data and logs even if all cases pass")


def matching(cases, globs):
    """Returns the cases whose name matches any of the globs. Without globs, returns all cases."""
    return {name: case for name, case in cases.items() if any(fnmatch.fnmatchcase(name, g) for g in globs or ["*"])}


def select(parser, options, cases):
    """Returns the cases that `--only` selects. Exits if there are none, or after printing them for `--list`."""
    cases = matching(cases, options.only)
    if not cases:
        parser.error("no case matches; see --list")
    if options.list:
        print(*cases, sep="\n")
        sys.exit()
    return cases


def run_case(name, case, failures, nodes=()):
    """Prints the result of a case, and returns whether it passed. `failures` are the exceptions that fail it."""
    started = time.monotonic()
    try:
        case()
    except failures as failure:
        print_failure(name, failure, *(f"last warning of {node}: {node.last_warning()}" for node in nodes))
        return False
    print(f"PASS {name} ({time.monotonic() - started:.1f} s)", flush=True)
    return True


def print_failure(name, *details):
    print(f"FAIL {name}", *(textwrap.indent(str(detail), "     ") for detail in details), sep="\n", flush=True)


def finish(passed, total, directory, keep):
    """Prints the summary and exits. Deletes the run's directory unless a case failed or `keep` is set."""
    failed = total - passed
    if failed or keep:
        print(f"data and logs are in {directory}")
    else:
        shutil.rmtree(directory)
    print(f"{passed} passed, {failed} failed")
    sys.exit(1 if failed else 0)
