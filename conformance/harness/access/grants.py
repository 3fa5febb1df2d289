"""The users of the authorization matrix. Each user is named after its ACLs, which are created once."""

RESOURCE_TYPES = {"topic": 2, "group": 3, "cluster": 4, "txn": 5}
OPERATIONS = {
    "all": 2,
    "read": 3,
    "write": 4,
    "create": 5,
    "delete": 6,
    "alter": 7,
    "describe": 8,
    "cluster_action": 9,
    "describe_configs": 10,
    "alter_configs": 11,
    "idempotent_write": 12,
}
IMPLIED_BY = {"describe": ("read", "write", "delete", "alter"), "describe_configs": ("alter_configs",)}
LITERAL, PREFIXED, DENY, ALLOW = 3, 4, 2, 3
# The resources that a grant covers, keyed by its `@SCOPE` suffix. Only `wildcard` covers those named `hidden.*`.
SCOPES = {
    "": [(PREFIXED, "acl.")],
    "literal": [(LITERAL, f"acl.{name}") for name in ("topic", "doomed", "group", "txn")],
    "wildcard": [(LITERAL, "*")],
}


def acl(user, resource_type, name, operation, pattern=LITERAL, permission=ALLOW, host="*"):
    return {
        "resourceType": RESOURCE_TYPES[resource_type],
        "resourceName": name,
        "resourcePatternType": pattern,
        "principal": f"User:{user}",
        "host": host,
        "operation": OPERATIONS[operation],
        "permissionType": permission,
    }


def filter_of(entry):
    """Returns the filter that matches exactly one ACL."""
    names = {"resourcePatternType": "patternTypeFilter", "operation": "operation", "permissionType": "permissionType"}
    return {names.get(key, f"{key}Filter"): value for key, value in entry.items()}


def user_of(grants):
    """Returns the user who has `grants`: words of the form [!]TYPE:OPERATION[,OPERATION...][@SCOPE]. `!` denies."""
    return grants.translate(str.maketrans({" ": "__", ":": "_", ",": "_", "@": "_", "!": "no_"})) or "stranger"


def acls_of(grants):
    for grant in grants.split():
        rule, _, scope = grant.lstrip("!").partition("@")
        resource_type, operations = rule.split(":")
        permission = DENY if grant.startswith("!") else ALLOW
        for pattern, name in [(LITERAL, "kafka-cluster")] if resource_type == "cluster" else SCOPES[scope]:
            for operation in operations.split(","):
                yield acl(user_of(grants), resource_type, name, operation, pattern, permission)


def scenarios(needs, extra=()):
    """Returns {label: grants} for an API that requires the grants in `needs`."""
    needed = needs.split()
    everything = " ".join(f"{resource_type}:all@wildcard" for resource_type in RESOURCE_TYPES)
    result = {"no ACL": "", needs: needs}
    if len(needed) > 1:
        result |= {f"without {grant}": " ".join(other for other in needed if other != grant) for grant in needed}
    if not needs.startswith("cluster:"):
        result |= {scope: " ".join(f"{grant}@{scope}" for grant in needed) for scope in ("literal", "wildcard")}
        result["cluster:all"] = "cluster:all"
    result["describe only"] = "topic:describe group:describe txn:describe cluster:describe"
    result["other operations"] = " ".join(map(other_operations, needed))
    result |= {f"all but !{grant}": f"{everything} !{grant}" for grant in needed}
    return result | {grants: grants for grants in extra}


def other_operations(grant):
    """Returns a grant of the operations that neither include nor imply the operation of `grant`."""
    resource_type, operation = grant.split(":")
    excluded = ("all", operation, *IMPLIED_BY.get(operation, ()))
    return f"{resource_type}:{','.join(other for other in OPERATIONS if other not in excluded)}"
