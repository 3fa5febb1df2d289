"""The remedies for brokers that are missing, or that disagree."""

import contextlib

import pytest

from harness.connection import Connection
from harness.paths import free_port, run
from harness.remedies.drill import ALTERNATIVE, RUN, Diagnose
from harness.remedies.nodes import DrillCluster
from harness.security.relay import Relay

pytestmark = pytest.mark.remedies


def advertising(node, port):
    return {"advertised.listeners": f"PLAINTEXT://{node.host}:{port}"}


def stop_broker_with_replicas(cluster):
    """Stops the last of four brokers."""
    cluster.ottla("partition", "move", "ledger", "--partition", 0, "--to", "4,1,2", "--yes")
    cluster.brokers[3].stop()


@pytest.mark.provokes("fenced_brokers")
def test_broker_does_not_return(drill):
    cluster = drill.start(4, controllers=1)
    stop_broker_with_replicas(cluster)

    drill.follow(drill.expect("fenced_brokers", saying="Broker 4 is down"), ALTERNATIVE, RUN)
    drill.expect_cleared()


@pytest.mark.soak
@pytest.mark.provokes("fenced_brokers")
def test_static_voter_does_not_return(drill):
    cluster = drill.start(4)
    stop_broker_with_replicas(cluster)

    def replace():
        cluster.brokers[3].lose_disk()
        cluster.brokers[3].start()

    problem = drill.expect("fenced_brokers", saying="Broker 4 is down")
    drill.follow(problem, ALTERNATIVE, ("start a replacement .* an empty data directory", replace))
    drill.expect_cleared()


@pytest.mark.soak
@pytest.mark.provokes("suspect_brokers")
def test_broker_keeps_crashing(drill):
    cluster = drill.start(3, {"ottla.crash.backoff.ms": 10_000}, controllers=1)
    node = cluster.brokers[2]
    for _ in range(3):
        node.kill()
        node.start()
        cluster.await_state(cluster.check_in_sync)

    problem = drill.expect("suspect_brokers", saying="Broker 3")
    assert "suspect" in cluster.ottla("broker", "list")

    drill.follow(problem, ("returns to service by itself once it keeps running", lambda: None))
    drill.expect_cleared()
    cluster.await_state(cluster.check_balanced)


@pytest.mark.soak
@pytest.mark.provokes("unresponsive_brokers")
def test_wrong_advertised_address(drill):
    cluster = drill.start(2, controllers=1)
    node, wrong_port = cluster.brokers[1], free_port()
    node.stop()
    node.configure(node.properties | advertising(node, wrong_port))
    node.start()

    def correct_address():
        cluster.restart(node, advertising(node, node.port))

    doctor = Diagnose("correct its advertised.listeners", f"broker 2 advertises .*:{wrong_port}", correct_address)
    drill.follow(drill.expect("unresponsive_brokers", saying="Broker 2"), ALTERNATIVE, doctor)
    drill.expect_cleared()


@pytest.mark.soak
@pytest.mark.provokes("unknown_problems")
def test_broker_of_a_later_release(drill):
    cluster = DrillCluster(drill.dir, 2, {"max.connections": 400}, controllers=1)
    node = cluster.brokers[1]
    relay = Relay(node.port)
    drill.cleanup.callback(relay.close)
    node.configure(node.properties | advertising(node, relay.port))
    drill.start(cluster=cluster)

    # To the commands, a report with another name is one that a later release has added.
    relay.rewrite = lambda data: data.replace(b"connections_near_limit", b"something_still_unseen")
    connections = drill.cleanup.enter_context(contextlib.ExitStack())
    for _ in range(361):
        connections.enter_context(Connection(node.port))

    def use_same_release():
        relay.rewrite = lambda data: data

    problem = drill.expect("unknown_problems", saying="something_still_unseen")
    drill.follow(problem, ("the broker's own release", use_same_release))
    drill.expect_cleared()


@pytest.mark.soak
@pytest.mark.needs("linux", "faketime")
@pytest.mark.provokes("wrong_clocks")
def test_clock_is_ahead(drill):
    cluster = DrillCluster(drill.dir, 2, controllers=1)
    node = cluster.brokers[1]
    # The program would start the node as its child, which then gets no signals. So take only its library.
    library = run("faketime", "now", "printenv", "LD_PRELOAD").strip()
    node.launcher = ["env", f"LD_PRELOAD={library}", "FAKETIME=+30d", "FAKETIME_DONT_FAKE_MONOTONIC=1"]
    drill.start(cluster=cluster)

    def synchronize():
        node.launcher = []
        cluster.restart(node)

    problem = drill.expect("wrong_clocks", saying=f"The clock of node {node.number} is .* ahead")
    drill.follow(problem, ("Synchronize the clocks", synchronize))
    drill.expect_cleared()


@pytest.mark.soak
@pytest.mark.provokes("different_settings")
def test_brokers_differ_in_retention(drill):
    cluster = DrillCluster(drill.dir, 2, controllers=1)
    node = cluster.brokers[1]
    node.configure(node.properties | {"log.retention.hours": 1})
    drill.start(cluster=cluster)

    problem = drill.expect("different_settings", saying=r"log.retention.ms \(3600000 on broker 2")
    drill.follow(
        problem, ("the same settings, and restart", lambda: cluster.restart(node, {"log.retention.hours": 168}))
    )
    drill.expect_cleared()
