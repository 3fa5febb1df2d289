"""A cluster in test mode, and what a test can do with it."""

import asyncio
import json
import os
from collections.abc import Mapping
from dataclasses import dataclass
from typing import Any, Literal

from ._error import OttlaError
from ._faults import FaultApi, Rule
from ._process import OttlaProcess


@dataclass(frozen=True)
class Node:
    """The addresses of one node."""

    node_id: int
    kafka: str
    http_url: str


class Cluster:
    """A temporary cluster in a child process. It runs until `stop`, the end of a `with` block, or Python's exit.

    Its methods raise `OttlaError` if they fail. They block, and any thread may call them.
    """

    bootstrap_servers: str
    registry_url: str | None
    http_url: str
    fault_url: str
    client_properties: dict[str, str]
    """With `secure`, the admin's TLS settings and login, under the names of the Java client."""
    librdkafka_properties: dict[str, str]
    """The same settings under the names of librdkafka, for confluent-kafka."""
    cluster_id: str
    nodes: list[Node]
    _process: OttlaProcess | None

    def __init__(
        self,
        *,
        nodes: int = 1,
        init: str | os.PathLike[str] | None = None,
        properties: Mapping[str, str | int] | None = None,
        kafka_defaults: bool = False,
        secure: bool = False,
        env: Mapping[str, str] | None = None,
    ) -> None:
        """Starts the cluster, and returns when it is ready.

        `init` is a YAML or JSON file that declares the contents, and `properties` are broker properties.
        `kafka_defaults` gives the other properties Apache Kafka's defaults instead of Ottla's. `secure` requires TLS, a
        login and ACLs. `env` has environment variables for the nodes, which inherit only PATH, TMPDIR, LD_LIBRARY_PATH
        and RUST_BACKTRACE.
        """
        arguments = [f"--nodes={nodes}"]
        if kafka_defaults:
            arguments.append("--set=ottla.defaults=kafka")
        arguments += [f"--set={key}={value}" for key, value in (properties or {}).items()]
        if init is not None:
            arguments.append(f"--init={os.fspath(init)}")
        if secure:
            arguments.append("--secure")
        self._process = OttlaProcess(arguments, env or {})
        try:
            self._set_addresses(json.loads(self._process.read_ready_line()))
        except BaseException:
            self.stop()
            raise

    @classmethod
    def attach(cls, fault_url: str) -> Cluster:
        """Returns a cluster that already runs in test mode, such as in a container. This needs no binary."""
        fault_url = fault_url.rstrip("/")
        ready = FaultApi(fault_url).request("GET", "/cluster")
        cluster = cls.__new__(cls)
        cluster._process = None
        # A cluster in a container does not know to which port its own is mapped.
        cluster._set_addresses({**ready, "fault_url": fault_url})
        return cluster

    def _set_addresses(self, ready: Mapping[str, Any]) -> None:
        self.bootstrap_servers = ready["bootstrap_servers"]
        self.registry_url = ready["registry_url"]
        self.http_url = ready["http_url"]
        self.fault_url = ready["fault_url"]
        self.client_properties = ready["client_properties"]
        self.librdkafka_properties = ready["librdkafka_properties"]
        self.cluster_id = ready["cluster_id"]
        self.nodes = [Node(node["node_id"], node["kafka"], node["http_url"]) for node in ready["nodes"]]
        self._api = FaultApi(self.fault_url)

    def __enter__(self) -> Cluster:
        return self

    def __exit__(self, *exception: object) -> None:
        self.stop()

    def stop(self) -> None:
        """Stops the process, which removes its data. An attached cluster keeps running."""
        if self._process is not None:
            self._process.stop()

    def log(self) -> str:
        """Returns what the nodes have logged. It fails for an attached cluster."""
        if self._process is None:
            raise OttlaError("the log of an attached cluster is not available; read it where the cluster was started")
        return self._process.log()

    def reset(self, *, full: bool = False) -> None:
        """Removes all rules and records, starts stopped nodes, and produces the records of `init` again.

        Topics, groups and schemas stay, and offsets keep rising, so clients can stay open. A `full` reset removes
        everything and creates the contents of `init` again. Close all clients before that.
        """
        self._api.post("/reset", full=full)

    def wait_until_assigned(self, group: str, *, members: int | None = None, timeout_ms: int = 30_000) -> None:
        """Waits until a group is stable and has partitions, and has at least `members` members.

        After the timeout, the `OttlaError` says what is missing.
        """
        self._api.post("/wait", until="assigned", group=group, members=members, timeout_ms=timeout_ms)

    async def wait_until_assigned_async(
        self, group: str, *, members: int | None = None, timeout_ms: int = 30_000
    ) -> None:
        """Like `wait_until_assigned`, but lets the event loop run."""
        await asyncio.to_thread(self.wait_until_assigned, group, members=members, timeout_ms=timeout_ms)

    def wait_until_caught_up(self, group: str, *, topic: str | None = None, timeout_ms: int = 30_000) -> None:
        """Waits until a group has committed all records of its topics, or of `topic`.

        After the timeout, the `OttlaError` says what is missing.
        """
        self._api.post("/wait", until="caught_up", group=group, topic=topic, timeout_ms=timeout_ms)

    async def wait_until_caught_up_async(
        self, group: str, *, topic: str | None = None, timeout_ms: int = 30_000
    ) -> None:
        """Like `wait_until_caught_up`, but lets the event loop run."""
        await asyncio.to_thread(self.wait_until_caught_up, group, topic=topic, timeout_ms=timeout_ms)

    def add_rule(
        self,
        effect: Literal["error", "disconnect", "delay", "hold", "throttle"],
        *,
        error: str | None = None,
        status: int | None = None,
        ms: int | None = None,
        when: Literal["before", "after"] | None = None,
        api: str | None = None,
        topic: str | None = None,
        partition: int | None = None,
        group: str | None = None,
        transactional_id: str | None = None,
        client_id: str | None = None,
        node: int | None = None,
        registry_path: str | None = None,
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
            status=status,
            ms=ms,
            when=when,
            api=api,
            topic=topic,
            partition=partition,
            group=group,
            transactional_id=transactional_id,
            client_id=client_id,
            node=node,
            registry_path=registry_path,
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
