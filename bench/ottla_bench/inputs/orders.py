"""An order with ten fields: its schema in each format, and its encoding as a value for a schema registry."""

import json
import struct

from harness.paths import HarnessError

from ..protocol import varint

# Name, Avro type and value. The last field is the padding.
FIELDS = [
    ("id", "long", 9_007_199_254),
    ("customer", "string", "customer-184467"),
    ("item", "string", "espresso machine"),
    ("quantity", "int", 3),
    ("price", "double", 249.9),
    ("currency", "string", "EUR"),
    ("paid", "boolean", True),
    ("created_ms", "long", 1_798_000_000_000),
    ("tags", "array", ["gift", "express", "returning"]),
    ("note", "string", ""),
]
PADDING = "Please leave the parcel with the neighbours. "


def schema(format_name, name="Order"):
    """Returns the schema's text. `format_name` is AVRO, PROTOBUF or JSON."""
    return {"AVRO": avro_schema, "PROTOBUF": protobuf_schema, "JSON": json_schema}[format_name](name)


def value(format_name, schema_id, size_bytes):
    """Returns a value of exactly `size_bytes`, including the prefix with the schema's ID."""
    encode = {"AVRO": avro_payload, "PROTOBUF": protobuf_payload, "JSON": json_payload}[format_name]
    for length in range(size_bytes):
        fields = [*FIELDS[:-1], ("note", "string", (PADDING * length)[:length])]
        framed = struct.pack(">bi", 0, schema_id) + encode(fields)
        if len(framed) == size_bytes:
            return framed
    raise HarnessError(f"cannot encode the sample order as {format_name} in exactly {size_bytes} bytes")


def avro_schema(name):
    array = {"type": "array", "items": "string"}
    fields = [{"name": field, "type": array if kind == "array" else kind} for field, kind, _ in FIELDS]
    return compact({"type": "record", "name": name, "fields": fields})


def protobuf_schema(name):
    types = {"long": "int64", "int": "int32", "boolean": "bool", "array": "repeated string"}
    rows = [f"  {types.get(kind, kind)} {field} = {number};\n" for number, (field, kind, _) in enumerate(FIELDS, 1)]
    return f'syntax = "proto3";\nmessage {name} {{\n{"".join(rows)}}}\n'


def json_schema(name):
    types = {"long": "integer", "int": "integer", "double": "number"}
    properties = {field: {"type": types.get(kind, kind)} for field, kind, _ in FIELDS}
    properties["tags"]["items"] = {"type": "string"}
    rules = {"properties": properties, "required": list(properties), "additionalProperties": False}
    return compact({"title": name, "type": "object", **rules})


def avro_payload(fields):
    return b"".join(avro_datum(kind, datum) for _, kind, datum in fields)


def avro_datum(kind, datum):
    """Encodes an Avro value. No number is negative, so zigzag encoding is just doubling."""
    match kind:
        case "string":
            return varint(2 * len(datum)) + datum.encode()
        case "array":
            return varint(2 * len(datum)) + b"".join(avro_datum("string", item) for item in datum) + b"\0"
        case "double":
            return struct.pack("<d", datum)
        case "boolean":
            return bytes([datum])
        case _:
            return varint(2 * datum)


def protobuf_payload(fields):
    """Encodes the fields after the message index, which is one zero byte for the first message in a schema."""
    return b"\0" + b"".join(protobuf_field(number, kind, datum) for number, (_, kind, datum) in enumerate(fields, 1))


def protobuf_field(number, kind, datum):
    match kind:
        case "string":
            return varint(number << 3 | 2) + varint(len(datum)) + datum.encode()
        case "array":
            return b"".join(protobuf_field(number, "string", item) for item in datum)
        case "double":
            return varint(number << 3 | 1) + struct.pack("<d", datum)
        case _:
            return varint(number << 3) + varint(datum)


def json_payload(fields):
    return compact({field: datum for field, _, datum in fields}).encode()


def compact(document):
    return json.dumps(document, separators=(",", ":"))
