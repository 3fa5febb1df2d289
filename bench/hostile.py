#!/usr/bin/env python3
"""Measures a healthy client's latency during an attack. Run it with `bench/run --only hostile`.

To run one attack by hand and print the outcomes of its requests as JSON:

    bench/hostile.py ATTACK PORT SECONDS
"""

import gc
import json
import os
import resource
import selectors
import socket
import struct
import subprocess
import sys
import threading
import time

import attacks
from brokers import Connection, one_record

RATE = 200
TIMEOUT = 10  # seconds without a response before the broker counts as stopped
VALID_REQUEST = attacks.framed(attacks.API_VERSIONS)


class Load:
    """The connections, deadline and outcome counts of one attack."""

    def __init__(self, port, seconds):
        self.port, self.seconds, self.deadline, self.open_sockets = port, seconds, time.monotonic() + seconds, []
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
    frames = [
        VALID_REQUEST,
        attacks.metadata_names(3),
        attacks.produce("target", one_record()),
        attacks.request(*attacks.fetch("target", 0, 1 << 20)),
    ]

    def step(_):
        for frame in frames:
            for end in range(len(frame)):
                load.send(frame[:end])
                if end > 4:
                    load.send(attacks.framed(frame[4:end]))
                if not load.running():
                    return

    load.repeat(step)


def random(load):
    load.begin()
    with Connection(load.port) as c:
        response = c.call(18, 0, b"")
    ranges = [struct.unpack_from(">hhh", response, 6 + 6 * i) for i in range(struct.unpack_from(">i", response, 2)[0])]
    # Skip the inter-broker control APIs, because a body that happens to be valid could change the cluster.
    frames = [attacks.random_requests([r for r in ranges if r[0] not in (4, 5, 6, 7)], seed) for seed in range(4)]
    frames += [attacks.corrupted(seed) for seed in range(4)]
    load.repeat(lambda n: load.send(next(frames[n])), threads=8)


def idle(load):
    load.begin()
    load.open_sockets = load.connect_many(2000)
    load.sleep_until_deadline()


def slow(load):
    """Sends one byte per second on each of 2,000 connections."""
    load.begin()
    sockets, frame, at = load.connect_many(2000), attacks.metadata_names(1000), 0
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
            c.produce("target", 0, attacks.batch_of(bytes(900_000)))
    requests = attacks.request(*attacks.fetch("target", 0, 1 << 20)) + attacks.request(
        3, 4, struct.pack(">i", -1) + b"\0"
    )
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
    frames = [attacks.bomb(*b) for b in BOMBS]
    load.begin()
    load.repeat(
        lambda n: [load.send(frames[(n + i) % 4], half_close=False) for i in range(4) if load.running()], threads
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
    load.repeat(lambda _: load.send(attacks.create_topics(f"real-{next(rounds)}", 9999, False), half_close=False))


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
    "metadata-names": repeated(lambda: attacks.metadata_names(300_000)),
    "metadata-many": repeated(lambda: attacks.metadata_names(10_000), 64),
    "metadata-ids": repeated(lambda: attacks.metadata_ids(1_000_000), 2),
    "produce-partitions": repeated(lambda: attacks.produce_unknown_topic(500_000), 4),
    "createtopics-validate": repeated(lambda: attacks.create_topics("check", 9999, True), 1),
    "createtopics": create,
    "tls": repeated(lambda: b"\x16\x03\x01\x02\x00\x01\x00\x01\xfc\x03\x03"),
    "http": repeated(lambda: b"GET / HTTP/1.1\r\nHost: x\r\n\r\n"),
}


class HealthyClient:
    """Produces a record with acks=all and fetches it, 200 times per second.

    Latency is measured from the intended send time. A failed round trip counts in `failed`, and its duration is
    included in the latencies.
    """

    def __init__(self, port):
        self.port, self.connection, self.failed, self.latencies = port, None, 0, []
        self.batch = attacks.batch_of(bytes(100))

    def round_trip(self):
        if self.connection is None:
            self.connection = Connection(self.port)
            self.connection.socket.settimeout(TIMEOUT)
        body = struct.pack(">hhi", -1, -1, 30000) + struct.pack(">i", 1) + struct.pack(">h", 7) + b"healthy"
        response = self.connection.call(0, 7, body + struct.pack(">iii", 1, 0, len(self.batch)) + self.batch)
        code, offset = struct.unpack_from(">hq", response, 21)
        if code:
            raise ConnectionError(f"produce: error {code}")
        response = self.connection.call(*attacks.fetch("healthy", offset, 1 << 16))
        # The partition's error code is at byte 25. The high watermark, last stable offset and records follow it.
        if struct.unpack_from(">h", response, 25)[0] or len(response) < 25 + 2 + 16 + len(self.batch):
            raise ConnectionError("the record was not read back")

    def run(self, seconds):
        gc.disable()
        origin = time.monotonic()
        for n in range(int(RATE * seconds)):
            intended = origin + n / RATE
            time.sleep(max(0, intended - time.monotonic()))
            if time.monotonic() > origin + seconds + 2 * TIMEOUT:
                self.failed += 1
                self.latencies.append(time.monotonic() - intended)
                continue
            try:
                self.round_trip()
            except (OSError, struct.error):
                self.failed += 1
                if self.connection:
                    self.connection.close()
                self.connection = None
                time.sleep(0.01)
            self.latencies.append(time.monotonic() - intended)
        return self


def cell(attack):
    """Returns a workload that reports the healthy client's latency, the broker's resources and the attack's counts."""

    def measure(broker, seconds):
        broker.create_topic("healthy", 1)
        broker.create_topic("target", 1)
        HealthyClient(broker.port).run(2)
        command = ["nice", "-n", "10", sys.executable, __file__, attack, str(broker.port), str(seconds)]
        attacker = subprocess.Popen(command, stdout=subprocess.PIPE, text=True)
        try:
            attacker.stdout.readline()  # wait until the attacker has built its frames
            before, start_time = broker.cpu(), time.monotonic()
            healthy = HealthyClient(broker.port).run(seconds)
            cpu_used, elapsed, peak = broker.cpu() - before, time.monotonic() - start_time, broker.peak_rss()
            try:
                counts = json.loads(attacker.communicate(timeout=TIMEOUT)[0] or "{}")
            except subprocess.TimeoutExpired:
                counts = {}
        finally:
            attacker.kill()
            attacker.wait()
        latencies = sorted(w * 1000 for w in healthy.latencies)

        def quantile(q):
            return latencies[min(len(latencies) - 1, int(q * len(latencies)))]

        return {
            "p50_ms": quantile(0.5),
            "p99_ms": quantile(0.99),
            "p999_ms": quantile(0.999),
            "max_ms": latencies[-1],
            "failed": healthy.failed,
            "stopped": int(latencies[-1] > TIMEOUT * 1000),
            "rss_peak_mib": peak / (1 << 20),
            "cpu_s_per_s": cpu_used / elapsed,
            **{k: counts.get(k, 0) for k in ("connected", "responded", "closed", "hanging")},
        }

    return measure


CELLS = {f"hostile-{name}": cell(name) for name in ATTACKS}


def main():
    _, hard = resource.getrlimit(resource.RLIMIT_NOFILE)
    resource.setrlimit(resource.RLIMIT_NOFILE, (hard, hard))
    load = Load(int(sys.argv[2]), float(sys.argv[3]))
    ATTACKS[sys.argv[1]](load)
    print(json.dumps(load.counts), flush=True)
    os._exit(0)  # do not wait for threads that are blocked on a response


if __name__ == "__main__":
    main()
