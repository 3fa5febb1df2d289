"""The cells of `bench/run workloads`. A cell is a workload with fixed parameters."""

import dataclasses
import itertools
from collections.abc import Callable
from functools import partial

from .. import brokers
from ..inputs.attacks import ATTACKS
from ..units import MIB
from . import backlogs, events, groups, hostile, node, records, writes

READABLE_SINKS = ("sink-append", "sink-verify")


@dataclasses.dataclass(frozen=True)
class Cell:
    measure: Callable
    # Whether it measures a steady state, so that all its rounds share one warmed-up broker process.
    is_steady: bool = False
    # Whether its rounds use the same topics. Deleting them takes longer than a short round.
    shares_topics: bool = False
    # Whether the round begins before the broker is ready.
    includes_start: bool = False
    # The sinks that can run it. All of them accept writes, but only the `READABLE_SINKS` serve fetches.
    sinks: tuple = ()
    # The broker's configs, if the cell has its own process.
    settings: dict | None = None


def steady(workload, sinks=(), **parameters):
    return Cell(partial(workload, **parameters), is_steady=True, sinks=sinks)


def shared(workload, sinks=(), **parameters):
    return dataclasses.replace(steady(workload, sinks, **parameters), shares_topics=True)


def group(workload, **parameters):
    return Cell(partial(workload, **parameters), settings=groups.SETTINGS)


def all_cells():
    cells = {}
    for label, size in {"100B": 100, "1KiB": 1024, "10KiB": 10240, "1MiB": MIB}.items():
        cells[f"produce-{label}"] = steady(records.produce, tuple(brokers.SINKS), size=size)
    large_batches = {"record_bytes": 10240, "batch_bytes": 1_000_000, "mib": 1024}
    small_batches = {"record_bytes": 250, "batch_bytes": 2000, "mib": 256}
    cells["backlog-cached"] = shared(backlogs.backlog, READABLE_SINKS, **large_batches)
    cells["backlog-disk"] = shared(backlogs.backlog, READABLE_SINKS, is_cached=False, **large_batches)
    cells["backlog-small-batches"] = shared(backlogs.backlog, READABLE_SINKS, **small_batches)
    cells["backlog-librdkafka"] = shared(backlogs.with_librdkafka, READABLE_SINKS, **large_batches)
    cells["seek"] = shared(backlogs.seek, READABLE_SINKS)
    cells["first-read"] = steady(records.first_read, READABLE_SINKS)
    for codec in ("none", "lz4", "zstd", "snappy", "gzip"):
        cells[f"events-{codec}"] = steady(events.produce, codec=codec)
    cells["events-recompressed"] = steady(events.produce, compression_type="zstd")
    cells["events-1000-partitions"] = steady(events.produce, partitions=1000)
    cells["events-compacted"] = steady(events.compaction)
    cells["fan-out-50"] = steady(records.fan_out, consumers=50)
    for producers in (1, 16, 100):
        cells[f"small-requests-{producers}"] = steady(
            records.small_requests, ("sink-discard", "sink-append"), producers=producers
        )
    for thousands in (1, 10, 50):
        cells[f"latency-{thousands}k"] = steady(records.latency, rate=1000 * thousands)
    for label, shape in writes.SHAPES.items():
        cells[f"writes-{label}"] = shared(writes.measure, shape=shape)
    cells["commits-16"] = shared(groups.single_members, mode="commits", groups=16, warmup=0)
    cells["durable-beside"] = steady(records.durable_beside)
    cells["transactions-1"] = shared(records.transactions, producers=1, records=1)
    cells["transactions-16"] = shared(records.transactions, producers=16, records=1)
    cells["transactions-16x100"] = shared(records.transactions, producers=16, records=100)
    for members, partitions in itertools.product((16, 1, 200), (12, 1)):
        cells[f"share-{members}x{partitions}"] = steady(records.share, members=members, partitions=partitions)
    cells["startup"] = Cell(node.startup, includes_start=True)
    cells["idle"] = Cell(node.idle)
    cells["metadata-write"] = Cell(node.metadata_write)
    for mode in ("rebalance", "rebalance-eager", "rebalance-848"):
        cells[f"groups-{mode}"] = group(groups.rebalance, mode=mode)
        cells[f"groups-{mode}-apart"] = group(groups.rebalance, mode=mode, placement=groups.pin_to_separate_cores)
    cells["groups-rest"] = group(groups.single_members, mode="rest", groups=2000)
    cells["groups-commits"] = group(groups.single_members, mode="commits", groups=512, inflight=4, warmup=8)
    cells["groups-reload"] = group(groups.reload)
    for attack in ATTACKS:
        cells[f"hostile-{attack}"] = Cell(partial(hostile.measure, attack=attack))
    return cells


CELLS = all_cells()
