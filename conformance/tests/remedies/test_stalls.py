"""The remedies for nodes that are running, but whose disks or links do not work."""

import pytest

from harness import disks
from harness.cluster import network
from harness.remedies import freezing
from harness.remedies.drill import Diagnose
from harness.remedies.nodes import DrillCluster

pytestmark = [pytest.mark.remedies, pytest.mark.soak, pytest.mark.needs("linux", "root")]

# The default. With less than the stall timeout, the leaders would shrink their ISRs before they find a stall.
SETTINGS = {"replica.lag.time.max.ms": 30_000}


@pytest.fixture
def namespaces(binary):
    """Namespaces reach no registry, so `binary` is built first."""
    with network.namespaces() as namespaces:
        yield namespaces


def start_with_own_disk(drill, cluster, node):
    disk = freezing.FreezableDisk(node)
    drill.cleanup.callback(disk.close)
    drill.start(cluster=cluster)
    return disk


def start_with_bystander(drill, namespaces):
    """Keeps the replicas on brokers 2 to 4, so that the console on broker 1 is not behind a blocked link itself."""
    cluster = drill.start(4, SETTINGS, controllers=1, network=namespaces)
    for partition, replicas in enumerate(["2,3,4", "3,4,2", "4,2,3"]):
        cluster.ottla("partition", "move", "ledger", "--partition", partition, "--to", replicas, "--yes")
    drill.writer.await_writes()


def cut(drill, *pairs):
    """Blocks the links between the pairs of node ids. Returns the function that restores them."""
    return drill.inject(drill.cluster.network.block([*pairs, *(pair[::-1] for pair in pairs)]))


@pytest.mark.needs(*disks.TOOLS)
@pytest.mark.provokes("hung_disks")
def test_hung_disk_of_a_broker(drill):
    cluster = DrillCluster(drill.dir, 3, SETTINGS)
    disk = start_with_own_disk(drill, cluster, cluster.brokers[2])
    repair = drill.inject(disk.hung())

    drill.expect("under_replicated", cause="hung_disks")
    problem = drill.expect("hung_disks", saying="node 3")
    assert problem["severity"] == "failing"
    assert "stalled" in cluster.ottla("broker", "list")

    drill.follow(problem, ("Repair the device", repair))
    drill.expect_cleared()


@pytest.mark.needs(*disks.TOOLS)
@pytest.mark.provokes("hung_disks")
def test_hung_disk_of_a_dedicated_controller(drill):
    cluster = DrillCluster(drill.dir, 1, controllers=3)
    disk = start_with_own_disk(drill, cluster, cluster.controllers[2])
    repair = drill.inject(disk.hung())
    # An idle quorum writes nothing.
    cluster.ottla("topic", "create", "new", "--if-not-exists")

    problem = drill.expect("hung_disks", saying="node 9")
    assert problem["severity"] == "degraded"

    drill.follow(problem, ("Repair the device", repair))
    drill.expect_cleared()


@pytest.mark.needs(*disks.TOOLS)
@pytest.mark.provokes("slow_brokers")
def test_slow_disk(drill):
    cluster = DrillCluster(drill.dir, 3, SETTINGS, controllers=1)
    disk = start_with_own_disk(drill, cluster, cluster.brokers[2])
    repair = drill.inject(disk.slow())

    drill.follow(drill.expect("slow_brokers", saying="Broker 3"), ("Check the broker's disk", repair))
    drill.expect_cleared()


@pytest.mark.needs(*network.TOOLS)
@pytest.mark.provokes("unreachable_brokers")
def test_no_follower_reaches_a_broker(namespaces, drill):
    start_with_bystander(drill, namespaces)
    repair = cut(drill, (2, 3), (4, 3))

    drill.expect("under_replicated", cause="unreachable_brokers")
    drill.follow(drill.expect("unreachable_brokers", saying="broker 3"), ("Check firewalls", repair))
    drill.expect_cleared()


@pytest.mark.needs(*network.TOOLS)
@pytest.mark.provokes("broken_links", "stalled_followers")
def test_link_between_two_brokers(namespaces, drill):
    start_with_bystander(drill, namespaces)
    repair = cut(drill, (2, 3))

    link = drill.expect("broken_links")
    follower = drill.expect("stalled_followers", cause="broken_links")

    drill.follow(link, ("Check firewalls, .* between the two brokers", repair))
    drill.follow(follower, ("the link between the two brokers", repair))
    drill.expect_cleared()


@pytest.mark.needs(*network.TOOLS)
@pytest.mark.provokes("no_controller", "fenced_brokers")
def test_link_to_the_controller(namespaces, drill):
    drill.start(3, SETTINGS, controllers=1, network=namespaces)
    repair = cut(drill, (3, 7))

    isolated = drill.expect("no_controller", saying="Node 3")
    fenced = drill.expect("fenced_brokers", cause="no_controller", saying="Broker 3 is running")

    # The isolated broker is the first to respond, but must not be the one that is asked for the controller.
    for _ in range(5):
        problems = drill.displays.command("cluster", "health", bootstrap=drill.cluster.brokers[2].bootstrap)[1]
        assert problems[0]["sentence"] == isolated["sentence"]

    drill.follow(isolated, ("Check DNS, firewalls", repair), Diagnose("the active controller", "7 +leader"))
    drill.follow(fenced, ("its link to the active controller", repair))
    drill.expect_cleared()
