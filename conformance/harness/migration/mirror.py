"""Copies a cluster that Ottla cannot join to a new cluster, with MirrorMaker 2."""

import json
import urllib.request

from .. import brokers, paths
from ..cluster import nodes
from ..cluster.network import Network
from ..cluster.nodes import ClusterFailure
from ..exactly_once.application import install_profile
from . import guide
from .in_place import Migration

SCHEMA_ID, SCHEMA = 41, '"string"'
GROUP = "reader"
# The guide's host names.
OLD, NEW = "old-1:9092", "ottla-1:9092"


class Mirror(Migration):
    def __init__(self, options, directory, cluster):
        super().__init__(options, directory, cluster)
        self.registry = f"127.0.0.1:{paths.free_port()}"
        self.target = nodes.Cluster(directory / "target", [], ["ottla"] * 3, Network())
        first = self.target.nodes[0]
        first.configure(first.properties | {"ottla.registry.listener": self.registry})
        self.mirror_maker = None

    def test(self):
        self.start_copiers()
        if self.check(status=10)["method"] != "mirror":
            raise ClusterFailure("ottla migrate check does not propose MirrorMaker 2")
        self.require_rejection(guide.blocks("Move to new machines")[0], self.cluster.add_broker(self.dir))
        self.register_schema()
        self.start_mirror(*guide.blocks("Copy the data with MirrorMaker 2"))
        self.wait_for_records("while MirrorMaker 2 runs")
        violations = self.verify()
        self.load = None
        self.cut_over()
        self.cluster.nodes[0].stop()
        self.require_rejection(guide.blocks("Take over the nodes")[0], self.cluster.nodes[0])
        return violations

    def require_rejection(self, start, node):
        _, log = self.cluster.shell.run(self, start, node.dir, status=1)
        if "upgrade --release-version" not in log or "MirrorMaker 2" not in log:
            raise ClusterFailure(f"`{start}` does not say what to do:\n{log[-2000:]}")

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
        if (resumed := self.sh(f"{read} --group {GROUP} {target}")) != "new\n":
            raise ClusterFailure(f"the group resumed with {resumed[:200]!r} instead of the new record")
        with urllib.request.urlopen(f"http://{self.registry}/schemas/ids/{SCHEMA_ID}", timeout=30) as response:
            if json.load(response)["schema"] != SCHEMA:
                raise ClusterFailure(f"schema {SCHEMA_ID} has changed")
        self.log(f"{len(expected)} records, the offsets and the schema are copied")

    def close(self):
        if self.mirror_maker:
            self.mirror_maker.kill()
        self.target.kill_all()
        super().close()
