"""Creates topics, by hand-made requests: the cases must not depend on a client's administration."""
import socket
import struct
import time

from .places import Problem

METADATA, CREATE_TOPICS, DELETE_TOPICS, LIST_OFFSETS, FIND_COORDINATOR, OFFSET_COMMIT = 3, 19, 20, 2, 10, 8
DESCRIBE_CONFIGS, ALTER_CONFIGS = 32, 33
TOPIC_RESOURCE = 2


def text(value):
    data = value.encode()
    return struct.pack(">h", len(data)) + data


def exchange(port, api, version, body, host="127.0.0.1"):
    frame = struct.pack(">hhi", api, version, 1) + text("conformance") + body
    with socket.create_connection((host, port), timeout=30) as s:
        s.sendall(struct.pack(">i", len(frame)) + frame)
        stream = s.makefile("rb")
        return stream.read(struct.unpack(">i", stream.read(4))[0])[4:]


class Cursor:
    def __init__(self, data):
        self.data, self.at = data, 0

    def take(self, form):
        (value,) = struct.unpack_from(">" + form, self.data, self.at)
        self.at += struct.calcsize(form)
        return value

    def skip(self, count):
        self.at += count

    def text(self):
        length = max(self.take("h"), 0)
        self.skip(length)
        return self.data[self.at - length:self.at].decode()

    def rows(self, read):
        """An array, each of whose elements `read()` takes."""
        return [read() for _ in range(self.take("i"))]


def create(broker, name, partitions, settings, led_by_first=False):
    """Creates a topic with a replica on every node, and waits until each of its partitions is served."""
    nodes = len(broker.ports)
    layout = struct.pack(">ihi", partitions, nodes, 0)
    if led_by_first and nodes > 1:
        replicas = struct.pack(f">{nodes + 1}i", nodes, *range(1, nodes + 1))
        layout = struct.pack(">ihi", -1, -1, partitions) + b"".join(struct.pack(">i", index) + replicas for index in range(partitions))
    rows = b"".join(text(key) + text(str(value)) for key, value in settings.items())
    body = struct.pack(">i", 1) + text(name) + layout + struct.pack(">i", len(settings)) + rows
    answer = Cursor(exchange(broker.port, CREATE_TOPICS, 4, body + struct.pack(">i?", 60000, False)))
    answer.take("i"), answer.take("i"), answer.text()
    code = answer.take("h")
    if code:
        raise Problem(f"creating topic {name} answered error {code}: {answer.text()}")
    settle(broker, name, partitions)


def delete(broker, name):
    """Deletes a topic that would make the broker's next start long."""
    exchange(broker.port, DELETE_TOPICS, 3, struct.pack(">i", 1) + text(name) + struct.pack(">i", 60000))


def until(done, problem):
    """Waits for `done()`, or else raises what `problem()` says."""
    end = time.monotonic() + 90
    while not done():
        if time.monotonic() > end:
            raise Problem(f"{problem()} after 90 s")
        time.sleep(0.02)


def settle(broker, name, partitions):
    """Waits until the leaders list offsets of every partition: a broker may show a leader before it acts as one."""
    broker.await_metadata()
    found = lambda: sum(serving(port, name, partitions) for port in broker.ports)
    until(lambda: found() == partitions, lambda: f"of the {partitions} partitions of topic {name}, only {found()} are served")


def vanish(broker, name):
    """Waits until no node knows a deleted topic any more."""
    broker.await_metadata()
    until(lambda: not any(serving(port, name, 1) for port in broker.ports), lambda: f"deleted topic {name} is served")


def commit(broker, group, name):
    """Makes a group without members: it committed offset 0 of the topic's first partition."""
    body = text(group) + struct.pack(">i", -1) + text("") + struct.pack(">qi", -1, 1) + text(name) + struct.pack(">iiq", 1, 0, 0) + text("")

    def committed():
        found = Cursor(exchange(broker.port, FIND_COORDINATOR, 0, text(group)))
        return found.take("h") == 0 and any(exchange(port, OFFSET_COMMIT, 2, body)[-2:] == bytes(2) for port in broker.ports)

    until(committed, lambda: f"group {group} cannot commit")


def set_marker(port, topic, value):
    """Writes a number to the metadata log, as a topic's `retention.bytes`. Returns whether that succeeded."""
    body = struct.pack(">ib", 1, TOPIC_RESOURCE) + text(topic) + struct.pack(">i", 1) + text("retention.bytes") + text(str(value)) + b"\0"
    answer = Cursor(exchange(port, ALTER_CONFIGS, 1, body))
    answer.skip(8)
    return answer.take("h") == 0


def marker(port, topic):
    """The last number of `set_marker` that a node has applied; -1 if there is none."""
    body = struct.pack(">ib", 1, TOPIC_RESOURCE) + text(topic) + struct.pack(">i", 1) + text("retention.bytes") + b"\0"
    answer = Cursor(exchange(port, DESCRIBE_CONFIGS, 1, body))
    answer.skip(8)
    if answer.take("h"):
        return -1
    answer.text(), answer.take("b"), answer.text(), answer.take("i"), answer.text()
    return int(answer.text())


def serving(port, name, partitions):
    """How many partitions of a topic answer ListOffsets (version 1) without an error."""
    rows = b"".join(struct.pack(">iq", partition, -1) for partition in range(partitions))
    body = struct.pack(">ii", -1, 1) + text(name) + struct.pack(">i", partitions) + rows
    answer = Cursor(exchange(port, LIST_OFFSETS, 1, body))
    found = 0
    for _ in range(answer.take("i")):
        answer.text()
        for _ in range(answer.take("i")):
            _, code = answer.take("i"), answer.take("h")
            answer.skip(16)
            found += code == 0
    return found


def metadata(host, port):
    """The ids of the brokers that a broker knows, and {TOPIC-NUMBER: (leader, replicas, in-sync replicas)}."""
    found = Cursor(exchange(port, METADATA, 1, struct.pack(">i", -1), host))
    ids, partitions = lambda: found.rows(lambda: found.take("i")), {}

    def partition(topic):
        _, number, leader = found.take("h"), found.take("i"), found.take("i")
        partitions[f"{topic}-{number}"] = leader, ids(), ids()

    def topic():
        _, name, _ = found.take("h"), found.text(), found.take("?")
        found.rows(lambda: partition(name))

    brokers = found.rows(lambda: (found.take("i"), found.text(), found.take("i"), found.text())[0])
    found.take("i")  # the controller
    found.rows(topic)
    return brokers, partitions
