"""Operates a cluster under the load of the default clients, and finds the acknowledged records that do not arrive."""

import json
import subprocess
from collections.abc import Callable
from pathlib import Path
from typing import Any

from ..cluster import faults
from ..cluster.driver import Driver
from ..cluster.network import Network
from ..cluster.nodes import Node
from ..incidents.nodes import Node as JoinedNode
from ..remedies.nodes import DrillCluster
from .load import Application, Checkpoint, Consumer, Load, Producer, Program

NODES = 3


class DefaultCluster(DrillCluster):
    """Nodes that are joined with --join, and have no settings."""

    def __init__(self, directory: Path, network: Network) -> None:
        super().__init__(directory, size=0, network=network)
        self.settings: dict[str, str] = {}
        self.nodes = self.brokers = self.controllers = [JoinedNode(self, number) for number in range(1, NODES + 1)]

    def describe(self, noun: str, name: str) -> Any:
        """Keeps stderr out of the JSON, because the command warns there if a node is slow."""
        command = self.command(noun, "describe", name, "--output", "json")
        return json.loads(subprocess.check_output(command, env=self.environment, timeout=120))["items"][0]


class Runner(Driver):
    cluster: DefaultCluster
    load: Load

    def __init__(self, directory: Path, network: Network) -> None:
        super().__init__(directory, DefaultCluster(directory, network))
        self.load = Load(self.cluster.bootstrap, directory)
        self.applications = self.load.applications
        self.partitions = NODES  # so that each node leads a partition of each topic

    def start(self) -> None:
        """Starts the nodes and the clients, and returns once each group has committed a position in each partition."""
        for node in self.cluster.nodes:
            start_node(node)
        self.wait(self.cluster.check_in_sync, "after the start")
        for application in self.applications:
            self.cluster.ottla("topic", "create", application.name, "--partitions", self.partitions)

        self.load.start_consumers()
        self.load.start_producers(self.applications)

        # Most consumers start at the latest offset, and rightly skip the records that precede it.
        self.wait_for_all(self.has_position, "has not committed in every partition")
        for application in self.applications:
            application.start_counting()

    def restart(self, node: Node) -> None:
        """Follows docs/operate/restart.md."""
        self.cluster.ottla("broker", "maintenance", node.number)
        node.stop()
        start_node(node)
        self.cluster.ottla("broker", "maintenance", node.number, "--end")

    def cut_off(self, node: Node) -> None:
        """Blocks a leader's links to the other nodes until they have replaced it. The clients still reach it."""
        self.wait(self.cluster.check_balanced, f"before {node} is cut off")
        with self.cluster.network.block(faults.links_of(self, node)):
            faults.wait_until_replaced(self, node)
        self.wait(self.cluster.check_in_sync, f"after {node} was cut off")

    def add_partition(self) -> None:
        """Adds a partition to each topic, and returns once it has records."""
        self.partitions += 1
        for application in self.applications:
            self.cluster.ottla("topic", "add-partitions", application.name, "--total", self.partitions, "--yes")

        # A running client may take minutes to refresh its metadata, and a new one may ask any node.
        self.wait_for_all(self.is_known_to_all_nodes, "has a partition that a node does not know")
        self.stop(self.load.running(Producer, self.applications))
        first_numbers = {application: next(application.numbers) for application in self.applications}
        self.load.start_producers(self.applications)

        # Polling with a command would slow down the start of the producers.
        self.wait_for_all(lambda it: max(it.acknowledged, default=0) > first_numbers[it], "has no new acknowledgement")
        self.wait_for_all(self.has_records_everywhere, "has an empty partition")

    def stop_consumers(self) -> None:
        # kcat commits a record that arrives right after SIGTERM without printing it, so none must be on its way.
        [kcat] = [application for application in self.applications if application.name == "kcat"]
        self.stop(self.load.running(Producer, [kcat]))
        self.wait(lambda: self.has_lag(kcat) and "it has lag", "before kcat stops")

        self.stop(self.load.running(Consumer, self.applications))
        self.load.start_producers([kcat])
        self.wait_for_all(self.has_no_members, "still has a member")

    def find_losses(self, context: str) -> None:
        """Adds the records that were acknowledged since the last call, and have not arrived, to the load's losses."""
        self.wait_for_all(lambda application: bool(application.acknowledged), f"has no acknowledged record {context}")
        checkpoints = {application: Checkpoint(application, self.partitions) for application in self.applications}
        self.wait_for_all(lambda application: checkpoints[application].is_passed(), f"gets no new records {context}")

        for application, checkpoint in checkpoints.items():
            if lost := checkpoint.lost():
                amount = f"{len(lost)} of {len(checkpoint.acknowledged)} records"
                self.load.losses.append(f"{context}, {application.name} lacks {amount}, the first being {min(lost)}")
            application.acknowledged -= checkpoint.acknowledged

        total = sum(len(checkpoint.acknowledged) for checkpoint in checkpoints.values())
        self.log(f"{context}: checked {total} acknowledged records")

    def stop(self, programs: list[Program]) -> None:
        for program in programs:
            program.stop()
        self.wait(lambda: [str(it.log_file) for it in programs if not it.has_ended()], "while clients stop")

        for program in programs:
            program.process.wait()
            self.load.programs.remove(program)

    def wait_for_all(self, condition: Callable[[Application], bool], problem: str) -> None:
        for application in self.applications:
            self.wait(lambda it=application: not condition(it) and problem, f"for {application.name}")

    def has_position(self, application: Application) -> bool:
        # The group may not exist until its consumer has a record.
        if not application.received:
            return False

        offsets = self.cluster.committed_offsets(application.name)
        return len(offsets) == self.partitions and all(offsets.values())

    def has_lag(self, application: Application) -> bool:
        """Ignores a new partition that the consumer has not noticed."""
        partitions = self.cluster.describe("group", application.name)["partitions"]
        return any(row["lag_records"] != 0 for row in partitions if row["partition"] in application.last_received)

    def has_no_members(self, application: Application) -> bool:
        return not self.cluster.describe("group", application.name)["members"]

    def is_known_to_all_nodes(self, application: Application) -> bool:
        last_partition = f"{application.name}-{self.partitions - 1}"
        return all(last_partition in self.cluster.metadata(node)[1] for node in self.cluster.nodes)

    def has_records_everywhere(self, application: Application) -> bool:
        partitions = self.cluster.describe("topic", application.name)["partitions"]
        return all(partition["high_watermark"] for partition in partitions)


def start_node(node: Node) -> None:
    node.start()
    node.wait_for(node.ready_file.exists, "is not ready")
