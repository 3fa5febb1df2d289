"""Sends raw requests as a given user, and summarizes each response in one line."""

import base64
import itertools

from .. import topics
from ..paths import HarnessError, wait_until
from ..security.logins import password_of
from ..wire import ABSENT_ID, NO_ID
from ..wire_transactions import TRANSIENT_ERRORS, error_codes
from .broker import ADMIN

AUTHORIZATION_ERRORS = {29, 30, 31, 53}
ERROR_FIELDS = ("errorCode", "partitionErrorCode")
# The fields that say which entity an entry is about.
NAME_FIELDS = ("name", "topic", "topicName", "topicId", "groupId", "key", "transactionalId", "resourceName", "user")
# Fields that reveal nothing in a denied entry: they echo the request, or hold a default that is not in UNSET.
ECHOED_FIELDS = ("resourceType", "partitionIndex", "endpointType", "isFenced", "allowReplicationFactorChange")
OMITTED_OPERATIONS = -(1 << 31)
UNSET = (None, "", 0, -1, NO_ID, [], {})
CONNECTION_NUMBERS = itertools.count()


def encode(data):
    return base64.b64encode(data).decode()


def plain_token(user, password=None, authorization_id=""):
    return f"{authorization_id}\0{user}\0{password_of(user) if password is None else password}".encode()


class Connection:
    """A socket in the Java agent, which opens it with the first request."""

    def __init__(self, agent, port):
        self.agent, self.port, self.name = agent, port, str(next(CONNECTION_NUMBERS))
        self.is_open = True

    def exchange(self, **request):
        result = self.agent.request(connection=self.name, port=self.port, **request)
        if "ok" not in result:
            raise HarnessError(f"{request.get('api')} failed in the agent: {result}")
        self.is_open = not result["ok"].keys() & {"closed", "silent"}
        return result["ok"]

    def send(self, api, version, body):
        """Returns the response, or for example {"closed": True} if there is none."""
        result = self.exchange(op="wire", api=api, version=version, body=body, silent_after_ms=15_000)
        return result.get("response", result)

    def log_in(self, user):
        self.send("SASL_HANDSHAKE", 1, {"mechanism": "PLAIN"})
        response = self.send("SASL_AUTHENTICATE", 2, {"authBytes": encode(plain_token(user))})
        if response.get("errorCode") != 0:
            raise HarnessError(f"{user} cannot log in: {response}")
        return self


class Client:
    """The connections and topic IDs that all cases share."""

    def __init__(self, agent, broker):
        self.agent, self.broker = agent, broker
        self.connections = {}
        self.ids = {}

    def connect(self, listener="SASL"):
        """Returns a new connection to node 1, or for the CONTROLLER listener, to the active controller."""
        return Connection(
            self.agent, self.broker.listeners[self.controller() if listener == "CONTROLLER" else 1][listener]
        )

    def controller(self):
        body = {"topics": [{"topicName": "__cluster_metadata", "partitions": [{"partitionIndex": 0}]}]}
        return self.send(ADMIN, "DESCRIBE_QUORUM", 0, body)["topics"][0]["partitions"][0]["leaderId"]

    def send(self, user, api, version, body, listener="SASL"):
        connection = self.connections.get((user, listener))
        if not (connection and connection.is_open):
            connection = self.connections[user, listener] = self.connect(listener).log_in(user)
        return connection.send(api, version, body)

    def prepare(self, api, version, body):
        """Sends a request as a super user and retries on transient errors. Any other error is fatal."""
        response = None

        def is_final():
            nonlocal response
            response = self.send(ADMIN, api, version, body)
            return not error_codes(response) & TRANSIENT_ERRORS

        wait_until(is_final, lambda: f"{api} still returns {response}")
        if error_codes(response) - {0} or "closed" in response or "silent" in response:
            raise HarnessError(f"{api} failed: {response}")
        return response

    def find(self, topic):
        """Returns the ID of a topic, or None if it does not exist."""
        body = {"topics": [{"name": topic}], "allowAutoTopicCreation": False}
        topic_id = self.send(ADMIN, "METADATA", 12, body)["topics"][0]["topicId"]
        return None if topic_id == NO_ID else topic_id

    def create(self, topic):
        """Creates a topic with one partition, unless it exists."""
        if not self.find(topic):
            topics.create(self.broker, topic, 1, {"retention.ms": -1}, led_by_node_1=True)
            self.ids[topic] = self.find(topic)

    def summarize(self, value, fields=(), key=""):
        """Returns the names, the error codes (`ok` or for example `E29`) and the given fields of a response.

        An entry with an authorization error also shows every other field that is set, because it may reveal something.
        Lists are sorted.
        """
        if isinstance(value, list):
            items = sorted(filter(None, (self.summarize(item, fields, key) for item in value)))
            return f"[{'; '.join(items)}]" if items else ""
        if not isinstance(value, dict):
            names = {topic_id: topic for topic, topic_id in self.ids.items()} | {ABSENT_ID: "absent"}
            return f"id({names.get(value, 'other')})" if key == "topicId" else str(value)
        if failure := value.keys() & {"closed", "silent", "unsendable"}:
            return failure.pop()
        is_denied = any(value.get(field) in AUTHORIZATION_ERRORS for field in ERROR_FIELDS)
        parts = [self.summarize(value[name], key=name) for name in NAME_FIELDS if value.get(name) not in UNSET]
        parts += [f"E{value[field]}" if value[field] else "ok" for field in ERROR_FIELDS if field in value]
        for name, item in sorted(value.items()):
            if name in (*NAME_FIELDS, *ERROR_FIELDS, "errorMessage") or item == OMITTED_OPERATIONS:
                continue
            if name in fields:
                parts.append(f"{name}={self.summarize(item, fields, name) or repr(item)}")
            elif isinstance(item, list | dict) and any(isinstance(entry, dict) for entry in item):
                parts.append(self.summarize(item, fields, name))
            elif is_denied and item not in UNSET and name not in ECHOED_FIELDS and not isinstance(item, dict):
                parts.append(f"{name}={self.summarize(item, fields, name)}")
        return " ".join(filter(None, parts))


class Session:
    """One case. Each entry of its trace is a line of text."""

    def __init__(self, name, client):
        self.client, self.name = "security", name
        self.wire, self.agent, self.broker = client, client.agent, client.broker
        self.trace = []

    def note(self, label, text):
        self.trace.append(f"{label}: {text}")

    def request(self, label, user, api, version, body, fields=(), listener="SASL"):
        response = self.wire.send(user, api, version, body, listener)
        self.note(label, self.wire.summarize(response, fields))
        return response
