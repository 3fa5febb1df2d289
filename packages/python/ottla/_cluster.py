"""The process of `ottla start --test`."""

import json
import os
import subprocess
import tempfile
from collections.abc import Mapping
from dataclasses import dataclass
from pathlib import Path
from typing import Literal

from ._faults import FaultApi, OttlaError, Rule

STOP_TIMEOUT_SECONDS = 30


@dataclass(frozen=True)
class Node:
    """The addresses of one node."""

    node_id: int
    kafka: str
    http_url: str


class Cluster:
    """A temporary cluster in a child process. It runs until `stop`, the end of a `with` block, or Python's exit."""

    bootstrap_servers: str
    registry_url: str | None
    http_url: str
    fault_url: str
    client_properties: dict[str, str]
    """With `secure`, the admin's TLS settings and login, under the names of the Java client."""
    cluster_id: str
    nodes: list[Node]

    def __init__(
        self,
        *,
        nodes: int = 1,
        init: str | os.PathLike[str] | None = None,
        properties: Mapping[str, str | int] | None = None,
        secure: bool = False,
    ) -> None:
        """Starts the cluster, and returns when it is ready.

        `init` is a JSON file with topics, schemas and records, and `properties` are broker properties. `secure`
        requires TLS, a login and ACLs.
        """
        binary = os.environ.get("OTTLA_BINARY") or str(Path(__file__).with_name("bin") / "ottla")
        command = [binary, "start", "--test", f"--nodes={nodes}"]
        command += [f"--set={key}={value}" for key, value in (properties or {}).items()]
        if init is not None:
            command.append(f"--init={os.fspath(init)}")
        if secure:
            command.append("--secure")
        # A pipe would block the nodes once it is full.
        self._log = tempfile.TemporaryFile()
        try:
            self._process = subprocess.Popen(
                command, stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=self._log
            )
        except OSError as error:
            self._log.close()
            raise OttlaError(f"cannot run {binary}: {error.strerror}") from error
        try:
            self._read_addresses()
        except BaseException:
            self.stop()
            raise

    def _read_addresses(self) -> None:
        assert self._process.stdout is not None
        with self._process.stdout as stdout:
            line = stdout.readline()
        if not line:
            raise OttlaError(f"ottla exited with status {self._process.wait()} before it was ready:\n{self.log()}")
        ready = json.loads(line)
        self.bootstrap_servers = ready["bootstrap_servers"]
        self.registry_url = ready["registry_url"]
        self.http_url = ready["http_url"]
        self.fault_url = ready["fault_url"]
        self.client_properties = ready["client_properties"]
        self.cluster_id = ready["cluster_id"]
        self.nodes = [Node(node["node_id"], node["kafka"], node["http_url"]) for node in ready["nodes"]]
        self._api = FaultApi(self.fault_url)

    def __enter__(self) -> "Cluster":
        return self

    def __exit__(self, *exception: object) -> None:
        self.stop()

    def stop(self) -> None:
        """Stops the process, which removes its data."""
        self._process.terminate()
        try:
            self._process.wait(STOP_TIMEOUT_SECONDS)
        except subprocess.TimeoutExpired:
            self._process.kill()
            self._process.wait()
        self._log.close()

    def log(self) -> str:
        """Returns what the nodes have logged. Call it before `stop`."""
        # The process shares this file's position, so seeking would make it overwrite its log.
        descriptor = self._log.fileno()
        return os.pread(descriptor, os.fstat(descriptor).st_size, 0).decode(errors="replace")

    def reset(self) -> None:
        """Removes all rules and data, restarts every node on its ports, and creates the contents of `init` again."""
        self._api.post("/reset")

    def add_rule(
        self,
        effect: Literal["error", "disconnect", "delay", "hold", "throttle"],
        *,
        error: str | None = None,
        ms: int | None = None,
        when: Literal["before", "after"] | None = None,
        api: str | None = None,
        topic: str | None = None,
        partition: int | None = None,
        group: str | None = None,
        transactional_id: str | None = None,
        client_id: str | None = None,
        node: int | None = None,
        skip: int | None = None,
        times: int | None = None,
        probability: float | None = None,
        seed: int | None = None,
    ) -> Rule:
        """Applies an effect to the requests that match all selectors. The arguments are the fault API's fields."""
        rule = self._api.post(
            "/rules",
            effect=effect,
            error=error,
            ms=ms,
            when=when,
            api=api,
            topic=topic,
            partition=partition,
            group=group,
            transactional_id=transactional_id,
            client_id=client_id,
            node=node,
            skip=skip,
            times=times,
            probability=probability,
            seed=seed,
        )
        return Rule(self._api, rule["id"])

    def remove_rules(self) -> None:
        """Removes all rules."""
        self._api.request("DELETE", "/rules")

    def stop_node(self, node: int) -> None:
        """Shuts a node down gracefully."""
        self._act("stop_node", node=node)

    def kill_node(self, node: int) -> None:
        """Stops a node at once, as in a crash."""
        self._act("kill_node", node=node)

    def start_node(self, node: int) -> None:
        """Starts a node again, with its ports and data."""
        self._act("start_node", node=node)

    def move_leader(self, topic: str, partition: int, *, node: int | None = None) -> None:
        """Makes `node`, or any other broker, the leader of a partition."""
        self._act("move_leader", topic=topic, partition=partition, node=node)

    def move_coordinator(
        self, *, group: str | None = None, transactional_id: str | None = None, node: int | None = None
    ) -> None:
        """Makes `node`, or any other broker, the coordinator of either a group or a transactional id."""
        self._act("move_coordinator", group=group, transactional_id=transactional_id, node=node)

    def rebalance(self, group: str) -> None:
        """Makes a consumer group rebalance."""
        self._act("rebalance", group=group)

    def evict_member(self, group: str, *, client_id: str | None = None) -> None:
        """Removes all members of a group, or those with this client id, as if their sessions had expired."""
        self._act("evict_member", group=group, client_id=client_id)

    def fence_producer(self, transactional_id: str) -> None:
        """Fences a producer, and aborts its open transaction."""
        self._act("fence_producer", transactional_id=transactional_id)

    def delete_records(self, topic: str, *, partition: int | None = None, offset: int | None = None) -> None:
        """Deletes the records before `offset`, or all records, as retention would."""
        self._act("delete_records", topic=topic, partition=partition, offset=offset)

    def expire_offsets(self, group: str, *, topic: str | None = None) -> None:
        """Deletes a group's committed offsets."""
        self._act("expire_offsets", group=group, topic=topic)

    def _act(self, action: str, **fields: object) -> None:
        self._api.post("/actions", action=action, **fields)
