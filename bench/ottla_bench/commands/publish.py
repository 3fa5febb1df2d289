"""Measures the results in docs/reference/performance.md, with one release build in one run. Takes about 45 minutes.

    bench/run publish           measure, and replace the table, the chart and bench/results/samples.json
    bench/run publish --render  only draw the table and the chart again from those samples

The machine must be idle. Requires the tools of `workloads`, matplotlib, and 30 GiB of disk space.
"""

import contextlib
import dataclasses
import datetime
import json
import os
import pathlib
import re
import statistics
import types

from harness import paths

from .. import brokers, charts
from ..rounds import write_json
from ..workloads.cells import CELLS
from ..workloads.runner import WarmBrokers, prepare, run_cell

SAMPLES = paths.ROOT / "bench" / "results" / "samples.json"
PAGE = paths.ROOT / "docs" / "reference" / "performance.md"
CHART = paths.ROOT / "docs" / "images" / "performance.svg"
GENERATED = re.compile(r"(?<=<!-- Written by `bench/run publish`\. -->\n).*(?=<!-- End of the results\. -->)", re.S)
METHOD = {"rounds": 3, "seconds": 6, "warmup": 300, "fresh": True}


@dataclasses.dataclass(frozen=True)
class Measure:
    metric: str
    # Formats the metric, after it has been multiplied by `scale`.
    template: str
    scale: float = 1
    is_rate: bool = False

    def show(self, value):
        return self.template.format(value * self.scale)

    def cost_ratio(self, value, reference):
        """Returns a ratio that is below 1 if `value` is the better one."""
        return reference / value if self.is_rate else value / reference


@dataclasses.dataclass(frozen=True)
class Row:
    title: str
    cell: str
    time: Measure
    cpu: Measure | None = None
    # The minimal broker to compare with, if there is one.
    sink: str | None = None
    nodes: int = 1

    @property
    def key(self):
        return f"{self.cell}/{self.nodes}"

    @property
    def systems(self):
        """The names of the brokers, in the order of the table's columns."""
        suffix = "" if self.nodes == 1 else f"-{self.nodes}"
        return [f"ottla{suffix}", f"kafka{suffix}", *filter(None, [self.sink])]


BYTES = Measure("mib_per_s", "{:,.0f} MiB/s", is_rate=True), Measure("broker_cpu_s_per_gib", "{:.2f} s/GiB")
REQUESTS = Measure("rate", "{:,.0f}/s", is_rate=True), Measure("broker_cpu_us_per_record", "{:.0f} µs")
RECORDS = Measure("records_per_s", "{:,.0f}/s", is_rate=True), Measure("broker_cpu_us_per_record", "{:.1f} µs")
READS = Measure("reads_per_s", "{:,.0f}/s", is_rate=True), Measure("broker_cpu_us_per_read", "{:.0f} µs")
COMMITS = Measure("commits_per_s", "{:,.0f}/s", is_rate=True), Measure("broker_cpu_us_per_commit", "{:,.0f} µs")
P99 = Measure("p99_us", "p99 of {:.1f} ms", scale=0.001)

# The first cell of each cluster gets the long warm-up, and the cells with many requests warm the JVM up for the others.
ROWS = [
    Row("One record per request, from 16 producers", "small-requests-16", *REQUESTS, sink="sink-append"),
    Row("The same, and flushed to disk", "durable-16x10", *REQUESTS),
    Row("50 consumers wait for each record", "fan-out-50", P99, REQUESTS[1]),
    Row("Producer to consumer, 10,000 records/s", "latency-10k", P99),
    Row("Produce JSON records with lz4", "events-lz4", *RECORDS),
    Row("Produce 1 KiB records", "produce-1KiB", *BYTES, sink="sink-append"),
    Row("Read a backlog with librdkafka", "backlog-librdkafka", *BYTES, sink="sink-verify"),
    Row("Read a backlog from memory", "backlog-cached", *BYTES, sink="sink-verify"),
    Row("Read a backlog from disk", "backlog-disk", *BYTES, sink="sink-verify"),
    Row("Read a backlog of 2 KB batches", "backlog-small-batches", *BYTES, sink="sink-verify"),
    Row("Read 1 MiB at random offsets", "seek", *READS, sink="sink-verify"),
    Row("Three nodes: transactions of 16 producers", "transactions-16", *COMMITS, nodes=3),
    Row("Three nodes: produce 1 KiB records", "produce-1KiB", *BYTES, nodes=3),
]
# This row has no CPU figure, and the JVM is necessarily cold.
STARTUP = Row("Start, create a topic and write to it", "startup", Measure("empty_ms", "{:,.0f} ms"))


def measure():
    """Returns the samples of all rows, with a description of the run."""
    rows = [*ROWS, STARTUP]
    prepare({system for row in rows for system in row.systems})
    result = {
        "date": datetime.date.today().isoformat(),
        "kafka": brokers.KAFKA_VERSION,
        "cores": os.cpu_count(),
        "cpu": re.search(r"model name\s*: (.*)", pathlib.Path("/proc/cpuinfo").read_text())[1],
        "flush_before_ack": brokers.Ottla.flushes_before_ack,
        **METHOD,
        "rows": {},
    }

    for nodes in sorted({row.nodes for row in rows}):
        options = types.SimpleNamespace(**METHOD)
        with contextlib.closing(WarmBrokers(options)) as warm:
            for row in (row for row in rows if row.nodes == nodes):
                print(f"{datetime.datetime.now():%H:%M} {row.title}", flush=True)
                options.brokers = row.systems
                result["rows"][row.key] = run_cell(CELLS[row.cell], warm, options)
                # A failure late in the run should not lose the earlier samples.
                write_json(brokers.WORK_DIR / "publish.json", result)
    return result


def medians(result, row, metric):
    """Returns the median of each of the row's systems."""
    return [statistics.median(result["rows"][row.key][metric][system]) for system in row.systems]


def cost_ratio(result, row, measure):
    """Returns Ottla's cost relative to Apache Kafka's."""
    return measure.cost_ratio(*medians(result, row, measure.metric)[:2])


def table_row(result, row):
    columns = [[], [], []]
    for measure in filter(None, [row.time, row.cpu]):
        for column, value in zip(columns, medians(result, row, measure.metric), strict=False):
            column.append(measure.show(value))
        if cost_ratio(result, row, measure) > 1:
            columns[1][-1] = f"**{columns[1][-1]}**"
    return [row.title, *("<br>".join(column) for column in columns)]


def memory_row(result):
    row = next(row for row in ROWS if row.key == "produce-1KiB/1")
    ottla, kafka, _ = medians(result, row, "rss_mib")
    return ["Resident memory after producing", f"{ottla:,.0f} MiB", f"{kafka:,.0f} MiB", ""]


def render(result):
    headings = ["Workload", "Ottla", f"Apache Kafka {result['kafka']}", "Minimal loop"]
    lines = [headings, ["---"] * len(headings), *(table_row(result, row) for row in [*ROWS, STARTUP])]
    table = "".join(f"| {' | '.join(line)} |\n" for line in [*lines, memory_row(result)])
    origin = f"Measured on {result['date']}, on {result['cores']} cores ({result['cpu']}) that also ran the clients."
    origin += f"\nOttla had `{brokers.FLUSH_BEFORE_ACK}={str(result['flush_before_ack']).lower()}`."
    PAGE.write_text(GENERATED.sub(f"\n{table}\n{origin}\n\n", PAGE.read_text()))

    bars = {
        "Time or latency": [cost_ratio(result, row, row.time) for row in ROWS],
        "Broker CPU": [cost_ratio(result, row, row.cpu) if row.cpu else None for row in ROWS],
    }
    charts.draw_ratios([row.title for row in ROWS], bars, "Ottla relative to Apache Kafka (less is better)", CHART)


def add_options(parser):
    parser.add_argument("--render", action="store_true", help="do not measure")


def run(options):
    # Fail now if matplotlib is missing, instead of after the measurements.
    charts.pyplot()
    if not options.render:
        write_json(SAMPLES, measure())
    render(json.loads(SAMPLES.read_text()))
