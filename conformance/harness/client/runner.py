"""Starts three nodes, runs the `client` test binary on them, and executes the commands that its tests send."""

import collections
import socketserver
import subprocess
import threading

from .. import brokers, topics
from ..brokers import ENVIRONMENT
from ..cluster.driver import Driver
from ..cluster.network import Network
from ..cluster.nodes import Cluster, ClusterFailure
from ..paths import ROOT, HarnessError, run

# Without --workspace, Cargo would resolve a different set of features and build everything again.
CARGO_TEST = ["cargo", "test", "--workspace", "--test", "client", "--"]
QUICK_SETTINGS = ROOT / "crates/apps/ottla/tests/client/quick.properties"
SETTINGS = {
    # Restore Kafka's defaults, which cluster/nodes.py overrides for fault injection.
    "min.insync.replicas": 1,
    "auto.create.topics.enable": "true",
    "group.consumer.session.timeout.ms": 45000,
    "replica.lag.time.max.ms": 30000,
    "replica.socket.timeout.ms": 30000,
    "default.replication.factor": 3,
    # The tests elect preferred leaders themselves.
    "auto.leader.rebalance.enable": "false",
    # Lets a test create a hanging transaction with an old Produce version.
    "transaction.partition.verification.enable": "false",
}
CLUSTER_USES = {
    ("external",): "used the {kind} cluster",
    ("external", "own"): "used the {kind} cluster and their own Ottla nodes",
    ("own",): "used only their own Ottla nodes",
    (): "used no cluster",
}


def list_tests(pattern):
    """Builds the test binary if necessary, and returns the names of the tests that contain `pattern`."""
    rows = run(*CARGO_TEST, "--list", pattern, cwd=ROOT).splitlines()
    names = [row.removesuffix(": test") for row in rows if row.endswith(": test")]
    if not names:
        raise HarnessError(f"no test matches {pattern}; see `{' '.join(CARGO_TEST)} --list`")
    return names


class ControlHandler(socketserver.StreamRequestHandler):
    """Reads and executes one command, then responds with `ok` or with the reason why it failed."""

    def handle(self):
        try:
            self.server.execute(self.rfile.readline().decode().split())
            response = "ok"
        except Exception as error:
            response = f"{type(error).__name__}: {error}"
        self.wfile.write(f"{response}\n".encode())


class Runner(Driver):
    def __init__(self, directory, kind):
        quick = dict(row.split("=", 1) for row in QUICK_SETTINGS.read_text().splitlines() if not row.startswith("#"))
        super().__init__(directory, Cluster(directory, [], [kind] * 3, Network(), SETTINGS | quick))
        self.kind = kind
        self.uses = collections.defaultdict(set)  # test name -> "external", "own" or both
        self.has_elr = False

    def start_cluster(self):
        for node in self.cluster.nodes:
            self.start_node(node)
        self.wait(self.cluster.check_in_sync, "during startup")
        self.has_elr = self.kind == "kafka"
        self.log(f"started {', '.join(map(str, self.cluster.nodes))}")

    def ottla_command(self, *args):
        return [str(part) for part in (brokers.ottla_binary(), *args, "--bootstrap", self.cluster.bootstrap)]

    def ottla(self, *args):
        """Runs an `ottla` command on the cluster, and returns the completed process."""
        return subprocess.run(
            self.ottla_command(*args), stdin=subprocess.DEVNULL, capture_output=True, text=True, env=ENVIRONMENT
        )

    def run_tests(self, names, *flags):
        """Runs Rust tests on the cluster, and returns their exit status."""
        server = socketserver.TCPServer(("127.0.0.1", 0), ControlHandler)
        server.execute = self.execute
        threading.Thread(target=server.serve_forever, daemon=True).start()
        environment = ENVIRONMENT | {
            "OTTLA_TEST_BOOTSTRAP": self.cluster.bootstrap,
            "OTTLA_TEST_CONTROL": f"127.0.0.1:{server.server_address[1]}",
        }
        status = subprocess.call([*CARGO_TEST, "--exact", *flags, *names], cwd=ROOT, env=environment)
        server.shutdown()
        server.server_close()
        self.print_uses(names)
        for node in self.cluster.nodes:
            node.check()
        return status

    def print_uses(self, tests):
        for uses, text in CLUSTER_USES.items():
            if names := [name for name in tests if self.uses[name] == set(uses)]:
                print(f"{len(names)} tests {text.format(kind=self.kind)}:", *names, sep="\n  ", flush=True)

    def execute(self, words):
        """Executes a command from crates/apps/ottla/tests/client/harness.rs."""
        nodes = {str(node.number): node for node in self.cluster.nodes}
        match words:
            case ["uses", cluster, test]:
                self.uses[test].add(cluster)
            case ["kill", number]:
                nodes[number].kill()
            case ["start", number]:
                self.restart([nodes[number]])
            case ["reset"]:
                self.reset()
                self.set_elr(True)
            case ["erase"]:
                self.erase()
                # Turn off eligible leader replicas. With that feature on, an offline partition has an empty ISR, so
                # Kafka rejects a request to cancel the partition's reassignment.
                self.set_elr(False)
            case _:
                raise ClusterFailure(f"unknown command {' '.join(words)}")

    def restart(self, nodes):
        for node in nodes:
            node.start()
        self.wait(self.cluster.check_in_sync, "after a restart")

    def topic_names(self, node):
        return {name.rpartition("-")[0] for name in topics.metadata(node.host, node.port)[1]}

    def reset(self):
        """Starts the nodes that are down, deletes all topics but the internal ones, and elects preferred leaders."""

        def user_topics():
            names = {name for node in self.cluster.nodes for name in self.topic_names(node)}
            return sorted(name for name in names if not name.startswith("__"))

        def elect():
            if pending := self.cluster.check_balanced():
                self.ottla("partition", "elect")
            return pending

        self.restart([node for node in self.cluster.nodes if not node.is_up])
        for name in user_topics():
            topics.delete(self.cluster.nodes[0], name)
        self.wait(user_topics, "while deleting topics")
        self.wait(elect, "while electing preferred leaders")

    def erase(self):
        """Like `reset`, but if there are internal topics, starts again with empty disks."""
        if not any(name.startswith("__") for n in self.cluster.nodes if n.is_up for name in self.topic_names(n)):
            self.reset()
            return
        self.cluster.kill_all()
        for node in self.cluster.nodes:
            node.lose_disk()
        self.start_cluster()

    def set_elr(self, is_enabled):
        """Turns Apache Kafka's eligible leader replicas (KIP-966) on or off."""
        if self.kind == "kafka" and is_enabled != self.has_elr:
            feature = f"eligible.leader.replicas.version={int(is_enabled)}"
            self.tool("kafka-features", "upgrade" if is_enabled else "downgrade", "--feature", feature)
            self.has_elr = is_enabled
