"""Raw request cases for offsets that are committed in a transaction."""

from .wire import ABSENT_ID
from .wire_consumer_protocol import Member
from .wire_groups import commit_body, join_alone, offset_fetch_body, topic_of, wait_for
from .wire_transactions import TXN_OFFSET_COMMIT_V2, Producer, call, send, set_up, sort_lists, trace


def txn_commit_body(producer, group, offset=5, partitions=(0,), topic=None, metadata="m", **overrides):
    s = producer.s
    rows = [
        {"partitionIndex": item, "committedOffset": offset, "committedLeaderEpoch@2+": 3, "committedMetadata": metadata}
        for item in partitions
    ]
    topic_id = ABSENT_ID if topic else s.id_of(topic_of(s))
    topics = [{"name@0-5": topic or topic_of(s), "topicId@6+": topic_id, "partitions": rows}]
    return producer.identity(**{"groupId": group, "topics": topics, **overrides})


def stable_fetch_body(s, group, *topics):
    return {**offset_fetch_body(s, group, *topics), "requireStable": True}


def txn_offset_commit(s):
    set_up(s)
    for v in range(0, 7):
        group, producer, bump_epoch = f"wire.txn.offsets.{v}", Producer(s), v >= TXN_OFFSET_COMMIT_V2

        def commit(label, *body, v=v, group=group, producer=producer, **extra):
            send(s, label, "TXN_OFFSET_COMMIT", v, txn_commit_body(producer, group, *body, **extra))

        def check(label, v=v, group=group):
            trace(s, f"after: {label}", v, call(s, "OFFSET_FETCH", 9, stable_fetch_body(s, group)))

        for label, overrides in producer.wrong_identities().items():
            commit(label, **overrides)
        check("invalid requests")
        commit("without AddOffsetsToTxn", 1)
        check("without AddOffsetsToTxn")

        producer.add_offsets(group)
        commit("pending", 2)
        commit("partition 9 of 2", 3, [0, 9])
        commit("absent topic", 4, topic="wire.absent")
        commit("metadata of 4,097 characters", 5, metadata="m" * 4097)
        commit("no topics", topics=[])
        commit("open, stale epoch", 6, producerEpoch=producer.epoch - 1)
        commit("open, future epoch", 7, producerEpoch=producer.epoch + 1)
        check("pending")
        epoch = producer.epoch
        producer.end(True, bump_epoch)
        commit("delayed past the commit", 8, producerEpoch=epoch)
        check("the commit")

        producer.add_offsets(group)
        commit("to be aborted", 9, [0, 1])
        producer.end(False, bump_epoch)
        check("the abort")

        producer.add_offsets(group)
        commit("to be fenced", 10)
        epoch = producer.epoch
        producer.init()
        commit("fenced by a new producer", 11, producerEpoch=epoch)
        check("fencing")


def txn_offset_commit_members(s):
    """Checks how TxnOffsetCommit fences group members (KIP-447), under both the classic and the consumer protocol."""
    set_up(s)
    producer = Producer(s)

    def commit(label, group, generation=-1, member="", instance=None):
        producer.add_offsets(group)
        fields = {"generationIdOrMemberEpoch": generation, "memberId": member, "groupInstanceId": instance}
        for v in range(0 if (generation, member, instance) == (-1, "", None) else 3, 7):
            send(s, label, "TXN_OFFSET_COMMIT", v, txn_commit_body(producer, group, **fields))

    classic = join_alone(s, "wire.txn.classic")
    consumer = Member(s, "wire.txn.consumer", "a")
    wait_for("an assignment", lambda: consumer.heartbeat() == [0, 1])
    for kind, (member, generation) in {"consumer": (consumer.name, consumer.epoch), "classic": classic}.items():
        group = f"wire.txn.{kind}"
        commit(f"{kind}, by a member", group, generation, member)
        commit(f"{kind}, previous generation", group, generation - 1, member)
        commit(f"{kind}, next generation", group, generation + 1, member)
        commit(f"{kind}, member without a generation", group, member=member)
        commit(f"{kind}, unknown member", group, generation, "nobody")
        commit(f"{kind}, without a member", group)
    member, generation = join_alone(s, "wire.txn.joining", "joining", stable=False)
    commit("before the sync", "wire.txn.joining", generation, member)
    member, generation = join_alone(s, "wire.txn.static", "static", instance="first")
    commit("static member", "wire.txn.static", generation, member, "first")
    commit("fenced static member", "wire.txn.static", generation, "replaced", "first")
    commit("with a generation, to an unknown group", "wire.absent", 3, "somebody")


def offset_fetch(s):
    set_up(s, partitions=3)
    group, producer = "wire.txn.fetched", Producer(s)

    def commit_plain(offset, partition):
        producer.require("OFFSET_COMMIT", 9, commit_body(s, group, offset, partition=partition))

    def commit_pending(offset, *partitions):
        producer.add_offsets(group)
        producer.require("TXN_OFFSET_COMMIT", 4, txn_commit_body(producer, group, offset, partitions))

    def fetch(label):
        s.request(label, "OFFSET_FETCH", range(1, 11), offset_fetch_body(s, group))
        s.request(f"{label}, stable", "OFFSET_FETCH", range(7, 11), stable_fetch_body(s, group))
        body = stable_fetch_body(s, group, None)
        s.request(f"{label}, stable, all topics", "OFFSET_FETCH", range(7, 11), body, extract=sort_lists)

    commit_plain(1, [0, 2])
    commit_pending(2, 0, 1)
    fetch("pending")
    commit_plain(3, 0)
    fetch("pending, and a later plain commit")
    producer.end(committed=True)
    fetch("committed")
    commit_pending(4, 0)
    producer.end(committed=False)
    fetch("aborted")

    commit_pending(5, 0, 1)
    body = {"groupId": group, "topics": [{"name": topic_of(s), "partitions": [{"partitionIndex": 0}]}]}
    send(s, "delete a pending offset", "OFFSET_DELETE", 0, body)
    producer.end(committed=True)
    fetch("committed after the offset was deleted")

    commit_pending(6, 1)
    topics = {item["topic"]: item["partitions"] for item in producer.describe()["topics"]}
    send(s, "commit marker", "WRITE_TXN_MARKERS", 1, {"markers": [producer.marker(topics, committed=True)]})
    fetch("committed by WriteTxnMarkers")
    producer.end(committed=True)

    commit_pending(7, 0)
    send(s, "delete a group with a pending offset", "DELETE_GROUPS", 2, {"groupsNames": [group]})
    producer.end(committed=True)
    fetch("committed after the group was deleted")


CASES = {
    "TxnOffsetCommit": txn_offset_commit,
    "TxnOffsetCommit-members": txn_offset_commit_members,
    "OffsetFetch-transactional": offset_fetch,
}
