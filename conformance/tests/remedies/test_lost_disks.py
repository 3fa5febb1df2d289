"""The remedies for nodes that have lost their disks."""

import json
import re
import subprocess

import pytest

from harness import brokers
from harness.remedies.drill import ALTERNATIVE, RUN
from harness.remedies.nodes import DrillCluster
from harness.remedies.store import Store

pytestmark = [pytest.mark.remedies, pytest.mark.soak]
EXIT_NOT_FOUND = 3


def lose_disks(nodes):
    for node in nodes:
        node.kill()
    for node in nodes:
        node.lose_disk()


def start(nodes):
    for node in nodes:
        node.start()


def rejoin(cluster, nodes):
    """Starts nodes with their previous ids, and --join."""
    for node in nodes:
        node.flags = ["--join", cluster.brokers[0].bootstrap]
    start(nodes)


def start_dynamic(drill, size, controllers=0):
    """Starts a dynamic quorum. Every acknowledged record is on the first node too, so none may be lost."""
    cluster = drill.start(cluster=DrillCluster(drill.dir, size, {"min.insync.replicas": size}, controllers))
    cluster.make_dynamic()
    drill.writer.await_writes()
    return cluster


def voters(cluster):
    (quorum,) = json.loads(cluster.ottla("cluster", "quorum", "-o", "json"))["items"]
    return sorted(replica["node"] for replica in quorum["replicas"] if replica["role"] != "observer")


def await_voters(cluster, nodes):
    expected = sorted(node.number for node in nodes)
    cluster.await_state(cluster.check_in_sync)
    cluster.await_state(lambda: None if (found := voters(cluster)) == expected else f"the voters are {found}")


def recover(node, *args):
    """Returns the exit code and the output of the command."""
    command = [brokers.ottla_binary(), "recover", "--data", node.data, *args]
    result = subprocess.run(command, stdin=subprocess.DEVNULL, capture_output=True, text=True, timeout=120)
    return result.returncode, result.stdout + result.stderr


def files(node):
    return {path: path.read_bytes() for path in node.data.rglob("*") if path.is_file()}


@pytest.mark.provokes("no_controller")
def test_two_of_three_disks_are_lost(drill):
    cluster = start_dynamic(drill, 3)
    survivor, *lost = cluster.nodes
    code, output = recover(survivor, "--lost", "2,3", "--dry-run")
    assert code == 1 and "the quorum is alive" in output

    lose_disks(lost)
    problem = drill.expect("no_controller", advising="is lost for good")
    code, output = recover(survivor, "--lost", "2,3", "--dry-run")
    assert code == 0 and "What may be lost" in output
    code, output = recover(survivor, "--lost", "2,3", "--yes")
    assert code == 1 and "Stop the node first" in output

    def stop():
        survivor.stop()
        before = files(survivor)
        assert recover(survivor, "--lost", "2,3", "--dry-run")[0] == 0
        assert recover(survivor, "--lost", "2,3")[0] == 11
        assert "--lost 2,3" in recover(survivor, "--lost", "2", "--yes")[1]
        assert files(survivor) == before

    def start_all():
        assert "nothing to do" in recover(survivor, "--lost", "2,3", "--yes")[1]
        survivor.start()
        rejoin(cluster, lost)

    restart = ("start node 1. Then start nodes 2 and 3 on empty data directories", start_all)
    drill.follow(problem, ALTERNATIVE, ("stop node 1, and run this", stop), restart)
    await_voters(cluster, cluster.nodes)
    drill.expect_cleared()


@pytest.mark.provokes("lost_records")
def test_all_replicas_of_a_partition_are_lost(drill):
    cluster = start_dynamic(drill, 3)
    survivor, *lost = cluster.nodes
    cluster.ottla("topic", "create", "pair", "--partitions", 1, "--replication-factor", 2)
    cluster.ottla("partition", "move", "pair", "--partition", 0, "--to", "2,3", "--yes")

    lose_disks(lost)
    survivor.stop()
    assert recover(survivor, "--lost", "2,3", "--yes")[0] == 0
    survivor.start()
    rejoin(cluster, lost)
    drill.expect("offline_replicas", saying="pair-0.*partition elect pair --partition 0 --unclean")

    cluster.await_state(lambda: None if voters(cluster) == [1, 2, 3] else "a voter is missing")
    cluster.ottla("partition", "elect", "pair", "--partition", 0, "--unclean", "--yes")
    await_voters(cluster, cluster.nodes)

    problem = drill.expect("lost_records", saying="not in sync was elected: pair-0 from offset 0")
    drill.follow(problem, ("send the records again", lambda: cluster.ottla("produce", "pair", "again")), RUN)
    drill.expect_cleared()


def elect_as_advised(drill, problem):
    """Runs the command in the sentence of a problem, which must affect only one partition."""
    advised = re.search(r"`(ottla partition elect \S+ --partition \d+ --unclean)`", problem["sentence"])
    assert advised and "delete" not in problem["sentence"], problem["sentence"]
    drill.run(f"{advised[1]} --bootstrap {drill.cluster.bootstrap}")


def acknowledge_loss(drill):
    problem = drill.expect("lost_records", saying="not in sync was elected")
    drill.follow(problem, ("send the records again", lambda: None), RUN)


@pytest.mark.provokes("offline_replicas", "backup_overdue", "lost_records")
def test_one_partition_has_lost_its_only_replica(drill):
    cluster = drill.start(3, Store(drill).settings(backup_interval_ms=3000))
    node = cluster.nodes[2]
    cluster.ottla("topic", "create", "orders", "--partitions", 2, "--replication-factor", 1)
    for partition, (broker, value) in enumerate([(1, "intact"), (3, "lost")]):
        cluster.ottla("partition", "move", "orders", "--partition", partition, "--to", broker, "--yes")
        cluster.ottla("produce", "orders", value, "--partition", partition)
    cluster.ottla("backup", "now", "--max-wait", "100s")

    lose_disks([node])
    node.start()
    overdue = drill.expect("backup_overdue", saying="orders-1 has no leader")
    assert "elect orders --partition 1 --unclean" in overdue["sentence"] and "delete" not in overdue["sentence"]
    problem = drill.expect("offline_replicas", saying="orders-1")

    def restore_and_elect():
        assert "ottla restore --topic orders --as NEW" in problem["sentence"]
        cluster.ottla("restore", "--topic", "orders", "--as", "copy")
        elect_as_advised(drill, problem)

    drill.follow(problem, ("Fix that cause", restore_and_elect))
    acknowledge_loss(drill)
    drill.expect_cleared()

    cluster.ottla("produce", "orders", "new", "--partition", 1)
    assert sorted(cluster.ottla("consume", "orders", "--exit-at-end", "--quiet").split()) == ["intact", "new"]
    assert sorted(cluster.ottla("consume", "copy", "--exit-at-end", "--quiet").split()) == ["intact", "lost"]


@pytest.mark.provokes("offline_replicas")
def test_tiered_partition_has_lost_its_only_replica(drill):
    store = Store(drill)
    cluster = drill.start(3, store.settings(backup_interval_ms=0))
    node = cluster.nodes[2]
    events = store.tiered_sample("events", replicas=[3])
    uploaded_end = store.local_start("events")

    lose_disks([node])
    node.start()
    problem = drill.expect("offline_replicas", saying="events-0.*remote records")
    drill.follow(problem, ("Fix that cause", lambda: elect_as_advised(drill, problem)))
    acknowledge_loss(drill)
    drill.expect_cleared()

    kept = cluster.ottla("consume", "events", "--exit-at-end", "--quiet").encode().split()
    assert len(kept) >= uploaded_end and kept == list(events.acknowledged.values())[: len(kept)]


def test_voters_that_were_given_up_return_with_later_metadata(drill):
    cluster = start_dynamic(drill, 3)
    survivor, *lost = cluster.nodes
    survivor.stop()
    cluster.ottla("topic", "create", "undone", "--replication-factor", 2)
    for node in lost:
        node.kill()

    assert recover(survivor, "--lost", "2,3", "--yes")[0] == 0
    survivor.start()
    cluster.await_state(lambda: None if re.search("Node is ready(.|\n)*Node is ready", survivor.log()) else "not ready")
    cluster.ottla("topic", "create", "kept", "--replication-factor", 1)

    start(lost)
    await_voters(cluster, cluster.nodes)
    for node in cluster.nodes:
        topics = {name.rsplit("-", 1)[0] for name in cluster.metadata(node)[1]}
        assert "kept" in topics and "undone" not in topics
    assert all(list(node.data.glob("undone-*-stray")) for node in lost)
    drill.writer.verify()


@pytest.mark.provokes("no_controller")
def test_two_of_three_dedicated_controllers_are_lost(drill):
    cluster = start_dynamic(drill, 2, controllers=3)
    survivor, *lost = cluster.controllers
    lose_disks(lost)

    def recover_and_start():
        survivor.stop()
        drill.run(f"ottla recover --config {survivor.config} --lost 8,9")
        survivor.start()
        rejoin(cluster, lost)

    problem = drill.expect("no_controller", advising="for good")
    drill.follow(problem, ALTERNATIVE, ("stop a surviving controller, and run `ottla recover`", recover_and_start))
    await_voters(cluster, cluster.controllers)
    drill.expect_cleared()


@pytest.mark.provokes("no_controller")
def test_two_of_three_static_voters_have_lost_their_disks(drill):
    cluster = drill.start(3, {"min.insync.replicas": 3})
    survivor, *lost = cluster.nodes
    lose_disks(lost)

    problem = drill.expect("no_controller", advising="lost their disks")
    assert "the quorum is static" in recover(survivor, "--lost", "2,3", "--dry-run")[1]
    drill.follow(problem, ALTERNATIVE, ("the same settings and addresses, and empty data", lambda: start(lost)))
    drill.expect_cleared()


@pytest.mark.parametrize("is_static", [True, False])
@pytest.mark.provokes("lagging_voters")
def test_dedicated_controller_has_lost_its_disk(drill, is_static):
    cluster = drill.start(1, controllers=3) if is_static else start_dynamic(drill, 1, controllers=3)
    node = cluster.controllers[0]
    lose_disks([node])

    replace = ("an empty data directory.$", node.start) if is_static else ("--join", lambda: rejoin(cluster, [node]))
    drill.follow(drill.expect("lagging_voters", saying="Voter 7"), ALTERNATIVE, replace)
    await_voters(cluster, cluster.controllers)
    drill.expect_cleared()
    assert cluster.ottla("broker", "list", "-o", "name").split() == ["1"]


def test_maintenance_does_not_count_on_a_controller_that_has_just_died(drill):
    cluster = start_dynamic(drill, 1, controllers=3)
    (quorum,) = json.loads(cluster.ottla("cluster", "quorum", "-o", "json"))["items"]
    dead, node = (controller for controller in cluster.controllers if controller.number != quorum["leader"])

    dead.kill()
    command = cluster.command("broker", "maintenance", node.number)
    with subprocess.Popen(command, env=cluster.environment, stderr=subprocess.PIPE, text=True) as run:
        try:
            assert f"these voters are down or behind: {dead.number}" in run.stderr.readline()
            dead.start()
            assert run.wait(60) == 0
        finally:
            run.kill()


@pytest.mark.provokes("maintenance")
def test_dedicated_controller_is_maintained_and_removed(drill):
    cluster = start_dynamic(drill, 1, controllers=3)
    *others, node = cluster.controllers

    assert "Controller 9 is in maintenance. It is safe to stop" in cluster.ottla("broker", "maintenance", 9)
    node.stop()
    drill.follow(drill.expect("maintenance", saying="Controller 9"), ("When the work is done", node.start))
    drill.expect_cleared()

    node.is_up = False
    cluster.ottla("broker", "remove", 9, "--yes")
    assert node.process.wait(60) == 0
    for words in (("maintenance", 9), ("remove", 9, "--cancel")):
        refused = subprocess.run(cluster.command("broker", *words), env=cluster.environment, timeout=60, check=False)
        assert refused.returncode == EXIT_NOT_FOUND

    node.start()
    node.is_up = False
    assert node.process.wait(60) == 1 and "controller 9 has been removed" in node.log()
    assert voters(cluster) == [other.number for other in others]
