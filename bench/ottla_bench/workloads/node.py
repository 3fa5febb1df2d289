"""Workloads that measure a node itself: its start, its idle cost and its metadata log."""

import statistics
import time

from ..protocol import Connection, one_record
from ..units import MIB

TOPIC = "bench"


def startup(broker, _seconds):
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
                    c.create_topic(TOPIC, 1, 1, {})
                    create = False
                while c.produce(TOPIC, 0, batch):
                    time.sleep(0.001)
                return broker.uptime_ms()
        except OSError:
            time.sleep(0.0005)


def idle(broker, seconds):
    """Measures an idle node with one empty topic."""
    broker.create_topic(TOPIC, 1)
    time.sleep(5)
    before = broker.cpu()
    wakeups = broker.wakeups()
    start_time = time.monotonic()
    time.sleep(max(20, seconds))
    elapsed = time.monotonic() - start_time
    total, anonymous = broker.rss()
    return {
        "rss_mib": total / MIB,
        "rss_anon_mib": anonymous / MIB,
        "cpu_s_per_hour": (broker.cpu() - before) / elapsed * 3600,
        "wakeups_per_s": (broker.wakeups() - wakeups).total() / elapsed,
    }


def metadata_write(broker, seconds):
    """Changes a quota repeatedly. The controller responds once a majority of the voters has flushed the record."""
    latencies = []
    deadline = time.monotonic() + seconds
    with Connection(broker.port) as c:
        while (started := time.monotonic()) < deadline:
            c.set_quota("metadata-write", "producer_byte_rate", len(latencies) + 1)
            latencies.append((time.monotonic() - started) * 1e6)
    return {"p50_us": statistics.median(latencies), "p99_us": statistics.quantiles(latencies, n=100)[-1]}
