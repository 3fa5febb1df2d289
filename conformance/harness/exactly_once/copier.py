"""Kafka's TransactionalMessageCopier: one process per input partition. Each also aborts transactions at random."""

import functools
import itertools
import struct

from .. import brokers, topics
from ..cluster.nodes import ClusterFailure
from ..connection import exchange, string
from .application import Application
from .output import STREAMS

GROUP_KEY, TRANSACTION_KEY = 0, 1  # FindCoordinator key types
MAX_CANDIDATE_KEYS = 100


class Copier(Application):
    """The copier of stream S uses `ids[S]` as its name and transactional ID, and `groups[S]` as its group ID.

    With several brokers, the IDs are chosen so that a copier's output partition and group coordinator are on one
    broker, and its transaction coordinator is on the next broker. All markers then cross the network. In a mixed
    cluster, Ottla and Apache Kafka write markers for each other.
    """

    # A copier exits when it has copied the records that existed at its start, so a large backlog keeps it running.
    backlog = 10_000

    def __init__(self, runner):
        super().__init__(runner)
        self.nodes = runner.cluster.brokers

    @functools.cached_property
    def ids(self):
        return [self.find_key(TRANSACTION_KEY, f"copier-{s}", self.next_node(self.leader(s))) for s in STREAMS]

    @functools.cached_property
    def groups(self):
        return [self.find_key(GROUP_KEY, f"group-{s}", self.leader(s)) for s in STREAMS]

    def start(self):
        self.fence_killed()
        for stream in STREAMS:
            if self.ids[stream] not in self.processes:
                self.start_copier(stream)

    def start_copier(self, stream):
        options = {
            "--broker-list": self.bootstrap,
            "--input-topic": "input",
            "--input-partition": stream,
            "--output-topic": "output",
            "--transactional-id": self.ids[stream],
            "--consumer-group": self.groups[stream],
            "--transaction-size": 50,  # records; enough for two of the copier's small producer batches
        }
        command = brokers.jvm_command("org.apache.kafka.tools.TransactionalMessageCopier", heap="128m")
        self.spawn(self.ids[stream], [*command, *itertools.chain(*options.items()), "--enable-random-aborts"])

    def handle_exit(self, name, status):
        if status:
            super().handle_exit(name, status)
        self.start_copier(self.ids.index(name))

    def kill_producer(self, transactional_id):
        self.kill([transactional_id])

    def fence_killed(self):
        """Completes the transactions of killed copiers.

        A copier fetches its offsets before it fences its predecessor, so the predecessor's pending offset commit would
        block the new copier until the transaction times out.
        """
        for transaction in self.runner.transactions():
            if transaction.id not in self.processes:
                self.runner.fence(transaction.id)

    def final_counts(self, input_count):
        """Kills the copiers and returns their committed offsets, which must equal their output counts."""
        self.kill()
        self.fence_killed()
        return [self.runner.committed_offset(group) for group in self.groups]

    def check_coverage(self):
        pairs = {(self.coordinator(TRANSACTION_KEY, self.ids[s]), self.leader(s)) for s in STREAMS}
        description = ", ".join(sorted(f"{coordinator} coordinates for {leader}" for coordinator, leader in pairs))
        if pairs != {(self.next_node(node), node) for node in self.nodes}:
            raise ClusterFailure(f"unexpected placement of transaction coordinators: {description}")
        self.runner.log(description)

    def next_node(self, node):
        return self.nodes[(self.nodes.index(node) + 1) % len(self.nodes)]

    def leader(self, stream):
        _, partitions = topics.metadata(self.nodes[0].host, self.nodes[0].port)
        return self.runner.broker(partitions[f"output-{stream}"][0])

    def coordinator(self, key_type, key):
        """Returns the node that coordinates `key`, or None if there is none yet."""
        node, body = self.nodes[0], string(key) + struct.pack(">b", key_type)
        response = exchange(node.port, topics.FIND_COORDINATOR, 1, body, node.host)
        _, error, _, node_id = response.read("i"), response.read("h"), response.string(), response.read("i")
        return None if error else self.runner.broker(node_id)

    def find_key(self, key_type, prefix, node):
        """Returns a group ID or transactional ID that `node` coordinates."""
        # The first FindCoordinator request creates the internal topic, so wait until that topic is ready.
        context = "while waiting for a coordinator"
        self.runner.wait(lambda: not self.coordinator(key_type, prefix) and f"{prefix} has none", context)
        self.runner.wait(self.runner.cluster.check_balanced, context)
        for key in (f"{prefix}-{i}" for i in range(MAX_CANDIDATE_KEYS)):
            if self.coordinator(key_type, key) is node:
                return key
        raise ClusterFailure(f"{node} coordinates none of {MAX_CANDIDATE_KEYS} keys that start with {prefix}")
