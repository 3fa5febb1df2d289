"""The ACLs for `bench/run security`, modeled on a cluster that many teams share."""

import collections
import itertools

# The protocol's codes for resource types, pattern types, operations and permissions.
TOPIC = 2
GROUP = 3
TRANSACTIONAL_ID = 5
LITERAL = 3
PREFIXED = 4
READ = 3
WRITE = 4
DELETE = 6
DESCRIBE = 8
DENY = 2
ALLOW = 3

USER = "alice"
USED_TOPIC = "team-50.orders.created"
DENIED_TOPIC = "team-50.orders.audit"
OTHER_USERS = 499
TEAMS = 100

Acl = collections.namedtuple("Acl", "resource_type name pattern_type principal host operation permission")


def acl(user, operation, name, pattern_type=LITERAL, resource_type=TOPIC, host="*", permission=ALLOW):
    return Acl(resource_type, name, pattern_type, f"User:{user}", host, operation, permission)


def generate(count):
    """Returns `count` distinct ACLs. The last one forbids USER to write to DENIED_TOPIC."""
    relevant = [
        *(acl(f"service-{n}", READ, USED_TOPIC) for n in range(50)),
        *(acl(f"service-{n}", DESCRIBE, "*") for n in range(50)),
        *(acl(f"service-{n}", WRITE, "team-50.", PREFIXED) for n in range(20)),
        *(acl(USER, READ, f"team-{n}.reports") for n in range(TEAMS)),
        # These match the user and the topic, but do not affect whether the user's requests are allowed.
        acl("*", DESCRIBE, "team-", PREFIXED),
        acl("*", DELETE, "*", permission=DENY),
        acl(USER, WRITE, "*", host="192.0.2.1", permission=DENY),
        acl(USER, DESCRIBE, USED_TOPIC),
        # These allow or deny the user's requests.
        acl(USER, READ, USED_TOPIC),
        acl(USER, WRITE, "team-50.orders.", PREFIXED),
        acl(USER, WRITE, DENIED_TOPIC, permission=DENY),
    ]
    return [*itertools.islice(unrelated(), count - len(relevant)), *relevant]


def unrelated():
    """Yields the ACLs of other users on other resources, of which 30% are prefixed."""
    for n in itertools.count():
        user = f"service-{n % OTHER_USERS}"
        name = f"team-{n % TEAMS}.stream-{n}"
        for suffix in ("input", "output"):
            yield from (acl(user, operation, f"{name}.{suffix}") for operation in (READ, WRITE, DESCRIBE))
        yield acl(user, WRITE, f"{name}.input", host=f"198.51.100.{n % 256}", permission=DENY)
        yield acl(user, WRITE, f"{name}.internal.", PREFIXED)
        yield acl(user, READ, name, PREFIXED, GROUP)
        yield acl(user, WRITE, name, PREFIXED, TRANSACTIONAL_ID)
