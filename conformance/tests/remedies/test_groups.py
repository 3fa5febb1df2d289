"""The remedies for groups that do not consume their records."""

import json
import subprocess
import threading

import pytest
from confluent_kafka import Consumer, Producer, TopicPartition

from harness.paths import wait_until
from harness.remedies.applications import Reading, Writing
from harness.remedies.displays import CHECK_FAILED, require
from harness.remedies.drill import ALTERNATIVE, RUN, Diagnose

pytestmark = pytest.mark.remedies
TRANSACTIONS = {"transaction.state.log.replication.factor": 1, "transaction.state.log.min.isr": 1}


def create_orders(cluster, *groups, partitions=1):
    """Creates a topic with three records in its first partition, which `groups` have yet to read."""
    cluster.ottla("topic", "create", "orders", "--partitions", partitions)
    cluster.ottla("produce", "orders", "--partition", 0, "a", "b", "c")
    for group in groups:
        cluster.ottla("group", "seek", group, "--create", "--offsets", "orders-0=0", "--yes")


def commit(drill, group, offset):
    """Commits like a consumer that assigns itself the first partition."""
    consumer = Consumer(drill.writer.properties | {"group.id": group})
    consumer.commit(offsets=[TopicPartition("orders", 0, offset)], asynchronous=False)
    consumer.close()


def await_done(reader, count):
    wait_until(lambda: len(set(reader.done)) >= count, lambda: f"the consumer has only {reader.done}")


@pytest.mark.provokes("stopped_groups")
@pytest.mark.soak
def test_stopped_group_has_unread_records_where_it_never_committed(drill):
    cluster = drill.start()
    create_orders(cluster, "abandoned", partitions=2)
    commit(drill, "billing", 3)
    cluster.ottla("produce", "orders", "--partition", 1, "unread")

    check = cluster.command("group", "lag", "billing", "--max-lag", 0, "--output", "json")
    result = subprocess.run(check, env=cluster.environment, capture_output=True, timeout=60)
    assert (result.returncode, json.loads(result.stdout)["items"][0]["lag_records"]) == (CHECK_FAILED, None)
    cluster.ottla("group", "lag", "billing", "--max-lag", 0, "--committed-only")

    drill.follow(drill.expect("stopped_groups", group="abandoned"), ALTERNATIVE, RUN)
    billing = Reading(drill, "billing", "orders")
    problem = drill.expect("stopped_groups", saying="orders-1", group="billing")
    drill.follow(problem, ("Start its consumers", billing.start), ALTERNATIVE)
    drill.expect_cleared()
    await_done(billing, 1)


@pytest.mark.provokes("expiring_records")
@pytest.mark.soak
def test_retention_is_about_to_overtake_stopped_groups(drill):
    # With these defaults, a test can make records old by backdating them.
    cluster = drill.start(1, {"ottla.defaults": "kafka"})
    cluster.ottla("topic", "create", "orders", "--partitions", 1, "-c", "retention.ms=3d")
    cluster.ottla("produce", "orders", "--timestamp", "-61h", "a", "b", "c")
    for group in ("abandoned", "audit", "billing"):
        cluster.ottla("group", "seek", group, "--create", "--offsets", "orders-0=0", "--yes")

    drill.follow(drill.expect("expiring_records", group="abandoned"), ALTERNATIVE, ALTERNATIVE, RUN)
    drill.follow(drill.expect("expiring_records", saying="3 records", group="audit"), RUN, ALTERNATIVE, ALTERNATIVE)

    billing = Reading(drill, "billing", "orders")
    problem = drill.expect("expiring_records", group="billing")
    drill.follow(problem, ALTERNATIVE, ("Start its consumers", billing.start), ALTERNATIVE)
    drill.expect_cleared()
    await_done(billing, 3)


@pytest.mark.soak
def test_lag_covers_the_assigned_topics_without_a_commit(drill):
    cluster = drill.start()
    create_orders(cluster)
    for topic in ("refunds", "unrelated"):
        cluster.ottla("topic", "create", topic, "--partitions", 1)
        cluster.ottla("produce", topic, "unread")

    def lags():
        """Returns the total lag, according to the command and to the node's monitor."""
        _, [printed] = drill.displays.command("group", "lag", "billing")
        monitored = json.loads(drill.displays.get(cluster.nodes[0], "api/v1/groups/billing"))
        return [printed["lag_records"], monitored["lag_records"]]

    def expect_lag(records):
        drill.eventually(lambda: require(lags() == [records] * 2, lags()), f"the lag is not {records}")

    properties = drill.writer.properties | {"group.id": "billing", "auto.offset.reset": "earliest"}
    consumer, exporter = (Consumer(properties | {"enable.auto.commit": False}) for _ in range(2))
    for client in (consumer, exporter):
        drill.cleanup.callback(client.close)

    exporter.committed([TopicPartition("unrelated", 0)], timeout=60)
    consumer.assign([TopicPartition("orders", 0), TopicPartition("refunds", 0)])
    assert len(consumer.consume(4, 60)) == 4
    consumer.commit(offsets=[TopicPartition("orders", 0, 3)], asynchronous=False)
    expect_lag(None)

    cluster.restart(cluster.nodes[0])
    consumer.commit(offsets=[TopicPartition("orders", 0, 3)], asynchronous=False)
    expect_lag(None)

    consumer.commit(offsets=[TopicPartition("refunds", 0, 1)], asynchronous=False)
    expect_lag(0)


@pytest.mark.soak
@pytest.mark.provokes("unassigned_partitions", "offsets_beyond_end")
def test_offsets_are_stale(drill):
    cluster = drill.start()
    create_orders(cluster, "mailer")
    cluster.ottla("topic", "create", "invoices")
    Reading(drill, "mailer", "invoices").start().await_assignment()
    drill.follow(drill.expect("unassigned_partitions", group="mailer"), ALTERNATIVE, RUN)

    commit(drill, "billing", 1000)
    billing = Reading(drill, "billing", "orders", {"auto.offset.reset": "latest"}).start().await_assignment()
    problem = drill.expect("offsets_beyond_end", group="billing")
    drill.follow(problem, ("Stop the group's members", billing.stop), RUN, ("Start the members", billing.start))
    await_done(billing, 3)
    drill.expect_cleared()


@pytest.mark.soak
@pytest.mark.provokes("unassigned_partitions")
def test_members_have_not_found_a_new_partition(drill):
    cluster = drill.start()
    create_orders(cluster)
    billing = Reading(drill, "billing", "orders").start()
    await_done(billing, 3)
    cluster.ottla("topic", "add-partitions", "orders", "--total", 2, "--yes")
    cluster.ottla("produce", "orders", "--partition", 1, "d")

    drill.follow(drill.expect("unassigned_partitions", group="billing"), ("Restart one", billing.start))
    await_done(billing, 4)
    drill.expect_cleared()


@pytest.mark.soak
@pytest.mark.provokes("stalled_groups")
def test_consumer_hangs(drill):
    create_orders(drill.start(), "billing")
    billing = Reading(drill, "billing", "orders").start(pause=600).await_assignment()

    problem = drill.expect("stalled_groups", group="billing")
    drill.follow(problem, Diagnose("Restart a consumer that hangs", "billing", lambda: billing.start(pause=0)))
    await_done(billing, 3)
    drill.expect_cleared()


@pytest.mark.soak
@pytest.mark.provokes("growing_lag")
def test_consumer_is_too_slow(drill):
    drill.start().ottla("topic", "create", "orders", "--partitions", 1)
    Writing(drill, "shop", "orders").start()
    billing = Reading(drill, "billing", "orders").start(pause=0.5)

    problem = drill.expect("growing_lag", group="billing")
    drill.follow(problem, ("Make the consumer faster", lambda: billing.start(pause=0)))
    drill.expect_cleared()


@pytest.mark.soak
@pytest.mark.provokes("failing_records", "repeated_rebalances")
def test_record_crashes_its_consumer(drill):
    create_orders(drill.start(), "billing")
    billing = Reading(drill, "billing", "orders")
    is_over = threading.Event()

    def keep_crashing():
        for _ in range(100):
            billing.start(pause=600, commits=False)
            if is_over.wait(4):
                return

    crashes = threading.Thread(target=keep_crashing, daemon=True)
    crashes.start()

    def stop():
        is_over.set()
        crashes.join()
        billing.stop()
        billing.done.clear()

    def fix():
        stop()
        billing.start(pause=0, commits=True)

    drill.cleanup.callback(stop)
    problem = drill.expect("failing_records", saying="offset 0 of orders-0", group="billing")
    rebalances = drill.expect("repeated_rebalances", group="billing")

    assert problem["sentence"] in drill.cluster.ottla("cluster", "health", "--output", "json")

    drill.follow(problem, ALTERNATIVE, RUN)
    drill.follow(rebalances, ("from restarting", fix))
    drill.expect_cleared()
    assert billing.done == [(0, 1), (0, 2)]


@pytest.mark.soak
@pytest.mark.provokes("poll_timeouts")
def test_consumer_polls_too_late(drill):
    create_orders(drill.start())
    limits = {"session.timeout.ms": 6000, "max.poll.interval.ms": 6000}
    billing = Reading(drill, "billing", "orders", limits).start(pause=8)

    problem = drill.expect("poll_timeouts", saying="about every", group="billing")
    drill.follow(problem, ("raise max.poll.interval.ms", lambda: billing.start({"max.poll.interval.ms": 60_000})))
    await_done(billing, 3)
    drill.expect_cleared()


@pytest.mark.soak
@pytest.mark.provokes("blocking_transactions")
def test_transaction_stays_open(drill):
    cluster = drill.start(1, TRANSACTIONS)
    create_orders(cluster)
    billing = Reading(drill, "billing", "orders").start()

    shop = Producer(drill.writer.properties | {"transactional.id": "shop", "transaction.timeout.ms": 900_000})
    shop.init_transactions(60)
    shop.begin_transaction()
    shop.produce("orders", b"uncommitted")
    shop.flush(60)
    cluster.ottla("produce", "orders", "d")

    drill.follow(drill.expect("blocking_transactions", saying="of shop", group="billing"), ALTERNATIVE, RUN)
    await_done(billing, 4)
    drill.expect_cleared()


@pytest.mark.soak
def test_running_consumer_that_assigns_itself_partitions_is_not_stopped(drill):
    class Assigning(Reading):
        def connect(self):
            consumer = Consumer(self.properties | {"group.id": "billing", "enable.auto.commit": False})
            consumer.assign([TopicPartition("orders", 0, 0)])
            return consumer

    cluster = drill.start()
    cluster.ottla("topic", "create", "orders", "--partitions", 1)
    cluster.ottla("produce", "orders", *range(200))
    Assigning(drill, "billing", "orders").start(pause=0.5).await_progress()

    explanation = drill.displays.command("group", "explain", "billing")[1][0]
    assert (explanation["verdict"], explanation["problems"]) == ("catching_up", [])
