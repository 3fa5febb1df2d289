"""Runs the client that writes an application's input and reads its output.

A line with a number N on the client's stdin extends every input stream to N records. Closing stdin starts the final
read, in which new consumers read the output up to its high watermark. The client prints these events:

    produced N                                The first N records of every input stream are acknowledged.
    read PARTITION OFFSET TIMESTAMP VALUE     The consumer that follows the output has read a record.
    stored PARTITION OFFSET TIMESTAMP VALUE   A record from the final read.
    written COUNT                             The number of output records, including the aborted ones.
"""

import subprocess
import threading
import time

from ..agents import java_program
from ..cluster.driver import Violations
from ..cluster.nodes import ClusterFailure
from .output import STREAMS, Output

# Records added to each stream per `Load.check` call, so that a transaction is open most of the time.
RECORDS_PER_CHECK = 10
# The input pauses when it is this many records ahead of the slowest stream's output, so that the application can catch
# up quickly. An application's `backlog` overrides this limit.
MAX_LAG = 200
FINAL_READ_TIMEOUT = 120  # seconds


class Load:
    def __init__(self, application, bootstrap, isolation_level, directory):
        self.application = application
        self.live, self.final = Output("live read", application.expected), Output("final read", application.expected)
        self.is_feeding = True
        self.input_count = self.acked_count = self.written_count = 0
        self.events = directory / "load.events"
        command = [*java_program("conformance.ExactlyOnceLoad", heap="256m"), bootstrap, isolation_level]
        with open(directory / "load.log", "wb") as log:
            self.process = subprocess.Popen(
                command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=log, text=True
            )
        self.reader = threading.Thread(target=self.read_events, daemon=True)
        self.reader.start()

    def read_events(self):
        with open(self.events, "w") as events_file:
            for line in self.process.stdout:
                events_file.write(line)
                match line.rstrip().split(maxsplit=4):
                    case ["produced", count]:
                        self.acked_count = int(count)
                    case ["written", count]:
                        self.written_count = int(count)
                    case ["read" | "stored" as event, partition, offset, timestamp_ms, value]:
                        output = self.live if event == "read" else self.final
                        output.add(int(partition), int(offset), int(timestamp_ms), value)
                    case _:
                        raise ValueError(f"unknown event: {line}")

    def extend_input(self, count):
        """Extends every input stream to `count` records."""
        self.application.extend_input(self.input_count, count)
        print(count, file=self.process.stdin, flush=True)
        self.input_count = count

    def check(self):
        """Raises ClusterFailure if a process has failed or the output is wrong. Otherwise, adds input."""
        if self.process.poll() is not None:
            raise ClusterFailure(f"the load exited with status {self.process.returncode}; see load.log")
        if not self.reader.is_alive():
            raise ClusterFailure(f"cannot parse a load event; see the end of {self.events}")
        if violations := self.violations():
            raise Violations(violations)
        self.application.check()
        if self.is_feeding:
            self.feed()

    def feed(self):
        counts = [len(numbers) for numbers in self.live.numbers.values()]
        steady = min(self.input_count + RECORDS_PER_CHECK, min(counts) + MAX_LAG)
        if (count := max(steady, max(counts) + self.application.backlog)) > self.input_count:
            self.extend_input(count)

    def progress_check(self):
        """Returns a check for `Driver.wait`. It passes once each stream has committed a record newer than this call."""
        start_ms = time.time() * 1000

        def check():
            stalled = [str(stream) for stream in STREAMS if self.live.newest_timestamp_ms[stream] <= start_ms]
            return stalled and f"stream {', '.join(stalled)}: no new output was committed"

        return check

    def catch_up_check(self, counts):
        """Returns a check for `Driver.wait`. It passes once `counts[S]` records of each stream S have been read."""
        return lambda: ", ".join(
            f"stream {stream} has {len(numbers)} of {counts[stream]} records"
            for stream, numbers in self.live.numbers.items()
            if len(numbers) < counts[stream]
        )

    def finish(self, counts):
        """Does the final read and returns all violations. Stream S must have exactly `counts[S]` output records."""
        self.process.stdin.close()
        try:
            status = self.process.wait(FINAL_READ_TIMEOUT)
        except subprocess.TimeoutExpired:
            raise ClusterFailure(
                f"the final read did not reach the high watermark within {FINAL_READ_TIMEOUT} s; "
                "a transaction may be hanging"
            ) from None
        if status:
            raise ClusterFailure(f"the load exited with status {status}; see load.log")
        self.reader.join()
        violations = self.violations() + self.live.compare(counts) + self.final.compare(counts)
        if self.written_count <= sum(counts):
            violations.append("the output has no aborted records, so the run proves nothing")
        return violations

    def violations(self):
        return self.live.violations() + self.final.violations()

    def kill(self):
        self.process.kill()
        self.application.kill()
