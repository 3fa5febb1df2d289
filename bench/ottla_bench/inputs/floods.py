"""The application bugs of `bench/run memory`, each of which creates one kind of state without end.

A flood takes a node, a connection to it and a unique number. It sends one request, and returns the error code of each
item that the request tries to create.
"""

import contextlib
import http.client
import json
import struct

from harness.connection import array, string

from ..partitions import describe
from ..protocol import one_record, produce_body, varint

TOPIC = "flooded"
TOPIC_PARTITIONS = 100
PARTITIONS = 6  # of each group and each new topic
SESSION_TIMEOUT_MS = 30 * 60 * 1000
NO_SESSION = -1
LEAKY_HOST = "127.0.0.2"


def producer_ids(node, connection, number):
    """One record per producer, with ids far above those that the cluster assigns."""
    first = (1 << 40) + number * TOPIC_PARTITIONS
    led = [index for index, (leader, _, _) in enumerate(describe(node, TOPIC)) if leader == node.number]
    batches = {index: one_record(producer=(first + index, 0, 0)) for index in led}
    return partition_errors(connection.call(0, 7, produce_body(TOPIC, batches))[:-4], ">4xh24x", len(led))


def transactional_ids(_node, connection, number):
    return struct.unpack_from(">4xh", connection.call(22, 1, string(unique_name(number)) + struct.pack(">i", 60000)))


def group_members(_node, connection, number):
    """One classic group per member. The member completes its rebalance, and never leaves."""
    group = string(unique_name(number))
    subscription = sized(struct.pack(">h", 0) + array([string(TOPIC)]) + sized(b""))
    join = group + struct.pack(">i", SESSION_TIMEOUT_MS) + string("") + string("consumer")
    response = connection.exchange(11, 0, join + array([string("range") + subscription]))
    if code := response.read("h"):
        return [code]
    generation = struct.pack(">i", response.read("i"))
    _protocol, member = response.string(), string(response.string())
    owned = string(TOPIC) + array(struct.pack(">i", index) for index in range(PARTITIONS))
    assignment = sized(struct.pack(">h", 0) + array([owned]) + sized(b""))
    return [connection.exchange(14, 0, group + generation + member + array([member + assignment])).read("h")]


def offsets(_node, connection, number):
    """One group per commit, with an offset for each partition."""
    rows = array(struct.pack(">iq", index, 0) + string("") for index in range(PARTITIONS))
    body = string(unique_name(number)) + struct.pack(">i", -1) + string("") + struct.pack(">q", -1)
    return partition_errors(connection.call(8, 2, body + array([string(TOPIC) + rows])), ">4xh", 1)


def fetch_sessions(_node, connection, _number):
    rows = array(struct.pack(">iqqi", index, 0, -1, 1) for index in range(TOPIC_PARTITIONS))
    body = struct.pack(">iiiibii", -1, 0, 0, 1, 0, 0, 0) + array([string(TOPIC) + rows]) + array([])
    (session_id,) = struct.unpack_from(">6xi", connection.call(1, 7, body))
    return [0 if session_id else NO_SESSION]


def partitions(_node, connection, number):
    """Topics with three replicas of each partition."""
    name = string(unique_name(number))
    body = array([name + struct.pack(">ihii", PARTITIONS, 3, 0, 0)]) + struct.pack(">i?", 30000, False)
    return struct.unpack_from(">h", connection.call(19, 2, body), 8 + len(name)) * PARTITIONS


def share_sessions(_node, connection, number):
    """One share session per request, which lasts as long as the connection."""
    rows = compact_array(struct.pack(">i", index) + b"\1\0" for index in range(PARTITIONS))
    topics = compact_array([number.to_bytes(15, "big") + b"\1" + rows + b"\0"])
    member = compact_string("workers") + compact_string(unique_name(number))
    return struct.unpack_from(">5xh", connection.call(78, 1, b"\0" + member + bytes(24) + topics + b"\1\0"))


def share_groups(_node, connection, number):
    """One share group per request, with state for each partition of the topic."""
    topics = compact_array([compact_string(TOPIC) + compact_array([struct.pack(">iq", 0, 0) + b"\0"]) + b"\0"])
    return struct.unpack_from(
        ">5xh", connection.call(91, 0, b"\0" + compact_string(unique_name(number)) + topics + b"\0")
    )


def configs(_node, connection, number):
    """One quota per client id."""
    entity = array([string("client-id") + string(unique_name(number))])
    changes = array([string("producer_byte_rate") + struct.pack(">d?", 1e6, False)])
    return struct.unpack_from(">8xh", connection.call(49, 0, array([entity + changes]) + b"\0"))


def topic_configs(_node, connection, number):
    """Topics with 60 KB of configs each."""
    name = string(unique_name(number))
    replicas = string(",".join(f"{index}:1" for index in range(4500)))
    entries = array(string(f"{side}.replication.throttled.replicas") + replicas for side in ("leader", "follower"))
    body = array([name + struct.pack(">ihi", 1, 3, 0) + entries]) + struct.pack(">i?", 30000, False)
    return struct.unpack_from(">h", connection.call(19, 2, body), 8 + len(name))


def schemas(node, _connection, number):
    """One subject per schema, which is a record with ten fields."""
    fields = [{"name": f"field{index}", "type": "string"} for index in range(10)]
    body = json.dumps({"schema": json.dumps({"type": "record", "name": f"Record{number}", "fields": fields})})
    registry = http.client.HTTPConnection(node.address("registry"), source_address=(LEAKY_HOST, 0))
    with contextlib.closing(registry):
        registry.request(
            "POST", f"/subjects/{unique_name(number)}/versions", body, {"Content-Type": "application/json"}
        )
        status = registry.getresponse().status
    return [0 if status == 200 else status]


def unique_name(number):
    """Returns a name that is as long as a UUID, and as unordered. A node cannot reclaim such a transactional id."""
    return f"x{number:035}"[::-1]


def sized(data):
    return struct.pack(">i", len(data)) + data


def compact_string(text):
    return varint(len(text) + 1) + text.encode()


def compact_array(items):
    items = list(items)
    return varint(len(items) + 1) + b"".join(items)


def partition_errors(response, row_format, count):
    """Returns the error codes in the last `count` rows of a response."""
    rows = response[len(response) - count * struct.calcsize(row_format) :]
    return [code for (code,) in struct.iter_unpack(row_format, rows)]


# Each flood, with the code that rejects it and the kind of state that it creates.
FLOODS = {
    "transactional_ids": (transactional_ids, 15, "transactional_ids"),
    "producer_ids": (producer_ids, 19, "producer_ids"),
    "group_members": (group_members, 15, "group_members"),
    "share_groups": (share_groups, 15, "group_members"),
    "offsets": (offsets, 15, "offsets"),
    "fetch_sessions": (fetch_sessions, NO_SESSION, "fetch_sessions"),
    "share_sessions": (share_sessions, 133, "share_sessions"),
    "topic_configs": (topic_configs, 44, "configs"),
    "configs": (configs, 44, "configs"),
    "schemas": (schemas, 422, "schemas"),
    "partitions": (partitions, 44, "partitions"),
}
