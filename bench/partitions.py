"""Observes the partitions of a cluster with raw requests, one topic at a time.

A request for all topics would grow with the partition count, so polling with it would distort what is measured.
"""

import struct
import time

from brokers import Connection, string

PRODUCE, LIST_OFFSETS, METADATA, ELECT_LEADERS = 0, 2, 3, 43
POLL_SECONDS = 0.01


class Timeout(Exception):
    """The cluster did not reach the expected state in time."""


def wait_for_each(topics, condition, expected, timeout):
    """Waits until `condition(topic, partition count)` has held for each topic in turn."""
    deadline = time.monotonic() + timeout
    for topic, count in topics.items():
        while not condition(topic, count):
            if time.monotonic() > deadline:
                raise Timeout(f"{topic} is not {expected} after {timeout:.0f} s")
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
    rows = b"".join(struct.pack(">ii", partition, len(batch)) + batch for partition in range(count))
    with Connection(node.port) as connection:
        body = struct.pack(">hhii", -1, -1, 30000, 1) + string(topic) + struct.pack(">i", count) + rows
        response = connection.call(PRODUCE, 3, body)
    return sum(error == 0 for _, error, _, _ in struct.iter_unpack(">ihqq", response[10 + len(topic) : -4]))


def describe(node, topic):
    """Returns the (leader, replicas, ISR) of each partition, as the node knows them."""
    with Connection(node.port) as connection:
        response = connection.call(METADATA, 4, struct.pack(">i", 1) + string(topic) + struct.pack(">?", False))
    position = 4  # after the throttle time

    def read(fmt):
        nonlocal position
        values = struct.unpack_from(">" + fmt, response, position)
        position += struct.calcsize(">" + fmt)
        return values

    def skip_string():
        read(f"{max(read('h')[0], 0)}x")

    def ids():
        return read(f"{read('i')[0]}i")

    for _ in range(read("i")[0]):  # brokers
        read("i"), skip_string(), read("i"), skip_string()
    skip_string()  # cluster ID
    read("iih"), skip_string(), read("?")  # controller ID, topic count, and the topic's error, name and internal flag
    return [(read("hii")[2], ids(), ids()) for _ in range(read("i")[0])]


def elect_preferred_leaders(node, topic, count):
    """Requests the elections. The caller checks their result with `describe`."""
    body = struct.pack(">i", 1) + string(topic) + struct.pack(f">i{count}ii", count, *range(count), 30000)
    with Connection(node.port) as connection:
        connection.call(ELECT_LEADERS, 0, body)
