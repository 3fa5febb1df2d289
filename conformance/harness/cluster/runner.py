"""Starts a cluster, applies load, injects faults and verifies the result."""

import random
import re
import subprocess
import time

from .. import brokers
from . import faults, replicas
from .driver import Driver, Violations
from .load import GROUPS, TOPICS, Load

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


class Runner(Driver):
    def __init__(self, directory, cluster, clients, acks="all", has_share_group=False):
        super().__init__(directory, cluster)
        self.clients = clients
        self.acks = acks
        self.has_share_group = has_share_group
        self.disputes = set()
        self.next_dispute_check = 0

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
        return Load(self.clients, self.cluster, self.acks, self.dir, overrides=overrides)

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
        if violations := self.load.history.violations():
            self.log(f"{description}: consistency is violated")
            raise Violations(violations)
        self.log(f"{description}: all in sync again after {time.monotonic() - start_time:.1f} s")

    def resolve_disputes(self):
        """Follows docs/troubleshoot/no-leader.md if only an operator can choose between the logs (ADR 0009).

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

    def inject_fixed_faults(self):
        for fault, node in faults.fixed_schedule(self.cluster.controllers, self.cluster.brokers):
            self.inject(fault, node, self.cluster.check_balanced)

    def inject_random_faults(self, count, seed):
        rng = random.Random(seed)
        for _ in range(count):
            self.inject(*faults.random_fault(rng, self), self.cluster.check_in_sync)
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
        """Stops the load and the nodes, and runs all checks."""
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
        if violations:
            raise Violations(violations)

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
