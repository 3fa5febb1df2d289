"""Observes the partitions of a cluster with raw requests, one topic at a time.

A request for all topics would grow with the partition count, so polling with it would distort what is measured.
"""

import struct
import time

from harness.connection import string
from harness.paths import HarnessError

from .protocol import Connection, produce_body

PRODUCE = 0
LIST_OFFSETS = 2
METADATA = 3
ELECT_LEADERS = 43
POLL_SECONDS = 0.01


def wait_for_each(topics, condition, expected, timeout):
    """Waits until `condition(topic, partition count)` has held for each topic in turn."""
    deadline = time.monotonic() + timeout
    for topic, count in topics.items():
        while not condition(topic, count):
            if time.monotonic() > deadline:
                raise HarnessError(f"{topic} is not {expected} after {timeout:.0f} s")
            time.sleep(POLL_SECONDS)


def count_served(node, topic, count):
    """Counts the partitions that the node serves as leader. Metadata can list a leader before it serves requests."""
    rows = b"".join(struct.pack(">iq", partition, -1) for partition in range(count))
    with Connection(node.port) as connection:
        response = connection.call(
            LIST_OFFSETS, 1, struct.pack(">ii", -1, 1) + string(topic) + struct.pack(">i", count) + rows
        )
    return sum(error == 0 for _, error, _, _ in struct.iter_unpack(">ihqq", response[10 + len(topic) :]))


def produce_to_all(node, topic, count, batch):
    """Writes the batch to each partition that the node leads, with acks=all. Returns the number of acks."""
    with Connection(node.port) as connection:
        response = connection.call(PRODUCE, 3, produce_body(topic, dict.fromkeys(range(count), batch)))
    return sum(error == 0 for _, error, _, _ in struct.iter_unpack(">ihqq", response[10 + len(topic) : -4]))


def describe(node, topic, **options):
    """Returns the (leader, replicas, ISR) of each partition, as the node knows them. `options` go to `Connection`."""
    with Connection(node.port, **options) as connection:
        response = connection.exchange(METADATA, 4, struct.pack(">i", 1) + string(topic) + struct.pack(">?", False))

    def read_id():
        return response.read("i")

    def read_partition():
        response.skip(6)  # error code and index
        return read_id(), response.array(read_id), response.array(read_id)

    response.skip(4)  # throttle time
    for _ in range(response.read("i")):
        response.skip(4)  # broker ID
        response.string()  # host
        response.skip(4)  # port
        response.string()  # rack
    response.string()  # cluster ID
    response.skip(10)  # controller ID, topic count and the topic's error code
    response.string()  # topic name
    response.skip(1)  # whether the topic is internal
    return response.array(read_partition)


def elect_preferred_leaders(node, topic, count):
    """Requests the elections. The caller checks their result with `describe`."""
    body = struct.pack(">i", 1) + string(topic) + struct.pack(f">i{count}ii", count, *range(count), 30000)
    with Connection(node.port) as connection:
        connection.call(ELECT_LEADERS, 0, body)
