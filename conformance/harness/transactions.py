"""Transaction scenarios that the clients share."""

from . import topics
from .scenarios import CLIENTS, NEWEST, numbered_records, record

COMMITTED, UNCOMMITTED = "read_committed", "read_uncommitted"


class Producer:
    """A transactional producer in the agent. All producers of a case share one transactional ID.

    `group` and `topic` are needed only by a producer that sends offsets.
    """

    def __init__(self, s, name="producer", **group_and_topic):
        self.s, self.name, self.key = s, name, f"{s.topic}.{name}"
        self.call("init_transactions", transactional_id=s.topic, **group_and_topic)

    def call(self, operation, **extra):
        response = self.s.agent.request(op=operation, producer=self.key, **extra)
        self.s.add_trace(f"{self.name}: {operation}", {"ok": "done"} if "ok" in response else response)

    def begin_and_produce(self, records):
        self.call("begin_transaction")
        self.s.produce(records, producer=self.key)


def commit_and_abort(s):
    """Commits a transaction, aborts the next, and leaves the third open ahead of a non-transactional record."""
    s.create(partitions=2)
    producer = Producer(s)
    producer.begin_and_produce([record("committed"), record("committed too"), record("committed", partition=1)])
    producer.call("commit_transaction")
    producer.begin_and_produce([record("aborted"), record("aborted", partition=1)])
    producer.call("abort_transaction")
    producer.begin_and_produce([record("open"), record("open", partition=1)])
    s.produce([record("not transactional")])
    s.consume(8, partitions=(0, 1), isolation=UNCOMMITTED)
    # This read must return nothing: offset 3 holds the aborted record, and the open transaction blocks everything after
    # the abort marker.
    s.consume(1, origin=3, timeout_ms=700, isolation=COMMITTED)
    producer.call("commit_transaction")
    s.consume(6, partitions=(0, 1), isolation=COMMITTED)


def offsets(s):
    """Sends a group's offset in a transaction that commits, and a later offset in one that aborts."""
    s.create()
    source = {"group": s.topic, "topic": f"{s.topic}.input"}
    topics.create(s.broker, source["topic"], 1, {"retention.ms": -1})
    s.produce(numbered_records(10), topic=source["topic"])
    topics.commit(s.broker, source["group"], source["topic"])

    def trace_offset():
        s.trace.append({"committed offset": topics.committed_offset(s.broker, source["group"], source["topic"])})

    producer = Producer(s, **source)
    for offset, ending in ((3, "commit_transaction"), (7, "abort_transaction")):
        producer.begin_and_produce([record(f"result up to {offset}")])
        producer.call("send_offsets", offset=offset, **source)
        trace_offset()
        producer.call(ending)
        topics.await_markers(s.broker, s.topic)
        trace_offset()


def fencing(s):
    """Starts a second producer while the first has an open transaction."""
    s.create()
    first = Producer(s, "first")
    first.begin_and_produce([record("from the first")])
    second = Producer(s, "second")
    first.call("commit_transaction")
    second.begin_and_produce([record("from the second")])
    second.call("commit_transaction")
    s.consume(1, isolation=COMMITTED)


def one_per_process(s):
    """Commits two transactions with kcat, which sends all its input in one transaction and commits it at exit."""
    s.create()
    for first in (0, 2):
        s.produce(numbered_records(2, first=first), transactional_id=s.topic)
    topics.await_markers(s.broker, s.topic)
    for isolation in (COMMITTED, UNCOMMITTED):
        s.consume(4, isolation=isolation)


SCENARIOS = {
    "transactions": commit_and_abort,
    "transaction-offsets": offsets,
    "transaction-fencing": fencing,
    "transaction-commit": one_per_process,
}
# The scenarios of each client.
NAMES = {
    **dict.fromkeys(CLIENTS, ("transactions", "transaction-offsets", "transaction-fencing")),
    **dict.fromkeys(NEWEST, ("transactions",)),
    "kcat": ("transaction-commit",),
}
