"""Runs the rounds of a cell, on brokers that are warmed up if the cell measures a steady state."""

import contextlib
import functools
import math

from .. import brokers, clients, clusters, machine
from ..rounds import collect

KINDS = {**brokers.KINDS, "ottla-3": clusters.Ottla, "kafka-3": clusters.Kafka, **brokers.SINKS}
# These run in the process of their kind, with the opposite of its flush setting. So one warm JVM serves both.
FLUSH_VARIANTS = {"ottla-unflushed": False, "kafka-flushed": True, "ottla-3-unflushed": False, "kafka-3-flushed": True}
KINDS |= {name: KINDS[name.rpartition("-")[0]] for name in FLUSH_VARIANTS}
SETTINGS = brokers.NO_DELETE_DELAY | {"log.cleaner.backoff.ms": 200, "group.initial.rebalance.delay.ms": 0}
JVM_KINDS = (KINDS["kafka"], KINDS["kafka-3"])
# A broker without a JVM needs little warm-up: it only has to open its connections and files.
NATIVE_WARMUP_S = 5
# The share of the warm-up that is enough once an earlier cell has warmed up the JVM.
LATER_WARMUP_SHARE = 0.1
WARMUP_ROUND_S = 30


def prepare(names):
    """Builds the load generators, and builds or downloads these brokers."""
    clients.build_rdk()
    clients.build_replay()
    clients.build_load()
    for kind in {KINDS[name] for name in names}:
        kind.prepare()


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

    def round(self, cell, kind, seconds, is_flushing=None):
        broker = self.running[kind]
        broker.set_flushing(broker.flushes_before_ack if is_flushing is None else is_flushing)
        machine.prepare(self.options.fresh)

        metrics = measure(cell, broker, seconds)
        if not cell.shares_topics:
            broker.delete_topics()
        return metrics

    def delete_topics(self):
        for broker in self.running.values():
            broker.delete_topics()

    def close(self):
        self.cleanup.close()
        self.running.clear()


def run_cell(cell, warm, options):
    """Returns the samples of all rounds, by metric and broker."""
    if not cell.is_steady:
        warm.close()
    runners = {}
    warmed_up = set()
    for name in options.brokers:
        kind = KINDS[name]
        is_sink = name in brokers.SINKS
        if (is_sink and name not in cell.sinks) or (name in FLUSH_VARIANTS and not cell.is_steady):
            continue
        if cell.is_steady and not is_sink:
            if kind not in warmed_up:
                warm.warm_up(cell, kind)
                warmed_up.add(kind)
            runners[name] = functools.partial(warm.round, cell, kind, options.seconds, FLUSH_VARIANTS.get(name))
        else:
            runners[name] = functools.partial(cold_round, cell, kind, options)

    samples = collect(runners, options.rounds)
    warm.delete_topics()
    return samples
