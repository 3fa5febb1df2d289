"""Copies a cluster that Ottla cannot join to a new cluster, with MirrorMaker 2."""

import json
import urllib.request

import pytest

from harness import brokers, paths
from harness.cluster import nodes
from harness.cluster.network import Network
from harness.exactly_once.application import install_profile
from harness.exactly_once.runner import SINGLE_NODE_SETTINGS
from harness.migration import guide
from harness.migration.nodes import Cluster
from harness.migration.runner import Migration

pytestmark = [pytest.mark.migration, pytest.mark.soak, pytest.mark.needs("java", "mvn")]

SCHEMA_ID, SCHEMA = 41, '"string"'
GROUP = "reader"
# The guide's host names.
OLD, NEW = "old-1:9092", "ottla-1:9092"


@pytest.mark.parametrize("release", ["3.9.2"])
def test_mirror(kafka, directory, release):
    cluster = Cluster(
        directory, release, broker_count=1, controller_count=0, has_dynamic_voters=False, settings=SINGLE_NODE_SETTINGS
    )
    with Mirror(directory, cluster) as runner:
        runner.start_cluster()
        runner.start_application()
        assert runner.check(status=10)["method"] == "mirror"
        runner.require_rejection(guide.blocks("Move to new machines")[0], cluster.add_broker(directory))
        runner.register_schema()
        runner.start_mirror(*guide.blocks("Copy the data with MirrorMaker 2"))
        runner.wait_for_records("while MirrorMaker 2 runs")
        runner.verify()
        runner.load = None
        runner.cut_over()
        cluster.nodes[0].stop()
        runner.require_rejection(guide.blocks("Take over the nodes")[0], cluster.nodes[0])


class Mirror(Migration):
    def __init__(self, directory, cluster):
        super().__init__(directory, cluster)
        self.registry = f"127.0.0.1:{paths.free_port()}"
        self.target = nodes.Cluster(directory / "target", [], ["ottla"] * 3, Network())
        first = self.target.nodes[0]
        first.configure(first.properties | {"ottla.registry.listener": self.registry})
        self.mirror_maker = None

    def require_rejection(self, start, node):
        _, log = self.cluster.shell.run(self, start, node.dir, status=1)
        assert "upgrade --release-version" in log
        assert "MirrorMaker 2" in log

    def register_schema(self):
        """Writes a schema as Confluent's registry does."""
        key = {"keytype": "SCHEMA", "subject": "output-value", "version": 1, "magic": 1}
        value = {"subject": "output-value", "version": 1, "id": SCHEMA_ID, "schema": SCHEMA, "deleted": False}
        (self.dir / "schema").write_text(f"{json.dumps(key)}|{json.dumps(value)}\n")
        self.tool("kafka-topics", "--create", "--topic", "_schemas", "--config", "cleanup.policy=compact")
        self.sh("ottla produce _schemas --key-sep '|' < schema")

    def start_mirror(self, properties, start):
        for node in self.target.nodes:
            node.start()
        self.wait(self.target.check_balanced, "while the new cluster starts")
        properties = properties.replace(OLD, self.cluster.nodes[0].bootstrap).replace(NEW, self.target.bootstrap)
        (self.dir / "mm2.properties").write_text(properties)
        main, shell = "org.apache.kafka.connect.mirror.MirrorMaker", self.cluster.shell
        shell.add_program(
            "connect-mirror-maker.sh", brokers.jvm_command(main, "512m", "INFO", install_profile("mirror"))
        )
        self.mirror_maker = paths.spawn(shell.server_command(start, self.dir), self.dir / "mm2.log", shell.environment)

    def cut_over(self):
        """Requires the committed records, the schema with its id, and a group that resumes where it has stopped."""
        target, read = f"-b {self.target.bootstrap}", "ottla consume output --from @earliest --exit-at-end"
        expected = sorted(self.sh(f"{read} --group {GROUP} --isolation committed").splitlines())
        # With read_uncommitted, so that an aborted record that was copied makes a difference.
        copied = f"{read} {target} --isolation uncommitted || true"
        self.wait(lambda: sorted(self.sh(copied).splitlines()) != expected and "they differ", "for the records")
        self.sh(f"until ottla group lag {GROUP} {target} --max-lag 0; do sleep 1; done")
        self.mirror_maker.terminate()
        self.sh(f"echo new | ottla produce output {target}")
        assert self.sh(f"{read} --group {GROUP} {target}") == "new\n"
        with urllib.request.urlopen(f"http://{self.registry}/schemas/ids/{SCHEMA_ID}", timeout=30) as response:
            assert json.load(response)["schema"] == SCHEMA
        self.log(f"{len(expected)} records, the offsets and the schema are copied")

    def close(self):
        if self.mirror_maker:
            self.mirror_maker.kill()
        self.target.kill_all()
        super().close()
