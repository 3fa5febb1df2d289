"""Configures and runs a cluster: three brokers with dedicated controllers, or three combined nodes."""

import shutil
import socket
import struct

from .. import brokers, topics

FIRST_CONTROLLER = 7  # node ID of the first dedicated controller
# These settings detect failures quickly, and keep threads and buffers small because all nodes share one machine.
SETTINGS = {
    "min.insync.replicas": 2,
    "auto.create.topics.enable": "false",
    "offsets.topic.num.partitions": 3,
    "offsets.topic.replication.factor": 3,
    "group.initial.rebalance.delay.ms": 100,
    "group.consumer.heartbeat.interval.ms": 1000,
    "group.consumer.min.heartbeat.interval.ms": 1000,
    "group.consumer.session.timeout.ms": 6000,
    "group.consumer.min.session.timeout.ms": 6000,
    "broker.heartbeat.interval.ms": 500,
    "broker.session.timeout.ms": 4000,
    "replica.lag.time.max.ms": 3000,
    "log.cleaner.backoff.ms": 1000,
    "log.cleaner.dedupe.buffer.size": 4 << 20,
    "num.network.threads": 2,
    "num.io.threads": 2,
}
# For Ottla-only clusters. An isolated or paused node is detected after about a second.
SHORT_TIMEOUTS = {
    "broker.heartbeat.interval.ms": 200,
    "broker.session.timeout.ms": 1000,
    "replica.lag.time.max.ms": 1000,
    "replica.socket.timeout.ms": 1500,
    "controller.quorum.fetch.timeout.ms": 1000,
    "controller.quorum.election.timeout.ms": 300,
    "controller.quorum.request.timeout.ms": 1000,
}
CONTROLLER_SETTINGS = {
    # Restore preferred leaders quickly, so that every broker leads a partition when a fault hits it.
    "leader.imbalance.check.interval.seconds": 1,
    "ottla.crash.backoff.ms": 0,
    # Snapshot and trim the metadata log often, so that a node with an empty disk has to fetch a snapshot.
    "metadata.log.max.record.bytes.between.snapshots": 4000,
    "internal.metadata.log.segment.bytes": 4000,
    "metadata.max.retention.bytes": 8000,
}


class ClusterFailure(Exception):
    """The cluster misbehaved or did not recover in time."""


class Node(brokers.Node):
    """A node that reads a properties file, and runs at its own address in `network`."""

    def __init__(self, directory, kind, number, network):
        super().__init__(directory / f"{kind}-{number}", kind, number)
        self.network, self.host = network, network.host(number)
        self.binary = None  # replaces the Ottla binary under test
        self.flags = []  # further arguments of `ottla start`
        self.is_up = False

    def command(self):
        if self.kind == "ottla":
            binary = self.binary or brokers.ottla_binary()
            flags = ["--config", self.config, "--http-port", self.http_port, *self.flags]
            command = [binary, "start", *map(str, flags)]
        else:
            command = [*brokers.jvm_command("kafka.Kafka", heap="320m", level="INFO"), self.config]
        return self.network.wrap_command(self.number, command)

    def lose_disk(self):
        shutil.rmtree(self.data)

    def metadata_start_offset(self):
        """Returns the start offset of the node's metadata log."""
        return min((int(path.stem) for path in (self.data / "__cluster_metadata-0").glob("*.log")), default=0)

    def start(self):
        super().start()
        self.is_up = True

    def kill(self):
        self.is_up = False
        super().kill()

    def stop(self):
        self.is_up = False
        super().stop()

    def on_stop_timeout(self):
        raise ClusterFailure(f"{self} is still running {self.stop_timeout} s after SIGTERM") from None

    def check(self):
        if self.is_up and self.process.poll() is not None:
            raise ClusterFailure(
                f"{self} exited unexpectedly with status {self.process.returncode}; log tail:\n{self.log()[-2000:]}"
            )

    def last_warning(self):
        rows = [row for row in self.log().splitlines() if " WARN " in row or " ERROR " in row or " panicked " in row]
        return rows[-1][:300] if rows else "none"


class Cluster:
    """The nodes under test. If `controllers` is empty, every broker is also a controller.

    `overrides` holds properties that take precedence over all other settings on every node.
    """

    node_class = Node
    tool_options = ()  # for Kafka's tools, in addition to the bootstrap address

    def __init__(self, directory, controllers, broker_kinds, network, overrides=()):
        self.network = network
        self.overrides = dict(overrides)
        self.brokers = [self.node_class(directory, kind, i + 1, network) for i, kind in enumerate(broker_kinds)]
        self.controllers = [
            self.node_class(directory, kind, FIRST_CONTROLLER + i, network) for i, kind in enumerate(controllers)
        ] or self.brokers
        self.nodes = self.brokers if self.controllers is self.brokers else [*self.controllers, *self.brokers]
        self.uses_short_timeouts = {node.kind for node in self.nodes} == {"ottla"}
        self.id = brokers.new_cluster_id()
        for node in self.nodes:
            self.configure(node)

    @property
    def bootstrap(self):
        return ",".join(node.bootstrap for node in self.brokers)

    def configure(self, node):
        values = node.role_properties(self.brokers, self.controllers) | self.listener_settings(node) | SETTINGS
        if self.uses_short_timeouts:
            values |= SHORT_TIMEOUTS
        if node in self.controllers:
            values |= CONTROLLER_SETTINGS
        values |= self.overrides
        if node.kind == "ottla":
            values["ottla.cluster.id"] = self.id
        node.configure(values)

    def listener_settings(self, node):
        """Returns the properties that replace the plaintext listeners."""
        return {}

    def load_environment(self, client):
        """Returns additional environment variables for a load client."""
        return {}

    def ping_controller(self, node):
        socket.create_connection((node.host, node.controller_port), timeout=5).close()

    def metadata(self, node):
        return topics.metadata(node.host, node.port)

    def check_balanced(self):
        """Like `check_in_sync`, but also requires the preferred replicas to lead."""
        return self.check_in_sync(lambda leader, replicas: leader == replicas[0])

    def check_in_sync(self, may_lead=lambda leader, replicas: leader in replicas):
        """Returns None if all nodes respond and every partition has a leader and a full ISR, otherwise the problem."""
        for node in self.controllers:
            try:
                self.ping_controller(node)
            except OSError as error:
                return f"{node} does not respond: {error}"
        for node in self.brokers:
            try:
                broker_ids, partitions = self.metadata(node)
            except (OSError, struct.error) as error:
                return f"{node} does not respond: {error}"
            if unknown := [str(other) for other in self.brokers if other.number not in broker_ids]:
                return f"{node} does not list {', '.join(unknown)}"
            for name, (leader, replicas, isr) in sorted(partitions.items()):
                if set(isr) != set(replicas) or not may_lead(leader, replicas):
                    return f"{node} reports {name} with replicas {replicas}, ISR {isr}, leader {leader}"
        return None

    def kill_all(self):
        for node in self.nodes:
            node.kill()
