"""Follows docs/operate/mirror.md while an exactly-once Streams application with Avro runs, and nodes fail."""

import contextlib
import json
import os
import signal
import time

import pytest
from confluent_kafka import Producer

from harness import paths
from harness.cluster.driver import Driver
from harness.migration import guide
from harness.migration.shop import ORDER, Shop, client_config, read_topic
from harness.migration.sources import SecureSource, ZooKeeperSource
from harness.remedies.nodes import DrillCluster
from harness.security.logins import Login

pytestmark = [pytest.mark.migration, pytest.mark.soak, pytest.mark.needs("java", "mvn", "openssl")]

CHECK_FAILED = 10
DAY_MS = 86_400_000
AUTHORIZER = {
    "authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
    "super.users": "User:ANONYMOUS",
}


@pytest.mark.parametrize("release", ["2.8.2"])
def test_mirror_from_zookeeper(kafka, directory, release):
    source = ZooKeeperSource(directory / "source", release)
    with Move(directory, source) as move:
        move.prepare(future_config={})
        move.check_that_old_format_blocks()
        move.copy()
        move.switch_over(state_dir="state")

        # The copy has the old release's default, which accepts any timestamp.
        move.write(move.destination, Login(), "future", [{"value": "x", "timestamp": in_a_month()}])


def test_mirror_from_secure_cluster(kafka, directory):
    source = SecureSource(directory / "source")
    with Move(directory, source) as move:
        move.prepare(future_config={"message.timestamp.after.max.ms": 365 * DAY_MS})
        source.ottla("group", "seek", "workers", "--create", "--share", "--topic", "gzip", "--to", 40, "--yes")
        move.copy()

        # The job starts on a new machine, and restores its state from the copy of its changelog.
        move.switch_over(state_dir="new-state")

        (workers,) = json.loads(move.sh("ottla group describe workers -o json"))["items"]
        assert workers["lag_records"] == 60

        password = source.mirror_login.password.encode()
        files = [path for node in move.destination.nodes for path in node.data.rglob("*") if path.is_file()]
        for path in files:
            # The nodes still run, and delete files.
            with contextlib.suppress(FileNotFoundError):
                assert password not in path.read_bytes(), path


def in_a_month():
    return int(time.time() * 1000) + 30 * DAY_MS


class Move(Driver):
    """Drives the source. Its schemas are in a separate Ottla node, which the mirror reaches only over REST."""

    def __init__(self, directory, source):
        super().__init__(directory, source)
        self.registry_node = DrillCluster(directory / "registry")
        self.source_registry = self.registry_node.fix_registry_port()
        self.destination = DrillCluster(directory / "destination", 3, AUTHORIZER)
        self.registry = self.destination.fix_registry_port()
        self.shell = guide.Shell(directory / "shell", self.destination.bootstrap)
        self.shell.environment["OTTLA_REGISTRY"] = self.registry
        self.process = None

    def sh(self, script, status=0):
        out, err = self.shell.run(self, script, self.dir, status)
        self.log(f"$ {script}\n{out[:3000]}{err}")
        return err if status else out

    def prepare(self, future_config):
        """Starts everything but the mirror."""
        source = self.cluster
        for node in source.nodes:
            self.start_node(node)
        self.registry_node.start()
        self.destination.start()
        self.wait(source.check_in_sync, "while the source starts")

        source.add_users()
        self.write_unusual_records(future_config)
        self.write_source_properties()
        for topic in ("orders", "totals"):
            source.ottla("topic", "create", topic, "--partitions", 3)

        # A registry that issued new ids would give the orders the first one.
        self.register("unused-value", "string")
        self.load = Shop(self.dir, self.register("orders-value", ORDER))
        self.load.start(source, source.load_login, self.source_registry, self.dir / "state")
        self.wait_for_records("in the source")

    def register(self, subject, schema):
        (path := self.dir / "schema.avsc").write_text(json.dumps(schema))
        options = ["--subject", subject, "--registry", self.source_registry, "--quiet", "--output", "json"]
        output = self.registry_node.ottla("schema", "register", path, *options)
        return json.loads(output)["items"][0]["id"]

    def write_unusual_records(self, future_config):
        def fill(topic, records, config=(), **settings):
            configs = [part for key, value in dict(config).items() for part in ("-c", f"{key}={value}")]
            self.cluster.ottla("topic", "create", topic, "--partitions", 1, *configs)
            self.write(self.cluster, self.cluster.load_login, topic, records, settings)

        records = [{"key": f"key-{n % 10}", "value": "text " * n, "headers": {"n": str(n)}} for n in range(100)]
        for codec in ("gzip", "snappy", "lz4", "zstd"):
            fill(codec, records, **{"compression.type": codec})
        self.cluster.ottla("topic", "trim", "zstd", "--before", 77, "--yes")

        tombstone = {"key": "key-1", "value": None}
        fill("compacted", [*records, tombstone], {"cleanup.policy": "compact", "min.compaction.lag.ms": DAY_MS})
        fill("appended", records, {"message.timestamp.type": "LogAppendTime"})
        fill("future", [{"value": "x", "timestamp": in_a_month()}], future_config)
        fill("large", [{"value": os.urandom(5 << 20)}], {"max.message.bytes": "6MiB"}, **{"message.max.bytes": 6 << 20})

    def write(self, cluster, login, topic, records, settings=()):
        producer = Producer(client_config(cluster, login) | {"enable.idempotence": True} | dict(settings))
        errors = []
        for record in records:
            producer.produce(topic, **record, on_delivery=lambda error, _: errors.append(error))
        producer.flush(90)
        assert errors == [None] * len(records)

    def write_source_properties(self):
        login = self.cluster.mirror_login
        text = guide.blocks("Copy")[1].replace("kafka-1:9092", self.cluster.bootstrap)
        text = text.replace("http://registry:8081", self.source_registry)

        if login.mechanism:
            text = text.replace('"secret"', f'"{login.password}"')
            (self.dir / "source-ca.pem").write_text(login.ca.read_text())
        else:
            text = "\n".join(line for line in text.splitlines() if not line.startswith(("security.", "ssl.", "sasl.")))
        (self.dir / "source.properties").write_text(text)

    def check_that_old_format_blocks(self):
        self.cluster.ottla("topic", "create", "legacy", "-c", "message.format.version=0.10.2")
        self.write(self.cluster, Login(), "legacy", [{"value": "old"}], {"enable.idempotence": False})

        assert "from before Kafka 0.11" in self.sh(guide.blocks("Copy")[2], CHECK_FAILED)
        self.cluster.ottla("topic", "delete", "legacy", "--yes")

    def copy(self):
        access, _, dry_run, start, compare = guide.blocks("Copy")
        if self.cluster.mirror_login.mechanism:
            self.copy_access(access)

        plan = self.sh(dry_run)
        assert all(name in plan for name in ("orders", "totals", "changelog", "repartition", "shop"))
        self.start_mirror(start)
        self.await_groups()

        self.abort_a_transaction()
        self.process.kill()
        self.restart(self.cluster, self.cluster.nodes[0], "stop")
        self.start_mirror(start)
        self.restart(self.cluster, self.cluster.nodes[1], "stop")
        self.restart(self.destination, self.destination.nodes[1], "kill")

        self.wait_for_records("after the faults")
        self.await_groups()
        self.sh(compare)

    def copy_access(self, script):
        export, apply = script.splitlines()
        export = export.replace("admin.properties", self.cluster.admin_config)
        self.sh(export.replace("kafka-1:9092", self.cluster.bootstrap))
        self.sh(apply)

        assert "User:load" in self.sh("ottla acl list")

    def start_mirror(self, line):
        command = self.shell.server_command(line, self.dir)
        self.process = paths.spawn(command, self.dir / "mirror.log", self.shell.environment)

    def await_groups(self):
        """Waits until the mirror has copied offsets that it has read after this call, and so all earlier records."""
        since_ms = time.time() * 1000

        def check():
            assert self.process.poll() is None, (self.dir / "mirror.log").read_text()
            output = self.shell.run(self, "ottla mirror status shop -o json || true", self.dir)[0]
            status = json.loads(output)["items"][0] if output else {}
            return (status.get("groups_read_at") or 0) <= since_ms and f"its status is {status}"

        self.wait(check, "for the mirror")

    def abort_a_transaction(self):
        """Kills the job until it leaves totals that are never committed."""
        for _ in range(5):
            self.load.stop_job(signal.SIGKILL)
            written = len(read_topic(self.load.config, "totals", "read_uncommitted"))
            was_open = written > self.load.processed()

            self.load.start_job()
            self.wait_for_records("after a crash of the job")
            if was_open:
                return
        raise AssertionError("the job never had an open transaction")

    def restart(self, cluster, node, ending):
        getattr(node, ending)()
        node.start()
        self.wait(cluster.check_in_sync, f"after the restart of {node}")

    def switch_over(self, state_dir):
        promote, finish = guide.blocks("Switch over")
        assert "still receives records" in self.sh(promote, CHECK_FAILED)

        # The last orders are left for the job to read from the copy.
        self.load.stop_job()
        sent = self.load.sent
        self.wait(lambda: self.load.sent < sent + 100 and "too few orders", "after the job has stopped")
        self.load.stop_orders()

        self.sh(f"until {promote}; do sleep 1; done")
        assert self.process.wait(60) == 0
        self.compare_all_topics()

        self.load.start(self.destination, Login(), self.registry, self.dir / state_dir)
        self.wait_for_records("in the destination")
        self.load.stop_orders()
        self.wait(lambda: self.load.processed() < self.load.sent and "some have no total", "after the last order")
        self.load.stop_job()
        self.load.verify()

        self.sh(finish)
        self.sh("ottla cluster health")

    def compare_all_topics(self):
        """Unlike `ottla mirror verify`, this shares no code with the mirror."""
        original = client_config(self.cluster, self.cluster.load_login)
        copy = client_config(self.destination, Login())

        # Each side compacts the changelog at its own pace. The job's totals show whether it is intact.
        topics = self.cluster.ottla("topic", "list", "-o", "name").split()
        for topic in [topic for topic in topics if not topic.endswith("-changelog")]:
            for isolation in ("read_committed", "read_uncommitted"):
                is_equal = read_topic(original, topic, isolation) == read_topic(copy, topic, isolation)
                assert is_equal, f"{topic} differs with {isolation}"

    def close(self):
        if self.process:
            self.process.kill()
        self.destination.kill_all()
        self.registry_node.kill_all()
        super().close()
