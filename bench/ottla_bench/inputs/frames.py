"""Builds the request frames that hostile clients send, encoded by hand from the protocol and codec specifications."""

import random
import struct
import zlib

from harness import paths
from harness.connection import string

from ..protocol import batch, one_record, produce_body, varint
from ..units import MIB

API_VERSIONS = struct.pack(">hhi", 18, 0, 1) + string("hostile")
# The APIs whose requests are corrupted: name -> (API key, first flexible version).
CORRUPTED_APIS = {
    "Produce": (0, 9),
    "Fetch": (1, 12),
    "ListOffsets": (2, 6),
    "Metadata": (3, 9),
    "ApiVersions": (18, 3),
    "CreateTopics": (19, 5),
    "DeleteTopics": (20, 4),
    "DeleteRecords": (21, 2),
    "InitProducerId": (22, 2),
    "OffsetForLeaderEpoch": (23, 4),
    "DescribeConfigs": (32, 4),
    "AlterConfigs": (33, 2),
    "DescribeLogDirs": (35, 2),
    "CreatePartitions": (37, 2),
    "IncrementalAlterConfigs": (44, 1),
    "DescribeCluster": (60, 0),
    "DescribeProducers": (61, 0),
    "ListConfigResources": (74, 0),
    "DescribeTopicPartitions": (75, 0),
    "AddPartitionsToTxn": (24, 3),
    "AddOffsetsToTxn": (25, 3),
    "EndTxn": (26, 3),
    "WriteTxnMarkers": (27, 1),
    "TxnOffsetCommit": (28, 3),
    "DescribeTransactions": (65, 0),
    "ListTransactions": (66, 0),
}


def framed(frame):
    return struct.pack(">i", len(frame)) + frame


def request(key, version, body, flexible=False):
    return framed(struct.pack(">hhi", key, version, 1) + string("hostile") + (b"\0" if flexible else b"") + body)


def metadata_names(count):
    return request(3, 4, struct.pack(">i", count) + b"".join(string(f"no-{i}") for i in range(count)) + b"\0")


def metadata_ids(count):
    rows = b"".join(struct.pack(">QQ", 7, i + 77) + b"\0\0" for i in range(count))
    return request(3, 12, varint(count + 1) + rows + b"\0\0\0", flexible=True)


def create_topics(prefix, count, validate):
    rows = b"".join(string(f"{prefix}-{i}") + struct.pack(">ihii", 1, 1, 0, 0) for i in range(count))
    return request(19, 2, struct.pack(">i", count) + rows + struct.pack(">i?", 30000, validate))


def fetch(topic, offset, size):
    body = struct.pack(">iiiib", -1, 500, 1, size, 0) + struct.pack(">i", 1) + string(topic)
    return 1, 4, body + struct.pack(">iiqi", 1, 0, offset, size)


def produce(topic, records):
    return request(0, 7, produce_body(topic, {0: records}))


def produce_unknown_topic(count):
    """Returns a Produce request with empty batches for `count` partitions of a topic that does not exist."""
    return request(0, 7, produce_body("nowhere", dict.fromkeys(range(count), b"")))


def random_requests(ranges, seed):
    """Endlessly yields random bodies for every advertised API version, and for the versions just outside each range."""
    rng = random.Random(seed)
    while True:
        for key, low, high in ranges:
            for version in range(low - 1, high + 2):
                yield request(key, version, rng.randbytes(rng.randrange(200)), flexible=rng.random() < 0.5)


def valid_requests():
    """Yields a few hand-built requests, then the golden requests that Apache Kafka's classes encoded."""
    yield from (metadata_names(20), metadata_ids(20), create_topics("damaged", 3, True))
    yield from (produce("target", one_record(bytes(100))), request(*fetch("target", 0, 1 << 20)))
    for line in (paths.ROOT / "crates/core/protocol/testdata/golden/messages.txt").read_text().splitlines():
        name, version, body = line.split(" ")
        if name.endswith("Request") and name.removesuffix("Request") in CORRUPTED_APIS:
            key, flexible_from = CORRUPTED_APIS[name.removesuffix("Request")]
            yield request(key, int(version), bytes.fromhex(body), flexible=int(version) >= flexible_from)


def corrupted(seed):
    """Endlessly yields valid requests with up to three bytes overwritten."""
    rng = random.Random(seed)
    valid = list(valid_requests())
    while True:
        frame = bytearray(rng.choice(valid))
        for _ in range(rng.randrange(4)):
            frame[rng.randrange(8, len(frame))] = rng.randrange(256)
        yield bytes(frame)


def bomb(codec, mib):
    """Returns a Produce request with one compressed record whose value is `mib` MiB of zeros."""
    size = mib * MIB
    inner = b"\0\0\0\1" + varint(size << 1)
    head = varint((len(inner) + size + 1) << 1) + inner
    number, compress = {"gzip": (1, gzip), "snappy": (2, snappy), "lz4": (3, lz4), "zstd": (4, zstd)}[codec]
    # The extra zero is the record's header count.
    compressed = compress(head, size + 1)
    return produce("target", batch(number, compressed))


def gzip(head, zeros):
    compressor = zlib.compressobj(9, wbits=31)
    parts = [compressor.compress(head)]
    chunk = bytes(MIB)
    for at in range(0, zeros, MIB):
        parts.append(compressor.compress(chunk[: min(MIB, zeros - at)]))
    return b"".join(parts) + compressor.flush()


def snappy(head, zeros):
    """Compresses with Snappy in xerial framing, like the Java client."""
    out = bytearray(b"\x82SNAPPY\0" + struct.pack(">ii", 1, 1))
    while zeros:
        take = min(zeros, 32768)
        literal = head + b"\0"
        block = bytearray(varint(len(head) + take)) + bytes([len(literal) - 1 << 2]) + literal
        whole, rest = divmod(take - 1, 64)
        block += b"\xfe\1\0" * whole + (bytes([(rest - 1) << 2 | 2]) + b"\1\0" if rest else b"")
        out += struct.pack(">i", len(block)) + block
        zeros = zeros - take
        head = b""
    return bytes(out)


def lz4(head, zeros):
    """Writes independent blocks of up to 4 MiB without a content checksum. Each match repeats the last zero."""
    descriptor = b"\x60\x70"
    out = bytearray(struct.pack("<I", 0x184D2204) + descriptor + bytes([xxh32(descriptor) >> 8 & 255]))
    while zeros:
        take = min(zeros, 4 * MIB - len(head))
        literal = head + b"\0"
        match = take - 1 - 5
        if match < 19:
            literal = head + bytes(take)
            block = bytearray()
            block += (
                bytes([min(len(literal), 15) << 4])
                + (bytes([len(literal) - 15]) if len(literal) > 14 else b"")
                + literal
            )
        else:
            full, rest = divmod(match - 19, 255)
            extra = bytes([len(literal) - 15]) if len(literal) > 14 else b""
            block = (
                bytearray([min(len(literal), 15) << 4 | 15])
                + extra
                + literal
                + b"\1\0"
                + b"\xff" * full
                + bytes([rest])
            )
            block += b"\x50" + bytes(5)
        out += struct.pack("<I", len(block)) + block
        zeros = zeros - take
        head = b""
    return bytes(out) + bytes(4)


def zstd(head, zeros):
    """Writes a raw block with `head`, then RLE blocks that take four bytes per 128 KiB."""

    def block(last, kind, size):
        return struct.pack("<I", last | kind << 1 | size << 3)[:3]

    out = bytearray(struct.pack("<I", 0xFD2FB528) + b"\0\x38" + block(0, 0, len(head)) + head)
    while zeros:
        take = min(zeros, 128 << 10)
        zeros -= take
        out += block(int(not zeros), 1, take) + b"\0"
    return bytes(out)


def xxh32(data):
    """Computes xxHash32 with seed 0. Only valid for inputs shorter than 4 bytes."""
    mask = 0xFFFFFFFF
    h = (0x165667B1 + len(data)) & 0xFFFFFFFF
    for byte in data:
        h = (h + byte * 0x165667B1) & mask
        h = ((h << 11 | h >> 21) & mask) * 0x9E3779B1 & mask
    h = (h ^ h >> 15) * 0x85EBCA77 & mask
    h = (h ^ h >> 13) * 0xC2B2AE3D & mask
    return h ^ h >> 16
