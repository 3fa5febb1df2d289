"""Runs a cluster of Ottla nodes in place of a single broker."""

import itertools
import threading

from . import brokers, topics
from .cluster.network import Network
from .cluster.nodes import Node
from .paths import wait_until

MARKER_TOPIC = "conformance-marker"
# The coordinators' topics, each with the config that sets its partition count.
COORDINATOR_TOPICS = {
    "__consumer_offsets": "offsets.topic.num.partitions",
    "__transaction_state": "transaction.state.log.num.partitions",
}


class ReplicatedBroker:
    """A cluster of combined broker/controller nodes with the interface of `brokers.Broker`.

    `topics.create` puts a replica on every node. The cases connect to node 1, which is restarted once before they run.
    Another node is then the active controller, so admin requests are forwarded.

    The `wire/*` cases do not look up coordinators, so node 1 is made the coordinator of all groups and transactions. It
    keeps that role until the cluster is killed.
    """

    name = "ottla"

    def __init__(self, run_dir, count):
        self.dir = run_dir / self.name
        self.nodes = [Node(self.dir, self.name, number, Network()) for number in range(1, count + 1)]
        self.ports = [node.port for node in self.nodes]
        self.port, self.data = self.nodes[0].port, self.nodes[0].data
        self.bootstrap = self.nodes[0].bootstrap
        self.markers, self.marker_lock = itertools.count(1 << 40), threading.Lock()
        self.is_new = True
        shared = {
            **brokers.SETTINGS,
            "ottla.cluster.id": brokers.new_cluster_id(),
            # The harness places every replica itself.
            "ottla.balancer.mode": "off",
        }
        for node in self.nodes:
            node.configure(shared | node.role_properties(self.nodes, self.nodes))

    def start(self):
        self.start_nodes(self.nodes)
        if self.is_new and len(self.nodes) > 1:
            # The quorum formed with all voters running. Now kill node 1, so that another node becomes the controller.
            self.nodes[0].kill()
            wait_until(self.is_node_1_fenced, "node 1 is not fenced")
            self.start_nodes(self.nodes[:1])
        wait_until(self.is_in_sync, "some replicas are not in sync")
        if self.is_new:
            self.is_new = False
            topics.create(self, MARKER_TOPIC, 1, {})
            for topic, count_config in COORDINATOR_TOPICS.items():
                count = int(brokers.SETTINGS[count_config])
                topics.create(self, topic, count, {"cleanup.policy": "compact"}, led_by_node_1=True)

    def start_nodes(self, nodes):
        for node in nodes:
            node.start()
        for node in nodes:
            node.wait_until_serving()

    def is_node_1_fenced(self):
        views = [topics.metadata("127.0.0.1", port) for port in self.ports[1:]]
        return all(len(broker_ids) == len(self.nodes) - 1 for broker_ids, _ in views)

    def is_in_sync(self):
        views = [topics.metadata("127.0.0.1", port) for port in self.ports]
        return all(
            len(broker_ids) == len(self.nodes)
            and all(leader > 0 and set(isr) == set(replicas) for leader, replicas, isr in partitions.values())
            for broker_ids, partitions in views
        )

    def await_metadata(self):
        """Sets a marker config and waits until every node has it. Nodes apply the metadata log in order."""
        with self.marker_lock:
            value = next(self.markers)
            wait_until(
                lambda: topics.set_marker(self.port, MARKER_TOPIC, value), lambda: "the controller rejects the marker"
            )
        for port in self.ports:
            wait_until(
                lambda port=port: topics.get_marker(port, MARKER_TOPIC) >= value,
                lambda port=port: f"the node on port {port} has not applied the marker",
            )

    def kill(self):
        for node in self.nodes:
            node.kill()

    stop = kill
