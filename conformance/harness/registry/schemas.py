"""The schemas and records of the cases: an order, in each format and in several versions.

A schema is a dictionary with `format`, `text` and `references`. A reference is a schema with a `name`, which is also
its subject. A Protobuf schema adds `descriptor`, its FileDescriptorProto as JSON, so that no client needs protoc.
"""

import json

FORMATS = ("avro", "protobuf", "json")


def order(format_name, *, has_note=False, id_type="int", has_reference=False):
    """Returns a version of the schema. Adding `note` is backward compatible; changing `id_type` is not."""
    build = {"avro": avro_order, "protobuf": protobuf_order, "json": json_order}[format_name]
    return {"format": format_name.upper(), "references": [], **build(has_note, id_type, has_reference)}


def records(ids, **extra):
    """Returns one order for each ID. No field has its default value, which Protobuf would omit."""
    return [
        {"id": id_, "item": f"crème {id_}", "address": {"city": "Praha"}, "tags": {"gift": "yes"}, **extra}
        for id_ in ids
    ]


def avro_order(has_note, id_type, has_reference):
    address = {"type": "record", "name": "Address", "namespace": "shop", "fields": [{"name": "city", "type": "string"}]}
    fields = [
        {"name": "id", "type": id_type},
        {"name": "item", "type": "string"},
        {"name": "address", "type": "shop.Address" if has_reference else address},
        {"name": "tags", "type": {"type": "map", "values": "string"}},
    ]
    if has_note:
        fields.append({"name": "note", "type": "string", "default": ""})
    return {
        "text": json.dumps({"type": "record", "name": "Order", "namespace": "shop", "fields": fields}),
        "references": [{"name": "shop.Address", "text": json.dumps(address)}] if has_reference else [],
    }


def json_order(has_note, id_type, has_reference):
    address = {"type": "object", "properties": {"city": {"type": "string"}}}
    properties = {
        "id": {"type": "integer" if id_type == "int" else id_type},
        "item": {"type": "string"},
        "address": {"$ref": "address.json"} if has_reference else address,
        "tags": {"type": "object", "additionalProperties": {"type": "string"}},
    }
    if has_note:
        properties["note"] = {"type": "string"}
    schema = {
        "$schema": "http://json-schema.org/draft-07/schema#",
        "title": "Order",
        "type": "object",
        "properties": properties,
        "required": ["id", "item"],
        # Use a closed content model, because adding a property to an open one is an incompatible change.
        "additionalProperties": False,
    }
    return {
        "text": json.dumps(schema),
        "references": [{"name": "address.json", "text": json.dumps(address)}] if has_reference else [],
    }


def protobuf_order(has_note, id_type, has_reference):
    """Returns the Protobuf schema.

    With `has_reference`, the schema is given only as a descriptor, and `Order` is the file's second message.
    """
    id_type = "int32" if id_type == "int" else id_type
    address = {"name": "Address", "field": [field("city", 1, "string")]}
    entry = {
        "name": "TagsEntry",
        "field": [field("key", 1, "string"), field("value", 2, "string")],
        "options": {"mapEntry": True},
    }
    fields = [
        field("id", 1, id_type),
        field("item", 2, "string"),
        field("address", 3, "message", typeName=".shop.Address" if has_reference else ".shop.Order.Address"),
        field("tags", 4, "message", typeName=".shop.Order.TagsEntry", label="LABEL_REPEATED"),
    ]
    if has_note:
        fields.append(field("note", 5, "string"))
    if has_reference:
        messages = [{"name": "Refund"}, {"name": "Order", "field": fields, "nestedType": [entry]}]
        return {
            "descriptor": file("order.proto", messages, dependency=["address.proto"]),
            "references": [{"name": "address.proto", "descriptor": file("address.proto", [address])}],
        }
    text = f"""syntax = "proto3";
package shop;
message Order {{
  message Address {{ string city = 1; }}
  {id_type} id = 1;
  string item = 2;
  Address address = 3;
  map<string, string> tags = 4;
  {"string note = 5;" if has_note else ""}
}}
"""
    message = {"name": "Order", "field": fields, "nestedType": [address, entry]}
    return {"text": text, "descriptor": file("order.proto", [message])}


def field(name, number, kind, **extra):
    return {"name": name, "number": number, "type": f"TYPE_{kind.upper()}", "label": "LABEL_OPTIONAL", **extra}


def file(name, messages, **extra):
    return {"name": name, "package": "shop", "syntax": "proto3", "messageType": messages, **extra}
