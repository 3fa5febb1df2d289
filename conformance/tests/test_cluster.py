"""Injects faults into clusters under load, and checks that no acknowledged record is lost."""

import pytest

from harness.cluster import faults, network
from harness.cluster.driver import Violations
from harness.cluster.history import History
from harness.cluster.nodes import Cluster
from harness.cluster.runner import Runner

pytestmark = [pytest.mark.conformance, pytest.mark.needs("go", "java", "mvn")]


def test_mixed_cluster(kafka, directory):
    controllers = ["ottla", "kafka", "kafka"]
    brokers = ["kafka", "ottla", "ottla"]
    with Runner(directory, Cluster(directory, controllers, brokers, network.Network()), ["java"]) as runner:
        runner.start()
        runner.inject_fixed_faults()
        runner.finish()


@pytest.mark.parametrize(
    ("count", "has_share_group"),
    [pytest.param(30, False, id="short"), pytest.param(1000, True, id="long", marks=pytest.mark.soak)],
)
def test_random_faults(load_clients, partitionable_network, directory, options, count, has_share_group):
    cluster = Cluster(directory, [], ["ottla"] * 3, partitionable_network)
    with Runner(directory, cluster, load_clients, has_share_group=has_share_group) as runner:
        runner.start()
        runner.inject_random_faults(options.faults or count, options.seed)
        runner.finish()


@pytest.mark.soak
@pytest.mark.needs("linux", "root")
def test_checks_detect_loss(kafka, partitionable_network, directory):
    """With acks=1 and no flushes, an isolated leader acknowledges records that its successor does not have."""
    cluster = Cluster(directory, [], ["ottla"] * 3, partitionable_network, {"ottla.flush.before.ack": "false"})
    with Runner(directory, cluster, ["java"], acks="1") as runner:
        runner.start()
        with pytest.raises(Violations):
            for node in cluster.nodes:
                runner.inject(isolate_until_replaced, node, cluster.check_balanced)
            runner.finish()


def isolate_until_replaced(runner, node):
    """`faults.isolate` ends when all partitions accept writes, which with acks=1 is before any failover."""
    with runner.cluster.network.block(faults.links_of(runner, node)):
        runner.wait_for_records(f"while {node} is isolated")
        faults.wait_until_replaced(runner, node)


@pytest.mark.parametrize(
    ("producer", "failed", "is_allowed"),
    [("java-0", 2, True), ("java-0", 1, False), ("java-0", 3, False), ("franz-go-0", 2, False)],
)
def test_checks_allow_duplicates_only_right_after_a_failed_record(producer, failed, is_allowed):
    history = History(set())
    history.handle(f"failed plain-0 {producer}.{failed}.key TimeoutException")
    for offset, number in enumerate([1, 2, 3, 4, 3, 4]):
        history.handle(f"stored plain-0 {offset} {producer}.{number}.key")
    history.check()
    assert (not history.violations()) == is_allowed
