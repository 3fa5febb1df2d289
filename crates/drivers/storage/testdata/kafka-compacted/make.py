"""Usage: make.py HOST:PORT REASSIGN_COMMAND..."""

import json
import subprocess
import sys
import tempfile
import time

from confluent_kafka import Producer
from confluent_kafka.admin import AdminClient, AlterConfigOpType, ConfigEntry, ConfigResource, NewTopic

BOOTSTRAP, *REASSIGN = sys.argv[1:]
TOPICS = ["cleaned", "copied"]
CONFIG = {
    "internal.segment.bytes": "600",
    "index.interval.bytes": "100",
    "retention.ms": "-1",
    "min.cleanable.dirty.ratio": "0",
}
admin = AdminClient({"bootstrap.servers": BOOTSTRAP})
producer = Producer({"bootstrap.servers": BOOTSTRAP, "enable.idempotence": True})


def produce(offsets):
    for offset in offsets:
        for topic in TOPICS:
            key = "hot" if offset % 2 else str(offset)
            producer.produce(topic, key=key, value="v" * 40, timestamp=1000 + offset * 7 % 31)
        producer.flush()


def set_policy(policy):
    entry = ConfigEntry("cleanup.policy", policy, incremental_operation=AlterConfigOpType.SET)
    for topic in TOPICS:
        resource = ConfigResource("topic", topic, incremental_configs=[entry])
        admin.incremental_alter_configs([resource])[resource].result()


def move(**brokers):
    partitions = [{"topic": topic, "partition": 0, "replicas": [broker]} for topic, broker in brokers.items()]
    with tempfile.NamedTemporaryFile("w") as plan:
        json.dump({"version": 1, "partitions": partitions}, plan)
        plan.flush()
        arguments = ["--bootstrap-server", BOOTSTRAP, "--execute", "--reassignment-json-file", plan.name]
        subprocess.run(REASSIGN + arguments, check=True)
    time.sleep(10)


for topic, broker in zip(TOPICS, [2, 1], strict=True):
    admin.create_topics([NewTopic(topic, 1, replica_assignment=[[broker]], config=CONFIG)])[topic].result()
produce(range(14))
move(cleaned=1, copied=2)
produce(range(14, 29))
set_policy("compact")
time.sleep(20)
set_policy("delete")
move(copied=1)
produce([29])
