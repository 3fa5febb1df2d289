"""The monitored nodes: a cluster with a producer and consumers, and a separate node that runs with `--secure`."""

import subprocess

from .. import brokers
from ..cluster import nodes
from ..cluster.network import Network
from ..paths import free_port, run, spawn, wait_until
from .prometheus import HTTP

TOPIC, GROUP, SHARE_GROUP = "orders", "billing", "packers"
SETTINGS = {
    "controller.quorum.election.timeout.ms": 500,
    "ottla.group.lag.interval.ms": 1000,
    "ottla.registry.listener": "127.0.0.1:0",
}


class IgnoringFileSizeSignal(Network):
    """Starts nodes with SIGXFSZ ignored, so that a write beyond the file size limit fails instead of killing them."""

    def wrap_command(self, _number, command):
        return ["sh", "-c", "trap '' XFSZ; exec \"$@\"", "sh", *command]


class MonitoredCluster(nodes.Cluster):
    """Three combined nodes. Each has a fixed HTTP port, and a second log directory that can fail on its own."""

    def __init__(self, directory):
        super().__init__(directory, [], ["ottla"] * 3, IgnoringFileSizeSignal(), SETTINGS)
        self.dir, self.clients = directory, {}
        # Avoid the short timeouts: on a busy machine, a healthy node could be fenced and trigger an alert.
        self.uses_short_timeouts = False
        for node in self.nodes:
            node.http_port = free_port()
            self.overrides["log.dirs"] = f"{node.data},{second_log_dir(node)}"
            self.configure(node)

    def start(self):
        for node in self.nodes:
            node.start()
        self.await_recovery()
        # Set `flush.messages`, so that the dashboard's flush latency panel has data.
        self.ottla("topic", "create", TOPIC, "-p", 6, "-r", 3, "--set", "flush.messages=100")
        self.start_load()

    def await_recovery(self):
        def problem():
            for node in self.nodes:
                node.check()
            return self.check_balanced()

        wait_until(lambda: not problem(), problem)

    def start_load(self):
        """Starts the clients that are not running. A client may give up during an outage."""
        commands = {
            "producer": ["bench", "produce", TOPIC, "--rate", 50, "--size", "1KiB"],
            # Commit often, so that several commits fall within each of the alert rules' shortened range windows.
            "consumer": ["consume", TOPIC, "--group", GROUP, "--format", "", "-X", "auto.commit.interval.ms=500"],
            "worker": ["consume", TOPIC, "--share-group", SHARE_GROUP, "--format", ""],
        }
        for name, args in commands.items():
            if name not in self.clients or self.clients[name].poll() is not None:
                self.clients[name] = spawn(self.command(*args), self.dir / f"{name}.log", brokers.ENVIRONMENT)

    def command(self, *args):
        return [str(part) for part in (brokers.ottla_binary(), *args, "--bootstrap", self.bootstrap)]

    def ottla(self, *args):
        return run(*self.command(*args), env=brokers.ENVIRONMENT, stdin=subprocess.DEVNULL)

    def kill_all(self):
        for client in self.clients.values():
            client.kill()
            client.wait()
        super().kill_all()


class SecureNode(brokers.Node):
    """A node with TLS, logins and ACLs, and a user for Prometheus that is set up as in docs/operate/monitoring.md."""

    def __init__(self, directory):
        super().__init__(directory / "secure", "ottla")
        self.http_port, self.security_dir = free_port(), self.data / "security"
        # `--secure` saves the admin's profile and selects it. Keep that apart from the user's own profiles.
        self.environment = self.environment | {"XDG_CONFIG_HOME": str(self.dir)}

    def command(self):
        store = self.dir / "store"
        store.mkdir(parents=True, exist_ok=True)
        properties = {"ottla.remote.storage.url": store.as_uri()}
        return self.ottla_command(brokers.ottla_binary(), properties, "--secure", "--no-registry")

    def start(self):
        super().start()
        self.wait_for(self.ready_file.exists, "is not ready")
        ottla, environment = brokers.ottla_binary(), self.environment
        password = self.security_dir / "password"
        password.write_text(brokers.new_cluster_id())
        run(ottla, "user", "create", "prometheus", "--password-stdin", input=password.read_text(), env=environment)
        run(ottla, "acl", "add", "--principal", "prometheus", "--cluster", "--operation", "describe", env=environment)
        # The metrics of uploads exist only for tiered partitions.
        run(ottla, "topic", "create", "tiered", "--set", "remote.storage.enable=true", env=environment)


def scrape(node):
    with HTTP.open(f"http://{node.host}:{node.http_port}/metrics", timeout=30) as response:
        return response.read().decode()


def second_log_dir(node):
    return node.dir / "data-2"
