"""The behaviours of hostile clients. They connect only to this machine."""

import selectors
import socket
import struct
import threading
import time

from ..protocol import Connection, one_record
from . import frames

TIMEOUT = 10  # seconds without a response before the broker counts as stopped
VALID_REQUEST = frames.framed(frames.API_VERSIONS)


class Load:
    """The connections, deadline and outcome counts of one attack."""

    def __init__(self, port, seconds):
        self.port = port
        self.seconds = seconds
        self.deadline = time.monotonic() + seconds
        self.open_sockets = []
        self.counts = {"responded": 0, "closed": 0, "hanging": 0, "connected": 0}
        self.lock = threading.Lock()

    def begin(self):
        """Notifies the parent process that the attack is ready, and restarts the countdown to the deadline."""
        self.deadline = time.monotonic() + self.seconds
        print("ready", flush=True)

    def running(self):
        return time.monotonic() < self.deadline

    def connect(self):
        s = socket.create_connection(("127.0.0.1", self.port), timeout=TIMEOUT)
        s.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        self.count("connected")
        return s

    def count(self, outcome):
        with self.lock:
            self.counts[outcome] += 1

    def send(self, data, half_close=True):
        """Sends on a new connection. Reads until EOF if `half_close` is set, otherwise until any data arrives."""
        try:
            with self.connect() as s:
                s.settimeout(max(0.1, min(TIMEOUT, self.deadline - time.monotonic())))
                received = b""
                try:
                    s.sendall(data)
                    if half_close:
                        s.shutdown(socket.SHUT_WR)
                    while part := s.recv(1 << 16):
                        received = part
                        if not half_close:
                            break
                except TimeoutError:
                    return self.count("hanging")
                self.count("responded" if received else "closed")
        except OSError:
            self.count("closed")

    def repeat(self, step, threads=1):
        def worker(n):
            while self.running():
                step(n)

        workers = [threading.Thread(target=worker, args=(n,), daemon=True) for n in range(threads)]
        for t in workers:
            t.start()
        for t in workers:
            t.join(max(0, self.deadline - time.monotonic()) + 1)

    def connect_many(self, count):
        out = []
        while len(out) < count and self.running():
            try:
                out.append(self.connect())
            except OSError:
                self.count("closed")
        return out

    def sleep_until_deadline(self):
        time.sleep(max(0, self.deadline - time.monotonic()))


def none(load):
    load.begin()
    load.sleep_until_deadline()


def lengths(load):
    load.begin()
    sizes = [
        -(1 << 31),
        -1,
        0,
        1,
        7,
        8,
        len(VALID_REQUEST) - 5,
        len(VALID_REQUEST) - 3,
        1_000_000,
        100 << 20,
        (100 << 20) + 1,
        (1 << 31) - 1,
    ]
    load.repeat(lambda _: [load.send(struct.pack(">i", n) + VALID_REQUEST[4:]) for n in sizes])


def truncated(load):
    load.begin()
    requests = [
        VALID_REQUEST,
        frames.metadata_names(3),
        frames.produce("target", one_record()),
        frames.request(*frames.fetch("target", 0, 1 << 20)),
    ]

    def step(_):
        for frame in requests:
            for end in range(len(frame)):
                load.send(frame[:end])
                if end > 4:
                    load.send(frames.framed(frame[4:end]))
                if not load.running():
                    return

    load.repeat(step)


def random(load):
    load.begin()
    with Connection(load.port) as c:
        response = c.call(18, 0, b"")
    ranges = [struct.unpack_from(">hhh", response, 6 + 6 * i) for i in range(struct.unpack_from(">i", response, 2)[0])]
    # Skip the inter-broker control APIs, because a body that happens to be valid could change the cluster.
    requests = [frames.random_requests([r for r in ranges if r[0] not in (4, 5, 6, 7)], seed) for seed in range(4)]
    requests += [frames.corrupted(seed) for seed in range(4)]
    load.repeat(lambda n: load.send(next(requests[n])), threads=8)


def idle(load):
    load.begin()
    load.open_sockets = load.connect_many(2000)
    load.sleep_until_deadline()


def slow(load):
    """Sends one byte per second on each of 2,000 connections."""
    load.begin()
    sockets = load.connect_many(2000)
    frame = frames.metadata_names(1000)
    at = 0
    while load.running():
        start_time = time.monotonic()
        for s in sockets:
            try:
                s.send(frame[at : at + 1])
            except OSError:
                load.count("closed")
        at += 1
        time.sleep(max(0, min(start_time + 1, load.deadline) - time.monotonic()))


def halfclosed(load):
    load.begin()
    for s in load.connect_many(2000):
        s.sendall(VALID_REQUEST)
        s.shutdown(socket.SHUT_WR)
        load.open_sockets.append(s)
    load.sleep_until_deadline()


OVERSIZED_HEADER = struct.pack(">i", 100 << 20) + struct.pack(">hhi", 0, 7, 1)


def announce_only(load):
    """Announces a 100 MiB request on each of 30 connections, and sends only the header."""
    load.begin()
    for s in load.connect_many(30):
        s.sendall(OVERSIZED_HEADER)
        load.open_sockets.append(s)
    load.sleep_until_deadline()


def announce_and_stall(load):
    """Announces a 100 MiB request on each of 30 connections, sends 90 MiB and stalls."""
    load.begin()
    chunk = bytes(1 << 20)
    selector = selectors.DefaultSelector()
    for s in load.connect_many(30):
        s.sendall(OVERSIZED_HEADER)
        s.setblocking(False)
        selector.register(s, selectors.EVENT_WRITE, [90 << 20])
    while load.running():
        if not selector.get_map():
            return load.sleep_until_deadline()
        for key, _ in selector.select(0.1):
            try:
                key.data[0] -= key.fileobj.send(chunk[: key.data[0]])
            except BlockingIOError:
                continue
            except OSError:
                load.count("closed")
                key.data[0] = 0
            if key.data[0] <= 0:
                load.open_sockets.append(key.fileobj)
                selector.unregister(key.fileobj)


def unread(load):
    """Requests large responses on 64 connections as fast as possible, and never reads them."""
    load.begin()
    with Connection(load.port) as c:
        for _ in range(8):
            c.produce("target", 0, one_record(bytes(900_000)))
    requests = frames.request(*frames.fetch("target", 0, 1 << 20)) + frames.request(3, 4, struct.pack(">i", -1) + b"\0")
    sockets = load.connect_many(64)
    for s in sockets:
        s.setblocking(False)
    while load.running():
        for s in sockets:
            try:
                s.send(requests * 50)
            except OSError:
                pass
        time.sleep(0.01)


BOMBS = (("gzip", 256), ("snappy", 16), ("lz4", 192), ("zstd", 1024))


def bombs_of(load, threads):
    requests = [frames.bomb(*b) for b in BOMBS]
    load.begin()
    load.repeat(
        lambda n: [load.send(requests[(n + i) % 4], half_close=False) for i in range(4) if load.running()], threads
    )


def repeated(frame, threads=4):
    def attack(load):
        data = frame()
        load.begin()
        load.repeat(lambda _: load.send(data, half_close=False), threads)

    return attack


def create(load):
    load.begin()
    rounds = iter(range(1 << 30))
    load.repeat(lambda _: load.send(frames.create_topics(f"real-{next(rounds)}", 9999, False), half_close=False))


ATTACKS = {
    "none": none,
    "lengths": lengths,
    "cut": truncated,
    "random": random,
    "idle": idle,
    "slow": slow,
    "halfclosed": halfclosed,
    "promise": announce_only,
    "promise90": announce_and_stall,
    "unread": unread,
    "bomb": lambda load: bombs_of(load, 1),
    "bombs": lambda load: bombs_of(load, 24),
    "metadata-names": repeated(lambda: frames.metadata_names(300_000)),
    "metadata-many": repeated(lambda: frames.metadata_names(10_000), 64),
    "metadata-ids": repeated(lambda: frames.metadata_ids(1_000_000), 2),
    "produce-partitions": repeated(lambda: frames.produce_unknown_topic(500_000), 4),
    "createtopics-validate": repeated(lambda: frames.create_topics("check", 9999, True), 1),
    "createtopics": create,
    "tls": repeated(lambda: b"\x16\x03\x01\x02\x00\x01\x00\x01\xfc\x03\x03"),
    "http": repeated(lambda: b"GET / HTTP/1.1\r\nHost: x\r\n\r\n"),
}
