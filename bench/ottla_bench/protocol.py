"""Hand-encoded requests and record batches."""

import struct
import time

from harness import connection
from harness.connection import array, crc32c, string
from harness.paths import HarnessError

NO_PRODUCER = (-1, -1, -1)  # the producer id, epoch and sequence of a batch
DISCARDED = memoryview(bytearray(256 * 1024))


class Connection(connection.Connection):
    """A minimal client for setting up measurements. Uses old, non-flexible API versions."""

    def __init__(self, port, timeout=120, client_id="bench", source=""):
        super().__init__(port, timeout=timeout, client_id=client_id, source=source)

    def call_and_discard(self, api, version, body):
        """Like `call`, but returns only the length of the result, and allocates no memory for it."""
        self.send(api, version, body)
        size = remaining = int.from_bytes(self.receive(4), "big")
        while remaining:
            received = self.stream.readinto(DISCARDED[:remaining])
            if not received:
                raise ConnectionError("the node closed the connection")
            remaining -= received
        return size - 4

    def metadata(self):
        return self.call(3, 1, struct.pack(">i", 0))

    def create_topic(self, topic, partitions, replicas, configs, assignment=()):
        """`assignment` lists the replicas of each partition. With it, `partitions` and `replicas` must be -1."""
        body = struct.pack(">i", 1) + string(topic) + struct.pack(">ih", partitions, replicas)
        body += array(struct.pack(f">ii{len(ids)}i", index, len(ids), *ids) for index, ids in enumerate(assignment))
        body += array(string(key) + string(value) for key, value in configs.items())
        body += struct.pack(">i?", 30000, False)
        response = self.call(19, 2, body)
        code = struct.unpack(">h", response[10 + len(topic) : 12 + len(topic)])[0]
        check(code, f"creating {topic}")

    def delete_topic(self, topic):
        response = self.call(20, 1, struct.pack(">i", 1) + string(topic) + struct.pack(">i", 30000))
        code = struct.unpack(">h", response[-2:])[0]
        check(code, f"deleting {topic}")

    def set_default_config(self, key, value):
        """Sets a dynamic config for all brokers."""
        resource = struct.pack(">b", 4) + string("") + array([string(key) + struct.pack(">b", 0) + string(value)])
        response = self.call(44, 0, array([resource]) + struct.pack(">?", False))
        check(struct.unpack(">h", response[8:10])[0], f"setting {key}")

    def create_acls(self, acls):
        """Creates ACLs, each given as the fields of a CreateAcls entry."""
        response = self.call(30, 1, array(encode_acl(*acl) for acl in acls))
        position = 8
        for acl in acls:
            code, message_length = struct.unpack_from(">hh", response, position)
            check(code, f"creating {acl}")
            position += 4 + max(0, message_length)

    def has_acl(self, acl):
        return string(acl.principal) in self.call(29, 1, encode_acl(*acl))

    def set_quota(self, client_id, key, value):
        entity = struct.pack(">i", 1) + string("client-id") + string(client_id)
        change = struct.pack(">i", 1) + string(key) + struct.pack(">d?", value, False)
        response = self.call(49, 0, struct.pack(">i", 1) + entity + change + struct.pack(">?", False))
        code = struct.unpack(">h", response[8:10])[0]
        check(code, f"setting {key} for {client_id}")

    def produce(self, topic, partition, records):
        """Produces with acks=all and returns the partition's error code."""
        response = self.call(0, 7, produce_body(topic, {partition: records}))
        return struct.unpack(">h", response[14 + len(topic) : 16 + len(topic)])[0]


def check(error_code, action):
    if error_code:
        raise HarnessError(f"{action} failed with error {error_code}")


def produce_body(topic, batches):
    """Returns the body of a Produce request with acks=all, for versions 3 to 8. `batches` is keyed by partition."""
    rows = [struct.pack(">ii", partition, len(records)) + records for partition, records in batches.items()]
    return struct.pack(">hhii", -1, -1, 30000, 1) + string(topic) + array(rows)


def batch(attributes, records, producer=NO_PRODUCER, timestamp=None, count=1):
    """Wraps `count` encoded records in a batch. They must already be compressed with the codec in `attributes`."""
    now = timestamp or int(time.time() * 1000)
    tail = struct.pack(">hiqqqhii", attributes, count - 1, now, now, *producer, count) + records
    return struct.pack(">qiibI", 0, 9 + len(tail), -1, 2, crc32c(tail)) + tail


def one_record(value=b"first", producer=NO_PRODUCER, attributes=0, timestamp=None):
    """Returns an uncompressed batch with one record."""
    return batch(attributes, record(value), producer, timestamp)


def batch_of(values):
    """Returns an uncompressed batch with one record per value."""
    return batch(0, b"".join(record(value, delta) for delta, value in enumerate(values)), count=len(values))


def record(value, offset_delta=0):
    inner = b"\0\0" + varint(offset_delta << 1) + b"\1" + varint(len(value) << 1) + value + b"\0"
    return varint(len(inner) << 1) + inner


def varint(n):
    out = bytearray()
    while n > 127:
        out.append(n & 127 | 128)
        n >>= 7
    return bytes(out) + bytes([n])


def encode_acl(resource_type, name, pattern_type, principal, host, operation, permission):
    resource = bytes([resource_type]) + string(name) + bytes([pattern_type])
    return resource + string(principal) + string(host) + bytes([operation, permission])
