"""The remedies for maintenance, removals and self-healing."""

import pytest

from harness.remedies.drill import ALTERNATIVE, RUN, Diagnose

pytestmark = pytest.mark.remedies

PROMPT_HEALING = {"ottla.balancer.node.timeout.ms": 0, "ottla.balancer.interval.ms": 200}
AUTOMATIC = {"ottla.balancer.mode": "on"}


def start_four_brokers(drill, settings=()):
    """Starts a cluster whose last broker has a replica, but is not needed for any replication factor."""
    cluster = drill.start(4, settings, controllers=1)
    cluster.ottla("partition", "move", "ledger", "--partition", 0, "--to", "4,1,2", "--yes")
    return cluster


def interrupt_removal(drill):
    cluster = start_four_brokers(drill)
    cluster.ottla("broker", "remove", 4, "--no-wait", "--yes")
    return cluster.brokers[3], drill.expect("removals", saying="Broker 4")


@pytest.mark.soak
@pytest.mark.provokes("maintenance")
def test_maintenance_is_over(drill):
    cluster = drill.start(3)
    cluster.ottla("broker", "maintenance", 3)

    drill.follow(drill.expect("maintenance", saying="Broker 3"), RUN)
    drill.expect_cleared()


@pytest.mark.soak
@pytest.mark.provokes("removals")
def test_removal_is_finished(drill):
    node, problem = interrupt_removal(drill)
    node.is_up = False  # it stops by itself

    drill.follow(problem, RUN, ALTERNATIVE)
    drill.expect_cleared()
    node.process.wait(node.stop_timeout)


@pytest.mark.soak
@pytest.mark.provokes("removals")
def test_removal_is_cancelled(drill):
    _, problem = interrupt_removal(drill)

    drill.follow(problem, ALTERNATIVE, RUN)
    drill.expect_cleared()
    drill.cluster.ottla("topic", "create", "everywhere", "--replication-factor", 4)


@pytest.mark.soak
@pytest.mark.provokes("healing_planned")
def test_operator_applies_the_plan(drill):
    cluster = start_four_brokers(drill, PROMPT_HEALING)
    cluster.brokers[3].stop()

    drill.follow(drill.expect("healing_planned", saying="broker 4"), RUN)
    drill.expect_cleared()


@pytest.mark.provokes("healing_planned")
def test_controller_applies_the_plan(drill):
    cluster = start_four_brokers(drill, PROMPT_HEALING | AUTOMATIC | {"ottla.balancer.interval.ms": 3_600_000})
    cluster.brokers[3].stop()

    def skip_to_next_round():
        cluster.ottla("config", "set", "--cluster", "ottla.balancer.interval.ms=200", "--yes")

    problem = drill.expect("healing_planned", saying="broker 4")
    drill.follow(problem, Diagnose("applies the plan by itself", "ledger", skip_to_next_round))
    drill.expect_cleared()


@pytest.mark.soak
@pytest.mark.parametrize("repair", ["start", "add"])
@pytest.mark.provokes("healing_blocked")
def test_no_broker_can_take_the_replicas(drill, repair):
    cluster = drill.start(3, PROMPT_HEALING | AUTOMATIC, controllers=1)
    cluster.brokers[2].stop()

    actions = {"start": ("Start the broker", cluster.brokers[2].start), "add": ("or add one", cluster.join)}
    drill.follow(drill.expect("healing_blocked", "fenced_brokers", saying="broker 3"), actions[repair])
    drill.expect_cleared()


@pytest.mark.soak
@pytest.mark.provokes("healing_paused")
def test_too_many_brokers_are_down(drill):
    cluster = drill.start(2, PROMPT_HEALING | AUTOMATIC, controllers=1)
    cluster.brokers[1].stop()

    problem = drill.expect("healing_paused", "fenced_brokers", saying="down")
    drill.follow(problem, ("once that cause is gone", cluster.brokers[1].start))
    drill.expect_cleared()
