"""A cluster that starts with one release of Apache Kafka, and whose nodes run the guide's commands."""

from .. import brokers, install
from ..cluster import nodes
from ..cluster.network import Network
from ..paths import run
from .guide import Shell

START_KAFKA = "kafka-server-start.sh server.properties"


class Node(nodes.Node):
    """A node that runs `line` in its directory, which holds its `server.properties`."""

    line = START_KAFKA

    def command(self):
        return Shell.server_command(self.line, self.dir)

    def switch_to(self, line):
        self.line, self.kind = line, "ottla" if line.startswith("ottla") else "kafka"
        self.start()

    def __str__(self):
        return f"node {self.number}"


class Cluster(nodes.Cluster):
    """`controller_count` dedicated controllers, or combined nodes if that is 0."""

    node_class = Node

    def __init__(self, directory, release, broker_count, controller_count, has_dynamic_voters, settings):
        self.has_dynamic_voters, self.classpath = has_dynamic_voters, install.kafka_release(release)
        super().__init__(directory, ["kafka"] * controller_count, ["kafka"] * broker_count, Network(), settings)
        self.controllers, self.nodes = list(self.controllers), list(self.nodes)
        self.directory_ids = {node: brokers.new_cluster_id() for node in self.controllers}
        self.shell = Shell(directory, self.bootstrap)
        self.shell.add_program("kafka-server-start.sh", self.jvm_command("kafka.Kafka", "320m", "INFO"))
        self.shell.add_program("kafka-cluster.sh", self.jvm_command("org.apache.kafka.tools.ClusterTool"))
        for node in self.nodes:
            node.environment = self.shell.environment

    def jvm_command(self, main, heap="256m", level="WARN"):
        return brokers.jvm_command(main, heap, level, self.classpath)

    def configure(self, node):
        super().configure(node)
        if self.has_dynamic_voters:
            voters = node.properties.pop("controller.quorum.voters").split(",")
            addresses = ",".join(voter.partition("@")[2] for voter in voters)
            node.configure(node.properties | {"controller.quorum.bootstrap.servers": addresses})

    def format(self, node):
        voters = [f"{it.number}@{it.host}:{it.controller_port}:{id_}" for it, id_ in self.directory_ids.items()]
        initial = ["--initial-controllers", ",".join(voters)] if self.has_dynamic_voters else []
        options = ["-t", self.id, "-c", node.config, *(initial if node in self.controllers else [])]
        run(*self.jvm_command("kafka.tools.StorageTool"), "format", *options)

    def add_broker(self, directory):
        """Returns a new node whose properties have only what the guide asks for."""
        node = Node(directory, "ottla", len(self.brokers) + 1, Network())
        node.environment = self.shell.environment
        own = {"node.id": node.number, "listeners": node.listeners(), "log.dirs": node.data}
        node.configure(nodes.SETTINGS | self.overrides | own)
        self.brokers.append(node)
        self.nodes.append(node)
        return node
