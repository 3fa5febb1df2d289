"""A cluster with known records, whose files are saved so that each run can start from the same state."""

import hashlib
import itertools
import json
import shutil
import signal
import struct
import time

from .. import brokers, topics
from ..cluster import replicas
from ..cluster.network import Network
from ..cluster.nodes import Cluster
from ..paths import HarnessError
from .cells import INTERNAL_TOPICS, METADATA, METADATA_FILES, PLACES, WAYS, WITNESS
from .client import CONTROL, DAY_MS, Client, Unavailable, encode_batch, offsets_of, sized

INTERNAL_PARTITIONS = len(WAYS) * len(PLACES)
# The smallest segment.bytes is 1 MiB, so a full time index rolls the segments instead, after ten writes of about 800
# bytes. Each partition gets four closed segments and a well-filled active one.
SMALL_SEGMENTS = {"segment.index.bytes": 11 * 12, "index.interval.bytes": 512}
WRITES = 48
RECORDS_PER_BATCH = 4
PRODUCER = "producer"
SETTINGS = {
    # Stopping all nodes at once then leaves the leaders and the ISRs as they are.
    "controlled.shutdown.enable": "false",
    "replica.lag.time.max.ms": 10000,
    "transaction.max.timeout.ms": DAY_MS,
    "log.cleaner.backoff.ms": 200,
    "metadata.log.max.record.bytes.between.snapshots": 60000,
}
OTTLA_SETTINGS = {"ottla.log.scrub.interval.ms": 1000, "ottla.registry.enable": "false"}
COMPACTED = {"cleanup.policy": "compact", "min.cleanable.dirty.ratio": 0.01}
# These topics exist only in the metadata log, after its last snapshot.
LATE_TOPICS = [f"late-{number}-".ljust(200, "x") for number in range(12)]
PADDING = "padding-".ljust(200, "x")  # changing its config fills segments of the metadata log


def retry(action):
    """Repeats a request until a starting cluster accepts it."""
    deadline = time.monotonic() + brokers.START_TIMEOUT
    while True:
        try:
            return action()
        except Unavailable as error:
            if time.monotonic() > deadline:
                raise HarnessError(f"cannot prepare the cluster: {error}") from None
            time.sleep(0.02)


def keys_of(partition):
    """Returns long group ids or transactional ids that belong to a partition of an internal topic."""

    def partition_of(key):
        code = 0
        for byte in key.encode():
            code = (31 * code + byte) & 0xFFFFFFFF
        return abs(code - (code >> 31 << 32)) % INTERNAL_PARTITIONS

    keys = (hashlib.shake_128(b"%d" % number).hexdigest(340) for number in itertools.count())
    return list(itertools.islice((key for key in keys if partition_of(key) == partition), WRITES))


class Fixture:
    """Node 1 leads every partition. The attributes hold what the cluster has acknowledged."""

    def __init__(self, directory, kind, cells):
        self.damages_metadata = any(cell.kind in METADATA_FILES for cell in cells)
        self.internal_partitions = INTERNAL_PARTITIONS if any(cell.kind in INTERNAL_TOPICS for cell in cells) else 1
        overrides = SETTINGS | (OTTLA_SETTINGS if kind == "ottla" else {})
        overrides |= {
            "offsets.topic.num.partitions": self.internal_partitions,
            "transaction.state.log.num.partitions": self.internal_partitions,
            # Apache Kafka exits if the batch that fences a broker, which lists its partitions, exceeds a segment.
            "internal.metadata.log.segment.bytes": 8192 if self.damages_metadata else 1 << 20,
        }
        self.cluster = Cluster(directory, [], [kind] * 3, Network(), overrides)
        self.nodes, self.cells = self.cluster.nodes, cells
        self.cluster.uses_short_timeouts = False  # both products get the same settings
        for node in self.nodes:
            self.cluster.configure(node)
            node.format_storage(self.cluster.id)
        self.records = {}  # partition -> {key: encoded value}
        self.coordinated = {}  # partition -> {group id: offset} or {transactional id: producer id}
        self.batches = {}  # partition -> [(last offset, timestamp, the offset that the timestamp leads to)]
        self.late_topics, self.quorum_leader, self.snapshot_offset = [], self.nodes[0], 0

    def prepare(self):
        self.start()
        self.wait(self.cluster.check_balanced)
        client = Client(self.nodes[0].port)
        data = {WITNESS: {}}
        for cell in self.cells:
            if cell.kind not in INTERNAL_TOPICS:
                data[cell.partition[0]] = COMPACTED if cell.kind == "compacted" else {}
        for name in INTERNAL_TOPICS.values():
            configs = {"cleanup.policy": "compact", "min.compaction.lag.ms": DAY_MS}
            client.create_topic(name, self.internal_partitions, configs | SMALL_SEGMENTS)
        for name, configs in data.items():
            client.create_topic(name, 1, configs | SMALL_SEGMENTS)
        self.wait(self.cluster.check_balanced)
        self.write_transactions(client, data)
        for cell in self.cells:
            if cell.kind in INTERNAL_TOPICS:
                self.write_coordinator_state(client, cell)
            elif cell.kind == "compacted":
                self.wait(lambda cell=cell: self.check_compacted(cell))
        if self.damages_metadata:
            self.write_metadata(client)
        self.wait(self.cluster.check_balanced)
        for cell in {cell.partition: cell for cell in self.cells}.values():
            self.record_expectations(client, cell)
        self.save()

    def write_transactions(self, client, names):
        """Aborts every fifth transaction, and leaves the last one open. Each overwrites one key of the previous one."""
        producer = retry(lambda: client.init_producer(PRODUCER))
        for number in range(WRITES):
            keys = [b"shared", *(b"%03d-%d" % (number, index) for index in range(1, RECORDS_PER_BATCH))]
            records = {
                name: [(key, hashlib.shake_128(b"%s%d%s" % (key, number, name.encode())).digest(148)) for key in keys]
                for name in names
            }
            batches = {name: encode_batch(it, producer, number * RECORDS_PER_BATCH) for name, it in records.items()}
            retry(lambda: client.add_to_transaction(PRODUCER, producer, names))
            retry(lambda batches=batches: client.produce(PRODUCER, batches))
            if number == WRITES - 1:
                return
            commit = number % 5 != 2
            retry(lambda commit=commit: client.end_transaction(PRODUCER, producer, commit))
            for name in names if commit else []:
                self.records.setdefault((name, 0), {}).update((key, sized(it) + b"\0") for key, it in records[name])

    def write_coordinator_state(self, client, cell):
        state = self.coordinated[cell.partition] = {}
        for offset, key in enumerate(keys_of(cell.partition[1])):
            time.sleep(0.001)  # the time index, which rolls the segments, gets an entry only for a new timestamp
            if cell.kind == "offsets":
                retry(lambda key=key, offset=offset: client.commit_offset(key, WITNESS, offset))
                state[key] = offset
            else:
                state[key] = retry(lambda key=key: client.init_producer(key))[0]

    def check_compacted(self, cell):
        for node in self.nodes:
            log, path = node.data / cell.partition_name, node.data / "cleaner-offset-checkpoint"
            row = "{} {} {}\n".format(*cell.partition, int(max(log.glob("*.log")).stem))
            if not path.exists() or row not in path.read_text():
                return f"{node} has not compacted {cell.partition_name}"
        return None

    def write_metadata(self, client):
        """Leaves each node with a trimmed metadata log, so that it needs its snapshot, and with records after that."""
        values = itertools.count(1 << 40)

        def snapshots():
            return [
                max((it.name for it in (node.data / METADATA).glob("0*.checkpoint")), default="") for node in self.nodes
            ]

        def write_until_snapshot():
            before = snapshots()
            while any(old == new for old, new in zip(before, snapshots(), strict=True)):
                topics.set_marker(client.port, PADDING, next(values))

        client.create_topic(PADDING, 1, {})
        for _ in range(3):
            write_until_snapshot()
        self.wait(lambda: [str(node) for node in self.nodes if not node.metadata_start_offset()])
        write_until_snapshot()
        for name in LATE_TOPICS:
            client.create_topic(name, 1, {})
            for _ in range(10):
                topics.set_marker(client.port, PADDING, next(values))
        self.late_topics, self.snapshot_offset = LATE_TOPICS, int(max(snapshots())[:20])
        leader = json.loads((self.nodes[0].data / METADATA / "quorum-state").read_text())["leaderId"]
        self.quorum_leader = self.nodes[leader - 1]

    def record_expectations(self, client, cell):
        partition = cell.partition
        if cell.kind in INTERNAL_TOPICS:
            self.records[partition] = retry(lambda: client.read_committed(partition))
        for node in self.nodes:
            replica = Client(node.port)
            self.wait(
                lambda it=replica: retry(lambda: it.read_committed(partition)) != self.records[partition] and cell
            )
        if cell.kind in ("index", "timeindex"):
            stored = [it for _, it in replicas.batches(self.nodes[0].data / cell.partition_name)]
            times = [(offsets_of(it)[-1], struct.unpack_from(">q", it, 35)[0]) for it in stored if not it[22] & CONTROL]
            self.batches[partition] = [(last, at, client.offset_at(partition, at)) for last, at in times[:-1]]

    def wait(self, check):
        deadline = time.monotonic() + brokers.START_TIMEOUT
        while pending := check():
            for node in self.nodes:
                node.check()
            if time.monotonic() > deadline:
                raise HarnessError(f"cannot prepare the cluster in {self.nodes[0].dir.parent}: waiting for {pending}")
            time.sleep(0.2)

    def start(self):
        for node in self.nodes:
            node.start()

    def save(self):
        for node in self.nodes:
            node.signal(signal.SIGTERM)
        for node in self.nodes:
            node.process.wait(brokers.START_TIMEOUT)
            node.data.rename(node.dir / "saved")

    def restore(self):
        for node in self.nodes:
            shutil.rmtree(node.data, ignore_errors=True)
            shutil.copytree(node.dir / "saved", node.data)
            node.log_file.unlink()
