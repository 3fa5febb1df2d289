"""The remedies for the metadata quorum."""

import contextlib
import resource
import shutil

import pytest

from harness.monitoring.nodes import IgnoringFileSizeSignal
from harness.remedies.drill import ALTERNATIVE, RUN

pytestmark = pytest.mark.remedies

METADATA_LOG = "__cluster_metadata-0"


@contextlib.contextmanager
def without_space(node):
    """Sets a node's file size limit to 0. The node treats the resulting EFBIG like ENOSPC."""
    limits = resource.prlimit(node.process.pid, resource.RLIMIT_FSIZE)
    resource.prlimit(node.process.pid, resource.RLIMIT_FSIZE, (0, limits[1]))
    yield
    resource.prlimit(node.process.pid, resource.RLIMIT_FSIZE, limits)


@pytest.mark.soak
@pytest.mark.provokes("no_controller", "unresponsive_brokers", "blocked_partitions")
def test_majority_of_voters_has_crashed(drill):
    cluster = drill.start(3)
    cluster.ottla("topic", "create", "spread", "--partitions", "3", "--replication-factor", "3")
    for node in cluster.nodes[1:]:
        node.kill()

    quorum = drill.expect("no_controller", advising="lost their disks")
    broker = drill.expect("unresponsive_brokers", cause="no_controller", saying="Broker 3")
    drill.expect("blocked_partitions", cause="no_controller", saying="spread")

    drill.follow(quorum, ("Start the voters that are down.* from nodes 2 and 3", cluster.nodes[1].start), ALTERNATIVE)
    drill.follow(broker, ("Start broker 3", cluster.nodes[2].start), ALTERNATIVE)
    drill.expect_cleared()


@pytest.mark.soak
@pytest.mark.needs("linux")
@pytest.mark.provokes("damaged_metadata")
def test_metadata_cannot_be_replaced_on_a_full_disk(drill):
    # If all writes are small, a log directory counts as full until the next retention check.
    settings = {"ottla.metadata.log.verify.interval.ms": 200, "log.retention.check.interval.ms": 500}
    cluster = drill.start(3, settings, controllers=1, network=IgnoringFileSizeSignal())
    node = cluster.brokers[2]
    free_space = drill.inject(without_space(node))

    for segment in (node.data / METADATA_LOG).glob("*.log"):
        with contextlib.suppress(FileNotFoundError), segment.open("r+b") as file:
            file.seek(30)
            file.write(b"damaged")

    drill.follow(drill.expect("damaged_metadata", saying="Node 3"), ("free space on the volume", free_space))
    drill.expect_cleared()


@pytest.mark.soak
@pytest.mark.provokes("recovering_voters")
def test_voter_has_lost_its_metadata_log(drill):
    cluster = drill.start(3)
    _, stopped, recovering = cluster.nodes
    recovering.stop()
    stopped.kill()
    shutil.rmtree(recovering.data / METADATA_LOG)
    recovering.start()

    # Two of the three voters are running, but they are no majority.
    drill.expect_alert("recovering_voters")
    problem = drill.expect("no_controller", advising="lost their disks")
    drill.follow(problem, ("Start the voters that are down", stopped.start), ALTERNATIVE)
    drill.expect_cleared()


@pytest.mark.soak
@pytest.mark.provokes("lagging_voters")
def test_dedicated_controller_has_stopped(drill):
    cluster = drill.start(1, controllers=3)
    node = cluster.controllers[2]
    node.stop()

    drill.follow(drill.expect("lagging_voters", saying="Voter 9"), ("Start node 9", node.start), ALTERNATIVE)
    drill.expect_cleared()


@pytest.mark.provokes("too_few_voters")
def test_one_voter(drill):
    cluster = drill.start(1)
    cluster.join()

    def add_two_voters():
        cluster.join(is_voter=True)
        cluster.join(is_voter=True)

    drill.follow(drill.expect("too_few_voters"), ("with --controller-port and --join", add_two_voters))
    drill.expect_cleared()


@pytest.mark.soak
@pytest.mark.provokes("too_few_voters")
def test_two_static_voters(drill):
    cluster = drill.start(2)

    add_voter = ("with --controller-port and --join", lambda: cluster.join(is_voter=True))
    drill.follow(drill.expect("too_few_voters"), RUN, add_voter)
    drill.expect_cleared()
