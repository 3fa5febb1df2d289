"""Kafka client code that the examples share."""

from collections.abc import Iterator

from confluent_kafka import Consumer, KafkaError, KafkaException, Message, Producer


def subscribe(servers: str, group: str, topic: str) -> Consumer:
    consumer = Consumer(
        {
            "bootstrap.servers": servers,
            "group.id": group,
            "auto.offset.reset": "earliest",
            "enable.auto.commit": False,
            "enable.partition.eof": True,
        }
    )
    consumer.subscribe([topic])
    return consumer


def receive(consumer: Consumer) -> Iterator[Message]:
    """Yields the records up to the end of a topic with one partition."""
    # Compare with None, because a message with a null or empty value is false.
    while (message := consumer.poll(30)) is not None:
        error = message.error()
        if error is None:
            yield message
        elif error.code() == KafkaError._PARTITION_EOF:
            return
        else:
            raise KafkaException(error)
    raise TimeoutError("the consumer did not reach the end of the topic")


def read_values(servers: str, topic: str) -> list[bytes | None]:
    with subscribe(servers, "reader", topic) as consumer:
        return [message.value() for message in receive(consumer)]


def send(producer: Producer, topic: str, value: bytes | None) -> None:
    """Returns once the broker has acknowledged the record."""
    results: list[KafkaError | None] = []
    producer.produce(topic, value, on_delivery=lambda error, _: results.append(error))
    producer.flush()
    if results[0] is not None:
        raise KafkaException(results[0])
