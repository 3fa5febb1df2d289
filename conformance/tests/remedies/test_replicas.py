"""The remedies for the log of one replica."""

import json
import re

import pytest

from harness.cluster.replicas import HEADER, batches, varint
from harness.paths import free_port, write_properties
from harness.remedies.displays import CHECK_FAILED
from harness.remedies.drill import ALTERNATIVE, RUN
from harness.remedies.nodes import DrillCluster
from harness.remedies.samples import SMALL_SEGMENTS, Sample, damage, forge, locate, overwrite, truncate

pytestmark = pytest.mark.remedies
SCRUB = {"ottla.log.scrub.interval.ms": 200}
OFFSETS = "__consumer_offsets"
ONE_COORDINATOR = {"offsets.topic.num.partitions": 1}


def give_up_records(drill, problem):
    """Follows the remedy of `unrepairable_records`."""
    node = drill.cluster.nodes[problem["subjects"][0]["node"] - 1]
    drill.follow(problem, (f"stop broker {node.number}", node.stop), RUN, ("Start the broker again", node.start))


def commit(cluster, group, offset):
    cluster.ottla("group", "seek", group, "--create", "--topic", "orders", "--to", offset, "--yes")


def resume(cluster, group):
    """Returns the offsets that a group has yet to consume."""
    output = cluster.ottla("consume", "orders", "--group", group, "--exit-at-end", "--quiet", "--format", r"%o\n")
    return [int(line) for line in output.splitlines()]


@pytest.mark.soak
@pytest.mark.provokes("unrepairable_records")
def test_repair_of_one_replica_is_enough(drill):
    cluster = drill.start(3, SCRUB)
    orders = Sample(drill, "orders", [1, 2, 3])

    # A running replica would be repaired before the others are damaged.
    for node in cluster.nodes:
        locate(node.data / orders.name, 9)
    for node in cluster.nodes:
        node.stop()
    for node in cluster.nodes:
        damage(node.data / orders.name, 4)
    cluster.start()

    give_up_records(drill, drill.expect("unrepairable_records", saying="Offsets 4 to 4 of orders-0"))
    drill.expect_cleared()

    orders.give_up([4])
    orders.verify()


def zero_two_batches(log):
    segment, position, batch = locate(log, 3)
    overwrite(segment, position, bytes(2 * len(batch)))


def change_base_offset(log):
    segment, position, _ = locate(log, 4)
    overwrite(segment, position, b"\x7f")


# Each function gets a log whose segments start at the offsets 0, 3, 6 and 9. It destroys the records in the range.
DAMAGE = {
    "first-batch": (lambda log: damage(log, 0), range(1)),
    "last-batch": (lambda log: damage(log, 9), range(9, 10)),
    "base-offset": (change_base_offset, range(4, 5)),
    "zeroed": (zero_two_batches, range(3, 5)),
    "truncated-segment": (lambda log: truncate(log, 4), range(4, 6)),
    "deleted-segment": (lambda log: locate(log, 3)[0].unlink(), range(3, 6)),
}


@pytest.mark.soak
@pytest.mark.parametrize("way", DAMAGE)
@pytest.mark.provokes("unrepairable_records")
def test_repair_gives_up_only_the_damaged_records(drill, way):
    destroy, offsets = DAMAGE[way]
    node = drill.start(1, SCRUB).nodes[0]
    orders = Sample(drill, "orders", configs=SMALL_SEGMENTS)

    node.stop()
    destroy(node.data / orders.name)
    node.start()

    saying = f"Offsets {offsets[0]} to {offsets[-1]} of orders-0"
    give_up_records(drill, drill.expect("unrepairable_records", saying=saying))
    drill.expect_cleared()

    orders.give_up(offsets)
    orders.verify()


def start_with_viewer(drill):
    """Starts a node whose second listener has a user that may only describe topics. Returns that user's flags."""
    cluster = DrillCluster(drill.dir, 1, SCRUB)
    node, address = cluster.nodes[0], f"127.0.0.1:{free_port()}"
    module = "org.apache.kafka.common.security.plain.PlainLoginModule required"
    settings = {
        "listeners": f"{node.properties['listeners']},SASL_PLAINTEXT://{address}",
        "listener.security.protocol.map": "PLAINTEXT:PLAINTEXT,SASL_PLAINTEXT:SASL_PLAINTEXT,CONTROLLER:PLAINTEXT",
        "sasl.enabled.mechanisms": "PLAIN",
        "listener.name.sasl_plaintext.plain.sasl.jaas.config": f'{module} user_viewer="secret" user_admin="secret";',
        "authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
        "super.users": "User:ANONYMOUS;User:admin",
    }
    node.configure(node.properties | settings)
    cluster.log_in_to_console("admin", "secret")
    drill.start(cluster=cluster)
    cluster.ottla("acl", "add", "--principal", "viewer", "--topic", "*", "--operation", "describe")

    login = {
        "security.protocol": "SASL_PLAINTEXT",
        "sasl.mechanism": "PLAIN",
        "sasl.jaas.config": f'{module} username="viewer" password="secret";',
    }
    return f"--bootstrap {address} --command-config {write_properties(drill.dir / 'viewer.properties', login)}"


@pytest.mark.provokes("unrepairable_records")
def test_user_may_not_see_the_path_of_the_damaged_log(drill):
    as_viewer = start_with_viewer(drill)
    orders = Sample(drill, "orders")
    damage(drill.cluster.nodes[0].data / orders.name, 4)
    drill.expect("unrepairable_records")

    drill.run(f"ottla cluster health {as_viewer} --output json > health.json", exit_codes=[CHECK_FAILED])
    [redacted] = json.loads((drill.dir / "health.json").read_text())["items"]
    assert str(drill.dir) not in str(redacted)

    def check_again():
        give_up_records(drill, drill.expect("unrepairable_records"))

    drill.follow(redacted, ("Check again as a user with DESCRIBE on the cluster", check_again))
    drill.expect_cleared()

    orders.give_up([4])
    orders.verify()


@pytest.mark.soak
@pytest.mark.provokes("damaged_records", "uncleanable_logs")
def test_only_intact_copy_is_on_a_stopped_broker(drill):
    # Compaction would skip a log in which the scrubber has already found damage.
    cluster = drill.start(3, {"ottla.log.scrub.bytes.per.second": 0, "log.cleaner.backoff.ms": 100})
    configs = SMALL_SEGMENTS | {"cleanup.policy": "compact", "min.insync.replicas": 1}
    orders = Sample(drill, "orders", [1, 3], configs | {"min.compaction.lag.ms": 86_400_000})
    cluster.nodes[2].stop()

    damage(cluster.nodes[0].data / orders.name, 4)
    cluster.ottla("config", "set", "--topic", "orders", "min.compaction.lag.ms=0", "--yes")
    problem = drill.expect("uncleanable_logs", cause="damaged_records")

    def follow_other_remedy():
        keep_running = ("Keep the partition's other replicas running", lambda: None)
        drill.follow(drill.expect("damaged_records"), ("Start broker 3", cluster.nodes[2].start), keep_running)

    drill.follow(problem, ("Follow the remedy for its damaged records", follow_other_remedy))
    drill.expect_cleared()
    orders.verify()


@pytest.mark.provokes("lost_records")
def test_end_of_the_only_log_is_lost(drill):
    cluster = drill.start()
    node = cluster.nodes[0]
    orders = Sample(drill, "orders")
    commit(cluster, "billing", 10)

    node.stop()
    truncate(node.data / orders.name, 7)
    lost = orders.give_up(range(7, 10))
    node.start()
    problem = drill.expect("lost_records", saying="Offsets 7 to 9 of orders-0")

    drill.follow(problem, ("send these records again", lambda: orders.send(lost)), RUN)
    drill.expect_cleared()

    assert resume(cluster, "billing") == [7, 8, 9]
    orders.verify()


@pytest.mark.soak
@pytest.mark.provokes("lost_records")
def test_only_replica_crashes_without_flushes(drill):
    cluster = drill.start()
    node = cluster.nodes[0]
    orders = Sample(drill, "orders", configs={"ottla.flush.before.ack": "false"})

    def crash():
        node.kill()
        node.start()
        cluster.await_state(cluster.check_in_sync)

    crash()
    drill.expect("lost_records", saying="may have been lost.*orders-0 from offset 10")
    cluster.restart(node)
    problem = drill.expect("lost_records", saying="orders-0 from offset 10")

    nothing_lost = ("If only the processes ended, nothing was lost", orders.verify)
    drill.follow(problem, nothing_lost, RUN)
    drill.expect_cleared()

    # The acknowledgement does not cover a later loss.
    crash()
    drill.follow(drill.expect("lost_records", saying="orders-0"), nothing_lost, RUN)
    drill.expect_cleared()


@pytest.mark.soak
@pytest.mark.provokes("offline_replicas", "withdrawn_replicas")
def test_only_log_cannot_be_opened(drill):
    cluster = drill.start()
    node = cluster.nodes[0]
    orders = Sample(drill, "orders")
    file = node.data / orders.name / "partition.metadata"

    node.stop()
    file.unlink()
    node.start()
    drill.expect("withdrawn_replicas", cause="offline_replicas")
    problem = drill.expect("offline_replicas")

    def fix_and_restart():
        lines = re.search(r"write the lines `(.*?)` and `(.*?)` to that file", problem["sentence"]).groups()
        file.write_text("\n".join(lines))
        cluster.restart(node)

    drill.follow(problem, ("Fix that cause, and restart broker 1", fix_and_restart))
    drill.expect_cleared()
    orders.verify()


@pytest.mark.soak
@pytest.mark.provokes("failed_coordinators", "unrepairable_records")
def test_committed_offsets_are_damaged(drill):
    cluster = drill.start(1, ONE_COORDINATOR)
    node, log = cluster.nodes[0], cluster.nodes[0].data / f"{OFFSETS}-0"
    Sample(drill, "orders")
    for group in ("audit", "billing", "shipping"):
        commit(cluster, group, 8)

    node.stop()
    damage(log, next(offset for offset, batch in batches(log) if b"billing" in batch))
    node.start()
    problem = drill.expect("failed_coordinators", cause="unrepairable_records")

    def follow_other_remedy():
        give_up_records(drill, drill.expect("unrepairable_records"))

    drill.follow(problem, ("If its records are damaged, follow the remedy for them", follow_other_remedy))
    drill.expect_cleared()
    assert resume(cluster, "audit") == resume(cluster, "shipping") == [8, 9]


def raise_value_version(batch):
    """Makes the first record of a batch look like one of a later release."""
    _, position = varint(batch, HEADER.size)  # the length
    _, position = varint(batch, position + 1)  # the timestamp, after the attributes
    _, position = varint(batch, position)  # the offset
    key_length, position = varint(batch, position)
    _, position = varint(batch, position + key_length)  # the value's length
    batch[position : position + 2] = (99).to_bytes(2, "big")


@pytest.mark.soak
@pytest.mark.provokes("failed_coordinators")
def test_only_the_leader_cannot_read_the_committed_offsets(drill):
    cluster = drill.start(3, ONE_COORDINATOR | {"ottla.leader.return.delay.ms": 0})
    Sample(drill, "orders", [1, 2, 3])
    commit(cluster, "billing", 8)
    _, replicas, _ = cluster.metadata(cluster.nodes[0])[1][f"{OFFSETS}-0"]
    node = cluster.nodes[replicas[0] - 1]
    log = node.data / f"{OFFSETS}-0"

    node.stop()
    forge(log, next(offset for offset, batch in batches(log) if b"orders" in batch), raise_value_version)
    node.start()

    drill.follow(drill.expect("failed_coordinators"), ALTERNATIVE, RUN)
    drill.expect_cleared()

    # The broker does not get the partition back.
    cluster.ottla("partition", "elect")
    assert resume(cluster, "billing") == [8, 9]
