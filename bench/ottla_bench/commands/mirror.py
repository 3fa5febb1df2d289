"""Copies a backlog from Apache Kafka to Ottla, with `ottla mirror` and with MirrorMaker 2.

    bench/run mirror                      5 GiB in 1,000 partitions, and then in 6
    bench/run mirror --partitions 6 --mib 1024

Each round fills a topic with 1 KiB records, which both copy into a node of their own. The time runs from the first
copied bytes to the last, so it leaves out finding and creating the topic. MirrorMaker 2 keeps its JVM for all rounds,
and the first round is not measured. CPU and memory are those of the copying process. The pause is the run time of
`ottla mirror promote`, which includes watching the source for 3 s.
"""

import contextlib
import functools
import signal
import time

from harness import paths
from harness.exactly_once.application import install_profile
from harness.paths import HarnessError

from .. import brokers, clients, machine
from ..options import add_shared, integers
from ..rounds import print_header, print_row, summary
from ..units import GIB, MIB

RECORD_BYTES = 1024
TIMEOUT_S = 1800
# A node writes less than this while it creates a topic.
START_BYTES = 16 * MIB
INTERNAL_TOPICS = ["checkpoints.topic", "heartbeats.topic", "offset-syncs.topic"]
INTERNAL_TOPICS += ["config.storage", "offset.storage", "status.storage"]
MIRROR_MAKER_SETTINGS = {
    "clusters": "old,new",
    "old->new.enabled": "true",
    "old->new.topics": "backlog-.*",
    "new->old.emit.heartbeats.enabled": "false",
    "replication.policy.class": "org.apache.kafka.connect.mirror.IdentityReplicationPolicy",
    "replication.factor": 1,
    **{f"{topic}.replication.factor": 1 for topic in INTERNAL_TOPICS},
    "refresh.topics.interval.seconds": 2,
    # The process is suspended between its turns.
    "new.session.timeout.ms": 1_200_000,
    "new.rebalance.timeout.ms": 1_200_000,
    # The usual tuning for throughput.
    "tasks.max": 2,
    "new.producer.batch.size": 128 << 10,
    "new.producer.buffer.memory": 192 * MIB,
    "new.producer.linger.ms": 5,
    "new.producer.max.request.size": 8 * MIB,
    "old.consumer.max.poll.records": 5000,
    "old.consumer.receive.buffer.bytes": -1,
    "new.producer.send.buffer.bytes": -1,
}


class Destination(brokers.Ottla):
    flags = ("--no-registry",)

    def __init__(self, name):
        super().__init__(brokers.NO_DELETE_DELAY, f"mirror-to-{name}")

    def written_bytes(self):
        """Unlike the sizes of 1,000 logs, this is cheap to poll."""
        return machine.proc_counter(f"{self.process.pid}/io", "wchar")

    def count_records(self, topic):
        (described,) = clients.ottla_items(self, f"topic describe {topic}")
        return sum(partition["high_watermark"] for partition in described["partitions"])


class Copier(brokers.Broker):
    """A process that copies. It is started and measured like a broker."""

    def __init__(self, source, destination):
        super().__init__()
        self.source, self.destination = source, destination

    def measure(self, records, begin):
        """Calls `begin`, and waits until the destination has written as many bytes as the records' values have."""
        written = self.destination.written_bytes
        before = written()
        begin()

        self.wait_for(lambda: written() - before > START_BYTES, "copies nothing", TIMEOUT_S)
        first_byte, started, cpu = written(), time.monotonic(), self.cpu()
        self.wait_for(lambda: written() - before >= records * RECORD_BYTES, "does not finish", TIMEOUT_S)
        size = written() - first_byte

        return {
            "MiB/s": size / MIB / (time.monotonic() - started),
            "CPU s/GiB": (self.cpu() - cpu) / (size / GIB),
            "peak MiB": self.peak_rss() / MIB,
        }


class OttlaMirror(Copier):
    name = "ottla-mirror"
    topic = None

    def arguments(self, verb):
        return f"mirror {verb} {self.topic} --source {self.source.bootstrap}"

    def command(self):
        line = f"{self.arguments('run')} --topic {self.topic} --bootstrap {self.destination.bootstrap}"
        return [brokers.Ottla.binary(), *line.split()]

    def copy(self, topic, records):
        self.topic = topic
        metrics = self.measure(records, self.start)

        def has_caught_up():
            return clients.ottla_items(self.destination, f"mirror status {topic}")[0]["lag"] == 0

        self.wait_for(has_caught_up, "does not catch up", TIMEOUT_S, 0.5)
        started = time.monotonic()
        clients.ottla(self.destination, self.arguments("promote"))
        metrics["pause s"] = time.monotonic() - started

        self.process.wait()
        if (copied := self.destination.count_records(topic)) != records:
            raise HarnessError(f"the copy has {copied} of {records} records")
        return metrics


class MirrorMaker(Copier):
    name = "mirror-maker"

    def command(self):
        addresses = {"old.bootstrap.servers": self.source, "new.bootstrap.servers": self.destination}
        self.configure(MIRROR_MAKER_SETTINGS | {key: broker.bootstrap for key, broker in addresses.items()})

        # The JVM options from Kafka's start script.
        options = ["-Xms256m", "-Xmx2g", "-XX:+UseG1GC", "-XX:MaxGCPauseMillis=20"]
        main = "org.apache.kafka.connect.mirror.MirrorMaker"
        return [paths.java(), *options, "-cp", install_profile("mirror"), main, self.config]

    def copy(self, topic, records):
        resume = functools.partial(self.signal, signal.SIGCONT) if self.process else self.start
        metrics = self.measure(records, resume)

        self.wait_for(lambda: self.destination.count_records(topic) >= records, "does not catch up", TIMEOUT_S, 0.5)
        self.signal(signal.SIGSTOP)
        return metrics


def fill(source, topic, partitions, records):
    source.create_topic(topic, partitions)

    # The producer fills a batch for one partition after the other.
    options = ["-n", records, "-r", 120, *clients.PRODUCER, *clients.properties("enable.idempotence=true")]
    report = clients.report(
        *clients.rdk_command("produce", source, topic, RECORD_BYTES, TIMEOUT_S, *options, partitions=partitions),
        timeout=TIMEOUT_S,
    )
    if report["records"] != records or report["failed"]:
        raise HarnessError(f"the source has not accepted all records: {report}")


def run_round(copiers, topic, partitions, options):
    """Returns the measurements of each copier."""
    source, records = copiers[0].source, int(options.mib * MIB) // RECORD_BYTES
    fill(source, topic, partitions, records)

    results = {}
    for copier in copiers:
        machine.prepare(options.fresh)
        results[copier.name] = copier.copy(topic, records)
        copier.destination.topics.append(topic)
        copier.destination.delete_topics()

    source.delete_topics()
    return results


def run_cell(copiers, partitions, options):
    run_round(copiers, f"backlog-{partitions}-warmup", partitions, options)

    samples = {}
    for number in range(options.rounds):
        turns = copiers if number % 2 == 0 else copiers[::-1]
        for name, metrics in run_round(turns, f"backlog-{partitions}-{number}", partitions, options).items():
            for metric, value in metrics.items():
                samples.setdefault(metric, {}).setdefault(name, []).append(value)

    for metric, by_copier in samples.items():
        for name, values in by_copier.items():
            baseline = by_copier.get(MirrorMaker.name) if name == OttlaMirror.name else None
            print_row(f"{partitions:,} partitions", metric, name, summary(values, baseline))


def add_options(parser):
    parser.add_argument("--partitions", type=integers, default="1000,6", help="the topic's partitions, in each cell")
    add_shared(parser, rounds=3, mib=5120, fresh=False)


def run(options):
    Destination.prepare()
    brokers.Kafka.prepare()
    clients.build_rdk()
    install_profile("mirror")

    with brokers.Kafka(brokers.NO_DELETE_DELAY) as source, Destination("one") as one, Destination("other") as other:
        for broker in (source, one, other):
            broker.wait()

        with contextlib.ExitStack() as stack:
            copiers = [OttlaMirror(source, one), MirrorMaker(source, other)]
            for copier in copiers:
                stack.callback(copier.kill)

            print_header()
            for partitions in options.partitions:
                run_cell(copiers, partitions, options)
