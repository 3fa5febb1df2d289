"""Writes with acks=all, from a client that repeats encoded requests and so is not the bottleneck."""

import dataclasses
import itertools
import random
import struct
import tempfile
from collections.abc import Iterator
from pathlib import Path

from harness.connection import string
from harness.paths import wait_until

from .. import clients, partitions, protocol
from ..brokers import Broker
from ..clusters import Cluster
from ..machine import WORK_DIR
from ..units import GIB, MIB

TOPIC = "bench"
# The rounds share a topic until it has this size.
MAX_SHARED_BYTES = 10 * GIB
PRODUCE_V3 = struct.pack(">hhi", 0, 3, 1) + string("replay")


@dataclasses.dataclass(frozen=True)
class Shape:
    connections: int
    partitions: int
    # Requests on each connection.
    in_flight: int = 1
    partitions_per_request: int = 1
    records_per_batch: int = 1
    record_bytes: int = 100

    @property
    def request_bytes(self) -> int:
        """The size of a request's record values."""
        return self.partitions_per_request * self.records_per_batch * self.record_bytes


SHAPES = {
    "1": Shape(connections=1, partitions=1),
    "16": Shape(connections=16, partitions=16),
    "256": Shape(connections=256, partitions=16),
    "16KiB": Shape(connections=6, partitions=6, in_flight=5, records_per_batch=64, record_bytes=250),
    "wide": Shape(6, 300, in_flight=5, partitions_per_request=50, records_per_batch=4, record_bytes=250),
    "1MB": Shape(connections=3, partitions=6, in_flight=5, records_per_batch=900, record_bytes=1024),
}


def measure(broker: Broker | Cluster, seconds: float, shape: Shape) -> dict[str, float]:
    if broker.log_bytes(TOPIC) > MAX_SHARED_BYTES:
        broker.delete_topics()
    if TOPIC not in broker.topics:
        broker.create_topic(TOPIC, shape.partitions)
    nodes = broker.nodes if isinstance(broker, Cluster) else [broker]
    wait_until(lambda: is_writable(nodes, shape), f"{TOPIC} accepts no writes", 120, 0.1)

    with tempfile.TemporaryDirectory(dir=WORK_DIR) as directory:
        arguments: list[object] = []
        for number, (port, frame) in enumerate(requests(nodes, shape)):
            path = Path(directory, str(number))
            path.write_bytes(frame)
            arguments += [port, path]

        before = broker.cpu()
        report = clients.report(WORK_DIR / "replay", seconds, shape.in_flight, *arguments)
        cpu = broker.cpu() - before

    written_bytes = report["requests"] * shape.request_bytes
    return {
        "requests_per_s": report["requests"] / report["seconds"],
        "mib_per_s": written_bytes / MIB / report["seconds"],
        "p50_us": report["p50_us"],
        "p99_us": report["p99_us"],
        "broker_cpu_us_per_request": cpu * 1e6 / report["requests"],
        "broker_cpu_s_per_gib": cpu / (written_bytes / GIB),
    }


def is_writable(nodes: list[Broker], shape: Shape) -> bool:
    """Writes to every partition, so that all replicas have their files before the measurement."""
    acks = [partitions.produce_to_all(node, TOPIC, shape.partitions, protocol.one_record()) for node in nodes]
    return bool(sum(acks) == shape.partitions)


def requests(nodes: list[Broker], shape: Shape) -> Iterator[tuple[int, bytes]]:
    """Yields the port and the request of each connection. The connections take turns on the leaders."""
    leaders = [leader for leader, _, _ in partitions.describe(nodes[0], TOPIC)]
    targets = []
    for node in nodes:
        led = [partition for partition, leader in enumerate(leaders) if leader == node.number]
        for turn, ids in enumerate(itertools.batched(led, shape.partitions_per_request, strict=False)):
            if len(ids) == shape.partitions_per_request:
                targets.append((turn, node.port, ids))

    batch = protocol.batch_of([random.randbytes(shape.record_bytes) for _ in range(shape.records_per_batch)])
    for _, port, ids in itertools.islice(itertools.cycle(sorted(targets)), shape.connections):
        request = PRODUCE_V3 + protocol.produce_body(TOPIC, dict.fromkeys(ids, batch))
        yield port, struct.pack(">i", len(request)) + request
