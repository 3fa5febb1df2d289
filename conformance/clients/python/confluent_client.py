"""The confluent-kafka (librdkafka) agent."""

import sys
import time

from confluent_kafka import Consumer, KafkaError, KafkaException, Producer, TopicPartition
from confluent_kafka.admin import AdminClient, AlterConfigOpType, ConfigEntry, ConfigResource, NewPartitions, NewTopic

import members
from agent import SECURITY, ClientError, decode, row, serve

CONNECTION = {"bootstrap.servers": sys.argv[1], **SECURITY}
MAX_BYTES = 16 << 20
producers = {}


def producer(request):
    if "producer" in request:
        return producers[request["producer"]]
    key = (request["acks"], request["codec"], request["idempotent"])
    if key not in producers:
        producers[key] = Producer(
            {
                **CONNECTION,
                "acks": request["acks"],
                "compression.type": request["codec"],
                "enable.idempotence": request["idempotent"],
                "message.max.bytes": MAX_BYTES,
                "linger.ms": 20,
                "delivery.timeout.ms": 30000,
                "reconnect.backoff.max.ms": 500,
            }
        )
    return producers[key]


def produce(request):
    client, reports = producer(request), {}

    def delivered(index):
        return lambda error, message: reports.__setitem__(index, (error, None if message is None else message.offset()))

    for index, (partition, key, value, headers, timestamp) in enumerate(request["records"]):
        options = {} if timestamp is None else {"timestamp": timestamp}
        client.produce(
            request["topic"],
            decode(value),
            decode(key),
            partition,
            on_delivery=delivered(index),
            headers=[(name, decode(data)) for name, data in headers],
            **options,
        )
    client.flush(40)
    for index in range(len(request["records"])):
        error, _ = reports.get(index, (KafkaError(KafkaError._TIMED_OUT), None))
        if error:
            raise ClientError(error.name())
    return {"offsets": [reports[i][1] for i in range(len(request["records"]))] if request["acks"] != "0" else []}


def consumer(reset="error", isolation="read_committed", group="unused"):
    return Consumer(
        {
            **CONNECTION,
            "group.id": group,
            "isolation.level": isolation,
            "enable.auto.commit": False,
            "auto.offset.reset": reset,
            "fetch.message.max.bytes": MAX_BYTES,
            "fetch.max.bytes": 4 * MAX_BYTES,
            "fetch.wait.max.ms": 100,
            "receive.message.max.bytes": 5 * MAX_BYTES,
            "check.crcs": True,
        }
    )


def consume(request):
    start = {"earliest": -2, "latest": -1}.get(request["from"], request["from"])
    client, rows, deadline = (
        consumer(request.get("reset", "error"), request.get("isolation", "read_committed")),
        [],
        time.monotonic() + request["timeout_ms"] / 1000,
    )
    try:
        client.assign([TopicPartition(request["topic"], p, start) for p in request["partitions"]])
        while len(rows) < request["count"] and time.monotonic() < deadline:
            for message in client.consume(request["count"] - len(rows), 0.2):
                if message.error():
                    raise ClientError(message.error().name())
                rows.append(
                    row(
                        message.partition(),
                        message.offset(),
                        message.timestamp()[1],
                        message.key(),
                        message.value(),
                        message.headers(),
                    )
                )
    finally:
        client.close()
    return {"records": rows}


def offsets(request):
    client, at = consumer(), request["at"]
    try:
        if at in ("earliest", "latest"):
            low, high = client.get_watermark_offsets(TopicPartition(request["topic"], request["partition"]), timeout=20)
            return {"offset": low if at == "earliest" else high}
        result = client.offsets_for_times([TopicPartition(request["topic"], request["partition"], at)], timeout=20)[0]
        if result.error:
            raise ClientError(result.error.name())
        return {"offset": result.offset}
    except KafkaException as error:
        raise ClientError(error.args[0].name()) from error
    finally:
        client.close()


def init_transactions(request):
    settings = {**CONNECTION, "transactional.id": request["transactional_id"]}
    producers[request["producer"]] = Producer(settings)
    producer(request).init_transactions(30)


def send_offsets(request):
    client = consumer(group=request["group"])
    try:
        positions = [TopicPartition(request["topic"], 0, request["offset"])]
        producer(request).send_offsets_to_transaction(positions, client.consumer_group_metadata(), 30)
    finally:
        client.close()


def transaction_operation(action):
    """Wraps `action` as an operation that reports errors by name."""

    def operation(request):
        try:
            action(request)
        except KafkaException as error:
            raise ClientError(error.args[0].name()) from error

    return operation


TRANSACTION_OPERATIONS = {
    "init_transactions": init_transactions,
    "begin_transaction": lambda r: producer(r).begin_transaction(),
    "send_offsets": send_offsets,
    "commit_transaction": lambda r: producer(r).commit_transaction(30),
    "abort_transaction": lambda r: producer(r).abort_transaction(30),
}
TRANSACTION_OPERATIONS = {name: transaction_operation(action) for name, action in TRANSACTION_OPERATIONS.items()}


class Member(members.Member):
    def open(self, request):
        settings = {
            **CONNECTION,
            "client.id": request["member"],
            "group.id": request["group"],
            "enable.auto.commit": False,
            "auto.offset.reset": {"none": "error"}.get(request["reset"], request["reset"]),
            "group.protocol": request["protocol"],
            "fetch.wait.max.ms": 100,
        }
        if request["protocol"] == "classic":
            settings |= {"partition.assignment.strategy": request["strategy"]}
            settings |= {
                "session.timeout.ms": request["session_timeout_ms"],
                "heartbeat.interval.ms": request["heartbeat_interval_ms"],
            }
        elif request["strategy"]:
            settings["group.remote.assignor"] = request["strategy"]
        if request["instance"]:
            settings["group.instance.id"] = request["instance"]
        self.client = Consumer(settings)

        def partitions(tps):
            return [(item.topic, item.partition) for item in tps]

        self.client.subscribe(
            request["topics"],
            on_assign=lambda _, tps: self.assigned(partitions(tps)),
            on_revoke=lambda _, tps: self.revoked(partitions(tps)),
            on_lost=lambda _, tps: self.revoked(partitions(tps)),
        )

    def poll(self):
        rows = []
        for message in self.client.consume(500, 0.05):
            if message.error():
                raise ClientError(message.error().name())
            rows.append(members.row(message.topic(), message.partition(), message.offset(), message.value()))
        return rows

    def commit(self):
        try:
            self.client.commit(asynchronous=False)
        except KafkaException as error:
            raise ClientError(error.args[0].name()) from error

    def close(self):
        self.client.close()


def config(request, *changes):
    return [ConfigResource(ConfigResource.Type.TOPIC, request["topic"], incremental_configs=list(changes))]


def results(futures):
    """Waits for the per-resource futures of an admin call and returns their results."""
    try:
        return [item.result(20) for item in futures.values()]
    except KafkaException as error:
        raise ClientError(error.args[0].name()) from error


def set_config(request):
    change = ConfigEntry(request["key"], request["value"], incremental_operation=AlterConfigOpType.SET)
    results(admin.incremental_alter_configs(config(request, change)))


def authenticate(_):
    """Connects and reports the first error, unlike the other operations, which retry until they time out."""
    errors = []
    client = Producer({**CONNECTION, "error_cb": errors.append})
    while not errors:
        try:
            return list(client.list_topics(timeout=0.5).topics)
        except KafkaException:
            client.poll(0)
    raise ClientError(f"{errors[0].name()}: {errors[0].str()}")


admin = AdminClient(CONNECTION)
ADMIN_OPERATIONS = {
    "create_topic": lambda r: results(admin.create_topics([NewTopic(r["topic"], r["count"], 1)])),
    "list_topics": lambda r: list(admin.list_topics(timeout=20).topics),
    "count_partitions": lambda r: len(admin.list_topics(r["topic"], 20).topics[r["topic"]].partitions),
    "add_partitions": lambda r: results(admin.create_partitions([NewPartitions(r["topic"], r["count"])])),
    "set_config": set_config,
    "get_config": lambda r: results(admin.describe_configs(config(r)))[0][r["key"]].value,
    "list_nodes": lambda r: [node.id for node in admin.describe_cluster().result(20).nodes],
    "list_groups": lambda r: [group.group_id for group in admin.list_consumer_groups().result(20).valid],
    "delete_group": lambda r: results(admin.delete_consumer_groups([r["group"]])),
    "delete_topic": lambda r: results(admin.delete_topics([r["topic"]])),
}

serve(
    {
        "produce": produce,
        "consume": consume,
        "offsets": offsets,
        "authenticate": authenticate,
        **TRANSACTION_OPERATIONS,
        **ADMIN_OPERATIONS,
        **members.operations(Member),
    }
)
