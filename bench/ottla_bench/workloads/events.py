"""Workloads with realistic records: the compression codecs, many partitions, and compaction."""

import time

from harness.paths import wait_until

from .. import clients
from ..inputs import events
from ..units import MIB

TOPIC = "bench"
COMPACTED_SEGMENT_BYTES = 16 * MIB


def write(broker, codec):
    """Writes all events with an idempotent producer, in batches of up to 16 KiB."""
    settings = clients.properties("enable.idempotence=true", "batch.size=16384", f"compression.codec={codec}")
    address = f"127.0.0.1:{broker.port}"
    clients.output("kcat", "-P", "-b", address, "-t", TOPIC, "-K", events.SEPARATOR, *settings, "-l", events.file())


def repeat(broker, seconds, write_events):
    """Calls `write_events` until `seconds` have passed, and returns the cost per record."""
    events.file()
    records = 0
    started = time.monotonic()
    before = broker.cpu()
    while time.monotonic() - started < seconds:
        write_events()
        records += events.COUNT
    return {
        "records_per_s": records / (time.monotonic() - started),
        "broker_cpu_us_per_record": (broker.cpu() - before) * 1e6 / records,
    }


def produce(broker, seconds, codec="none", partitions=6, **configs):
    broker.create_topic(TOPIC, partitions, **configs)
    # The first writes wait until all logs exist, and create their files.
    write(broker, codec)
    return repeat(broker, seconds, lambda: write(broker, codec))


def compaction(broker, seconds):
    """Measures writing and compacting five records per key."""
    configs = {"cleanup_policy": "compact", "segment_bytes": COMPACTED_SEGMENT_BYTES, "min_cleanable_dirty_ratio": 0.1}
    broker.create_topic(TOPIC, 1, **configs)
    # One record per key remains, besides the active segment and one that may not be worth cleaning yet.
    compacted_bytes = events.file().stat().st_size * events.KEYS / events.COUNT * 1.2 + 2 * COMPACTED_SEGMENT_BYTES

    def write_and_wait():
        write(broker, "none")
        wait_until(lambda: broker.log_bytes(TOPIC) < compacted_bytes, "the topic was not compacted", 120, 0.1)

    return repeat(broker, seconds, write_and_wait)
