"""Three-node clusters for the throughput and latency benchmarks. CPU and memory are summed over the nodes."""

import contextlib
import re

from harness.brokers import new_cluster_id

from . import brokers
from .protocol import Connection

SIZE = 3
# With these settings, acknowledged records survive the loss of any one node.
SETTINGS = {
    "default.replication.factor": SIZE,
    "min.insync.replicas": 2,
    "offsets.topic.replication.factor": SIZE,
    "transaction.state.log.replication.factor": SIZE,
    "transaction.state.log.min.isr": 2,
}


class Cluster:
    """Every node is both a broker and a controller. Like a `Broker`, a cluster is a context manager."""

    node_class = None
    # Patterns for log lines. Only the new controller logs an election, with its epoch. Every node logs a fencing.
    election_pattern = None
    fencing_pattern = None

    def __init__(self, settings=None):
        self.nodes = [self.node_class(name=f"{self.name}-{number}") for number in range(1, SIZE + 1)]
        cluster_id = new_cluster_id()
        for number, node in enumerate(self.nodes, 1):
            node.number = number
            node.cluster_id = cluster_id
        for node in self.nodes:
            roles = node.role_properties(self.nodes, self.nodes)
            quorum = {key: roles[key] for key in ("node.id", "controller.quorum.voters", "listeners")}
            node.settings = quorum | SETTINGS | (settings or {})

    @property
    def port(self):
        return self.nodes[0].port

    @property
    def topics(self):
        return self.nodes[0].topics

    @property
    def flushes_before_ack(self):
        return self.node_class.flushes_before_ack

    @property
    def bootstrap(self):
        return ",".join(node.bootstrap for node in self.nodes)

    def __enter__(self):
        with contextlib.ExitStack() as on_failure:
            on_failure.push(self)
            for node in self.nodes:
                node.start()
            on_failure.pop_all()
        return self

    def __exit__(self, *_):
        for node in self.nodes:
            node.kill()
        for node in self.nodes:
            node.remove_data()

    def wait(self, timeout=90):
        """Waits until every node lists all nodes in its metadata."""
        for node in self.nodes:
            node.wait(timeout)
            node.wait_until_serving(timeout, 0.05, min_brokers=SIZE)
        return self

    def create_topic(self, topic, partitions=6, **configs):
        self.nodes[0].create_topic(topic, partitions, replicas=SIZE, **configs)

    def create_topic_led_by(self, leader, topic, partitions):
        """Creates a topic with `leader` as the preferred leader of every partition."""
        ids = [node.settings["node.id"] for node in sorted(self.nodes, key=lambda node: node is not leader)]
        with Connection(self.port) as connection:
            connection.create_topic(topic, -1, -1, {}, [ids] * partitions)

    def elections(self):
        """Returns {epoch: node} for every controller election in the nodes' logs."""
        return {int(epoch): node for node in self.nodes for epoch in search_log(node, self.election_pattern)}

    def controller(self):
        """Returns the node that won the last election."""
        return max(self.elections().items())[1]

    def fencings(self, node):
        """Counts the fencings in `node`'s log. The node must not have restarted, or it would log them again."""
        return len(search_log(node, self.fencing_pattern))

    def set_flushing(self, is_flushing):
        self.nodes[0].set_flushing(is_flushing)

    def delete_topics(self):
        topics = self.topics
        self.nodes[0].delete_topics()
        for node in self.nodes[1:]:
            node.wait_for_deletion(topics)

    def cpu(self):
        return sum(node.cpu() for node in self.nodes)

    def rss(self):
        return tuple(map(sum, zip(*(node.rss() for node in self.nodes), strict=False)))

    def read_from_disk(self):
        return sum(node.read_from_disk() for node in self.nodes)

    def segments(self, topic):
        return [path for node in self.nodes for path in node.segments(topic)]

    def log_bytes(self, topic):
        """Returns the size of the topic on the node that has the most of it."""
        return max(node.log_bytes(topic) for node in self.nodes)

    @classmethod
    def prepare(cls):
        cls.node_class.prepare()


def search_log(node, pattern):
    return re.findall(pattern, node.log())


class Ottla(Cluster):
    name = "ottla-3"
    node_class = brokers.Ottla
    election_pattern = r"ctrl\.elected .* epoch=(\d+)"
    fencing_pattern = r"broker\.fenced "


class Kafka(Cluster):
    name = "kafka-3"
    node_class = brokers.Kafka
    election_pattern = r"Becoming the active controller at epoch (\d+)"
    fencing_pattern = r"Replayed BrokerRegistrationChangeRecord .* fenced=1,"


KINDS = {"ottla": Ottla, "kafka": Kafka}
