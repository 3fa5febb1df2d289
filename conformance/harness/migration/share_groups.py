"""Consumes from a share group on one Apache Kafka node and one Ottla node, which swap their log directories."""

import itertools

from ..agents import java_program
from ..cluster.driver import Driver
from ..exactly_once.runner import combined_nodes
from ..exactly_once.takeover import SINGLE_NODE_SETTINGS
from ..paths import run

# With this many topics, some leaders use the share coordinator of the other implementation, in both directions.
TOPICS = [f"jobs-{number}" for number in range(16)]
RECORDS = 9  # per topic
ROUNDS = 3
# Each partition has one replica, so a swap gives every role to the other implementation.
SETTINGS = {
    **SINGLE_NODE_SETTINGS,
    "group.share.delivery.count.limit": 10,
    "group.share.heartbeat.interval.ms": 1000,
    "group.share.min.heartbeat.interval.ms": 1000,
    "share.coordinator.state.topic.num.partitions": 4,
    "share.coordinator.state.topic.replication.factor": 1,
    "share.coordinator.state.topic.min.isr": 1,
    "share.coordinator.snapshot.update.records.per.snapshot": 3,
}


class ShareGroups(Driver):
    """Each round accepts every third record and releases the others, which leaves gaps in the stored state."""

    def __init__(self, directory):
        super().__init__(directory, combined_nodes(directory, ["kafka", "ottla"], SETTINGS))

    def test(self):
        for node in self.cluster.nodes:
            self.start_node(node)
        self.wait(self.cluster.check_balanced, "during startup")
        for topic, node in zip(TOPICS, itertools.cycle(self.cluster.nodes)):
            self.tool("kafka-topics", "--create", "--topic", topic, "--replica-assignment", node.number)
        for number in range(ROUNDS):
            if number > 0:
                self.swap()
            if violations := self.consume(number):
                return violations
            self.log(f"round {number}: node 1 runs {self.cluster.nodes[0].kind}")
        return []

    def swap(self):
        self.cluster.kill_all()
        for node in self.cluster.nodes:
            node.kind = "ottla" if node.kind == "kafka" else "kafka"
            self.cluster.configure(node)
            node.start()
        self.wait(self.cluster.check_balanced, "after the swap")

    def consume(self, number):
        arguments = [self.cluster.bootstrap, RECORDS, ROUNDS, number, *TOPICS]
        *deliveries, lag = run(*java_program("conformance.ShareRound"), *arguments).split()
        expected = [f"{topic}:{offset}" for topic in TOPICS for offset in range(RECORDS) if offset % ROUNDS >= number]
        records, counts = ([delivery.rsplit(":", 1)[field] for delivery in deliveries] for field in (0, 1))
        violations = []
        if sorted(records) != sorted(expected):
            violations.append(f"round {number} got {sorted(records)} instead of {sorted(expected)}")
        # A consumer may prefetch the records that it has released, which counts as one more delivery.
        if not all(number < int(count) <= 2 * number + 1 for count in counts):
            violations.append(f"round {number} got the delivery counts {sorted(set(counts))}")
        if int(lag) != (unfinished := len(expected) - len(TOPICS) * RECORDS // ROUNDS):
            violations.append(f"the lag after round {number} is {lag} instead of {unfinished}")
        return violations
