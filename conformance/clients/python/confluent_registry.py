"""The agent for confluent-kafka's serializers. The arguments are the bootstrap address and the registry's URL.

harness/registry/clients.py describes the requests. In addition, `write` takes `id_in_header` and returns the serialized
values, and `produce` sends a value as it is and returns its offset. `write_native` and `read_native` exchange
pickled records, which can hold decimals and times.
"""

import datetime
import pickle
import sys

from confluent_kafka import OFFSET_BEGINNING, Consumer, Producer, TopicPartition
from confluent_kafka.schema_registry import Schema, SchemaReference, SchemaRegistryClient, header_schema_id_serializer
from confluent_kafka.schema_registry.avro import AvroDeserializer, AvroSerializer
from confluent_kafka.schema_registry.common.protobuf import decimal_to_protobuf, protobuf_to_decimal
from confluent_kafka.schema_registry.error import SchemaRegistryError
from confluent_kafka.schema_registry.json_schema import JSONDeserializer, JSONSerializer
from confluent_kafka.schema_registry.protobuf import ProtobufDeserializer, ProtobufSerializer
from confluent_kafka.serialization import MessageField, SerializationContext
from google.protobuf import descriptor_pb2, descriptor_pool, json_format, message_factory
from google.type import date_pb2

from agent import ClientError, decode, encode, serve

BOOTSTRAP, REGISTRY_URL = sys.argv[1:]
TIMEOUT_S = 30


def write(request, to_message=json_format.ParseDict):
    topic, values = request["topic"], []
    config = {"schema.id.serializer": header_schema_id_serializer} if request.get("id_in_header") else {}
    try:
        serialize = serializer(request["schema"], config, to_message)
        for record in request["orders"]:
            context = SerializationContext(topic, MessageField.VALUE, [])
            values.append((serialize(record, context), context.headers))
    except SchemaRegistryError as error:
        print(error, file=sys.stderr, flush=True)
        raise ClientError(f"status {error.http_status_code}") from None
    send(topic, values)
    return [encode(value) for value, _ in values]


def produce(request):
    return send(request["topic"], [(decode(request["value"]), [])])[0]


def read(request, from_message=json_format.MessageToDict):
    topic, deserialize = request["topic"], deserializer(request["schema"], from_message)
    consumer = Consumer({"bootstrap.servers": BOOTSTRAP, "group.id": "unused", "enable.auto.commit": False})
    try:
        consumer.assign([TopicPartition(topic, 0, OFFSET_BEGINNING)])
        messages = consumer.consume(request["count"], TIMEOUT_S)
    finally:
        consumer.close()
    return [
        deserialize(message.value(), SerializationContext(topic, MessageField.VALUE, message.headers()))
        for message in map(checked, messages)
    ]


def write_native(request):
    def convert(value):
        if isinstance(value, list):
            return list(map(convert, value))
        if isinstance(value, datetime.date):
            return date_pb2.Date(year=value.year, month=value.month, day=value.day)
        return decimal_to_protobuf(value, -value.as_tuple().exponent)

    def to_message(record, empty):
        return type(empty)(**{name: convert(value) for name, value in record.items()})

    write({**request, "orders": pickle.loads(decode(request["pickled"]))}, to_message)


def read_native(request):
    def convert(value):
        if isinstance(value, date_pb2.Date):
            return datetime.date(value.year, value.month, value.day)
        return protobuf_to_decimal(value) if hasattr(value, "scale") else list(map(convert, value))

    records = read(request, lambda message: {field.name: convert(value) for field, value in message.ListFields()})
    return encode(pickle.dumps(records))


def serializer(schema, config, to_message):
    registry = SchemaRegistryClient({"url": REGISTRY_URL})
    if schema["format"] == "PROTOBUF":
        # There are no references to register here, because `ProtobufSerializer` registers imported files itself.
        order = order_class(schema)
        serialize = ProtobufSerializer(order, registry, config)
        return lambda record, context: serialize(to_message(record, order()), context)
    references = []
    for target in schema["references"]:
        registered = registry.register_schema_full_response(target["name"], Schema(target["text"], schema["format"]))
        references.append(SchemaReference(target["name"], target["name"], registered.version))
    root = Schema(schema["text"], schema["format"], references)
    if schema["format"] == "AVRO":
        return AvroSerializer(registry, root, conf=config)
    return JSONSerializer(root, registry, conf=config)


def deserializer(schema, from_message):
    registry = SchemaRegistryClient({"url": REGISTRY_URL})
    if schema["format"] == "PROTOBUF":
        deserialize = ProtobufDeserializer(order_class(schema), schema_registry_client=registry)
        return lambda value, context: from_message(deserialize(value, context))
    if schema["format"] == "AVRO":
        return AvroDeserializer(registry)
    return JSONDeserializer(None, schema_registry_client=registry)


def order_class(schema):
    # Only the default pool has the files that the libraries define. It cannot hold several versions of a message.
    uses_library_files = "google/type/date.proto" in schema["descriptor"].get("dependency", [])
    pool = descriptor_pool.Default() if uses_library_files else descriptor_pool.DescriptorPool()
    for file in [*schema["references"], schema]:
        pool.Add(json_format.ParseDict(file["descriptor"], descriptor_pb2.FileDescriptorProto()))
    return message_factory.GetMessageClass(pool.FindMessageTypeByName("shop.Order"))


def send(topic, values):
    """Produces pairs of a value and its headers, and returns their offsets."""
    producer = Producer({"bootstrap.servers": BOOTSTRAP, "message.timeout.ms": TIMEOUT_S * 1000})
    reports = []
    for value, headers in values:
        producer.produce(topic, value, headers=headers, on_delivery=lambda _, message: reports.append(message))
    producer.flush()
    return [checked(message).offset() for message in reports]


def checked(message):
    if message.error():
        raise ClientError(message.error().name())
    return message


if __name__ == "__main__":
    serve({"write": write, "produce": produce, "read": read, "write_native": write_native, "read_native": read_native})
