"""A mirror from one Ottla node into the cluster of a test."""

import json
import subprocess

from confluent_kafka import Producer

from ..paths import run, spawn, wait_until
from .nodes import DrillCluster

NAME, TOPIC = "shop", "orders"
SOURCE_SETTINGS = {"transaction.state.log.replication.factor": 1, "transaction.state.log.min.isr": 1}


class Mirror:
    """Creating it starts the source, but not the copy."""

    def __init__(self, directory, cleanup, destination, source_settings=(), topic_options=()):
        self.dir, self.cleanup, self.destination = directory, cleanup, destination
        self.source = DrillCluster(directory / "source", settings=SOURCE_SETTINGS | dict(source_settings))
        self.source_registry = self.source.fix_registry_port()
        cleanup.callback(self.source.kill_all)
        self.source.start()

        self.process = None
        self.create_topic(*topic_options)

    def create_topic(self, *options):
        self.source.ottla("topic", "create", TOPIC, "--partitions", 3, *options)
        self.values = []
        self.produce()

    def produce(self, count=3000):
        values = [f"{len(self.values) + number:0100}" for number in range(count)]
        run(*self.source.command("produce", TOPIC), input="\n".join(values) + "\n")
        self.values += values

    def begin_transaction(self, topic):
        """Writes the value "open" to the source in a transaction, and returns its producer."""
        config = {"bootstrap.servers": self.source.bootstrap, "transaction.timeout.ms": 600_000}
        producer = Producer(config | {"transactional.id": topic})
        producer.init_transactions(60)
        producer.begin_transaction()
        producer.produce(topic, "open")
        assert producer.flush(60) == 0
        return producer

    def command(self, verb, *flags):
        """Returns a command that names the source."""
        return self.destination.command("mirror", verb, NAME, "--source", self.source.bootstrap, *flags)

    def run(self, verb, *flags):
        """Runs such a command, which must succeed, and returns its output."""
        return run(*self.command(verb, *flags), env=self.destination.environment, timeout=120)

    def start(self, *flags):
        self.process = spawn(self.command("run", *flags), self.dir / "mirror.log", self.destination.environment)
        self.cleanup.callback(self.process.kill)

    def await_status(self, condition):
        """Waits until the mirror's status satisfies `condition`, and returns it."""
        command = self.destination.command("mirror", "status", NAME, "--output", "json")
        statuses = []

        def holds():
            output = subprocess.run(command, env=self.destination.environment, capture_output=True).stdout
            statuses[:] = json.loads(output)["items"] if output else []
            return statuses and condition(statuses[0])

        wait_until(holds, lambda: f"the status is {statuses}", interval=0.5)
        return statuses[0]

    def await_copy(self):
        """Waits until the copy has everything that was produced."""

        def is_complete(status):
            copied = [topic["copied"] for topic in status["topics"] if topic["name"] == TOPIC]
            return copied == [len(self.values)] and not status["problems"]

        self.await_status(is_complete)

    def promote(self, *flags):
        """Promotes the mirror, and checks its records. Returns the command's output."""
        output = self.run("promote", "--settle", "100ms", *flags)
        assert self.process.wait(60) == 0
        assert sorted(self.destination.ottla("consume", TOPIC, "--exit-at-end", "--quiet").split()) == self.values
        return output
