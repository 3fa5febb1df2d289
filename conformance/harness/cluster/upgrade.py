"""The `conformance/upgrade` command: replaces the binary of three nodes, one at a time and under load."""

import argparse
import os
import pathlib
import shutil

from .. import brokers, install
from ..paths import ROOT, WORK_DIR, run
from . import faults
from .load import CLIENTS, TOPICS
from .network import Network
from .nodes import Cluster, ClusterFailure
from .runner import Runner, client_list

DESCRIPTION = """Upgrades three Ottla nodes from an earlier commit, rolls them back, and upgrades them again.

The load and the checks are those of conformance/cluster. Configs, feature levels and the offsets of an idle group must
not change."""
# The oldest version that docs/upgrading.md promises an upgrade from.
OLDEST_COMMIT = "5f4fbace0321cf2fa906efe3f53cf46d1fc7dcf5"
IDLE_GROUP = "idle-group"
# kafka-configs arguments -> a dynamic config
CONFIGS = {
    "--entity-type topics --entity-name plain": "retention.ms=123456789",
    "--entity-type brokers --entity-default": "log.retention.bytes=987654321000",
    "--entity-type brokers --entity-name 2": "message.max.bytes=2345678",
}
# Roll segments often, so that each version compacts what the other one wrote.
COMPACTION_CONFIG = "segment.ms=2000"


def parse_args():
    parser = argparse.ArgumentParser(
        prog="conformance/upgrade", description=DESCRIPTION, formatter_class=argparse.RawDescriptionHelpFormatter
    )
    source = parser.add_mutually_exclusive_group()
    source.add_argument(
        "--from-commit", default=OLDEST_COMMIT, metavar="REV", help=f"build this commit (default {OLDEST_COMMIT[:7]})"
    )
    source.add_argument("--from-binary", type=pathlib.Path, metavar="FILE", help="use an existing old binary")
    parser.add_argument(
        "--clients", type=client_list, default=CLIENTS, metavar="NAMES", help=f"default {','.join(CLIENTS)}"
    )
    parser.add_argument("--keep", action="store_true", help="keep data and logs even if the run passes")
    parser.set_defaults(acks="all")
    return parser.parse_args()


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
    def __init__(self, options, directory, old_binary):
        network = Network()
        super().__init__(options, directory, Cluster(directory, [], ["ottla"] * 3, network), network)
        self.binaries = {"old": old_binary, "new": brokers.ottla_binary()}

    def test(self):
        for node in self.cluster.nodes:
            node.binary = self.binaries["old"]
        self.start()
        self.create_state()
        expected = self.describe_state()
        for turn, version in enumerate(["new", "old", "new"]):
            self.wait_for_compaction()
            for index, node in enumerate(self.cluster.nodes):
                node.binary = self.binaries[version]
                self.log(f"{node} gets the {version} binary")
                # Kill one node per pass, so that the other version has to recover a journal and unflushed segments.
                self.inject(faults.kill if index == turn else faults.stop, node, self.cluster.check_balanced)
                self.wait_for_records(f"after {node} got the {version} binary")
                self.compare_state(expected, node)
        self.wait_for_compaction()
        self.run_transactions()
        return self.finish()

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

    def compare_state(self, expected, node):
        if (state := self.describe_state()) != expected:
            raise ClusterFailure(
                f"after the restart of {node}, {sorted(expected - state)} changed to {sorted(state - expected)}"
            )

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


def main():
    options = parse_args()
    old_binary = options.from_binary.resolve() if options.from_binary else build(options.from_commit)
    install.install([*options.clients, "java"])
    return 0 if Upgrade(options, WORK_DIR / "run" / str(os.getpid()), old_binary).run(options.keep) else 1
