"""Upgrades three nodes from an earlier commit under load, rolls them back, and upgrades them again."""

import os
import pathlib
import shutil

import pytest

from harness.cluster import faults
from harness.cluster.load import TOPICS
from harness.cluster.network import Network
from harness.cluster.nodes import Cluster
from harness.cluster.runner import Runner
from harness.paths import ROOT, WORK_DIR, run

pytestmark = [pytest.mark.upgrade, pytest.mark.soak, pytest.mark.needs("go", "java", "mvn")]

# The oldest version that docs/reference/versions.md supports.
OLDEST_COMMIT = "53aa28131613b4e6f9f9b0b91efe5c939ad2dd88"
IDLE_GROUP = "idle-group"
# kafka-configs arguments -> a dynamic config
CONFIGS = {
    "--entity-type topics --entity-name plain": "retention.ms=123456789",
    "--entity-type brokers --entity-default": "log.retention.bytes=987654321000",
    "--entity-type brokers --entity-name 2": "message.max.bytes=2345678",
}
# Roll segments often, so that each version compacts what the other one wrote.
COMPACTION_CONFIG = "segment.ms=2000"


def test_upgrade_and_rollback(old_binary, binary, load_clients, directory):
    binaries = {"old": old_binary, "new": binary}
    cluster = Cluster(directory, [], ["ottla"] * 3, Network())
    with Upgrade(directory, cluster, load_clients) as runner:
        for node in cluster.nodes:
            node.binary = binaries["old"]
        runner.start()
        runner.create_state()
        expected = runner.describe_state()
        for turn, version in enumerate(["new", "old", "new"]):
            runner.wait_for_compaction()
            for index, node in enumerate(cluster.nodes):
                node.binary = binaries[version]
                runner.log(f"{node} gets the {version} binary")
                # Kill one node per pass, so that the other version has to recover a journal and unflushed segments.
                runner.inject(faults.kill if index == turn else faults.stop, node, cluster.check_balanced)
                runner.wait_for_records(f"after {node} got the {version} binary")
                assert runner.describe_state() == expected, f"after the restart of {node}"
        runner.wait_for_compaction()
        runner.run_transactions()
        runner.finish()


@pytest.fixture
def old_binary(request):
    source = request.config.option.upgrade_from or OLDEST_COMMIT
    return pathlib.Path(source).resolve() if os.path.isfile(source) else build(source)


def build(revision):
    """Returns the binary of a commit. It is built once, and without optimization, because the load is light."""
    commit = run("git", "rev-parse", "--verify", f"{revision}^{{commit}}", cwd=ROOT).strip()
    binary, source = WORK_DIR / "upgrade" / f"ottla-{commit}", WORK_DIR / "upgrade" / "source"
    if not binary.exists():
        print(f"building {commit} ...", flush=True)
        shutil.rmtree(source, ignore_errors=True)
        source.mkdir(parents=True)
        run("git", "archive", "--output", source / "source.tar", commit, cwd=ROOT)
        run("tar", "-xf", "source.tar", cwd=source)
        profile = {"CARGO_PROFILE_DEV_OPT_LEVEL": "0", "CARGO_PROFILE_DEV_DEBUG": "false", "CARGO_INCREMENTAL": "0"}
        run("cargo", "build", "--locked", "-p", "ottla", "--target-dir", "target", cwd=source, env=os.environ | profile)
        (source / "target" / "debug" / "ottla").rename(binary)
        shutil.rmtree(source)
    return binary


class Upgrade(Runner):
    def create_state(self):
        """Creates state that must survive the upgrade.

        No client writes this state again, because a second write would hide the loss of the first.
        """
        for entity, config in {**CONFIGS, "--entity-type topics --entity-name compacted": COMPACTION_CONFIG}.items():
            self.tool("kafka-configs", "--alter", *entity.split(), "--add-config", config)
        reset = ["--reset-offsets", "--topic", "plain", "--to-latest", "--execute"]
        self.tool("kafka-consumer-groups", "--group", IDLE_GROUP, *reset)
        created = [*CONFIGS.values(), *(f"{IDLE_GROUP} plain {index} " for index in range(TOPICS["plain"]))]
        self.wait(lambda: self.missing_state(created), "after creating configs and offsets")

    def missing_state(self, items):
        state = "\n".join(self.describe_state())
        return [item for item in items if item not in state]

    def describe_state(self):
        """Returns a set of lines with the dynamic configs, the feature levels and the idle group's offsets."""
        state = set()
        for entity in [*CONFIGS, "--entity-type topics --entity-name compacted"]:
            rows = self.tool("kafka-configs", "--describe", *entity.split()).splitlines()
            state |= {f"{entity}: {row.split()[0]}" for row in rows if "sensitive=" in row}
        features = map(str.split, self.tool("kafka-features", "describe").splitlines())
        state |= {f"{row[1]}={row[row.index('FinalizedVersionLevel:') + 1]}" for row in features}
        offsets = self.tool("kafka-consumer-groups", "--describe", "--group", IDLE_GROUP).splitlines()
        return state | {" ".join(row.split()[:4]) for row in offsets if row.startswith(IDLE_GROUP)}

    def wait_for_compaction(self):
        """Waits until every node's cleaner has advanced."""

        def checkpoint(node):
            path = node.data / "cleaner-offset-checkpoint"
            return {row for row in path.read_text().splitlines() if "compacted" in row} if path.exists() else set()

        before = {node: checkpoint(node) for node in self.cluster.nodes}
        self.wait(lambda: [str(node) for node in before if checkpoint(node) <= before[node]], "waiting for compaction")

    def run_transactions(self):
        """Checks that transactions, which the oldest version lacks, work after the upgrade without further steps."""
        self.tool("kafka-topics", "--create", "--topic", "transactions", "--partitions", 3, "--replication-factor", 3)
        records = ["--num-records", 100, "--record-size", 100, "--throughput", -1]
        self.tool("kafka-producer-perf-test", "--topic", "transactions", *records, "--transactional-id", "upgraded")
        self.wait(
            lambda: "CompleteCommit" not in self.tool("kafka-transactions", "list") and "it is not complete",
            "after a transaction",
        )
