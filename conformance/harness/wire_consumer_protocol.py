"""Raw request cases for the consumer group protocol (KIP-848)."""

import base64

from .wire_groups import (
    commit_body,
    heartbeat_body,
    join_alone,
    join_body,
    offset_fetch_body,
    set_up,
    sync_body,
    topic_of,
    wait_for,
)

VERSIONS = range(0, 2)
JOIN, LEAVE, STATIC_LEAVE = 0, -1, -2


def consumer_heartbeat_body(group, member, epoch, **extra):
    return {"groupId": group, "memberId": member, "memberEpoch": epoch, **extra}


def consumer_join_body(s, group, member, **extra):
    return consumer_heartbeat_body(
        group,
        member,
        JOIN,
        **{"rebalanceTimeoutMs": 10000, "subscribedTopicNames": [topic_of(s)], "topicPartitions": [], **extra},
    )


def owned(s, *partitions):
    return {
        "topicPartitions": [{"topicId": s.id_of(topic_of(s)), "partitions": list(partitions)}] if partitions else []
    }


class Member:
    """A minimal group member that tracks its epoch and owned partitions."""

    def __init__(self, s, group, name, version=1):
        self.s, self.group, self.name, self.version = s, group, name, version
        self.epoch, self.partitions = JOIN, []

    def heartbeat(self, **extra):
        """Sends one heartbeat. Returns the error code, the new assignment, or None if nothing changed."""
        body = (
            consumer_join_body(self.s, self.group, self.name, **extra)
            if self.epoch == JOIN
            else consumer_heartbeat_body(self.group, self.name, self.epoch, **owned(self.s, *self.partitions))
        )
        response = self.s.raw("CONSUMER_GROUP_HEARTBEAT", self.version, body)["response"]
        if response["errorCode"]:
            return response["errorCode"]
        self.epoch = response["memberEpoch"]
        if response["assignment"] is None:
            return None
        self.partitions = sorted(p for topic in response["assignment"]["topicPartitions"] for p in topic["partitions"])
        return self.partitions


def await_stable(s, label, *members):
    """Sends heartbeats until every partition has one owner and the assignment is balanced. Traces the sizes."""

    def is_stable():
        for member in members:
            member.heartbeat()
        sizes = [len(member.partitions) for member in members]
        assigned = sorted(sum((member.partitions for member in members), []))
        return (
            assigned == [0, 1, 2, 3] and max(sizes) - min(sizes) <= 1 and len({member.epoch for member in members}) == 1
        )

    wait_for(label, is_stable)
    s.add_trace(label, members[0].version, {"shares": sorted(len(member.partitions) for member in members)})


def heartbeats(s):
    set_up(s, partitions=4)
    for v in VERSIONS:
        group = f"wire.next.{v}"

        def send(label, body, v=v):
            return s.request(label, "CONSUMER_GROUP_HEARTBEAT", [v], body, extract=without_epoch)

        a, b = Member(s, group, "a", v), Member(s, group, "b", v)
        await_stable(s, "one member", a)
        send("nothing new", consumer_heartbeat_body(group, "a", a.epoch))
        send(
            "a reports all",
            consumer_heartbeat_body(
                group,
                "a",
                a.epoch,
                rebalanceTimeoutMs=10000,
                subscribedTopicNames=[topic_of(s)],
                **owned(s, 0, 1, 2, 3),
            ),
        )
        send("a joins again", consumer_join_body(s, group, "a"))
        send("future epoch", consumer_heartbeat_body(group, "a", a.epoch + 5))
        send("unknown member", consumer_heartbeat_body(group, "nobody", a.epoch))
        send("unknown group", consumer_heartbeat_body("wire.absent", "a", a.epoch))
        old = a.epoch
        await_stable(s, "two members", a, b)
        send("previous epoch without owned partitions", consumer_heartbeat_body(group, "a", old))
        send("a leaves", consumer_heartbeat_body(group, "a", LEAVE))
        send("a leaves again", consumer_heartbeat_body(group, "a", LEAVE))
        await_stable(s, "remaining member", b)
        send("remaining member leaves", consumer_heartbeat_body(group, "b", LEAVE))
        send("heartbeat after leaving", consumer_heartbeat_body(group, "b", b.epoch))


def rejected(s):
    set_up(s)
    group = "wire.next.refused"

    def send(label, body, versions=VERSIONS):
        return s.request(label, "CONSUMER_GROUP_HEARTBEAT", versions, body)

    send("empty group id", consumer_join_body(s, "", "a"))
    send("no member id", consumer_join_body(s, group, ""), [1])
    send("leaves without a member id", consumer_heartbeat_body(group, "", LEAVE))
    send("no rebalance timeout", consumer_join_body(s, group, "a", rebalanceTimeoutMs=-1))
    send("no partitions", consumer_join_body(s, group, "a", topicPartitions=None))
    send("partitions at the join", consumer_join_body(s, group, "a", **owned(s, 0)))
    send("no topics", consumer_join_body(s, group, "a", subscribedTopicNames=None))
    send("empty instance id", consumer_join_body(s, group, "a", instanceId=""))
    send("empty rack", consumer_join_body(s, group, "a", rackId=""))
    send("unknown assignor", consumer_join_body(s, group, "a", serverAssignor="sideways"))
    send("epoch -2 without an instance id", consumer_heartbeat_body(group, "a", STATIC_LEAVE))
    send("epoch -5", consumer_heartbeat_body(group, "a", -5))
    send(
        "invalid regex", consumer_join_body(s, group, "a", subscribedTopicNames=None, subscribedTopicRegex="(wire"), [1]
    )


def static(s):
    set_up(s, partitions=4)
    group = "wire.next.static"

    def send(label, body):
        return s.request(label, "CONSUMER_GROUP_HEARTBEAT", [1], body, extract=without_epoch)

    a = Member(s, group, "a")
    wait_for(
        "the first assignment", lambda: a.heartbeat(instanceId="first") is not None and a.partitions == [0, 1, 2, 3]
    )
    send("duplicate instance joins", consumer_join_body(s, group, "twin", instanceId="first"))
    send("duplicate instance heartbeats", consumer_heartbeat_body(group, "twin", a.epoch, instanceId="first"))
    send("an unknown instance", consumer_heartbeat_body(group, "a", a.epoch, instanceId="second"))
    send("static leave", consumer_heartbeat_body(group, "a", STATIC_LEAVE, instanceId="first"))
    send("rejoin with a new member id", consumer_join_body(s, group, "back", instanceId="first"))
    send("the old id", consumer_heartbeat_body(group, "a", a.epoch, instanceId="first"))
    send("permanent leave", consumer_heartbeat_body(group, "back", LEAVE, instanceId="first"))


def without_epoch(response):
    """Caps the member epoch at 1, because the number of epoch bumps during reconciliation varies."""
    return {**response, "memberEpoch": min(response["memberEpoch"], 1)}


def offsets(s):
    """Checks how OffsetCommit and OffsetFetch validate the member ID and epoch."""
    set_up(s, partitions=4)
    group = "wire.next.offsets"
    a = Member(s, group, "a")
    await_stable(s, "one member", a)

    def commit(label, epoch, member):
        body = commit_body(s, group, generation=epoch, member=member)
        s.request(f"commit: {label}", "OFFSET_COMMIT", range(8, 11), body)

    def fetch(label, epoch, member):
        body = offset_fetch_body(s, group, memberId=member, memberEpoch=epoch)
        s.request(f"fetch: {label}", "OFFSET_FETCH", range(8, 11), body)

    commit("current member", a.epoch, "a")
    commit("future epoch", a.epoch + 3, "a")
    commit("unknown member", a.epoch, "nobody")
    commit("no member id", -1, "")
    fetch("current member", a.epoch, "a")
    fetch("future epoch", a.epoch + 3, "a")
    fetch("unknown member", a.epoch, "nobody")
    fetch("no member id", -1, None)
    s.request("deleted while live", "DELETE_GROUPS", [2], {"groupsNames": [group]})
    s.request("described as a classic group", "DESCRIBE_GROUPS", range(5, 7), {"groups": [group]})
    s.raw("CONSUMER_GROUP_HEARTBEAT", 1, consumer_heartbeat_body(group, "a", LEAVE))
    s.request("deleted when empty", "DELETE_GROUPS", [2], {"groupsNames": [group]})


def describe(s):
    set_up(s, partitions=4)
    group = "wire.next.described"
    a = Member(s, group, "a")
    await_stable(s, "one member", a)
    join_alone(s, "wire.next.classic")

    def extract(response):
        for item in response["groups"]:
            item.update({key: min(item[key], 1) for key in ("groupEpoch", "assignmentEpoch")})
            for member in item["members"]:
                member["memberEpoch"] = min(member["memberEpoch"], 1)
        return response

    for name in (group, "wire.next.classic", "wire.absent", ""):
        s.request(name or "empty group id", "CONSUMER_GROUP_DESCRIBE", VERSIONS, {"groupIds": [name]}, extract=extract)
    s.request(
        "authorized operations",
        "CONSUMER_GROUP_DESCRIBE",
        VERSIONS,
        {"groupIds": [group], "includeAuthorizedOperations": True},
        extract=extract,
    )


def migration(s):
    """Upgrades a group to the consumer protocol and downgrades it again while a classic member stays in it."""
    set_up(s, partitions=4)
    group, topic = "wire.next.moving", topic_of(s)
    assignment = (
        b"\0\0" + (1).to_bytes(4, "big") + len(topic).to_bytes(2, "big") + topic.encode() + (4).to_bytes(4, "big")
    )
    assignment += b"".join(p.to_bytes(4, "big") for p in range(4)) + b"\xff\xff\xff\xff"
    a, generation = join_alone(s, group, stable=False, topics=(topic,))
    leader = sync_body(group, generation, a)
    leader["assignments"][0]["assignment"] = base64.b64encode(assignment).decode()
    s.request("classic and alone", "SYNC_GROUP", [5], leader)

    def check_type(label):
        return s.request(
            label,
            "LIST_GROUPS",
            [5],
            {},
            extract=lambda r: [item["groupType"] for item in r["groups"] if item["groupId"] == group],
        )

    check_type("type before")
    b = Member(s, group, "b")
    wait_for("b to join", lambda: b.heartbeat() is None or b.epoch > 0)
    check_type("type with a member of the consumer protocol")
    s.request("the classic member's heartbeat", "HEARTBEAT", [4], heartbeat_body(group, generation, a))
    joined = s.raw("JOIN_GROUP", 9, join_body(group, a, topics=(topic,)))["response"]
    s.add_trace(
        "the classic member joins again",
        9,
        {key: joined[key] for key in ("errorCode", "protocolName", "protocolType", "members")},
    )
    s.raw("CONSUMER_GROUP_HEARTBEAT", 1, consumer_heartbeat_body(group, "b", LEAVE))
    check_type("type after the consumer protocol member left")


PREFIX = "consumer-protocol/"
CASES = {
    PREFIX + "ConsumerGroupHeartbeat": heartbeats,
    PREFIX + "ConsumerGroupHeartbeat-rejected": rejected,
    PREFIX + "ConsumerGroupHeartbeat-static": static,
    PREFIX + "offsets": offsets,
    PREFIX + "ConsumerGroupDescribe": describe,
    PREFIX + "migration": migration,
}
