"""With `ottla.flush.before.ack=false`, a power loss may take recent records, but nothing else goes wrong."""

import contextlib
import enum

import pytest
from confluent_kafka import Consumer, Producer, ShareConsumer, TopicPartition

from harness import health
from harness.paths import wait_until
from harness.remedies.mirror import Mirror

from . import MARKS, NEEDS_DISKS
from .nodes import PoweredCluster

pytestmark = [*MARKS, NEEDS_DISKS]

TOPIC, GROUP = "orders", "billing"
TIMEOUT = 60  # seconds


class Progress(enum.Enum):
    """How a group stores its progress."""

    COMMIT_WITH_EPOCH = "commit_with_epoch"
    COMMIT_WITHOUT_EPOCH = "commit_without_epoch"
    SHARE_ACKNOWLEDGEMENT = "share_acknowledgement"


@pytest.fixture
def start(directory, cleanup):
    """Returns a function that starts a cluster without flushes."""

    def start(size=1, settings=()):
        cluster = PoweredCluster(directory, cleanup, size, {"ottla.flush.before.ack": "false"} | dict(settings))
        cluster.start()
        return cluster

    return start


def test_restored_topic_is_on_disk(start, directory):
    bucket = directory / "bucket"
    bucket.mkdir()
    cluster = start(settings={"ottla.remote.storage.url": bucket, "ottla.backup.interval.ms": 300_000})
    values = produce(cluster, "old")
    cluster.ottla("backup", "now")
    cluster.ottla("topic", "delete", TOPIC, "--yes")
    cluster.ottla("backup", "now")

    cluster.ottla("restore", bucket, "--topic", TOPIC)
    cluster.black_out()

    assert read(cluster) == values


def test_promoted_mirror_is_on_disk(start, directory, cleanup):
    cluster = start()
    mirror = Mirror(directory, cleanup, cluster)
    mirror.source.ottla("group", "seek", GROUP, "--create", "--to", "@latest", "--topic", TOPIC, "--yes")
    offsets = mirror.source.committed_offsets(GROUP)
    assert sum(offsets.values()) == len(mirror.values)
    mirror.start()
    mirror.await_copy()

    mirror.promote("--yes")
    cluster.black_out()

    assert sorted(read(cluster)) == mirror.values
    assert cluster.committed_offsets(GROUP) == offsets


def test_moved_replica_is_on_disk(start):
    cluster = start(2)
    cluster.ottla("topic", "create", TOPIC, "--partitions", 1, "--replication-factor", 1)
    values = produce(cluster, "old")
    cluster.write_back_all()
    [partition] = cluster.describe("topic", TOPIC)["partitions"]
    [target] = [node for node in cluster.nodes if node.number != partition["leader"]]

    cluster.ottla("partition", "move", TOPIC, "--partition", 0, "--to", target.number, "--yes")
    cluster.black_out()

    assert read(cluster) == values


@pytest.mark.parametrize(
    "change",
    [
        f"--topic {TOPIC} ottla.flush.before.ack=true",
        "--cluster ottla.flush.before.ack=true",
        f"--topic {TOPIC} flush.messages=1",
    ],
    ids=["topic", "cluster", "flush_messages"],
)
def test_turning_flushes_on_flushes_an_idle_topic(start, change):
    cluster = start()
    [node] = cluster.nodes
    values = produce(cluster, "idle")

    cluster.ottla("config", "set", *change.split())
    wait_until(lambda: cluster.metrics(node)["ottla_logs_flushing"] == 0, "the flushes do not end")
    cluster.black_out()

    assert read(cluster) == values


def test_aborted_transaction_stays_invisible(start):
    """The disk gets the transaction's record and its result, but no write-back of the abort marker."""
    cluster = start()
    producer = begin_second_transaction(cluster)
    cluster.write_back(f"{TOPIC}-0/*.log")

    producer.abort_transaction(TIMEOUT)
    wait_until(lambda: "CompleteAbort" in cluster.ottla("txn", "list", "--output", "json"), "the abort does not end")
    cluster.write_back("__transaction_state-*/*.log")
    del producer
    cluster.black_out()

    assert commit_and_read(cluster, "last") == ["first", "last"]


def test_open_transaction_is_not_committed_by_the_next_one(start):
    """The disk gets the transaction's record, but no write-back of the coordinator's state."""
    cluster = start()
    producer = begin_second_transaction(cluster)

    cluster.write_back(f"{TOPIC}-0/*.log")
    del producer
    cluster.black_out()

    assert commit_and_read(cluster, "last") == ["first", "last"]


def test_transactional_producer_is_not_locked_out(start):
    """The disk gets the partition's producer epochs, but no write-back of the coordinator's."""
    cluster = start()
    commit_and_read(cluster, "first")
    cluster.write_back_all()
    values = [f"epoch-{number}" for number in range(5)]
    for value in values:
        commit_and_read(cluster, value)

    cluster.write_back(f"{TOPIC}-0/*.log")
    cluster.black_out()

    assert commit_and_read(cluster, "last") == ["first", *values, "last"]


@pytest.mark.parametrize("progress", Progress, ids=lambda progress: progress.value)
def test_group_skips_no_new_record(start, progress):
    """The disk gets the group's progress, but not the records that the group has read."""
    cluster = start()
    is_share_group = progress is Progress.SHARE_ACKNOWLEDGEMENT
    produce(cluster, "old")
    flags = ["--share"] if is_share_group else []
    cluster.ottla("group", "seek", GROUP, "--create", *flags, "--to", "@earliest", "--topic", TOPIC, "--yes")
    cluster.write_back_all()

    unflushed = produce(cluster, "unflushed")
    consume_in_group(cluster, progress, until=unflushed[-1])
    cluster.write_back("__share_group_state-*/*.log" if is_share_group else "__consumer_offsets-*/*.log")
    cluster.black_out()
    assert unflushed[-1] not in read(cluster)

    # The producer returns first, and passes the group's offset.
    new = produce(cluster, "new", 2 * len(unflushed))
    assert consume_in_group(cluster, progress, until=new[-1]) == new


@pytest.mark.parametrize("size", [1, 3], ids=["one_node", "three_nodes"])
def test_health_names_the_loss(start, size):
    cluster = start(size)
    old = produce(cluster, "old")
    cluster.write_back_all()
    unflushed = produce(cluster, "unflushed")

    cluster.black_out()
    end_offset = len(read(cluster))
    assert len(old) <= end_offset < len(old) + len(unflushed)

    def losses():
        sentences = [row["sentence"] for row in health.failures(cluster.health()) if row["kind"] == "lost_records"]
        return [sentence for sentence in sentences if TOPIC in sentence]

    wait_until(losses, "the health check reports no loss", 30, interval=0.5)
    [sentence] = losses()
    assert f"{TOPIC}-0 from offset {end_offset}." in sentence


def produce(cluster, prefix, count=1000):
    values = [f"{prefix}-{number}" for number in range(count)]
    cluster.ottla("produce", TOPIC, "--create", *values)
    return values


def read(cluster):
    return cluster.ottla("consume", TOPIC, "--exit-at-end", "--quiet", "--isolation", "read-committed").split()


def client_properties(cluster):
    return {"bootstrap.servers": cluster.bootstrap, "log_level": 0}


def commit_and_read(cluster, value):
    """Commits a value with a new producer. Returns all committed values, once they include that one."""
    cluster.ottla("produce", TOPIC, "--create", "--transactional-id", "payments", value)
    wait_until(lambda: value in read(cluster), f"{value} does not become visible", TIMEOUT)
    return read(cluster)


def begin_second_transaction(cluster):
    """Commits "first" to the disk. Returns a producer that has written another record in an open transaction."""
    commit_and_read(cluster, "first")
    producer = Producer(client_properties(cluster) | {"transactional.id": "payments"})
    producer.init_transactions(TIMEOUT)
    cluster.write_back_all()

    producer.begin_transaction()
    producer.produce(TOPIC, "uncommitted")
    assert producer.flush(TIMEOUT) == 0
    return producer


def consume_in_group(cluster, progress, until):
    """Returns the values that the group gets up to `until`, and stores its progress."""
    properties = client_properties(cluster) | {"group.id": GROUP}
    is_share_group = progress is Progress.SHARE_ACKNOWLEDGEMENT
    consumer = ShareConsumer(properties) if is_share_group else Consumer(properties | {"enable.auto.commit": False})
    messages = []

    def has_read_all():
        batch = consumer.poll(0.1) if is_share_group else consumer.consume(1000, 0.1)
        messages.extend(message for message in batch if not message.error())
        return messages and messages[-1].value().decode() == until

    with contextlib.closing(consumer):
        consumer.subscribe([TOPIC])
        wait_until(has_read_all, f"the group does not get {until}", TIMEOUT)

        last = messages[-1]
        if is_share_group:
            assert not any(consumer.commit_sync(TIMEOUT).values())
        elif progress is Progress.COMMIT_WITH_EPOCH:
            position = TopicPartition(TOPIC, 0, last.offset() + 1, leader_epoch=last.leader_epoch())
            consumer.commit(offsets=[position], asynchronous=False)
        else:
            consumer.commit(offsets=[TopicPartition(TOPIC, 0, last.offset() + 1)], asynchronous=False)

    return [message.value().decode() for message in messages]
