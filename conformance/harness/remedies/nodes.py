"""The cluster of a drill."""

import base64
import json
import subprocess

from .. import brokers
from ..cluster import nodes
from ..cluster.network import Network
from ..monitoring.prometheus import HTTP
from ..paths import free_port, run, wait_until

SETTINGS = {
    "controller.quorum.election.timeout.ms": 500,
    # A drill checks the remedy, which self-healing would otherwise apply first.
    "ottla.balancer.mode": "recommend",
    "ottla.group.lag.interval.ms": 1000,
    "ottla.registry.listener": "127.0.0.1:0",
    "transaction.state.log.num.partitions": 1,
}


class JoiningNode(nodes.Node):
    """A broker that is started with --join, and without a properties file."""

    def __init__(self, cluster, is_voter):
        super().__init__(cluster.dir, "ottla", len(cluster.brokers) + 1, cluster.network)
        self.http_port = free_port()
        self.flags = ["--no-registry", "--join", cluster.bootstrap]
        if is_voter:
            self.flags += ["--controller-port", str(self.controller_port)]

    def command(self):
        return self.ottla_command(brokers.ottla_binary(), {"node.id": self.number}, *self.flags)


class DrillCluster(nodes.Cluster):
    """Brokers that are also controllers, unless there are dedicated ones. Each has a fixed HTTP port."""

    def __init__(self, directory, size=1, settings=(), controllers=0, network=None):
        self.dir = directory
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
        self.http_tls = None  # an ssl.SSLContext
        # With the short timeouts, a busy machine would cause problems of its own.
        self.uses_short_timeouts = False
        for node in self.nodes:
            node.http_port = free_port()
            self.configure(node)

    def log_in_to_console(self, user, password):
        self.http_headers = {"Authorization": "Basic " + base64.b64encode(f"{user}:{password}".encode()).decode()}

    def listener_settings(self, node):
        return {"ottla.http.listener": f"{node.host}:{node.http_port}"}

    def fix_registry_port(self):
        """Gives the first broker's schema registry a fixed port, and returns its URL. Call this before `start`."""
        node, address = self.brokers[0], f"127.0.0.1:{free_port()}"
        node.configure(node.properties | {"ottla.registry.listener": address})
        return f"http://{address}"

    def start(self):
        for node in self.nodes:
            node.start()
        self.await_state(self.check_balanced)

    def await_state(self, find_problem):
        """Waits until `find_problem` returns None. Fails at once if a node exits."""

        def is_reached():
            for node in self.nodes:
                node.check()
            return not find_problem()

        wait_until(is_reached, find_problem)

    def make_dynamic(self):
        """Upgrades the quorum to kraft.version 1, once its leader has heard from every voter."""
        upgrade = self.command("cluster", "features", "upgrade", "kraft.version=1", "--yes")
        wait_until(lambda: subprocess.run(upgrade, env=self.environment).returncode == 0, "the quorum stays static")

    def restart(self, node, settings=()):
        """Restarts a node with `settings` added to its properties, and waits until it has caught up."""
        node.stop()
        node.configure(node.properties | dict(settings))
        node.start()
        self.await_state(self.check_in_sync)

    def join(self, is_voter=False):
        """Adds a broker with --join, and waits until it is ready."""
        node = JoiningNode(self, is_voter)
        # These lists may be the same object as `controllers`.
        self.nodes, self.brokers = [*self.nodes, node], [*self.brokers, node]
        node.start()
        node.wait_for(node.ready_file.exists, "has not joined")

    def command(self, *args, bootstrap=None):
        words = brokers.ottla_binary(), *args, "--bootstrap", bootstrap or self.bootstrap, *self.flags
        return [str(word) for word in words]

    def ottla(self, *args):
        """Runs a command that must succeed, and returns its output."""
        return run(*self.command(*args), env=self.environment, stdin=subprocess.DEVNULL, timeout=120)

    def health(self):
        """Returns the output of the health check, even if it fails."""
        command = self.command("cluster", "health", "--output", "json")
        return subprocess.run(command, env=self.environment, stdout=subprocess.PIPE, timeout=120).stdout

    def describe(self, noun, name):
        """Returns the description of a topic or a group."""
        return json.loads(self.ottla(noun, "describe", name, "--output", "json", "--quiet"))["items"][0]

    def committed_offsets(self, group):
        """Returns {TOPIC-PARTITION: offset}."""
        partitions = self.describe("group", group)["partitions"]
        return {f"{row['topic']}-{row['partition']}": row["committed_offset"] or 0 for row in partitions}

    def metrics(self, node):
        """Returns the value of each series, by its name and labels."""
        with HTTP.open(f"http://{node.host}:{node.http_port}/metrics", timeout=30) as page:
            lines = page.read().decode().splitlines()
        series = (line.rsplit(" ", 1) for line in lines if line and not line.startswith("#"))
        return {name: float(value) for name, value in series}
