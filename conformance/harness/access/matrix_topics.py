"""The rows of the authorization matrix for records, topics and configs."""

from ..wire import ABSENT_ID, batch
from .matrix import BOTH, EXISTING_TOPICS, TOPICS, Row, named, only, topic_entries, without

TOPIC, BROKER_RESOURCE, BROKER_LOGGER, CLIENT_METRICS, GROUP = 2, 4, 8, 16, 32
DOOMED = ("acl.doomed", "acl.absent", "hidden.doomed", "hidden.absent")
LISTED = (*TOPICS, "__consumer_offsets")
CLUSTER_ACTION = ("cluster:cluster_action",)
OPERATION_FIELDS = ("topicAuthorizedOperations", "clusterAuthorizedOperations")


def produce(transactional_id=None, acks=-1, **batch_options):
    def body(client, version):
        rest = {"partitionData": [{"index": 0, "records": {"batches": [batch(**batch_options)]}}]}
        entries = topic_entries(client, version, 13, rest)
        return {"transactionalId": transactional_id, "acks": acks, "timeoutMs": 10_000, "topicData": entries}

    return body


def fetch(replica=-1, partition=0):
    def body(client, version):
        rest = {"partitions": [{"partition": partition, "partitionMaxBytes": 1}]}
        return {
            "replicaId@4-14": replica,
            "replicaState@15+": {"replicaId": replica},
            "topics": topic_entries(client, version, 13, rest, "topic"),
        }

    return body


def list_offsets():
    return {"replicaId": -1, "topics": named({"partitions": [{"timestamp": -2}]})}


def metadata(topics):
    return {
        "topics": topics,
        "allowAutoTopicCreation": False,
        "includeClusterAuthorizedOperations@8-10": True,
        "includeTopicAuthorizedOperations@8+": True,
    }


def metadata_by_id(client, version):
    return metadata(topic_entries(client, version, 0, {"name": None}))


def delete_topics(by_id):
    def body(client, version):
        client.broker.await_metadata()
        for topic in DOOMED[::2]:
            client.create(topic)
        entries = topic_entries(client, version, 0, {"name": None}, names=DOOMED) if by_id else named(names=DOOMED)
        return {"topicNames@1-5": DOOMED, "topics@6+": entries, "timeoutMs": 10_000}

    return body


def has_configs(response):
    """Reduces each list of configs to whether it is empty, and removes the fields that are not set."""
    entries = [{**entry, "configs": "some" if entry.get("configs") else -1} for entry in response["topics"]]
    return {"topics": [{key: value for key, value in entry.items() if value != -1} for entry in entries]}


def create_topics(*names):
    return {"topics": named({"numPartitions": 1, "replicationFactor": 1}, names=names), "validateOnly": True}


def config_rows(label, resource_type, names, grant_type, **options):
    resources = named({"resourceType": resource_type}, "resourceName", names)
    described = {"resources": [{**resource, "configurationKeys": None} for resource in resources]}
    altered = {"resources": resources, "validateOnly": True}
    describe, alter = f"{grant_type}:describe_configs", f"{grant_type}:alter_configs"
    return [
        Row(
            "DESCRIBE_CONFIGS",
            (1, 4),
            describe,
            described,
            label,
            extra=(alter,),
            extract=without("configs"),
            **options,
        ),
        Row("ALTER_CONFIGS", (0, 2), alter, altered, label, listeners=BOTH, **options),
        Row("INCREMENTAL_ALTER_CONFIGS", (0, 1), alter, altered, label, listeners=BOTH, **options),
    ]


ROWS = [
    Row("PRODUCE", (3, 12, 13), "topic:write", produce()),
    Row("PRODUCE", (11,), "topic:write", produce(producer=7000, sequence=0), "idempotent"),
    Row("PRODUCE", (11,), "topic:write", produce(acks=2), "invalid acks"),
    Row("PRODUCE", (11,), "topic:write", produce("hidden.txn"), "transactional ID without a transactional batch"),
    Row(
        "PRODUCE",
        (3, 11, 13),
        "txn:write topic:write",
        produce("acl.txn", producer=1 << 40, sequence=0, transactional=True),
        "transactional",
    ),
    Row(
        "PRODUCE",
        (11,),
        "txn:write topic:write",
        produce(producer=1 << 40, sequence=0, transactional=True),
        "transactional batch without an ID",
    ),
    Row("FETCH", (4, 12, 13, 18), "topic:read", fetch(), extract=without("records")),
    Row("FETCH", (4, 12, 13, 18), "cluster:cluster_action", fetch(99, 9), "as a replica", extra=("topic:read",)),
    Row("FETCH", (12,), "topic:read", fetch(-2), "as a debugging consumer", extract=without("records")),
    Row("LIST_OFFSETS", (1, 11), "topic:describe", list_offsets(), extra=("topic:read", "topic:write")),
    Row(
        "OFFSET_FOR_LEADER_EPOCH",
        (2, 4),
        "topic:describe",
        {"topics": named({"partitions": [{"leaderEpoch": 0}]}, "topic")},
        extra=CLUSTER_ACTION,
    ),
    Row("DELETE_RECORDS", (0, 2), "topic:delete", {"topics": named({"partitions": [{}]}), "timeoutMs": 10_000}),
    Row("DESCRIBE_PRODUCERS", (0,), "topic:read", {"topics": named({"partitionIndexes": [0]})}),
    Row(
        "METADATA",
        (4, 8, 10, 13),
        "topic:describe",
        metadata(named(names=(*TOPICS, "acl.bad name", "hidden.bad name"))),
        fields=OPERATION_FIELDS,
        extra=("topic:read,alter_configs", "topic:all !topic:read"),
    ),
    Row("METADATA", (12, 13), "topic:describe", metadata_by_id, "by ID", OPERATION_FIELDS),
    Row("METADATA", (0, 1, 13), "topic:describe", {"topics@1+": None}, "all", extract=only("topics", "name", LISTED)),
    Row(
        "DESCRIBE_TOPIC_PARTITIONS",
        (0,),
        "topic:describe",
        {"topics": named(), "cursor": None},
        fields=OPERATION_FIELDS,
    ),
    Row(
        "DESCRIBE_TOPIC_PARTITIONS",
        (0,),
        "topic:describe",
        {"cursor": None},
        "all",
        extract=only("topics", "name", LISTED),
    ),
    Row(
        "CREATE_TOPICS",
        (2, 5, 7),
        "topic:create",
        create_topics(*TOPICS),
        fields=("topicConfigErrorCode", "numPartitions", "replicationFactor", "configs"),
        extra=("cluster:create", "cluster:create !topic:create", "topic:create,describe_configs"),
        listeners=BOTH,
        extract=lambda response: without("topicId")(has_configs(response)),
    ),
    Row(
        "CREATE_TOPICS",
        (7,),
        "topic:create",
        create_topics("hidden.twice", "hidden.twice", "hidden.bad name", "__cluster_metadata"),
        "invalid",
    ),
    Row("DELETE_TOPICS", (1, 6), "topic:delete", delete_topics(by_id=False), "by name"),
    Row("DELETE_TOPICS", (6,), "topic:delete", delete_topics(by_id=True), "by ID"),
    Row(
        "DELETE_TOPICS",
        (6,),
        "topic:delete",
        {"topics": [*named(names=TOPICS[1::2]), {"name": None, "topicId": ABSENT_ID}], "timeoutMs": 10_000},
        "absent",
        listeners=BOTH,
    ),
    Row(
        "CREATE_PARTITIONS",
        (0, 3),
        "topic:alter",
        {"topics": named({"count": 2, "assignments": None}), "validateOnly": True, "timeoutMs": 10_000},
        listeners=BOTH,
    ),
    *config_rows("topics", TOPIC, TOPICS, "topic"),
    *config_rows("groups", GROUP, ("acl.group", "hidden.group"), "group"),
    *config_rows("broker defaults", BROKER_RESOURCE, ("",), "cluster", denials_only=True),
    *config_rows("broker 1", BROKER_RESOURCE, ("1",), "cluster", denials_only=True),
    *config_rows("client metrics", CLIENT_METRICS, ("acl.metrics",), "cluster", denials_only=True),
    Row(
        "INCREMENTAL_ALTER_CONFIGS",
        (1,),
        "cluster:alter_configs",
        {"resources": [{"resourceType": BROKER_LOGGER, "resourceName": "1"}], "validateOnly": True},
        "loggers",
        denials_only=True,
    ),
    Row(
        "LIST_CONFIG_RESOURCES",
        (0, 1),
        "cluster:describe_configs",
        {"resourceTypes@1+": [TOPIC]},
        extract=only("configResources", "resourceName", EXISTING_TOPICS),
    ),
]
