"""The rows of the authorization matrix for APIs that need an ACL on the cluster."""

import base64
import struct

from ..wire import ABSENT_ID
from . import grants
from .matrix import BOTH, BROKER, CONTROLLER, TOPICS, Row, named, without
from .session import encode

ABSENT_NODE = 99
OTHER_CLUSTER = {"clusterId": ABSENT_ID}  # makes an authorized request to the quorum harmless
METADATA_LOG = {"topics": [{"topicName": "__cluster_metadata", "partitions": [{"partitionIndex": 0}]}]}
VOTER = {**OTHER_CLUSTER, "voterId": ABSENT_NODE, "voterDirectoryId": ABSENT_ID}
ENDPOINTS = {"listeners": [{"name": "CONTROLLER", "host": "localhost", "port": 1}]}
BROKER_ID = {"brokerId": ABSENT_NODE, "brokerEpoch": 1}
SOME_ACL = grants.acl("third-party", "topic", "matrix", "read")
UNREGISTER_BROKER = 64


def row(api, versions, operation, body, listeners=BOTH, label=""):
    return Row(api, versions, f"cluster:{operation}", body, label, listeners=listeners, denials_only=True)


def internal(api, versions, body):
    return row(api, versions, "cluster_action", body, CONTROLLER)


def compact(text):
    return bytes([len(text) + 1]) + text.encode()


def envelope(user):
    """Returns an Envelope in which `user` unregisters an absent broker."""
    request = struct.pack(">hhihbib", UNREGISTER_BROKER, 0, 1, -1, 0, ABSENT_NODE, 0)
    principal = bytes(2) + compact("User") + compact(user) + bytes(2)
    address = bytes([127, 0, 0, 1])
    return {"requestData": encode(request), "requestPrincipal": encode(principal), "clientHostAddress": encode(address)}


def unwrap(response):
    data = base64.b64decode(response.pop("responseData") or "")
    return {**response, "inner": [{"errorCode": struct.unpack_from(">h", data, 9)[0]}] if data else []}


def envelope_row(label, user):
    return Row("ENVELOPE", (0,), "cluster:cluster_action", envelope(user), label, listeners=CONTROLLER, extract=unwrap)


def describe_cluster(endpoint_type, listeners):
    return Row(
        "DESCRIBE_CLUSTER",
        (0, 2) if listeners == BROKER else (1, 2),
        "cluster:describe" if listeners == BROKER else "cluster:alter",
        {"includeClusterAuthorizedOperations": True, "endpointType@1+": endpoint_type},
        fields=("clusterAuthorizedOperations",),
        extra=("cluster:all",),
        listeners=listeners,
    )


ROWS = [
    Row("API_VERSIONS", (0, 2), "cluster:describe", {}, listeners=BOTH, extract=without("apiKeys")),
    describe_cluster(1, BROKER),
    describe_cluster(2, CONTROLLER),
    Row(
        "DESCRIBE_LOG_DIRS",
        (1, 3, 5),
        "cluster:describe",
        {"topics": named({"partitions": [0]}, "topic")},
    ),
    row(
        "ALTER_REPLICA_LOG_DIRS",
        (1, 2),
        "alter",
        {"dirs": [{"path": "/absent", "topics": named({"partitions": [0]})}]},
        BROKER,
    ),
    row("ELECT_LEADERS", (0, 2), "alter", {"topicPartitions": named({"partitions": [0]}, "topic")}),
    row("ELECT_LEADERS", (2,), "alter", {"topicPartitions": None}, label="all"),
    row(
        "ALTER_PARTITION_REASSIGNMENTS",
        (0, 1),
        "alter",
        {"topics": named({"partitions": [{"replicas": None}]}, names=TOPICS[:2])},
    ),
    row("LIST_PARTITION_REASSIGNMENTS", (0,), "describe", {"topics": None}),
    row("UNREGISTER_BROKER", (0,), "alter", {"brokerId": ABSENT_NODE}),
    row("UPDATE_FEATURES", (0, 1, 2), "alter", {"featureUpdates": [{"feature": "absent", "maxVersionLevel": 1}]}),
    row("DESCRIBE_QUORUM", (0, 2), "describe", METADATA_LOG),
    row("ADD_RAFT_VOTER", (0, 1), "alter", {**VOTER, **ENDPOINTS, "timeoutMs": 1000}),
    row("REMOVE_RAFT_VOTER", (0,), "alter", VOTER),
    row("DESCRIBE_ACLS", (1, 3), "describe", grants.filter_of(SOME_ACL)),
    row("CREATE_ACLS", (1, 3), "alter", {"creations": [SOME_ACL, {**SOME_ACL, "resourceName": ""}]}),
    row("DELETE_ACLS", (1, 3), "alter", {"filters": [grants.filter_of(SOME_ACL)] * 2}),
    row("DESCRIBE_USER_SCRAM_CREDENTIALS", (0,), "describe", {"users": [{"name": "absent"}]}, BROKER),
    row("ALTER_USER_SCRAM_CREDENTIALS", (0,), "alter", {"deletions": named({"mechanism": 1}, names=("a", "b"))}),
    row("DESCRIBE_CLIENT_QUOTAS", (0, 1), "describe_configs", {}, BROKER),
    row(
        "ALTER_CLIENT_QUOTAS",
        (0, 1),
        "alter_configs",
        {"entries": [{"entity": [{"entityType": "user", "entityName": "absent"}]}], "validateOnly": True},
    ),
    internal("UPDATE_RAFT_VOTER", (0,), {**VOTER, **ENDPOINTS}),
    internal("BROKER_REGISTRATION", (0, 4), {**OTHER_CLUSTER, "brokerId": ABSENT_NODE, "rack": None}),
    internal("BROKER_HEARTBEAT", (0, 2), BROKER_ID),
    internal("CONTROLLER_REGISTRATION", (0,), {"controllerId": ABSENT_NODE, "incarnationId": ABSENT_ID, **ENDPOINTS}),
    internal("ALTER_PARTITION", (2, 3), BROKER_ID),
    internal("ASSIGN_REPLICAS_TO_DIRS", (0,), BROKER_ID),
    internal("ALLOCATE_PRODUCER_IDS", (0,), BROKER_ID),
    internal("VOTE", (0, 2), {**OTHER_CLUSTER, **METADATA_LOG}),
    internal("BEGIN_QUORUM_EPOCH", (0, 1), {**OTHER_CLUSTER, **METADATA_LOG}),
    internal("END_QUORUM_EPOCH", (0, 1), {**OTHER_CLUSTER, **METADATA_LOG}),
    internal("FETCH_SNAPSHOT", (0, 1), OTHER_CLUSTER),
    internal("FETCH", (12,), {**OTHER_CLUSTER, "topics": [{"topic": "__cluster_metadata", "partitions": [{}]}]}),
    internal("FETCH", (18,), {**OTHER_CLUSTER, "topics": [{"topicId": "AAAAAAAAAAAAAAAAAAAAAQ", "partitions": [{}]}]}),
    envelope_row("for an authorized user", grants.user_of("cluster:alter")),
    envelope_row("for an unauthorized user", grants.user_of("")),
]
