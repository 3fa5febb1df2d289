"""Runs the authorization matrix: each request, at several versions, as users with different ACLs.

By default, grants cover the resources named `acl.*` but not `hidden.*`. If a request takes a list of resources, the
list has an existing and an absent resource with each prefix. Authorized requests do not affect later results: most are
read-only or validate-only, or fail a check that follows authorization. Deleted topics and groups are re-created.
"""

import dataclasses
from collections.abc import Callable

from ..wire import ABSENT_ID, batch, produce_body
from ..wire_transactions import error_codes
from . import grants
from .session import AUTHORIZATION_ERRORS

TOPICS = ("acl.topic", "acl.absent", "hidden.topic", "hidden.absent")
GROUPS = ("acl.group", "acl.absent", "hidden.group", "hidden.absent")
EXISTING_TOPICS = TOPICS[::2]
BROKER, CONTROLLER = ("SASL",), ("CONTROLLER",)
BOTH = BROKER + CONTROLLER


@dataclasses.dataclass
class Row:
    api: str
    versions: tuple
    needs: str  # the minimal grants; see `grants.user_of`
    body: dict | Callable  # a callable takes the client and the version, and returns the body
    label: str = ""
    fields: tuple = ()  # compared in addition to names and error codes
    extra: tuple = ()  # more grants to try
    listeners: tuple = BROKER
    extract: Callable = lambda response: response
    denials_only: bool = False  # the result of an authorized request depends on the cluster, so it is not compared

    def scenarios(self):
        return grants.scenarios(self.needs, self.extra)

    def run(self, s):
        for listener in self.listeners:
            for version in self.versions:
                prefix = " ".join(filter(None, (f"v{version}", self.label, "on the controller" * (listener != "SASL"))))
                first_labels = {}
                for label, user_grants in self.scenarios().items():
                    text = self.result(s.wire, grants.user_of(user_grants), version, listener)
                    first = first_labels.setdefault(text, label)
                    s.note(f"{prefix}, {label}", text if first == label or len(text) < 30 else f"like {first}")

    def result(self, client, user, version, listener):
        body = self.body(client, version) if callable(self.body) else self.body
        response = client.send(user, self.api, version, body, listener)
        if response.keys() & {"closed", "silent", "unsendable"}:
            return client.summarize(response)
        if self.denials_only and not error_codes(response) & AUTHORIZATION_ERRORS:
            return "authorized"
        return client.summarize(self.extract(response), self.fields) or "empty"


def topic_entries(client, version, first_id_version, rest, name_field="name", names=TOPICS):
    """Returns an entry for each topic, by name or by ID as the version requires."""
    if version < first_id_version:
        return [{name_field: name, **rest} for name in names]
    return [{"topicId": topic_id, **rest} for topic_id in dict.fromkeys(client.ids.get(n, ABSENT_ID) for n in names)]


def named(rest=(), name_field="name", names=TOPICS):
    return [{name_field: name, **dict(rest)} for name in names]


def without(*fields):
    """Returns a function that removes fields from all levels of a response."""

    def extract(value):
        if isinstance(value, dict):
            return {key: extract(item) for key, item in value.items() if key not in fields}
        return [extract(item) for item in value] if isinstance(value, list) else value

    return extract


def only(field, name_field, names):
    """Returns a function that filters other cases' entries out of a listing."""
    return lambda response: {**response, field: [entry for entry in response[field] if entry[name_field] in names]}


def set_up(client, all_grants):
    """Creates the ACLs, and the topics, groups and transactions that the requests refer to."""
    client.prepare("CREATE_ACLS", 3, {"creations": [acl for item in all_grants for acl in grants.acls_of(item)]})
    for topic in EXISTING_TOPICS:
        client.create(topic)
        client.prepare("PRODUCE", 11, produce_body(None, topic, [batch()], topic_id=client.ids[topic]))
    offsets = named({"partitions": [{"partitionIndex": 0, "committedOffset": 1}]}, names=EXISTING_TOPICS)
    for prefix in ("acl", "hidden"):
        client.prepare("OFFSET_COMMIT", 8, {"groupId": f"{prefix}.group", "topics": offsets})
        body = {"transactionalId": f"{prefix}.open", "transactionTimeoutMs": 600_000}
        producer = client.prepare("INIT_PRODUCER_ID", 4, body)
        body = {
            "v3AndBelowTransactionalId": f"{prefix}.open",
            "v3AndBelowProducerId": producer["producerId"],
            "v3AndBelowProducerEpoch": producer["producerEpoch"],
            "v3AndBelowTopics": named({"partitions": [0]}, names=EXISTING_TOPICS),
        }
        client.prepare("ADD_PARTITIONS_TO_TXN", 3, body)
    client.broker.await_metadata()
