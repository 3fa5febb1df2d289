"""The demanding but correct applications of `bench/run applications`.

An application takes a running broker, and raises HarnessError if the broker stops it. Weeks and days pass as fast as
the broker allows, so nothing expires meanwhile.
"""

import concurrent.futures
import os
import struct
import time

from harness.connection import array, string
from harness.paths import HarnessError, wait_until

from ..protocol import Connection, check, one_record, produce_body
from .floods import partition_errors

PRODUCE, LIST_OFFSETS, OFFSET_COMMIT, FIND_COORDINATOR = 0, 2, 8, 10
INIT_PRODUCER_ID, ADD_PARTITIONS_TO_TXN, END_TXN = 22, 24, 26
TRANSACTIONAL = 0x10  # an attribute of a batch
DAY_MS = 86_400_000
CONNECTIONS = 8
PATIENCE = 120  # seconds for which a client retries


def retry(action, send):
    """Calls `send` until it returns the error code 0 and a value, and returns that value."""
    deadline = time.monotonic() + PATIENCE
    while (result := send())[0] and time.monotonic() < deadline:
        time.sleep(0.02)
    check(result[0], action)
    return result[1]


def in_parallel(broker, count, task):
    """Calls `task(connection, number)` for each number below `count`, roughly in order."""

    def work(first):
        with Connection(broker.port) as connection:
            for number in range(first, count, CONNECTIONS):
                task(connection, number)

    with concurrent.futures.ThreadPoolExecutor(CONNECTIONS) as pool:
        list(pool.map(work, range(CONNECTIONS)))


class Producer:
    def __init__(self, connection, transactional_id=None):
        self.connection, self.transactional_id = connection, transactional_id
        self.name = string(transactional_id) if transactional_id else struct.pack(">h", -1)

        def send():
            response = connection.call(INIT_PRODUCER_ID, 1, self.name + struct.pack(">i", 900_000))
            code, *producer = struct.unpack(">4xhqh", response)
            return code, producer

        self.id, self.epoch = retry(f"initializing {transactional_id or 'a producer'}", send)

    def write(self, topic, partitions):
        """Writes the producer's first record to each partition, and returns the offset in the last."""
        records = one_record(
            producer=(self.id, self.epoch, 0), attributes=TRANSACTIONAL if self.transactional_id else 0
        )
        body = self.name + produce_body(topic, dict.fromkeys(partitions, records))[2:]

        def send():
            response = self.connection.call(PRODUCE, 7, body)[:-4]
            return any_error(response, len(partitions)), struct.unpack(">q", response[-24:-16])[0]

        return retry(f"writing with producer {self.id}", send)

    def begin(self, topic, partition):
        self.request("beginning", ADD_PARTITIONS_TO_TXN, array([string(topic) + array([struct.pack(">i", partition)])]))
        self.write(topic, [partition])
        return self

    def commit(self):
        self.request("committing", END_TXN, b"\1")
        return self

    def request(self, action, api, rest):
        body = self.name + struct.pack(">qh", self.id, self.epoch) + rest
        retry(f"{action} {self.transactional_id}", lambda: (last_code(self.connection.call(api, 1, body)), None))


def last_code(response):
    return struct.unpack(">h", response[-2:])[0]


def any_error(produce_response, count):
    return max(partition_errors(produce_response, ">4xh24x", count), key=bool)


def flink_week(broker):
    """Four subtasks take a new transactional id every 10 s. Every tenth id writes a record and commits."""
    broker.create_topic("totals", 4)
    ids = 4 * 7 * DAY_MS // 10_000

    def checkpoint(connection, number):
        producer = Producer(connection, f"totals-{number % 4}-{number // 4}")
        if number // 4 % 10 == 0:
            producer.begin("totals", number % 4).commit()

    with Connection(broker.port) as connection:
        connection.call(FIND_COORDINATOR, 1, string("any") + b"\1")
        stopped = [Producer(connection, f"stopped-0-{number}").begin("totals", 0).commit() for number in range(100)]
        idle = Producer(connection, "billing-1")

    in_parallel(broker, ids, checkpoint)

    with Connection(broker.port) as connection:
        completed = Producer(connection, f"totals-0-{ids // 4}").begin("totals", 0).commit()
        prepared = Producer(connection, f"totals-1-{ids // 4}").begin("totals", 1)

    broker.kill()
    broker.start().wait()

    # A job recovers by committing the transactions of its last checkpoint, whether it has done so before or not.
    with Connection(broker.port) as connection:
        for producer in (completed, prepared, stopped[-1], idle):
            producer.connection = connection
        for producer in (completed, prepared, stopped[-1], idle.begin("totals", 0)):
            producer.commit()
        in_parallel(broker, 400, lambda other, number: checkpoint(other, ids + 4 + number))


def short_lived_producers(broker):
    """One idempotent producer per second for a day, beside one that keeps running."""
    broker.create_topic("events", 7)
    with Connection(broker.port) as connection:
        running = Producer(connection)
        offset = running.write("events", [0])

    in_parallel(broker, DAY_MS // 1000, lambda other, number: Producer(other).write("events", [number % 6]))

    with Connection(broker.port) as running.connection:
        running.write("events", [6])
        if running.write("events", [0]) != offset:
            raise HarnessError("a retry was not recognized as a duplicate")


def restarting_service(broker):
    """A service that writes to 3,000 partitions starts 50 times in a day."""
    broker.create_topic("wide", 3000)
    with Connection(broker.port) as connection:
        for _ in range(50):
            Producer(connection).write("wide", range(3000))


def many_segments(broker):
    """200 partitions have daily segments for 30 days, and another topic must delete its records after 5 s."""
    broker.create_topic("archive", 200, segment_ms=DAY_MS, retention_ms=32 * DAY_MS)
    broker.create_topic("sessions", 1, segment_ms=2000, retention_ms=5000)

    with Connection(broker.port) as connection:
        for age in range(29, -1, -1):
            records = one_record(timestamp=int(time.time() * 1000) - age * (DAY_MS + 60_000))
            body = produce_body("archive", dict.fromkeys(range(200), records))
            retry("archiving", lambda body=body: (any_error(connection.call(PRODUCE, 7, body)[:-4], 200), None))

        def has_deleted():
            check(connection.produce("sessions", 0, one_record()), "writing")
            earliest = struct.pack(">i", -1) + array([string("sessions") + array([struct.pack(">iq", 0, -2)])])
            return struct.unpack(">q", connection.call(LIST_OFFSETS, 1, earliest)[-8:])[0] > 0

        wait_until(has_deleted, "the expired record stays", 60, 0.5)


def large_requests(broker):
    """One request has three records of 8 MB, and another 30 batches of 700 KB."""
    broker.create_topic("files", 30, max_message_bytes=10 << 20)
    with Connection(broker.port) as connection:
        for partitions, size in [(3, 8_000_000), (30, 700_000)]:
            body = produce_body("files", dict.fromkeys(range(partitions), one_record(os.urandom(size))))
            retry("uploading", lambda b=body, n=partitions: (any_error(connection.call(PRODUCE, 7, b)[:-4], n), None))


def large_topic_configs(broker):
    """100 topics have 60 KB of configs each, and the same client then adds a quota."""
    replicas = ",".join(f"{index}:1" for index in range(4500))
    configs = {f"{side}_replication_throttled_replicas": replicas for side in ("leader", "follower")}
    for number in range(100):
        broker.create_topic(f"throttled-{number}", 1, **configs)
    with Connection(broker.port) as connection:
        connection.set_quota("tenant", "producer_byte_rate", 1e6)


def many_groups(broker):
    """300 groups have offsets for 60 partitions. Ottla must also monitor the lag of them all."""
    broker.create_topic("orders", 60)
    rows = array(struct.pack(">iq", index, 0) + string("") for index in range(60))

    def commit(connection, number):
        body = string(f"group-{number}") + struct.pack(">i", -1) + string("") + struct.pack(">q", -1)
        body += array([string("orders") + rows])
        retry("committing", lambda: (last_code(connection.call(OFFSET_COMMIT, 2, body)), None))

    with Connection(broker.port) as connection:
        connection.call(FIND_COORDINATOR, 1, string("any") + b"\0")
    in_parallel(broker, 300, commit)

    def is_monitored():
        lines = broker.wait_until_ready().scrape().splitlines()
        return len({line.split('group="')[1].split('"')[0] for line in lines if 'group="' in line}) == 300

    if broker.kind == "ottla":
        wait_until(is_monitored, "some groups are not monitored", 120, 2)


APPLICATIONS = {
    application.__name__.replace("_", "-"): application
    for application in (
        flink_week,
        short_lived_producers,
        restarting_service,
        many_segments,
        large_requests,
        large_topic_configs,
        many_groups,
    )
}
