"""Defines the records that an application must write, and checks the records that a consumer has read.

The input consists of numbered streams. Stream S holds the values "S 0", "S 1" and so on, with the key "S". Each input
record must yield exactly one output record, whose value starts with the input value.
"""

import collections

STREAMS = range(3)


def copied(stream, number):
    """Returns the output of an application that copies its input."""
    return f"{stream} {number}"


def summed(stream, number):
    """Returns the output of an application that appends the running sum. Wrong state thus yields a wrong output."""
    return f"{stream} {number} {number * (number + 1) // 2}"


class Output:
    """One consumer's view of the output topic. `expected(stream, number)` returns the correct value of a record."""

    def __init__(self, reader, expected):
        self.reader, self.expected = reader, expected
        self.numbers = {stream: set() for stream in STREAMS}
        self.newest_timestamp_ms = dict.fromkeys(STREAMS, 0)
        self.last_number = collections.defaultdict(lambda: -1)  # by (stream, partition)
        self.first_violations = {}  # by (kind, stream), because one error usually affects many records

    def add(self, partition, offset, timestamp_ms, value):
        stream, number = map(int, value.split()[:2])
        location = f"{self.reader}: {value!r} at offset {offset} of partition {partition}"
        if number in self.numbers[stream]:
            self.first_violations.setdefault(("duplicate", stream), f"{location} is a duplicate")
        elif number < self.last_number[stream, partition]:
            self.first_violations.setdefault(("order", stream), f"{location} is out of order")
        if value != (expected := self.expected(stream, number)):
            self.first_violations.setdefault(("value", stream), f"{location} should be {expected!r}")
        self.numbers[stream].add(number)
        self.last_number[stream, partition] = number
        self.newest_timestamp_ms[stream] = max(self.newest_timestamp_ms[stream], timestamp_ms)

    def violations(self):
        return list(self.first_violations.values())

    def compare(self, counts):
        """Returns a message for each stream S whose records differ from the first `counts[S]` of the input."""
        differences = []
        for stream in STREAMS:
            expected = set(range(counts[stream]))
            for kind, numbers in [
                ("missing", expected - self.numbers[stream]),
                ("unexpected", self.numbers[stream] - expected),
            ]:
                if numbers:
                    differences.append(
                        f"{self.reader}: stream {stream} should have {counts[stream]} records, "
                        f"but {len(numbers)} are {kind}, starting with number {min(numbers)}"
                    )
        return differences
