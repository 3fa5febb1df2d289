"""Measures how long writes are unavailable when one of three nodes fails.

    bench/run failover                      kill the leader of all partitions; five rounds each for Ottla and Kafka
    bench/run failover --partitions 1000    the same with 1,000 partitions
    bench/run failover --controller         the killed node is also the active controller
    bench/run failover --restart            do a graceful rolling restart instead

Three combined broker/controller nodes run on this machine, with replication factor 3, min.insync.replicas=2 and
otherwise default configs. A Java producer with default configs (acks=all) writes to every partition continuously.

The benchmark finds each partition's longest gap between acks. It prints the median, 99th percentile and maximum of
these gaps in ms, and the number of records that failed permanently.

Requires Java and Maven.
"""

import functools
import itertools
import pathlib
import statistics
import subprocess
import time

from harness.paths import HarnessError

from .. import brokers, clients, clusters
from ..machine import WORK_DIR
from ..options import add_selection, add_shared
from ..rounds import collect, print_header, print_row

TOPIC = "failover"
WARMUP_SECONDS = 4  # for the producer
KILL_SECONDS = 14  # longer than the broker session timeout
RESTART_SECONDS = 12  # per node
# Each metric, and how its rounds are combined.
COLUMNS = {"median ms": statistics.median, "p99 ms": statistics.median, "longest ms": max, "failed records": sum}


def produce(cluster, partitions, seconds, output):
    pause = 10 if partitions < 100 else 200
    command = clients.java_command(cluster, "Acks", TOPIC, seconds, partitions, pause)
    producer = subprocess.Popen(command, stdout=output, stderr=subprocess.DEVNULL)
    while not pathlib.Path(output.name).stat().st_size:
        if producer.poll() is not None:
            raise HarnessError("the producer exited before the first acknowledgement")
        time.sleep(0.05)
    return producer


def restart(cluster):
    for node in cluster.nodes:
        start_time = time.monotonic()
        node.stop()
        node.start()
        node.wait(90)
        time.sleep(max(0, start_time + RESTART_SECONDS - time.monotonic()))


def one_round(kind, options):
    with clusters.KINDS[kind]() as cluster:
        cluster.wait()
        active_controller = cluster.controller()
        victim = (
            active_controller
            if options.controller
            else next(node for node in cluster.nodes if node is not active_controller)
        )
        cluster.create_topic_led_by(victim, TOPIC, options.partitions)
        seconds = WARMUP_SECONDS + (RESTART_SECONDS * clusters.SIZE if options.restart else KILL_SECONDS)
        with open(WORK_DIR / "acks.txt", "w+") as output:
            producer = produce(cluster, options.partitions, seconds, output)
            time.sleep(WARMUP_SECONDS)
            since = time.monotonic()
            if options.restart:
                restart(cluster)
            else:
                victim.kill()
            producer.wait()
            output.seek(0)
            return gaps(output.read(), since)


def gaps(output, since):
    """Summarizes each partition's longest gap between acks after `since`, and counts the failed records."""
    rows = sorted((int(partition), float(acked)) for partition, _, acked in map(str.split, output.splitlines()))
    failed = sum(acked < 0 for _, acked in rows)
    longest = []
    for _, results in itertools.groupby(rows, key=lambda row: row[0]):
        times = [since, *(acked for _, acked in results if acked > since)]
        longest.append(1000 * max((b - a for a, b in itertools.pairwise(times)), default=float("inf")))
    longest.sort()
    return {
        "median ms": statistics.median(longest),
        "p99 ms": longest[len(longest) * 99 // 100],
        "longest ms": longest[-1],
        "failed records": failed,
    }


def add_options(parser):
    add_selection(parser, "--brokers", clusters.KINDS)
    add_shared(parser, rounds=5)
    parser.add_argument("--partitions", type=int, default=1, help="partitions that the killed node leads")
    parser.add_argument("--controller", action="store_true", help="kill the active controller")
    parser.add_argument("--restart", action="store_true", help="do a rolling restart instead of killing a node")


def run(options):
    for kind in options.brokers:
        clusters.KINDS[kind].prepare()
    brokers.Kafka.prepare()  # for the producer's jars
    samples = collect({kind: functools.partial(one_round, kind, options) for kind in options.brokers}, options.rounds)
    print_header(["broker", *COLUMNS])
    for kind in options.brokers:
        print_row(kind, *(f"{combine(samples[metric][kind]):,.0f}" for metric, combine in COLUMNS.items()))
