"""Measures tiered storage on an S3 server behind a proxy that adds 50 ms to each request.

    bench/run tiering                               all cells
    bench/run tiering --only takeover --mib 10240   one cell, with 10 GiB

--mib is the size of a topic. It must be at least 512, to exceed the broker's cache.
"""

import concurrent.futures
import contextlib
import functools
import os
import shutil
import threading
import time

from harness.paths import wait_until
from harness.tiering import plugin, store

from .. import brokers, clients, machine
from ..machine import WORK_DIR
from ..options import add_selection, add_shared
from ..rounds import compare, print_header, print_row
from ..units import MIB

CHUNK_BYTES = 4 * MIB
CONNECTIONS = 16  # of the plain download; a broker reads as many chunks ahead
SEGMENT_BYTES = 32 * MIB
PARTITIONS = 4
LOCAL = {"segment_bytes": SEGMENT_BYTES}
TIERED = LOCAL | {"remote_storage_enable": "true", "local_retention_bytes": 1}
SETTINGS = {"log.retention.check.interval.ms": 500, **brokers.NO_DELETE_DELAY}
# By default the plugin has no cache, and reads a whole chunk for every fetch. This cache is as large as Ottla's.
PLUGIN_CACHE = {
    "rsm.config.fetch.chunk.cache.class": f"{plugin.PACKAGE}.fetch.cache.MemoryChunkCache",
    "rsm.config.fetch.chunk.cache.size": 256 * MIB,
    "rsm.config.fetch.chunk.cache.prefetch.max.size": 16 * MIB,
}


def elsewhere(work):
    """Starts work that would have its own machine. Its threads and processes get only the CPU time that is left."""
    idle = (0, os.SCHED_IDLE, os.sched_param(0))
    return concurrent.futures.ThreadPoolExecutor(initializer=os.sched_setscheduler, initargs=idle).submit(work)


def fill(node, topic, partitions, size_mib, configs):
    """Creates a topic on `node`, and writes to it. Waits until a tiered partition has only one local segment."""
    node.create_topic(topic, partitions, **configs)
    move(node, topic, partitions, node)
    clients.ottla(node, f"bench produce {topic} --records {int(size_mib * 1024)} --size 1024")
    if "remote_storage_enable" in configs:
        wait_until(
            lambda: len([*node.data.glob(f"{topic}-*/*.log")]) <= partitions, f"{topic} is not tiered", 3600, 0.2
        )


def move(node, topic, partitions, target):
    indexes = ",".join(map(str, range(partitions)))
    clients.ottla(node, f"partition move {topic} -p {indexes} --to {target.number} --yes --no-wait")
    clients.wait_for_moves(node)


def consume(node, topic, size_mib):
    """Reads a topic from its start. The topic is larger than the broker's cache, so every round downloads it."""
    cpu = node.cpu()
    result = clients.ottla_items(node, f"bench consume {topic} --records {int(size_mib * 1024)}")[0]
    return {"MiB/s": result["bytes_per_second"] / MIB, "broker CPU s/GiB": (node.cpu() - cpu) / size_mib * 1024}


class Node(brokers.Ottla):
    def __init__(self, settings, name, seed=None):
        super().__init__(SETTINGS | settings | {"node.id": 2 if seed else 1}, name)
        self.number = self.settings["node.id"]
        role = ["--join", seed.bootstrap] if seed else ["--controller-port", str(self.controller_port)]
        self.flags = ["--no-registry", *role]


class Benchmark:
    """One node that tiers through the proxy."""

    def __init__(self, options, node, proxy):
        self.options = options
        self.node = node
        self.proxy = proxy

    @functools.cached_property
    def history(self):
        fill(self.node, "history", 1, self.options.mib, TIERED)
        machine.prepare(fresh=True)
        return "history"

    @functools.cached_property
    def chunks(self):
        objects = sorted(store.Bucket(self.proxy.server_port).list(f"{self.history}-").items())
        return [(key, start) for key, size in objects if key.endswith(".log") for start in range(0, size, CHUNK_BYTES)]

    def download(self):
        """Downloads the history without the broker."""
        chunks = self.chunks
        local = threading.local()
        started = time.monotonic()

        def get(chunk):
            key, start = chunk
            local.bucket = getattr(local, "bucket", None) or store.Bucket(self.proxy.port)
            return len(local.bucket.request("GET", key, headers={"range": f"bytes={start}-{start + CHUNK_BYTES - 1}"}))

        with concurrent.futures.ThreadPoolExecutor(CONNECTIONS) as pool:
            return {"MiB/s": sum(pool.map(get, chunks)) / MIB / (time.monotonic() - started)}

    def read(self):
        def through_broker():
            chunks = len(self.chunks)
            before = len(self.proxy.requests)
            result = consume(self.node, self.history, self.options.mib)
            downloads = sum(path.endswith(".log") for _, path in self.proxy.requests[before:])
            return result | {"downloads per chunk": downloads / chunks}

        compare("read", {"plain download": self.download, "consumer": through_broker}, self.options.rounds)

    def backfill(self):
        self.node.create_topic("latency")
        fill(self.node, "local", 1, self.options.mib, LOCAL)

        def measure(read):
            stopping = threading.Event()

            def read_repeatedly():
                while read and not stopping.is_set():
                    read()

            reader = elsewhere(read_repeatedly)
            try:
                return clients.producer_latency(self.node, linger_ms=5, seconds=self.options.seconds)
            finally:
                stopping.set()
                reader.result()

        loads = {
            "alone": None,
            "remote backfill": functools.partial(consume, self.node, self.history, self.options.mib),
            "local backfill": functools.partial(consume, self.node, "local", self.options.mib),
            "plain download": self.download,  # shows what busy cores cost, whatever the broker does
        }
        compare("backfill", {name: functools.partial(measure, it) for name, it in loads.items()}, self.options.rounds)

    def takeover(self):
        topics = {"untiered": LOCAL, "tiered": TIERED}
        for topic, configs in reversed(topics.items()):  # this order needs less disk space
            fill(self.node, topic, PARTITIONS, self.options.mib, configs)
        with Node(self.proxy.settings(), "tiering-2", self.node) as other:
            other.wait_until_serving(min_brokers=2)
            owners = dict.fromkeys(topics, self.node)

            def measure(topic):
                owners[topic] = other if owners[topic] is self.node else self.node
                machine.prepare(fresh=True)
                started = time.monotonic()
                move(self.node, topic, PARTITIONS, owners[topic])
                seconds = time.monotonic() - started
                files = owners[topic].data.glob(f"{topic}-?/*.log")
                return {"s": seconds, "copied MiB": sum(it.stat().st_size for it in files) / MIB}

            compare("takeover", {topic: functools.partial(measure, topic) for topic in topics}, self.options.rounds)

    def idle(self):
        partitions = 100
        seconds = 13 * self.options.seconds
        fill(self.node, "idle", partitions, 2 * partitions, TIERED | {"segment_bytes": MIB})
        before = len(self.proxy.requests)
        time.sleep(seconds)
        print_row(
            "idle", f"requests in {seconds:g} s", f"{partitions} partitions", str(len(self.proxy.requests) - before)
        )

    def directory(self):
        brokers.Kafka.prepare()
        variants = {}
        with contextlib.ExitStack() as cleanup:
            for kind in (brokers.Kafka, brokers.Ottla):
                node = kind(name=f"tiering-{kind.name}")
                node.settings = (
                    plugin.settings(node.dir / "store") | SETTINGS | (PLUGIN_CACHE if kind is brokers.Kafka else {})
                )
                cleanup.callback(shutil.rmtree, node.dir)
                cleanup.enter_context(node).wait_until_serving()
                fill(node, "history", 1, self.options.mib, TIERED)
                variants[kind.name] = functools.partial(consume, node, "history", self.options.mib)
                variants[kind.name]()  # warms up the JVM
            machine.prepare(fresh=True)
            compare("directory", variants, self.options.rounds)


CELLS = ["read", "backfill", "idle", "takeover", "directory"]


def add_options(parser):
    add_selection(parser, "--only", CELLS)
    add_shared(parser, rounds=5, seconds=5, mib=1024)


def run(options):
    Node.prepare()
    print_header()
    with contextlib.ExitStack() as cleanup:
        server = store.Server(WORK_DIR / "data")
        cleanup.callback(shutil.rmtree, server.dir, ignore_errors=True)
        proxy = elsewhere(lambda: store.Proxy(cleanup.enter_context(server))).result()
        benchmark = Benchmark(options, cleanup.enter_context(Node(proxy.settings(), "tiering-1")).wait(), proxy)
        for cell in CELLS:
            if cell in options.only:
                getattr(benchmark, cell)()
