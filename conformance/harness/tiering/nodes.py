"""Clusters whose Ottla nodes start as an operator starts them after a restore, and the commands that inspect them."""

import json
import subprocess
import urllib.request

from .. import brokers, health
from ..cluster import nodes
from ..cluster.network import Network
from ..cluster.nodes import ClusterFailure
from ..paths import free_port, wait_until

# The nodes share the machine with the store and the load, so failure detection is slower than in other tests.
SETTINGS = {
    "broker.session.timeout.ms": 6000,
    "replica.lag.time.max.ms": 6000,
    "leader.imbalance.check.interval.seconds": 1,
    "ottla.crash.backoff.ms": 0,
    "transaction.state.log.num.partitions": 3,
}
SEGMENTS = {"segment.bytes": 1 << 20, "retention.ms": -1}
TIERED = SEGMENTS | {"remote.storage.enable": "true", "local.retention.bytes": 1}


def ottla(*args, statuses=(0,), stdin=""):
    """Runs a command of Ottla, checks its exit status, and returns the process."""
    command = [str(part) for part in (brokers.ottla_binary(), *args)]
    process = subprocess.run(command, input=stdin, capture_output=True, text=True, env=brokers.ENVIRONMENT)
    output = (process.stdout + process.stderr)[-3000:]
    assert process.returncode in statuses, f"`{' '.join(command)}` exited with status {process.returncode}:\n{output}"
    return process


class Node(nodes.Node):
    def __init__(self, *args):
        super().__init__(*args)
        self.http_port, self.registry_port, self.sasl_port = free_port(), free_port(), free_port()

    def command(self):
        flags = ["--registry-port", str(self.registry_port)] if self.kind == "ottla" else []
        return [*super().command(), *flags]

    def metric(self, name):
        """Returns the sum of the samples that start with `name`, or None if there are none."""
        with urllib.request.urlopen(f"http://{self.host}:{self.http_port}/metrics", timeout=30) as page:
            samples = [float(line.split()[-1]) for line in page.read().decode().splitlines() if line.startswith(name)]
        return sum(samples) if samples else None

    def local_start_offset(self, partition):
        return min((int(path.stem) for path in (self.data / partition).glob("*.log")), default=0)


class Cluster(nodes.Cluster):
    """Node 1 starts as the only controller, and the other nodes join it. Leaving the context kills all nodes."""

    node_class = Node

    def __init__(self, directory, kinds, settings):
        super().__init__(directory, [], kinds, Network(), SETTINGS | settings)
        self.controllers = self.nodes[:1]
        first, *others = self.nodes
        if first.kind == "ottla":
            first.flags = ["--controller-port", first.controller_port]
        for node in others:
            voter = ["--controller-port", node.controller_port] if first.kind == "ottla" else []
            node.flags = ["--join", first.bootstrap, *voter]

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.kill_all()

    def configure(self, node):
        if node.kind == "kafka":
            node.configure_single_kafka(nodes.SETTINGS | self.overrides)
            return
        listeners = node.listeners()
        if "sasl.enabled.mechanisms" in self.overrides:
            listeners += f",SASL_PLAINTEXT://{node.host}:{node.sasl_port}"
        own = {"node.id": node.number, "listeners": listeners, "log.dirs": node.data}
        node.configure(nodes.SETTINGS | self.overrides | own)

    def start(self):
        for node in self.nodes:
            node.start()
            node.wait_until_serving(brokers.START_TIMEOUT, 0.2)
        self.wait(self.check_in_sync)
        return self

    def wait(self, check, seconds=120):
        """Polls until `check()` returns no problem. Fails at once if a node exits."""
        problem = None

        def holds():
            nonlocal problem
            for node in self.nodes:
                node.check()
            return not (problem := check())

        wait_until(holds, lambda: problem, seconds, 0.3, ClusterFailure)

    def run(self, *args, **options):
        """Runs a client command, and returns the items of its output."""
        output = ottla(*args, "--bootstrap", self.bootstrap, "--output", "json", **options).stdout
        return json.loads(output)["items"]

    def create_topic(self, name, partitions, replicas, configs):
        settings = [f"--set={key}={value}" for key, value in configs.items()]
        self.run("topic", "create", name, "-p", partitions, "-r", replicas, *settings)

    def problems(self):
        """Returns {kind: its problems as text} from the health check."""
        output = ottla("cluster", "health", "--bootstrap", self.bootstrap, "--output", "json", statuses=(0, 10)).stdout
        by_kind = {}
        for problem in health.problems(output):
            by_kind.setdefault(problem["kind"], []).append(problem | {"effects": []})
        return {kind: json.dumps(problems) for kind, problems in by_kind.items()}

    def await_tiering(self, node, partition, offset):
        """Waits until the node has deleted its local copy of the record at `offset`."""
        problem = f"{node} still has offset {offset} of {partition} on its disk"
        self.wait(lambda: node.local_start_offset(partition) <= offset and problem)
