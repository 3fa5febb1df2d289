"""Benchmarks ottla-client, librdkafka and krafka alternately, against one Ottla node on this machine.

    bench/run libraries                                        all cells, three rounds each
    bench/run libraries --only produce-100B-1000,consume-1KiB  selected cells, by name or prefix
    bench/run libraries --libraries librdkafka,ottla-client    selected libraries

A cell's name is its direction, record size and partition count. Ratios are relative to the first library.
Producers of 1 KiB records write --mib per round, and those of 100 B records a quarter of it. Consumers read twice as
much as producers write.

Requires a C compiler and librdkafka's headers (Debian: librdkafka-dev).
"""

import collections
import os
import re
import subprocess
import sys

from harness import paths
from harness.paths import HarnessError

from .. import brokers, clients, machine
from ..machine import WORK_DIR
from ..options import add_selection, add_shared
from ..rounds import order, print_header, print_row, summary, write_json
from ..units import MIB

Cell = collections.namedtuple("Cell", "mode size partitions")
CELLS = {
    f"{mode}-{label}-{partitions}": Cell(mode, size, partitions)
    for mode in ("produce", "consume")
    for label, size in (("100B", 100), ("1KiB", 1024))
    for partitions in (6, 1000)
}
# The data per round as a multiple of --mib, so that all rounds take a similar time.
DATA_FACTORS = {("produce", 100): 0.25, ("produce", 1024): 1, ("consume", 100): 0.5, ("consume", 1024): 2}
# Up to this partition count, each round of a producer cell gets a new topic. Larger topics are slow to create, so the
# rounds share one topic.
NEW_TOPIC_PARTITIONS_MAX = 6
TOPIC = "libraries"
# The first byte of the value that all load generators write.
FIRST_BYTE = 176
# The settings of all libraries, under Apache Kafka's names.
SETTINGS = {
    "produce": {
        "acks": "all",
        "enable.idempotence": "true",
        "compression.type": "none",
        "linger.ms": 5,
        "batch.size": 128 * 1024,
        "max.request.size": MIB,
        "max.in.flight.requests.per.connection": 5,
        "buffer.memory": 32 * MIB,
    },
    "consume": {
        "auto.offset.reset": "earliest",
        "enable.auto.commit": "false",
        "isolation.level": "read_uncommitted",
        "fetch.min.bytes": 1,
        "fetch.max.wait.ms": 100,
        "fetch.max.bytes": 50 * MIB,
        "max.partition.fetch.bytes": MIB,
        "max.poll.records": 1000,
    },
}
# Each metric's heading and decimal places.
COLUMNS = {
    "records_per_s": ("records/s", 0),
    "mib_per_s": ("MiB/s", 0),
    "cpu_ns_per_record": ("client CPU, ns/record", 0),
    "first_record_ms": ("first records, ms", 0),
}


class Librdkafka:
    # The first version with `fetch.queue.backoff.ms`.
    QUEUE_BACKOFF_VERSION = 0x02020000

    def build(self):
        clients.build_rdk()
        reply = clients.report(WORK_DIR / "rdk", "version")
        self.version = reply["version"]
        self.number = reply["number"]

    def command(self, cell, broker, records):
        settings = {**SETTINGS[cell.mode], "socket.nagle.disable": "true"}
        options = ["-n", records, "-w", 1]
        if cell.mode == "produce":
            options += ["-r", 1, "-c", 0]
            settings["message.max.bytes"] = settings.pop("max.request.size")
            settings["queue.buffering.max.kbytes"] = settings.pop("buffer.memory") // 1024
            settings |= {"queue.buffering.max.messages": 10_000_000, "batch.num.messages": 1_000_000}
        else:
            options += ["-b", settings.pop("max.poll.records")]
            settings["fetch.wait.max.ms"] = settings.pop("fetch.max.wait.ms")
            settings |= {
                # The Rust libraries always check CRCs.
                "check.crcs": "true",
                "enable.partition.eof": "false",
                "enable.auto.offset.store": "false",
                "queued.min.messages": 10_000_000,
            }
            if self.number >= self.QUEUE_BACKOFF_VERSION:
                settings |= {"queued.max.messages.kbytes": 128 * 1024, "fetch.queue.backoff.ms": 1}
            else:
                # A full queue would pause fetching for up to a second, so use the largest allowed queue size.
                settings["queued.max.messages.kbytes"] = 2_097_151
        options += clients.properties(*(f"{key}={value}" for key, value in settings.items()))
        # The duration is "inf" because the caller enforces the time limit.
        return clients.rdk_command(cell.mode, broker, TOPIC, cell.size, "inf", *options, partitions=cell.partitions)


class RustLibrary:
    PACKAGE_DIR = clients.CLIENTS_DIR / "rust"

    def __init__(self, crate):
        self.crate = crate
        self.binary = f"{crate}-load"

    def build(self):
        brokers.cargo_build(self.PACKAGE_DIR, "--features", self.crate, "--bin", self.binary)
        lock = (self.PACKAGE_DIR / "Cargo.lock").read_text()
        self.version = re.search(f'name = "{self.crate}"\nversion = "(.*)"', lock)[1]

    def command(self, cell, broker, records):
        program = paths.TARGET_DIR / "release" / self.binary
        settings = [f"{key}={value}" for key, value in SETTINGS[cell.mode].items()]
        return [program, cell.mode, broker.bootstrap, TOPIC, cell.partitions, cell.size, records, *settings]


LIBRARIES = {"librdkafka": Librdkafka(), "ottla-client": RustLibrary("ottla-client"), "krafka": RustLibrary("krafka")}


class Failure(Exception):
    """A round without a valid result. The arguments are a label for the table, and the details."""


def measure(name, cell, broker, records, timeout):
    """Runs one round, verifies its counts, and returns its metrics."""
    try:
        result = clients.report(*LIBRARIES[name].command(cell, broker, records), timeout=timeout)
    except subprocess.TimeoutExpired as error:
        raise Failure(f"over {timeout:g} s", str(error)) from None
    except (HarnessError, ValueError) as error:
        raise Failure("failed", str(error)) from None
    expected = {"records": records, "bytes": records * cell.size, "failed": 0}
    if cell.mode == "consume":
        expected["checksum"] = cell.partitions * sum(range(records // cell.partitions)) + records * FIRST_BYTE
    if any(result[key] != value for key, value in expected.items()):
        raise Failure("wrong result", f"expected {expected}, got {result}")
    return {
        "records_per_s": records / result["seconds"],
        "mib_per_s": result["bytes"] / MIB / result["seconds"],
        "cpu_ns_per_record": result["client_cpu"] * 1e9 / records,
        **({"first_record_ms": result["first_record_seconds"] * 1000} if cell.mode == "consume" else {}),
    }


def fill_topic(cell, broker, records):
    """Writes the records of a consumer cell, and reads them once so that they are in the page cache."""
    broker.create_topic(TOPIC, cell.partitions)
    # The producer's warm-up writes the first record of each partition.
    measure("librdkafka", cell._replace(mode="produce"), broker, records - cell.partitions, timeout=600)
    measure("librdkafka", cell, broker, records, timeout=600)


def run_cell(cell, names, broker, options):
    """Returns the samples by library and metric, and a label for each library that failed."""
    data_bytes = options.mib * MIB * DATA_FACTORS[cell.mode, cell.size]
    records = max(2, round(data_bytes / cell.size / cell.partitions)) * cell.partitions
    samples = {name: {} for name in names}
    failures = {}
    try:
        if cell.mode == "consume":
            fill_topic(cell, broker, records)
    except Failure as failure:
        print(f"preparing the topic with librdkafka: {failure.args[1]}", file=sys.stderr)
        failures = dict.fromkeys(names, "no data to read")
    for name in order(names, options.rounds):
        if name in failures:
            continue
        if not broker.topics:
            broker.create_topic(TOPIC, cell.partitions)
        machine.prepare(options.fresh)
        try:
            for metric, value in measure(name, cell, broker, records, options.timeout).items():
                samples[name].setdefault(metric, []).append(value)
        except Failure as failure:
            print(f"{name}: {failure.args[1]}", file=sys.stderr)
            failures[name] = failure.args[0]
            samples[name] = {}
        if cell.mode == "produce" and cell.partitions <= NEW_TOPIC_PARTITIONS_MAX:
            broker.delete_topics()
    broker.delete_topics()
    return samples, failures


def build(names):
    """Builds the load generators, and returns the names of those that can run."""
    # Always required, because it writes the data for the consumer cells.
    LIBRARIES["librdkafka"].build()
    built = []
    for name in names:
        try:
            if name != "librdkafka":
                LIBRARIES[name].build()
            built.append(name)
        except HarnessError as error:
            print(error, file=sys.stderr)
    return built


def print_result(cell, name, samples, failure, reference):
    base = {} if name == reference else samples.get(reference, {})
    metrics = samples.get(name, {})
    parts = [
        summary(metrics[metric], base.get(metric), digits) if metric in metrics else "-"
        for metric, (_, digits) in COLUMNS.items()
    ]
    print_row(cell, name, failure or parts[0], *parts[1:])


def add_options(parser):
    add_selection(parser, "--only", CELLS)
    add_selection(parser, "--libraries", LIBRARIES)
    add_shared(parser, rounds=3, mib=1024, timeout=30, fresh=False, out=WORK_DIR / "libraries.json")


def run(options):
    names = options.libraries
    built = build(names)
    brokers.Ottla.prepare()
    versions = {name: LIBRARIES[name].version for name in built}
    method = {"rounds": options.rounds, "mib": options.mib, "fresh": options.fresh, "cores": os.cpu_count()}
    print(", ".join(f"{name} {version}" for name, version in versions.items()))
    print(", ".join(f"{key}={value}" for key, value in method.items()) + "\n")
    print_header(["cell", "library", *(heading for heading, _ in COLUMNS.values())])
    results = {}
    with brokers.Ottla(brokers.NO_DELETE_DELAY) as broker:
        broker.wait()
        for cell in options.only:
            samples, failures = run_cell(CELLS[cell], built, broker, options)
            failures |= {name: "did not build" for name in names if name not in built}
            results[cell] = {"samples": samples, "failures": failures}
            write_json(options.out, {**method, "versions": versions, "settings": SETTINGS, "cells": results})
            for name in names:
                print_result(cell, name, samples, failures.get(name), names[0])
