"""Reads and writes Apache Kafka's recorded results, and compares traces with them."""

import difflib
import json

from .paths import EXPECTED_DIR


def diff_lines(value):
    """Formats JSON with one value per line, for readable diffs."""
    return json.dumps(value, indent=1, ensure_ascii=False, sort_keys=True).splitlines()


def path(case):
    group, name = case.split("/", 1)
    if group in ("wire", "security"):
        return EXPECTED_DIR / group / f"{name.split('/')[0]}.json"
    return EXPECTED_DIR / f"{group}.json"


def write(outcomes):
    """Writes the outcomes to the expected files. Cases that were not run are preserved."""
    files = {}
    for case, outcome in outcomes.items():
        files.setdefault(path(case), {})[case] = outcome
    for file, cases in files.items():
        existing = json.loads(file.read_text()) if file.exists() else {}
        file.parent.mkdir(parents=True, exist_ok=True)
        file.write_text(pretty({**existing, **cases}))


def pretty(cases):
    """Formats cases with one trace entry per line, which keeps the files small and their diffs readable."""
    rows = []
    for case, outcome in sorted(cases.items()):
        steps = ",\n".join("  " + json.dumps(step, ensure_ascii=False, sort_keys=True) for step in outcome)
        rows.append(f" {json.dumps(case)}: [\n{steps}\n ]")
    return "{\n" + ",\n".join(rows) + "\n}\n"


def read():
    cases = {}
    for file in sorted(EXPECTED_DIR.rglob("*.json")):
        cases.update(json.loads(file.read_text()))
    return cases


def report(broker, actual, reference, max_lines):
    """Prints the status of each case and a diff for each failure. Returns the number of failures."""
    failed = 0
    for case, outcome in sorted(actual.items()):
        if case not in reference:
            failed += 1
            print(f"FAILED {broker} {case}: no recorded result; run with --broker kafka --record --only '{case}'")
        elif outcome != reference[case]:
            failed += 1
            print(f"FAILED {broker} {case} (- Apache Kafka, + {broker})")
            rows = list(difflib.unified_diff(diff_lines(reference[case]), diff_lines(outcome), lineterm="", n=2))[2:]
            print("\n".join("    " + row[:600] for row in rows[:max_lines]))
            if len(rows) > max_lines:
                print(f"    ... {len(rows) - max_lines} more lines")
        else:
            print(f"passed {broker} {case}")
    return failed
