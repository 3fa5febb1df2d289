"""The remedies for leaders, ISRs and replication factors."""

import contextlib
import functools
import threading

import pytest
from confluent_kafka import Producer

from harness.remedies.drill import ALTERNATIVE, RUN

pytestmark = pytest.mark.remedies


@contextlib.contextmanager
def writing_without_retries(cluster, topic, size=100):
    """Keeps writing to a topic with acks=all, and fails if one of the writes lacks in-sync replicas."""
    producer = Producer({"bootstrap.servers": cluster.bootstrap, "acks": "all", "retries": 0, "log_level": 0})
    results, stopped = [], threading.Event()

    def write():
        producer.produce(topic, bytes(size), on_delivery=lambda error, _: results.append(error and error.name()))
        producer.flush(60)

    def keep_writing():
        for _ in range(6000):
            write()
            if stopped.wait(0.05):
                return

    thread = threading.Thread(target=keep_writing, daemon=True)
    thread.start()
    try:
        yield
    finally:
        stopped.set()
        thread.join()

    # A move can change the leader, after which a producer has to retry.
    assert None in results and set(results) <= {None, "NOT_LEADER_FOR_PARTITION"}, set(results)


def fill(cluster, topic):
    producer = Producer({"bootstrap.servers": cluster.bootstrap})
    for _ in range(20):
        producer.produce(topic, bytes(500_000))
    assert producer.flush(60) == 0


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

    kinds = "offline_partitions", "under_min_isr", "under_replicated", "at_min_isr"
    offline, *out_of_sync = (drill.expect(kind, cause="fenced_brokers") for kind in kinds)
    problem = drill.expect("fenced_brokers")
    assert problem["severity"] == "failing"

    # The remedies of the effects ask for the same as that of their cause.
    start = functools.cache(cluster.nodes[2].start)
    drill.follow(problem, ("Start broker 3", start))
    drill.follow(offline, ("Bring the replicas on broker 3 back", start))
    for effect in out_of_sync:
        drill.follow(effect, ("Make sure that broker 3 can fetch", start))
    drill.expect_cleared()


@pytest.mark.soak
@pytest.mark.provokes("too_few_replicas")
def test_topic_has_one_replica(drill):
    cluster = drill.start(3, {"min.insync.replicas": 2})
    cluster.ottla("topic", "create", "single", "--replication-factor", 1)
    cluster.ottla("produce", "single", "written before")
    fill(cluster, "single")

    with writing_without_retries(cluster, "single"):
        drill.follow(drill.expect("too_few_replicas", saying="single"), RUN)
        drill.expect_cleared()

    cluster.nodes[2].stop()
    cluster.ottla("produce", "single", "survives the loss of a node")
    assert "written before" in cluster.ottla("consume", "single", "--from", "@earliest", "--limit", 1)


@pytest.mark.soak
@pytest.mark.provokes("too_few_replicas")
def test_cluster_is_too_small_for_min_isr(drill):
    cluster = drill.start(2, {"min.insync.replicas": 2}, controllers=1)

    drill.follow(drill.expect("too_few_replicas", saying="ledger"), ("grow the cluster to 3 brokers", cluster.join))
    drill.expect_cleared()


@pytest.mark.soak
@pytest.mark.provokes("old_defaults")
def test_cluster_has_the_old_defaults(drill):
    cluster = drill.start(3, {"ottla.auto.replication.enable": "false"})
    cluster.ottla("config", "unset", "--cluster", "ottla.auto.replication.enable")

    # The three nodes are voters already, so none needs a restart.
    drill.follow(drill.expect("old_defaults"), RUN, ALTERNATIVE)
    drill.expect_cleared()


@pytest.mark.soak
@pytest.mark.provokes("misplaced_leaders")
def test_restarted_broker_leads_nothing(drill):
    cluster = drill.start(3, {"auto.leader.rebalance.enable": "false"})
    cluster.restart(cluster.nodes[2])

    drill.follow(drill.expect("misplaced_leaders"), RUN)
    drill.expect_cleared()


def start_endless_move(cluster):
    """Adds a replica to a topic that has one, with a throttle under which the copy would take months."""
    cluster.ottla("topic", "create", "large", "--replication-factor", 1)
    cluster.ottla("partition", "move", "large", "--partition", 0, "--to", 1, "--yes")
    fill(cluster, "large")

    cluster.ottla("partition", "move", "large", "--partition", 0, "--to", "1,2", "--throttle", 1, "--no-wait", "--yes")


def lift_throttle(cluster):
    rates = [f"{side}.replication.throttled.rate={1 << 30}" for side in ("leader", "follower")]
    for node in cluster.brokers:
        cluster.ottla("config", "set", "--broker", node.number, *rates, "--yes")


@pytest.mark.soak
@pytest.mark.provokes("reassignments")
def test_move_is_in_progress(drill):
    cluster = drill.start(3, {"min.insync.replicas": 2})
    start_endless_move(cluster)

    with writing_without_retries(cluster, "large"):
        moving = drill.expect("reassignments", saying="large-0")
        drill.follow(moving, ("throttle is above the write rate", lambda: lift_throttle(cluster)))
        drill.expect_cleared()


@pytest.mark.soak
@pytest.mark.provokes("slow_moves")
def test_operators_throttle_is_below_the_write_rate(drill):
    cluster = drill.start(3, {"min.insync.replicas": 2})
    start_endless_move(cluster)

    with writing_without_retries(cluster, "large"):
        problem = drill.expect("slow_moves", saying="large-0")
        assert "COPIED" in cluster.ottla("partition", "status")

        drill.follow(problem, RUN)
        cluster.ottla("partition", "status", "--wait")
        drill.expect_cleared()


@pytest.mark.soak
@pytest.mark.provokes("slow_moves")
def test_throttle_of_self_healing_is_below_the_write_rate(drill):
    cluster = drill.start(4, {"min.insync.replicas": 2}, controllers=1)
    cluster.ottla("config", "set", "--cluster", "ottla.balancer.throttle.bytes.per.second=1000", "--yes")
    cluster.ottla("topic", "create", "large", "--replication-factor", 1)
    cluster.ottla("partition", "move", "large", "--partition", 0, "--to", 4, "--yes")
    fill(cluster, "large")

    with writing_without_retries(cluster, "large", size=10_000):
        cluster.ottla("broker", "remove", 4, "--no-wait", "--yes")
        drill.follow(drill.expect("slow_moves", saying="large"), RUN)
        cluster.ottla("partition", "status", "--wait")
        drill.expect_cleared()
