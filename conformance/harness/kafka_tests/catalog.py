"""The names of Kafka's tests, and the reasons why some of them do not pass on Ottla."""

import configparser
import dataclasses
import fnmatch
import re

from ..paths import EXPECTED_DIR, HarnessError

# The names are checked in, so that pytest can collect the tests without Maven or a JVM.
TESTS_PATH = EXPECTED_DIR / "kafka-tests.txt"
REASONS_PATH = EXPECTED_DIR / "kafka-tests.ini"
# The valid kinds of reason, and their rows in docs/reference/compatibility.md.
KINDS = {
    "internals": "Need the JVM broker's internals, JMX or a Java plugin",
    "planned": "Need Kafka's test plugin for tiered storage",
    "kerberos": "Need Kerberos or delegation tokens",
    "metadata-version": "Need a metadata version before 4.0",
    "unsuitable": "Expect exactly the APIs and configs of Kafka 4.3, have a race, or connect to another host",
    "intentional": "Observe an [intentional difference](#intentional-differences)",
}


@dataclasses.dataclass
class Reason:
    text: str
    kind: str
    # A regular expression that each failure must match. Without one, the tests are not run.
    error: str | None


def matches(test, *globs):
    """Returns whether any glob matches CLASS.METHOD, with or without the class's package."""
    short_name = ".".join(test.split(".")[-2:])
    return any(fnmatch.fnmatchcase(test, glob) or fnmatch.fnmatchcase(short_name, glob) for glob in globs)


def read_tests():
    """Returns all tests as CLASS.METHOD."""
    return TESTS_PATH.read_text().split()


def read_reasons(tests):
    """Returns {test: Reason} for the listed tests. If several entries match a test, the first applies."""
    parser = configparser.ConfigParser(interpolation=None)
    parser.read_string(REASONS_PATH.read_text())
    reasons = {}
    for text in parser.sections():
        section = parser[text]
        if section["kind"] not in KINDS:
            raise HarnessError(f"{REASONS_PATH}: the kind of [{text}] must be one of {', '.join(KINDS)}")
        for glob in section["tests"].split():
            matching = [test for test in tests if test not in reasons and matches(test, glob)]
            if not matching:
                raise HarnessError(f"{REASONS_PATH}: {glob} matches no further test; remove it")
            reasons |= dict.fromkeys(matching, Reason(text, section["kind"], section.get("error")))
    return reasons


def describe_problem(outcome, reason):
    """Returns how an outcome departs from the list, or "" if it does not. `reason` is None for an unlisted test."""
    if not reason:
        return "\n".join(outcome.errors)
    if not outcome.errors:
        return f"The test passes. Remove it from [{reason.text}] in {REASONS_PATH}."
    unexplained = [error for error in outcome.errors if not re.search(reason.error, error)]
    return "\n".join(f"The failure does not match [{reason.text}]: {error}" for error in unexplained)
