"""Valid and invalid requests to the APIs that manage ACLs, SCRAM credentials and quotas."""

import itertools

from ..wire_transactions import error_codes
from . import grants
from .broker import ADMIN
from .matrix import without
from .sasl import upsertion

USERS = ("mutator",)
UNKNOWN, ANY, MATCH, UNDEFINED = 0, 1, 2, 99
FILTER_ENUMS = ("resourceTypeFilter", "patternTypeFilter", "operation", "permissionType")
EXACT, DEFAULT, SPECIFIED = 0, 1, 2
ACL_FIELDS = ("resourceType", "patternType", "principal", "host", "operation", "permissionType")
SCRAM_FIELDS = ("mechanism", "iterations")
QUOTA_FIELDS = ("entityType", "entityName", "value")
RATE = {"producer_byte_rate": 1 << 30}


def change(s, label, api, version, body, fields=()):
    s.request(label, ADMIN, api, version, body, fields)
    s.broker.await_metadata()


def acl_filter(user, **changes):
    """Returns a filter that matches all ACLs of `user`, unless `changes` narrow it."""
    wildcards = dict.fromkeys(FILTER_ENUMS, ANY)
    return {**wildcards, "resourceNameFilter": None, "hostFilter": None, "principalFilter": f"User:{user}", **changes}


def sample_acls(user):
    return [
        grants.acl(user, "topic", "orders", "read"),
        grants.acl(user, "topic", "orders", "all", permission=grants.DENY, host="192.0.2.1"),
        grants.acl(user, "topic", "ord", "write", grants.PREFIXED),
        grants.acl(user, "topic", "*", "describe"),
        grants.acl(user, "group", "orders", "read"),
    ]


ACL_CREATIONS = {
    "valid": {},
    "again": {},
    "empty name": {"resourceName": ""},
    "prefixed wildcard": {"resourceName": "*", "resourcePatternType": grants.PREFIXED},
    "cluster with another name": {"resourceType": 4},
    "cluster prefix": {"resourceType": 4, "resourceName": "kafka", "resourcePatternType": grants.PREFIXED},
    "operation that the resource lacks": {"operation": grants.OPERATIONS["cluster_action"]},
    "delegation token": {"resourceType": 6, "operation": grants.OPERATIONS["describe"]},
    "user": {"resourceType": 7, "operation": 13},
    "two-phase commit": {"resourceType": 5, "operation": 15},
    "principal without a type": {"principal": "created"},
    "empty principal": {"principal": ""},
    "principal of another type": {"principal": "Group:created"},
    "empty host": {"host": ""},
    "host name": {"host": "example.com"},
    "IPv6 host": {"host": "2001:db8::1"},
    "subnet": {"host": "192.0.2.0/24"},
    "invalid subnet": {"host": "192.0.2.0/33"},
}
ACL_FILTERS = {
    "all": {},
    "topics": {"resourceTypeFilter": 2},
    "name": {"resourceNameFilter": "orders"},
    "empty name": {"resourceNameFilter": ""},
    "literal wildcard": {"resourceNameFilter": "*", "patternTypeFilter": grants.LITERAL},
    "prefixed": {"patternTypeFilter": grants.PREFIXED},
    "match": {"resourceTypeFilter": 2, "resourceNameFilter": "orders", "patternTypeFilter": MATCH},
    "match without a name": {"patternTypeFilter": MATCH},
    "host": {"hostFilter": "192.0.2.1"},
    "wildcard host": {"hostFilter": "*"},
    "operation ALL": {"operation": grants.OPERATIONS["all"]},
    "operation DESCRIBE": {"operation": grants.OPERATIONS["describe"]},
    "denials": {"permissionType": grants.DENY},
    "wildcard principal": {"principalFilter": "User:*"},
    "principal without a type": {"principalFilter": "stranger"},
}


def create_acls(s):
    valid = grants.acl("created", "topic", "orders", "read")
    for label, changes in ACL_CREATIONS.items():
        s.request(label, ADMIN, "CREATE_ACLS", 3, {"creations": [valid | changes]})
    s.request("none", ADMIN, "CREATE_ACLS", 3, {"creations": []})
    s.request("twice at v1", ADMIN, "CREATE_ACLS", 1, {"creations": [valid | {"resourceName": "twice"}] * 2})
    creations = [valid | {"resourceName": name} for name in ("batched", "")]
    s.request("valid and invalid", ADMIN, "CREATE_ACLS", 3, {"creations": creations})
    # Compare only whether the ACL is rejected, and not how. Depending on the value, Apache Kafka closes the connection
    # or returns UNKNOWN_SERVER_ERROR or INVALID_REQUEST.
    fields = ("resourceType", "resourcePatternType", "operation", "permissionType")
    for field, value in [*itertools.product(fields, (UNKNOWN, ANY, UNDEFINED)), ("resourcePatternType", MATCH)]:
        response = s.wire.send(ADMIN, "CREATE_ACLS", 3, {"creations": [valid | {field: value}]})
        s.note(f"{field} {value}", "accepted" if error_codes(response) == {0} else "rejected")
    s.broker.await_metadata()
    s.request("result", ADMIN, "DESCRIBE_ACLS", 3, acl_filter("created"), ACL_FIELDS)


def describe_acls(s):
    change(s, "created", "CREATE_ACLS", 3, {"creations": sample_acls("described")})
    s.request("all at v1", ADMIN, "DESCRIBE_ACLS", 1, acl_filter("described"), ACL_FIELDS)
    for label, changes in ACL_FILTERS.items():
        s.request(label, ADMIN, "DESCRIBE_ACLS", 3, acl_filter("described", **changes), ("operation",))
    for field, value in itertools.product(FILTER_ENUMS, (UNKNOWN, UNDEFINED)):  # an error also counts as no match
        response = s.wire.send(ADMIN, "DESCRIBE_ACLS", 3, acl_filter("described", **{field: value}))
        s.note(f"{field} {value}", f"{len(response.get('resources', ()))} matches")


def delete_acls(s):
    def delete(label, filters, version=3, fields=("operation",)):
        s.wire.prepare("CREATE_ACLS", 3, {"creations": sample_acls("deleted")})
        change(
            s, label, "DELETE_ACLS", version, {"filters": [acl_filter("deleted", **item) for item in filters]}, fields
        )

    delete("all at v1", [{}], 1, ACL_FIELDS)
    for label, changes in ACL_FILTERS.items():
        delete(label, [changes])
    for field in FILTER_ENUMS:
        delete(f"{field} {UNDEFINED}", [{field: UNDEFINED}])
    delete("no filters", [])
    delete("valid and invalid", [ACL_FILTERS["denials"], {"operation": UNDEFINED}])
    delete("overlapping", [ACL_FILTERS["name"], ACL_FILTERS["denials"]])
    s.request("remaining", ADMIN, "DESCRIBE_ACLS", 3, acl_filter("deleted"), ACL_FIELDS)


def scram_credentials(s):
    def alter(label, upsertions=(), deletions=()):
        deletions = [{"name": name, "mechanism": mechanism} for name, mechanism in deletions]
        change(s, label, "ALTER_USER_SCRAM_CREDENTIALS", 0, {"upsertions": upsertions, "deletions": deletions})

    def describe(label, users):
        body = {"users": users and [{"name": name} for name in users]}
        response = s.wire.send(ADMIN, "DESCRIBE_USER_SCRAM_CREDENTIALS", 0, body)
        response["results"] = [entry for entry in response["results"] if users or entry["user"].startswith("stored")]
        s.note(f"describe {label}", s.wire.summarize(response, SCRAM_FIELDS))

    first, second = upsertion("stored", 1), upsertion("stored2", 2)
    alter("two users", [first, second])
    alter("second mechanism", [upsertion("stored", 2)])
    alter("replaced", [first | {"iterations": 16384}])
    describe("both", ["stored", "stored2"])
    alter("nothing")
    for iterations in (-1, 0, 4095, 16385):
        alter(f"{iterations} iterations", [first | {"iterations": iterations}])
    for mechanism in (0, 3):
        alter(f"mechanism {mechanism}", [first | {"mechanism": mechanism}])
        alter(f"delete mechanism {mechanism}", deletions=[("stored", mechanism)])
    alter("empty name", [first | {"name": ""}])
    alter("delete an empty name", deletions=[("", 1)])
    alter("valid and invalid", [upsertion("stored3", 1), first | {"iterations": 1}])
    alter("same user twice", [upsertion("stored4", 1)] * 2)
    alter("both mechanisms of a user", [upsertion("stored4", 1), upsertion("stored4", 2)])
    alter("upsert and delete", [first], [("stored", 2)])
    alter("delete both mechanisms", deletions=[("stored", 1), ("stored", 2)])
    alter("delete an absent user", deletions=[("absent", 1)])
    alter("delete an absent mechanism", deletions=[("stored2", 1)])
    alter("delete the last mechanism", deletions=[("stored2", 2)])
    describe("null", None)
    describe("an empty list", [])
    describe("existing, deleted and absent", ["stored", "stored2", "absent"])
    describe("twice", ["stored", "stored", "stored3"])
    describe("an empty name", [""])


def quota_entry(entity, values):
    """`values` is a dictionary or a list of pairs. A value of None removes the quota."""
    values = values.items() if isinstance(values, dict) else values
    return {
        "entity": [{"entityType": kind, "entityName": name} for kind, name in entity.items()],
        "ops": [{"key": key, "value": value or 0, "remove": value is None} for key, value in values],
    }


def alter_client_quotas(s):
    user, address = {"user": "limited"}, {"ip": "192.0.2.1"}

    def alter(label, *entries, version=1, validate_only=True):
        body = {"entries": [quota_entry(*entry) for entry in entries], "validateOnly": validate_only}
        s.request(label, ADMIN, "ALTER_CLIENT_QUOTAS", version, body, QUOTA_FIELDS)

    def describe():
        s.broker.await_metadata()
        body = {"components": [{"entityType": "user", "matchType": EXACT, "match": "limited"}]}
        s.request("result", ADMIN, "DESCRIBE_CLIENT_QUOTAS", 1, body, QUOTA_FIELDS)

    for key in ("producer_byte_rate", "consumer_byte_rate", "request_percentage", "controller_mutation_rate"):
        for value in (1, 1.5, 0, -1, 1e19):
            alter(f"{key} {value}", (user, {key: value}))
    for value in (1, 1.5, 0, 1 << 31):
        alter(f"connection_creation_rate {value}", (address, {"connection_creation_rate": value}))
    alter("unknown key", (user, {"absent": 1}))
    alter("remove an unknown key", (user, {"absent": None}))
    alter("remove an unset key", (user, {"request_percentage": None}))
    alter("key twice", (user, [("producer_byte_rate", 1), ("producer_byte_rate", 2)]))
    alter("no keys", (user, {}))
    alter("connection rate of a user", (user, {"connection_creation_rate": 1}))
    alter("byte rate of an address", (address, RATE))
    for name in (None, "2001:db8::1", "not an address", ""):
        alter(f"address {name!r}", ({"ip": name}, {"connection_creation_rate": 1000}))
    for entity in ({}, {"absent": "x"}, {"user": ""}, {"client-id": ""}, user | address):
        alter(f"entity {entity}", (entity, RATE))
    alter("entity twice", (user, RATE), (user, {"request_percentage": 5}))
    describe()
    alter(
        "valid and invalid", (user, RATE | {"request_percentage": 2.5}), (address, RATE), version=0, validate_only=False
    )
    describe()
    alter("valid and invalid key", (user, {"consumer_byte_rate": 5, "absent": 1}), validate_only=False)
    alter("one removed", (user, {"producer_byte_rate": None}), validate_only=False)
    describe()
    alter("last removed", (user, {"request_percentage": None, "consumer_byte_rate": None}), validate_only=False)
    describe()


def describe_client_quotas(s):
    entities = [{"user": user, "client-id": client} for user in ("u", None) for client in ("c", None)]
    entities += [{kind: name} for kind, own in (("user", "u"), ("client-id", "c")) for name in (own, None)]
    quotas = [(entity, RATE) for entity in entities]
    quotas += [({"ip": name}, {"connection_creation_rate": 100_000}) for name in ("192.0.2.1", None)]
    s.wire.prepare("ALTER_CLIENT_QUOTAS", 1, {"entries": [quota_entry(*quota) for quota in quotas]})
    s.broker.await_metadata()
    user, client = ("user", EXACT, "u"), ("client-id", EXACT, "c")
    filters = [[], [user], [client], [user, client], [user, ("client-id", SPECIFIED, None)]]
    filters += [[(kind, match, None)] for kind in ("user", "client-id", "ip") for match in (DEFAULT, SPECIFIED)]
    filters += [[("ip", EXACT, "192.0.2.1")], [("user", EXACT, "absent")], [user, user], [user, ("ip", DEFAULT, None)]]
    filters += [[("user", *match)] for match in ((EXACT, None), (DEFAULT, "u"), (SPECIFIED, "u"), (3, None))]
    filters += [[("absent", EXACT, "u")], [("", EXACT, "u")]]
    for components in filters:
        for version, strict in enumerate((False, True)):
            rows = [{"entityType": kind, "matchType": match, "match": name} for kind, match, name in components]
            response = s.wire.send(ADMIN, "DESCRIBE_CLIENT_QUOTAS", version, {"components": rows, "strict": strict})
            response["entries"] = [
                "+".join(sorted(f"{part['entityType']}={part['entityName']}" for part in entry["entity"]))
                for entry in response["entries"] or ()
            ]
            s.note(f"{components}{', strict' * strict}", s.wire.summarize(response, ("entries",)))
    removals = [quota_entry(entity, dict.fromkeys(values)) for entity, values in quotas]
    s.wire.prepare("ALTER_CLIENT_QUOTAS", 1, {"entries": removals})
    s.broker.await_metadata()


def mutation_quota(s):
    """Tests the controller mutation quota (KIP-599).

    The quota is so low that the first mutation, which is still accepted, exhausts it for several minutes.
    """

    def set_rate(rate):
        entries = [quota_entry({"user": "mutator"}, {"controller_mutation_rate": rate})]
        s.wire.prepare("ALTER_CLIENT_QUOTAS", 1, {"entries": entries})
        s.broker.await_metadata()

    def send(label, api, version, body):
        # A throttled connection is muted, so each request uses a new connection.
        response = s.wire.connect().log_in("mutator").send(api, version, {**body, "timeoutMs": 10_000})
        response["throttled"] = response.pop("throttleTimeMs", 0) > 0
        s.note(f"{label}, v{version}", s.wire.summarize(without("configs")(response), ("throttled",)))

    def create(label, version, *names, **options):
        entries = [{"name": f"mutated.{name}", "numPartitions": 3, "replicationFactor": 1} for name in names]
        send(label, "CREATE_TOPICS", version, {"topics": entries, **options})

    s.wire.prepare(
        "CREATE_ACLS", 3, {"creations": [grants.acl("mutator", "topic", "mutated.", "all", grants.PREFIXED)]}
    )
    set_rate(0.01)
    create("create within the burst", 6, "a")
    create("create", 6, "b")
    create("validate", 6, "b", validateOnly=True)
    create("create an existing topic", 6, "a")
    create("create", 5, "b")
    for version in (3, 2):
        body = {"topics": [{"name": "mutated.a", "count": 4, "assignments": None}]}
        send("add partitions", "CREATE_PARTITIONS", version, body)
    for version in (5, 4):
        send("delete", "DELETE_TOPICS", version, {"topicNames": ["mutated.b", "mutated.absent"]})
    set_rate(None)
    send("delete without a quota", "DELETE_TOPICS", 5, {"topicNames": ["mutated.a"]})


CASES = {
    "CreateAcls": create_acls,
    "DescribeAcls": describe_acls,
    "DeleteAcls": delete_acls,
    "UserScramCredentials": scram_credentials,
    "AlterClientQuotas": alter_client_quotas,
    "DescribeClientQuotas": describe_client_quotas,
    "mutation-quota": mutation_quota,
}
