"""Takes over a cluster under transactional load, returns it to Apache Kafka, and then replaces a broker."""

import pytest

from harness.exactly_once.runner import SETTINGS
from harness.migration import guide
from harness.migration.nodes import START_KAFKA, Cluster
from harness.migration.runner import Migration

pytestmark = [pytest.mark.migration, pytest.mark.soak, pytest.mark.needs("java", "mvn")]

# The controllers are dedicated ones. Without any, the brokers are combined nodes.
QUORUMS = {
    "4.0.2": {"controller_count": 0, "has_dynamic_voters": False},
    "4.1.2": {"controller_count": 0, "has_dynamic_voters": True},
    "4.2.2": {"controller_count": 1, "has_dynamic_voters": False},
    "4.3.2": {"controller_count": 3, "has_dynamic_voters": True},
    "4.4.0": {"controller_count": 0, "has_dynamic_voters": False},
}


@pytest.mark.parametrize("release", QUORUMS)
def test_in_place(kafka, directory, release):
    cluster = Cluster(directory, release, broker_count=3, settings=SETTINGS, **QUORUMS[release])
    with Migration(directory, cluster) as runner:
        runner.start_cluster()
        runner.start_application()
        nodes = {node.number: node for node in cluster.nodes}
        planned_ids = [node["id"] for node in runner.check()["nodes"]]
        assert sorted(planned_ids) == sorted(nodes)
        order = [nodes[node_id] for node_id in planned_ids]
        restart_all(runner, order, *guide.blocks("Take over the nodes"))
        restart_all(runner, order, *guide.blocks("Return to Apache Kafka"))
        replace_broker(runner, *guide.blocks("Move to new machines"))
        runner.verify()


def restart_all(runner, order, start, wait):
    for node in order:
        node.stop()
        node.switch_to(start)
        runner.sh(wait, node.dir)
        runner.recover(f"{node} runs {node.kind}")


def replace_broker(runner, join, drain, unregister):
    old, new = runner.cluster.brokers[0], runner.cluster.add_broker(runner.dir)
    new.switch_to(join)
    runner.recover(f"{new} has joined")
    runner.sh(drain)
    old.stop()
    runner.cluster.brokers.remove(old)
    if old in runner.cluster.controllers:
        runner.cluster.configure(old)
        old.switch_to(START_KAFKA)
    runner.sh(unregister)
    runner.recover(f"{new} has replaced the broker on {old}")
