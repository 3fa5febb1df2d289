"""Saturates Ottla, and measures what limits it.

    bench/run saturate                       all cells
    bench/run saturate --only lock           the share of CPU time under the core lock, for each kind of load
    bench/run saturate --only disk --gib 8   elections and fenced brokers while the disk is the bottleneck

The disk cell has the load of produce-1KiB, on three nodes with replication factor 3 and min.insync.replicas=2. It runs
once, needs three times --gib of free space, and exits with status 1 after an election, a fenced broker, a stall or a
failed record.

Requires a C compiler, librdkafka, Go and perf.
"""

import concurrent.futures
import contextlib
import functools
import itertools
import os
import re
import signal
import subprocess
import time

from harness.paths import HarnessError

from .. import brokers, clients, clusters, machine
from ..machine import WORK_DIR
from ..options import add_selection, add_shared
from ..protocol import Connection
from ..rounds import compare, print_header, print_row
from ..units import GIB, MIB
from ..workloads import groups

TOPIC = "saturate"
RECORD_BYTES = 1024
PARTITIONS = 16
LOCK_SECONDS = 5
PROFILE = WORK_DIR / "lock.perf"
PROBE_INTERVAL_SECONDS = 0.1
METADATA_CHANGE_INTERVAL_SECONDS = 2


@contextlib.contextmanager
def running_cluster():
    with clusters.Ottla() as cluster:
        cluster.wait().create_topic(TOPIC)
        yield cluster


def produce(cluster, gib):
    records = int(gib * GIB) // RECORD_BYTES
    return clients.rdk("produce", cluster, TOPIC, RECORD_BYTES, 200, "-n", records, *clients.PRODUCER)


@contextlib.contextmanager
def sampling(nodes):
    """Samples the nodes' call stacks into PROFILE."""
    pids = ",".join(str(node.process.pid) for node in nodes)
    options = ["--quiet", "--event=cpu-clock", "--freq=499", "--call-graph=dwarf,24000", "--mmap-pages=16M"]
    with subprocess.Popen(["perf", "record", *options, f"--output={PROFILE}", f"--pid={pids}"]) as perf:
        try:
            yield
        finally:
            perf.send_signal(signal.SIGINT)


def sampled_lock_share():
    """Returns the fraction of all samples that were taken under the core lock.

    Engine steps hold the lock. The driver's execution of their effects does not.
    """
    command = ["perf", "script", f"--input={PROFILE}", "--no-inline", "--fields=ip,sym"]
    stacks = subprocess.run(command, capture_output=True, text=True, check=True).stdout.strip().split("\n\n")
    # The innermost frame comes first.
    innermost = [found[1] for stack in stacks if (found := re.search(r"::(step_all|run_steps|execute)\b", stack))]
    if not {"step_all", "execute"} <= set(innermost):
        raise HarnessError("the profile lacks the driver's functions; use a binary with symbols")
    return sum(name != "execute" for name in innermost) / len(stacks)


def lock_round(kind, load):
    machine.prepare(fresh=True)
    with kind(groups.SETTINGS) as broker:
        broker.wait().create_topic(TOPIC, PARTITIONS)
        nodes = broker.nodes if kind is clusters.Ottla else [broker]
        with sampling(nodes):
            load(broker)
        longest = max(node.wait_until_ready().metric(brokers.LONGEST_HOLD) for node in nodes)
    share = sampled_lock_share()
    return {
        "CPU under the lock, %": 100 * share,
        "cores per node that would saturate the lock": 1 / share,
        "longest hold, ms": 1000 * longest,
    }


def lock_cell(name, kind, load, options):
    compare(name, {kind.name: functools.partial(lock_round, kind, load)}, options.rounds)


def batches(batch_bytes):
    settings = (*clients.PRODUCER, *clients.properties(f"batch.size={batch_bytes}"))
    return lambda broker: clients.rdk("produce", broker, TOPIC, RECORD_BYTES, LOCK_SECONDS, *settings)


def requests(mode, **flags):
    return lambda broker: clients.load(mode, broker, TOPIC, seconds=LOCK_SECONDS, warmup=0, **flags)


def commits(broker):
    requests("commits", partitions=PARTITIONS, groups=512, inflight=4, pid=broker.process.pid)(broker)


def count_in_logs(cluster, text):
    return sum(node.log().count(text) for node in cluster.nodes)


def longest_stall(node, load):
    """Returns the longest time, in seconds, that the node takes for a request that needs no disk."""
    longest = 0
    with Connection(node.port) as connection:
        while not load.done():
            started = time.monotonic()
            connection.metadata()
            longest = max(longest, time.monotonic() - started)
            time.sleep(PROBE_INTERVAL_SECONDS)
    return longest


def longest_metadata_change(node, load):
    """Keeps changing a quota, so that the voters must flush. Returns the longest time of a change, in seconds."""
    longest = 0
    with Connection(node.port) as connection:
        for rate in itertools.takewhile(lambda _: not load.done(), itertools.count(1)):
            started = time.monotonic()
            connection.set_quota("unused", "producer_byte_rate", rate)
            longest = max(longest, time.monotonic() - started)
            time.sleep(METADATA_CHANGE_INTERVAL_SECONDS)
    return longest


def disk_cell(options):
    os.sync()
    with running_cluster() as cluster, concurrent.futures.ThreadPoolExecutor(clusters.SIZE + 2) as threads:
        events = {
            "elections": "ctrl.elected",
            "fenced brokers, as logged by each node": "broker.fenced",
            "stalls": "stall.began",
        }
        before = {name: count_in_logs(cluster, text) for name, text in events.items()}
        on_disk = machine.written_to_disk()
        load = threads.submit(produce, cluster, options.gib)
        stalls = [threads.submit(longest_stall, node, load) for node in cluster.nodes]
        change = threads.submit(longest_metadata_change, cluster.nodes[0], load)
        written = load.result()
        measurements = {
            "MiB/s": written["bytes"] / MIB / written["seconds"],
            "disk MiB/s": (machine.written_to_disk() - on_disk) / MIB / written["seconds"],
            "slowest response, ms": 1000 * max(stall.result() for stall in stalls),
            "longest metadata change, ms": 1000 * change.result(),
        }
        failures = {name: count_in_logs(cluster, text) - before[name] for name, text in events.items()}
        failures["failed records"] = written["failed"]
    for name, value in (measurements | failures).items():
        print_row("disk", name, f"{options.gib:g} GiB", f"{value:,.0f}")
    if any(failures.values()):
        raise HarnessError("the cluster was not stable while its disk was saturated")


LOCK_LOADS = {
    "lock-replicated": (clusters.Ottla, batches(128 << 10)),
    "lock-large-batches": (brokers.Ottla, batches(1_000_000)),
    "lock-small-batches": (brokers.Ottla, batches(16 << 10)),
    "lock-single-records": (brokers.Ottla, requests("tiny", partitions=PARTITIONS, clients=16, acks=1)),
    "lock-many-partitions": (brokers.Ottla, requests("tiny", partitions=PARTITIONS, clients=4, inflight=16, acks=1)),
    "lock-fan-out": (brokers.Ottla, requests("e2e", partitions=1, clients=100, rate=200)),
    "lock-commits": (brokers.Ottla, commits),
}
CELLS = {name: functools.partial(lock_cell, name, *load) for name, load in LOCK_LOADS.items()} | {"disk": disk_cell}


def add_options(parser):
    add_selection(parser, "--only", CELLS)
    add_shared(parser, rounds=3)
    parser.add_argument("--gib", type=float, default=4, help="GiB of values that the disk cell writes")


def run(options):
    clusters.Ottla.prepare()
    clients.build_rdk()
    clients.build_load()
    print_header()
    for name in options.only:
        CELLS[name](options)
