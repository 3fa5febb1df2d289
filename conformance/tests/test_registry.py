"""Real serializers write records, evolve their schemas and read each other's records, on three nodes."""

import base64
import pickle
import random
import struct

import pytest

from harness import topics
from harness.registry import clients, logical, schemas
from harness.registry.clients import OTTLA, PYTHON
from harness.registry.cluster import RegistryCluster

pytestmark = pytest.mark.registry

UNREGISTERED_ID = 1_000_000
GENERATED_RECORD_COUNT = 30
QUICK_CLIENTS = (PYTHON, OTTLA)
OTHER_CLIENTS_MARKS = [pytest.mark.soak, pytest.mark.needs("go", "java", "mvn", "node")]
READERS = [
    pytest.param(QUICK_CLIENTS, id="two_readers"),
    pytest.param(clients.ALL, id="all_readers", marks=OTHER_CLIENTS_MARKS),
]


def writers():
    params = []
    for client in clients.ALL:
        marks = [] if client in QUICK_CLIENTS else OTHER_CLIENTS_MARKS
        for format_name in client.formats:
            params.append(pytest.param(client, format_name, id=f"{client.name}/{format_name}", marks=marks))
    return params


@pytest.fixture(scope="module", params=READERS)
def session(request, run_dir):
    readers = request.param
    for client in readers:
        if client.install:
            client.install()
    cluster = RegistryCluster(run_dir / f"registry-{len(readers)}-readers")
    request.addfinalizer(cluster.kill)
    cluster.start()
    session = Session(cluster, readers)
    yield session
    session.close()


class Session:
    """A running cluster, and the agents of its clients."""

    def __init__(self, cluster, readers):
        self.cluster = cluster
        self.readers = readers
        self.agents = {}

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
        assert "error" not in response, f"{client.name} could not {message['op']}: {response['error']}"
        return response["ok"]

    def check_readers(self, topic, schema, expected, can_read=lambda client: True):
        """Reads the topic with each reader that supports the format."""
        for client in self.readers:
            if schema["format"].lower() in client.formats and can_read(client):
                actual = self.require(client, op="read", topic=topic, schema=schema, count=len(expected))
                assert list(map(without_empty_note, actual)) == expected, f"the records that {client.name} read"

    def close(self):
        while self.agents:
            self.agents.popitem()[1].close()


@pytest.mark.parametrize(("writer", "format_name"), writers())
def test_evolution(session, writer, format_name):
    topic = session.create_topic(writer.name, format_name, "evolution")
    old, new = schemas.records([1, 2]), schemas.records([3, 4], note="fragile")
    evolved = schemas.order(format_name, has_note=True)
    session.require(writer, op="write", topic=topic, schema=schemas.order(format_name), orders=old)
    session.require(writer, op="write", topic=topic, schema=evolved, orders=new)
    session.check_readers(topic, evolved, old + new)

    broken = schemas.order(format_name, has_note=True, id_type="string")
    response = session.request(writer, op="write", topic=topic, schema=broken, orders=schemas.records(["5"], note="x"))
    assert response == {"error": "status 409"}, "the response to an incompatible schema"
    for node in session.cluster.registries:
        assert session.cluster.get(node, f"/subjects/{topic}-value/versions") == [1, 2], f"the versions on node {node}"


@pytest.mark.parametrize("format_name", PYTHON.formats)
def test_reference(session, format_name):
    topic = session.create_topic(format_name, "reference")
    schema, records = schemas.order(format_name, has_reference=True), schemas.records([1, 2])
    session.require(PYTHON, op="write", topic=topic, schema=schema, orders=records)
    stored = session.cluster.get(PYTHON.node, f"/subjects/{topic}-value/versions/1").get("references", [])
    assert [row["name"] for row in stored] == [row["name"] for row in schema["references"]], "the references"
    session.check_readers(topic, schema, records)


@pytest.mark.parametrize("format_name", PYTHON.formats)
def test_header(session, format_name):
    topic = session.create_topic(format_name, "header")
    schema, records = schemas.order(format_name), schemas.records([1, 2])
    values = session.require(PYTHON, op="write", topic=topic, schema=schema, orders=records, id_in_header=True)
    assert [value for value in values if base64.b64decode(value)[0] == 0] == [], "the values with a prefix"
    session.check_readers(topic, schema, records, can_read=lambda client: client.reads_headers)


@pytest.mark.parametrize("format_name", PYTHON.formats)
def test_rejection(session, format_name):
    topic = session.create_topic(format_name, "rejection")
    schema, records = schemas.order(format_name), schemas.records([1])
    valid = base64.b64decode(session.require(PYTHON, op="write", topic=topic, schema=schema, orders=records)[0])

    def produce(value):
        return session.request(PYTHON, op="produce", topic=topic, value=base64.b64encode(value).decode())

    rejected = {"error": "INVALID_RECORD"}
    assert produce(struct.pack(">bi", 0, UNREGISTERED_ID) + valid[5:]) == rejected, "the response to an unregistered ID"
    assert produce(valid[:-1]) == rejected, "the response to a truncated payload"
    # Offset 1 shows that neither rejected record was stored.
    assert produce(valid) == {"ok": 1}, "the offset of the next valid record"
    session.check_readers(topic, schema, records * 2)


@pytest.mark.parametrize("format_name", ["avro", "protobuf"])
def test_logical_types(session, format_name):
    """Python writes generated records, the commands read them and write them again, and Python reads them back."""
    topic = session.create_topic(format_name, "logical")
    schema, record = logical.generate(format_name, random.Random(0))
    records = [record() for _ in range(GENERATED_RECORD_COUNT)]
    values, lines = logical.native(records), list(map(logical.to_json, records))
    pickled = base64.b64encode(pickle.dumps(values)).decode()
    session.require(PYTHON, op="write_native", topic=topic, schema=schema, pickled=pickled)
    printed = session.require(OTTLA, op="read_lines", topic=topic, count=len(lines))
    for actual, expected in zip(printed, lines, strict=True):
        assert actual == expected, "a line that the command printed"
    session.require(OTTLA, op="write_lines", topic=topic, lines=lines)
    pickled = session.require(PYTHON, op="read_native", topic=topic, schema=schema, count=2 * len(lines))
    for actual, expected in zip(pickle.loads(base64.b64decode(pickled)), values * 2, strict=True):
        assert actual == expected, "a record that Python read"


def test_restart(session):
    """Kills all nodes at once, and checks that all schemas survive, including those of earlier cases."""
    cluster = session.cluster
    topic = session.create_topic("restart")
    old, new = schemas.records([1]), schemas.records([2], note="fragile")
    session.require(PYTHON, op="write", topic=topic, schema=schemas.order("avro"), orders=old)
    before = identities(cluster, PYTHON.node)
    cluster.kill()
    cluster.start()
    for node in cluster.registries:
        assert identities(cluster, node) == before, f"the schemas on node {node}"

    # No other case has a schema with this default, so it needs a new ID.
    evolved = schemas.order("avro", has_note=True)
    unique = {**evolved, "text": evolved["text"].replace('"default": ""', '"default": "none"')}
    session.require(PYTHON, op="write", topic=topic, schema=unique, orders=new)
    latest = cluster.get(PYTHON.node, f"/subjects/{topic}-value/versions/latest")
    assert latest["id"] == max(id_ for id_, _, _ in before.values()) + 1, "the next ID"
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
