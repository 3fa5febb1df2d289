"""The Python clients and kcat, with no setting but the address. harness/defaults/load.py describes the interface."""

import asyncio
import functools
import itertools
import os
import signal
import subprocess
import sys
import threading
from typing import Any

import aiokafka
import confluent_kafka
import kafka

CLIENT, ROLE, BOOTSTRAP, TOPIC = sys.argv[1:]
POLL_MS = 200
KCAT_RECORDS_PER_RUN = 40
stopping = threading.Event()


def report(line: str) -> None:
    os.write(sys.stdout.fileno(), f"{line}\n".encode())


def report_received(batches: dict[Any, list[Any]]) -> None:
    for record in itertools.chain(*batches.values()):
        report(f"{record.partition} {record.value.decode()}")


def produce_with_confluent_kafka() -> None:
    def on_delivery(error: Any, message: Any) -> None:
        if not error:
            report(message.value().decode())

    producer = confluent_kafka.Producer({"bootstrap.servers": BOOTSTRAP})
    for value in map(str.strip, sys.stdin):
        producer.produce(TOPIC, key=value, value=value, on_delivery=on_delivery)
        producer.poll(0)
    producer.flush()


def consume_with_confluent_kafka() -> None:
    consumer = confluent_kafka.Consumer({"bootstrap.servers": BOOTSTRAP, "group.id": TOPIC})
    consumer.subscribe([TOPIC])
    while not stopping.is_set():
        message = consumer.poll(POLL_MS / 1000)
        if message is not None and not message.error():
            report(f"{message.partition()} {message.value().decode()}")
    consumer.close()


def produce_with_kafka_python() -> None:
    producer = kafka.KafkaProducer(bootstrap_servers=BOOTSTRAP.split(","))
    for value in map(str.strip, sys.stdin):
        delivery = producer.send(TOPIC, key=value.encode(), value=value.encode())
        delivery.add_callback(lambda acknowledged, _: report(acknowledged), value)
    producer.close()


def consume_with_kafka_python() -> None:
    consumer = kafka.KafkaConsumer(TOPIC, bootstrap_servers=BOOTSTRAP.split(","), group_id=TOPIC)
    while not stopping.is_set():
        report_received(consumer.poll(POLL_MS))
    consumer.close()


async def produce_with_aiokafka() -> None:
    def on_delivery(value: str, delivery: asyncio.Future[Any]) -> None:
        if not delivery.exception():
            report(value)

    async with aiokafka.AIOKafkaProducer(bootstrap_servers=BOOTSTRAP.split(",")) as producer:
        while value := (await asyncio.to_thread(sys.stdin.readline)).strip():
            delivery = await producer.send(TOPIC, key=value.encode(), value=value.encode())
            delivery.add_done_callback(functools.partial(on_delivery, value))


async def consume_with_aiokafka() -> None:
    async with aiokafka.AIOKafkaConsumer(TOPIC, bootstrap_servers=BOOTSTRAP.split(","), group_id=TOPIC) as consumer:
        while not stopping.is_set():
            report_received(await consumer.getmany(timeout_ms=POLL_MS))


def produce_with_kcat() -> None:
    """kcat does not say which records were acknowledged, but it succeeds only if all of them were."""
    for values in itertools.batched(map(str.strip, sys.stdin), KCAT_RECORDS_PER_RUN, strict=False):
        records = "".join(f"{value}:{value}\n" for value in values)
        kcat = subprocess.run(["kcat", "-P", "-b", BOOTSTRAP, "-t", TOPIC, "-K", ":"], input=records, text=True)
        if kcat.returncode == 0:
            report("\n".join(values))


def consume_with_kcat() -> None:
    os.execvp("kcat", ["kcat", "-b", BOOTSTRAP, "-u", "-f", "%p %s\n", "-G", TOPIC, TOPIC])


PROGRAMS = {
    ("confluent-kafka", "produce"): produce_with_confluent_kafka,
    ("confluent-kafka", "consume"): consume_with_confluent_kafka,
    ("kafka-python", "produce"): produce_with_kafka_python,
    ("kafka-python", "consume"): consume_with_kafka_python,
    ("aiokafka", "produce"): lambda: asyncio.run(produce_with_aiokafka()),
    ("aiokafka", "consume"): lambda: asyncio.run(consume_with_aiokafka()),
    ("kcat", "produce"): produce_with_kcat,
    ("kcat", "consume"): consume_with_kcat,
}

signal.signal(signal.SIGTERM, lambda *_: stopping.set())
PROGRAMS[CLIENT, ROLE]()
