"""A producer that numbers the records of each partition, and the check that each is stored once and in order."""

import threading
import time

from confluent_kafka import OFFSET_BEGINNING, Consumer, KafkaError, KafkaException, Producer, TopicPartition

from ..cluster.nodes import ClusterFailure
from ..paths import wait_until

SINGLE = "single"
# This topic is written only to test it. Meanwhile, its ISRs keep the replicas that could not acknowledge a write.
QUIET = "quiet"
REPLICATION_FACTORS = {SINGLE: 1, "double": 2, "triple": 3, QUIET: 3}
PARTITION_COUNTS = {SINGLE: 2, "double": 1, "triple": 3, QUIET: 3}
PARTITIONS = [(topic, index) for topic, count in PARTITION_COUNTS.items() for index in range(count)]
INTERVAL = 0.25  # seconds
VALUE_BYTES = 200
# The first records of each partition are large, so that its moves take some seconds.
LARGE_RECORDS, LARGE_VALUE_BYTES = 20, 50_000
MAX_IN_FLIGHT = 20  # records per partition
PRODUCER = {
    "enable.idempotence": True,
    # The producer never gives up on a record, so the stored numbers have no gaps.
    "message.timeout.ms": 0,
    "request.timeout.ms": 5000,
    "socket.timeout.ms": 8000,
    "socket.connection.setup.timeout.ms": 3000,
    "topic.metadata.refresh.interval.ms": 3000,
}


def names(partitions):
    return ", ".join(f"{topic}-{index}" for topic, index in sorted(partitions))


class Ledger:
    def __init__(self, cluster):
        for topic, factor in REPLICATION_FACTORS.items():
            cluster.ottla("topic", "create", topic, "-p", PARTITION_COUNTS[topic], "-r", factor)

        self.properties = {
            "bootstrap.servers": cluster.bootstrap,
            "client.id": "ledger",
            "log_level": 0,
            "reconnect.backoff.max.ms": 1000,
        }
        self.producer = Producer(self.properties | PRODUCER)
        self.sent = dict.fromkeys(PARTITIONS, 0)
        self.offsets = {partition: [] for partition in PARTITIONS}  # of the acknowledged records, by their number
        self.last_mark = dict(self.sent)
        self.errors = []

        self.stopped = threading.Event()
        self.thread = threading.Thread(target=self.write, daemon=True)
        self.thread.start()

    def write(self):
        try:
            while not self.stopped.wait(INTERVAL):
                self.producer.poll(0)
                for partition, number in self.sent.items():
                    topic, index = partition
                    is_due = topic != QUIET or number <= max(self.last_mark[partition], LARGE_RECORDS)
                    if is_due and number - len(self.offsets[partition]) < MAX_IN_FLIGHT:
                        value = str(number).ljust(LARGE_VALUE_BYTES if number < LARGE_RECORDS else VALUE_BYTES)
                        self.producer.produce(topic, value, partition=index, on_delivery=self.on_delivery)
                        self.sent[partition] += 1
        except (KafkaException, SystemError) as error:
            self.errors.append(f"the producer has failed: {error}")

    def on_delivery(self, error, message):
        partition = message.topic(), message.partition()
        if error:
            self.errors.append(f"a record for {names([partition])} has failed: {error}")
        else:
            self.offsets[partition].append(message.offset())

    def check(self):
        if self.errors:
            raise ClusterFailure(self.errors[0])

    def has_large_records(self):
        return all(len(offsets) >= LARGE_RECORDS for offsets in self.offsets.values())

    def mark(self):
        """Returns the present position, for `unwritten`."""
        self.last_mark = dict(self.sent)
        return self.last_mark

    def unwritten(self, mark):
        """Returns the partitions that have acknowledged none of the records that were sent after `mark`."""
        return {partition for partition in PARTITIONS if len(self.offsets[partition]) <= mark[partition]}

    def writable(self, seconds):
        """Returns the partitions that acknowledge a new record within `seconds`."""
        mark, deadline = self.mark(), time.monotonic() + seconds
        while self.unwritten(mark) and time.monotonic() < deadline:
            time.sleep(INTERVAL)
        return set(PARTITIONS) - self.unwritten(mark)

    def stop(self):
        self.stopped.set()
        self.thread.join()

    def finish(self):
        """Stops writing, and waits for the last acknowledgements."""
        self.stop()
        if self.producer.flush(60):
            raise ClusterFailure("the last records are not acknowledged")
        self.check()

    def verify(self, suffix=""):
        """Checks that the topics, whose names end with `suffix`, have each acknowledged record once, at its offset."""
        acknowledged = {partition: list(offsets) for partition, offsets in self.offsets.items()}
        stored = self.read(suffix)

        for partition, records in stored.items():
            name = names([partition]) + suffix
            for expected, (offset, number) in enumerate(records):
                if number != expected:
                    raise ClusterFailure(f"{name} has record {number} at offset {offset}, instead of record {expected}")

            if len(records) < len(acknowledged[partition]):
                raise ClusterFailure(
                    f"{name} has {len(records)} of {len(acknowledged[partition])} acknowledged records"
                )

            # librdkafka reports no offset for a record whose retry was recognized as a duplicate.
            for offset, (actual, number) in zip(acknowledged[partition], records, strict=False):
                if offset not in (actual, None) and offset >= 0:
                    raise ClusterFailure(f"record {number} of {name} has moved from offset {offset} to {actual}")

    def read(self, suffix):
        """Returns {partition: [(offset, number)]}, at least up to the present end of each partition."""
        unsent = dict(self.sent)
        options = {"group.id": "ledger", "enable.auto.commit": False, "enable.partition.eof": True}
        consumer = Consumer(self.properties | options)
        consumer.assign([TopicPartition(topic + suffix, index, OFFSET_BEGINNING) for topic, index in PARTITIONS])
        stored, unfinished = {partition: [] for partition in PARTITIONS}, set(PARTITIONS)

        def has_read_all():
            for message in consumer.consume(10_000, 0.1):
                partition = (message.topic() or "").removesuffix(suffix), message.partition()
                if not message.error():
                    number = int(message.value())
                    stored[partition].append((message.offset(), number))
                    # A consumer may never get an empty response while the producer is running.
                    if number >= unsent[partition]:
                        unfinished.discard(partition)
                elif message.error().code() == KafkaError._PARTITION_EOF:
                    unfinished.discard(partition)
            return not unfinished

        try:
            wait_until(has_read_all, lambda: f"{names(unfinished)} cannot be read", failure=ClusterFailure)
        finally:
            consumer.close()
        return stored
