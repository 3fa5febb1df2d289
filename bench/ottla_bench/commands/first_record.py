"""Measures the time from spawning a broker to the first record consumed in a group.

The clients are processes too, so their start counts. Kafka gets the settings of Ottla's test mode, and the formatting
of its log directory does not count. Needs `kcat`.
"""

import contextlib
import functools
import json
import subprocess
import time

from harness.paths import HarnessError

from .. import brokers
from ..options import add_shared
from ..rounds import compare, print_header

KAFKA_SETTINGS = {"group.initial.rebalance.delay.ms": 0, "offsets.topic.num.partitions": 1}


@contextlib.contextmanager
def ottla():
    started = time.monotonic()
    command = [brokers.Ottla.binary(), "start", "--test"]
    with subprocess.Popen(command, stdout=subprocess.PIPE, env={"KAFKA_CREATE_TOPICS": "t:1"}) as node:
        try:
            yield started, json.loads(node.stdout.readline())["bootstrap_servers"]
        finally:
            node.terminate()


@contextlib.contextmanager
def kafka():
    with brokers.Kafka(KAFKA_SETTINGS) as node:
        node.wait_until_serving(interval=0.01)
        node.create_topic("t", 1)
        yield node.started, node.bootstrap


def measure(broker, program, produce, consume):
    with broker() as (started, bootstrap):
        ready = time.monotonic()
        subprocess.run([program, *produce.split(), "-b", bootstrap], input=b"hello\n", check=True)
        with subprocess.Popen([program, *consume.split(), "-b", bootstrap], stdout=subprocess.PIPE) as consumer:
            record = consumer.stdout.readline()
            consumed = time.monotonic()
            consumer.kill()
    if record != b"hello\n":
        raise HarnessError(f"{program} has consumed {record}")
    return {"ms until ready": (ready - started) * 1000, "ms until consumed": (consumed - started) * 1000}


def add_options(parser):
    add_shared(parser, rounds=5)


def run(options):
    brokers.Ottla.prepare()
    brokers.Kafka.prepare()
    clients = {
        "ottla-client": (brokers.Ottla.binary(), "produce t --quiet", "consume t --group g --from earliest --quiet"),
        "librdkafka": ("kcat", "-P -t t", "-q -u -X auto.offset.reset=earliest -G g t"),
    }
    print_header(["client", "metric", "broker", "median"])
    for name, client in clients.items():
        compare(name, {it.__name__: functools.partial(measure, it, *client) for it in (kafka, ottla)}, options.rounds)
