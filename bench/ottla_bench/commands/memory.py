"""Floods three nodes that have a memory limit with each kind of state, and then kills and restarts them.

    bench/run memory                  all floods, one after the other, on nodes with 256 MiB
    bench/run memory --only offsets   one flood, which then gets all of the memory
    bench/run memory --one-small      only the last node has the limit

Fails if a node exits, if the health check does not name the flooding client, if a new application cannot start, or if
an established one loses or duplicates a record.

Requires root, and the Python package confluent-kafka.
"""

import concurrent.futures
import contextlib
import functools
import itertools
import os
import re
import resource
import subprocess
import time

from harness.connection import string
from harness.paths import HarnessError, free_port, wait_until

from .. import brokers, clusters, machine
from ..inputs import frames
from ..inputs.floods import FLOODS, LEAKY_HOST, PARTITIONS, TOPIC, TOPIC_PARTITIONS
from ..options import add_selection, add_shared
from ..protocol import Connection, one_record
from ..rounds import print_header, print_row
from ..units import MIB

SETTINGS = {"group.initial.rebalance.delay.ms": 0, "leader.imbalance.check.interval.seconds": 5}
# A node without a memory limit gets this setting, so that the flood of connections ends.
UNLIMITED_SETTINGS = {"max.connections": 4096}
CONNECTIONS_PER_NODE = 8
REJECTIONS_PER_CONNECTION = 5
MAX_LEAKED_CONNECTIONS = 5000
UPLOADS = 400
UPLOAD_BYTES = 900_000
UPLOAD_SECONDS = 3
HUGE_UPLOADS = 4


class Application:
    """An idempotent producer and a group member of librdkafka, on their own topic."""

    def __init__(self, cluster, name, timeout):
        import confluent_kafka  # Other subcommands must work without this package.

        cluster.create_topic(name, PARTITIONS)
        config = {"bootstrap.servers": cluster.bootstrap, "client.id": name, "log_level": 0}
        self.producer = confluent_kafka.Producer(config | {"enable.idempotence": True})
        self.consumer = confluent_kafka.Consumer(
            config | {"group.id": name, "auto.offset.reset": "earliest", "enable.auto.commit": False}
        )
        self.consumer.subscribe([name])
        self.name, self.timeout, self.rounds = name, timeout, 0

    def check(self):
        """Writes a record to each partition, and expects to read and commit exactly those."""
        for partition in range(PARTITIONS):
            self.producer.produce(self.name, str(self.rounds), partition=partition)
        records = [(it.offset(), it.value()) for it in self.consumer.consume(PARTITIONS, self.timeout)]
        if records != [(self.rounds, str(self.rounds).encode())] * PARTITIONS:
            raise HarnessError(f"{self.name} read {records} in round {self.rounds}")
        self.consumer.commit(asynchronous=False)
        self.producer.flush(self.timeout)
        self.rounds += 1

    def check_during(self, tasks):
        """Runs the tasks concurrently, and returns their results."""
        with concurrent.futures.ThreadPoolExecutor(len(tasks)) as pool:
            futures = [pool.submit(task) for task in tasks]
            while concurrent.futures.wait(futures, 0.2).not_done:
                self.check()
            return [future.result() for future in futures]


class Experiment:
    def __init__(self, cluster, connections, options):
        self.cluster, self.options = cluster, options
        # The floods' connections stay open, because share sessions end with them.
        self.connections = connections
        self.running = list(cluster.nodes)
        self.numbers = itertools.count()
        cluster.create_topic(TOPIC, TOPIC_PARTITIONS)
        with Connection(cluster.port) as connection:
            connection.call(10, 1, string("any") + b"\1")  # FindCoordinator creates __transaction_state.
        self.established = Application(cluster, "established", options.timeout)

    def run(self):
        self.report("start")
        for name in self.options.only:
            self.report(name, self.flood(name))
            self.expect_warning(FLOODS[name][2], LEAKY_HOST)
        with contextlib.ExitStack() as leaked:
            self.report("connections", self.leak_connections(leaked))
            self.expect_warning("connections", LEAKY_HOST)
        Application(self.cluster, "newcomer", self.options.timeout).check()
        self.report("slow uploads", self.upload())
        victim = self.cluster.controller()
        victim.kill()
        self.running.remove(victim)
        self.report("failover")
        self.report("all floods again", sum(map(self.flood, self.options.only)))
        self.restart()
        self.report("restart after SIGKILL")
        self.report("all floods again", sum(map(self.flood, self.options.only)))
        self.report("slow uploads", self.upload())

    def expect_warning(self, kind, client):
        health = self.health()
        if not re.search(f'{kind} use [^"]*{client}', health):
            raise HarnessError(f"the health check does not report the flood of {kind}:\n{health}")

    def leak_connections(self, stack):
        """Connects from another address until every node rejects it, and returns the number of connections."""
        count = 0
        for node in self.running:
            with contextlib.suppress(ConnectionError):
                for _ in range(MAX_LEAKED_CONNECTIONS):
                    stack.enter_context(Connection(node.port, source=LEAKY_HOST)).metadata()
                    count += 1
                raise HarnessError(f"{node} accepts {MAX_LEAKED_CONNECTIONS} connections")
        return count

    def flood(self, kind):
        """Creates state until every node keeps rejecting it, and returns the number of items created."""
        send, rejection, _ = FLOODS[kind]
        deadline = time.monotonic() + self.options.timeout

        def flood_node(node):
            created = rejections = 0
            connection = self.connections.enter_context(Connection(node.port, client_id="leaky", source=LEAKY_HOST))
            while rejections < REJECTIONS_PER_CONNECTION:
                if time.monotonic() > deadline:
                    raise HarnessError(f"{node} does not reject {kind}; one connection has created {created}")
                codes = send(node, connection, next(self.numbers))
                created += codes.count(0)
                rejections += rejection in codes
            return created

        tasks = [functools.partial(flood_node, node) for node in self.running]
        return sum(self.established.check_during(tasks * CONNECTIONS_PER_NODE))

    def upload(self):
        """Sends many large requests slowly and at once, and returns their number. All must be acknowledged."""
        leader, topic = self.running[0], f"uploads-{next(self.numbers)}"
        self.cluster.create_topic_led_by(leader, topic, 1)
        frame = frames.produce(topic, one_record(bytes(UPLOAD_BYTES)))
        # This is nearly the largest request that the node accepts. Its batch is invalid, so nothing is stored.
        huge_frame = frames.produce(topic, one_record() + bytes(self.options.limit_mib * MIB * 3 // 16 - 1000))

        def send():
            with Connection(leader.port) as connection:
                for start in range(0, len(frame), UPLOAD_BYTES // 10):
                    connection.socket.sendall(frame[start : start + UPLOAD_BYTES // 10])
                    time.sleep(UPLOAD_SECONDS / 10)
                return connection.receive(24 + len(topic)).endswith(b"\0\0")

        def send_huge():
            with Connection(leader.port) as connection:
                connection.socket.sendall(huge_frame)
                connection.receive(4)
            return 0

        acknowledged = sum(self.established.check_during([send] * UPLOADS + [send_huge] * HUGE_UPLOADS))
        if acknowledged < UPLOADS:
            raise HarnessError(f"only {acknowledged} of {UPLOADS} uploads were acknowledged")
        return acknowledged

    def restart(self):
        for node in self.running:
            node.kill()
        self.running = [node.start() for node in self.cluster.nodes]
        self.cluster.wait()
        wait_until(lambda: "under_replicated" not in self.health(), "the replicas are behind", self.options.timeout, 1)

    def health(self):
        command = [brokers.Ottla.binary(), "cluster", "health", "-b", self.running[0].bootstrap, "--output", "json"]
        return subprocess.run(command, capture_output=True, text=True).stdout

    def report(self, step, created=None):
        """Checks the cluster, and prints the highest figures among its nodes."""
        for node in self.running:
            if node.process.poll() is not None:
                raise HarnessError(f"{node} exited with status {node.process.returncode} during: {step}")
        self.established.check()
        columns = zip(
            *((node.memory("RssAnon"), node.peak_rss(), estimated_bytes(node)) for node in self.running), strict=True
        )
        print_row(step, "" if created is None else f"{created:,}", *(f"{max(it) / MIB:.1f}" for it in columns))


def estimated_bytes(node):
    series = node.wait_until_ready().metrics()
    return sum(value for name, value in series.items() if name.startswith("ottla_state_memory_bytes"))


def add_options(parser):
    add_selection(parser, "--only", FLOODS)
    add_shared(parser, timeout=400)
    parser.add_argument("--limit-mib", type=int, default=256, help="memory limit of each node's cgroup")
    parser.add_argument("--one-small", action="store_true", help="limit only the last node's memory")
    parser.add_argument("--lag-monitor", action="store_true", help="keep the lag monitor running")


def run(options):
    clusters.Ottla.prepare()
    _, max_open_files = resource.getrlimit(resource.RLIMIT_NOFILE)
    resource.setrlimit(resource.RLIMIT_NOFILE, (max_open_files, max_open_files))
    cluster = clusters.Ottla(SETTINGS | ({} if options.lag_monitor else {"ottla.group.lag.interval.ms": 86_400_000}))
    with contextlib.ExitStack() as stack:
        for node in cluster.nodes:
            node.flags = ("--registry-port", str(free_port()))
            if options.one_small and node is not cluster.nodes[-1]:
                node.settings |= UNLIMITED_SETTINGS
                continue
            node.launcher = stack.enter_context(machine.memory_cgroup(f"{node}-{os.getpid()}", options.limit_mib * MIB))
        stack.enter_context(cluster).wait()
        print_header(["step", "created", "anonymous MiB", "peak resident MiB", "estimated state MiB"])
        Experiment(cluster, stack, options).run()
