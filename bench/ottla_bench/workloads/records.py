"""Workloads that produce and consume records."""

import json
import subprocess
import time

from harness.paths import HarnessError

from .. import clients, machine
from ..units import GIB, MIB

TOPIC = "bench"


def produce(broker, seconds, size):
    broker.create_topic(TOPIC, max_message_bytes=8_000_000)
    extra = clients.properties("message.max.bytes=8000000") if size > 500_000 else []
    clients.rdk("produce", broker, TOPIC, size, min(3, seconds), *clients.PRODUCER, *extra)
    before = broker.cpu()
    written_before = machine.written_to_disk()
    metrics = clients.rdk("produce", broker, TOPIC, size, seconds, *clients.PRODUCER, *extra)
    return {
        **clients.per_gib(metrics, broker.cpu() - before),
        "disk_mib_per_s": (machine.written_to_disk() - written_before) / MIB / metrics["seconds"],
        "rss_mib": broker.rss()[0] / MIB,
    }


def first_read(broker, seconds):
    """Produces 1 GiB, then measures the first read of that data."""
    for topic in ("warm", TOPIC):
        broker.create_topic(topic)
    clients.rdk("produce", broker, "warm", 1024, min(3, seconds), *clients.PRODUCER)
    clients.rdk("consume", broker, "warm", 1024, 60, *clients.CATCH_UP)
    before = broker.cpu()
    written = clients.per_gib(
        clients.rdk("produce", broker, TOPIC, 1024, 200, "-n", GIB // 1024, *clients.PRODUCER), broker.cpu() - before
    )
    before = broker.cpu()
    from_disk = broker.read_from_disk()
    read = clients.per_gib(clients.rdk("consume", broker, TOPIC, 1024, 200, *clients.CATCH_UP), broker.cpu() - before)
    return {
        "read_mib_per_s": read["mib_per_s"],
        "read_from_disk_mib": (broker.read_from_disk() - from_disk) / MIB,
        "read_cpu_s_per_gib": read["broker_cpu_s_per_gib"],
        "produce_cpu_s_per_gib": written["broker_cpu_s_per_gib"],
        "produce_mib_per_s": written["mib_per_s"],
        "failed": written["failed"] + read["failed"],
    }


def latency_metrics(metrics, cpu_used=None):
    keep = ("rate", "p50_us", "p99_us", "p999_us", "p9999_us", "max_us", "failed")
    cpu = {} if cpu_used is None else {"broker_cpu_us_per_record": cpu_used * 1e6 / max(1, metrics["records"])}
    return {**{k: metrics[k] for k in keep}, **cpu}


def small_requests(broker, seconds, producers):
    broker.create_topic(TOPIC, 16)
    return single_records(broker, seconds, partitions=16, clients=producers, acks=1)


def single_records(broker, seconds, **flags):
    """Measures producers that each have one record in flight."""
    before = broker.cpu()
    metrics = clients.load("tiny", broker, TOPIC, inflight=1, seconds=seconds, warmup=0, **flags)
    return latency_metrics(metrics, broker.cpu() - before)


def latency(broker, seconds, rate):
    broker.create_topic(TOPIC)
    metrics = clients.load("e2e", broker, TOPIC, rate=rate, seconds=seconds, warmup=3)
    return latency_metrics(metrics)


def fan_out(broker, seconds, consumers):
    """Measures consumers that all read each of 200 records per second as it arrives."""
    broker.create_topic(TOPIC, 1)
    before = broker.cpu()
    metrics = clients.load("e2e", broker, TOPIC, partitions=1, clients=consumers, rate=200, seconds=seconds, warmup=0)
    return latency_metrics(metrics, broker.cpu() - before)


def durable_beside(broker, seconds):
    """Measures durable writes from four producers while another producer saturates a different topic."""
    broker.create_topic(TOPIC, 1, flush_messages=1)
    broker.create_topic("bulk")
    command = clients.rdk_command("produce", broker, "bulk", 1024, seconds + 6, *clients.PRODUCER)
    with subprocess.Popen(command, stdout=subprocess.PIPE, text=True) as other:
        time.sleep(2)
        metrics = clients.load("tiny", broker, TOPIC, partitions=1, clients=4, inflight=1, seconds=seconds, warmup=1)
        background = json.loads(other.communicate()[0])
    return {**latency_metrics(metrics), "beside_mib_per_s": background["bytes"] / MIB / background["seconds"]}


def transactions(broker, seconds, producers, records):
    """Measures back-to-back transactions of `records` records, which are spread over up to 16 partitions."""
    if TOPIC not in broker.topics:
        broker.create_topic(TOPIC, 16)
    before = broker.cpu()
    metrics = clients.load(
        "transactions", broker, TOPIC, partitions=16, clients=producers, records=records, seconds=seconds
    )
    return {
        "commits_per_s": metrics["rate"],
        **{key: metrics[key] for key in ("p50_us", "p99_us", "p999_us", "max_us")},
        "broker_cpu_us_per_commit": (broker.cpu() - before) * 1e6 / max(1, metrics["records"]),
    }


def share(broker, seconds, members, partitions):
    """Measures a share group that works through a backlog, and then its latency at 5,000 records per second."""
    broker.create_topic(TOPIC, partitions)
    records = min(int(seconds * 200_000), 1_000_000)
    flags = {"partitions": partitions, "clients": members, "records": records, "rate": 5000}
    command = clients.load_command("share", broker, topic=TOPIC, seconds=seconds, warmup=7, **flags)
    with subprocess.Popen(["timeout", str(clients.TIMEOUT_S), *command], stdout=subprocess.PIPE, text=True) as group:
        lines = [(line, broker.cpu()) for line in group.stdout]
    if group.returncode:
        raise HarnessError(f"the share group's load exited with status {group.returncode}")
    (_, before), (backlog, after), (steady, _) = lines
    return {
        "records_per_s": records / json.loads(backlog)["seconds"],
        "broker_cpu_us_per_record": (after - before) * 1e6 / records,
        **{key: json.loads(steady)[key] for key in ("p50_us", "p99_us", "failed")},
    }
