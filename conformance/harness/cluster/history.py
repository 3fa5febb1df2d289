"""Finds consistency violations in the events that the load clients report. See load.py for the event format."""

import threading
from collections import Counter, defaultdict


class History:
    """Tracks acks, reads and commits as their events arrive.

    Partitions are named TOPIC-NUMBER. Records are named PRODUCER.SEQUENCE.KEY, and each producer's sequence starts at 1
    in each partition.
    """

    def __init__(self, compacted):
        self.lock = threading.Lock()
        self.compacted = compacted  # topics that need to retain only the last record of each key
        self.found_violations = defaultdict(list)  # (partition, kind) -> messages
        self.counts = Counter()
        self.acked = defaultdict(set)  # partition -> acknowledged records
        self.failed = set()  # (partition, producer, sequence) of the records that a producer has given up on
        self.last_acked_send_ms = Counter()  # partition -> latest send time of an acknowledged record
        self.observed = defaultdict(dict)  # partition -> offset -> record, from acks and reads
        self.stored = defaultdict(list)  # partition -> [(offset, record)], from the final read
        self.next_offset = {}  # (member, partition) -> next offset to consume
        self.consumed_to = Counter()  # (group, partition) -> end of the consumed range, exclusive
        self.committed = Counter()  # (group, partition) -> highest committed offset
        self.committed_before_fetch = {}  # group -> committed offsets when the last OffsetFetch was sent
        self.processed = defaultdict(set)  # partition -> offsets that the share group has processed
        self.accepted = defaultdict(set)  # partition -> offsets whose acceptance was confirmed
        self.has_stale_node = False  # true while a node may be serving stale state

    def handle(self, line):
        event, *fields = line.split()
        with self.lock:
            self.counts[event] += 1
            getattr(self, f"on_{event}")(*fields)

    def add_violation(self, kind, partition, text):
        self.found_violations[partition, kind].append(text)

    def violations(self):
        """Returns the first violation of each kind in each partition, with the number of similar violations."""
        with self.lock:

            def suffix(messages):
                return f" (and {len(messages) - 1} more like it)" if len(messages) > 1 else ""

            return [
                f"{partition}: {messages[0]}{suffix(messages)}"
                for (partition, _), messages in sorted(self.found_violations.items())
            ]

    def has_gaps(self, partition):
        return partition.rsplit("-", 1)[0] in self.compacted

    def observe(self, partition, offset, record):
        previous, self.observed[partition][offset] = self.observed[partition].get(offset, record), record
        if previous != record:
            self.add_violation("changed", partition, f"offset {offset} held record {previous}, and then {record}")

    def on_acked(self, partition, offset, record, sent):
        self.acked[partition].add(record)
        self.last_acked_send_ms[partition] = max(self.last_acked_send_ms[partition], int(sent))
        if int(offset) >= 0:  # the ack for a duplicate may have no offset
            self.observe(partition, int(offset), record)

    def on_failed(self, partition, record, error):
        """A failed record may or may not be in the log."""
        producer, number, _ = record.split(".")
        self.failed.add((partition, producer, int(number)))

    def on_note(self, *words):
        """Notes are free text for a person who reads the events file, so there is nothing to check."""

    def on_produced(self):
        """Only the count of these events is used."""

    def on_assigned(self, group, member, partition):
        self.next_offset.pop((member, partition), None)

    def on_read(self, group, member, partition, offset, record):
        offset = int(offset)
        self.observe(partition, offset, record)
        expected, committed, consumed_to = (
            self.next_offset.get((member, partition)),
            self.committed[group, partition],
            self.consumed_to[group, partition],
        )
        if expected is None and offset < committed:
            self.add_violation(
                "lost commit",
                partition,
                f"{member} started at offset {offset}, but group {group} had committed {committed}",
            )
        if expected is not None and offset < expected:
            self.add_violation("read twice", partition, f"{member} reads offset {offset} again, after {expected - 1}")
        position = consumed_to if expected is None else expected
        if offset > position and not self.has_gaps(partition):
            self.add_violation("skipped", partition, f"{member} of group {group} skipped from {position} to {offset}")
        self.next_offset[member, partition] = offset + 1
        self.consumed_to[group, partition] = max(consumed_to, offset + 1)

    def on_processed(self, partition, offset, record):
        self.observe(partition, int(offset), record)
        self.processed[partition].add(int(offset))

    def on_accepted(self, partition, offset):
        if offset in self.accepted[partition]:
            self.add_violation("accepted twice", partition, f"the share group accepted offset {offset} twice")
        self.accepted[partition].add(offset)

    def unprocessed(self):
        """Returns the partitions in which the share group has not processed every record that must still exist."""
        with self.lock:
            return [
                f"the share group in {partition}"
                for partition, seen in self.observed.items()
                if ({max(seen)} if self.has_gaps(partition) else seen.keys()) - self.processed[partition]
            ]

    def on_committed(self, group, partition, offset):
        self.update_committed(group, partition, int(offset), self.committed[group, partition])

    def on_fetching(self, group):
        self.committed_before_fetch[group] = {} if self.has_stale_node else dict(self.committed)

    def on_fetched(self, group, partition, offset):
        """Checks that a fetched offset has not moved backwards.

        A stale coordinator may return old offsets, as in Apache Kafka. Members are not affected, because they can only
        join through the current coordinator.
        """
        self.update_committed(
            group,
            partition,
            int(offset),
            0 if self.has_stale_node else self.committed_before_fetch[group].get((group, partition), 0),
        )

    def update_committed(self, group, partition, offset, before):
        if offset < before:
            self.add_violation(
                "lost commit", partition, f"the committed offset of group {group} went back from {before} to {offset}"
            )
        self.committed[group, partition] = max(offset, self.committed[group, partition])

    def on_stored(self, partition, offset, record):
        self.stored[partition].append((int(offset), record))

    def lagging_groups(self, groups):
        """Returns the groups and partitions whose committed offset is behind the last observed record."""
        with self.lock:
            ends = {partition: max(seen) + 1 for partition, seen in self.observed.items()}
            return [
                f"{group} in {partition}"
                for group in groups
                for partition, end in ends.items()
                if self.committed[group, partition] < end
            ]

    def check(self):
        """Compares the final log contents with the acks and reads. Call this after all producers have stopped."""
        for partition in sorted({*self.acked, *self.stored}):
            rows = self.stored[partition]
            self.check_order(partition, rows)
            for offset, record in rows:
                self.observe(partition, offset, record)
            observed, stored = self.observed[partition], {record for _, record in rows}
            required = self.acked[partition] | set(observed.values())
            if self.has_gaps(partition):
                required = set({record.split(".")[2]: record for _, record in sorted(observed.items())}.values())
            if lost := required - stored:
                self.add_violation(
                    "lost", partition, f"{len(lost)} of {len(required)} records are lost, for example {min(lost)}"
                )

    def check_order(self, partition, rows):
        """Checks that each producer's records appear once and in the order in which they were sent.

        When the Java producer gives up on a batch, it bumps its epoch and sends the following batches again with new
        sequence numbers. No broker can recognize those as retries, so its records may start over at exactly that point.
        """
        last, before = {}, -1
        for offset, record in rows:
            producer, number, _ = record.split(".")
            may_start_over = producer.startswith("java") and (partition, producer, int(number) - 1) in self.failed
            if int(number) <= last.get(producer, 0) and not may_start_over:
                self.add_violation(
                    "order",
                    partition,
                    f"record {record} at offset {offset} follows sequence {last[producer]} of its producer",
                )
            if offset != before + 1 and not self.has_gaps(partition):
                self.add_violation("gap", partition, f"offset {offset} follows {before}")
            last[producer], before = int(number), offset


class ChurnHistory(History):
    """Also checks that transactions are atomic, and that the committed ones are read exactly once."""

    def __init__(self, compacted, churn):
        super().__init__(compacted)
        self.churn = churn
        self.outcomes = {}  # transaction -> outcome
        self.visible = defaultdict(list)  # transaction -> the partitions in which it was read
        self.last_committed = None

    def on_transaction(self, number, outcome):
        self.outcomes[number] = outcome
        self.counts[f"{outcome} transactions"] += 1
        if outcome == "committed":
            self.last_committed = number

    def on_visible(self, number, partition):
        self.visible[number].append(int(partition))

    def on_temporary(self):
        """Only the count of these events is used."""

    def lagging_groups(self, groups):
        is_behind = len(self.visible.get(self.last_committed, [])) < self.churn["partitions"]
        return super().lagging_groups(groups) + ["the transactions' reader"] * is_behind

    def check(self):
        super().check()
        everywhere = list(range(self.churn["partitions"]))
        allowed = {"committed": [everywhere], "aborted": [[]], "unknown": [everywhere, []]}
        for number, outcome in self.outcomes.items():
            # The reader stops after the last transaction that is known to have committed, so it may have read only part
            # of a later transaction whose outcome is unknown.
            is_cut_off = outcome == "unknown" and int(number) > int(self.last_committed)
            if (partitions := sorted(self.visible[number])) not in allowed[outcome] and not is_cut_off:
                text = f"transaction {number} ({outcome}) was read in partitions {partitions}"
                self.add_violation(outcome, self.churn["topic"], text)
