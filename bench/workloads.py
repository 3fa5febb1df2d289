"""The workloads. Each takes a started broker and returns the metrics of one round as a flat dictionary."""

import contextlib
import json
import os
import pathlib
import statistics
import subprocess
import time

import brokers
from brokers import WORK_DIR, Connection, one_record

CLIENTS_DIR = brokers.ROOT / "bench" / "clients"
GIB = 1 << 30
CATCH_UP = [
    "-X",
    "fetch.message.max.bytes=1048576",
    "-X",
    "queued.max.messages.kbytes=262144",
    "-X",
    "check.crcs=false",
]
BASE = ["-X", "linger.ms=5", "-X", "batch.size=131072", "-X", "acks=all", "-X", "queue.buffering.max.messages=1000000"]


def build_rdk():
    WORK_DIR.mkdir(parents=True, exist_ok=True)
    brokers.run("cc", "-O2", "-Wall", "-o", WORK_DIR / "rdk", CLIENTS_DIR / "c" / "rdk.c", "-lrdkafka")


def build_load():
    brokers.run("go", "build", "-o", WORK_DIR / "load", ".", cwd=CLIENTS_DIR / "go")


def client(*command, timeout=240):
    process = subprocess.run([str(c) for c in command], capture_output=True, text=True, timeout=timeout)
    if process.returncode or not process.stdout.strip():
        raise SystemExit(f"{' '.join(map(str, command))} failed:\n{process.stderr[-2000:]}")
    return json.loads(process.stdout.strip().splitlines()[-1])


def rdk(mode, broker, topic, size, seconds, *settings, partitions=6, port=None):
    address = f"127.0.0.1:{port or broker.port}"
    return client(WORK_DIR / "rdk", mode, address, topic, partitions, size, seconds, *settings)


def load(mode, broker, topic, **flags):
    return client(
        WORK_DIR / "load",
        mode,
        "-brokers",
        f"127.0.0.1:{broker.port}",
        "-topic",
        topic,
        *(f"-{k}={v}" for k, v in flags.items()),
    )


def per_gib(metrics, cpu_used):
    if not metrics["bytes"]:
        raise SystemExit(f"no data was transferred: {metrics}")
    gib = metrics["bytes"] / GIB
    return {
        "mib_per_s": metrics["bytes"] / (1 << 20) / metrics["seconds"],
        "records_per_s": metrics["records"] / metrics["seconds"],
        "broker_cpu_s_per_gib": cpu_used / gib,
        "client_cpu_s_per_gib": metrics["client_cpu"] / gib,
        "failed": metrics["failed"],
    }


def written_to_disk():
    """Returns the bytes that this machine has written to block devices, which excludes data only in the page cache."""
    counters = dict(line.split() for line in pathlib.Path("/proc/vmstat").read_text().splitlines())
    return int(counters["pgpgout"]) * 1024


def w1(size):
    def produce(broker, seconds):
        broker.create_topic("w1", max_message_bytes=8_000_000)
        extra = ["-X", "message.max.bytes=8000000"] if size > 500_000 else []
        rdk("produce", broker, "w1", size, min(3, seconds), *BASE, *extra)
        before, written_before = broker.cpu(), written_to_disk()
        metrics = rdk("produce", broker, "w1", size, seconds, *BASE, *extra)
        return {
            **per_gib(metrics, broker.cpu() - before),
            "disk_mib_per_s": (written_to_disk() - written_before) / (1 << 20) / metrics["seconds"],
            "rss_mib": broker.rss()[0] / (1 << 20),
        }

    return produce


def w6(broker, seconds):
    """Measures a catch-up read of recently written data, which an earlier read has left in the page cache."""
    broker.create_topic("w6")
    rdk("produce", broker, "w6", 1024, seconds, *BASE)
    rdk("consume", broker, "w6", 1024, 60, *CATCH_UP)
    before = broker.cpu()
    metrics = rdk("consume", broker, "w6", 1024, 60, *CATCH_UP)
    return per_gib(metrics, broker.cpu() - before)


def w7(broker, seconds):
    """Produces 1 GiB, then measures the first read of that data."""
    for topic in ("warm", "w7"):
        broker.create_topic(topic)
    rdk("produce", broker, "warm", 1024, min(3, seconds), *BASE)
    rdk("consume", broker, "warm", 1024, 60, *CATCH_UP)
    before = broker.cpu()
    written = per_gib(rdk("produce", broker, "w7", 1024, 200, "-n", GIB // 1024, *BASE), broker.cpu() - before)
    before, from_disk = broker.cpu(), broker.read_from_disk()
    read = per_gib(rdk("consume", broker, "w7", 1024, 200, *CATCH_UP), broker.cpu() - before)
    return {
        "read_mib_per_s": read["mib_per_s"],
        "read_from_disk_mib": (broker.read_from_disk() - from_disk) / (1 << 20),
        "read_cpu_s_per_gib": read["broker_cpu_s_per_gib"],
        "produce_cpu_s_per_gib": written["broker_cpu_s_per_gib"],
        "produce_mib_per_s": written["mib_per_s"],
        "failed": written["failed"] + read["failed"],
    }


def latency_metrics(metrics, cpu_used=None):
    keep = ("rate", "p50_us", "p99_us", "p999_us", "p9999_us", "max_us", "failed")
    cpu = {} if cpu_used is None else {"broker_cpu_us_per_record": cpu_used * 1e6 / max(1, metrics["records"])}
    return {**{k: metrics[k] for k in keep}, **cpu}


def w5(clients, inflight):
    def tiny(broker, seconds):
        broker.create_topic("w5", 16)
        before = broker.cpu()
        metrics = load(
            "tiny", broker, "w5", partitions=16, clients=clients, inflight=inflight, seconds=seconds, warmup=0, acks=1
        )
        return latency_metrics(metrics, broker.cpu() - before)

    return tiny


def w10(rate):
    def latency(broker, seconds):
        broker.create_topic("w10")
        metrics = load("e2e", broker, "w10", rate=rate, seconds=seconds, warmup=3)
        return latency_metrics(metrics)

    return latency


def w11(clients, partitions):
    """Measures durable writes: `flush.messages=1`, with one record in flight per producer."""

    def durable(broker, seconds):
        broker.create_topic("w11", partitions, flush_messages=1)
        before = broker.cpu()
        metrics = load(
            "tiny", broker, "w11", partitions=partitions, clients=clients, inflight=1, seconds=seconds, warmup=0
        )
        return latency_metrics(metrics, broker.cpu() - before)

    return durable


def w11_beside(broker, seconds):
    """Measures durable writes from four producers while another producer saturates a different topic."""
    broker.create_topic("w11", 1, flush_messages=1)
    broker.create_topic("w1")
    command = [WORK_DIR / "rdk", "produce", f"127.0.0.1:{broker.port}", "w1", 6, 1024, seconds + 6, *BASE]
    with subprocess.Popen([str(c) for c in command], stdout=subprocess.PIPE, text=True) as other:
        time.sleep(2)
        metrics = load("tiny", broker, "w11", partitions=1, clients=4, inflight=1, seconds=seconds, warmup=1)
        background = json.loads(other.communicate()[0])
    return {**latency_metrics(metrics), "beside_mib_per_s": background["bytes"] / (1 << 20) / background["seconds"]}


def w12(clients, records=1):
    """Measures back-to-back transactions of `records` records, which are spread over up to 16 partitions."""

    def transactions(broker, seconds):
        broker.create_topic("w12", 16)
        before = broker.cpu()
        metrics = load("transactions", broker, "w12", partitions=16, clients=clients, records=records, seconds=seconds)
        return {
            "commits_per_s": metrics["rate"],
            **{key: metrics[key] for key in ("p50_us", "p99_us", "p999_us", "max_us")},
            "broker_cpu_us_per_commit": (broker.cpu() - before) * 1e6 / max(1, metrics["records"]),
        }

    return transactions


def share(members, partitions):
    """Measures a share group that works through a backlog, and then its latency at 5,000 records per second."""

    def queue(broker, seconds):
        broker.create_topic("share", partitions)
        records = min(int(seconds * 200_000), 1_000_000)
        flags = {"brokers": f"127.0.0.1:{broker.port}", "topic": "share", "partitions": partitions, "clients": members}
        flags |= {"records": records, "rate": 5000, "seconds": seconds, "warmup": 7}
        command = ["timeout", "240", WORK_DIR / "load", "share", *(f"-{k}={v}" for k, v in flags.items())]
        with subprocess.Popen(command, stdout=subprocess.PIPE, text=True) as group:
            lines = [(line, broker.cpu()) for line in group.stdout]
        if group.returncode:
            raise SystemExit(f"the share group's load exited with status {group.returncode}")
        (_, before), (backlog, after), (steady, _) = lines
        return {
            "records_per_s": records / json.loads(backlog)["seconds"],
            "broker_cpu_us_per_record": (after - before) * 1e6 / records,
            **{key: json.loads(steady)[key] for key in ("p50_us", "p99_us", "failed")},
        }

    return queue


def w15(broker, _seconds):
    """Measures the time from process start to the first ack, with an empty data directory and after `kill -9`."""
    first = time_to_first_ack(broker, create=True)
    broker.kill()
    broker.start()
    return {"empty_ms": first, "after_kill_ms": time_to_first_ack(broker, create=False)}


def time_to_first_ack(broker, create):
    batch = one_record()
    while True:
        try:
            with Connection(broker.port) as c:
                if create:
                    c.create_topic("w15", 1, 1, {})
                    create = False
                while c.produce("w15", 0, batch):
                    time.sleep(0.001)
                return (time.monotonic() - broker.started) * 1000
        except OSError:
            time.sleep(0.0005)


def w16(broker, seconds):
    """Measures an idle node with one empty topic."""
    broker.create_topic("w16", 1)
    time.sleep(5)
    before, wakeups, start_time = broker.cpu(), broker.wakeups(), time.monotonic()
    time.sleep(max(20, seconds))
    elapsed = time.monotonic() - start_time
    total, anonymous = broker.rss()
    return {
        "rss_mib": total / (1 << 20),
        "rss_anon_mib": anonymous / (1 << 20),
        "cpu_s_per_hour": (broker.cpu() - before) / elapsed * 3600,
        "wakeups_per_s": (broker.wakeups() - wakeups) / elapsed,
    }


def metadata_write(broker, seconds):
    """Changes a quota repeatedly. The controller responds once a majority of the voters has flushed the record."""
    latencies, deadline = [], time.monotonic() + seconds
    with Connection(broker.port) as c:
        while (started := time.monotonic()) < deadline:
            c.set_quota("metadata-write", "producer_byte_rate", len(latencies) + 1)
            latencies.append((time.monotonic() - started) * 1e6)
    return {"p50_us": statistics.median(latencies), "p99_us": statistics.quantiles(latencies, n=100)[-1]}


@contextlib.contextmanager
def pin_to_separate_cores(broker):
    """Pins the broker to half of the cores and the clients to the rest, to approximate separate machines."""
    cores = sorted(os.sched_getaffinity(0))
    half = len(cores) // 2
    for thread in pathlib.Path(f"/proc/{broker.process.pid}/task").iterdir():
        os.sched_setaffinity(int(thread.name), cores[:half])
    os.sched_setaffinity(0, cores[half:])
    try:
        yield
    finally:
        os.sched_setaffinity(0, cores)


def w21_rebalance(mode, placement=lambda _broker: contextlib.nullcontext()):
    """Measures rebalances of 1,000 members over 2,000 partitions: all join, then one joins and one leaves."""

    def rebalance(broker, _seconds):
        broker.create_topic("w21", 2000)
        with placement(broker):
            # Warm up the JVM's JIT compiler.
            load(
                "commits",
                broker,
                "w21",
                partitions=2000,
                groups=64,
                inflight=4,
                seconds=5,
                warmup=0,
                pid=broker.process.pid,
            )
            return load(mode, broker, "w21", partitions=2000, clients=1000, pid=broker.process.pid)

    return rebalance


def w21_groups(mode, **flags):
    def groups(broker, seconds):
        broker.create_topic("w21", 1)
        return load(mode, broker, "w21", partitions=1, seconds=min(seconds, 30), pid=broker.process.pid, **flags)

    return groups


def w21_reload(broker, _seconds):
    """Kills a broker with 10,000 live groups, and measures the time from restart until all are reloaded."""
    broker.create_topic("w21", 1)
    command = [
        WORK_DIR / "load",
        "reload",
        "-brokers",
        f"127.0.0.1:{broker.port}",
        "-topic",
        "w21",
        "-partitions",
        "1",
        "-groups",
        "10000",
    ]
    with subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True) as groups:
        if groups.stdout.readline() != "ready\n":
            raise SystemExit("the groups could not be created")
        broker.kill()
        broker.start()
        groups.stdin.write("started\n")
        groups.stdin.flush()
        if not groups.stdout.readline():
            raise SystemExit("the groups were not reloaded after the restart")
        return {"reload_ms": (time.monotonic() - broker.started) * 1000, "broker_cpu_s": broker.cpu()}


ALL = {
    "w1-100B": w1(100),
    "w1-1KiB": w1(1024),
    "w1-10KiB": w1(10240),
    "w1-1MiB": w1(1 << 20),
    "w6-1KiB": w6,
    "w7": w7,
    "w5-1x1": w5(1, 1),
    "w5-16x1": w5(16, 1),
    "w5-100x1": w5(100, 1),
    "w10-1k": w10(1000),
    "w10-10k": w10(10_000),
    "w10-50k": w10(50_000),
    **{
        f"w11-{clients}x{partitions}": w11(clients, partitions)
        for clients in (1, 16, 256)
        for partitions in (1, 10, 100)
    },
    "w11-beside": w11_beside,
    "w12-1": w12(1),
    "w12-16": w12(16),
    "w12-16x100": w12(16, records=100),
    **{f"share-{members}x{count}": share(members, count) for members in (16, 1, 200) for count in (12, 1)},
    "w15": w15,
    "w16": w16,
    "metadata-write": metadata_write,
    "w21-settle": w21_rebalance("settle"),
    "w21-settle-eager": w21_rebalance("settle-eager"),
    "w21-settle-apart": w21_rebalance("settle", pin_to_separate_cores),
    "w21-settle-eager-apart": w21_rebalance("settle-eager", pin_to_separate_cores),
    "w21-settle-848": w21_rebalance("settle-848"),
    "w21-settle-848-apart": w21_rebalance("settle-848", pin_to_separate_cores),
    "w21-rest": w21_groups("rest", groups=2000),
    "w21-commits": w21_groups("commits", groups=512, inflight=4, warmup=8),
    "w21-reload": w21_reload,
}
# The modes of `src/bin/sink.rs` that can run a cell, keyed by the first three characters of the cell's name. All modes
# accept writes, but only `append` serves fetches.
SINKS_BY_CELL = {
    "w1-": ("discard", "append", "overwrite", "direct"),
    "w5-": ("discard", "append"),
    "w6-": ("append",),
    "w7": ("append",),
}
NO_WAIT_CELLS = ("w15",)


def settings(cell):
    """Returns the broker configs for a cell. The initial rebalance delay is off because it would dominate W21."""
    return {"group.initial.rebalance.delay.ms": 0, "offsets.topic.num.partitions": 50} if cell.startswith("w21") else {}


def warm_memory():
    """Fills the page cache from a sparse file until less than a tenth of memory is free.

    In a virtual machine, the first access to each page is slow, which would penalize the broker that runs first.
    """
    path = brokers.WORK_DIR / "sparse"
    rows = dict(line.split(":") for line in pathlib.Path("/proc/meminfo").read_text().splitlines())
    total, free = (int(rows[k].split()[0]) * 1024 for k in ("MemTotal", "MemFree"))
    if free < total / 10:
        return
    with open(path, "ab") as f:
        f.truncate(total)
    with open(path, "rb", buffering=0) as f:
        remaining = free - total // 12
        buffer = bytearray(1 << 20)
        while remaining > 0 and f.readinto(buffer):
            remaining -= len(buffer)
