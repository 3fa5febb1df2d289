"""A transactional producer that sends raw requests, and other helpers for the `wire_transaction_*` cases."""

import json

from . import wire_groups
from .paths import HarnessError
from .tools import NOT_ENOUGH_REPLICAS
from .wire import batch, produce_body
from .wire_groups import NOT_READY, topic_of, wait_for

CONCURRENT_TRANSACTIONS = 51
# Errors that depend on timing. Produce returns NOT_ENOUGH_REPLICAS if the coordinator is not ready.
TRANSIENT_ERRORS = {*NOT_READY, NOT_ENOUGH_REPLICAS, CONCURRENT_TRANSACTIONS}
TRANSACTION_KEY_TYPE = 1
TIMEOUT_MS = 600_000  # no transaction times out during its case
ABSENT_PRODUCER_ID = 1 << 40
# Keeps each log in one segment, so that one fetch can return the whole log. A fetch stops at the end of a segment. With
# the default `segment.ms`, a marker would roll the segment, because the records have old timestamps and the marker has
# a current timestamp.
ONE_SEGMENT = {"segment_ms": 1 << 60}
# The first version of each API that selects `transaction.version=2` (KIP-890). Lower versions select the original
# protocol.
PRODUCE_V2, END_TXN_V2, TXN_OFFSET_COMMIT_V2 = 12, 5, 5


def set_up(s, partitions=2):
    """Creates the case's topic, and waits until the group and transaction coordinators are ready."""
    wire_groups.set_up(s, partitions, **ONE_SEGMENT)
    await_coordinator(s)


def await_coordinator(s):
    call(s, "FIND_COORDINATOR", 4, {"keyType": TRANSACTION_KEY_TYPE, "coordinatorKeys": list("0123")})
    call(s, "LIST_TRANSACTIONS", 0, {})


def error_codes(value):
    """Returns the error codes at all levels of a response."""
    if isinstance(value, dict):
        own = {value[key] for key in ("errorCode", "partitionErrorCode") if key in value}
        return own | error_codes(list(value.values()))
    return set().union(*map(error_codes, value)) if isinstance(value, list) else set()


def sort_lists(value):
    """Sorts the lists at all levels of a response. Apache Kafka builds most of them from hash maps."""
    if isinstance(value, dict):
        return {key: sort_lists(item) for key, item in value.items()}
    if isinstance(value, list):
        return sorted(map(sort_lists, value), key=lambda item: json.dumps(item, sort_keys=True))
    return value


def call(s, api, version, body):
    """Repeats a request until its result has no transient error, and returns that result."""
    result = None

    def is_final():
        nonlocal result
        result = s.raw(api, version, body)
        return not error_codes(result) & TRANSIENT_ERRORS

    try:
        wait_for(f"a response to {api} v{version} without a transient error", is_final)
    except HarnessError as error:
        raise HarnessError(f"{error}; the last was {result}") from None
    return result


def trace(s, label, version, result):
    s.add_trace(label, version, sort_lists(s.normalize(result)))


def send(s, label, api, version, body):
    """Like `call`, and traces the result."""
    trace(s, label, version, call(s, api, version, body))


class Producer:
    """Tracks the producer ID and epoch of a new transactional ID. The epoch starts at 1, so that 0 is stale.

    The `*_body` methods build requests, in which `overrides` replace the fields of `identity`. The methods that send
    requests fail the case on an error. Only `trace_state` adds to the trace.
    """

    def __init__(self, s, name="producer", topic=None, timeout_ms=TIMEOUT_MS):
        self.s, self.name, self.topic, self.timeout_ms = s, name, topic or topic_of(s), timeout_ms
        # The trailing number makes the ID unique. `Session.normalize` masks that number in traces.
        self.transactional_id = f"{self.topic}.{name}.{len(s.producer_names)}"
        self.init()
        self.init()

    def identity(self, **overrides):
        own = {"transactionalId": self.transactional_id, "producerId": self.id, "producerEpoch": self.epoch}
        return {**own, **overrides}

    def wrong_identities(self):
        """Returns {label: overrides}. Each set of overrides replaces one part of the producer's identity."""
        return {
            "empty transactional id": {"transactionalId": ""},
            "unknown transactional id": {"transactionalId": "wire.absent"},
            "wrong producer id": {"producerId": ABSENT_PRODUCER_ID},
            "stale epoch": {"producerEpoch": self.epoch - 1},
            "future epoch": {"producerEpoch": self.epoch + 1},
        }

    def init_body(self, **extra):
        return {"transactionalId": self.transactional_id, "transactionTimeoutMs": self.timeout_ms, **extra}

    def add_body(self, partitions=(0,), topic=None, verify_only=False, **overrides):
        """Returns an AddPartitionsToTxn body, with the fields for both the clients' and the brokers' (v4+) format."""
        topics = [{"name": topic or self.topic, "partitions": list(partitions)}]
        fields = {**self.identity(**overrides), "topics": topics}
        old = {f"v3AndBelow{key[0].upper()}{key[1:]}@0-3": value for key, value in fields.items()}
        return {**old, "transactions@4+": [{**fields, "verifyOnly": verify_only}]}

    def produce_body(self, partition=0, sequence=0, count=2, batch_fields=None, **overrides):
        identity = self.identity(**overrides)
        records = batch(count, identity["producerId"], identity["producerEpoch"], sequence, transactional=True)
        body = produce_body(self.s, self.topic, [{**records, **(batch_fields or {})}], partition=partition)
        return {**body, "transactionalId": identity["transactionalId"]}

    def marker(self, topics, committed=False, coordinator_epoch=0, transaction_version=1, **overrides):
        """Returns an entry of WriteTxnMarkers. `topics` maps names to partitions."""
        return {
            "producerId": self.id,
            "producerEpoch": self.epoch,
            "transactionResult": committed,
            "topics": [{"name": name, "partitionIndexes": partitions} for name, partitions in topics.items()],
            "coordinatorEpoch": coordinator_epoch,
            "transactionVersion@2+": transaction_version,
            **overrides,
        }

    def require(self, api, version, body):
        """Sends a request that must succeed, and returns the response."""
        result = call(self.s, api, version, body)
        if "response" not in result or error_codes(result) != {0}:
            raise HarnessError(f"{api} v{version} for {self.transactional_id} failed: {result}")
        return result["response"]

    def init(self):
        response = self.require("INIT_PRODUCER_ID", 5, self.init_body())
        self.id, self.epoch = response["producerId"], response["producerEpoch"]
        self.s.producer_names[self.id] = self.name

    def add(self, *partitions):
        self.require("ADD_PARTITIONS_TO_TXN", 3, self.add_body(partitions))

    def add_offsets(self, group):
        self.require("ADD_OFFSETS_TO_TXN", 4, self.identity(groupId=group))

    def produce(self, partition=0, sequence=0, count=2):
        self.add(partition)
        self.require("PRODUCE", PRODUCE_V2 - 1, self.produce_body(partition, sequence, count))

    def end(self, committed, bump_epoch=False):
        """Ends the transaction and waits for its markers. `bump_epoch` selects `transaction.version=2`."""
        response = self.require("END_TXN", END_TXN_V2 if bump_epoch else 4, self.identity(committed=committed))
        if bump_epoch:
            self.epoch = response["producerEpoch"]
        self.describe()

    def describe(self, transient=("PrepareCommit", "PrepareAbort")):
        """Waits until the state is not in `transient`, and returns the entry from DescribeTransactions."""
        entry = None

        def is_final():
            nonlocal entry
            response = self.require("DESCRIBE_TRANSACTIONS", 0, {"transactionalIds": [self.transactional_id]})
            (entry,) = response["transactionStates"]
            return entry["transactionState"] not in transient

        wait_for(f"{self.transactional_id} to leave the states {transient}", is_final)
        return entry

    def trace_state(self, label, version):
        """Traces the coordinator's state under the `label` and `version` of the preceding requests."""
        trace(self.s, f"after: {label}", version, self.describe())


def producer_in(s, state, name="producer", bump_epoch=False):
    """Returns a new producer whose transaction is in `state`: Empty, Ongoing, CompleteCommit or CompleteAbort."""
    producer = Producer(s, name)
    if state != "Empty":
        producer.add(0)
    if state.startswith("Complete"):
        producer.end(state == "CompleteCommit", bump_epoch)
    return producer
