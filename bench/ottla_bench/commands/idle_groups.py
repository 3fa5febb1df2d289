"""Compares three nodes that have many abandoned groups, with the lag monitor running and with it idle.

Each group has six committed offsets and no members. The nodes restart for each round, and a producer then writes 2,000
records per second with acks=all while /metrics is scraped every 5 s.
"""

import concurrent.futures
import functools
import itertools
import time

from harness.connection import string
from harness.paths import wait_until

from .. import brokers, clients, clusters
from ..inputs import floods
from ..options import add_shared
from ..protocol import Connection
from ..rounds import compare, print_header
from ..units import GIB, MIB

INTERVAL = "ottla.group.lag.interval.ms"
VARIANTS = {"idle monitor": 86_400_000, "default": 10_000}
CONNECTIONS_PER_NODE = 8
SCRAPE_INTERVAL_SECONDS = 5


def create_groups(cluster, count):
    """Commits offsets under new group ids. Each attempt succeeds only if it reaches that group's coordinator."""
    cluster.create_topic(floods.TOPIC, floods.PARTITIONS)
    with Connection(cluster.port) as connection:
        connection.call(10, 1, string("any") + b"\0")  # FindCoordinator creates __consumer_offsets.
    numbers = itertools.count()
    nodes = cluster.nodes * CONNECTIONS_PER_NODE

    def commit_on(node):
        created = 0
        with Connection(node.port) as connection:
            while created < count / len(nodes):
                created += floods.offsets(node, connection, next(numbers)).count(0)

    with concurrent.futures.ThreadPoolExecutor(len(nodes)) as pool:
        list(pool.map(commit_on, nodes))


def stored_bytes(cluster):
    return sum(node.wait_until_ready().metric('ottla_state_memory_bytes{kind="offsets"}') for node in cluster.nodes)


def has_preferred_leaders(cluster):
    topics = [clients.ottla_items(cluster, f"topic describe {name}")[0] for name in ("latency", "__consumer_offsets")]
    return all(it["leader"] == it["replicas"][0] for topic in topics for it in topic["partitions"])


def measure(cluster, interval_ms, expected_bytes, seconds):
    for node in cluster.nodes:
        node.kill()
        node.settings[INTERVAL] = interval_ms
    for node in cluster.nodes:
        node.start()
    cluster.wait()
    # The leaders move back some seconds after a restart. The producer's retries would then determine its p99.
    wait_until(lambda: has_preferred_leaders(cluster), "the leaders did not move back", 120, 1)
    wait_until(lambda: stored_bytes(cluster) >= expected_bytes, "the groups were not loaded", 120, 1)
    clients.producer_latency(cluster, linger_ms=0, seconds=3)
    before = cluster.cpu()
    with concurrent.futures.ThreadPoolExecutor(1) as pool:
        latency = pool.submit(clients.producer_latency, cluster, linger_ms=0, seconds=seconds)
        while not latency.done():
            longest_hold = max(node.metric(brokers.LONGEST_HOLD) for node in cluster.nodes)
            time.sleep(SCRAPE_INTERVAL_SECONDS)
    return {
        **latency.result(),
        "CPU of all nodes, s": cluster.cpu() - before,
        "resident memory of all nodes, MiB": cluster.rss()[0] / MIB,
        "longest hold since the start, ms": 1000 * longest_hold,
    }


def add_options(parser):
    # A shorter round could miss the measurement of all monitored groups, which runs once a minute.
    add_shared(parser, rounds=3, seconds=60)
    parser.add_argument("--groups", type=int, default=200_000, help="number of abandoned groups")


def run(options):
    clusters.Ottla.prepare()
    with clusters.Ottla({"ottla.state.memory.max.bytes": 16 * GIB}) as cluster:
        cluster.wait().create_topic("latency")
        create_groups(cluster, options.groups)
        expected_bytes = 0.99 * stored_bytes(cluster)
        variants = {
            name: functools.partial(measure, cluster, interval_ms, expected_bytes, options.seconds)
            for name, interval_ms in VARIANTS.items()
        }
        print_header()
        compare(f"{options.groups:,} groups", variants, options.rounds)
