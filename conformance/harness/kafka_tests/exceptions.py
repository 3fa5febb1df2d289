"""The list of Kafka's tests that do not pass on Ottla, and the counts that the documentation publishes."""

import collections
import configparser
import dataclasses
import fnmatch
import re

from ..paths import EXPECTED_DIR, ROOT, HarnessError

PATH = EXPECTED_DIR / "kafka-tests.ini"
# The valid kinds of reason, and their rows in docs/compatibility.md.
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


def matches(test, glob):
    """Returns whether a glob matches CLASS.METHOD, with or without the class's package."""
    return fnmatch.fnmatchcase(test, glob) or fnmatch.fnmatchcase(".".join(test.split(".")[-2:]), glob)


def read(tests):
    """Returns {test: Reason} for the listed tests. If several entries match a test, the first applies."""
    parser = configparser.ConfigParser(interpolation=None)
    parser.read_string(PATH.read_text())
    reasons = {}
    for text in parser.sections():
        section = parser[text]
        if section["kind"] not in KINDS:
            raise HarnessError(f"{PATH}: the kind of [{text}] must be one of {', '.join(KINDS)}")
        for glob in section["tests"].split():
            matching = [test for test in tests if test not in reasons and matches(test, glob)]
            if not matching:
                raise HarnessError(f"{PATH}: {glob} matches no further test; remove it")
            reasons |= dict.fromkeys(matching, Reason(text, section["kind"], section.get("error")))
    return reasons


def problems(outcome, reason):
    """Returns how a test's outcome departs from the list. `reason` is None if the test is not listed."""
    if not reason:
        return outcome.errors
    if not outcome.errors:
        return [f"The test passes. Remove it from [{reason.text}] in {PATH}."]
    unexplained = (error for error in outcome.errors if not re.search(reason.error, error))
    return [f"The failure does not match [{reason.text}]: {error}" for error in unexplained]


def check_published_counts(tests, reasons):
    """Fails unless the documentation has the counts that follow from the list."""
    counts = collections.Counter(reason.kind for reason in reasons.values())
    passing = len(tests) - len(reasons)
    rows = [("Pass", passing), *((title, counts[kind]) for kind, title in KINDS.items()), ("Total", len(tests))]
    texts = {
        "docs/compatibility.md": "".join(f"| {title} | {count:,} |\n" for title, count in rows),
        "README.md": f"{passing:,} of Apache Kafka's own {len(tests):,}",
    }
    for name, text in texts.items():
        if text not in (ROOT / name).read_text():
            raise HarnessError(f"the counts in {name} are out of date. It must contain:\n{text}")
