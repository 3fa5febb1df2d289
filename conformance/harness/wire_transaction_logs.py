"""Raw request cases for transactions at the partition leader: appends, markers and isolation levels."""

import itertools

from .scenarios import BASE_TIMESTAMP
from .wire import batch, fetch_body, produce_body
from .wire_groups import topic_of
from .wire_transactions import ABSENT_PRODUCER_ID, ONE_SEGMENT, PRODUCE_V2, Producer, send, set_up

READ_UNCOMMITTED, READ_COMMITTED = 0, 1
LATEST, EARLIEST, MAX_TIMESTAMP = -1, -2, -3


def describe_producers(s, label, topic, partitions):
    send(s, label, "DESCRIBE_PRODUCERS", 0, {"topics": [{"name": topic, "partitionIndexes": partitions}]})


def create_per_version(s, version, partitions):
    """Creates a topic for one version, so that all versions see the same offsets. Returns its name."""
    topic = f"{topic_of(s)}.{version}"
    s.create(topic, partitions, **ONE_SEGMENT)
    return topic


def produce(s):
    set_up(s)
    marker = {"marker": "COMMIT", "records": []}
    for v in range(3, 14):
        producer = Producer(s, topic=create_per_version(s, v, partitions=4))

        def step(label, *body, v=v, producer=producer, **extra):
            send(s, label, "PRODUCE", v, producer.produce_body(*body, **extra))

        def check(label, v=v, producer=producer):
            producer.trace_state(label, v)
            describe_producers(s, f"producers after: {label}", producer.topic, [0, 1, 2, 3])

        step("no transactional id", transactionalId=None)
        for label, overrides in producer.wrong_identities().items():
            step(label, **overrides)
        step("partition 9 of 4", 9)
        check("invalid requests")
        step("no transaction is open", 1)
        check("no transaction is open")

        producer.add(0, 3)
        step("first batch")
        step("first batch again")
        step("second batch", 0, 2)
        step("gap", 0, 9)
        step("partition that was not added", 2)
        step("first sequence not 0", 3, 5)
        # Apache Kafka remembers the lowest sequence that failed verification, and rejects higher ones. The next four
        # steps therefore all use sequence 4.
        step("open, no transactional id", 0, 4, transactionalId=None)
        step("open, stale epoch", 0, 4, producerEpoch=producer.epoch - 1)
        step("open, future epoch", 0, 4, producerEpoch=producer.epoch + 1)
        step("open, non-transactional batch", 0, 4, batch_fields={"transactional": False}, transactionalId=None)
        step("marker", 0, -1, batch_fields=marker)
        step("marker with a sequence", 0, 4, batch_fields=marker)
        check("an open transaction")

        epoch = producer.epoch
        producer.end(committed=True, bump_epoch=v >= PRODUCE_V2)
        step("delayed past the commit", 0, 4, producerEpoch=epoch)
        check("the commit")

        producer.add(0)
        step("delayed into the next transaction", 0, 4, producerEpoch=epoch)
        epoch = producer.epoch
        producer.init()
        step("fenced by a new producer", 0, 6, producerEpoch=epoch)
        check("fencing")


def write_markers(s):
    set_up(s)
    for v in (1, 2):
        topic = create_per_version(s, v, partitions=4)
        producer, other = Producer(s, topic=topic), Producer(s, "other", topic)
        for partition in range(4):
            producer.produce(partition)
        other.produce(2)

        def write(label, *markers, v=v, topic=topic):
            send(s, label, "WRITE_TXN_MARKERS", v, {"markers": markers})
            describe_producers(s, f"producers after: {label}", topic, [0, 1, 2, 3])

        first = {topic: [0]}
        write("no markers")
        write("no topics", producer.marker({}))
        write("absent topic and partition", producer.marker({"wire.absent": [0], topic: [9]}))
        write("stale epoch", producer.marker(first, producerEpoch=0))
        write("abort", producer.marker(first, coordinator_epoch=5))
        write("abort again", producer.marker(first, coordinator_epoch=5))
        write("stale coordinator epoch", producer.marker(first, coordinator_epoch=4))
        write("unknown producer", producer.marker(first, producerId=ABSENT_PRODUCER_ID))
        write("commit, and partition 9 of 4", producer.marker({topic: [1, 9]}, committed=True, producerEpoch=2))
        write("two producers", producer.marker({topic: [2]}), other.marker({topic: [2]}, committed=True))
        if v >= 2:  # KIP-1228
            for label, epoch in (("current epoch", 1), ("next epoch", 2), ("next epoch again", 2)):
                marker = producer.marker({topic: [3]}, transaction_version=2, producerEpoch=epoch)
                write(f"transaction version 2, {label}", marker)
        for partition in (0, 1):
            body = fetch_body(s, topic, partition=partition, isolation=READ_COMMITTED)
            s.request(f"contents of partition {partition}", "FETCH", [12], body)


def fetch(s):
    set_up(s)
    topic, a, b = topic_of(s), Producer(s, "a"), Producer(s, "b")

    def produce_plain():
        a.require("PRODUCE", 11, produce_body(s, topic, [batch()]))

    def read(label, offset, isolation=READ_COMMITTED):
        s.request(label, "FETCH", range(4, 19), fetch_body(s, topic, offset, isolation=isolation))

    a.produce()  # offsets 0 and 1
    read("only an open transaction", 0)
    b.produce()  # 2 and 3
    produce_plain()  # 4
    b.end(committed=True)  # 5
    read("a commit behind an open transaction", 0)
    a.end(committed=False)  # 6
    a.produce(sequence=2)  # 7 and 8
    a.end(committed=False, bump_epoch=True)  # 9
    b.produce(sequence=2)  # 10 and 11
    produce_plain()  # 12
    read("from 0", 0)
    read("from 0, read uncommitted", 0, READ_UNCOMMITTED)
    read("from inside an aborted transaction", 4)
    read("from an abort marker", 6)
    read("from after an abort marker", 7)
    read("from the last stable offset", 10)
    read("from above the last stable offset", 12)
    read("from the end", 13)
    read("past the end", 14)
    describe_producers(s, "producers", topic, [0])

    waiting = fetch_body(s, topic, 10, isolation=READ_COMMITTED, wait=30_000, minimum=1)
    s.raw("FETCH", 12, waiting, connection="waiting", wait=False)
    b.end(committed=True)
    s.request("a waiting fetch after the commit", "FETCH", [12], None, connection="waiting")


def list_offsets(s):
    set_up(s)
    producer = Producer(s)
    producer.require("PRODUCE", 11, produce_body(s, topic_of(s), [batch(2)]))
    producer.produce(count=5)
    timestamps = {
        "latest": LATEST,
        "earliest": EARLIEST,
        "max timestamp": MAX_TIMESTAMP,
        "a time before the transaction": BASE_TIMESTAMP + 1000,
        "a time in the transaction": BASE_TIMESTAMP + 3000,
    }
    levels = {"read uncommitted": READ_UNCOMMITTED, "read committed": READ_COMMITTED}

    def list_all(state):
        for (label, timestamp), (level, isolation) in itertools.product(timestamps.items(), levels.items()):
            topics = [{"name": topic_of(s), "partitions": [{"partitionIndex": 0, "timestamp": timestamp}]}]
            body = {"replicaId": -1, "isolationLevel": isolation, "topics": topics}
            s.request(f"{state}, {label}, {level}", "LIST_OFFSETS", range(2, 12), body)

    list_all("open")
    producer.end(committed=False)
    list_all("aborted")


CASES = {
    "Produce-transactional": produce,
    "WriteTxnMarkers": write_markers,
    "Fetch-transactional": fetch,
    "ListOffsets-transactional": list_offsets,
}
