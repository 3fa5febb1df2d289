"""The cluster of a drill."""

import subprocess

from .. import brokers
from ..cluster import nodes
from ..cluster.network import Network
from ..paths import free_port, run, wait_until

SETTINGS = {
    "controller.quorum.election.timeout.ms": 500,
    "ottla.group.lag.interval.ms": 1000,
    "ottla.registry.listener": "127.0.0.1:0",
    "transaction.state.log.num.partitions": 1,
}


class DrillCluster(nodes.Cluster):
    """Brokers that are also controllers, unless there are dedicated ones. Each has a fixed HTTP port."""

    def __init__(self, directory, size=1, settings=(), controllers=0, network=None):
        self.replication_factor = min(size, 3)
        replication = {
            "default.replication.factor": self.replication_factor,
            "offsets.topic.replication.factor": self.replication_factor,
            "min.insync.replicas": 2 if size >= 3 else 1,
        }
        overrides = SETTINGS | replication | dict(settings)
        super().__init__(directory, ["ottla"] * controllers, ["ottla"] * size, network or Network(), overrides)

        # What the commands, the console and the drill's own clients need to log in.
        self.environment = brokers.ENVIRONMENT | {"XDG_CONFIG_HOME": str(directory)}
        self.flags, self.http_headers, self.client_properties = [], {}, {}
        # With the short timeouts, a busy machine would cause problems of its own.
        self.uses_short_timeouts = False
        for node in self.nodes:
            node.http_port = free_port()
            self.configure(node)

    def start(self):
        for node in self.nodes:
            node.start()
        wait_until(lambda: not self.check_balanced(), self.check_balanced)

    def command(self, *args):
        return [str(word) for word in (brokers.ottla_binary(), *args, "--bootstrap", self.bootstrap, *self.flags)]

    def ottla(self, *args):
        """Runs a command that must succeed, and returns its output."""
        return run(*self.command(*args), env=self.environment, stdin=subprocess.DEVNULL, timeout=120)
