"""Authorization cases that need several requests."""

import time

from ..paths import wait_until
from ..wire import batch, produce_body
from ..wire_transactions import error_codes
from . import grants
from .broker import ADMIN
from .matrix import EXISTING_TOPICS, named, topic_entries, without
from .session import AUTHORIZATION_ERRORS

CREATORS = (
    "",
    "topic:describe",
    "topic:create",
    "cluster:create",
    "topic:describe,create",
    "topic:describe cluster:create",
    "topic:describe cluster:create !topic:create",
)
MEMBER = "group:read topic:describe"
DESCRIBERS = ("", "group:describe", "group:describe topic:describe", "group:all topic:describe@wildcard")
GRANTS = (*CREATORS, MEMBER, *DESCRIBERS, "topic:write")
USERS = ("revoked", "local", "remote")


def auto_creation(s):
    for version in (0, 4, 13):
        for number, user_grants in enumerate(CREATORS):
            topic = f"acl.auto.{version}.{number}"
            response = s.wire.send(grants.user_of(user_grants), "METADATA", version, {"topics": [{"name": topic}]})
            if denials := error_codes(response) & AUTHORIZATION_ERRORS:
                s.broker.await_metadata()
                result = f"E{min(denials)}, {'created' if s.wire.find(topic) else 'not created'}"
            else:
                wait_until(lambda topic=topic: s.wire.find(topic), "the topic is not created")
                result = "created"
            s.note(f"v{version}, {user_grants or 'no ACL'}", result)


def revoked_fetch_session(s):
    """Checks that an incremental fetch reauthorizes the session's partitions, although the request omits them."""
    topic = "revoked.topic"
    s.wire.create(topic)
    acl = grants.acl("revoked", "topic", topic, "read")
    for version in (12, 18):
        s.wire.prepare("CREATE_ACLS", 3, {"creations": [acl]})
        s.broker.await_metadata()
        rest = {"partitions": [{"partitionMaxBytes": 1 << 20}]}
        body = {"sessionEpoch": 0, "topics": topic_entries(s.wire, version, 13, rest, "topic", [topic])}
        session_id = s.wire.send("revoked", "FETCH", version, body)["sessionId"]
        s.wire.prepare("PRODUCE", 11, produce_body(None, topic, [batch()], topic_id=s.wire.ids[topic]))
        for epoch, label in enumerate(("allowed", "revoked", "still revoked", "allowed again"), 1):
            if label == "revoked":
                s.wire.prepare("DELETE_ACLS", 3, {"filters": [grants.filter_of(acl)]})
            elif label == "allowed again":
                s.wire.prepare("CREATE_ACLS", 3, {"creations": [acl]})
            s.broker.await_metadata()
            response = s.wire.send("revoked", "FETCH", version, {"sessionId": session_id, "sessionEpoch": epoch})
            for entry in response["responses"]:
                entry["hasRecords"] = bool(entry["partitions"][0].pop("records"))
            s.note(f"v{version}, {label}", s.wire.summarize(response, ("hasRecords",)))


def produce_without_acks(s):
    """With acks=0 there is no response, so the broker reports a denial by closing the connection."""
    for topic in EXISTING_TOPICS:
        connection = s.wire.connect().log_in(grants.user_of("topic:write"))
        body = produce_body(None, topic, [batch()], acks=0, topic_id=s.wire.ids[topic])
        connection.exchange(op="wire", api="PRODUCE", version=11, body=body, wait=False)
        connection.send("API_VERSIONS", 0, {})
        s.note(topic, "open" if connection.is_open else "closed")


def hosts(s):
    """A forwarded request is authorized with the client's address."""
    acls = [
        grants.acl(user, "topic", "acl.topic", "all", host=host)
        for user, host in (("local", "127.0.0.1"), ("remote", "192.0.2.1"))
    ]
    s.wire.prepare("CREATE_ACLS", 3, {"creations": acls})
    s.broker.await_metadata()
    for user in ("local", "remote"):
        s.request(f"{user}, Metadata", user, "METADATA", 12, {"topics": [{"name": "acl.topic"}]})
        body = {"topics": [{"name": "acl.topic", "count": 2, "assignments": None}], "validateOnly": True}
        s.request(f"{user}, CreatePartitions", user, "CREATE_PARTITIONS", 3, {**body, "timeoutMs": 10_000})


def join(s, user, group, expected_count, **subscription):
    """Joins a consumer group, and traces the assignment once it has `expected_count` topics, or after 15 s."""
    member = {"groupId": group, "memberId": "member"}
    body = {**member, "memberEpoch": 0, "rebalanceTimeoutMs": 60_000, "topicPartitions": [], **subscription}
    assigned, deadline = [], time.monotonic() + 15
    while True:
        response = s.wire.send(user, "CONSUMER_GROUP_HEARTBEAT", 1, body)
        assigned = response["assignment"]["topicPartitions"] if response.get("assignment") else assigned
        if response["errorCode"] or len(assigned) >= expected_count or time.monotonic() > deadline:
            break
        body = {**member, "memberEpoch": response["memberEpoch"]}
        time.sleep(0.05)
    s.note(f"{group} joins", s.wire.summarize({"errorCode": response["errorCode"], "assigned": assigned}))


def consumer_groups(s):
    """Checks that regex subscriptions and group descriptions reveal only topics that the user may describe."""
    member, regex = grants.user_of(MEMBER), "(acl|hidden)[.]topic"
    join(s, member, "acl.names", 1, subscribedTopicNames=["acl.topic"])
    join(s, member, "acl.denied", 1, subscribedTopicNames=EXISTING_TOPICS)
    join(s, member, "acl.regex", 1, subscribedTopicRegex=regex)
    join(s, ADMIN, "acl.admin-regex", 2, subscribedTopicRegex=regex)
    join(s, ADMIN, "acl.admin-names", 2, subscribedTopicNames=EXISTING_TOPICS)
    join(s, ADMIN, "acl.admin-unassigned", 1, subscribedTopicNames=["acl.topic", "hidden.absent"])
    for group in ("acl.names", "acl.denied", "acl.regex", "acl.admin-regex", "acl.admin-names", "acl.admin-unassigned"):
        for user_grants in DESCRIBERS:
            body = {"groupIds": [group], "includeAuthorizedOperations": True}
            response = s.wire.send(grants.user_of(user_grants), "CONSUMER_GROUP_DESCRIBE", 1, body)
            for entry in response["groups"]:
                entry["members"] = [
                    {**item, "topics": item["assignment"]["topicPartitions"]} for item in entry["members"]
                ]
            text = s.wire.summarize(without("topicId")(response), ("authorizedOperations", "subscribedTopicNames"))
            s.note(f"{group} described with {user_grants or 'no ACL'}", text)


def pagination(s):
    """The cursor of DescribeTopicPartitions must not name a hidden topic."""
    user = grants.user_of("topic:describe")
    for label, names in (("named", EXISTING_TOPICS), ("all", ())):
        cursor = {"topicName": "acl.topic", "partitionIndex": 0}
        body = {"topics": named(names=names), "responsePartitionLimit": 1, "cursor": cursor}
        s.request(label, user, "DESCRIBE_TOPIC_PARTITIONS", 0, body, ("nextCursor",))


CASES = {
    "Metadata-auto-creation": auto_creation,
    "Fetch-session": revoked_fetch_session,
    "Produce-without-acks": produce_without_acks,
    "hosts": hosts,
    "consumer-groups": consumer_groups,
    "DescribeTopicPartitions-cursor": pagination,
}
