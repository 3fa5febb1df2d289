"""Runs the load clients. Each produces records, consumes them in shared consumer groups, and reports events.

All clients write to one pipe, with one write per line, so the lines are totally ordered. A client prints each line
after the event that it reports, except for `fetching`.

    acked PARTITION OFFSET RECORD SENT    The record was acknowledged. OFFSET can be -1 for a duplicate.
                                          SENT is the time of the send call, in ms since the Unix epoch.
    failed PARTITION RECORD ERROR         The producer gave up on the record.
    assigned GROUP MEMBER PARTITION       The member will resume at the group's committed offset.
    read GROUP MEMBER PARTITION OFFSET RECORD
                                          The member consumed the record.
    committed GROUP PARTITION OFFSET      The commit was acknowledged.
    fetching GROUP                        The client is about to fetch the group's committed offsets.
    fetched GROUP PARTITION OFFSET        One result of that fetch.
    processed PARTITION OFFSET RECORD     A member of the share group is about to accept the record.
    accepted PARTITION OFFSET             The broker has confirmed the acceptance.
    produced                              The client's producers have finished.
    stored PARTITION OFFSET RECORD        A record from the final read of the whole log, in offset order.
    note TEXT                             Free text for debugging.

If its JSON argument sets `churn`, the franz-go client also prints these events:

    transaction NUMBER OUTCOME    A transaction that wrote its number to every partition has ended. OUTCOME is
                                  `committed`, `aborted`, or `unknown` if the commit failed.
    visible NUMBER PARTITION      A read_committed consumer has read that number.
    temporary                     A topic was created, written, consumed by a new group, and deleted.

The first line on a client's stdin stops its producers, and the second line stops its consumers. The client whose JSON
argument sets `watches` then does the final read.
"""

import json
import os
import subprocess
import threading
import time

from .. import install
from ..agents import java_program
from ..paths import WORK_DIR
from .history import History
from .nodes import ClusterFailure

TOPICS = {"plain": 3, "compacted": 3, "flushed": 3}
COMPACTED_TOPICS = {"compacted"}
# One group for each group protocol.
GROUPS = {"classic-group": "classic", "consumer-group": "consumer"}
CLIENTS = ["java", "confluent-kafka", "franz-go"]
# A producer repeatedly sends up to `burst` records per partition, and then waits for `pause_ms` milliseconds.
# `timeout_ms` is the request timeout.
TIMING = {"pause_ms": 200, "burst": 8, "timeout_ms": 5000, "delivery_timeout_ms": 60_000}
# For clusters with short failover timeouts.
FAST_TIMING = {"pause_ms": 50, "burst": 2, "timeout_ms": 1000, "delivery_timeout_ms": 10_000}


def command(client, bootstrap, plan):
    arguments = [bootstrap, json.dumps(plan)]
    if client == "java":
        return [*java_program("conformance.Load", heap="256m"), *arguments]
    if client == "franz-go":
        return [WORK_DIR / "go" / "load", *arguments]
    return [WORK_DIR / "python" / "bin" / "python", install.CLIENTS / "python" / "confluent_load.py", *arguments]


class Load:
    """Each client runs one producer and one member per group. If there is only one client, it runs two of each.

    `overrides` replaces or adds fields of the clients' JSON argument.
    """

    def __init__(self, clients, cluster, acks, directory, history=None, overrides=()):
        self.history, self.overrides = history or History(COMPACTED_TOPICS), dict(overrides)
        self.events = directory / "load.events"
        self.clients, self.cluster, self.acks, self.dir = clients, cluster, acks, directory
        self.start("")

    def restart(self):
        """After `finish`, starts new clients that use the cluster's current address and continue the same history."""
        self.history.stored.clear()
        self.history.counts["produced"] = 0
        self.start("-restarted")

    def start(self, name_suffix):
        clients, cluster = self.clients, self.cluster
        timing = FAST_TIMING if cluster.uses_short_timeouts else TIMING
        lines, out = os.pipe()
        self.processes = {}
        for client in clients:
            plan = {
                "name": client + name_suffix,
                "topics": TOPICS,
                "groups": GROUPS,
                "count": 2 if len(clients) == 1 else 1,
                "watches": client == clients[0],
                "acks": self.acks,
                "keys": 50,
                **timing,
                **self.overrides,
            }
            with open(self.dir / f"load-{client}.log", "ab") as log:
                self.processes[client] = subprocess.Popen(
                    command(client, cluster.bootstrap, plan),
                    stdin=subprocess.PIPE,
                    stdout=out,
                    stderr=log,
                    text=True,
                    env=os.environ | cluster.load_environment(client),
                )
        os.close(out)
        self.reader = threading.Thread(target=self.read_events, args=[lines], daemon=True)
        self.reader.start()

    def read_events(self, lines):
        start_time = time.monotonic()
        with open(lines) as lines, open(self.events, "a") as events_file:
            for line in lines:
                events_file.write(f"{time.monotonic() - start_time:8.3f} {line}")
                self.history.handle(line)

    def advance(self):
        """Advances the clients to their next phase."""
        for process in self.processes.values():
            process.stdin.write("\n")
            process.stdin.flush()

    def producers_done(self):
        """Returns whether every record has been acknowledged or has failed."""
        return self.history.counts["produced"] == len(self.processes)

    def progress_check(self):
        """Returns a check for `Driver.wait`. It passes once each partition has acked a record sent after this call."""
        start_time = time.time() * 1000
        topics = self.overrides.get("topics", TOPICS)
        partitions = [f"{topic}-{i}" for topic, count in topics.items() for i in range(count)]

        def check():
            stalled = [partition for partition in partitions if self.history.last_acked_send_ms[partition] < start_time]
            return stalled and f"{', '.join(stalled)}: no new record was acknowledged"

        return check

    def check(self):
        for client, process in self.processes.items():
            if process.poll() is not None:
                raise ClusterFailure(
                    f"the {client} load exited with status {process.returncode}; see load-{client}.log"
                )
        if not self.reader.is_alive():
            raise ClusterFailure(f"cannot parse a load event; see the end of {self.events}")

    def violations(self):
        return self.history.violations()

    def finish(self, timeout=300):
        """Stops the consumers and waits for the final read."""
        self.advance()
        for client, process in self.processes.items():
            try:
                status = process.wait(timeout)
            except subprocess.TimeoutExpired:
                raise ClusterFailure(f"the {client} load did not exit within {timeout} s") from None
            if status:
                raise ClusterFailure(f"the {client} load exited with status {status}; see load-{client}.log")
        self.reader.join()

    def kill(self):
        for process in self.processes.values():
            process.kill()
