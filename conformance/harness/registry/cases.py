"""The cases. Each takes a `Session`, and raises CaseFailure if the registry or a client misbehaves."""

import base64
import functools
import pickle
import random
import struct

from .. import topics
from . import clients, logical, schemas
from .clients import OTTLA, PYTHON

UNREGISTERED_ID = 1_000_000
GENERATED_RECORD_COUNT = 30


class CaseFailure(Exception):
    """A result differs from the expected one."""


def select(selected_clients):
    """Returns the cases that the clients can run, by name."""
    cases = {}
    for client in selected_clients:
        functions = (evolution, reference, header, rejection) if client == PYTHON else (evolution,)
        for format_name in client.formats:
            for function in functions:
                name = f"{client.name}/{format_name}/{function.__name__}"
                cases[name] = functools.partial(function, writer=client, format_name=format_name)
    if PYTHON in selected_clients and OTTLA in selected_clients:
        for format_name in ("avro", "protobuf"):
            cases[f"{OTTLA.name}/{format_name}/logical"] = functools.partial(logical_types, format_name=format_name)
    return {**cases, "restart": restart}


class Session:
    """A running cluster, and the agents of the selected clients."""

    def __init__(self, cluster, selected_clients):
        self.cluster, self.clients, self.agents = cluster, selected_clients, {}

    def create_topic(self, *name_parts):
        name = "-".join(name_parts)
        topics.create(self.cluster, name, 1, {"ottla.value.payload.validation": "true"})
        return name

    def request(self, client, **message):
        """Returns the client's response. Starts its agent first, if that is not running."""
        agent = self.agents.pop(client, None) or clients.start(client, self.cluster)
        # If the agent dies, this call raises, and the next request starts a new agent.
        response = agent.request(**message)
        self.agents[client] = agent
        return response

    def require(self, client, **message):
        """Returns the result of a request that must succeed."""
        response = self.request(client, **message)
        if "error" in response:
            raise CaseFailure(f"{client.name} could not {message['op']}: {response['error']}")
        return response["ok"]

    def check_readers(self, topic, schema, expected, can_read=lambda client: True):
        """Reads the topic with each client that supports the format. Reports every result other than `expected`."""
        problems = []
        for client in self.clients:
            if schema["format"].lower() in client.formats and can_read(client):
                try:
                    actual = self.require(client, op="read", topic=topic, schema=schema, count=len(expected))
                    expect(f"the records that {client.name} read", list(map(without_empty_note, actual)), expected)
                except CaseFailure as failure:
                    problems.append(str(failure))
        if problems:
            raise CaseFailure("\n".join(problems))

    def close(self):
        while self.agents:
            self.agents.popitem()[1].close()


def evolution(session, writer, format_name):
    topic = session.create_topic(writer.name, format_name, "evolution")
    old, new = schemas.records([1, 2]), schemas.records([3, 4], note="fragile")
    evolved = schemas.order(format_name, has_note=True)
    session.require(writer, op="write", topic=topic, schema=schemas.order(format_name), orders=old)
    session.require(writer, op="write", topic=topic, schema=evolved, orders=new)
    session.check_readers(topic, evolved, old + new)

    broken = schemas.order(format_name, has_note=True, id_type="string")
    response = session.request(writer, op="write", topic=topic, schema=broken, orders=schemas.records(["5"], note="x"))
    expect("the response to an incompatible schema", response, {"error": "status 409"})
    for node in session.cluster.registries:
        expect(f"the versions on node {node}", session.cluster.get(node, f"/subjects/{topic}-value/versions"), [1, 2])


def reference(session, writer, format_name):
    topic = session.create_topic(format_name, "reference")
    schema, records = schemas.order(format_name, has_reference=True), schemas.records([1, 2])
    session.require(writer, op="write", topic=topic, schema=schema, orders=records)
    stored = session.cluster.get(writer.node, f"/subjects/{topic}-value/versions/1").get("references", [])
    expect("the references", [row["name"] for row in stored], [row["name"] for row in schema["references"]])
    session.check_readers(topic, schema, records)


def header(session, writer, format_name):
    topic = session.create_topic(format_name, "header")
    schema, records = schemas.order(format_name), schemas.records([1, 2])
    values = session.require(writer, op="write", topic=topic, schema=schema, orders=records, id_in_header=True)
    expect("the values with a prefix", [value for value in values if base64.b64decode(value)[0] == 0], [])
    session.check_readers(topic, schema, records, can_read=lambda client: client.reads_headers)


def rejection(session, writer, format_name):
    topic = session.create_topic(format_name, "rejection")
    schema, records = schemas.order(format_name), schemas.records([1])
    valid = base64.b64decode(session.require(writer, op="write", topic=topic, schema=schema, orders=records)[0])

    def produce(value):
        return session.request(writer, op="produce", topic=topic, value=base64.b64encode(value).decode())

    rejected = {"error": "INVALID_RECORD"}
    expect("the response to an unregistered ID", produce(struct.pack(">bi", 0, UNREGISTERED_ID) + valid[5:]), rejected)
    expect("the response to a truncated payload", produce(valid[:-1]), rejected)
    # Offset 1 shows that neither rejected record was stored.
    expect("the offset of the next valid record", produce(valid), {"ok": 1})
    session.check_readers(topic, schema, records * 2)


def logical_types(session, format_name):
    """Python writes generated records, the commands read them and write them again, and Python reads them back."""
    topic = session.create_topic(format_name, "logical")
    schema, record = logical.generate(format_name, random.Random(0))
    records = [record() for _ in range(GENERATED_RECORD_COUNT)]
    values, lines = logical.native(records), list(map(logical.to_json, records))
    pickled = base64.b64encode(pickle.dumps(values)).decode()
    session.require(PYTHON, op="write_native", topic=topic, schema=schema, pickled=pickled)
    printed = session.require(OTTLA, op="read_lines", topic=topic, count=len(lines))
    for actual, expected in zip(printed, lines, strict=True):
        expect("a line that the command printed", actual, expected)
    session.require(OTTLA, op="write_lines", topic=topic, lines=lines)
    pickled = session.require(PYTHON, op="read_native", topic=topic, schema=schema, count=2 * len(lines))
    for actual, expected in zip(pickle.loads(base64.b64decode(pickled)), values * 2, strict=True):
        expect("a record that Python read", actual, expected)


def restart(session):
    """Kills all nodes at once, and checks that all schemas survive, including those of earlier cases."""
    cluster, writer = session.cluster, session.clients[0]
    topic = session.create_topic("restart")
    old, new = schemas.records([1]), schemas.records([2], note="fragile")
    session.require(writer, op="write", topic=topic, schema=schemas.order("avro"), orders=old)
    before = identities(cluster, writer.node)
    cluster.kill()
    cluster.start()
    for node in cluster.registries:
        expect(f"the schemas on node {node}", identities(cluster, node), before)

    # No other case has a schema with this default, so it needs a new ID.
    evolved = schemas.order("avro", has_note=True)
    unique = {**evolved, "text": evolved["text"].replace('"default": ""', '"default": "none"')}
    session.require(writer, op="write", topic=topic, schema=unique, orders=new)
    latest = cluster.get(writer.node, f"/subjects/{topic}-value/versions/latest")
    expect("the next ID", latest["id"], max(id_ for id_, _, _ in before.values()) + 1)
    session.check_readers(topic, evolved, old + new)


def identities(cluster, node):
    """Returns {(subject, version): (ID, GUID, schema text)}. The text is looked up by ID."""
    return {
        (row["subject"], row["version"]): (
            row["id"],
            row["guid"],
            cluster.get(node, f"/schemas/ids/{row['id']}")["schema"],
        )
        for row in cluster.get(node, "/schemas")
    }


def without_empty_note(record):
    """Removes an empty `note`.

    If an old record lacks this field, some clients fill in the default and others omit the field.
    """
    return {name: value for name, value in record.items() if (name, value) != ("note", "")}


def expect(what, actual, expected):
    if actual != expected:
        raise CaseFailure(f"{what}:\n  expected {expected}\n  got      {actual}")
