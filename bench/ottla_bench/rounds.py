"""Runs the rounds of a benchmark, and reports their results."""

import json
import statistics


def order(names, rounds):
    """Yields A B B A A B ..., so that no name always runs first."""
    for n in range(rounds):
        yield from names if n % 2 == 0 else reversed(names)


def summary(values, reference=None, digits=2):
    """Formats the median, half of the range in percent, and the ratio to the median of `reference`."""
    median = statistics.median(values)
    spread = (max(values) - min(values)) / median * 100 if median else 0
    base = statistics.median(reference) if reference else None
    ratio = f" ({median / base:.2f}x)" if base else ""
    return f"{median:,.{digits}f} ±{spread / 2:.0f}%{ratio}"


def collect(variants, rounds):
    """Runs the variants alternately. Returns their samples by metric, and then by variant."""
    samples = {}
    for name in order(list(variants), rounds):
        for metric, value in variants[name]().items():
            samples.setdefault(metric, {}).setdefault(name, []).append(value)
    return samples


def compare(cell, variants, rounds):
    """Runs the variants alternately, and prints each metric relative to the first variant."""
    for metric, by_variant in collect(variants, rounds).items():
        baseline = next(iter(by_variant.values()))
        for name, values in by_variant.items():
            print_row(cell, metric, name, summary(values, None if values is baseline else baseline))


def print_header(headings=("cell", "metric", "variant", "median")):
    """Starts a Markdown table, by default for the rows of `compare`."""
    print_row(*headings)
    print_row(*["---"] * len(headings))


def print_row(*columns):
    print(f"| {' | '.join(columns)} |", flush=True)


def write_json(path, value):
    path.parent.mkdir(parents=True, exist_ok=True)
    path.write_text(json.dumps(value, indent=1) + "\n")
