"""Follows "Move consumers first" in docs/operate/mirror.md, while a producer keeps writing to Apache Kafka."""

import itertools
import subprocess
import threading

import pytest
from confluent_kafka import Consumer, KafkaError, Producer

from harness import brokers, paths
from harness.cluster import nodes
from harness.cluster.driver import Driver
from harness.cluster.network import Network
from harness.migration import guide
from harness.remedies.nodes import DrillCluster

pytestmark = [pytest.mark.migration, pytest.mark.soak, pytest.mark.needs("java", "mvn")]

TOPIC = "orders"
SOURCE_SETTINGS = {
    "default.replication.factor": 1,
    "min.insync.replicas": 1,
    "offsets.topic.replication.factor": 1,
    "num.partitions": 3,
}


class JavaGroup:
    """Kafka's console consumer, which commits exactly what it has printed when it is stopped."""

    def __init__(self, directory, protocol):
        self.id, self.protocol = f"java-{protocol}", protocol
        self.output, self.log = directory / f"{self.id}.out", directory / f"{self.id}.log"
        self.output.touch()
        self.process = None

    def start(self, bootstrap):
        command = brokers.jvm_command("org.apache.kafka.tools.consumer.ConsoleConsumer", "128m", "OFF")
        command += ["--bootstrap-server", bootstrap, "--topic", TOPIC, "--group", self.id, "--from-beginning"]
        command += ["--command-property", f"group.protocol={self.protocol}"]
        with self.output.open("a") as out, self.log.open("a") as err:
            self.process = subprocess.Popen(command, stdout=out, stderr=err)

    def stop(self):
        self.process.terminate()
        self.process.wait(60)

    def values(self):
        return [int(line) for line in self.output.read_text().splitlines(keepends=True) if line.strip().isdigit()]


class LibrdkafkaGroup:
    def __init__(self):
        self.id, self.received, self.errors = "librdkafka", [], []
        self.stopping = threading.Event()
        self.thread = None

    def start(self, bootstrap):
        self.stopping.clear()
        self.thread = threading.Thread(target=self.consume, args=[bootstrap])
        self.thread.start()

    def consume(self, bootstrap):
        consumer = Consumer({"bootstrap.servers": bootstrap, "group.id": self.id, "auto.offset.reset": "earliest"})
        consumer.subscribe([TOPIC])
        while not self.stopping.is_set():
            if (record := consumer.poll(0.1)) is None:
                continue
            if record.error():
                self.errors.append(record.error())
            else:
                self.received.append(int(record.value()))
        consumer.close()

    def stop(self):
        self.stopping.set()
        self.thread.join(60)

    def values(self):
        return list(self.received)


class Orders:
    """Produces consecutive numbers."""

    def __init__(self):
        self.numbers, self.acknowledged = itertools.count(), []
        self.stopping = threading.Event()
        self.thread = None

    def start(self, bootstrap):
        self.stopping.clear()
        self.thread = threading.Thread(target=self.produce, args=[bootstrap])
        self.thread.start()

    def produce(self, bootstrap):
        producer = Producer({"bootstrap.servers": bootstrap, "enable.idempotence": True})
        while not self.stopping.is_set():
            number = str(next(self.numbers))
            producer.produce(TOPIC, number, number, on_delivery=self.on_delivery)
            producer.flush(60)
            self.stopping.wait(0.005)

    def on_delivery(self, error, record):
        if not error:
            self.acknowledged.append(int(record.value()))

    def stop(self):
        self.stopping.set()
        self.thread.join(60)


def write_one(bootstrap, topic):
    """Returns the error of one write."""
    errors = []
    producer = Producer({"bootstrap.servers": bootstrap, "message.timeout.ms": 20_000})
    producer.produce(topic, "-1", on_delivery=lambda error, _: errors.append(error))
    producer.flush(30)
    return errors[0]


def test_groups_move_back_and_forth_without_losing_or_repeating_records(kafka, directory, cleanup):
    source = nodes.Cluster(directory / "source", [], ["kafka"], Network(), SOURCE_SETTINGS)
    destination = DrillCluster(directory / "destination")
    cleanup.callback(destination.kill_all)
    destination.start()

    shell = guide.Shell(directory / "shell", destination.bootstrap)
    run, forth, back = guide.blocks("Move consumers first")
    promote, _ = guide.blocks("Switch over")
    groups = [JavaGroup(directory, "classic"), JavaGroup(directory, "consumer"), LibrdkafkaGroup()]
    orders = Orders()

    with Driver(directory, source) as driver:
        driver.start_node(source.nodes[0])
        (directory / "source.properties").write_text(f"bootstrap.servers={source.bootstrap}\n")
        for topic in (TOPIC, "refunds"):
            driver.tool("kafka-topics", "--create", "--topic", topic)

        def await_progress(context):
            goals = {group.id: len(group.values()) + 100 for group in groups}
            driver.wait(lambda: [group.id for group in groups if len(group.values()) < goals[group.id]], context)

        for application in (orders, *groups):
            application.start(source.bootstrap)
            cleanup.callback(application.stop)
        await_progress("in the source")

        command = shell.server_command(f"{run} --topic {TOPIC}", directory)
        cleanup.callback(paths.spawn(command, directory / "mirror.log", shell.environment).kill)
        shell.run(driver, "until ottla mirror status shop | grep -q readable; do sleep 1; done", directory)

        for line, cluster in ((forth, destination), (back, source), (forth, destination)):
            for group in groups:
                group.stop()
                shell.run(driver, line.replace("billing", group.id), directory)
                group.start(cluster.bootstrap)
            await_progress(f"after `{line}`")

        assert write_one(destination.bootstrap, TOPIC).code() == KafkaError.POLICY_VIOLATION
        assert write_one(destination.bootstrap, "refunds").code() == KafkaError.TOPIC_EXCEPTION
        health = shell.run(driver, "ottla cluster health || true", directory)[0]
        assert f"for topic {TOPIC} are rejected with POLICY_VIOLATION" in " ".join(health.split())

        # Only the producer stops for the promotion.
        orders.stop()
        shell.run(driver, promote, directory)
        orders.start(destination.bootstrap)
        await_progress("after the promotion")

        orders.stop()
        driver.wait(lambda: [g.id for g in groups if len(g.values()) < len(orders.acknowledged)], "at the end")
        for group in groups:
            group.stop()
            assert sorted(group.values()) == sorted(orders.acknowledged), group.id
        assert groups[-1].errors == []
