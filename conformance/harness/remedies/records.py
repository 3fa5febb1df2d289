"""A producer that keeps writing during a drill, and the check that none of its acknowledged records is lost."""

import threading

from confluent_kafka import OFFSET_BEGINNING, Consumer, Producer, TopicPartition

from ..paths import wait_until

TOPIC, PARTITIONS = "ledger", 3
INTERVAL = 0.1  # seconds
MAX_RECORDS = 6000


class Writer:
    def __init__(self, cluster):
        cluster.ottla("topic", "create", TOPIC, "--partitions", PARTITIONS)
        self.properties = cluster.client_properties | {
            "bootstrap.servers": cluster.bootstrap,
            "client.id": TOPIC,
            "log_level": 0,
            "reconnect.backoff.max.ms": 500,
        }
        self.producer = Producer(self.properties | {"enable.idempotence": True})
        self.acknowledged = []  # (partition, offset, value)
        self.stopped = threading.Event()
        self.thread = threading.Thread(target=self.write, daemon=True)
        self.thread.start()

    def write(self):
        for number in range(MAX_RECORDS):
            self.producer.produce(TOPIC, str(number), partition=number % PARTITIONS, on_delivery=self.on_delivery)
            self.producer.poll(0)
            if self.stopped.wait(INTERVAL):
                return

    def on_delivery(self, error, message):
        if not error:
            self.acknowledged.append((message.partition(), message.offset(), message.value()))

    def await_writes(self):
        """Waits until every partition has acknowledged another record."""
        earlier = len(self.acknowledged)
        wait_until(lambda: len({row[0] for row in self.acknowledged[earlier:]}) == PARTITIONS, "writes fail", 60)

    def stop(self):
        self.stopped.set()
        self.thread.join()
        self.producer.purge()

    def verify(self):
        """Checks that writes succeed, and that each acknowledged record is at its offset."""
        self.await_writes()
        missing = set(self.acknowledged)

        consumer = Consumer(self.properties | {"group.id": TOPIC, "enable.auto.commit": False, "fetch.wait.max.ms": 50})
        consumer.assign([TopicPartition(TOPIC, index, OFFSET_BEGINNING) for index in range(PARTITIONS)])

        def has_read_all():
            for message in consumer.consume(1000, 0.1):
                # librdkafka reports no offset if only the success of a later batch has shown that a retry was written.
                for offset in message.offset(), None:
                    missing.discard((message.partition(), offset, message.value()))
            return not missing

        try:
            wait_until(has_read_all, lambda: f"acknowledged records are lost: {sorted(missing)[:10]}", 60)
        finally:
            consumer.close()
