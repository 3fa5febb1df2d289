"""Writes transactions, remembers each acknowledged record, and compares a cluster's records with them."""

import collections
import contextlib
import itertools
import random
import threading
import time

from confluent_kafka import OFFSET_BEGINNING, Consumer, KafkaError, KafkaException, Producer, TopicPartition

TIMEOUT = 120
COMPACTED = "compacted"  # the topic whose records may be replaced by later ones with the same key
KEYS = 50
Record = collections.namedtuple("Record", "offset timestamp key value")


def client_settings(bootstrap):
    return {"bootstrap.servers": bootstrap, "log_level": 0, "reconnect.backoff.max.ms": 500}


def consumer(bootstrap, settings=()):
    defaults = {"group.id": "unused", "enable.auto.commit": False, "auto.offset.reset": "error", "check.crcs": True}
    return contextlib.closing(Consumer(client_settings(bootstrap) | defaults | dict(settings)))


def record_of(message):
    return Record(message.offset(), message.timestamp()[1], message.key(), message.value())


class History:
    """The acknowledged records of the partitions, each of which is a (topic, index) pair."""

    def __init__(self, partitions):
        self.partitions = partitions
        self.written, self.committed = ({partition: [] for partition in partitions} for _ in range(2))

    def ends(self):
        """Returns the offset that follows each partition's last committed record."""
        return {it: max(records).offset + 1 if records else 0 for it, records in self.committed.items()}

    def compare(self, bootstrap, settings=()):
        """Checks every record at both isolation levels, and offset lookups by timestamp."""
        for isolation, expected in (("read_committed", self.committed), ("read_uncommitted", self.written)):
            for partition, records in read(bootstrap, self.partitions, isolation, settings).items():
                compare_records(partition, isolation, records, sorted(expected[partition]))
        with consumer(bootstrap, settings) as client:
            for partition in (it for it in self.partitions if it[0] != COMPACTED):
                records = sorted(self.written[partition])
                for sample in records[:: len(records) // 12 + 1]:
                    expected = next(it.offset for it in records if it.timestamp >= sample.timestamp)
                    (found,) = client.offsets_for_times([TopicPartition(*partition, sample.timestamp)], TIMEOUT)
                    # A transaction marker can have a later timestamp than the records after it.
                    is_marker = 0 <= found.offset < expected and all(it.offset != found.offset for it in records)
                    is_correct = found.offset == expected or is_marker
                    assert is_correct, f"the lookup of {sample.timestamp} gives {found}, not offset {expected}"

    def truncate_to(self, bootstrap, required):
        """Forgets what a restored cluster may lack: the records after its last ones, from the offsets `required` on."""
        for isolation, known in (("read_committed", self.committed), ("read_uncommitted", self.written)):
            for partition, records in read(bootstrap, self.partitions, isolation).items():
                end = max(records[-1].offset + 1 if records else 0, required[partition])
                known[partition] = [it for it in known[partition] if it.offset < end]


def compare_records(partition, isolation, actual, expected):
    extra, missing = set(actual) - set(expected), set(expected) - set(actual)
    if partition[0] == COMPACTED:
        missing &= {*{it.key: it for it in expected}.values()} if isolation == "read_committed" else set()
    for problem, records in (("unexpected", extra), ("missing", missing)):
        offsets = sorted(it.offset for it in records)
        assert not records, f"{partition}, {isolation}: {len(offsets)} {problem} records, at {offsets[:10]}"
    assert actual == sorted(set(actual)), f"{partition}, {isolation}: records are repeated or out of order"


def read(bootstrap, partitions, isolation="read_committed", settings=()):
    """Returns {partition: records} from the start to the current end."""
    records, pending, deadline = {it: [] for it in partitions}, set(partitions), time.monotonic() + TIMEOUT
    with consumer(bootstrap, {"isolation.level": isolation, "enable.partition.eof": True, **dict(settings)}) as client:
        client.assign([TopicPartition(*it, OFFSET_BEGINNING) for it in partitions])
        while pending:
            positions = {it: records[it][-1].offset if records[it] else None for it in pending}
            assert time.monotonic() < deadline, f"a {isolation} consumer is stuck after the offsets {positions}"
            for message in client.consume(1000, 0.1):
                partition = message.topic(), message.partition()
                if not message.error():
                    records[partition].append(record_of(message))
                elif message.error().code() == KafkaError._PARTITION_EOF:
                    pending.discard(partition)
                else:
                    raise KafkaException(message.error())
    return records


class Writer:
    """A transactional producer that adds its records to a history."""

    def __init__(self, bootstrap, history, name):
        settings = {"transactional.id": name, "transaction.timeout.ms": 900_000, "batch.size": 30_000}
        self.producer, self.history = Producer(client_settings(bootstrap) | settings), history
        self.producer.init_transactions(TIMEOUT)
        self.records, self.commits = None, 0  # `records` are those of the open transaction

    def send(self, count):
        """Writes `count` records of 1 KB to each partition, and leaves the transaction open."""
        if self.records is None:
            self.producer.begin_transaction()
            self.records = []
        errors = []

        def on_delivery(error, message):
            if error:
                return errors.append(error)
            partition, record = (message.topic(), message.partition()), record_of(message)
            self.history.written[partition].append(record)
            return self.records.append((partition, record))

        for (topic, index), _ in itertools.product(self.history.partitions, range(count)):
            # Hexadecimal digits can be compressed, which makes the plugin's zstd chunks differ in size.
            key, value = b"%d" % random.randrange(KEYS), random.randbytes(500).hex()
            self.producer.produce(topic, value, key, index, on_delivery=on_delivery)
        assert not self.producer.flush(TIMEOUT) and not errors, f"records were not delivered: {errors[:1]}"

    def end(self, commit):
        (self.producer.commit_transaction if commit else self.producer.abort_transaction)(TIMEOUT)
        for partition, record in self.records if commit else []:
            self.history.committed[partition].append(record)
        self.records, self.commits = None, self.commits + commit

    def write(self, transactions, count=100):
        """Writes transactions, and aborts every third one."""
        for number in range(transactions):
            self.send(count)
            self.end(number % 3 != 1)


class Load(threading.Thread):
    """Writes transactions in the background. As a context manager, it starts and stops itself."""

    def __init__(self, writer):
        super().__init__(daemon=True)
        self.writer, self.stopping, self.error = writer, threading.Event(), None
        self.pause = threading.Lock()  # no transaction is open while another thread holds it

    def __enter__(self):
        self.start()
        return self

    def __exit__(self, *_):
        self.stopping.set()
        self.join(TIMEOUT)

    def run(self):
        try:
            while not self.stopping.wait(0.2):
                with self.pause:
                    self.writer.write(3, count=15)
        except Exception as error:
            self.error = error

    def await_commits(self, cluster, count, situation):
        target = self.writer.commits + count

        def check():
            assert not self.error, f"the producer has failed {situation}: {self.error}"
            return self.writer.commits < target and f"transactions do not commit {situation}"

        cluster.wait(check)
