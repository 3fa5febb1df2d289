"""With the default flush settings, whatever was acknowledged or read survives a power loss of all nodes."""

import collections
import contextlib
import os
import random
import signal
import time

import pytest

from harness import brokers, health, install
from harness.cluster import runner
from harness.cluster.driver import Violations
from harness.cluster.history import ChurnHistory
from harness.cluster.load import COMPACTED_TOPICS, GROUPS, Load
from harness.disks import FileSystem
from harness.paths import run, wait_until

from . import MARKS, NEEDS_DISKS
from .nodes import PoweredCluster

pytestmark = [*MARKS, NEEDS_DISKS]

CUTS = 3
# No topic sets `flush.messages`, whose flushes could hide a missing one.
CONFIGS = {"plain": [], "compacted": runner.SETTINGS["compacted"], "rolling": ["segment.ms=1000"], "transactions": []}
PARTITIONS = 3
TOPICS = dict.fromkeys(["plain", "compacted", "rolling"], PARTITIONS)
# Each of these must have happened since the last start, or a cut could not lose it.
ACKNOWLEDGEMENTS = ["acked", "read", "committed", "accepted", "committed transactions", "aborted transactions"]
MAX_EXTRA_LOAD_SECONDS = 2


@pytest.mark.needs("go", "java", "mvn")
@pytest.mark.parametrize("size", [1, 3], ids=["one_node", "three_nodes"])
@pytest.mark.parametrize("file_system", [FileSystem.EXT4, FileSystem.XFS], ids=lambda file_system: file_system.value)
def test_nothing_is_lost(file_system, size, directory, cleanup, options):
    install.install(["franz-go", "java"])
    cluster = PoweredCluster(directory, cleanup, size, file_system=file_system)

    with PowerCuts(directory, cluster, random.Random(options.seed)) as cuts:
        cuts.start()
        for number in range(options.faults or CUTS):
            cuts.run_load()
            if size > 1 and number % 2 == 1:
                cuts.cut_one_node()
            cuts.cut_all_nodes()
        cuts.finish()


def test_log_commands_miss_no_record(directory, cleanup):
    """After the cut, only the journal has the records."""
    cluster = PoweredCluster(directory, cleanup)
    [node] = cluster.nodes
    values = [f"record-{number:04}" for number in range(1000)]
    cluster.start()

    # The first flushed write makes the node create its journal, in the background.
    cluster.ottla("produce", "orders", "--create", values[0])
    wait_until(lambda: node.disk.files("ottla.journal"), "there is no journal")
    cluster.ottla("produce", "orders", *values[1:])

    cluster.cut_power([node])
    segments = b"".join(path.read_bytes() for path in node.disk.files("orders-0/*.log"))
    assert values[-1].encode() not in segments

    log_command = [*node.launcher, brokers.ottla_binary(), "log"]
    for path in node.data, node.data / "orders-0":
        dump = run(*log_command, "dump", path, "--records", env=brokers.ENVIRONMENT)
        assert [value for value in values if value not in dump] == []
        run(*log_command, "verify", path, env=brokers.ENVIRONMENT)


class PowerCuts(runner.Runner):
    """The clients outlive each cut, and retry what was in flight."""

    def __init__(self, directory, cluster, rng):
        super().__init__(directory, cluster, ["franz-go"], has_share_group=True)
        self.rng = rng
        self.churn = {"topic": "transactions", "partitions": PARTITIONS, "replicas": cluster.replication_factor}
        self.history = ChurnHistory(COMPACTED_TOPICS, self.churn)

    def start(self):
        self.cluster.start()
        for topic, configs in CONFIGS.items():
            flags = [f"--set={config}" for config in configs]
            self.cluster.ottla("topic", "create", topic, "--partitions", PARTITIONS, *flags)
        self.start_load()
        self.wait(self.groups_without_commit, "before the first cut")

    def groups_without_commit(self):
        with self.history.lock:
            return GROUPS.keys() - {group for (group, _), offset in self.history.committed.items() if offset > 0}

    def create_load(self):
        plan = {"topics": TOPICS, "share_group": "share-group", "churn": self.churn, "pause_ms": 30, "burst": 2}
        return Load(self.clients, self.cluster, "all", self.dir, self.history, plan)

    def run_load(self):
        """Returns at a random time after each kind of acknowledgement. Meanwhile, random files are written back."""
        self.wait_for_records("under load")
        earlier = self.history.counts.copy()

        def missing():
            self.write_back_a_file()
            return [event for event in ACKNOWLEDGEMENTS if self.history.counts[event] == earlier[event]]

        self.wait(missing, "under load")

        end = time.monotonic() + self.rng.uniform(0, MAX_EXTRA_LOAD_SECONDS)
        self.wait(lambda: missing() or time.monotonic() < end, "under load")

    def write_back_a_file(self):
        disk = self.rng.choice(self.cluster.nodes).disk
        disk.write_back(self.rng.choice(disk.files()))

    def cut_one_node(self):
        """Lets the other nodes get ahead, so that the node has an outdated log when all of them return."""
        node = self.rng.choice(self.cluster.nodes)
        self.cluster.cut_power([node])
        self.wait_for_records(f"without {node}")
        self.log(f"writes continue without {node}")

    def cut_all_nodes(self):
        self.cluster.cut_power([node for node in self.cluster.nodes if node.is_up])

        # A new commit would hide the loss of an earlier one.
        with self.paused_load():
            self.cluster.start()
            for group in GROUPS:
                self.check_offsets(group)

        self.raise_violations()
        self.log(f"all nodes are back after a power cut, with {self.history.counts['acked']} records acknowledged")

    @contextlib.contextmanager
    def paused_load(self):
        [process] = self.load.processes.values()
        process.send_signal(signal.SIGSTOP)
        os.waitpid(process.pid, os.WUNTRACED)
        yield
        process.send_signal(signal.SIGCONT)

    def check_offsets(self, group):
        stored = self.cluster.committed_offsets(group)
        with self.history.lock:
            for (owner, partition), acknowledged in list(self.history.committed.items()):
                if owner == group:
                    self.history.update_committed(group, partition, stored.get(partition, 0), acknowledged)

    def finish(self):
        self.run_load()
        self.stop_load()
        self.check_stored_transactions()
        self.raise_violations()

        self.cluster.await_state(self.failures)
        self.log(", ".join(f"{self.history.counts[event]} {event}" for event in ACKNOWLEDGEMENTS))

    def check_stored_transactions(self):
        """Reads the transactions again, because the load's consumer has read most of them before a cut."""
        topic = self.churn["topic"]
        self.cluster.await_state(lambda: self.open_transactions(topic))

        stored = collections.defaultdict(list)
        flags = ["--exit-at-end", "--quiet", "--isolation", "read-committed", "--format", r"%p %v\n"]
        for line in self.cluster.ottla("consume", topic, *flags).splitlines():
            partition, number, _ = line.split()
            stored[number].append(int(partition))

        everywhere = list(range(PARTITIONS))
        for number, outcome in self.history.outcomes.items():
            was_read = bool(self.history.visible[number])
            is_committed = outcome == "committed" or (outcome == "unknown" and (was_read or number in stored))
            if (partitions := sorted(stored[number])) != (everywhere if is_committed else []):
                text = f"transaction {number} ({outcome}) is stored in partitions {partitions}"
                self.history.add_violation(f"stored {outcome}", topic, text)

    def open_transactions(self, topic):
        partitions = self.cluster.describe("topic", topic)["partitions"]
        return [partition for partition in partitions if partition["last_stable_offset"] != partition["high_watermark"]]

    def failures(self):
        return [problem["sentence"] for problem in health.failures(self.cluster.health())]

    def raise_violations(self):
        if violations := self.load.violations():
            raise Violations(violations)
