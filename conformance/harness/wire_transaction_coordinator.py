"""Raw request cases for the transaction coordinator's state machine."""

import itertools

from .wire import fetch_body
from .wire_groups import topic_of
from .wire_transactions import (
    ABSENT_PRODUCER_ID,
    END_TXN_V2,
    TRANSACTION_KEY_TYPE,
    Producer,
    call,
    producer_in,
    send,
    set_up,
    trace,
)

# A transaction stays in each of these states until the next request. PrepareCommit and PrepareAbort are not listed,
# because a client cannot hold a transaction in them.
STATES = ("Empty", "Ongoing", "CompleteCommit", "CompleteAbort")
# The commits whose responses have changed since Kafka 4.4.0: those of an empty or an already aborted transaction.
FIXED_COMMITS = {
    ("Empty", "current epoch"),
    ("CompleteCommit", "current epoch"),
    ("CompleteAbort", "current epoch"),
    ("CompleteAbort", "stale epoch"),
}
EPOCH_DELTAS = {"previous": -1, "current": 0, "next": 1}


def find_coordinator(s):
    set_up(s)
    for label, key in (("of a transactional id", "wire.found"), ("of an empty transactional id", "")):
        body = {"key@1-3": key, "keyType": TRANSACTION_KEY_TYPE, "coordinatorKeys@4+": [key]}
        s.request(label, "FIND_COORDINATOR", range(1, 7), body)


def init_producer_id(s):
    set_up(s)
    for v in range(0, 6):

        def init(label, producer, v=v, **extra):
            send(s, label, "INIT_PRODUCER_ID", v, producer.init_body(**extra))
            producer.trace_state(label, v)

        result = call(s, "INIT_PRODUCER_ID", v, {"transactionalId": f"wire.new.{v}", "transactionTimeoutMs": 1000})
        s.producer_names[result["response"]["producerId"]] = "new"
        trace(s, "new transactional id", v, result)
        for state in STATES:
            init(state, producer_in(s, state))
        producer = producer_in(s, "Ongoing")
        for timeout_ms in (-1, 0, 900_001, 900_000):
            init(f"timeout of {timeout_ms} ms", producer, transactionTimeoutMs=timeout_ms)
        if v < 3:
            continue

        # KIP-360: the producer names its current ID and epoch.
        for state, (epoch, delta) in itertools.product(STATES, EPOCH_DELTAS.items()):
            # Not compared: Kafka lets a producer with a wrong epoch abort the open transaction, and Ottla does not.
            # See docs/reference/transactions.md.
            if state == "Ongoing" and delta != 0:
                continue
            producer = producer_in(s, state)
            init(f"{state}, {epoch} epoch", producer, producerId=producer.id, producerEpoch=producer.epoch + delta)
        producer = Producer(s)
        init("wrong producer id", producer, producerId=ABSENT_PRODUCER_ID, producerEpoch=producer.epoch)
        init("producer id without an epoch", producer, producerId=producer.id)
        init("epoch without a producer id", producer, producerEpoch=producer.epoch)
        for label in ("epoch bump", "epoch bump retried"):
            init(label, producer, producerId=producer.id, producerEpoch=producer.epoch)
        body = producer.init_body(transactionalId=f"wire.expired.{v}", producerId=ABSENT_PRODUCER_ID, producerEpoch=7)
        result = call(s, "INIT_PRODUCER_ID", v, body)
        s.producer_names[result["response"]["producerId"]] = "new"
        trace(s, "new transactional id with a producer id and an epoch", v, result)


def add_partitions(s):
    set_up(s, partitions=3)
    for v in range(0, 6):

        def add(label, producer, *body, v=v, **extra):
            send(s, label, "ADD_PARTITIONS_TO_TXN", v, producer.add_body(*body, **extra))

        for state in STATES:
            producer = producer_in(s, state)
            for label, overrides in producer.wrong_identities().items():
                add(f"{state}, {label}", producer, [1], **overrides)
            add(f"{state}, absent topic", producer, topic="wire.absent")
            add(f"{state}, partition 9 of 3", producer, [1, 9])
            producer.trace_state(f"{state}, invalid requests", v)
            add(state, producer, [1])
            producer.trace_state(state, v)
        producer = Producer(s)
        for label, partitions in (("no partitions", []), ("duplicate partition", [0, 0]), ("one more", [0, 2])):
            add(label, producer, partitions)
            producer.trace_state(label, v)


def verify_partitions(s):
    """Sends the requests that only brokers send: VerifyOnly, and several transactions at once (KIP-890)."""
    set_up(s)
    for v in (4, 5):

        def verify(label, producer, *body, v=v, **extra):
            send(s, label, "ADD_PARTITIONS_TO_TXN", v, producer.add_body(*body, verify_only=True, **extra))

        for state in STATES:
            producer = producer_in(s, state)
            for label, overrides in producer.wrong_identities().items():
                verify(f"{state}, {label}", producer, **overrides)
            verify(f"{state}, partitions 0 and 1", producer, [0, 1])
            verify(f"{state}, partition 9 of 2", producer, [0, 9])
            producer.trace_state(state, v)
        added, verified, fenced = (producer_in(s, "Ongoing", name) for name in ("added", "verified", "fenced"))
        bodies = (added.add_body([1]), verified.add_body(verify_only=True), fenced.add_body([1], producerEpoch=0))
        transactions = [body["transactions@4+"][0] for body in bodies]
        send(s, "three transactions", "ADD_PARTITIONS_TO_TXN", v, {"transactions": transactions})
        for producer in (added, verified, fenced):
            producer.trace_state(f"three transactions, {producer.name}", v)


def add_offsets(s):
    set_up(s)
    for v, state in itertools.product(range(0, 5), STATES):
        producer = producer_in(s, state)
        for label, overrides in producer.wrong_identities().items():
            send(s, f"{state}, {label}", "ADD_OFFSETS_TO_TXN", v, producer.identity(groupId="wire.added", **overrides))
        producer.trace_state(f"{state}, invalid requests", v)
        for label, group in (
            (state, "wire.added"),
            (f"{state}, again", "wire.added"),
            (f"{state}, empty group id", ""),
        ):
            send(s, label, "ADD_OFFSETS_TO_TXN", v, producer.identity(groupId=group))
        producer.trace_state(state, v)


def end_txn(s):
    """Sends commit and abort in every state, with the previous, the current and the next epoch."""
    set_up(s)
    for v, state, ending in itertools.product(range(0, 6), STATES, ("commit", "abort")):
        producer = producer_in(s, state, bump_epoch=v >= END_TXN_V2)
        # Only the last request can change the state, so all requests can use the same producer.
        for label, overrides in {**producer.wrong_identities(), "current epoch": {}}.items():
            if (v, ending) == (END_TXN_V2, "commit") and (state, label) in FIXED_COMMITS:
                continue
            if not overrides:
                producer.trace_state(f"{state}, {ending}, other identities", v)
            body = producer.identity(committed=ending == "commit", **overrides)
            send(s, f"{state}, {ending}, {label}", "END_TXN", v, body)
        producer.trace_state(f"{state}, {ending}, current epoch", v)

    for v, state in [(4, "CompleteCommit"), (4, "CompleteAbort"), (5, "CompleteAbort")]:
        producer = producer_in(s, state, bump_epoch=v < END_TXN_V2)
        body = producer.identity(committed=state == "CompleteCommit", producerEpoch=1)
        send(s, f"{state}, retried with the other protocol", "END_TXN", v, body)
        producer.trace_state(f"{state}, retried with the other protocol", v)

    producer = producer_in(s, "CompleteCommit", bump_epoch=True)
    producer.add(0)
    for ending in ("commit", "abort"):
        body = producer.identity(committed=ending == "commit", producerEpoch=producer.epoch - 1)
        send(s, f"{ending} delayed into the next transaction", "END_TXN", END_TXN_V2, body)
    producer.trace_state("delayed into the next transaction", END_TXN_V2)


def timeout(s):
    """Lets transactions time out, and then sends one request from each of their producers."""
    requests = {
        "commit": ("END_TXN", (1, 4), lambda p: p.identity(committed=True)),
        "abort": ("END_TXN", (1, 4, 5), lambda p: p.identity(committed=False)),
        "add a partition": ("ADD_PARTITIONS_TO_TXN", (1, 3), lambda p: p.add_body()),
        "produce": ("PRODUCE", (11, 12), lambda p: p.produce_body()),
        "bump the epoch": ("INIT_PRODUCER_ID", (3, 5), lambda p: p.init_body(**p.identity())),
    }
    set_up(s)
    producers = {
        (label, v): Producer(s, timeout_ms=100) for label, (_, versions, _) in requests.items() for v in versions
    }
    alone = Producer(s, timeout_ms=100)
    alone.add(1)
    for producer in producers.values():
        producer.add(0)
    unfinished = ("Ongoing", "PrepareAbort")
    trace(s, "timed out", 0, alone.describe(unfinished))
    s.request("its marker", "FETCH", [12], fetch_body(s, topic_of(s), partition=1))
    for (label, v), producer in producers.items():
        api, _, body = requests[label]
        producer.describe(unfinished)
        send(s, label, api, v, body(producer))
        producer.trace_state(label, v)


def describe_transactions(s):
    set_up(s)
    ids = [producer_in(s, state, state.lower()).transactional_id for state in STATES]
    producer = Producer(s)
    producer.add(0, 1)
    producer.add_offsets("wire.described")
    for label, transactional_ids in {
        "every state": ids,
        "partitions and offsets": [producer.transactional_id],
        "unknown transactional id": ["wire.absent"],
        "empty transactional id": [""],
        "duplicate transactional id": [ids[0], ids[0]],
        "none": [],
    }.items():
        send(s, label, "DESCRIBE_TRANSACTIONS", 0, {"transactionalIds": transactional_ids})


def list_transactions(s):
    set_up(s)
    ongoing = producer_in(s, "Ongoing", "ongoing")
    empty, *_ = (producer_in(s, state, state.lower()) for state in STATES if state != "Ongoing")

    def list_own(label, min_version=0, **body):
        for v in range(min_version, 3):
            response = call(s, "LIST_TRANSACTIONS", v, body)["response"]
            own = [item for item in response["transactionStates"] if item["transactionalId"].startswith(topic_of(s))]
            trace(s, label, v, {**response, "transactionStates": own})

    list_own("all")
    list_own("two states", stateFilters=["Ongoing", "CompleteAbort"])
    list_own("states that no transaction is in", stateFilters=["PrepareCommit", "PrepareEpochFence", "Dead"])
    list_own("lower case", stateFilters=["ongoing"])
    list_own("a known and an unknown state", stateFilters=["Empty", "Sleeping"])
    list_own("producer ids", producerIdFilters=[ongoing.id, empty.id, ABSENT_PRODUCER_ID])
    list_own("producer id in another state", producerIdFilters=[ongoing.id], stateFilters=["Empty"])
    list_own("ongoing for more than 0 ms", 1, durationFilter=0, stateFilters=["Ongoing"])
    list_own("running for more than an hour", 1, durationFilter=3_600_000)
    for pattern in (r".*\.complete.*", "complete", "", "[", "(?!a).*"):
        list_own(f"pattern '{pattern}'", 2, transactionalIdPattern=pattern)


CASES = {
    "FindCoordinator-transactional": find_coordinator,
    "InitProducerId-transactional": init_producer_id,
    "AddPartitionsToTxn": add_partitions,
    "AddPartitionsToTxn-verify": verify_partitions,
    "AddOffsetsToTxn": add_offsets,
    "EndTxn": end_txn,
    "EndTxn-timeout": timeout,
    "DescribeTransactions": describe_transactions,
    "ListTransactions": list_transactions,
}
