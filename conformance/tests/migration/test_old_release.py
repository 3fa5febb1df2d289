"""Ottla can neither join nor take over a cluster before Kafka 4.0, and must recommend the mirror."""

import pytest

from harness.exactly_once.runner import SINGLE_NODE_SETTINGS
from harness.migration import guide
from harness.migration.nodes import Cluster
from harness.migration.runner import Migration

pytestmark = [pytest.mark.migration, pytest.mark.soak, pytest.mark.needs("java", "mvn")]


@pytest.mark.parametrize("release", ["3.9.2"])
def test_old_release(kafka, directory, release):
    cluster = Cluster(
        directory, release, broker_count=1, controller_count=0, has_dynamic_voters=False, settings=SINGLE_NODE_SETTINGS
    )
    with Migration(directory, cluster) as runner:
        runner.start_cluster()
        assert runner.check(status=10)["method"] == "mirror"
        require_rejection(runner, guide.blocks("Move to new machines")[0], cluster.add_broker(directory))

        cluster.nodes[0].stop()
        require_rejection(runner, guide.blocks("Take over the nodes")[0], cluster.nodes[0])


def require_rejection(runner, start, node):
    _, log = runner.cluster.shell.run(runner, start, node.dir, status=1)
    assert "upgrade --release-version" in log
    assert "ottla mirror" in log
