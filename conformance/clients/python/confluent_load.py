"""The confluent-kafka (librdkafka) load client. See harness/cluster/load.py for the events that it prints."""

import json
import os
import random
import subprocess
import sys
import threading
import time
import traceback
from collections import Counter

from confluent_kafka import OFFSET_BEGINNING, Consumer, KafkaError, KafkaException, Producer, TopicPartition

from agent import SECURITY

BOOTSTRAP, PLAN = sys.argv[1], json.loads(sys.argv[2])
PARTITIONS = [(topic, partition) for topic, count in PLAN["topics"].items() for partition in range(count)]
# Use a short socket timeout, because a paused node neither responds nor closes its connections.
COMMON = {
    "bootstrap.servers": BOOTSTRAP,
    "reconnect.backoff.max.ms": 500,
    "socket.timeout.ms": PLAN["timeout_ms"] + 1000,
    **SECURITY,
}
SESSION = {"classic": {"session.timeout.ms": 6000, "max.poll.interval.ms": 10_000}, "consumer": {}}
CLOSE_TIMEOUT = 20  # seconds
MAX_UNACKED = 5000  # per producer
stop_producing, stop_consuming = threading.Event(), threading.Event()


def emit(*words):
    """Prints an event with a single write, because other clients share the pipe."""
    os.write(1, (" ".join(map(str, words)) + "\n").encode())


def produce(name):
    """Produces with one request in flight. With more, librdkafka may write duplicates (librdkafka issue 4953)."""
    client = Producer(
        {
            **COMMON,
            "client.id": name,
            "acks": PLAN["acks"],
            "enable.idempotence": PLAN["acks"] == "all",
            "linger.ms": 5,
            "batch.num.messages": 3,
            "max.in.flight.requests.per.connection": 1,
            "request.timeout.ms": PLAN["timeout_ms"],
            "delivery.timeout.ms": 300_000,
        }
    )
    rng, sequences = random.Random(name), Counter()

    def report(partition, record):
        sent = int(time.time() * 1000)

        def on_delivery(error, message):
            if error:
                emit("failed", partition, record, error.name())
            else:
                # The ack for a duplicate may have no offset, which the other clients report as -1.
                offset = message.offset()
                emit("acked", partition, -1 if offset is None else offset, record, sent)

        return on_delivery

    while not stop_producing.wait(PLAN["pause_ms"] / 1000):
        client.poll(0)
        for topic, partition in PARTITIONS if len(client) < MAX_UNACKED else ():
            for _ in range(rng.randint(0, PLAN["burst"])):
                sequences[topic, partition] += 1
                key = rng.randrange(PLAN["keys"])
                record = f"{name}.{sequences[topic, partition]}.{key}"
                value = record + " " + "x" * rng.randrange(200)
                client.produce(topic, value, str(key), partition, on_delivery=report(f"{topic}-{partition}", record))
    client.flush()


def consume(group, name):
    """Runs a series of short-lived members, so that the group keeps rebalancing.

    A consumer can deadlock if a partition leader fails at the wrong moment (librdkafka issue 5476). If it holds the
    interpreter lock, all threads stop. So each member gets a process of its own.
    """
    rng, incarnation = random.Random(name), 0
    while not stop_consuming.is_set():
        incarnation += 1
        member = f"{name}.{incarnation}"
        with subprocess.Popen([sys.executable, *sys.argv, group, member], stdin=subprocess.PIPE) as process:
            stop_consuming.wait(rng.uniform(5, 20))
            process.stdin.close()
            try:
                if process.wait(CLOSE_TIMEOUT) != 0:
                    raise RuntimeError(f"{member} exited with status {process.returncode}")
            except subprocess.TimeoutExpired:
                emit("note", member, "did not shut down")
                process.kill()


def run_member(group, name):
    protocol = PLAN["groups"][group]
    client = Consumer(
        {
            **COMMON,
            "client.id": name,
            "group.id": group,
            "group.protocol": protocol,
            "enable.auto.commit": False,
            "auto.offset.reset": "earliest",
            "fetch.wait.max.ms": 200,
            **SESSION[protocol],
        }
    )
    position = {}

    def commit():
        if position:
            try:
                committed = client.commit(
                    offsets=[TopicPartition(*tp, offset) for tp, offset in position.items()], asynchronous=False
                )
            except KafkaException as error:
                return emit("note", name, "cannot commit:", error.args[0].name())
            for item in committed:
                if not item.error:
                    emit("committed", group, f"{item.topic}-{item.partition}", item.offset)

    def assigned(_, partitions):
        for item in partitions:
            emit("assigned", group, name, f"{item.topic}-{item.partition}")

    def revoked(_, partitions):
        commit()
        lost(_, partitions)

    def lost(_, partitions):
        for item in partitions:
            position.pop((item.topic, item.partition), None)

    client.subscribe(list(PLAN["topics"]), on_assign=assigned, on_revoke=revoked, on_lost=lost)
    next_commit = time.monotonic()
    while not stop_consuming.is_set():
        message = client.poll(0.2)
        if message is not None and message.error():
            emit("note", name, "cannot read:", message.error().name())
        elif message is not None:
            emit(
                "read",
                group,
                name,
                f"{message.topic()}-{message.partition()}",
                message.offset(),
                message.value().split()[0].decode(),
            )
            position[message.topic(), message.partition()] = message.offset() + 1
        if time.monotonic() > next_commit:
            commit()
            next_commit = time.monotonic() + 0.5
    commit()
    client.close()


def watch_offsets(group):
    """Fetches the group's committed offsets once per second."""
    client = Consumer({**COMMON, "group.id": group})
    while not stop_consuming.wait(1):
        emit("fetching", group)
        try:
            result = client.committed([TopicPartition(*tp) for tp in PARTITIONS], timeout=10)
        except KafkaException as error:
            emit("note", group, "cannot fetch offsets:", error.args[0].name())
            continue
        for item in result:
            if not item.error:
                emit("fetched", group, f"{item.topic}-{item.partition}", max(item.offset, 0))
    client.close()


def read_all():
    """Reads every partition from start to end and prints the stored records."""
    client = Consumer(
        {**COMMON, "group.id": "unused", "enable.auto.commit": False, "enable.partition.eof": True, "check.crcs": True}
    )
    client.assign([TopicPartition(*tp, OFFSET_BEGINNING) for tp in PARTITIONS])
    ended = set()
    while len(ended) < len(PARTITIONS):
        message = client.poll(1)
        if message is not None and not message.error():
            emit(
                "stored",
                f"{message.topic()}-{message.partition()}",
                message.offset(),
                message.value().split()[0].decode(),
            )
        elif message is not None and message.error().code() == KafkaError._PARTITION_EOF:
            ended.add((message.topic(), message.partition()))
    client.close()


def exit_on_failure(failure):
    """Ends the process if any thread fails. Otherwise the run would pass with part of its load missing."""
    traceback.print_exception(failure.exc_value)
    os._exit(1)


def start(action, *arguments):
    thread = threading.Thread(target=action, args=arguments, daemon=True)
    thread.start()
    return thread


threading.excepthook = exit_on_failure
if member_arguments := sys.argv[3:]:
    member_thread = start(run_member, *member_arguments)
    sys.stdin.read()
    stop_consuming.set()
    # The parent kills this process sooner, unless it has been killed itself.
    member_thread.join(2 * CLOSE_TIMEOUT)
    os._exit(0)
names = [f"{PLAN['name']}-{i}" for i in range(PLAN["count"])]
producers = [start(produce, name) for name in names]
readers = [start(consume, group, f"{group}.{name}") for group in PLAN["groups"] for name in names]
readers += [start(watch_offsets, group) for group in PLAN["groups"] if PLAN["watches"]]
sys.stdin.readline()
stop_producing.set()
for thread in producers:
    thread.join()
emit("produced")
sys.stdin.readline()
stop_consuming.set()
for thread in readers:
    thread.join(2 * CLOSE_TIMEOUT)
    if thread.is_alive():
        emit("note", "a consumer did not shut down")
if PLAN["watches"]:
    read_all()
os._exit(0)  # exit even if a consumer is deadlocked
