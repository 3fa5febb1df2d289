"""A Kafka Connect worker in distributed mode, with one exactly-once file source (KIP-618) for each stream."""

import json
import urllib.error
import urllib.request

from .. import brokers
from ..cluster.nodes import ClusterFailure
from ..paths import free_port, write_properties
from . import output
from .application import Application, install_profile

WORKER_SETTINGS = {
    "group.id": "connect",
    "exactly.once.source.support": "enabled",
    "key.converter": "org.apache.kafka.connect.storage.StringConverter",
    "value.converter": "org.apache.kafka.connect.storage.StringConverter",
    "config.storage.topic": "connect-configs",
    "offset.storage.topic": "connect-offsets",
    "offset.storage.partitions": 3,
    "status.storage.topic": "connect-status",
    "status.storage.partitions": 1,
    "plugin.discovery": "service_load",
    # Reassign the tasks of a killed worker quickly.
    "session.timeout.ms": 6000,
    "heartbeat.interval.ms": 1000,
    "scheduled.rebalance.max.delay.ms": 0,
}
CONNECTOR_SETTINGS = {
    "connector.class": "FileStreamSource",
    "topic": "output",
    "exactly.once.support": "required",
    # Make transactions last longer. By default, a transaction covers one poll, and is too brief for a kill to interrupt
    # it.
    "transaction.boundary": "interval",
    "transaction.boundary.interval.ms": "1500",
    # Small batches spread a transaction over the partitions. A round-robin partitioner would do so too, but it would
    # also scatter a source's offset records over the partitions of `connect-offsets`. The worker could then read them
    # out of order and resume from a stale offset.
    "producer.override.batch.size": "512",
}


class Connect(Application):
    def __init__(self, runner):
        super().__init__(runner)
        self.classpath = install_profile("connect")
        self.url = f"http://127.0.0.1:{free_port()}"
        self.files = {stream: self.dir / f"input-{stream}" for stream in output.STREAMS}
        self.has_connectors = False
        self.config = self.dir / "worker.properties"
        values = {"bootstrap.servers": self.bootstrap, "listeners": self.url, **WORKER_SETTINGS}
        write_properties(self.config, values)

    def start(self):
        main = "org.apache.kafka.connect.cli.ConnectDistributed"
        self.spawn("connect", [*brokers.jvm_command(main, level="INFO", classpath=self.classpath), self.config])
        if not self.has_connectors:
            self.runner.wait(self.check_health, "while the worker starts")
            for stream, path in self.files.items():
                self.put(f"connectors/source-{stream}/config", {**CONNECTOR_SETTINGS, "file": str(path)})
            self.has_connectors = True

    def extend_input(self, old_count, new_count):
        for stream, path in self.files.items():
            with open(path, "a") as file:
                file.writelines(f"{output.copied(stream, number)}\n" for number in range(old_count, new_count))

    def check_health(self):
        """Returns None if the worker is ready, otherwise the problem."""
        try:
            urllib.request.urlopen(f"{self.url}/health", timeout=30).close()
        except OSError as error:
            return str(error)
        return None

    def put(self, path, body):
        request = urllib.request.Request(
            f"{self.url}/{path}", json.dumps(body).encode(), {"Content-Type": "application/json"}, method="PUT"
        )
        try:
            urllib.request.urlopen(request, timeout=120).close()
        except urllib.error.HTTPError as error:
            raise ClusterFailure(f"PUT {path} failed with status {error.code}: {error.read().decode()}") from None
