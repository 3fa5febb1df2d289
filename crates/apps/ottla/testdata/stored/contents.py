"""Fills a node, and notes what the node has acknowledged. Records and offsets come from librdkafka."""

import json
from dataclasses import dataclass, field
from typing import Any

from confluent_kafka import Consumer, KafkaError, Message, Producer, TopicPartition
from confluent_kafka.admin import AdminClient, NewTopic
from node import TIMEOUT_SECONDS, Node

# An item of a command's JSON output, with the fields that the test compares.
Item = dict[str, Any]

# The timestamps of the records are 1 ms apart. The oldest version has no other way to roll a small segment.
SMALL_SEGMENTS = {"segment.ms": "25"}
RECORDS_PER_FLUSH = 10
KEYS = 7


@dataclass
class Topic:
    partitions: int
    configs: dict[str, str]
    committed: list[Item] = field(default_factory=list)
    aborted: list[Item] = field(default_factory=list)


@dataclass
class Hold:
    """A topic whose records have all expired, and the group that has not read them."""

    topic: str
    group: str


@dataclass
class Loss:
    """The first offset that a partition has lost."""

    topic: str
    partition: int
    offset: int


@dataclass
class Queue:
    """A share group. It has accepted the records of its topic that are neither pending nor dead letters."""

    group: str
    topic: str
    pending: list[Item]
    dead_letters: list[Item]


@dataclass
class Contents:
    """What the test expects of a cluster. `tests/node/stored` has the same types."""

    topics: dict[str, Topic] = field(default_factory=dict)
    deleted_topics: dict[str, Topic] = field(default_factory=dict)
    offsets: dict[str, list[Item]] = field(default_factory=dict)
    schemas: list[Item] = field(default_factory=list)
    users: list[Item] = field(default_factory=list)
    passwords: dict[str, str] = field(default_factory=dict)
    acls: list[Item] = field(default_factory=list)
    quotas: list[Item] = field(default_factory=list)
    # What the copies of a mirror have before its promotion.
    readable_copies: dict[str, Topic] = field(default_factory=dict)
    holds: list[Hold] = field(default_factory=list)
    losses: list[Loss] = field(default_factory=list)
    queues: list[Queue] = field(default_factory=list)


class Writer:
    def __init__(self, node: Node) -> None:
        self.node = node
        self.contents = Contents()
        self.producer = self.new_producer()
        self.sent_records = 0

    def new_producer(self) -> Producer:
        return Producer(self.node.client_config() | {"enable.idempotence": True})

    def add_topic(
        self, name: str, partitions: int, configs: dict[str, str], records: int, replicas: list[int] | None = None
    ) -> None:
        topic = NewTopic(name, partitions, config=configs)
        if replicas is not None:
            topic.replica_assignment = [replicas] * partitions

        admin = AdminClient(self.node.client_config())
        admin.create_topics([topic])[name].result()
        self.contents.topics[name] = Topic(partitions, configs)

        self.produce(name, records)

    def delete_topic(self, name: str) -> None:
        self.node.run(f"topic delete {name} --yes")
        self.contents.deleted_topics[name] = self.contents.topics.pop(name)

    def produce(self, topic: str, count: int) -> None:
        self.contents.topics[topic].committed += self.send(self.producer, topic, count)

    def commit_offsets(self, group: str, topic: str) -> None:
        """Commits the offset of each partition's last record."""
        offsets = {record["partition"]: record["offset"] for record in self.contents.topics[topic].committed}
        consumer = Consumer(self.node.client_config() | {"group.id": group})
        consumer.commit(offsets=[TopicPartition(topic, *entry) for entry in offsets.items()], asynchronous=False)
        consumer.close()

        self.note_offsets(group, topic, offsets)

    def add_transactions(self, topic: str, group: str) -> None:
        """Commits and aborts transactions in turn. Each also has an offset of the group."""
        self.add_topic(topic, 2, SMALL_SEGMENTS, records=0)
        consumer = Consumer(self.node.client_config() | {"group.id": group})
        producer = Producer(self.node.client_config() | {"transactional.id": "finished"})
        producer.init_transactions(TIMEOUT_SECONDS)

        for number in range(6):
            producer.begin_transaction()
            records = self.send(producer, topic, 8)
            offsets = [TopicPartition(topic, 0, number)]
            producer.send_offsets_to_transaction(offsets, consumer.consumer_group_metadata(), TIMEOUT_SECONDS)

            if number % 2 == 0:
                producer.commit_transaction(TIMEOUT_SECONDS)
                self.contents.topics[topic].committed += records
                self.note_offsets(group, topic, {0: number})
            else:
                producer.abort_transaction(TIMEOUT_SECONDS)
                self.contents.topics[topic].aborted += records

        consumer.close()

    def leave_transaction_open(self, topic: str) -> None:
        """The next node has to abort it after its timeout, or the records after it stay invisible."""
        producer = Producer(self.node.client_config() | {"transactional.id": "open", "transaction.timeout.ms": 10_000})
        producer.init_transactions(TIMEOUT_SECONDS)
        producer.begin_transaction()
        self.contents.topics[topic].aborted += self.send(producer, topic, 4)

        self.produce(topic, 4)

    def add_schema(self, subject: str, field_names: list[str]) -> None:
        fields = [{"name": name, "type": "int", "default": 0} for name in field_names]
        schema = json.dumps({"type": "record", "name": "Order", "fields": fields}, separators=(",", ":"))
        [registered] = self.node.run(f"schema register - --format avro --subject {subject}", stdin=schema)

        self.contents.schemas += self.node.run(f"schema get {subject}:{registered['version']}")

    def add_user(self, name: str) -> None:
        password = f"password-of-{name}"
        self.node.run(f"user create {name} --password-stdin", stdin=password)
        self.node.run(f"quota set --user {name} --produce 1MiB")

        self.contents.passwords[name] = password
        self.contents.users = self.node.run("user list")
        self.contents.quotas = self.node.run("quota list")

    def add_acls(self, user: str, topic: str) -> None:
        self.node.run(f"acl add --principal {user} --consumer --topic {topic} --group {user}")
        self.node.run(f"acl add --principal {user} --deny --operation write --topic {topic} --prefix")

        self.contents.acls = self.node.run("acl list")

    def note_offsets(self, group: str, topic: str, offsets: dict[int, int]) -> None:
        self.contents.offsets[group] = [
            {"topic": topic, "partition": partition, "committed_offset": offset}
            for partition, offset in offsets.items()
        ]

    def send(self, producer: Producer, topic: str, count: int) -> list[Item]:
        """Sends records with unique values, and returns them with the offsets that the node has acknowledged."""
        acknowledged: list[Item] = []
        for index in range(count):
            self.send_one(producer, topic, acknowledged)
            if index % RECORDS_PER_FLUSH == RECORDS_PER_FLUSH - 1:
                producer.flush(TIMEOUT_SECONDS)

        producer.flush(TIMEOUT_SECONDS)
        if len(acknowledged) != count:
            raise RuntimeError(f"only {len(acknowledged)} of {count} records of {topic} were acknowledged")
        return acknowledged

    def send_one(self, producer: Producer, topic: str, acknowledged: list[Item]) -> None:
        number = self.sent_records
        self.sent_records += 1
        record = {
            "partition": number % self.contents.topics[topic].partitions,
            "timestamp": 1_700_000_000_000 + number,
            "key": f"key-{number % KEYS}",
            "value": f"value {number:05} of {topic}",
        }
        header = {"key": "number", "value": str(number)}

        def on_delivery(error: KafkaError | None, message: Message) -> None:
            if error is None:
                acknowledged.append(record | {"offset": message.offset(), "headers": [header]})

        producer.produce(topic, headers=[(header["key"], header["value"])], on_delivery=on_delivery, **record)
