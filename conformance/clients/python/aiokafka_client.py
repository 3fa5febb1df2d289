"""The aiokafka agent."""

import asyncio
import sys
import threading

from aiokafka import AIOKafkaConsumer, AIOKafkaProducer, ConsumerRebalanceListener, TopicPartition
from aiokafka.admin import AIOKafkaAdminClient, NewPartitions, NewTopic
from aiokafka.admin.config_resource import ConfigResource, ConfigResourceType
from aiokafka.coordinator.assignors.range import RangePartitionAssignor
from aiokafka.coordinator.assignors.roundrobin import RoundRobinPartitionAssignor
from aiokafka.errors import KafkaError

import members
from agent import ClientError, decode, row, serve

BOOTSTRAP = sys.argv[1]
MAX_BYTES = 16 << 20
ASSIGNORS = {"range": RangePartitionAssignor, "roundrobin": RoundRobinPartitionAssignor}
producers = {}
loop = asyncio.new_event_loop()
threading.Thread(target=loop.run_forever, daemon=True).start()


async def producer(request):
    key = request.get("producer") or (request["acks"], request["codec"], request["idempotent"])
    if key not in producers:
        client = AIOKafkaProducer(
            bootstrap_servers=BOOTSTRAP,
            acks=request["acks"] if request["acks"] == "all" else int(request["acks"]),
            compression_type=None if request["codec"] == "none" else request["codec"],
            linger_ms=20,
            enable_idempotence=request["idempotent"],
            max_request_size=MAX_BYTES,
            max_batch_size=MAX_BYTES,
            request_timeout_ms=30000,
        )
        await client.start()
        producers[key] = client
    return producers[key]


async def produce(request):
    client = await producer(request)
    try:
        futures = [
            await client.send(
                request["topic"],
                key=decode(key),
                value=decode(value),
                partition=partition,
                timestamp_ms=timestamp,
                headers=[(name, decode(data)) for name, data in headers],
            )
            for partition, key, value, headers, timestamp in request["records"]
        ]
        result = [await future for future in futures]
    except KafkaError as error:
        raise ClientError(type(error).__name__) from error
    return {"offsets": [m.offset for m in result] if request["acks"] != "0" else []}


async def consumer(reset="none", isolation="read_uncommitted"):
    client = AIOKafkaConsumer(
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
    await client.start()
    return client


async def consume(request):
    reset = request.get("reset", "none")
    client = await consumer("none" if reset == "error" else reset, request.get("isolation", "read_uncommitted"))
    rows, deadline = [], loop.time() + request["timeout_ms"] / 1000
    partitions = [TopicPartition(request["topic"], p) for p in request["partitions"]]
    try:
        client.assign(partitions)
        if request["from"] == "earliest":
            await client.seek_to_beginning(*partitions)
        elif request["from"] == "latest":
            await client.seek_to_end(*partitions)
        else:
            for partition in partitions:
                client.seek(partition, request["from"])
        while len(rows) < request["count"] and loop.time() < deadline:
            result = await client.getmany(timeout_ms=200, max_records=request["count"] - len(rows))
            for batch in result.values():
                rows += [row(m.partition, m.offset, m.timestamp, m.key, m.value, m.headers) for m in batch]
    except KafkaError as error:
        raise ClientError(type(error).__name__) from error
    finally:
        await client.stop()
    return {"records": rows}


async def offsets(request):
    client, partition, at = await consumer(), TopicPartition(request["topic"], request["partition"]), request["at"]
    try:
        if at == "earliest":
            return {"offset": (await client.beginning_offsets([partition]))[partition]}
        if at == "latest":
            return {"offset": (await client.end_offsets([partition]))[partition]}
        result = (await client.offsets_for_times({partition: at}))[partition]
        return {"offset": result and result.offset, "timestamp": result and result.timestamp}
    except KafkaError as error:
        raise ClientError(type(error).__name__) from error
    finally:
        await client.stop()


def wait(coroutine):
    return asyncio.run_coroutine_threadsafe(coroutine, loop).result()


def run(operation):
    return lambda request: wait(operation(request))


async def init_transactions(request):
    client = AIOKafkaProducer(bootstrap_servers=BOOTSTRAP, transactional_id=request["transactional_id"], linger_ms=20)
    producers[request["producer"]] = client
    await client.start()


def send_offsets(request):
    positions = {TopicPartition(request["topic"], 0): request["offset"]}
    return producers[request["producer"]].send_offsets_to_transaction(positions, request["group"])


def transaction_operation(action):
    """Wraps `action` as an operation that reports errors by name."""

    async def operation(request):
        try:
            await action(request)
        except KafkaError as error:
            raise ClientError(type(error).__name__) from error

    return run(operation)


TRANSACTION_OPERATIONS = {
    "init_transactions": init_transactions,
    "begin_transaction": lambda r: producers[r["producer"]].begin_transaction(),
    "send_offsets": send_offsets,
    "commit_transaction": lambda r: producers[r["producer"]].commit_transaction(),
    "abort_transaction": lambda r: producers[r["producer"]].abort_transaction(),
}
TRANSACTION_OPERATIONS = {name: transaction_operation(action) for name, action in TRANSACTION_OPERATIONS.items()}


class Listener(ConsumerRebalanceListener):
    def __init__(self, member):
        self.member = member

    async def on_partitions_assigned(self, assigned):
        self.member.assigned(assigned)

    async def on_partitions_revoked(self, revoked):
        self.member.revoked(revoked)


class Member(members.Member):
    def open(self, request):
        wait(self.start(request))

    async def start(self, request):
        self.client = AIOKafkaConsumer(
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
        )
        await self.client.start()
        self.client.subscribe(request["topics"], listener=Listener(self))

    def poll(self):
        result = wait(self.client.getmany(timeout_ms=50))
        return [members.row(m.topic, m.partition, m.offset, m.value) for batch in result.values() for m in batch]

    def commit(self):
        wait(self.client.commit())

    def close(self):
        wait(self.client.stop())


def admin_operation(action):
    """Wraps `action` as an operation that runs with a new admin client."""

    async def operation(request):
        client = AIOKafkaAdminClient(bootstrap_servers=BOOTSTRAP)
        await client.start()
        try:
            return await action(client, request)
        except KafkaError as error:
            raise ClientError(type(error).__name__) from error
        finally:
            await client.close()

    return run(operation)


def config(request, value=None):
    return [ConfigResource(ConfigResourceType.TOPIC, request["topic"], {request["key"]: value})]


async def count_partitions(client, request):
    return len((await client.describe_topics([request["topic"]]))[0]["partitions"])


async def get_config(client, request):
    (response,) = await client.describe_configs(config(request))
    return response.resources[0][4][0][1]


async def list_nodes(client, request):
    return [node["node_id"] for node in (await client.describe_cluster())["brokers"]]


async def list_groups(client, request):
    return [name for name, *_ in await client.list_consumer_groups()]


ADMIN_OPERATIONS = {
    "create_topic": lambda client, r: client.create_topics([NewTopic(r["topic"], r["count"], 1)]),
    "list_topics": lambda client, r: client.list_topics(),
    "count_partitions": count_partitions,
    "add_partitions": lambda client, r: client.create_partitions({r["topic"]: NewPartitions(r["count"])}),
    "set_config": lambda client, r: client.alter_configs(config(r, r["value"])),
    "get_config": get_config,
    "list_nodes": list_nodes,
    "list_groups": list_groups,
    "delete_topic": lambda client, r: client.delete_topics([r["topic"]]),
}
ADMIN_OPERATIONS = {name: admin_operation(action) for name, action in ADMIN_OPERATIONS.items()}

serve(
    {
        "produce": run(produce),
        "consume": run(consume),
        "offsets": run(offsets),
        **TRANSACTION_OPERATIONS,
        **ADMIN_OPERATIONS,
        **members.operations(Member),
    }
)
