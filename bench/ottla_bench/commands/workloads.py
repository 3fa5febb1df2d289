"""Measures the throughput, latency and CPU of Ottla and Apache Kafka, with the same third-party clients.

    bench/run workloads                                   all cells, five rounds of 60 s each (takes hours)
    bench/run workloads --short                           the main cells, three rounds of 8 s each
    bench/run workloads --only produce-1KiB,transactions  selected cells, by name or prefix
    bench/run workloads --brokers ottla,sink-append       compare with a minimal broker
    bench/run workloads --brokers ottla-3,kafka-3         three nodes, replication factor 3

A cell is a workload with fixed parameters. Brokers alternate (A B B A ...). Ratios are relative to the first broker.

Requires a C compiler, librdkafka's headers (Debian: librdkafka-dev), kcat, Go, Java and Maven.
"""

import contextlib

from harness import paths

from .. import brokers
from ..machine import WORK_DIR
from ..options import add_selection, add_shared
from ..rounds import print_header, print_row, summary, write_json
from ..workloads.cells import CELLS
from ..workloads.runner import KINDS, WarmBrokers, prepare, run_cell

SHORT = [
    "produce-1KiB",
    "small-requests-16",
    "backlog-cached",
    "latency-10k",
    "writes-16",
    "writes-wide",
    "startup",
    "idle",
]


def print_metric(cell, metric, by_broker, names):
    columns = []
    for name in names:
        reference = None if name == names[0] else by_broker.get(names[0])
        columns.append(summary(by_broker[name], reference) if name in by_broker else "-")
    print_row(cell, metric, *columns)


def add_options(parser):
    parser.add_argument("--short", action="store_true", help="default to the main cells, in three rounds of 8 s")
    add_selection(parser, "--only", CELLS, default=None)
    add_selection(parser, "--brokers", KINDS, default="ottla,kafka")
    add_shared(parser, rounds=None, seconds=None, warmup=600, fresh=False, out=WORK_DIR / "results.json")


def run(options):
    options.only = options.only or (SHORT if options.short else list(CELLS))
    options.rounds = options.rounds or (3 if options.short else 5)
    options.seconds = options.seconds or (8 if options.short else 60)
    prepare(options.brokers)
    limits = []
    if any(name in brokers.SINKS for name in options.brokers):
        limits = paths.run(paths.TARGET_DIR / "release" / "limits", WORK_DIR / "limits").splitlines()
        print("\n".join(limits))
    print_header(["cell", "metric", *options.brokers])
    results = {}
    method = {key: getattr(options, key) for key in ("rounds", "seconds", "warmup", "fresh")}
    with contextlib.closing(WarmBrokers(options)) as warm:
        for cell in options.only:
            results[cell] = run_cell(CELLS[cell], warm, options)
            write_json(options.out, {**method, "limits": limits, "cells": results})
            for metric, by_broker in results[cell].items():
                print_metric(cell, metric, by_broker, options.brokers)
