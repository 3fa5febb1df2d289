"""The `conformance/cluster` command: starts a cluster, applies load, injects faults and verifies the result."""

import argparse
import os
import random
import re
import subprocess
import sys
import time

from .. import brokers, install
from ..paths import WORK_DIR, HarnessError
from . import faults, network, replicas
from .driver import Driver
from .load import CLIENTS, GROUPS, TOPICS, Load
from .nodes import Cluster, ClusterFailure

DESCRIPTION = """Injects faults into a cluster of Ottla and Apache Kafka nodes under load, and checks for data loss.

By default, every broker is killed once, and so is every controller if there are several. Some nodes are also shut
down gracefully or lose their disk. With --faults or --minutes, faults are random and also include process pauses
and network partitions."""
# Captures the topic, the partition and the leader epoch.
DISPUTE = re.compile(r"recovery\.disputed.*?part:([^/\s]+)/(\d+).*?leader_epoch=(\d+)")
SETTINGS = {
    "plain": [],
    "flushed": ["flush.messages=1"],
    "compacted": [
        "cleanup.policy=compact",
        "segment.bytes=1048576",
        "segment.ms=10000",
        "min.cleanable.dirty.ratio=0.01",
    ],
}


def parse_args():
    parser = argparse.ArgumentParser(
        prog="conformance/cluster", description=DESCRIPTION, formatter_class=argparse.RawDescriptionHelpFormatter
    )
    parser.add_argument(
        "--brokers",
        default="kafka,ottla,ottla",
        metavar="KINDS",
        help="three brokers, each kafka or ottla (default kafka,ottla,ottla)",
    )
    parser.add_argument(
        "--controllers",
        default="ottla,kafka,kafka",
        metavar="KINDS",
        help="one or more controllers, each kafka or ottla (default ottla,kafka,kafka)",
    )
    parser.add_argument(
        "--nodes", metavar="KINDS", help="three combined broker/controller nodes; overrides --brokers and --controllers"
    )
    parser.add_argument("--faults", type=int, metavar="N", help="inject N random faults")
    parser.add_argument("--minutes", type=float, metavar="N", help="inject random faults for N minutes")
    parser.add_argument(
        "--seed", type=int, default=random.randrange(10_000), metavar="N", help="seed for the random faults"
    )
    parser.add_argument(
        "--clients",
        type=client_list,
        metavar="NAMES",
        help=f"load clients, from {','.join(CLIENTS)} (default java, or all with --nodes)",
    )
    parser.add_argument("--share-group", action="store_true", help="also consume with a share group of franz-go")
    parser.add_argument(
        "--acks",
        choices=["all", "1"],
        default="all",
        help="producer acks (default all); use 1 to see the checks detect data loss",
    )
    parser.add_argument(
        "--keep", action="store_true", help="keep data and logs in target/conformance/run/PID even if the run passes"
    )
    options = parser.parse_args()
    if any(limit is not None and limit <= 0 for limit in (options.faults, options.minutes)):
        parser.error("--faults and --minutes must be positive")
    options.clients = options.clients or (CLIENTS if options.nodes else ["java"])
    options.brokers, options.controllers = (
        (options.nodes or options.brokers).split(","),
        [] if options.nodes else options.controllers.split(","),
    )
    if set(options.controllers) - {"kafka", "ottla"}:
        parser.error("--controllers takes a list of kafka and ottla, for example ottla,kafka,kafka")
    if len(options.brokers) != 3 or set(options.brokers) - {"kafka", "ottla"}:
        parser.error("--brokers and --nodes take three entries, each kafka or ottla, for example kafka,ottla,ottla")
    return options


def client_list(text):
    if set(text.split(",")) - set(CLIENTS):
        raise argparse.ArgumentTypeError(f"choose one or more of {','.join(CLIENTS)}")
    return text.split(",")


class Runner(Driver):
    def __init__(self, options, directory, cluster, net, has_share_group=False):
        super().__init__(directory, cluster)
        self.options, self.network, self.has_share_group = options, net, has_share_group
        self.disputes, self.next_dispute_check = set(), 0

    def test(self):
        self.start()
        self.inject_faults()
        return self.finish()

    def start(self):
        for node in self.cluster.nodes:
            self.start_node(node)
        self.wait(self.cluster.check_balanced, "during startup")
        for topic, count in TOPICS.items():
            settings = [
                part for setting in [*SETTINGS[topic], "min.insync.replicas=2"] for part in ("--config", setting)
            ]
            self.tool(
                "kafka-topics",
                "--create",
                "--topic",
                topic,
                "--partitions",
                count,
                "--replication-factor",
                3,
                *settings,
            )
        self.start_load()

    def create_load(self):
        overrides = {"share_group": "share-group"} if self.has_share_group else {}
        return Load(self.options.clients, self.cluster, self.options.acks, self.dir, overrides=overrides)

    def start_load(self):
        self.load = self.create_load()
        self.wait_for_records("before the first fault")
        self.wait(self.cluster.check_balanced, "before the first fault")
        self.log(f"{', '.join(map(str, self.cluster.nodes))} are ready")

    def inject(self, fault, node, check):
        start_time = time.monotonic()
        self.load.history.has_stale_node = fault in faults.STALE_NODE_FAULTS
        fault(self, node)
        description = f"{fault.__name__.replace('_', ' ')} {'' if fault is faults.kill_all else node}".strip()
        self.wait(lambda: check() and (self.resolve_disputes() or check()), f"after {description}")
        self.load.history.has_stale_node = False
        if self.load.history.violations():
            raise ClusterFailure(f"consistency violation detected after {description}")
        self.log(f"{description}: all in sync again after {time.monotonic() - start_time:.1f} s")

    def resolve_disputes(self):
        """Follows docs/durability.md if crashes have left logs that only an operator can choose between (ADR 0009).

        No fault restores an old disk, so the checks still require that the election loses no acknowledged record.
        """
        if time.monotonic() < self.next_dispute_check:
            return
        self.next_dispute_check = time.monotonic() + 2
        found = {dispute for node in self.cluster.nodes for dispute in DISPUTE.findall(node.log())}
        for topic, partition, epoch in sorted(found - self.disputes):
            self.disputes.add((topic, partition, epoch))
            self.log(f"the recovery of {topic}-{partition} is disputed; requesting an unclean election")
            command = ["partition", "elect", topic, "-p", partition, "--unclean", "--yes", "-b", self.cluster.bootstrap]
            subprocess.run([brokers.ottla_binary(), *command], env=brokers.ENVIRONMENT, check=False, timeout=60)

    def inject_faults(self):
        if not self.options.minutes and not self.options.faults:
            for fault, node in faults.fixed_schedule(self.cluster.controllers, self.cluster.brokers):
                self.inject(fault, node, self.cluster.check_balanced)
            return
        rng, deadline, count = (
            random.Random(self.options.seed),
            time.monotonic() + 60 * (self.options.minutes or 1e9),
            0,
        )
        while time.monotonic() < deadline and count != self.options.faults:
            self.inject(*faults.random_fault(rng, self), self.cluster.check_in_sync)
            count += 1
        self.wait(self.cluster.check_balanced, "after the last fault")

    def stop_load(self):
        """Stops the producers, lets the groups catch up, and compares the logs with what was acknowledged and read."""
        self.load.advance()
        self.wait(
            lambda: not self.load.producers_done() and "the producers are still waiting for acks",
            "after the last fault",
        )
        self.wait(lambda: ", ".join(self.load.history.lagging_groups(GROUPS)), "after the last record")
        if self.has_share_group:
            self.wait(lambda: ", ".join(self.load.history.unprocessed()), "after the last record")
        self.load.finish()
        self.load.history.check()

    def finish(self):
        """Stops the load and the nodes, and returns all violations."""
        history = self.load.history
        self.stop_load()
        violations = history.violations() + self.check_with_tools()
        for node in [*self.cluster.brokers, *self.cluster.controllers]:
            node.stop()
        names = self.compared_partitions()
        for name in sorted(names):
            compare = replicas.compare_compacted if name.startswith("compacted-") else replicas.compare
            violations += compare(name, self.cluster.brokers)
            if (
                name in history.stored
                and replicas.end_offset(self.cluster.brokers[0].data / name) != history.stored[name][-1][0] + 1
            ):
                violations.append(
                    f"{name}: the log end offset on {self.cluster.brokers[0]} differs from the final read"
                )
        counts = history.counts
        self.log(
            f"{counts['acked']} records acknowledged, {counts['failed']} failed, {counts['read']} read, "
            f"{len(names)} partitions compared"
        )
        return violations

    def compared_partitions(self):
        """Returns the partitions whose replicas must match."""
        names = {path.name for node in self.cluster.brokers for path in node.data.glob("*-[0-9]*")}
        return names - {"__cluster_metadata-0"}

    def check_with_tools(self):
        """Uses Kafka's tools to check that all replicas are in sync, every broker is a leader, and no group lags."""
        violations = [
            f"kafka-topics: {row.strip()}"
            for row in self.tool("kafka-topics", "--describe", "--under-replicated-partitions").splitlines()
        ]
        leaders = {
            row.split("Leader: ")[1].split()[0]
            for row in self.tool("kafka-topics", "--describe").splitlines()
            if "Leader: " in row
        }
        violations += [
            f"kafka-topics: {node} leads no partition"
            for node in self.cluster.brokers
            if str(node.number) not in leaders
        ]
        for group in GROUPS:
            rows = [
                row.split()
                for row in self.tool("kafka-consumer-groups", "--describe", "--group", group).splitlines()
                if row.startswith(group)
            ]
            violations += [f"kafka-consumer-groups: {' '.join(row)}" for row in rows if row[5] != "0"]
            if len(rows) != sum(TOPICS.values()):
                violations.append(f"kafka-consumer-groups: unexpected partition count {len(rows)} for group {group}")
        return violations


def main():
    options = parse_args()
    install.install([*options.clients, "java"])
    directory = WORK_DIR / "run" / str(os.getpid())
    net = network.create()
    # Apache Kafka confirms an acknowledgement of a record that another member has finished, which the checks reject.
    if options.share_group and ("franz-go" not in options.clients or "kafka" in options.brokers):
        raise HarnessError("--share-group needs franz-go, and --nodes with only Ottla nodes")
    cluster = Cluster(directory, options.controllers, options.brokers, net)
    runner = Runner(options, directory, cluster, net, options.share_group)
    if options.minutes or options.faults:
        print(f"repeat these faults with --seed {options.seed}", flush=True)
    return 0 if runner.run(options.keep) else 1


def entry(command=main):
    try:
        sys.exit(command())
    except HarnessError as error:
        sys.exit(f"conformance: {error}")
