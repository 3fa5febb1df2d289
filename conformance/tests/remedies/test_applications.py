"""The remedies for applications that cannot work. An error counts for 30 s, so one drill has several applications."""

import time

import pytest

from harness.paths import free_port, wait_until
from harness.remedies.applications import Reading, Writing
from harness.remedies.drill import ALTERNATIVE, RUN, Diagnose
from harness.remedies.nodes import DrillCluster
from harness.remedies.records import TOPIC

pytestmark = pytest.mark.remedies
NEW_PROTOCOL = {"group.protocol": "consumer"}


def expect_failing(drill, kind, **options):
    """Like `Drill.expect`, and checks that the cluster is not blamed."""
    problem = drill.expect(kind, **options)
    health = drill.displays.console("health")
    assert (health["status"], health["applications_with_problems"] > 0) == ("healthy", True), health["summary"]
    return problem


@pytest.mark.provokes("missing_topics")
def test_topic_is_missing(drill):
    drill.start()
    shop = Writing(drill, "shop", "orders").start()
    Reading(drill, "billing", "orders").start()

    problem = expect_failing(drill, "missing_topics", saying='"billing", "shop"', client="shop")
    drill.follow(problem, ALTERNATIVE, RUN)
    shop.await_progress()
    drill.expect_cleared()


@pytest.mark.soak
@pytest.mark.provokes("missing_topics", "rejected_requests")
def test_applications_are_corrected(drill):
    drill.start()
    classic = Reading(drill, "classic", "legder").start()
    modern = Reading(drill, "modern", "lodger", NEW_PROTOCOL).start()
    impatient = Reading(drill, "impatient", TOPIC, {"session.timeout.ms": 1000}).start()

    for reader in (classic, modern):
        problem = expect_failing(drill, "missing_topics", saying=reader.topic, client=reader.properties["client.id"])
        drill.follow(problem, ("correct it", lambda reader=reader: reader.start(topic=TOPIC)), ALTERNATIVE)
        reader.await_progress()

    problem = expect_failing(drill, "rejected_requests", client="impatient")
    drill.follow(problem, ("Set session.timeout.ms", lambda: impatient.start({"session.timeout.ms": 10_000})))
    impatient.await_progress()
    drill.expect_cleared()


@pytest.mark.soak
@pytest.mark.provokes("duplicate_instance_ids", "incompatible_assignors")
@pytest.mark.parametrize("protocol", ["classic", "consumer"])
def test_members_conflict(drill, protocol):
    drill.start()
    static = {"group.protocol": protocol, "group.id": "static", "group.instance.id": "pod-0"}
    first = Reading(drill, "pod-a", TOPIC, static).start().await_assignment()
    second = Reading(drill, "pod-b", TOPIC, static).start()
    fenced = first if protocol == "classic" else second

    search = {"group.protocol": protocol, "group.id": "search"}
    key, usual, other = "partition.assignment.strategy", "range", "cooperative-sticky"
    if protocol == "consumer":
        key, usual, other = "group.remote.assignor", None, "sticky"
    Reading(drill, "search-old", TOPIC, search | {key: usual}).start().await_assignment()
    newer = Reading(drill, "search-new", TOPIC, search | {key: other}).start()

    expect_failing(drill, "duplicate_instance_ids", group="static")
    problem = expect_failing(drill, "duplicate_instance_ids", client=fenced.properties["client.id"])
    drill.follow(problem, ("its own group.instance.id", lambda: fenced.start({"group.instance.id": "pod-1"})))

    expect_failing(drill, "incompatible_assignors", group="search")
    problem = expect_failing(drill, "incompatible_assignors", client="search-new")
    if protocol == "classic":
        drill.follow(problem, Diagnose(f"members' {key}", usual, lambda: newer.start({key: usual})))
    else:
        drill.follow(problem, (f"Remove {key}", lambda: newer.start({key: None})))

    for reader in (first, second, newer):
        reader.await_progress()
    drill.expect_cleared()


@pytest.mark.soak
@pytest.mark.provokes("fenced_producers", "rejected_records")
def test_writes_are_rejected(drill):
    cluster = drill.start(1, {"transaction.state.log.replication.factor": 1, "transaction.state.log.min.isr": 1})
    for topic in ("photos", "videos"):
        cluster.ottla("topic", "create", topic, "--set", "max.message.bytes=1000")
    cluster.ottla("topic", "create", "profiles", "--set", "cleanup.policy=compact")
    cluster.ottla("topic", "create", "payments")

    plain = {"enable.idempotence": False}
    large = {"value": b"x" * 5000}
    future = {"value": b"x", "timestamp": int(time.time() * 1_000_000)}
    photos = Writing(drill, "photos", "photos", plain).start(record=large)
    videos = Writing(drill, "videos", "videos", plain | {"batch.num.messages": 1}).start(record=large)
    profiles = Writing(drill, "profiles", "profiles", plain).start()
    clock = Writing(drill, "clock", "payments", plain).start(record=future)
    first = Writing(drill, "pay-a", "payments", {"transactional.id": "pay"}).start()
    first.await_progress()
    second = Writing(drill, "pay-b", "payments", {"transactional.id": "pay"}).start()

    def rejection(name):
        return expect_failing(drill, "rejected_records", client=name)

    drill.follow(rejection("photos"), ("Send smaller", lambda: photos.start(record={"value": b"x"})), ALTERNATIVE)
    drill.follow(rejection("videos"), ALTERNATIVE, RUN)
    drill.follow(rejection("profiles"), ("a key", lambda: profiles.start(record={"key": b"ann", "value": b"x"})))
    drill.follow(rejection("clock"), ("its timestamps", lambda: clock.start(record={"value": b"x"})))

    problem = expect_failing(drill, "fenced_producers", saying="transactional id pay ", client="pay-a")
    drill.follow(problem, ("its own transactional.id", lambda: first.start({"transactional.id": "pay-a"})), ALTERNATIVE)

    for writer in (photos, videos, profiles, clock, first, second):
        writer.await_progress()
    drill.expect_cleared()


@pytest.mark.soak
@pytest.mark.provokes("blocked_writes", "unavailable_records")
def test_applications_suffer_from_a_stopped_broker(drill):
    cluster = drill.start(3)
    cluster.ottla("topic", "create", "strict", "--set", "min.insync.replicas=3")
    cluster.ottla("topic", "create", "single", "--partitions", 3, "--replication-factor", 1)
    shop = Writing(drill, "shop", "strict").start()
    Reading(drill, "billing", "single").start().await_assignment()
    cluster.nodes[2].stop()

    writes = drill.expect("blocked_writes", cause="fenced_brokers", client="shop")
    reads = drill.expect("unavailable_records", cause="fenced_brokers", group="billing")

    drill.follow(reads, Diagnose("shows the cause", "Start broker 3"))
    drill.follow(writes, Diagnose("shows the cause", "Start broker 3", cluster.nodes[2].start))
    shop.await_progress()
    drill.expect_cleared()


@pytest.mark.soak
@pytest.mark.provokes("out_of_range", "unread_deletions", "removed_from_group")
def test_consumer_was_away(drill):
    cluster = drill.start()
    cluster.ottla("topic", "create", "orders", "--partitions", 1)
    cluster.ottla("produce", "orders", "a", "b", "c")
    cluster.ottla("group", "seek", "billing", "--create", "--topic", "orders", "--to", "@earliest", "--yes")
    cluster.ottla("topic", "trim", "orders", "--before", 2, "--yes")
    billing = Reading(drill, "billing", "orders", {"auto.offset.reset": "error"}).start()

    deletions = drill.expect("unread_deletions", cause="out_of_range", group="billing")
    problem = expect_failing(drill, "out_of_range", client="billing")
    drill.follow(problem, (r"with (\S+)=(\w+)", lambda key, value: billing.start({key: value})))
    drill.follow(deletions, ("consume and commit", lambda: wait_until(lambda: billing.done, "nothing is consumed")))

    # A member that is evicted during a pause commits too late.
    slow = {"session.timeout.ms": 6000, "max.poll.interval.ms": 6000}
    billing.start(slow, pause=9).await_assignment()
    cluster.ottla("produce", "orders", "d")
    problem = drill.expect("removed_from_group", client="billing")
    drill.follow(problem, ("from pausing", lambda: billing.start(pause=0)))
    drill.expect_cleared()


class GuardedCluster(DrillCluster):
    """One node with ACLs and a second listener, on which applications log in. Anonymous clients may do anything."""

    def __init__(self, directory):
        self.sasl_port = free_port()
        super().__init__(directory, 1, {"transaction.state.log.replication.factor": 1})
        self.log_in_to_console("admin", "secret")

    def listener_settings(self, node):
        controller = f"CONTROLLER://{node.host}:{node.controller_port}"
        users = [f"SCRAM-SHA-512=[name={name},password=secret]" for name in ("ann", "admin")]
        return {
            "listeners": f"{node.listeners()},APPS://{node.host}:{self.sasl_port},{controller}",
            "listener.security.protocol.map": "PLAINTEXT:PLAINTEXT,APPS:SASL_PLAINTEXT,CONTROLLER:PLAINTEXT",
            "sasl.enabled.mechanisms": "SCRAM-SHA-512",
            "ottla.sasl.scram.bootstrap.credentials": ";".join(users),
            "authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
            "super.users": "User:ANONYMOUS;User:admin",
        }

    def login(self):
        return {
            "bootstrap.servers": f"{self.nodes[0].host}:{self.sasl_port}",
            "security.protocol": "SASL_PLAINTEXT",
            "sasl.mechanism": "SCRAM-SHA-512",
            "sasl.username": "ann",
            "sasl.password": "secret",
        }


@pytest.mark.soak
@pytest.mark.provokes("failed_logins", "denied_access")
def test_application_gains_access_step_by_step(drill):
    cluster = drill.start(cluster=GuardedCluster(drill.dir))
    cluster.ottla("topic", "create", "orders")
    shop = Writing(drill, "shop", "orders", cluster.login() | {"security.protocol": "PLAINTEXT"}).start()

    problem = expect_failing(drill, "failed_logins", saying="log in on the listener APPS")
    wrong_password = cluster.login() | {"sasl.password": "guess"}
    drill.follow(problem, ("listener's security.protocol", lambda: shop.start(wrong_password)))

    problem = expect_failing(drill, "failed_logins", saying='as "ann"')
    drill.follow(problem, Diagnose("password", "ann", lambda: shop.start(cluster.login())))

    def denial(application, saying):
        return expect_failing(drill, "denied_access", saying=saying, client=application.properties["client.id"])

    drill.follow(denial(shop, "use topic orders"), RUN, ALTERNATIVE, ("Restart", shop.start))
    shop.await_progress()

    shop.start({"transactional.id": "shop"})
    drill.follow(denial(shop, "transactional id shop"), RUN, ("Restart", shop.start))
    shop.await_progress()

    billing = Reading(drill, "billing", "orders", cluster.login()).start()
    drill.follow(denial(billing, "use group billing"), RUN, ("Restart", billing.start))
    drill.follow(denial(billing, "read topic orders"), RUN, ("Restart", billing.start))
    billing.await_progress()
    drill.expect_cleared()


@pytest.mark.soak
@pytest.mark.parametrize("protocol", ["classic", "consumer"])
def test_deleting_one_topic_of_a_pattern_fails_no_application(drill, protocol):
    cluster = drill.start()
    for topic in ("events.kept", "events.deleted"):
        cluster.ottla("topic", "create", topic, "--partitions", 1)
        cluster.ottla("produce", topic, "a")
    billing = Reading(drill, "billing", r"^events\..*", {"group.protocol": protocol}).start()
    wait_until(lambda: len(billing.done) == 2, "the consumer lacks a record")

    def count_lookups():
        clients = drill.displays.command("client", "list")[1]
        errors = [error for client in clients if client["client_id"] == "billing" for error in client["errors"]]
        return sum(error["count"] for error in errors if error["api"] == "Metadata")

    cluster.ottla("topic", "delete", "events.deleted", "--yes")
    wait_until(lambda: count_lookups() >= 3, "librdkafka no longer looks the deleted topic up")
    drill.displays.check_gone({"missing_topics"}, {})
