"""The kafka-python agent."""

import sys
import time

from kafka import ConsumerRebalanceListener, KafkaAdminClient, KafkaConsumer, KafkaProducer, TopicPartition
from kafka.admin import ConfigResource
from kafka.coordinator.assignors.cooperative_sticky import CooperativeStickyAssignor
from kafka.coordinator.assignors.range import RangePartitionAssignor
from kafka.coordinator.assignors.roundrobin import RoundRobinPartitionAssignor
from kafka.errors import KafkaError
from kafka.structs import OffsetAndMetadata

import members
from agent import ClientError, decode, row, serve

BOOTSTRAP = sys.argv[1]
MAX_BYTES = 16 << 20
ASSIGNORS = {
    "range": RangePartitionAssignor,
    "roundrobin": RoundRobinPartitionAssignor,
    "cooperative-sticky": CooperativeStickyAssignor,
}
producers = {}


def producer_key(request):
    return request.get("producer") or (request["acks"], request["codec"], request["idempotent"])


def producer(request):
    key = producer_key(request)
    if key not in producers:
        acks = request["acks"] if request["acks"] == "all" else int(request["acks"])
        producers[key] = KafkaProducer(
            bootstrap_servers=BOOTSTRAP,
            acks=acks,
            compression_type=None if request["codec"] == "none" else request["codec"],
            enable_idempotence=request["idempotent"],
            max_request_size=MAX_BYTES,
            linger_ms=20,
        )
    return producers[key]


def produce(request):
    client = producer(request)
    futures = [
        client.send(
            request["topic"],
            key=decode(key),
            value=decode(value),
            partition=partition,
            timestamp_ms=timestamp,
            headers=[(name, decode(data)) for name, data in headers],
        )
        for partition, key, value, headers, timestamp in request["records"]
    ]
    client.flush(40)
    try:
        result = [future.get(40).offset for future in futures]
    except KafkaError as error:
        # Discard the producer, because some errors leave it unusable.
        producers.pop(producer_key(request)).close(0)
        raise ClientError(type(error).__name__) from error
    return {"offsets": result if request["acks"] != "0" else []}


def consumer(reset="none", isolation="read_uncommitted"):
    return KafkaConsumer(
        bootstrap_servers=BOOTSTRAP,
        group_id=None,
        enable_auto_commit=False,
        auto_offset_reset=reset,
        isolation_level=isolation,
        fetch_max_wait_ms=100,
        max_partition_fetch_bytes=MAX_BYTES,
        fetch_max_bytes=4 * MAX_BYTES,
        check_crcs=True,
    )


def consume(request):
    reset = request.get("reset", "none")
    client = consumer("none" if reset == "error" else reset, request.get("isolation", "read_uncommitted"))
    rows, deadline = [], time.monotonic() + request["timeout_ms"] / 1000
    partitions = [TopicPartition(request["topic"], p) for p in request["partitions"]]
    try:
        client.assign(partitions)
        if request["from"] == "earliest":
            client.seek_to_beginning(*partitions)
        elif request["from"] == "latest":
            client.seek_to_end(*partitions)
        else:
            for partition in partitions:
                client.seek(partition, request["from"])
        while len(rows) < request["count"] and time.monotonic() < deadline:
            for batch in client.poll(200, max_records=request["count"] - len(rows)).values():
                rows += [row(m.partition, m.offset, m.timestamp, m.key, m.value, m.headers) for m in batch]
    except KafkaError as error:
        raise ClientError(type(error).__name__) from error
    finally:
        client.close()
    return {"records": rows}


def offsets(request):
    client, partition, at = consumer(), TopicPartition(request["topic"], request["partition"]), request["at"]
    try:
        if at == "earliest":
            return {"offset": client.beginning_offsets([partition])[partition]}
        if at == "latest":
            return {"offset": client.end_offsets([partition])[partition]}
        result = client.offsets_for_times({partition: at})[partition]
        return {"offset": result and result.offset, "timestamp": result and result.timestamp}
    except KafkaError as error:
        raise ClientError(type(error).__name__) from error
    finally:
        client.close()


def init_transactions(request):
    client = KafkaProducer(bootstrap_servers=BOOTSTRAP, transactional_id=request["transactional_id"], linger_ms=20)
    producers[request["producer"]] = client
    client.init_transactions()


def send_offsets(request):
    positions = {TopicPartition(request["topic"], 0): OffsetAndMetadata(request["offset"])}
    producer(request).send_offsets_to_transaction(positions, request["group"])


def transaction_operation(action):
    """Wraps `action` as an operation that reports errors by name."""

    def operation(request):
        try:
            action(request)
        except KafkaError as error:
            raise ClientError(type(error).__name__) from error

    return operation


TRANSACTION_OPERATIONS = {
    "init_transactions": init_transactions,
    "begin_transaction": lambda r: producer(r).begin_transaction(),
    "send_offsets": send_offsets,
    "commit_transaction": lambda r: producer(r).commit_transaction(),
    "abort_transaction": lambda r: producer(r).abort_transaction(),
}
TRANSACTION_OPERATIONS = {name: transaction_operation(action) for name, action in TRANSACTION_OPERATIONS.items()}


class Listener(ConsumerRebalanceListener):
    def __init__(self, member):
        self.member = member

    def on_partitions_assigned(self, assigned):
        self.member.assigned(assigned)

    def on_partitions_revoked(self, revoked):
        self.member.revoked(revoked)


class Member(members.Member):
    def open(self, request):
        self.client = KafkaConsumer(
            bootstrap_servers=BOOTSTRAP,
            client_id=request["member"],
            group_id=request["group"],
            group_instance_id=request["instance"],
            enable_auto_commit=False,
            auto_offset_reset=request["reset"],
            partition_assignment_strategy=[ASSIGNORS[request["strategy"]]],
            session_timeout_ms=request["session_timeout_ms"],
            heartbeat_interval_ms=request["heartbeat_interval_ms"],
            fetch_max_wait_ms=100,
            reconnect_backoff_max_ms=500,
        )
        self.client.subscribe(request["topics"], listener=Listener(self))
        # Load the metadata before joining. Otherwise a group leader can assign no partitions, and rejoin when the
        # metadata arrives. If a poll times out during that rejoin, kafka-python 3.0 never resumes its heartbeats.
        for topic in request["topics"]:
            self.client.partitions_for_topic(topic)

    def poll(self):
        return [
            members.row(m.topic, m.partition, m.offset, m.value)
            for batch in self.client.poll(50).values()
            for m in batch
        ]

    def commit(self):
        self.client.commit()

    def close(self):
        self.client.close()


def admin_operation(action):
    """Wraps `action` as an operation that runs with a new admin client."""

    def operation(request):
        client = KafkaAdminClient(bootstrap_servers=BOOTSTRAP)
        try:
            return action(client, request)
        except KafkaError as error:
            raise ClientError(type(error).__name__) from error
        finally:
            client.close()

    return operation


def get_config(client, request):
    result = client.describe_configs([ConfigResource("topic", request["topic"], {request["key"]: None})])
    return result["topic"][request["topic"]][request["key"]]["value"]


ADMIN_OPERATIONS = {
    "create_topic": lambda client, r: client.create_topics({r["topic"]: {"num_partitions": r["count"]}}),
    "list_topics": lambda client, r: client.list_topics(),
    "count_partitions": lambda client, r: len(client.describe_topics([r["topic"]])[0]["partitions"]),
    "add_partitions": lambda client, r: client.create_partitions({r["topic"]: r["count"]}),
    "set_config": lambda client, r: client.alter_configs([ConfigResource("topic", r["topic"], {r["key"]: r["value"]})]),
    "get_config": get_config,
    "list_nodes": lambda client, r: [node["broker_id"] for node in client.describe_cluster()["brokers"]],
    "list_groups": lambda client, r: [group["group_id"] for group in client.list_groups()],
    "delete_group": lambda client, r: client.delete_groups([r["group"]]),
    "delete_topic": lambda client, r: client.delete_topics([r["topic"]]),
}
ADMIN_OPERATIONS = {name: admin_operation(action) for name, action in ADMIN_OPERATIONS.items()}

serve(
    {
        "produce": produce,
        "consume": consume,
        "offsets": offsets,
        **TRANSACTION_OPERATIONS,
        **ADMIN_OPERATIONS,
        **members.operations(Member),
    }
)
