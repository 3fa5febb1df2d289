"""A copy can last for days, during which both clusters are operated as usual."""

import json

import pytest

from harness.brokers import ottla_binary
from harness.paths import HarnessError, run, spawn, wait_until
from harness.remedies.mirror import TOPIC, Mirror
from harness.remedies.nodes import DrillCluster

pytestmark = [pytest.mark.migration, pytest.mark.soak]

PROMPT_HEALING = {
    "ottla.balancer.mode": "on",
    "ottla.balancer.node.timeout.ms": 3000,
    "ottla.balancer.interval.ms": 200,
    # The nodes share one volume, so no move could relieve it.
    "ottla.balancer.max.disk.percent": 100,
}


def start_destination(directory, cleanup, *args, **options):
    cluster = DrillCluster(directory / "destination", *args, **options)
    cleanup.callback(cluster.kill_all)
    cluster.start()
    return cluster


def has_replicas(cluster, node):
    brokers = json.loads(cluster.ottla("broker", "list", "--quiet", "--output", "json"))["items"]
    return any(broker["id"] == node.number and broker["replicas"] > 0 for broker in brokers)


def test_mirror_outlives_all_its_brokers(directory, cleanup):
    """One broker loses its disk, one is removed, and self-healing replaces the third."""
    cluster = start_destination(directory, cleanup, 3, PROMPT_HEALING, controllers=1)
    first, second, third = cluster.brokers
    mirror = Mirror(directory, cleanup, cluster)
    mirror.start()
    mirror.await_copy()

    first.kill()
    first.lose_disk()
    mirror.produce()
    mirror.await_copy()
    first.start()

    cluster.join()
    wait_until(lambda: has_replicas(cluster, cluster.brokers[-1]), "the new broker stays empty", interval=0.5)
    cluster.ottla("partition", "status", "--wait")

    mirror.produce()
    second.is_up = False  # it stops by itself
    cluster.ottla("broker", "remove", second.number, "--yes")
    mirror.await_copy()

    cluster.join()
    third.kill()
    mirror.produce()
    wait_until(lambda: not has_replicas(cluster, third), "the dead broker keeps its replicas", interval=0.5)

    mirror.promote()


def test_mirror_copies_tiered_records(directory, cleanup):
    (bucket := directory / "bucket").mkdir()
    settings = {"ottla.remote.storage.url": bucket, "log.retention.check.interval.ms": 200}
    configs = ["-c", "remote.storage.enable=true", "-c", "segment.bytes=1MiB", "-c", "local.retention.bytes=1"]
    mirror = Mirror(directory, cleanup, start_destination(directory, cleanup), settings, configs)
    mirror.produce(100_000)

    (source,) = mirror.source.nodes
    wait_until(lambda: not list(source.data.glob(f"{TOPIC}-*/{0:020}.log")), "the first segments stay local")

    mirror.start()
    mirror.await_copy()
    mirror.promote()


def test_mirror_continues_a_transaction_after_a_restore_of_its_cluster(directory, cleanup):
    (bucket := directory / "bucket").mkdir()
    store = f"--set=ottla.remote.storage.url={bucket}"
    settings = {"ottla.remote.storage.url": bucket, "ottla.backup.interval.ms": 1000}
    cluster = start_destination(directory, cleanup, settings=settings)
    mirror = Mirror(directory, cleanup, cluster)
    producer = mirror.begin_transaction(TOPIC)
    mirror.values.append("open")
    mirror.start()
    mirror.await_copy()

    cluster.ottla("backup", "now")
    cluster.kill_all()
    producer.commit_transaction(60)

    data = f"--data={directory / 'restored'}"
    run(ottla_binary(), "restore", bucket, data)
    ports = [f"--port={cluster.brokers[0].port}", "--listen=127.0.0.1", "--http-port=0", "--no-registry"]
    restored = spawn([ottla_binary(), "start", data, store, *ports], directory / "restored.log", cluster.environment)
    cleanup.callback(restored.kill)

    # The commit marker has an offset too.
    mirror.await_status(lambda status: status["topics"][0]["copied"] == len(mirror.values) + 1)
    mirror.run("verify")
    mirror.promote()
    assert "open" in cluster.ottla("consume", TOPIC, "--exit-at-end", "-X", "isolation.level=read_committed").split()


def test_mirror_lets_a_deleted_topic_with_the_name_of_a_copy_be_restored(directory, cleanup):
    (bucket := directory / "bucket").mkdir()
    settings = {"ottla.remote.storage.url": bucket, "ottla.backup.interval.ms": 1000}
    cluster = start_destination(directory, cleanup, settings=settings)
    cluster.ottla("produce", TOPIC, "earlier", "--create")
    cluster.ottla("backup", "now")
    cluster.ottla("topic", "delete", TOPIC, "--yes")

    mirror = Mirror(directory, cleanup, cluster)
    mirror.start()
    mirror.await_copy()
    for flags in (["--replace"], ["--as", "other"]):
        with pytest.raises(HarnessError, match="is a hidden copy of the mirror"):
            cluster.ottla("restore", "--topic", TOPIC, *flags)

    cluster.ottla("backup", "now")
    (deleted,) = json.loads(cluster.ottla("backup", "deleted", "--quiet", "--output", "json"))["items"]
    cluster.ottla("restore", "--topic", TOPIC, "--as", "other", "--topic-id", deleted["id"])
    assert cluster.ottla("consume", "other", "--exit-at-end", "--quiet").split() == ["earlier"]
