"""Checks that what is acknowledged reaches its consumers, if neither the clients nor the nodes have any settings."""

from pathlib import Path

import pytest

from harness import health
from harness.cluster.network import Network
from harness.defaults import load
from harness.defaults.runner import Runner

pytestmark = [
    pytest.mark.conformance,
    pytest.mark.soak,
    pytest.mark.needs("linux", "root", "go", "java", "kcat", "mvn", "node"),
]

# Unlike the other clients, it sends no client id by default.
KAFKA_GO_WRITER_ID = ""


@pytest.fixture(scope="module")
def programs() -> None:
    """Installs the clients before the test enters its network namespace, which reaches no registry."""
    load.install_programs()


def test_every_acknowledged_record_arrives(programs: None, partitionable_network: Network, directory: Path) -> None:
    with Runner(directory, partitionable_network) as runner:
        runner.start()

        for node in runner.cluster.nodes:
            runner.restart(node)
        runner.find_losses("after the restarts")

        runner.cut_off(runner.cluster.nodes[0])
        runner.find_losses("after a leader was cut off")

        runner.add_partition()
        runner.stop_consumers()
        runner.load.start_consumers()
        runner.find_losses("after a partition was added to running groups")

        runner.stop_consumers()
        runner.add_partition()
        runner.load.start_consumers()
        runner.find_losses("after a partition was added to stopped groups")

        assert not runner.load.losses
        assert clients_with_acks_0(runner) == [KAFKA_GO_WRITER_ID]


def clients_with_acks_0(runner: Runner) -> list[str]:
    problems = [problem for problem in health.problems(runner.cluster.health()) if problem["kind"] == "acks_0"]
    subjects = [subject for problem in problems for subject in problem["subjects"]]
    return [subject["client_id"] for subject in subjects if subject["type"] == "client"]
