"""A minimal client with hand-encoded requests. Unlike a real one, it can read each replica, and it never retries."""

import functools
import struct
import time

from ..cluster.replicas import HEADER, varint
from ..connection import Connection, Cursor, array, crc32c, string

PRODUCE, FETCH, LIST_OFFSETS, OFFSET_COMMIT, OFFSET_FETCH, CREATE_TOPICS = 0, 1, 2, 8, 9, 19
INIT_PRODUCER_ID, ADD_PARTITIONS_TO_TXN, END_TXN, DESCRIBE_TRANSACTIONS = 22, 24, 26, 65
TRANSACTIONAL, CONTROL = 0x10, 0x20
CRC_START = 21  # the checksum covers a batch from this byte on
DAY_MS = 86_400_000
cached_crc32c = functools.cache(crc32c)


class Unavailable(Exception):
    """The node returned an error or a corrupt batch, or did not respond."""


def unsigned_varint(value):
    return bytes([value]) if value < 0x80 else bytes([value & 0x7F | 0x80]) + unsigned_varint(value >> 7)


def sized(data):
    return unsigned_varint(2 * len(data)) + data


def encode_batch(records, producer, sequence):
    """Returns a transactional batch of (key, value) pairs."""
    body = b"".join(
        sized(bytes([0, 0, 2 * delta]) + sized(key) + sized(value) + b"\0")
        for delta, (key, value) in enumerate(records)
    )
    now, count = int(time.time() * 1000), len(records)
    checked = struct.pack(">hiqqqhii", TRANSACTIONAL, count - 1, now, now, *producer, sequence, count) + body
    return struct.pack(">qiibI", 0, len(checked) + 9, -1, 2, cached_crc32c(checked)) + checked


def split_batches(data):
    """Yields the complete batches of a fetch response, and verifies their checksums as a consumer does."""
    position = 0
    while position + HEADER.size <= len(data):
        _, length, _, magic, crc, *_ = HEADER.unpack_from(data, position)
        batch = data[position : position + 12 + length]
        if magic == 2 and len(batch) < 12 + length:
            return
        if magic != 2 or len(batch) < HEADER.size or cached_crc32c(batch[CRC_START:]) != crc:
            raise Unavailable("a corrupt batch")
        yield batch
        position += len(batch)


def offsets_of(batch):
    header = HEADER.unpack_from(batch)
    return range(header[0], header[0] + header[6] + 1)


def records_of(batch):
    """Yields each record's key, and its encoded value and headers."""
    position = HEADER.size
    while position < len(batch):
        length, start = varint(batch, position)
        position = start + length
        _, cursor = varint(batch, start + 1)  # skip the attributes and the timestamp delta
        _, cursor = varint(batch, cursor)
        key, cursor = varint(batch, cursor)
        yield batch[cursor : cursor + key], batch[cursor + key : position]


def check(code):
    if code:
        raise Unavailable(f"error {code}")


class Client:
    """Talks to one node. A partition is a (topic, index) pair."""

    def __init__(self, port):
        self.port, self.connection = port, None

    def call(self, api, version, body):
        try:
            self.connection = self.connection or Connection(self.port, timeout=20, client_id="damage")
            return self.connection.exchange(api, version, body)
        except OSError as error:
            self.connection = None
            raise Unavailable(f"no response: {error}") from None

    def create_topic(self, name, partitions, configs):
        """Creates a topic whose partitions all have the replicas 1, 2 and 3."""
        replicas = array(struct.pack(">5i", index, 3, 1, 2, 3) for index in range(partitions))
        settings = array(string(key) + string(str(value)) for key, value in configs.items())
        topic = string(name) + struct.pack(">ih", -1, -1) + replicas + settings
        response = self.call(CREATE_TOPICS, 4, array([topic]) + struct.pack(">i?", 60000, False))
        response.skip(8), response.string()
        check(response.read("h"))

    def init_producer(self, transactional_id):
        """Returns the producer id and epoch."""
        response = self.call(INIT_PRODUCER_ID, 1, string(transactional_id) + struct.pack(">i", DAY_MS))
        response.skip(4)
        check(response.read("h"))
        return response.read("q"), response.read("h")

    def producer_id(self, transactional_id):
        """Returns the coordinator's producer id for a transactional id, or None if it does not know the id."""
        name = unsigned_varint(len(transactional_id) + 1) + transactional_id.encode()
        response = self.call(DESCRIBE_TRANSACTIONS, 0, b"\0\2" + name + b"\0")
        response.skip(6)
        if (code := response.read("h")) == 105:  # TRANSACTIONAL_ID_NOT_FOUND
            return None
        check(code)
        response.skip(len(name))
        response.skip(response.read("B") - 1 + 12)  # the state, the timeout and the start time
        return response.read("q")

    def add_to_transaction(self, transactional_id, producer, topics):
        partitions = array(string(topic) + struct.pack(">ii", 1, 0) for topic in topics)
        response = self.call(
            ADD_PARTITIONS_TO_TXN, 1, string(transactional_id) + struct.pack(">qh", *producer) + partitions
        )
        response.skip(4)
        response.array(lambda: (response.string(), response.skip(8), check(response.read("h"))))

    def produce(self, transactional_id, batches):
        """Writes {topic: batch} to partition 0 of each topic, with acks=all."""
        data = array(string(topic) + struct.pack(">iii", 1, 0, len(it)) + it for topic, it in batches.items())
        response = self.call(PRODUCE, 3, string(transactional_id) + struct.pack(">hi", -1, 15000) + data)
        response.array(lambda: (response.string(), response.skip(8), check(response.read("h")), response.skip(16)))

    def end_transaction(self, transactional_id, producer, commit):
        response = self.call(END_TXN, 1, string(transactional_id) + struct.pack(">qh?", *producer, commit))
        response.skip(4)
        check(response.read("h"))

    def commit_offset(self, group, topic, offset):
        member = struct.pack(">i", -1) + string("") + struct.pack(">q", -1)
        offsets = array([string(topic) + struct.pack(">iiq", 1, 0, offset) + string("")])
        check(Cursor(self.call(OFFSET_COMMIT, 2, string(group) + member + offsets).data[-2:]).read("h"))

    def committed_offset(self, group, topic):
        response = self.call(OFFSET_FETCH, 2, string(group) + array([string(topic) + struct.pack(">ii", 1, 0)]))
        check(Cursor(response.data[-2:]).read("h"))
        response.skip(4), response.string(), response.skip(8)
        offset, _ = response.read("q"), response.string()
        check(response.read("h"))
        return offset

    def offset_at(self, partition, timestamp):
        topic = string(partition[0]) + struct.pack(">iiq", 1, partition[1], timestamp)
        response = self.call(LIST_OFFSETS, 1, struct.pack(">i", -1) + array([topic]))
        response.skip(4), response.string(), response.skip(8)
        check(response.read("h"))
        response.skip(8)
        return response.read("q")

    def fetch(self, partition, offset):
        """Returns the last stable offset, the aborted transactions as (producer id, first offset), and the batches."""
        topic = string(partition[0]) + struct.pack(">iiiqqi", 1, partition[1], -1, offset, -1, 1 << 20)
        # From version 11 on, a follower serves consumers too (KIP-392).
        body = struct.pack(">iiiibii", -1, 0, 0, 1 << 20, 1, 0, -1) + array([topic]) + array([]) + string("")
        response = self.call(FETCH, 11, body)
        response.skip(4)
        check(response.read("h"))
        response.skip(8), response.string(), response.skip(8)
        check(response.read("h"))
        _, last_stable_offset, _ = response.read("q"), response.read("q"), response.read("q")
        aborted = response.array(lambda: (response.read("q"), response.read("q")))
        response.skip(8)
        return last_stable_offset, aborted, list(split_batches(response.data[response.position :]))

    def read_committed(self, partition):
        """Returns {key: latest encoded value}, as a read_committed consumer with auto.offset.reset=earliest sees it."""
        latest, offset = {}, 0
        while True:
            try:
                end, aborted, batches = self.fetch(partition, offset)
            except Unavailable as error:
                if offset or str(error) != "error 1" or not (offset := self.offset_at(partition, -2)):
                    raise
                continue
            if offset >= end:
                return latest
            start, aborting = offset, set()
            for batch in batches:
                header, offsets = HEADER.unpack_from(batch), offsets_of(batch)
                aborting |= {producer for producer, first in aborted if first < offsets.stop}
                aborted = [it for it in aborted if it[1] >= offsets.stop]
                if header[5] & CONTROL:
                    aborting.discard(header[9])
                elif header[9] not in aborting and offsets.stop > offset:
                    latest.update(records_of(batch))
                offset = max(offset, offsets.stop)
            if offset == start:
                raise Unavailable(f"no progress at offset {offset}")
