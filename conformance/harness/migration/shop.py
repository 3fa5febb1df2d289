"""The applications that move: a producer of Avro orders, and an exactly-once Streams job that totals them."""

import collections
import io
import json
import signal
import struct
import threading

from confluent_kafka import OFFSET_BEGINNING, Consumer, KafkaError, Producer, TopicPartition

from .. import brokers, paths
from ..cluster.nodes import ClusterFailure
from ..exactly_once.application import install_profile

ORDER = {
    "type": "record",
    "name": "Order",
    "fields": [{"name": "customer", "type": "string"}, {"name": "cents", "type": "long"}],
}
CUSTOMERS = 7
ORDER_INTERVAL = 0.02  # seconds
MAX_ORDERS = 100_000
JOB_SETTINGS = {
    "application.id": "shop",
    "processing.guarantee": "exactly_once_v2",
    "replication.factor": 3,
    # The check needs one total for each order.
    "statestore.cache.max.bytes": 0,
    # A transaction is open most of the time, and the repartition topic is purged often.
    "commit.interval.ms": 500,
    "repartition.purge.interval.ms": 2000,
    "main.consumer.session.timeout.ms": 6000,
}


def encode_long(value):
    """Returns Avro's encoding of a number that is not negative."""
    value, encoded = value << 1, bytearray()
    while value > 127:
        encoded.append(value & 127 | 128)
        value >>= 7
    return bytes([*encoded, value])


def decode_long(stream):
    value = 0
    for shift in range(0, 64, 7):
        (byte,) = stream.read(1)
        value |= (byte & 127) << shift
        if byte < 128:
            break
    return value >> 1


def client_config(cluster, login):
    """Returns librdkafka's settings."""
    security = {key: str(value) for key, value in login.librdkafka().items()}
    return security | {"bootstrap.servers": cluster.bootstrap, "log_level": 0}


def read_topic(config, topic, isolation):
    """Returns everything that a consumer sees of each record, by partition and offset."""
    settings = {"group.id": "unused", "enable.auto.commit": False, "enable.partition.eof": True}
    consumer = Consumer(config | settings | {"isolation.level": isolation, "fetch.wait.max.ms": 50})
    unfinished = set(consumer.list_topics(topic, 30).topics[topic].partitions)
    consumer.assign([TopicPartition(topic, index, OFFSET_BEGINNING) for index in unfinished])
    records = {}

    def has_read_all():
        for message in consumer.consume(10_000, 0.1):
            if not message.error():
                fields = message.key(), message.value(), message.headers(), message.timestamp()
                records[message.partition(), message.offset()] = fields
            elif message.error().code() == KafkaError._PARTITION_EOF:
                unfinished.discard(message.partition())
        return not unfinished

    try:
        paths.wait_until(has_read_all, f"{topic} has no end")
    finally:
        consumer.close()
    return dict(sorted(records.items()))


class Shop:
    """The load of a `Driver`. It can be stopped, and started again on another cluster."""

    def __init__(self, directory, schema_id):
        self.dir, self.schema_id = directory, schema_id
        self.classpath = install_profile("streams-avro")
        self.sent = 0
        self.errors = []
        self.config = self.job = self.writer = None
        self.is_stopping = threading.Event()

    def start(self, cluster, login, registry, state_dir):
        self.config = client_config(cluster, login)
        self.is_stopping.clear()
        self.writer = threading.Thread(target=self.write_orders, daemon=True)
        self.writer.start()

        addresses = {"bootstrap.servers": cluster.bootstrap, "schema.registry.url": registry, "state.dir": state_dir}
        paths.write_properties(self.dir / "job.properties", JOB_SETTINGS | addresses | login.java())
        self.start_job()

    def start_job(self):
        java, *arguments = brokers.jvm_command("TotalsJob", "384m", "INFO", self.classpath)
        command = [java, f"-Djava.io.tmpdir={self.dir}", *arguments, self.dir / "job.properties"]
        self.job = paths.spawn(command, self.dir / "job.log")

    def write_orders(self):
        producer = Producer(self.config | {"enable.idempotence": True, "compression.type": "lz4"})
        while self.sent < MAX_ORDERS and not self.is_stopping.wait(ORDER_INTERVAL):
            customer = str(self.sent % CUSTOMERS).encode()
            order = encode_long(len(customer)) + customer + encode_long(self.sent)
            value = struct.pack(">bi", 0, self.schema_id) + order
            producer.produce("orders", value, str(self.sent), on_delivery=self.on_delivery)
            producer.poll(0)
            self.sent += 1

        if producer.flush(90):
            self.errors.append("some orders are not acknowledged")

    def on_delivery(self, error, _):
        if error:
            self.errors.append(f"an order has failed: {error}")

    def stop_orders(self):
        self.is_stopping.set()
        self.writer.join()

    def stop_job(self, signal_number=signal.SIGTERM):
        job, self.job = self.job, None
        job.send_signal(signal_number)
        job.wait(90)

    def totals(self):
        """Returns the committed totals of each customer, in order, as (orders, cents)."""
        totals = collections.defaultdict(list)
        for customer, value, *_ in read_topic(self.config, "totals", "read_committed").values():
            stream = io.BytesIO(value[5:])
            totals[int(customer)].append((decode_long(stream), decode_long(stream)))
        return totals

    def processed(self):
        return sum(map(len, self.totals().values()))

    def progress_check(self):
        """Returns a check for `Driver.wait`. It passes once the job has totaled more orders than were sent so far."""
        sent = self.sent
        return lambda: self.processed() <= sent and f"the job has not got beyond order {sent}"

    def verify(self):
        """Checks that each order is counted once. The orders must have stopped, and the job caught up."""
        totals = self.totals()
        for customer in range(CUSTOMERS):
            cents = range(customer, self.sent, CUSTOMERS)
            counts = [orders for orders, _ in totals[customer]]
            if counts != list(range(1, len(cents) + 1)) or totals[customer][-1][1] != sum(cents):
                raise ClusterFailure(f"customer {customer} has wrong totals: {json.dumps(totals[customer])}")

    def check(self):
        if self.job and self.job.poll() is not None:
            raise ClusterFailure(f"the job has failed:\n{(self.dir / 'job.log').read_text()[-3000:]}")
        if self.errors:
            raise ClusterFailure(self.errors[0])

    def violations(self):
        return self.errors

    def kill(self):
        self.is_stopping.set()
        if self.job:
            self.stop_job(signal.SIGKILL)
