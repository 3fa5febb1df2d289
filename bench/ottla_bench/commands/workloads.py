"""Measures the throughput, latency and CPU of Ottla and Apache Kafka, with the same third-party clients.

    bench/run workloads                                   all cells, five rounds of 60 s each (takes hours)
    bench/run workloads --short                           the main cells, three rounds of 8 s each
    bench/run workloads --only produce-1KiB,transactions  selected cells, by name or prefix
    bench/run workloads --brokers ottla,sink-append       compare with a minimal broker
    bench/run workloads --brokers ottla-3,kafka-3         three nodes, replication factor 3

A cell is a workload with fixed parameters. Brokers alternate (A B B A ...), and each round uses new topics. Ratios are
relative to the first broker.

Requires a C compiler, librdkafka's headers (Debian: librdkafka-dev), kcat, Go, Java and Maven.
"""

import contextlib
import functools
import math

from harness import paths

from .. import brokers, clients, clusters, machine
from ..machine import WORK_DIR
from ..options import add_selection, add_shared
from ..rounds import collect, print_header, print_row, summary, write_json
from ..workloads.cells import CELLS

SHORT = [
    "produce-1KiB",
    "small-requests-16",
    "backlog-cached",
    "latency-10k",
    "durable-16x1",
    "durable-16x10",
    "startup",
    "idle",
]
KINDS = {**brokers.KINDS, "ottla-3": clusters.Ottla, "kafka-3": clusters.Kafka, **brokers.SINKS}
SETTINGS = brokers.NO_DELETE_DELAY | {"log.cleaner.backoff.ms": 200}
JVM_KINDS = (KINDS["kafka"], KINDS["kafka-3"])
# A broker without a JVM needs little warm-up: it only has to open its connections and files.
NATIVE_WARMUP_S = 5
# The share of the warm-up that is enough once an earlier cell has warmed up the JVM.
LATER_WARMUP_SHARE = 0.1
WARMUP_ROUND_S = 60


def measure(cell, broker, seconds):
    """Runs one round on a started broker and returns its metrics."""
    stolen_before, total_before = machine.cpu_ticks()
    metrics = cell.measure(broker, seconds)
    stolen, total = machine.cpu_ticks()
    return {**metrics, "steal_pct": 100 * (stolen - stolen_before) / max(1, total - total_before)}


def cold_round(cell, kind, options):
    """Runs one round on a new broker process."""
    machine.prepare(options.fresh)
    with kind(cell.settings) as broker:
        if not cell.includes_start:
            broker.wait()
        return measure(cell, broker, options.seconds)


class WarmBrokers:
    """Broker processes that consecutive cells share, because a JVM takes minutes to compile its hot code."""

    def __init__(self, options):
        self.options = options
        self.running = {}
        self.cleanup = contextlib.ExitStack()

    def warm_up(self, cell, kind):
        """Starts the broker if necessary, and runs unmeasured rounds of the cell."""
        seconds = self.options.warmup if kind in JVM_KINDS else min(self.options.warmup, NATIVE_WARMUP_S)
        if kind in self.running:
            seconds = min(seconds, self.options.warmup * LATER_WARMUP_SHARE)
        else:
            self.running[kind] = self.cleanup.enter_context(kind(SETTINGS)).wait()
        # Short rounds stay within the clients' timeout, and keep the topics from filling the disk.
        rounds = math.ceil(seconds / WARMUP_ROUND_S)
        for _ in range(rounds):
            self.round(cell, kind, seconds / rounds)

    def round(self, cell, kind, seconds):
        machine.prepare(self.options.fresh)
        metrics = measure(cell, self.running[kind], seconds)
        self.running[kind].delete_topics()
        return metrics

    def close(self):
        self.cleanup.close()
        self.running.clear()


def run_cell(cell, warm, options):
    """Returns the samples of all rounds, by metric and broker."""
    if not cell.is_steady:
        warm.close()
    runners = {}
    for name in options.brokers:
        kind = KINDS[name]
        is_sink = name in brokers.SINKS
        if is_sink and name not in cell.sinks:
            continue
        if cell.is_steady and not is_sink:
            warm.warm_up(cell, kind)
            runners[name] = functools.partial(warm.round, cell, kind, options.seconds)
        else:
            runners[name] = functools.partial(cold_round, cell, kind, options)
    return collect(runners, options.rounds)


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
    clients.build_rdk()
    clients.build_load()
    for name in options.brokers:
        KINDS[name].prepare()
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
