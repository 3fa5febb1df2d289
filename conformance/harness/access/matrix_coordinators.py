"""The rows of the authorization matrix for groups and transactions."""

from .matrix import EXISTING_TOPICS, GROUPS, TOPICS, Row, named, only, topic_entries, without

TRANSACTIONS = ("acl.open", "acl.absent", "hidden.open", "hidden.absent")
STRANGER = {"groupId": "acl.group", "memberId": "stranger", "generationId": 1}
PRODUCER = {"transactionalId": "acl.txn", "producerId": 1 << 40, "producerEpoch": 0}  # a wrong producer ID
OFFSET = {"partitions": [{"partitionIndex": 0, "committedOffset": 1}]}
JOIN = {
    "groupId": "acl.group",
    "memberId": "stranger",
    "sessionTimeoutMs": 10_000,
    "protocolType": "consumer",
    "protocols": [{"name": "range"}],
}
MARKER = {"producerId": 1 << 40, "topics": named({"partitionIndexes": [9]}, names=TOPICS[:2])}


def find_coordinator(key_type, keys):
    return {"key@0-3": keys[0], "keyType@1+": key_type, "coordinatorKeys@4+": keys}


def consumer_heartbeat(*topics):
    return {"groupId": "acl.absent", "memberId": "stranger", "memberEpoch": 5, "subscribedTopicNames": topics}


def offset_commit(client, version):
    return {"groupId": "acl.group", "topics": topic_entries(client, version, 10, OFFSET)}


def txn_offset_commit(client, version):
    return {**PRODUCER, "groupId": "acl.group", "topics": topic_entries(client, version, 6, OFFSET)}


def offset_fetch(is_all):
    def body(client, version):
        topics = None if is_all else topic_entries(client, version, 10, {"partitionIndexes": [0]})
        groups = named({"topics": topics}, "groupId", GROUPS[::2])
        return {"groupId@1-7": "acl.group", "topics@1-7": topics, "groups@8+": groups}

    return body


def offset_delete(client, _version):
    client.prepare("OFFSET_COMMIT", 8, {"groupId": "acl.doomed", "topics": named(OFFSET, names=EXISTING_TOPICS)})
    return {"groupId": "acl.doomed", "topics": named({"partitions": [{"partitionIndex": 0}]})}


def delete_groups(client, _version):
    for group in ("acl.doomed", "hidden.doomed"):
        client.prepare("OFFSET_COMMIT", 8, {"groupId": group, "topics": named(OFFSET, names=EXISTING_TOPICS)})
    return {"groupsNames": ["acl.doomed", "hidden.doomed", *GROUPS[1::2]]}


def add_partitions(topics):
    entries = named({"partitions": [0]}, names=topics)
    old = {f"v3AndBelow{key[0].upper()}{key[1:]}@0-3": value for key, value in {**PRODUCER, "topics": entries}.items()}
    return {**old, "transactions@4+": [{**PRODUCER, "topics": entries}]}


def init_producer_id(transactional_id):
    return {"transactionalId": transactional_id, "transactionTimeoutMs": 60_000}


ROWS = [
    Row("FIND_COORDINATOR", (0, 3, 4, 6), "group:describe", find_coordinator(0, GROUPS), "group"),
    Row("FIND_COORDINATOR", (1, 4, 6), "txn:describe", find_coordinator(1, TRANSACTIONS), "transaction"),
    Row("JOIN_GROUP", (0, 9), "group:read", JOIN),
    Row("SYNC_GROUP", (0, 5), "group:read", {**STRANGER, "protocolType@5+": "consumer", "protocolName@5+": "range"}),
    Row("HEARTBEAT", (0, 4), "group:read", STRANGER),
    Row(
        "LEAVE_GROUP",
        (0, 3, 5),
        "group:read",
        {"groupId": "acl.group", "memberId@0-2": "stranger", "members@3+": [{"memberId": "stranger"}]},
    ),
    Row("CONSUMER_GROUP_HEARTBEAT", (0, 1), "group:read topic:describe", consumer_heartbeat(*TOPICS[:2])),
    Row("CONSUMER_GROUP_HEARTBEAT", (1,), "group:read topic:describe", consumer_heartbeat(*TOPICS), "hidden topics"),
    Row("OFFSET_COMMIT", (2, 9, 10), "group:read topic:read", offset_commit),
    Row("TXN_OFFSET_COMMIT", (0, 5, 6), "txn:write group:read topic:read", txn_offset_commit),
    Row(
        "OFFSET_FETCH", (1, 2, 7, 8, 10), "group:describe topic:describe", offset_fetch(False), "", ("committedOffset",)
    ),
    Row("OFFSET_FETCH", (2, 8, 10), "group:describe topic:describe", offset_fetch(True), "all", ("committedOffset",)),
    Row("OFFSET_DELETE", (0,), "group:delete topic:read", offset_delete),
    Row(
        "DESCRIBE_GROUPS",
        (0, 3, 6),
        "group:describe",
        {"groups": GROUPS, "includeAuthorizedOperations@3+": True},
        fields=("authorizedOperations",),
        extra=("group:read", "group:all"),
    ),
    Row("CONSUMER_GROUP_DESCRIBE", (0, 1), "group:describe", {"groupIds": GROUPS}),
    Row(
        "LIST_GROUPS",
        (0, 5),
        "group:describe",
        {},
        extra=("cluster:describe", "cluster:describe !group:describe"),
        extract=only("groups", "groupId", GROUPS),
    ),
    Row("DELETE_GROUPS", (0, 3), "group:delete", delete_groups),
    Row("INIT_PRODUCER_ID", (0, 5), "txn:write", init_producer_id("acl.txn"), "transactional"),
    Row("INIT_PRODUCER_ID", (5,), "txn:write", init_producer_id(""), "empty ID"),
    Row(
        "INIT_PRODUCER_ID",
        (0, 5),
        "topic:write",
        init_producer_id(None),
        "idempotent",
        extra=(
            "cluster:idempotent_write",
            "topic:write !cluster:idempotent_write",
            "topic:write !topic:write",
            "topic:write !topic:write@literal",
            "topic:write@literal !topic:write",
            "topic:write@wildcard !topic:write",
            "topic:write !topic:all@wildcard",
        ),
    ),
    Row("ADD_PARTITIONS_TO_TXN", (0, 3), "txn:write topic:write", add_partitions(TOPICS)),
    Row("ADD_PARTITIONS_TO_TXN", (3,), "txn:write topic:write", add_partitions(EXISTING_TOPICS[:1]), "one topic"),
    Row(
        "ADD_PARTITIONS_TO_TXN",
        (4, 5),
        "cluster:cluster_action",
        add_partitions(EXISTING_TOPICS),
        extra=("txn:write topic:write",),
    ),
    Row("ADD_OFFSETS_TO_TXN", (0, 4), "txn:write group:read", {**PRODUCER, "groupId": "acl.group"}),
    Row("END_TXN", (0, 5), "txn:write", PRODUCER),
    Row(
        "WRITE_TXN_MARKERS",
        (1, 2),
        "cluster:cluster_action",
        {"markers": [MARKER]},
        extra=("cluster:alter", "txn:write topic:write"),
    ),
    Row(
        "DESCRIBE_TRANSACTIONS",
        (0,),
        "txn:describe topic:describe",
        {"transactionalIds": TRANSACTIONS},
        extract=without("partitions"),
    ),
    Row(
        "LIST_TRANSACTIONS",
        (0, 2),
        "txn:describe",
        {},
        extract=only("transactionStates", "transactionalId", TRANSACTIONS),
    ),
]
