"""Transfers at 2 Mbit/s with the real timeouts, while the store rejects every tenth request after reading it."""

import base64
import random

import pytest

from harness.exactly_once.runner import SINGLE_NODE_SETTINGS
from harness.tiering import store
from harness.tiering.nodes import TIERED, Cluster, ottla

pytestmark = [pytest.mark.tiering, pytest.mark.soak, pytest.mark.needs("weed")]

BYTES_PER_SECOND = 250_000
# Six packs or parts of 8 MiB, each of which takes longer than the stall timeout. One of them is rejected.
RECORD_BYTES, RECORDS = 64 << 10, 760
DATA_BYTES = RECORD_BYTES * RECORDS
MAX_SECONDS = 2 * DATA_BYTES // BYTES_PER_SECOND


def new_cluster(directory, cleanup, settings):
    # A test turns backups on once it has written the records.
    settings = SINGLE_NODE_SETTINGS | {"ottla.backup.interval.ms": 0} | settings
    return cleanup.enter_context(Cluster(directory, ["ottla"], settings))


def slow_proxy(server):
    proxy = store.Proxy(server)
    proxy.link = store.SlowLink(BYTES_PER_SECOND)
    return proxy


def produce(cluster, count):
    lines = "".join(base64.b64encode(random.randbytes(RECORD_BYTES * 3 // 4)).decode() + "\n" for _ in range(count))
    ottla("produce", "orders", "-X", "compression.type=none", "--bootstrap", cluster.bootstrap, stdin=lines)
    return lines


def consume(cluster):
    return ottla("consume", "orders", "--from", "@earliest", "--exit-at-end", "--bootstrap", cluster.bootstrap).stdout


def check_traffic(link):
    print(f"the link has carried {link.carried_bytes / DATA_BYTES:.2f} times the data")
    assert link.rejected_transfers, "the store has rejected no transfer"
    assert DATA_BYTES <= link.carried_bytes <= 1.2 * DATA_BYTES


def test_backup_and_restore(directory, cleanup):
    server = cleanup.enter_context(store.Server(directory))
    proxy = slow_proxy(server)
    source = new_cluster(directory / "source", cleanup, proxy.settings()).start()
    source.create_topic("orders", 1, 1, {})
    lines = produce(source, RECORDS)

    source.run("config", "set", "--cluster", "ottla.backup.interval.ms=300000")
    ottla("backup", "now", "--max-wait", f"{MAX_SECONDS}s", "--bootstrap", source.bootstrap)
    check_traffic(proxy.link)
    source.kill_all()

    proxy = slow_proxy(server)
    copy = new_cluster(directory / "restored", cleanup, proxy.settings())
    ottla("restore", store.URL, "--config", copy.nodes[0].config)
    check_traffic(proxy.link)
    assert consume(copy.start()) == lines


def test_tiered_upload(directory, cleanup):
    proxy = slow_proxy(cleanup.enter_context(store.Server(directory)))
    settings = {"remote.log.manager.task.interval.ms": 2000, "log.retention.check.interval.ms": 500}
    cluster = new_cluster(directory / "source", cleanup, settings | proxy.settings()).start()
    cluster.create_topic("orders", 1, 1, TIERED | {"segment.bytes": 48 << 20})
    # The last records fill the first segment, and start the next one.
    lines = produce(cluster, RECORDS + 20)

    cluster.wait(lambda: not cluster.nodes[0].local_start_offset("orders-0") and "nothing is tiered", MAX_SECONDS)
    check_traffic(proxy.link)

    proxy.link = None
    assert consume(cluster) == lines


@pytest.mark.needs("linux", "weed")
def test_store_that_stops_reading(directory, cleanup):
    """Only the kernel notices this stall, if the HTTP client asks it to."""
    proxy = store.Proxy(cleanup.enter_context(store.Server(directory)))
    proxy.link = store.StuckLink()
    cluster = new_cluster(directory / "source", cleanup, proxy.settings()).start()
    cluster.create_topic("orders", 1, 1, {})
    produce(cluster, 120)

    cluster.run("config", "set", "--cluster", "ottla.backup.interval.ms=300000")
    ottla("backup", "now", "--max-wait", "90s", "--bootstrap", cluster.bootstrap)
    assert proxy.link.has_stuck, "the backup has had no large upload"
