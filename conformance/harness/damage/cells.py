"""The cells of the test: which file is damaged, in which way, and on which nodes."""

import dataclasses

from ..cluster import replicas

BLOCK_BYTES = 512
METADATA = "__cluster_metadata-0"
# File kind -> its name in the table. These kinds have one partition per cell, so their cells share a run.
PARTITION_FILES = {
    "closed-segment": "Closed segment",
    "active-segment": "Active segment",
    "compacted": "Compacted segment",
    "offsets": "`__consumer_offsets` segment",
    "transactions": "`__transaction_state` segment",
    "index": "Offset index",
    "timeindex": "Time index",
    "txnindex": "Transaction index",
    "producer-snapshot": "Producer snapshot",
}
# Damage to these files can stop a node, so each cell gets its own run.
NODE_FILES = {
    "leader-epoch-checkpoint": "`leader-epoch-checkpoint`",
    "partition.metadata": "`partition.metadata`",
    "checkpoints": "The log directory's checkpoints",
    "metadata-segment": "Metadata log segment",
    "metadata-snapshot": "Metadata snapshot",
    "quorum-state": "`quorum-state`",
}
METADATA_FILES = ["metadata-segment", "metadata-snapshot", "quorum-state"]
INTERNAL_TOPICS = {"offsets": "__consumer_offsets", "transactions": "__transaction_state"}
WAYS = ["flipped", "zeroed", "misdirected", "truncated", "deleted"]
PLACES = ["leader", "follower", "all"]
# The topic whose records the cells of NODE_FILES check.
WITNESS = "records"


@dataclasses.dataclass(frozen=True)
class Cell:
    kind: str
    way: str
    place: str

    def __str__(self):
        return f"{self.kind}/{self.way}/{self.place}"

    @property
    def partition(self):
        if self.kind in INTERNAL_TOPICS:
            return INTERNAL_TOPICS[self.kind], WAYS.index(self.way) * len(PLACES) + PLACES.index(self.place)
        return WITNESS if self.kind in NODE_FILES else str(self).replace("/", "-"), 0

    @property
    def partition_name(self):
        return "{}-{}".format(*self.partition)

    def files(self, node, turn, snapshot_offset):
        """Returns the files to damage on the `turn`th victim.

        In-place damage hits the same segment on all nodes, in different places. Truncation and deletion hit different
        segments. The first segment is spared, because its loss would look like retention.
        """
        log, metadata = node.data / self.partition_name, node.data / METADATA
        index = turn if self.way in ("truncated", "deleted") else 0
        segments = sorted(log.glob("*.log"))
        match self.kind:
            case "closed-segment" | "compacted" | "offsets" | "transactions":
                return [segments[1:-1][index]]
            case "active-segment":
                return segments[-1:]
            case "index" | "timeindex" | "txnindex":
                return [segments[1:-1][index].with_suffix(f".{self.kind}")]
            case "producer-snapshot":
                return [max(log.glob("*.snapshot"))]
            case "checkpoints":
                return [it for it in sorted(node.data.glob("*-checkpoint")) if it.stat().st_size]
            case "metadata-segment":
                return [[it for it in sorted(metadata.glob("*.log"))[:-1] if int(it.stem) >= snapshot_offset][index]]
            case "metadata-snapshot":
                return [max(metadata.glob("0*.checkpoint"))]
            case "quorum-state":
                return [metadata / self.kind]
        return [log / self.kind]


CELLS = [Cell(kind, way, place) for kind in PARTITION_FILES | NODE_FILES for place in PLACES for way in WAYS]


@dataclasses.dataclass
class Damage:
    """What a cell has done."""

    # Path -> the damaged content, for the files that still exist.
    files: dict
    # Whether every record is still intact on some node.
    has_copy: bool

    def remains(self):
        def is_unchanged(path, content):
            try:
                return path.read_bytes() == content
            except FileNotFoundError:
                return False

        return any(is_unchanged(path, content) for path, content in self.files.items())


def apply(cell, nodes, quorum_leader, snapshot_offset):
    """Damages the files of stopped nodes. `snapshot_offset` is the end of the latest metadata snapshot."""
    is_metadata = cell.kind in METADATA_FILES
    first = nodes.index(quorum_leader) if is_metadata else 0
    victims = {"leader": [nodes[first]], "follower": [nodes[(first + 1) % 3]], "all": nodes}[cell.place]
    directories = [node.data / (METADATA if is_metadata else cell.partition_name) for node in nodes]
    logs = {directory: dict(replicas.batches(directory)) for directory in directories}
    files = {}
    for turn, node in enumerate(victims):
        foreign = min((node.data / cell.partition_name).glob("*.log")).read_bytes()
        for path in cell.files(node, turn, snapshot_offset):
            if cell.way == "deleted":
                path.unlink()
                continue
            content = path.read_bytes()
            files[path] = corrupt(content, cell.way, len(content) * (2 * turn + 1) // 6, foreign)
            assert files[path] != content, f"{cell} does not change {path}"
            path.write_bytes(files[path])
    intact = set()
    for directory, batches in logs.items():
        remaining = b"".join(path.read_bytes() for path in directory.glob("*.log"))
        intact |= {base for base, batch in batches.items() if batch in remaining}
    # No other file proves which topic a log belongs to. Each node's snapshot and vote are its own.
    is_unique = cell.place == "all" and cell.kind in ("partition.metadata", "metadata-snapshot", "quorum-state")
    return Damage(files, not is_unique and intact >= set.intersection(*map(set, logs.values())))


def corrupt(content, way, position, foreign):
    """Returns `content` with damage at `position`. A misdirected write brings a block of `foreign`."""
    if way == "truncated":
        return content[:position]
    if way == "flipped":
        return content[:position] + bytes([content[position] ^ 0x04]) + content[position + 1 :]
    start = position - position % BLOCK_BYTES
    size = min(BLOCK_BYTES, len(content) - start)
    source = start % (len(foreign) - BLOCK_BYTES)
    block = bytes(size) if way == "zeroed" else foreign[source : source + size]
    return content[:start] + block + content[start + size :]
