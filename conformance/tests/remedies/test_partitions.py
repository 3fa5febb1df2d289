"""The remedies for leaders, ISRs and replication factors."""

import pytest

from harness.remedies.drill import RUN

pytestmark = pytest.mark.remedies


@pytest.mark.provokes("min_isr_too_high")
def test_topic_needs_every_replica(drill):
    cluster = drill.start(3)
    cluster.ottla("topic", "create", "strict", "--set", "min.insync.replicas=3")

    drill.follow(drill.expect("min_isr_too_high"), RUN)
    drill.expect_cleared()

    cluster.nodes[2].stop()
    cluster.ottla("produce", "strict", "survives the loss of a node")


@pytest.mark.provokes("fenced_brokers", "offline_partitions", "under_min_isr", "under_replicated", "at_min_isr")
def test_stopped_broker_is_one_problem(drill):
    cluster = drill.start(3)
    cluster.ottla("topic", "create", "single", "--partitions", 3, "--replication-factor", 1)
    cluster.ottla("topic", "create", "strict", "--set", "min.insync.replicas=3")
    cluster.nodes[2].stop()

    for effect in ("offline_partitions", "under_min_isr", "under_replicated", "at_min_isr"):
        drill.expect(effect, cause="fenced_brokers")
    problem = drill.expect("fenced_brokers")
    assert problem["severity"] == "failing"

    drill.follow(problem, ("Start broker 3", cluster.nodes[2].start))
    drill.expect_cleared()
