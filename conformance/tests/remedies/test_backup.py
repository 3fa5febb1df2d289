"""The remedies for tiered storage and backups."""

import contextlib
import re
import shutil

import pytest

from harness import brokers
from harness.paths import HarnessError, run
from harness.remedies.drill import ALTERNATIVE, RUN, Diagnose
from harness.remedies.samples import Sample
from harness.remedies.secure import SecureDrillCluster
from harness.remedies.store import Store

pytestmark = pytest.mark.remedies
URL = "ottla.remote.storage.url"


@pytest.fixture
def store(drill):
    return Store(drill)


def back_up(cluster):
    cluster.ottla("backup", "now", "--max-wait", "100s")


def restore(cluster, topic, *flags):
    cluster.ottla("restore", "--topic", topic, *flags)


@pytest.mark.soak
@pytest.mark.provokes("no_backup")
def test_store_ends_the_lack_of_a_backup(drill, store):
    cluster = drill.start(1)
    orders = Sample(drill, "orders")

    connect = (f"Restart each node with {URL}", lambda: cluster.restart(cluster.nodes[0], {URL: store.path}))
    drill.follow(drill.expect("no_backup"), connect, ALTERNATIVE)
    drill.expect_cleared()

    cluster.ottla("topic", "delete", "orders", "--yes")
    back_up(cluster)
    restore(cluster, "orders")
    orders.verify()


@pytest.mark.soak
@pytest.mark.parametrize("actions", [(RUN, ALTERNATIVE), (ALTERNATIVE, RUN)], ids=["on", "off"])
@pytest.mark.provokes("no_backup")
def test_store_is_only_for_tiering(drill, store, actions):
    drill.start(1, {URL: store.path, "remote.log.storage.system.enable": "true"})

    drill.follow(drill.expect("no_backup", advising="that tiering uses"), *actions)
    drill.expect_cleared()


@pytest.mark.soak
@pytest.mark.provokes("remote_storage_failing", "tiering_failing", "backup_overdue", "incomplete_deleted_topics")
def test_failing_store_is_one_problem(drill, store):
    cluster = drill.start(1, store.settings(backup_interval_ms=3000))
    events, orders = store.tiered_sample("events"), Sample(drill, "orders")

    store.unmount()
    events.write(10)
    orders.write(1)
    cluster.ottla("topic", "delete", "orders", "--yes")
    for effect in ("tiering_failing", "backup_overdue", "incomplete_deleted_topics"):
        drill.expect(effect, cause="remote_storage_failing")

    drill.follow(drill.expect("remote_storage_failing"), ("Check the store", store.mount))
    drill.expect_cleared()

    events.verify()
    restore(cluster, "orders")
    orders.verify()


class RestoredSecureCluster(SecureDrillCluster):
    """Starts from a backup that still has the user ann."""

    def start(self):
        super().start()
        self.ottla("user", "create", "ann", "--generate")
        back_up(self)
        self.node.stop()

        source = self.node.data.rename(self.dir / "source")
        url = dict(self.node.settings)[URL]
        run(brokers.ottla_binary(), "restore", url, "--data", self.node.data, "--source-is-gone", timeout=120)
        shutil.copytree(source / "security", self.files)
        super().start()


@pytest.mark.soak
@pytest.mark.provokes("access_on_hold")
def test_secured_cluster_is_restored(drill, store):
    cluster = RestoredSecureCluster(drill.dir)
    cluster.node.settings = store.settings()
    drill.start(cluster=cluster)

    deletion = Diagnose("Repeat every later deletion", "ann", lambda: cluster.ottla("user", "delete", "ann", "--yes"))
    drill.follow(drill.expect("access_on_hold"), deletion, RUN, RUN)
    drill.expect_cleared()


@pytest.mark.provokes("remote_storage_read_only")
def test_store_is_read_only(drill, store):
    cluster = drill.start(1, store.settings())
    cluster.ottla("config", "set", "--cluster", "ottla.remote.storage.read.only=true", "--yes")

    drill.follow(drill.expect("remote_storage_read_only"), RUN)
    drill.expect_cleared()
    back_up(cluster)


@pytest.mark.soak
@pytest.mark.parametrize("fault", ["missing", "damaged"])
@pytest.mark.provokes("tiering_failing")
def test_remote_segment_cannot_be_read(drill, store, fault):
    drill.start(1, store.settings(backup_interval_ms=0))
    events = store.tiered_sample("events")
    segment = store.segments("events")[1]
    intact = segment.read_bytes()

    if fault == "missing":
        segment.unlink()
    else:
        segment.write_bytes(bytes(len(intact)))
    with contextlib.closing(events.consumer()):
        problem = drill.expect("tiering_failing", saying=segment.stem)

    drill.follow(problem, ("Put a missing or damaged object back", lambda: segment.write_bytes(intact)), ALTERNATIVE)
    drill.expect_cleared()
    events.verify()


@pytest.mark.soak
@pytest.mark.provokes("tiering_failing")
def test_remote_segment_is_lost_for_good(drill, store):
    cluster = drill.start(1, store.settings(backup_interval_ms=0))
    events = store.tiered_sample("events")
    lost, following, *_ = store.segments("events")
    cluster.ottla("topic", "add-partitions", "events", "--add", 1, "--yes")
    intact = ["a", "b", "c", "d"]
    cluster.ottla("produce", "events", *intact, "--partition", 1)

    lost.unlink()
    # The broker could otherwise serve the records from its cache.
    cluster.restart(cluster.nodes[0])
    with contextlib.closing(events.consumer()):
        problem = drill.expect("tiering_failing", saying=lost.stem)

    def trim(command):
        cluster.ottla(*command.split(), "--before", int(following.name.split("-")[0]), "--yes")

    advice = "`ottla (topic trim .*) --before OFFSET`.* at the start of the next object's name"
    drill.follow(problem, ALTERNATIVE, (advice, trim))
    drill.expect_cleared()

    assert cluster.ottla("consume", "events", "--partition", 1, "--exit-at-end", "--quiet").split() == intact
    events.give_up(range(3))
    events.verify()


@pytest.mark.soak
@pytest.mark.provokes("backup_overdue")
def test_backup_has_lost_an_object(drill, store):
    cluster = drill.start(1, store.settings())
    events = store.tiered_sample("events")
    back_up(cluster)
    segment, version = store.segments("events")[0], drill.dir / "version"

    segment.rename(version)
    with pytest.raises(HarnessError, match="the backup is failing"):
        back_up(cluster)
    problem = drill.expect("backup_overdue", saying=f"{segment.name} has disappeared. Put it back")

    drill.follow(problem, ("Fix that cause", lambda: version.rename(segment)), RUN)
    drill.expect_cleared()
    events.verify()


@pytest.mark.soak
@pytest.mark.provokes("backup_overdue")
def test_backup_has_lost_an_object_for_good(drill, store):
    cluster = drill.start(1, store.settings())
    events = store.tiered_sample("events")
    lost = store.segments("events")[0]
    cluster.ottla("topic", "add-partitions", "events", "--add", 1, "--yes")
    intact = ["a", "b", "c", "d"]
    cluster.ottla("produce", "events", *intact, "--partition", 1)
    back_up(cluster)

    lost.unlink()
    with pytest.raises(HarnessError, match="the backup is failing"):
        back_up(cluster)
    problem = drill.expect("backup_overdue", saying=f"{lost.name} has disappeared")
    trim = re.search("`ottla (topic trim .*)`", problem["sentence"])
    assert trim, problem["sentence"]

    drill.follow(problem, ("Fix that cause", lambda: cluster.ottla(*trim[1].split(), "--yes")), RUN)
    drill.expect_cleared()

    assert cluster.ottla("consume", "events", "--partition", 1, "--exit-at-end", "--quiet").split() == intact
    events.give_up(range(3))
    events.verify()


@pytest.mark.soak
@pytest.mark.provokes("backup_overdue")
def test_one_broker_has_no_store(drill, store):
    # A node whose own file turns backups on does not start without a store.
    cluster = drill.start(3, store.settings(backup_interval_ms=0))
    cluster.ottla("config", "set", "--cluster", "ottla.backup.interval.ms=60000", "--yes")

    node = cluster.nodes[2]
    del node.properties[URL]
    cluster.restart(node)
    problem = drill.expect("backup_overdue", saying="Broker 3 .* has no store")

    def name_the_store():
        cluster.restart(node, {URL: store.path})

    drill.follow(problem, (f"All brokers need the same {URL}", name_the_store), RUN)
    drill.expect_cleared()


@pytest.mark.soak
@pytest.mark.provokes("backup_overdue")
def test_partition_without_a_leader_holds_back_the_backup(drill, store):
    cluster = drill.start(3, store.settings(backup_interval_ms=3000))
    orders = Sample(drill, "orders", [3])
    cluster.nodes[2].kill()
    sentence = "orders-0 has no leader.* Start one of its replicas"
    problem = drill.expect("backup_overdue", cause="fenced_brokers", saying=sentence)

    drill.follow(problem, ("Fix that cause", cluster.nodes[2].start), RUN)
    drill.expect_cleared()

    copy = "orders-copy"
    restore(cluster, "orders", "--as", copy)
    assert cluster.ottla("consume", copy, "--exit-at-end", "--quiet").encode().split() == [
        *orders.acknowledged.values()
    ]


@pytest.mark.soak
@pytest.mark.provokes("incomplete_deleted_topics")
def test_topic_is_deleted_while_its_only_replica_is_down(drill, store):
    cluster = drill.start(3, store.settings())
    back_up(cluster)
    orders = Sample(drill, "orders", [3])

    cluster.nodes[2].kill()
    drill.expect("fenced_brokers")
    cluster.ottla("topic", "delete", "orders", "--yes")
    problem = drill.expect("incomplete_deleted_topics", cause="fenced_brokers", saying="broker 3 is down")

    drill.follow(problem, ("If a broker or the object store is down, bring it back", cluster.nodes[2].start), RUN)
    drill.expect_cleared()

    restore(cluster, "orders")
    orders.verify()


def start_with_backup(drill, store):
    """Returns a tiered sample that is backed up."""
    cluster = drill.start(1, store.settings())
    orders = store.tiered_sample("orders")
    back_up(cluster)
    return orders


def interrupt_restore(drill, store, *flags):
    """Lets a restore fail halfway, at an object that is repaired afterwards."""
    segment = store.segments("orders")[1]
    intact = segment.read_bytes()

    segment.write_bytes(bytes(len(intact)))
    with pytest.raises(HarnessError, match="Run the command again"):
        restore(drill.cluster, "orders", *flags)
    segment.write_bytes(intact)


@pytest.mark.soak
@pytest.mark.provokes("unfinished_restores")
def test_interrupted_restore_is_continued(drill, store):
    orders = start_with_backup(drill, store)
    flags = ["--replace", "--yes"]
    interrupt_restore(drill, store, *flags, "--at", "now")

    # That time now selects another restore point.
    back_up(drill.cluster)

    run_again = ("run the same command again, but without --at", lambda: restore(drill.cluster, "orders", *flags))
    drill.follow(drill.expect("unfinished_restores"), run_again, ALTERNATIVE)
    drill.expect_cleared()
    orders.verify()


@pytest.mark.soak
@pytest.mark.provokes("unfinished_restores")
def test_interrupted_restore_is_given_up(drill, store):
    orders = start_with_backup(drill, store)
    drill.cluster.ottla("topic", "delete", "orders", "--yes")
    interrupt_restore(drill, store)

    drill.follow(drill.expect("unfinished_restores"), ALTERNATIVE, RUN)
    drill.expect_cleared()

    # The backup still has the records.
    restore(drill.cluster, "orders")
    orders.verify()
