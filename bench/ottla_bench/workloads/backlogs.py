"""Workloads that read older records.

A client library allocates and parses each response, which takes longer than any broker needs to send it. So most of
them read a topic once to learn the requests, and then repeat them. The responses go into one reused buffer.
"""

import collections
import os
import random
import struct
import time

from harness.connection import Cursor, array, string
from harness.paths import HarnessError

from .. import clients, machine
from ..protocol import Connection, check
from ..units import GIB, MIB

TOPIC = "bench"
PARTITIONS = 6
FETCH = (1, 4)
# Ottla does not verify records that were appended or verified within this time.
RECENT_S = 1


def fetch_body(offsets):
    """Asks for 1 MiB from each partition in `offsets`, with the other defaults of Java's consumer."""
    partitions = array(struct.pack(">iqi", partition, offset, MIB) for partition, offset in offsets.items())
    return struct.pack(">iiiib", -1, 0, 1, 50 * MIB, 0) + array([string(TOPIC) + partitions])


def next_offsets(response):
    """Returns the offset after the last whole batch of each partition that has more records."""
    cursor = Cursor(response)
    cursor.skip(4)
    offsets = {}
    for _ in range(cursor.read("i")):
        cursor.string()
        for _ in range(cursor.read("i")):
            partition = cursor.read("i")
            check(cursor.read("h"), "a fetch")
            high_watermark = cursor.read("q")
            cursor.skip(8)
            cursor.skip(16 * max(0, cursor.read("i")))

            size = cursor.read("i")
            offset = offset_after(memoryview(response)[cursor.position : cursor.position + size])
            cursor.skip(size)
            if offset is not None and offset < high_watermark:
                offsets[partition] = offset
    return offsets


def offset_after(records):
    """Apache Kafka ends a response in the middle of a batch, which a client has to fetch again."""
    offset = None
    position = 0
    while position + 27 <= len(records):
        base_offset, length, last_offset_delta = struct.unpack_from(">qi11xi", records, position)
        position += 12 + length
        if position <= len(records):
            offset = base_offset + last_offset_delta + 1
    return offset


def fill(broker, record_bytes, batch_bytes, mib):
    records = mib * MIB // record_bytes
    if TOPIC in broker.topics:
        return records

    broker.create_topic(TOPIC, PARTITIONS)
    batching = clients.properties(f"batch.size={batch_bytes}", "linger.ms=50")
    clients.rdk("produce", broker, TOPIC, record_bytes, 200, "-n", records, *clients.PRODUCER, *batching)
    os.sync()
    return records


def read_once(connection):
    """Reads the whole topic. Returns each request with the size of its response."""
    fetches = []
    offsets = dict.fromkeys(range(PARTITIONS), 0)
    while offsets:
        body = fetch_body(offsets)
        response = connection.call(*FETCH, body)
        fetches.append((body, len(response)))
        offsets = next_offsets(response)
    return fetches


def repeat(broker, connection, fetches, seconds, prepare=lambda: None):
    """Sends the same fetches again and again, and returns the time and the broker's CPU for one pass."""
    total = collections.Counter()
    deadline = time.monotonic() + seconds
    while not total or time.monotonic() < deadline:
        time.sleep(RECENT_S)
        prepare()

        cpu_before = broker.cpu()
        started = time.monotonic()
        for body, size in fetches:
            if connection.call_and_discard(*FETCH, body) != size:
                raise HarnessError("a fetch has returned other records than before")
        total.update(passes=1, seconds=time.monotonic() - started, cpu=broker.cpu() - cpu_before)
    return total["seconds"] / total["passes"], total["cpu"] / total["passes"]


def backlog(broker, seconds, record_bytes, batch_bytes, mib, is_cached=True):
    """Measures a consumer that reads a topic from its beginning."""
    fill(broker, record_bytes, batch_bytes, mib)

    def prepare():
        if not is_cached:
            machine.evict_from_page_cache(broker.segments(TOPIC))

    with Connection(broker.port) as connection:
        elapsed, cpu = repeat(broker, connection, read_once(connection), seconds, prepare)
    return {"mib_per_s": mib / elapsed, "broker_cpu_s_per_gib": cpu / (mib * MIB / GIB)}


def with_librdkafka(broker, seconds, record_bytes, batch_bytes, mib):
    """Like `backlog`, but the client library is the bottleneck, as in an application."""
    records = fill(broker, record_bytes, batch_bytes, mib)
    total = collections.Counter()
    deadline = time.monotonic() + seconds
    while not total or time.monotonic() < deadline:
        time.sleep(RECENT_S)

        before = broker.cpu()
        metrics = clients.rdk("consume", broker, TOPIC, record_bytes, 200, "-n", records, *clients.BACKLOG)
        del metrics["mode"]
        total.update(metrics, broker_cpu=broker.cpu() - before)
    return clients.per_gib(total, total["broker_cpu"])


def seek(broker, seconds, reads=500):
    """Measures a client that reads 1 MiB at random offsets of 1 GiB in the page cache."""
    records = fill(broker, record_bytes=1024, batch_bytes=16384, mib=1024)
    pick = random.Random(1).randrange
    bodies = [fetch_body({pick(PARTITIONS): pick(records // PARTITIONS * 9 // 10)}) for _ in range(reads)]

    with Connection(broker.port) as connection:
        fetches = [(body, connection.call_and_discard(*FETCH, body)) for body in bodies]
        if min(size for _, size in fetches) < MIB // 2:
            raise HarnessError("a fetch has returned too few records")
        elapsed, cpu = repeat(broker, connection, fetches, seconds)
    return {"reads_per_s": reads / elapsed, "broker_cpu_us_per_read": cpu * 1e6 / reads}
