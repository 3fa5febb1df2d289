"""Cases that send raw requests, most of them at every version, and compare the responses field by field.

Kafka's generated message classes do the encoding and decoding. No client logic is involved.
"""

import re
import time

from . import topics
from .paths import wait_until
from .scenarios import BASE_TIMESTAMP
from .tools import MIN_ISR_CONFIG, NOT_ENOUGH_REPLICAS, SUPPORTED_APIS

NO_ID = "AAAAAAAAAAAAAAAAAAAAAA"
ABSENT_ID = "5u7bC1hTSbuxP2wJPVnO9Q"
# Fields that legitimately differ between brokers, with their placeholders. A value in UNMASKED_VALUES is not replaced.
MASKED_FIELDS = {
    "clusterId": "ID",
    "topicId": "ID",
    "host": "HOST",
    "port": "PORT",
    "logDir": "DATA",
    "totalBytes": "N",
    "usableBytes": "N",
    "sessionId": "SESSION",
    "documentation": "TEXT",
    "batchIndexErrorMessage": "TEXT",
}
UUID = "[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}"  # the suffix of a member ID
COORDINATOR_LOAD_IN_PROGRESS = 14  # InitProducerId returns this until the broker has a producer ID block
INVALID_RECORD = 87
DEFAULT_CONFIG = 5  # the source of a config that is not set
CHANGES_METADATA = {
    "CREATE_TOPICS",
    "DELETE_TOPICS",
    "CREATE_PARTITIONS",
    "ALTER_CONFIGS",
    "INCREMENTAL_ALTER_CONFIGS",
    "UPDATE_FEATURES",
    "METADATA",
}
UNMASKED_VALUES = (0, -1, "", None, NO_ID, ABSENT_ID)


class Session:
    """One case. Consecutive versions with the same result share one trace entry."""

    def __init__(self, name, agent, broker):
        self.client, self.name, self.agent, self.broker = "wire", name, agent, broker
        self.trace = []
        self.start_ms = time.time() * 1000
        self.ids = {}
        self.producer_names = {}  # by producer ID, for the IDs that the broker has assigned

    def create(self, topic, partitions=1, **settings):
        topic_configs = {key.replace("_", "."): value for key, value in settings.items()}
        topics.create(self.broker, topic, partitions, {"retention.ms": -1, **topic_configs}, led_by_node_1=True)

    def id_of(self, topic):
        if topic not in self.ids:
            topic_id = self.raw("METADATA", 12, {"topics": [{"name": topic}]})["response"]["topics"][0]["topicId"]
            self.ids[topic] = topic_id
        return self.ids[topic]

    def raw(self, api, version, body, **options):
        options = (
            {"connection": self.name, **options} if body is None else {"connection": self.name, "body": body, **options}
        )
        result = self.agent.request(op="wire", api=api, version=version, **options)
        if api in CHANGES_METADATA:
            self.broker.await_metadata()
        return result.get("ok", result)

    def request(self, label, api, versions, body, extract=lambda response: response, **options):
        """Sends a request at each version and returns the last result. `body` may be a function of the version."""
        for version in versions:
            result = self.raw(api, version, body(version) if callable(body) else body, **options)
            if "response" in result:
                result["response"] = extract(result["response"])
            self.add_trace(label, version, self.normalize(result))
        return result

    def add_trace(self, label, version, result):
        """Adds a trace entry, or extends the version range of this label's last entry if the result is the same."""
        for entry in reversed(self.trace):
            if entry["request"] == label:
                if entry["result"] == result and entry["versions"][1] in (version - 1, version):
                    entry["versions"][1] = version
                    return
                break
        self.trace.append({"request": label, "versions": [version, version], "result": result})

    def normalize(self, value, key=""):
        if isinstance(value, dict):
            value = {name: self.normalize(item, name) for name, item in value.items()}
            if value.get("name") == MIN_ISR_CONFIG:
                value = {key: item for key, item in value.items() if key not in ("configSource", "synonyms")}
            if value.get("name") == "max.decompressed.message.bytes" and value.get("configSource") == DEFAULT_CONFIG:
                value["value"] = "2147483639"  # on a machine with less than 8 GiB, Ottla shows its lower limit
            if value.get("errorCode") and "errorMessage" in value:
                value["errorMessage"] = "TEXT"  # only the code is compared, because the messages differ
            if value.get("errorCode") == INVALID_RECORD:
                value.pop("logStartOffset", None)  # Apache Kafka sets it in only some validation paths
            return value
        if isinstance(value, list):
            return [self.normalize(item, key) for item in value]
        if key == "producerId" and value in self.producer_names:
            return f"ID of {self.producer_names[value]}"
        if key in MASKED_FIELDS and value not in UNMASKED_VALUES:
            return MASKED_FIELDS[key]
        if isinstance(value, int) and self.start_ms - 1000 <= value <= time.time() * 1000 + 1000:
            return "now"
        if isinstance(value, str):
            for topic, topic_id in self.ids.items():
                value = value.replace(topic_id, f"ID of {topic}")
            value = re.sub(UUID, "UUID", value)
            value = re.sub(r"(wire[._][a-z.]+)\.\d+\b", r"\1.V", value)
        return value


def batch(count=1, producer=-1, epoch=0, sequence=-1, codec="none", **extra):
    rows = [{"key": f"k{i}", "value": f"v{i}", "timestamp": BASE_TIMESTAMP + i * 1000} for i in range(count)]
    return {
        "codec": codec,
        "producerId": producer,
        "producerEpoch": epoch if producer >= 0 else -1,
        "baseSequence": sequence,
        "records": rows,
        **extra,
    }


def produce_body(s, topic, batches, acks=-1, partition=0, topic_id=None):
    records = {"batches": batches} if batches is not None else None
    resolved_id = topic_id or s.id_of(topic)
    topic_data = {
        "name@3-12": topic,
        "topicId@13+": resolved_id,
        "partitionData": [{"index": partition, "records": records}],
    }
    return {"acks": acks, "timeoutMs": 10000, "topicData": [topic_data]}


def produce(s):
    versions = range(3, 14)
    s.create("wire.produce")

    def send(label, batches, **extra):
        return s.request(label, "PRODUCE", versions, produce_body(s, "wire.produce", batches, **extra))

    send("one batch", [batch(3)])
    for codec in ("gzip", "snappy", "lz4", "zstd"):
        send(codec, [batch(3, codec=codec)])
    send("acks 1", [batch()], acks=1)
    send("acks 2", [batch()], acks=2)
    send("partition 7 of 1", [batch()], partition=7)
    s.request("absent topic", "PRODUCE", versions, produce_body(s, "wire.absent", [batch()], topic_id=ABSENT_ID))
    send("no batch", [])
    send("two batches", [batch(), batch()])
    send("bad CRC", [batch(flip=[60])])
    send("wrong CRC field", [batch(flip=[17])])
    send("truncated by 3 bytes", [batch(cut=3)])
    send("length too small", [batch(flip=[11])])
    send("magic 1", [batch(magic=1)])
    send("magic 0", [batch(magic=0)])
    send("base offset not 0", [batch(3, baseOffset=40)])
    send("negative partition", [batch()], partition=-1)
    send("wrong record count", [batch(3, flip=[60], fixCrc=True)])
    s.create("wire.produce.compressed", compression_type="zstd")
    s.request(
        "to a topic that compresses",
        "PRODUCE",
        versions,
        produce_body(s, "wire.produce.compressed", [batch(3, codec="gzip")]),
    )
    ends = [{"timestamp": -1, "partitionIndex": 0}]
    s.request(
        "log end", "LIST_OFFSETS", [7], {"replicaId": -1, "topics": [{"name": "wire.produce", "partitions": ends}]}
    )


def produce_idempotent(s):
    """Tests sequence gaps, stale epochs and retries (a broker remembers five batches), with Produce v11 only."""
    s.create("wire.idempotent", partitions=2)
    version = 11

    def step(label, record_batch, partition=0):
        body = produce_body(s, "wire.idempotent", [record_batch], partition=partition)
        result = s.raw("PRODUCE", version, body)
        # Ottla accepts an unknown producer's batch only on its retry, unless it starts at sequence 0.
        if result["response"]["responses"][0]["partitionResponses"][0]["errorCode"] == NOT_ENOUGH_REPLICAS:
            result = s.raw("PRODUCE", version, body)
        s.add_trace(label, version, s.normalize(result))

    for i in range(6):
        step(f"batch {i}", batch(2, 5000, 0, 2 * i))
    for i in (5, 3, 1, 0):
        step(f"batch {i} again", batch(2, 5000, 0, 2 * i))
    step("half of batch 5 again", batch(1, 5000, 0, 10))
    step("gap", batch(2, 5000, 0, 20))
    step("batch 6", batch(2, 5000, 0, 12))
    step("new producer, sequence 3", batch(1, 5001, 0, 3))
    step("new producer, sequence 0", batch(1, 5002, 0, 0))
    step("epoch 1, sequence 5", batch(1, 5000, 1, 5))
    step("epoch 1, sequence 0", batch(1, 5000, 1, 0))
    step("epoch 0 again", batch(1, 5000, 0, 14))
    step("sequence near the wrap", batch(2, 5003, 0, 2147483646))
    step("sequence 0 on another partition", batch(1, 5000, 1, 0), partition=1)
    step("transactional batch without a transaction", batch(1, 5005, 0, 0, transactional=True))
    s.request(
        "producers",
        "DESCRIBE_PRODUCERS",
        [0],
        {"topics": [{"name": "wire.idempotent", "partitionIndexes": [0, 1, 9]}]},
        extract=sort_producers,
    )
    s.request(
        "producers of an absent topic",
        "DESCRIBE_PRODUCERS",
        [0],
        {"topics": [{"name": "wire.absent", "partitionIndexes": [0]}]},
    )


def produce_misnumbered(s):
    """Produces records whose offset deltas are not 0, 1, 2, ..., which the broker must renumber.

    Unlike Ottla, Apache Kafka does not renumber uncompressed records, so its consumers see the wrong offsets. For the
    uncompressed topic, only the batch headers are therefore compared.
    """
    for topic, settings, hidden in (
        ("wire.misnumbered", {}, ["records"]),
        ("wire.misnumbered.gzip", {"compression_type": "gzip"}, ["sizeInBytes"]),
    ):
        s.create(topic, **settings)

        def step(label, topic=topic, **extra):
            s.request(f"{label} to {topic}", "PRODUCE", [11], produce_body(s, topic, [batch(3, fixCrc=True, **extra)]))

        for offsets in ([5, 6, 7], [2, 1, 0], [0, 0, 0], [-1, -2, -3], [0, 2, 4]):
            step(f"{offsets}", offsets=offsets)
        for label, sequence in (("first", 0), ("second", 3), ("second again", 3), ("gap", 9)):
            step(f"idempotent, {label},", offsets=[5, 6, 7], producer=6000, sequence=sequence)
        step("last offset delta beyond the records", offsets=[5, 6, 7], flip=[26])

        def stored(r, hidden=hidden):
            return [
                {k: v for k, v in item.items() if k not in hidden}
                for item in r["responses"][0]["partitions"][0]["records"]
            ]

        partition = {"partition": 0, "fetchOffset": 0, "partitionMaxBytes": 1 << 20}
        body = {
            "replicaId": -1,
            "maxBytes": 1 << 20,
            "sessionEpoch": -1,
            "topics": [{"topic": topic, "partitions": [partition]}],
        }
        s.request(f"contents of {topic}", "FETCH", [12], body, extract=stored)


def sort_producers(response):
    for topic in response["topics"]:
        for partition in topic["partitions"]:
            partition["activeProducers"].sort(key=lambda item: item["producerId"])
    return response


def fetch_body(
    s,
    topic,
    offset=0,
    topic_id=None,
    partition=0,
    limit=1 << 20,
    total=1 << 20,
    wait=0,
    minimum=0,
    isolation=0,
    **extra,
):
    partition_entry = {"partition": partition, "fetchOffset": offset, "partitionMaxBytes": limit, **extra}
    topic_entry = {"topic@4-12": topic, "topicId@13+": topic_id or s.id_of(topic), "partitions": [partition_entry]}
    return {
        "replicaId@4-14": -1,
        "maxWaitMs": wait,
        "minBytes": minimum,
        "maxBytes": total,
        "isolationLevel": isolation,
        "sessionEpoch@7+": -1,
        "topics": [topic_entry],
    }


def fetch(s):
    versions = range(4, 19)
    s.create("wire.fetch", partitions=2)
    for batches in ([batch(3)], [batch(2, codec="gzip")], [batch(1)]):
        s.raw("PRODUCE", 11, produce_body(s, "wire.fetch", batches))

    def body(offset=0, topic="wire.fetch", **extra):
        return fetch_body(s, topic, offset, **extra)

    s.request("from 0", "FETCH", versions, body())
    s.request("from the middle of a batch", "FETCH", versions, body(4))
    s.request("from the end", "FETCH", versions, body(6))
    s.request("past the end", "FETCH", versions, body(7))
    s.request("negative offset", "FETCH", versions, body(-5))
    s.request("read committed", "FETCH", versions, body(isolation=1))
    s.request("one byte per partition", "FETCH", versions, body(limit=1))
    s.request("one byte in total", "FETCH", versions, body(total=1))
    s.request("limit of one batch", "FETCH", versions, body(limit=100))
    s.request("partition 9 of 2", "FETCH", versions, body(partition=9))
    s.request("absent topic", "FETCH", versions, body(topic="wire.absent", topic_id=ABSENT_ID))
    s.request("leader epoch 0", "FETCH", range(9, 19), body(currentLeaderEpoch=0))
    s.request("leader epoch 99", "FETCH", range(9, 19), body(currentLeaderEpoch=99))
    s.request("last fetched epoch 0", "FETCH", range(12, 19), body(**{"lastFetchedEpoch@12+": 0}))
    s.request("empty partition", "FETCH", versions, body(partition=1))
    s.request("max wait expires", "FETCH", [12, 18], body(6, wait=50, minimum=1))


def fetch_sessions(s):
    s.create("wire.sessions", partitions=2)

    def run_version(version):
        def label(text):
            return f"{text}, version {version}"

        session = {"id": 0}

        def step(text, epoch, partitions, forget=(), session_id=None):
            topic_entry = {"topic@7-12": "wire.sessions", "topicId@13+": s.id_of("wire.sessions")}
            body = {
                "replicaId@7-14": -1,
                "maxWaitMs": 0,
                "minBytes": 0,
                "maxBytes": 1 << 20,
                "sessionId": session["id"] if session_id is None else session_id,
                "sessionEpoch": epoch,
                "topics": [
                    {
                        **topic_entry,
                        "partitions": [
                            {"partition": p, "fetchOffset": o, "partitionMaxBytes": 1 << 20} for p, o in partitions
                        ],
                    }
                ]
                if partitions
                else [],
                "forgottenTopicsData": [{**topic_entry, "partitions": list(forget)}] if forget else [],
            }
            result = s.raw("FETCH", version, body)
            session["id"] = result.get("response", {}).get("sessionId") or session["id"]
            s.add_trace(label(text), version, s.normalize(result))

        end = s.raw(
            "LIST_OFFSETS",
            7,
            {
                "replicaId": -1,
                "topics": [{"name": "wire.sessions", "partitions": [{"timestamp": -1, "partitionIndex": 0}]}],
            },
        )
        at = end["response"]["topics"][0]["partitions"][0]["offset"]
        step("new session", 0, [(0, at), (1, 0)])
        step("nothing new", 1, [])
        s.raw("PRODUCE", 11, produce_body(s, "wire.sessions", [batch()]))
        step("one partition has new records", 2, [])
        step("fetch offset advanced", 3, [(0, at + 1)])
        step("one forgotten", 4, [], forget=[1])
        step("wrong epoch", 9, [])
        step("absent session", 1, [], session_id=12345)
        step("closed", -1, [])

    for version in (7, 12, 13, 18):
        run_version(version)


def list_offsets(s):
    versions = range(1, 12)
    s.create("wire.list", partitions=2)
    s.raw("PRODUCE", 11, produce_body(s, "wire.list", [batch(5)]))
    s.raw("PRODUCE", 11, produce_body(s, "wire.list", [batch(3, codec="lz4")]))

    def send(label, timestamp, topic="wire.list", partition=0, min_version=1, **extra):
        rows = [{"partitionIndex": partition, "timestamp": timestamp, **extra}]
        s.request(
            label,
            "LIST_OFFSETS",
            range(min_version, 12),
            {"replicaId": -1, "topics": [{"name": topic, "partitions": rows}]},
        )

    for timestamp in (-1, -2, -3, -4, -5, -6, -7):
        send(f"timestamp {timestamp}", timestamp)
    for seconds in (-10, 0, 1.5, 2, 4, 4.001):
        send(f"{seconds} s after the first", int(BASE_TIMESTAMP + seconds * 1000))
    send("empty partition by time", BASE_TIMESTAMP, partition=1)
    send("empty partition, latest", -1, partition=1)
    send("empty partition, max timestamp", -3, partition=1)
    send("partition 9 of 2", -1, partition=9)
    send("absent topic", -1, topic="wire.absent")
    send("leader epoch 0", -1, min_version=4, currentLeaderEpoch=0)
    send("leader epoch 99", -1, min_version=4, currentLeaderEpoch=99)
    twice = [{"partitionIndex": 0, "timestamp": -1}, {"partitionIndex": 0, "timestamp": -2}]
    s.request(
        "duplicate partition",
        "LIST_OFFSETS",
        versions,
        {"replicaId": -1, "topics": [{"name": "wire.list", "partitions": twice}]},
    )


def offset_for_leader_epoch(s):
    s.create("wire.epochs")
    s.raw("PRODUCE", 11, produce_body(s, "wire.epochs", [batch(5)]))
    for topic, partition, epoch, current in (
        ("wire.epochs", 0, 0, -1),
        ("wire.epochs", 0, 5, -1),
        ("wire.epochs", 0, -1, -1),
        ("wire.epochs", 0, 0, 0),
        ("wire.epochs", 0, 0, 9),
        ("wire.epochs", 3, 0, -1),
        ("wire.absent", 0, 0, -1),
    ):
        rows = [{"partition": partition, "leaderEpoch": epoch, "currentLeaderEpoch": current}]
        body = {"replicaId@3+": -1, "topics": [{"topic": topic, "partitions": rows}]}
        s.request(f"{topic}-{partition} epoch {epoch}, current {current}", "OFFSET_FOR_LEADER_EPOCH", range(2, 5), body)


def metadata(s):
    versions = range(0, 14)
    s.create("wire.metadata", partitions=2)
    s.create("wire.metadata.two")

    def own_only(response):
        return {
            **response,
            "topics": [topic for topic in response["topics"] if (topic["name"] or "").startswith("wire.metadata")],
        }

    def sort_response(response):
        return {**response, "topics": sorted(response["topics"], key=lambda topic: str(topic["name"]))}

    s.request("by name", "METADATA", versions, {"topics": [{"name": "wire.metadata"}]})
    s.request(
        "absent", "METADATA", range(4, 14), {"topics": [{"name": "wire.absent"}], "allowAutoTopicCreation": False}
    )
    s.request("bad name", "METADATA", versions, {"topics": [{"name": "wire.metadata bad!"}]})
    s.request("empty name", "METADATA", versions, {"topics": [{"name": ""}]})
    s.request(
        "duplicate name",
        "METADATA",
        versions,
        {"topics": [{"name": "wire.metadata.two"}, {"name": "wire.metadata.two"}]},
    )
    s.request(
        "all", "METADATA", versions, {"topics@1+": None}, extract=lambda response: sort_response(own_only(response))
    )
    s.request("none", "METADATA", range(1, 14), {"topics": []})
    s.request("by id", "METADATA", range(12, 14), {"topics": [{"name": None, "topicId": s.id_of("wire.metadata")}]})
    s.request("by an absent id", "METADATA", range(12, 14), {"topics": [{"name": None, "topicId": ABSENT_ID}]})
    s.request(
        "by id at a version without id support",
        "METADATA",
        range(10, 12),
        {"topics": [{"name": None, "topicId": s.id_of("wire.metadata")}]},
    )
    s.request(
        "authorized operations",
        "METADATA",
        range(8, 14),
        {
            "topics": [{"name": "wire.metadata"}],
            "includeClusterAuthorizedOperations@8-10": True,
            "includeTopicAuthorizedOperations": True,
        },
    )
    for version in versions:  # auto-creation may complete asynchronously
        body = {"topics": [{"name": f"wire.metadata.auto.{version}"}]}
        for _ in range(100):
            if (result := s.raw("METADATA", version, body))["response"]["topics"][0]["errorCode"] == 0:
                break
            time.sleep(0.05)
        s.add_trace("auto-created", version, s.normalize(result))


def init_producer_id(s):
    def mask_id(response):
        return {**response, "producerId": "ID" if response["producerId"] >= 0 else -1}

    def has_producer_ids():
        response = s.raw("INIT_PRODUCER_ID", 5, {"transactionalId": None})["response"]
        return response["errorCode"] != COORDINATOR_LOAD_IN_PROGRESS

    wait_until(has_producer_ids, "the broker has no producer ids")
    s.request(
        "idempotent",
        "INIT_PRODUCER_ID",
        range(0, 7),
        {"transactionalId": None, "transactionTimeoutMs": 60000},
        extract=mask_id,
    )
    s.request(
        "empty transactional id",
        "INIT_PRODUCER_ID",
        range(0, 7),
        {"transactionalId": "", "transactionTimeoutMs": 60000},
        extract=mask_id,
    )
    s.request(
        "epoch without an id",
        "INIT_PRODUCER_ID",
        range(3, 7),
        {"transactionalId": None, "transactionTimeoutMs": 60000, "producerEpoch": 3},
        extract=mask_id,
    )


def create_topics(s):
    versions = range(2, 8)

    def send(label, topic, extract=count_configs, **extra):
        s.request(
            label,
            "CREATE_TOPICS",
            versions,
            lambda v: {"topics": [topic(v)], "timeoutMs": 10000, **extra},
            extract=extract,
        )

    def name(kind):
        return lambda v, **extra: {
            "name": f"wire.create.{kind}.{v}",
            "numPartitions": 1,
            "replicationFactor": 1,
            **extra,
        }

    send("new", name("new"), extract=sort_configs)
    send("again", name("new"))
    send("validate only", name("tried"), validateOnly=True)
    send("validate only, again", name("tried"), validateOnly=True)
    send("defaults", lambda v: name("defaults")(v, numPartitions=-1, replicationFactor=-1))
    send("no partitions", lambda v: name("none")(v, numPartitions=0))
    send("two replicas", lambda v: name("two")(v, replicationFactor=2))
    send("no replicas", lambda v: name("zero")(v, replicationFactor=0))
    send(
        "with configuration",
        lambda v: name("set")(
            v, configs=[{"name": "segment.bytes", "value": "2097152"}, {"name": "retention.ms", "value": "1000"}]
        ),
    )
    send("null configuration", lambda v: name("null")(v, configs=[{"name": "segment.bytes", "value": None}]))
    send("unknown configuration", lambda v: name("odd")(v, configs=[{"name": "no.such", "value": "1"}]))
    send("bad value", lambda v: name("bad")(v, configs=[{"name": "segment.bytes", "value": "much"}]))
    send("bad value of a list", lambda v: name("bad")(v, configs=[{"name": "cleanup.policy", "value": "burn"}]))
    assignments = [{"partitionIndex": 0, "brokerIds": [1]}, {"partitionIndex": 1, "brokerIds": [1]}]
    send(
        "manual assignment",
        lambda v: name("placed")(v, numPartitions=-1, replicationFactor=-1, assignments=assignments),
    )
    send("manual assignment and partition count", lambda v: name("both")(v, assignments=assignments))
    send(
        "assigned to an absent broker",
        lambda v: name("far")(
            v, numPartitions=-1, replicationFactor=-1, assignments=[{"partitionIndex": 0, "brokerIds": [9]}]
        ),
    )
    send(
        "assignment with a gap",
        lambda v: name("gap")(
            v, numPartitions=-1, replicationFactor=-1, assignments=[{"partitionIndex": 1, "brokerIds": [1]}]
        ),
    )
    send("empty name", lambda v: {"name": "", "numPartitions": 1, "replicationFactor": 1})
    send("name of dots", lambda v: {"name": "..", "numPartitions": 1, "replicationFactor": 1})
    send("bad name", lambda v: {"name": "bad name", "numPartitions": 1, "replicationFactor": 1})
    send("long name", lambda v: {"name": "l" * 250, "numPartitions": 1, "replicationFactor": 1})
    send("colliding name", lambda v: {"name": f"wire_create.new.{v}", "numPartitions": 1, "replicationFactor": 1})
    s.request(
        "duplicate name",
        "CREATE_TOPICS",
        versions,
        lambda v: {"topics": [name("twice")(v), name("twice")(v)], "timeoutMs": 10000},
    )


def count_configs(response):
    for topic in response["topics"]:
        if topic.get("configs"):
            topic["configs"] = len(topic["configs"])
    return response


def sort_configs(response):
    for topic in response["topics"]:
        if topic.get("configs"):
            topic["configs"].sort(key=lambda item: item["name"])
    return response


def delete_topics(s):
    for version in range(1, 7):
        s.create(f"wire.delete.{version}")

    def by_name(v):
        return {"timeoutMs": 10000, "topicNames@1-5": [f"wire.delete.{v}"], "topics@6+": [{"name": f"wire.delete.{v}"}]}

    s.request("by name", "DELETE_TOPICS", range(1, 7), by_name)
    s.request("again", "DELETE_TOPICS", range(1, 7), by_name)
    s.create("wire.delete.id")
    by_id = {"timeoutMs": 10000, "topics": [{"name": None, "topicId": s.id_of("wire.delete.id")}]}
    s.request("by id", "DELETE_TOPICS", [6], by_id)
    s.request("by id again", "DELETE_TOPICS", [6], by_id)
    s.request(
        "by an absent id", "DELETE_TOPICS", [6], {"timeoutMs": 10000, "topics": [{"name": None, "topicId": ABSENT_ID}]}
    )
    s.request("by neither", "DELETE_TOPICS", [6], {"timeoutMs": 10000, "topics": [{"name": None}]})


def create_partitions(s):
    s.create("wire.grow")

    def send(label, body):
        return s.request(label, "CREATE_PARTITIONS", range(0, 4), body)

    def grow(count, topic="wire.grow", assignments=None, **extra):
        return {"topics": [{"name": topic, "count": count, "assignments": assignments}], "timeoutMs": 10000, **extra}

    send("validate only", grow(20, validateOnly=True))
    send("grown", lambda v: grow(2 + v))
    send("same count", lambda v: grow(5))
    send("fewer", lambda v: grow(1))
    send("zero", lambda v: grow(0))
    send("absent topic", lambda v: grow(3, "wire.absent"))
    send("manual assignment", lambda v: grow(6 + v, assignments=[{"brokerIds": [1]}]))
    send("assigned to an absent broker", lambda v: grow(10, assignments=[{"brokerIds": [7]}]))
    send("too few assignments", lambda v: grow(20, assignments=[{"brokerIds": [1]}]))
    s.request(
        "duplicate topic",
        "CREATE_PARTITIONS",
        [3],
        {"topics": [{"name": "wire.grow", "count": 30, "assignments": None}] * 2, "timeoutMs": 10000},
    )


def delete_records(s):
    s.create("wire.trim")
    s.raw("PRODUCE", 11, produce_body(s, "wire.trim", [batch(9)]))
    for label, topic, partition, offset in (
        ("to 3", "wire.trim", 0, 3),
        ("back to 1", "wire.trim", 0, 1),
        ("past the end", "wire.trim", 0, 99),
        ("to -2", "wire.trim", 0, -2),
        ("partition 5 of 1", "wire.trim", 5, 0),
        ("absent topic", "wire.absent", 0, 0),
        ("to the high watermark", "wire.trim", 0, -1),
    ):
        rows = [{"partitionIndex": partition, "offset": offset}]
        s.request(
            label, "DELETE_RECORDS", range(0, 3), {"topics": [{"name": topic, "partitions": rows}], "timeoutMs": 10000}
        )


TOPIC, BROKER = 2, 4


def describe_configs(s):
    versions = range(1, 5)
    s.create("wire.configs", segment_bytes=2097152)

    def sort_response(response):
        return {
            **response,
            "results": [
                {**item, "configs": sorted(item["configs"] or [], key=lambda c: c["name"])}
                for item in response["results"]
            ],
        }

    def send(label, kind, name, keys, **extra):
        body = {"resources": [{"resourceType": kind, "resourceName": name, "configurationKeys": keys}], **extra}
        s.request(label, "DESCRIBE_CONFIGS", versions, body, extract=sort_response)

    send("two keys", TOPIC, "wire.configs", ["segment.bytes", "retention.ms"])
    send("two keys with synonyms", TOPIC, "wire.configs", ["segment.bytes", "retention.ms"], includeSynonyms=True)
    send("documentation", TOPIC, "wire.configs", ["segment.bytes"], **{"includeDocumentation@3+": True})
    send("all keys with synonyms", TOPIC, "wire.configs", None, includeSynonyms=True)
    send("absent key", TOPIC, "wire.configs", ["no.such"])
    send("no keys", TOPIC, "wire.configs", [])
    send("absent topic", TOPIC, "wire.absent", None)
    send("bad topic", TOPIC, "bad name", None)
    send("broker", BROKER, "1", ["log.segment.bytes", "message.max.bytes", "num.partitions"], includeSynonyms=True)
    send("cluster default", BROKER, "", ["log.segment.bytes"], includeSynonyms=True)
    send("absent broker", BROKER, "9", None)
    send("non-numeric broker id", BROKER, "one", None)
    send("unknown resource type", 77, "x", None)


def alter_configs(s):
    s.create("wire.alter", segment_bytes=2097152)

    def describe(label):
        return s.request(
            label,
            "DESCRIBE_CONFIGS",
            [4],
            {
                "resources": [
                    {
                        "resourceType": TOPIC,
                        "resourceName": "wire.alter",
                        "configurationKeys": ["segment.bytes", "retention.ms", "cleanup.policy", "max.message.bytes"],
                    }
                ]
            },
            extract=lambda r: sorted(
                f"{c['name']}={c['value']} from {c['configSource']}" for c in r["results"][0]["configs"]
            ),
        )

    def incremental(label, entries, kind=TOPIC, name="wire.alter", **extra):
        rows = [{"name": key, "configOperation": operation, "value": value} for key, operation, value in entries]
        s.request(
            label,
            "INCREMENTAL_ALTER_CONFIGS",
            range(0, 2),
            {"resources": [{"resourceType": kind, "resourceName": name, "configs": rows}], **extra},
        )
        describe(f"after: {label}")

    set_to, delete, append, subtract = 0, 1, 2, 3
    incremental("set", [("max.message.bytes", set_to, "5000")])
    incremental("validate only", [("max.message.bytes", set_to, "6000")], validateOnly=True)
    incremental("delete", [("segment.bytes", delete, None)])
    incremental("append to a list", [("cleanup.policy", append, "delete")])
    incremental("subtract from a list", [("cleanup.policy", subtract, "compact")])
    incremental("append to a number", [("max.message.bytes", append, "1")])
    incremental("null value", [("max.message.bytes", set_to, None)])
    incremental("bad value", [("max.message.bytes", set_to, "-7")])
    incremental("absent key", [("no.such", set_to, "1")])
    incremental("duplicate key", [("max.message.bytes", set_to, "1"), ("max.message.bytes", delete, None)])
    incremental("absent topic", [("max.message.bytes", set_to, "1")], name="wire.absent")
    incremental("absent broker", [("log.segment.bytes", set_to, "104857600")], kind=BROKER, name="99")
    incremental("read-only broker config", [("node.id", set_to, "5")], kind=BROKER, name="1")
    incremental("unknown resource type", [("x", set_to, "5")], kind=99, name="x")

    def replace_all(label, entries, **extra):
        rows = [{"name": key, "value": value} for key, value in entries]
        s.request(
            label,
            "ALTER_CONFIGS",
            range(0, 3),
            {"resources": [{"resourceType": TOPIC, "resourceName": "wire.alter", "configs": rows}], **extra},
        )
        describe(f"after: {label}")

    replace_all("all replaced", [("retention.ms", "5000")])
    replace_all("all removed", [])
    replace_all("all, bad value", [("retention.ms", "x")])
    replace_all("all, validate only", [("retention.ms", "7000")], validateOnly=True)


def describe_cluster(s):
    s.request("cluster", "DESCRIBE_CLUSTER", range(0, 3), {"includeClusterAuthorizedOperations": True})
    s.request("without operations", "DESCRIBE_CLUSTER", range(0, 3), {})
    s.request("endpoints of controllers", "DESCRIBE_CLUSTER", range(1, 3), {"endpointType": 2})
    s.request("unknown endpoint type", "DESCRIBE_CLUSTER", range(1, 3), {"endpointType": 9})


def describe_topic_partitions(s):
    s.create("wire.parts", partitions=3)
    s.create("wire.parts.two")

    def send(label, body):
        return s.request(label, "DESCRIBE_TOPIC_PARTITIONS", [0], body)

    names = [{"name": "wire.parts"}, {"name": "wire.parts.two"}, {"name": "wire.absent"}]
    send("three topics", {"topics": names})
    send("two partitions", {"topics": names, "responsePartitionLimit": 2})
    send(
        "from a cursor",
        {"topics": names, "responsePartitionLimit": 2, "cursor": {"topicName": "wire.parts", "partitionIndex": 2}},
    )
    send(
        "cursor outside the requested topics",
        {"topics": names[:1], "cursor": {"topicName": "wire.parts.two", "partitionIndex": 0}},
    )
    send("bad name", {"topics": [{"name": "bad name"}]})


def describe_log_dirs(s):
    s.create("wire.dirs", partitions=2)
    s.raw("PRODUCE", 11, produce_body(s, "wire.dirs", [batch(4)]))

    def sort_response(r):
        return {
            **r,
            "results": [
                {
                    **item,
                    "topics": [
                        {**t, "partitions": sorted(t["partitions"], key=lambda p: p["partitionIndex"])}
                        for t in item["topics"]
                    ],
                }
                for item in r["results"]
            ],
        }

    s.request(
        "two partitions",
        "DESCRIBE_LOG_DIRS",
        range(1, 6),
        {"topics": [{"topic": "wire.dirs", "partitions": [0, 1]}]},
        extract=sort_response,
    )
    s.request(
        "absent topic", "DESCRIBE_LOG_DIRS", range(1, 6), {"topics": [{"topic": "wire.absent", "partitions": [0]}]}
    )
    s.request("none", "DESCRIBE_LOG_DIRS", range(1, 6), {"topics": []})


def list_config_resources(s):
    s.create("wire.resources")

    def own_only(r):
        return {
            **r,
            "configResources": [
                item for item in r["configResources"] if item["resourceName"] in ("wire.resources", "1")
            ],
        }

    s.request("topics", "LIST_CONFIG_RESOURCES", [1], {"resourceTypes": [TOPIC]}, extract=own_only)
    s.request("brokers", "LIST_CONFIG_RESOURCES", [1], {"resourceTypes": [BROKER]}, extract=own_only)
    s.request(
        "all",
        "LIST_CONFIG_RESOURCES",
        range(0, 2),
        {},
        extract=lambda r: {**own_only(r), "configResources": sorted(own_only(r)["configResources"], key=str)},
    )
    s.request("unknown resource type", "LIST_CONFIG_RESOURCES", [1], {"resourceTypes": [99]})


API_KEYS = {
    "Produce": 0,
    "Fetch": 1,
    "ListOffsets": 2,
    "Metadata": 3,
    "ApiVersions": 18,
    "CreateTopics": 19,
    "DeleteTopics": 20,
    "DeleteRecords": 21,
    "InitProducerId": 22,
    "OffsetForLeaderEpoch": 23,
    "DescribeConfigs": 32,
    "AlterConfigs": 33,
    "DescribeLogDirs": 35,
    "CreatePartitions": 37,
    "IncrementalAlterConfigs": 44,
    "DescribeCluster": 60,
    "DescribeProducers": 61,
    "ListConfigResources": 74,
    "DescribeTopicPartitions": 75,
    "OffsetCommit": 8,
    "OffsetFetch": 9,
    "FindCoordinator": 10,
    "JoinGroup": 11,
    "Heartbeat": 12,
    "LeaveGroup": 13,
    "SyncGroup": 14,
    "DescribeGroups": 15,
    "ListGroups": 16,
    "DeleteGroups": 42,
    "OffsetDelete": 47,
    "AddPartitionsToTxn": 24,
    "AddOffsetsToTxn": 25,
    "EndTxn": 26,
    "WriteTxnMarkers": 27,
    "TxnOffsetCommit": 28,
    "DescribeTransactions": 65,
    "ListTransactions": 66,
}


def api_versions(s):
    served = {API_KEYS[name] for name in SUPPORTED_APIS}
    # These fields are not compared, because Ottla and Apache Kafka support different features.
    features = ("supportedFeatures", "finalizedFeatures", "finalizedFeaturesEpoch")

    def extract(response):
        fields = {key: value for key, value in response.items() if key not in features}
        return {
            **fields,
            "apiKeys": sorted(
                (item for item in response["apiKeys"] if item["apiKey"] in served), key=lambda item: item["apiKey"]
            ),
        }

    software = {"clientSoftwareName@3+": "conformance", "clientSoftwareVersion@3+": "1.0"}
    s.request("versions", "API_VERSIONS", range(0, 6), software, extract=extract)
    s.request(
        "bad software name",
        "API_VERSIONS",
        range(3, 6),
        {"clientSoftwareName": "-!", "clientSoftwareVersion": "1"},
        extract=extract,
    )
    s.request("no software name", "API_VERSIONS", range(3, 6), {}, extract=extract)
    s.request("future version", "API_VERSIONS", [9, 99], {}, extract=extract)
    s.request("another cluster's id", "API_VERSIONS", [5], {**software, "clusterId": "x", "nodeId": 1}, extract=extract)
    s.request("another node's id", "API_VERSIONS", [5], {**software, "nodeId": 42}, extract=extract)


def frames(s):
    """Sends malformed frames, and traces whether the broker responds or closes the connection."""

    def header(key, version):
        return f"{key:04x}{version:04x}0000004d" + "0001" + "63"

    def framed(body):
        return f"{len(body) // 2:08x}" + body

    for label, frame in {
        "absent API": framed(header(999, 0)),
        "negative API": framed("ffff00000000004d000163"),
        "API of controllers only": framed(header(52, 0)),
        "Produce at version 0": framed(header(0, 0) + "00" * 20),
        "Produce at version 99": framed(header(0, 99) + "00" * 20),
        "Metadata at version -1": framed("0003ffff0000004d000163"),
        "empty frame": "00000000",
        "frame of three bytes": "00000003000000",
        "negative length": "ffffffff",
        "length of 1 GiB": "40000000" + header(3, 1),
        "HTTP": b"GET / HTTP/1.1\r\n\r\n".hex(),
        "TLS hello": "16030100a5010000a1030365c1",
        "Metadata with a truncated body": framed(header(3, 1) + "0000"),
        "Metadata with an oversized array length": framed(header(3, 1) + "7fffffff0001"),
        "Metadata with an oversized string length": framed(header(3, 1) + "000000017fff61"),
        "Metadata with trailing bytes": framed(header(3, 1) + "00000000" + "78797a"),
        "Metadata for a topic whose name is not UTF-8": framed(header(3, 1) + "00000001" + "0004636166e9"),
        "Metadata with a count of -5": framed(header(3, 1) + "fffffffb"),
        "CreateTopics without topics, with trailing bytes": framed(
            header(19, 2) + "00000000" + "00001000" + "00" + "00"
        ),
        "Fetch with a tagged field larger than its declared size": framed(
            header(1, 12)
            + "00"
            + "ffffffff"
            + "00" * 8
            + "00100000"
            + "00" * 5
            + "ffffffff"
            + "010101"
            + "01"
            + "0000"
            + "036162"
        ),
    }.items():
        result = s.agent.request(op="frame", hex=frame, connection=label, silent_after_ms=1500)["ok"]
        s.trace.append({label: sorted(result)})


CASES = {
    "ApiVersions": api_versions,
    "Metadata": metadata,
    "Produce": produce,
    "Produce-idempotent": produce_idempotent,
    "Produce-misnumbered": produce_misnumbered,
    "Fetch": fetch,
    "Fetch-sessions": fetch_sessions,
    "ListOffsets": list_offsets,
    "OffsetForLeaderEpoch": offset_for_leader_epoch,
    "InitProducerId": init_producer_id,
    "CreateTopics": create_topics,
    "DeleteTopics": delete_topics,
    "CreatePartitions": create_partitions,
    "DeleteRecords": delete_records,
    "DescribeConfigs": describe_configs,
    "AlterConfigs": alter_configs,
    "DescribeCluster": describe_cluster,
    "DescribeTopicPartitions": describe_topic_partitions,
    "DescribeLogDirs": describe_log_dirs,
    "ListConfigResources": list_config_resources,
    "frames": frames,
}
