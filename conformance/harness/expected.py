"""Reads and writes Apache Kafka's recorded results, and compares traces with them."""

import difflib
import json

from .paths import EXPECTED_DIR

MAX_DIFF_LINES = 200


def diff_lines(value):
    """Formats JSON with one value per line, for readable diffs."""
    return json.dumps(value, indent=1, ensure_ascii=False, sort_keys=True).splitlines()


def path(case):
    group, name = case.split("/", 1)
    if group in ("wire", "security"):
        return EXPECTED_DIR / group / f"{name.split('/')[0]}.json"
    return EXPECTED_DIR / f"{group}.json"


def read(file):
    return json.loads(file.read_text()) if file.exists() else {}


def write(case, trace):
    """Records the trace of a case. The other cases in its file are preserved."""
    file = path(case)
    file.parent.mkdir(parents=True, exist_ok=True)
    file.write_text(pretty(read(file) | {case: trace}))


def pretty(cases):
    """Formats cases with one trace entry per line, which keeps the files small and their diffs readable."""
    rows = []
    for case, outcome in sorted(cases.items()):
        steps = ",\n".join("  " + json.dumps(step, ensure_ascii=False, sort_keys=True) for step in outcome)
        rows.append(f" {json.dumps(case)}: [\n{steps}\n ]")
    return "{\n" + ",\n".join(rows) + "\n}\n"


def compare(case, trace):
    """Requires a trace to equal the recorded one."""
    recorded = read(path(case))
    assert case in recorded, f"no recorded result; run with --broker kafka --record -k {case}"
    assert trace == recorded[case], diff(recorded[case], trace)


def diff(recorded, trace):
    rows = list(difflib.unified_diff(diff_lines(recorded), diff_lines(trace), "Apache Kafka", "this run", lineterm=""))
    if len(rows) > MAX_DIFF_LINES:
        rows[MAX_DIFF_LINES:] = [f"... {len(rows) - MAX_DIFF_LINES} more lines"]
    return "\n".join(["the trace differs", *(row[:600] for row in rows)])
