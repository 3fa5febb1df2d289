"""Draws the results of `scale`. Requires matplotlib.

    bench/run plot-scale target/bench/scale.json --out bench/results/scale.svg
    bench/run plot-scale ottla.json kafka.json --metrics cpu_us_per_write,rest_cpu_percent --out scale.svg

Each point is the median of its rounds. Metrics that were not measured are left out.
"""

import json
import math
import pathlib
import statistics

from harness.paths import HarnessError

from .. import charts
from ..options import add_selection

BROKERS = {"ottla": ("Ottla", charts.COLORS[0], "o"), "kafka": ("Apache Kafka", charts.COLORS[1], "s")}
TITLES = {
    "cpu_us_per_write": "Broker CPU per write (µs)",
    "writes_per_s": "Writes per second",
    "rest_cpu_percent": "CPU at rest (% of a core)",
    "create_s": "Creation (s)",
    "kill_failover_s": "Failover after SIGKILL (s)",
    "kill_restart_s": "Restart after SIGKILL (s)",
    "stop_failover_s": "Failover after SIGTERM (s)",
    "stop_restart_s": "Restart after SIGTERM (s)",
    "rss_mib": "Resident memory of three nodes (MiB)",
    "consumer_cpu_us_per_write": "Broker CPU per consumed write (µs)",
}
DEFAULT_METRICS = list(TITLES)[:6]
COLUMNS = 3


def medians(samples, broker, metric):
    """Returns {idle partitions: median}, in ascending order."""
    values = {}
    for sample in samples:
        if sample["broker"] == broker and metric in sample["results"]:
            values.setdefault(sample["idle"], []).append(sample["results"][metric])
    return {idle: statistics.median(values[idle]) for idle in sorted(values)}


def draw(axes, samples, metric):
    for broker, (label, color, marker) in BROKERS.items():
        if points := medians(samples, broker, metric):
            axes.plot(list(points), list(points.values()), label=label, color=color, marker=marker)
    counts = sorted({sample["idle"] for sample in samples})
    # A logarithmic axis has no 0, so the axis is linear up to the smallest nonzero count.
    axes.set_xscale("symlog", linthresh=min(filter(None, counts), default=1))
    axes.set_xticks(counts, [f"{count:,}" for count in counts])
    axes.set(title=TITLES[metric], xlabel="Idle partitions", yscale="log")
    low, high = axes.get_ylim()
    axes.set_ylim(low / 2, high * 2)
    axes.yaxis.get_major_locator().set_params(subs=(1, 3))
    axes.yaxis.set_major_formatter("{x:,g}")
    axes.minorticks_off()
    axes.grid(alpha=0.3)


def add_options(parser):
    parser.add_argument("results", type=pathlib.Path, nargs="+", help="JSON files of bench/run scale")
    parser.add_argument("--out", type=pathlib.Path, required=True, help="an SVG or PNG file")
    add_selection(parser, "--metrics", TITLES, default=",".join(DEFAULT_METRICS))


def run(options):
    samples = [sample for path in options.results for sample in json.loads(path.read_text())]
    metrics = [name for name in options.metrics if any(name in sample["results"] for sample in samples)]
    if not metrics:
        raise HarnessError("the results contain none of --metrics")
    columns = min(len(metrics), COLUMNS)
    rows = math.ceil(len(metrics) / COLUMNS)
    figure = charts.pyplot().figure(figsize=(3.3 * columns, 2.7 * rows), layout="constrained")
    for index, metric in enumerate(metrics, 1):
        draw(figure.add_subplot(rows, columns, index), samples, metric)
    figure.axes[0].legend()
    charts.save(figure, options.out)
