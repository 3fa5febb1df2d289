"""Sets up topics and groups with hand-encoded requests, so that cases do not depend on a client's admin API."""

import struct

from .connection import exchange, string
from .paths import HarnessError, wait_until

METADATA, CREATE_TOPICS, DELETE_TOPICS, LIST_OFFSETS, FIND_COORDINATOR, OFFSET_COMMIT = 3, 19, 20, 2, 10, 8
OFFSET_FETCH, DESCRIBE_CONFIGS, ALTER_CONFIGS, DESCRIBE_TRANSACTIONS = 9, 32, 33, 65
TOPIC_RESOURCE = 2


def create(broker, name, partitions, settings, led_by_node_1=False):
    """Creates a topic with a replica on every node, and waits until every partition has a leader that serves it."""
    nodes = len(broker.ports)
    layout = struct.pack(">ihi", partitions, nodes, 0)
    if led_by_node_1 and nodes > 1:
        replicas = struct.pack(f">{nodes + 1}i", nodes, *range(1, nodes + 1))
        layout = struct.pack(">ihi", -1, -1, partitions) + b"".join(
            struct.pack(">i", index) + replicas for index in range(partitions)
        )
    rows = b"".join(string(key) + string(str(value)) for key, value in settings.items())
    body = struct.pack(">i", 1) + string(name) + layout + struct.pack(">i", len(settings)) + rows
    response = exchange(broker.port, CREATE_TOPICS, 4, body + struct.pack(">i?", 60000, False))
    response.read("i"), response.read("i"), response.string()
    code = response.read("h")
    if code:
        raise HarnessError(f"creating topic {name} failed with error {code}: {response.string()}")
    await_leaders(broker, name, partitions)


def delete(broker, name):
    """Deletes a topic, for example a large one that would slow down the next broker start."""
    exchange(broker.port, DELETE_TOPICS, 3, struct.pack(">i", 1) + string(name) + struct.pack(">i", 60000))


def await_leaders(broker, name, partitions):
    """Waits until ListOffsets succeeds for every partition. Metadata can list a leader before it serves requests."""
    broker.await_metadata()

    def served():
        return sum(count_served(port, name, partitions) for port in broker.ports)

    wait_until(
        lambda: served() == partitions, lambda: f"only {served()} of {partitions} partitions of topic {name} are served"
    )


def await_deletion(broker, name):
    """Waits until no node serves a deleted topic."""
    broker.await_metadata()
    wait_until(
        lambda: not any(count_served(port, name, 1) for port in broker.ports),
        lambda: f"deleted topic {name} is still served",
    )


def commit(broker, group, name):
    """Creates an empty group by committing offset 0 for partition 0 of topic `name`."""
    body = (
        string(group)
        + struct.pack(">i", -1)
        + string("")
        + struct.pack(">qi", -1, 1)
        + string(name)
        + struct.pack(">iiq", 1, 0, 0)
        + string("")
    )

    def committed():
        response = exchange(broker.port, FIND_COORDINATOR, 0, string(group))
        return response.read("h") == 0 and any(
            exchange(port, OFFSET_COMMIT, 2, body).data[-2:] == bytes(2) for port in broker.ports
        )

    wait_until(committed, lambda: f"group {group} cannot commit")


def committed_offset(broker, group, name):
    """Returns a group's committed offset for partition 0 of topic `name`, or None if no node coordinates the group."""
    body = string(group) + struct.pack(">i", 1) + string(name) + struct.pack(">ii", 1, 0)
    for port in broker.ports:
        response = exchange(port, OFFSET_FETCH, 1, body)
        response.read("i"), response.string(), response.skip(8)
        offset, _, code = response.read("q"), response.string(), response.read("h")
        if code == 0:
            return offset
    return None


def await_markers(broker, transactional_id):
    """Waits until a transaction is complete. EndTxn returns before the markers are written."""
    # This API uses the flexible encoding. Each zero byte is an empty list of tagged fields, and a length N is encoded
    # as N + 1.
    body = bytes([0, 2, len(transactional_id) + 1]) + transactional_id.encode() + b"\0"

    def is_complete(port):
        response = exchange(port, DESCRIBE_TRANSACTIONS, 0, body).data
        return b"CompleteCommit" in response or b"CompleteAbort" in response

    wait_until(lambda: any(map(is_complete, broker.ports)), lambda: f"transaction {transactional_id} is not complete")


def set_marker(port, topic, value):
    """Writes a number to the metadata log, as a topic's `retention.bytes`. Returns whether that succeeded."""
    body = (
        struct.pack(">ib", 1, TOPIC_RESOURCE)
        + string(topic)
        + struct.pack(">i", 1)
        + string("retention.bytes")
        + string(str(value))
        + b"\0"
    )
    response = exchange(port, ALTER_CONFIGS, 1, body)
    response.skip(8)
    return response.read("h") == 0


def get_marker(port, topic):
    """Returns the last `set_marker` value that the node has applied, or -1 if there is none."""
    body = (
        struct.pack(">ib", 1, TOPIC_RESOURCE) + string(topic) + struct.pack(">i", 1) + string("retention.bytes") + b"\0"
    )
    response = exchange(port, DESCRIBE_CONFIGS, 1, body)
    response.skip(8)
    if response.read("h"):
        return -1
    response.string(), response.read("b"), response.string(), response.read("i"), response.string()
    return int(response.string())


def count_served(port, name, partitions):
    """Returns the number of partitions for which ListOffsets v1 succeeds."""
    rows = b"".join(struct.pack(">iq", partition, -1) for partition in range(partitions))
    body = struct.pack(">ii", -1, 1) + string(name) + struct.pack(">i", partitions) + rows
    response = exchange(port, LIST_OFFSETS, 1, body)
    served = 0
    for _ in range(response.read("i")):
        response.string()
        for _ in range(response.read("i")):
            _, code = response.read("i"), response.read("h")
            response.skip(16)
            served += code == 0
    return served


def metadata(host, port):
    """Returns the broker IDs and {TOPIC-PARTITION: (leader, replicas, ISR)} from a broker's Metadata response."""
    return parse_metadata(exchange(port, METADATA, 1, struct.pack(">i", -1), host))


def parse_metadata(response):
    ids, partitions = lambda: response.array(lambda: response.read("i")), {}

    def partition(topic):
        _, number, leader = response.read("h"), response.read("i"), response.read("i")
        partitions[f"{topic}-{number}"] = leader, ids(), ids()

    def topic():
        _, name, _ = response.read("h"), response.string(), response.read("?")
        response.array(lambda: partition(name))

    brokers = response.array(lambda: (response.read("i"), response.string(), response.read("i"), response.string())[0])
    response.read("i")  # controller ID
    response.array(topic)
    return brokers, partitions
