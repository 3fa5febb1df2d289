"""Compares the achieved rates of a throttled move and of throttled compaction with their configured limits.

    bench/run throttles                     limits of 2 and 20 MiB/s
    bench/run throttles --rates 100         a limit of 100 MiB/s

Each measurement handles as much data as its limit allows in --seconds. A throttle starts with a burst of one second, so
the expected ratio is seconds / (seconds - 1). Compaction counts the bytes that it reads and writes.
"""

import time

from harness.paths import HarnessError

from .. import brokers, clients, clusters
from ..options import add_shared, integers
from ..rounds import print_header, print_row
from ..units import MIB

RECORD_BYTES = 1000
PARTITIONS = 4


def fill(cluster, topic, size_bytes):
    """Writes records whose keys repeat, so that compaction removes most of them."""
    value = "v" * RECORD_BYTES
    lines = "".join(f"{index % 1000}:{value}\n" for index in range(int(size_bytes) // RECORD_BYTES))
    clients.ottla(cluster, f"produce {topic} --key-sep : -X compression.type=none", lines)


def move(cluster, topic, rate, seconds):
    """Returns the bytes that a move from broker 1 to broker 2 copied, and its duration in seconds."""
    clients.ottla(cluster, f"topic create {topic} -p {PARTITIONS} -r 1")
    command = f"partition move {topic} -p {','.join(map(str, range(PARTITIONS)))} --yes"
    clients.ottla(cluster, f"{command} --to 1")
    fill(cluster, topic, rate * seconds)
    started = time.monotonic()
    plan = clients.ottla_items(cluster, f"{command} --to 2 --throttle {rate} --no-wait")[0]
    clients.wait_for_moves(cluster)
    elapsed = time.monotonic() - started
    clients.ottla(cluster, "partition throttle off")
    return sum(it["size_bytes"] for it in plan["moves"]), elapsed


def compaction(cluster, topic, rate, seconds):
    """Returns the bytes that a round of compaction read and wrote, and its duration in seconds."""
    clients.ottla(cluster, f"topic create {topic} -p 1 -r 1 -c segment.bytes={MIB}")
    # A round reads the log twice: to find the latest offset of each key, and to rewrite the segments.
    fill(cluster, topic, rate * seconds // 2)
    clients.ottla(cluster, f"config set --cluster log.cleaner.io.max.bytes.per.second={rate}")
    clients.ottla(cluster, f"config set --topic {topic} cleanup.policy=compact --yes")
    started = time.monotonic()
    pattern = rf"log\.compacted .*{topic}\b.* bytes_before=(\d+) bytes_after=(\d+)"
    while not (rounds := [found for node in cluster.nodes for found in clusters.search_log(node, pattern)]):
        if time.monotonic() - started > 10 * seconds:
            raise HarnessError(f"{topic} was not compacted within {10 * seconds} s")
        time.sleep(0.05)
    before, after = map(int, rounds[0])
    return 2 * before + after, time.monotonic() - started


def add_options(parser):
    parser.add_argument("--rates", type=integers, default="2,20", help="comma-separated limits in MiB/s")
    add_shared(parser, seconds=20)


def run(options):
    clusters.Ottla.prepare()
    # The event `log.compacted` is logged at level debug.
    brokers.Ottla.flags = ("--log-level", "info,ottla::event=debug")
    print_header(["cell", "limit, MiB/s", "achieved, MiB/s", "data"])
    with clusters.Ottla({"min.insync.replicas": 1, "log.cleaner.backoff.ms": 100}) as cluster:
        cluster.wait()
        for limit in options.rates:
            for measure in (move, compaction):
                topic = f"{measure.__name__}-{limit}"
                size_bytes, elapsed = measure(cluster, topic, limit * MIB, options.seconds)
                achieved = size_bytes / MIB / elapsed
                data = f"{size_bytes / MIB:,.0f} MiB in {elapsed:.1f} s"
                print_row(measure.__name__, str(limit), f"{achieved:.2f} ({achieved / limit:.2f}x)", data)
                clients.ottla(cluster, f"topic delete {topic} --yes")
