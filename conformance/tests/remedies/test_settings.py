"""The remedies for the risky settings of applications. A setting counts for a minute after its last use."""

import pytest

from harness.connection import Connection
from harness.remedies.applications import Reading, Writing
from harness.remedies.drill import Diagnose

pytestmark = [pytest.mark.remedies, pytest.mark.soak]
# All producers and consumers are one client, whose findings therefore clear together.
CLIENT = "careless"
METADATA, API_VERSIONS = 3, 18


def setting(application):
    """Returns the action for a step such as "Set acks=all"."""
    return r"(?:Set|Try) ([a-z.]+)=(\w+)", lambda key, value: application.start({key: value})


@pytest.mark.provokes("acks_0", "acks_1", "not_idempotent", "read_uncommitted")
def test_delivery_guarantees(drill):
    cluster = drill.start(1, {"transaction.state.log.replication.factor": 1, "transaction.state.log.min.isr": 1})
    writers = {}
    for kind, acks in (("acks_0", "0"), ("acks_1", "1"), ("not_idempotent", "all")):
        cluster.ottla("topic", "create", kind, "--set", f"ottla.flush.before.ack={str(acks != '1').lower()}")
        writers[kind] = Writing(drill, CLIENT, kind, {"enable.idempotence": False, "acks": acks}).start()

    cluster.ottla("topic", "create", "payments")
    Writing(drill, "bank", "payments", {"transactional.id": "bank"}).start()
    reader = Reading(drill, CLIENT, "payments", {"isolation.level": "read_uncommitted"}).start()

    drill.expect("acks_0", saying="reach topic acks_0")
    for kind in ("acks_0", "acks_1"):
        drill.follow(drill.expect(kind, client=CLIENT), setting(writers[kind]))
    problem = drill.expect("not_idempotent", client=CLIENT)
    for writer in writers.values():
        drill.follow(problem, setting(writer))
    drill.follow(drill.expect("read_uncommitted", client=CLIENT), setting(reader))
    drill.expect_cleared()


@pytest.mark.provokes("small_batches", "uncompressed", "throttled")
def test_efficiency(drill):
    cluster = drill.start()
    for topic in ("clicks", "logs"):
        cluster.ottla("topic", "create", topic, "--partitions", 1)
    clicks = Writing(drill, CLIENT, "clicks", {"batch.num.messages": 1, "linger.ms": 0}).start(burst=100)
    batching = {"linger.ms": 50, "batch.num.messages": 10_000}
    drill.follow(drill.expect("small_batches", client=CLIENT), ("Raise linger.ms", lambda: clicks.start(batching)))

    logs = Writing(drill, CLIENT, "logs").start(record={"value": b"line" * 50_000})
    problem = drill.expect("uncompressed", client=CLIENT)
    cluster.ottla("quota", "set", "--client-id", CLIENT, "--produce", "100KiB")
    throttled = drill.expect("throttled", client=CLIENT)

    def raise_quota():
        cluster.ottla("quota", "set", "--client-id", CLIENT, "--produce", "100MiB")

    drill.follow(throttled, Diagnose("raise the quota", CLIENT, raise_quota))
    drill.follow(problem, setting(logs))
    drill.expect_cleared()


def connect_once(node, library=()):
    """Requests the metadata like a client whose library has this name and version, or reports none."""
    with Connection(node.port, node.host, client_id=CLIENT) as connection:
        if library:
            names = b"".join(bytes([len(text) + 1]) + text.encode() for text in library)
            connection.call(API_VERSIONS, 3, b"\0" + names + b"\0")
        connection.call(METADATA, 0, bytes(4))


@pytest.mark.provokes("unknown_library", "old_library")
def test_libraries(drill):
    cluster = drill.start()
    cluster.ottla("topic", "create", "orders")
    node = cluster.nodes[0]

    connect_once(node)
    problem = drill.expect("unknown_library", client=CLIENT)
    drill.follow(problem, ("Upgrade the library", lambda: connect_once(node, ("apache-kafka-java", "2.8.2"))))

    problem = drill.expect("old_library", client=CLIENT)
    drill.follow(problem, ("Upgrade the library", Writing(drill, CLIENT, "orders").start))
    drill.expect_cleared()
