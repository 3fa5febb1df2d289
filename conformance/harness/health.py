"""Reads the output of `ottla cluster health --output json`."""

import json


def problems(output):
    """Returns every problem, including those that are listed as the effects of another."""
    return [problem for root in json.loads(output)["items"] for problem in (root, *root["effects"])]


def failures(output):
    """Returns the problems that are more than a notice or a warning."""
    return [problem for problem in problems(output) if problem["severity"] in ("degraded", "failing")]
