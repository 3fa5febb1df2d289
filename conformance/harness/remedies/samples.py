"""A topic with known records, and damage to the files of a log."""

import struct

from confluent_kafka import OFFSET_BEGINNING, Consumer, Producer, TopicPartition
from confluent_kafka.admin import AdminClient, NewTopic

from ..cluster.replicas import batches
from ..connection import crc32c
from ..paths import wait_until

TIMEOUT = 60  # seconds
CRC_POSITION, CRC_START = 17, 21  # in a batch: where its checksum is, and the first byte that it covers
# The smallest segments. Each holds three records of a sample.
SMALL_SEGMENTS = {"internal.segment.bytes": 1024}
VALUE_BYTES = 220


class Sample:
    """A topic with one partition. Each record is in a batch of its own, and so can be damaged on its own."""

    def __init__(self, drill, topic, replicas=(1,), configs=(), count=10):
        self.topic, self.name = topic, f"{topic}-0"
        self.properties = drill.writer.properties | {"client.id": topic}
        self.acknowledged = {}  # offset -> value
        self.written = 0

        config = {key: str(value) for key, value in dict(configs).items()}
        admin = AdminClient(self.properties)
        admin.create_topics([NewTopic(topic, 1, replica_assignment=[list(replicas)], config=config)])[topic].result()
        self.write(count)

    def write(self, count, size=VALUE_BYTES):
        """Writes new records, each with its own key."""
        numbers = range(self.written, self.written + count)
        self.written += count
        self.send((b"record-%d" % number).ljust(size, b".") for number in numbers)

    def send(self, values):
        """Writes records, and waits until they are acknowledged."""
        producer = Producer(self.properties | {"enable.idempotence": True, "linger.ms": 0})
        reports = []
        for value in values:
            producer.produce(
                self.topic, value, key=value[:12], partition=0, on_delivery=lambda *report: reports.append(report)
            )
            assert producer.flush(TIMEOUT) == 0, f"{self.topic} does not acknowledge a write"

            error, message = reports.pop()
            assert not error, error
            self.acknowledged[message.offset()] = value

    def give_up(self, offsets):
        """Stops expecting these records, and returns their values."""
        return [self.acknowledged.pop(offset) for offset in offsets]

    def consumer(self):
        """Returns a consumer at the start of the partition. The caller must close it."""
        options = {"group.id": self.topic, "enable.auto.commit": False, "fetch.wait.max.ms": 50, "check.crcs": True}
        consumer = Consumer(self.properties | options)
        consumer.assign([TopicPartition(self.topic, 0, OFFSET_BEGINNING)])
        return consumer

    def verify(self):
        """Checks that a write succeeds, and that a consumer gets exactly the expected records, without seeking."""
        self.write(1)
        last = max(self.acknowledged)
        consumer, received = self.consumer(), {}

        def has_read_all():
            for message in consumer.consume(1000, 0.1):
                if not message.error():
                    received[message.offset()] = message.value()
            return last in received

        try:
            wait_until(has_read_all, lambda: f"a consumer gets only the offsets {list(received)}", TIMEOUT)
        finally:
            consumer.close()
        assert received == self.acknowledged


def locate(log, offset):
    """Returns the segment, the position and the bytes of the batch that starts at `offset` in the directory `log`."""
    wait_until(lambda: offset in dict(batches(log)), f"{log} has no batch at offset {offset}", TIMEOUT)
    batch = dict(batches(log))[offset]
    segment = max(path for path in log.glob("*.log") if int(path.stem) <= offset)
    return segment, segment.read_bytes().index(batch), batch


def overwrite(path, position, data):
    with path.open("r+b") as file:
        file.seek(position)
        file.write(data)


def damage(log, offset):
    """Flips a bit near the end of a batch. The node may be running."""
    segment, position, batch = locate(log, offset)
    overwrite(segment, position + len(batch) - 2, bytes([batch[-2] ^ 1]))


def forge(log, offset, edit):
    """Changes a batch with `edit(bytearray)`, and corrects its checksum, so that no scan finds the change."""
    segment, position, original = locate(log, offset)
    batch = bytearray(original)
    edit(batch)
    struct.pack_into(">I", batch, CRC_POSITION, crc32c(bytes(batch[CRC_START:])))
    overwrite(segment, position, batch)


def truncate(log, offset):
    """Cuts off a segment before the batch at `offset`. The node must be stopped."""
    segment, position, _ = locate(log, offset)
    with segment.open("r+b") as file:
        file.truncate(position)
