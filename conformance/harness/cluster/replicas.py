"""Compares the log files of a partition's replicas after shutdown. See docs/format/record-batch.md for the layout."""

import itertools
import struct

HEADER = struct.Struct(">qiibIhiqqqhii")  # from the base offset through the record count
RECORD_COUNT_FIELD = 12  # index into HEADER


def batches(directory):
    """Yields (base offset, bytes) for every batch. Segment boundaries are ignored, because replicas roll separately."""
    for segment in sorted(directory.glob("*.log")):
        data, position = segment.read_bytes(), 0
        while data[position : position + HEADER.size].strip(b"\0"):  # zeros are preallocated space
            end = position + 12 + int.from_bytes(data[position + 8 : position + 12], "big")
            yield int.from_bytes(data[position : position + 8], "big"), data[position:end]
            position = end


def has_whole_batch(directory, base_offset):
    """Returns whether the segments have a batch up to its last byte. The node may still be writing it."""
    data = dict(batches(directory)).get(base_offset, b"")
    return len(data) >= HEADER.size and len(data) == 12 + HEADER.unpack_from(data)[1]


def varint(data, position):
    value = shift = 0
    while True:
        byte = data[position]
        value |= (byte & 0x7F) << shift
        position, shift = position + 1, shift + 7
        if byte < 0x80:
            return (value >> 1) ^ -(value & 1), position


def records(directory):
    """Returns {offset: (key, encoded value and headers)} for an uncompressed log."""
    result = {}
    for base, data in batches(directory):
        header, position = HEADER.unpack_from(data), HEADER.size
        assert header[5] & 7 == 0, f"{directory}: the batch at offset {base} is compressed"
        for _ in range(header[RECORD_COUNT_FIELD]):
            length, start = varint(data, position)
            position = start + length
            _, cursor = varint(data, start + 1)  # skip the attributes and the timestamp delta
            offset, cursor = varint(data, cursor)
            key, cursor = varint(data, cursor)
            result[base + offset] = data[cursor : cursor + key], data[cursor + key : position]
    return result


def compare(partition, brokers):
    """Compares the replicas' batches byte for byte, and returns a message for each replica that differs."""
    first, *others = brokers
    differences = []
    for other in others:
        pairs = itertools.zip_longest(
            batches(first.data / partition), batches(other.data / partition), fillvalue=(None, b"")
        )
        mismatch = next((pair for pair in pairs if pair[0] != pair[1]), None)
        if mismatch:
            (_, ours), (_, theirs) = mismatch
            position = next(
                (i for i, (a, b) in enumerate(zip(ours, theirs, strict=False)) if a != b), min(len(ours), len(theirs))
            )
            differences.append(
                f"{partition}: {first} has {describe_batch(*mismatch[0])}, "
                f"but {other} has {describe_batch(*mismatch[1])}; the first difference is at byte {position}"
            )
    return differences


def end_offset(directory):
    """Returns the log end offset."""
    return max((base + HEADER.unpack_from(data)[6] + 1 for base, data in batches(directory)), default=0)


def describe_batch(base, data):
    if base is None:
        return "no further batch"
    if len(data) < HEADER.size:
        return f"a truncated batch of {len(data)} bytes"
    _, _, epoch, _, _, _, last, *_ = HEADER.unpack_from(data)
    return f"offsets {base} to {base + last} of leader epoch {epoch} in {len(data)} bytes"


def compare_compacted(partition, brokers):
    """Compares replicas that were compacted independently.

    The last record of each key must match, and so must every record that both replicas still have.
    """
    first, *others = brokers
    ours, differences = records(first.data / partition), []
    for other in others:
        theirs = records(other.data / partition)
        newest = [{key: offset for offset, (key, _) in sorted(log.items())} for log in (ours, theirs)]
        keys = [key for key in {**newest[0], **newest[1]} if newest[0].get(key) != newest[1].get(key)]
        if keys:
            offsets = [log.get(keys[0]) for log in newest]
            differences.append(
                f"{partition}: the last record of key {keys[0]!r} is at offset {offsets[0]} on {first}, "
                f"but at {offsets[1]} on {other}"
            )
        offsets = [offset for offset in ours.keys() & theirs.keys() if ours[offset] != theirs[offset]]
        if offsets:
            differences.append(f"{partition}: {first} and {other} differ at offset {min(offsets)}")
    return differences
