"""Measures how the costs of a three-node cluster grow with its number of idle partitions.

    bench/run scale                                   Ottla, with 0, 1,000 and 10,000 idle partitions
    bench/run scale --idle 0,10000,100000             other counts
    bench/run scale --brokers ottla,kafka --rounds 3  beside Apache Kafka
    bench/run scale --only write,rest                 some measurements

Each count gets a new cluster with replication factor 3. Creation time, memory per idle replica, and spurious fencings
and elections are always reported. The other measurements are:

    rest      CPU without clients
    write     single-record writes with acks=all to one partition
    consumer  the same, with a consumer of all partitions; not a default, because it needs Go
    kill      failover after SIGKILL, and the restart until all replicas are in sync
    stop      the same after SIGTERM

bench/run plot-scale draws the results.
"""

import os
import signal
import struct
import subprocess
import sys
import time

from harness.paths import HarnessError

from .. import brokers, clients, clusters, machine, partitions
from ..machine import WORK_DIR
from ..options import add_selection, add_shared, integers
from ..protocol import Connection, one_record
from ..rounds import order, print_header, print_row, summary, write_json
from ..units import MIB

HOT_TOPIC = "hot"
PARTITIONS_PER_TOPIC = 500
VALUE = b"x" * 50
SETTLE_SECONDS = 3  # unmeasured writes after a change
MEASUREMENTS = ["rest", "write", "consumer", "kill", "stop"]


class Round:
    """The measurements on one cluster.

    `victim` is the node that gets killed or stopped, and it leads the partition that receives the writes. The node that
    starts as the active controller is never stopped.
    """

    def __init__(self, cluster, options):
        self.cluster = cluster
        self.options = options
        self.controller = cluster.controller()
        self.victim = next(node for node in cluster.nodes if node is not self.controller)
        self.topics = {HOT_TOPIC: 1}  # name -> partition count
        self.initial_elections = len(cluster.elections())
        self.faults = 0
        self.results = {}

    def run(self, idle, warmup_seconds):
        """Fills `results`, which remain valid if this raises an exception."""
        try:
            self.cluster.create_topic_led_by(self.victim, HOT_TOPIC, 1)
            self.wait_until_served(self.cluster.nodes)
            self.write_for(warmup_seconds)
            self.create(idle)
            for name in MEASUREMENTS:
                if name in self.options.only:
                    getattr(self, name)()
        finally:
            self.results["spurious_fencings"] = self.cluster.fencings(self.controller) - self.faults
            self.results["spurious_elections"] = len(self.cluster.elections()) - self.initial_elections

    def create(self, idle):
        memory_before = self.cluster.rss()[0]
        start = time.monotonic()
        for first in range(0, idle, PARTITIONS_PER_TOPIC):
            topic = f"idle-{first}"
            count = min(PARTITIONS_PER_TOPIC, idle - first)
            self.cluster.create_topic(topic, count)
            self.topics[topic] = count
        self.wait_until_served(self.cluster.nodes)
        self.wait_until_in_sync()
        created = time.monotonic()
        self.write_to_all()
        self.write_for(SETTLE_SECONDS)
        memory = self.cluster.rss()[0]
        self.results["rss_mib"] = memory / MIB
        if idle:
            self.results["create_s"] = created - start
            self.results["kib_per_replica"] = (memory - memory_before) / 1024 / (idle * clusters.SIZE)

    def rest(self):
        before = self.cluster.cpu()
        time.sleep(self.options.seconds)
        self.results["rest_cpu_percent"] = (self.cluster.cpu() - before) / self.options.seconds * 100

    def write(self, prefix=""):
        self.elect_preferred_leaders()
        before = self.cluster.cpu()
        start = time.monotonic()
        count = self.write_for(self.options.seconds)
        self.results[f"{prefix}writes_per_s"] = count / (time.monotonic() - start)
        self.results[f"{prefix}cpu_us_per_write"] = (self.cluster.cpu() - before) / count * 1e6

    def consumer(self):
        command = clients.load_command("follow", self.cluster)
        with subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE) as consumer:
            # The consumer prints a line when its first record arrives.
            os.set_blocking(consumer.stdout.fileno(), False)
            partitions.wait_for_each(
                {HOT_TOPIC: 1}, lambda *_: self.write_for(0) and consumer.stdout.read(), "read", self.options.timeout
            )
            self.write_for(SETTLE_SECONDS)
            self.write("consumer_")
            if consumer.poll() is not None:
                raise HarnessError(f"the consumer exited with status {consumer.returncode}")

    def kill(self):
        self.fail_and_restart("kill", signal.SIGKILL)

    def stop(self):
        self.fail_and_restart("stop", signal.SIGTERM)

    def fail_and_restart(self, name, signal_number):
        self.wait_until_in_sync()
        self.elect_preferred_leaders()
        # Let the followers find the new leaders, so that this work is not counted as part of the failover.
        self.write_for(SETTLE_SECONDS)
        self.faults += 1
        start = time.monotonic()
        self.victim.signal(signal_number)
        self.wait_until_served([node for node in self.cluster.nodes if node is not self.victim])
        self.results[f"{name}_failover_s"] = time.monotonic() - start
        if isinstance(self.controller, brokers.Ottla):
            self.results[f"{name}_longest_hold_ms"] = 1000 * self.controller.metric(brokers.LONGEST_HOLD)
        self.victim.process.wait(self.options.timeout)
        # Wait until the victim has left every ISR. Otherwise, the restart would appear complete too early.
        victim_id = self.victim.settings["node.id"]
        self.wait_for_metadata(lambda leader, replicas, isr: victim_id not in isr, "without the stopped node")
        self.victim.start()
        self.wait_until_in_sync()
        self.results[f"{name}_restart_s"] = time.monotonic() - self.victim.started

    def write_to_all(self):
        """Gives each partition a record, because brokers have shortcuts for empty logs."""

        def is_written(topic, count):
            batch = one_record(VALUE)
            return sum(partitions.produce_to_all(node, topic, count, batch) for node in self.cluster.nodes) == count

        partitions.wait_for_each(self.topics, is_written, "written", self.options.timeout)

    def write_for(self, seconds):
        """Writes one record at a time, at least once. Returns the number of acknowledged writes."""
        batch = one_record(VALUE)
        count = 0
        end = time.monotonic() + seconds
        while not count or time.monotonic() < end:
            if time.monotonic() > end + self.options.timeout:
                raise HarnessError(f"no write was acknowledged within {self.options.timeout:.0f} s")
            # Try every node, because leadership can move when the cluster is overloaded.
            for node in self.cluster.nodes:
                with Connection(node.port) as connection:
                    while (not count or time.monotonic() < end) and not connection.produce(HOT_TOPIC, 0, batch):
                        count += 1
        return count

    def elect_preferred_leaders(self):
        def is_balanced(topic, count):
            if all(leader == replicas[0] for leader, replicas, _ in partitions.describe(self.controller, topic)):
                return True
            partitions.elect_preferred_leaders(self.controller, topic, count)
            return False

        partitions.wait_for_each(self.topics, is_balanced, "led by its preferred replicas", self.options.timeout)
        self.wait_until_served(self.cluster.nodes)

    def wait_until_served(self, nodes):
        def is_served(topic, count):
            return sum(partitions.count_served(node, topic, count) for node in nodes) == count

        partitions.wait_for_each(self.topics, is_served, "served", self.options.timeout)

    def wait_until_in_sync(self):
        self.wait_for_metadata(lambda leader, replicas, isr: len(isr) == len(replicas), "in sync")

    def wait_for_metadata(self, condition, expected):
        def holds(topic, count):
            return sum(condition(*row) for row in partitions.describe(self.controller, topic)) == count

        partitions.wait_for_each(self.topics, holds, expected, self.options.timeout)


def measure(kind, idle, options):
    """Returns one sample. If the cluster fails, the sample has the results so far and the `error`."""
    machine.prepare(options.fresh)
    sample = {"broker": kind, "idle": idle}
    with clusters.KINDS[kind]() as cluster:
        one_round = Round(cluster.wait(), options)
        try:
            one_round.run(idle, options.warmup if kind == "kafka" else SETTLE_SECONDS)
        except (subprocess.TimeoutExpired, OSError, struct.error, HarnessError) as error:
            sample["error"] = str(error)
            print(f"{kind} with {idle} idle partitions: {error}; see {cluster.nodes[0].dir.parent}", file=sys.stderr)
        return sample | {"results": one_round.results}


def print_results(samples):
    values = {}
    for sample in samples:
        for metric, value in sample["results"].items():
            values.setdefault((sample["broker"], metric), []).append(value)
    for (kind, metric), by_round in values.items():
        print_row(f"{samples[0]['idle']:,}", kind, metric, summary(by_round))


def add_options(parser):
    parser.add_argument("--idle", type=integers, default="0,1000,10000", help="counts of idle partitions")
    add_selection(parser, "--brokers", clusters.KINDS, default="ottla")
    add_selection(parser, "--only", MEASUREMENTS, default="rest,write,kill,stop")
    add_shared(parser, rounds=1, seconds=8, warmup=180, timeout=300, fresh=False, out=WORK_DIR / "scale.json")


def run(options):
    for kind in options.brokers:
        clusters.KINDS[kind].prepare()
    if "consumer" in options.only:
        clients.build_load()
    samples = []
    print_header(["idle partitions", "broker", "metric", "median"])
    for idle in options.idle:
        for kind in order(options.brokers, options.rounds):
            samples.append(measure(kind, idle, options))
            write_json(options.out, samples)
        print_results([sample for sample in samples if sample["idle"] == idle])
    if any("error" in sample for sample in samples):
        raise HarnessError(f"some rounds failed; see {options.out}")
