"""Measures the results in docs/reference/performance.md, with one release build in one run. Takes about 50 minutes.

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

from .. import brokers, charts, machine
from ..rounds import write_json
from ..units import MIB
from ..workloads.cells import CELLS
from ..workloads.runner import WarmBrokers, prepare, run_cell

SAMPLES = paths.ROOT / "bench" / "results" / "samples.json"
PAGE = paths.ROOT / "docs" / "reference" / "performance.md"
CHART = paths.ROOT / "docs" / "images" / "performance.svg"
GENERATED = re.compile(r"(?<=<!-- Written by `bench/run publish`\. -->\n).*(?=<!-- End of the results\. -->)", re.S)
METHOD = {"rounds": 3, "seconds": 2.5, "fresh": True}
# By the number of nodes. Three JVMs share the cores while they compile their code.
WARMUP_S = {1: 150, 3: 180}
# The sizes that the disk's limit is measured with.
SMALL_FLUSH_BYTES = 4096
LARGE_FLUSH_BYTES = 4 * MIB


@dataclasses.dataclass(frozen=True)
class Measure:
    metric: str
    template: str
    is_rate: bool = False
    scale: float = 1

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
    # The minimal broker that a workload of reads is compared with. Flushes make no difference to those.
    sink: str | None = None
    nodes: int = 1

    @property
    def key(self):
        return f"{self.cell}/{self.nodes}"

    @property
    def systems(self):
        """The names of the brokers, in the order of the table's columns."""
        suffix = "" if self.nodes == 1 else f"-{self.nodes}"
        defaults = [f"ottla{suffix}", f"kafka{suffix}"]
        if self.sink:
            return [*defaults, self.sink]
        if not CELLS[self.cell].is_steady:
            return defaults
        return [*defaults, f"kafka{suffix}-flushed", f"ottla{suffix}-unflushed"]


BYTES = Measure("mib_per_s", "{:,.0f} MiB/s", is_rate=True), Measure("broker_cpu_s_per_gib", "{:.2f} s/GiB")
REQUESTS = Measure("requests_per_s", "{:,.0f}/s", is_rate=True), Measure("broker_cpu_us_per_request", "{:,.0f} µs")
RECORDS = Measure("records_per_s", "{:,.0f}/s", is_rate=True), Measure("broker_cpu_us_per_record", "{:.1f} µs")
READS = Measure("reads_per_s", "{:,.0f}/s", is_rate=True), Measure("broker_cpu_us_per_read", "{:.0f} µs")
COMMITS = Measure("commits_per_s", "{:,.0f}/s", is_rate=True), Measure("broker_cpu_us_per_commit", "{:,.0f} µs")
P99 = Measure("p99_us", "p99 of {:.1f} ms", scale=0.001)

# The first cell of each cluster gets the long warm-up, and the cells with many requests warm the JVM up for the others.
WRITE_ROWS = [
    Row("16 producers, one record per request", "writes-16", *REQUESTS),
    Row("256 producers", "writes-256", *REQUESTS),
    Row("One producer", "writes-1", *REQUESTS),
    Row("50 partitions per request", "writes-wide", *REQUESTS),
    Row("Batches of 16 KiB", "writes-16KiB", *BYTES),
    Row("Batches of 1 MB", "writes-1MB", *BYTES),
    Row("1 KiB records from librdkafka", "produce-1KiB", *BYTES),
    Row("JSON records with lz4", "events-lz4", *RECORDS),
    Row("Producer to consumer, 10,000 records/s", "latency-10k", P99),
    Row("50 consumers wait for each record", "fan-out-50", P99, RECORDS[1]),
    Row("Offset commits of 16 consumers", "commits-16", *COMMITS),
    Row("Transactions of 16 producers", "transactions-16", *COMMITS),
    Row("Three nodes: 16 producers", "writes-16", *REQUESTS, nodes=3),
    Row("Three nodes: 256 producers", "writes-256", *REQUESTS, nodes=3),
    Row("Three nodes: one producer", "writes-1", *REQUESTS, nodes=3),
    Row("Three nodes: batches of 1 MB", "writes-1MB", *BYTES, nodes=3),
    Row("Three nodes: transactions of 16 producers", "transactions-16", *COMMITS, nodes=3),
]
READ_ROWS = [
    Row("Read a backlog with librdkafka", "backlog-librdkafka", *BYTES, sink="sink-verify"),
    Row("Read a backlog from memory", "backlog-cached", *BYTES, sink="sink-verify"),
    Row("Read a backlog from disk", "backlog-disk", *BYTES, sink="sink-verify"),
    Row("Read a backlog of 2 KB batches", "backlog-small-batches", *BYTES, sink="sink-verify"),
    Row("Read 1 MiB at random offsets", "seek", *READS, sink="sink-verify"),
]
ROWS = [*WRITE_ROWS, *READ_ROWS]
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
        **METHOD,
        "small_flushes_per_s": measure_disk(SMALL_FLUSH_BYTES),
        "large_flushes_per_s": measure_disk(LARGE_FLUSH_BYTES),
        "rows": {},
    }

    for nodes, warmup in WARMUP_S.items():
        options = types.SimpleNamespace(**METHOD, warmup=warmup)
        with contextlib.closing(WarmBrokers(options)) as warm:
            for row in (row for row in rows if row.nodes == nodes):
                print(f"{datetime.datetime.now():%H:%M} {row.title}", flush=True)
                options.brokers = row.systems
                result["rows"][row.key] = run_cell(CELLS[row.cell], warm, options)
                # A failure late in the run should not lose the earlier samples.
                write_json(brokers.WORK_DIR / "publish.json", result)
    return result


def measure_disk(size_bytes):
    return [machine.flushes_per_second(size_bytes, METHOD["seconds"]) for _ in range(METHOD["rounds"])]


def medians(result, row, metric):
    """Returns the median of each of the row's systems."""
    return [statistics.median(result["rows"][row.key][metric][system]) for system in row.systems]


def cost_ratio(result, row, measure):
    """Returns Ottla's cost relative to Apache Kafka's."""
    return measure.cost_ratio(*medians(result, row, measure.metric)[:2])


def table_row(result, row):
    columns = [[] for _ in row.systems]
    for measure in filter(None, [row.time, row.cpu]):
        for column, value in zip(columns, medians(result, row, measure.metric), strict=True):
            column.append(measure.show(value))
        if cost_ratio(result, row, measure) > 1:
            columns[1][-1] = f"**{columns[1][-1]}**"
    return [row.title, *("<br>".join(column) for column in columns)]


def memory_row(result):
    row = next(row for row in ROWS if row.key == "produce-1KiB/1")
    ottla, kafka, *_ = medians(result, row, "rss_mib")
    return ["Resident memory after producing", f"{ottla:,.0f} MiB", f"{kafka:,.0f} MiB"]


def table(headings, rows):
    padded = [[*row, *[""] * (len(headings) - len(row))] for row in rows]
    return "".join(f"| {' | '.join(line)} |\n" for line in [headings, ["---"] * len(headings), *padded])


def render(result):
    defaults = ["Workload", "Ottla", f"Apache Kafka {result['kafka']}"]
    write_rows = [*(table_row(result, row) for row in [*WRITE_ROWS, STARTUP]), memory_row(result)]
    writes = table([*defaults, "Kafka with flushes", "Ottla without"], write_rows)
    reads = table([*defaults, "Minimal loop"], [table_row(result, row) for row in READ_ROWS])

    small = statistics.median(result["small_flushes_per_s"])
    large = statistics.median(result["large_flushes_per_s"]) * LARGE_FLUSH_BYTES / MIB
    origin = f"Measured on {result['date']}, on {result['cores']} cores ({result['cpu']}) that also ran the clients."
    origin += f"\nA loop that appends and flushes reached {small:,.0f} flushes/s with 4 KiB,"
    origin += f" and {large:,.0f} MiB/s with 4 MiB."
    PAGE.write_text(GENERATED.sub(f"\n{writes}\n{reads}\n{origin}\n\n", PAGE.read_text()))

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
    if not brokers.Ottla.flushes_before_ack:
        raise paths.HarnessError("the published results are those of the defaults, so leave out --without-flushes")
    if not options.render:
        write_json(SAMPLES, measure())
    render(json.loads(SAMPLES.read_text()))
