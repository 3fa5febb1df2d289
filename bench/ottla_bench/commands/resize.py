"""Grows a cluster from three nodes to five, destroys one, and shrinks it to three, while a producer writes.

    bench/run resize                        with 500 MiB of records at the start
    bench/run resize --mib 4000

Self-healing is on, with its default throttle and short timeouts. The benchmark fails if a write fails, or if the topic
does not end up with exactly the acknowledged records.
"""

import concurrent.futures
import contextlib
import statistics
import threading
import time

from harness.paths import HarnessError, wait_until

from .. import brokers, clients, clusters
from ..rounds import print_header, print_row

TOPIC, PARTITIONS = "resize", 30
RATE, WINDOW_SECONDS = 2000, 3
SETTINGS = {
    "default.replication.factor": 3,
    "min.insync.replicas": 2,
    "ottla.balancer.mode": "on",
    "ottla.balancer.interval.ms": 1000,
    "ottla.balancer.node.timeout.ms": 5000,
    # The nodes share one volume, so no move could relieve it.
    "ottla.balancer.max.disk.percent": 100,
}


class Cluster:
    """Combined nodes in a dynamic quorum. Clients bootstrap from node 1, which stays until the end."""

    def __init__(self, stack):
        self.stack, self.nodes = stack, {}

    def add(self, number):
        node = brokers.Ottla(name=f"resize-{number}")
        node.settings = SETTINGS | {"node.id": number}
        node.flags = ("--controller-port", str(node.controller_port))
        if self.nodes:
            node.flags += ("--join", self.nodes[1].bootstrap)
        self.nodes[number] = self.stack.enter_context(node).wait_until_ready()

    def ottla(self, line):
        return clients.ottla_items(self.nodes[1], line)

    def wait_until_healed(self, has_replicas):
        def is_healed():
            hosts = {it["id"] for it in self.ottla("broker list") if it["replicas"] > 0}
            is_resting = not self.ottla("partition status")
            return hosts == has_replicas and is_resting and not self.ottla("cluster heal --dry-run")[0]["moves"]

        wait_until(is_healed, "the cluster has not healed", 3600, 1)

    def grow(self):
        self.add(4)
        self.add(5)
        self.wait_until_healed({1, 2, 3, 4, 5})

    def destroy(self):
        self.nodes[2].kill()
        self.nodes[2].remove_data()
        wait_until(self.is_fenced, "node 2 is not fenced", 60, 1)
        self.wait_until_healed({1, 3, 4, 5})

    def is_fenced(self):
        return any(it["state"] == "down" for it in self.ottla("broker list"))

    def shrink(self):
        for number in (2, 3):
            clients.ottla(self.nodes[1], f"broker remove {number} --yes")


def produce_during(cluster, action):
    """Returns the measurements of consecutive windows. A failed write raises an error."""
    is_done = threading.Event()

    def produce():
        windows = []
        while not is_done.is_set():
            windows += cluster.ottla(f"bench produce {TOPIC} --size 1KiB --rate {RATE} -n {RATE * WINDOW_SECONDS}")
        return windows

    with concurrent.futures.ThreadPoolExecutor() as pool:
        windows = pool.submit(produce)
        try:
            action()
        finally:
            is_done.set()
        return windows.result()


def add_options(parser):
    parser.add_argument("--mib", type=int, default=500, help="the size of the topic at the start")


def run(options):
    clusters.Ottla.prepare()
    with contextlib.ExitStack() as stack:
        cluster = Cluster(stack)
        for number in (1, 2, 3):
            cluster.add(number)
        cluster.ottla(f"topic create {TOPIC} --partitions {PARTITIONS}")
        acknowledged = cluster.ottla(f"bench produce {TOPIC} --size 1KiB -n {options.mib * 1024}")[0]["records"]
        phases = {
            "three nodes": lambda: time.sleep(5 * WINDOW_SECONDS),
            "grow to five": cluster.grow,
            "destroy one": cluster.destroy,
            "shrink to three": cluster.shrink,
            "three nodes again": lambda: time.sleep(5 * WINDOW_SECONDS),
        }
        print_header(["phase", "seconds", "p99 of the median window, ms", "p99 of the worst window, ms"])
        for name, action in phases.items():
            started = time.monotonic()
            windows = produce_during(cluster, action)
            acknowledged += sum(it["records"] for it in windows)
            p99 = [it["latency_us"]["p99"] / 1000 for it in windows]
            print_row(name, f"{time.monotonic() - started:.0f}", f"{statistics.median(p99):.1f}", f"{max(p99):.1f}")
        stored = len(clients.ottla(cluster.nodes[1], f"consume {TOPIC} --from earliest -e --format x"))
        if stored != acknowledged:
            raise HarnessError(f"{acknowledged} records were acknowledged, but the topic has {stored}")
