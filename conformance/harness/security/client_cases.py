"""The cases in which real clients log in to one broker. Each case has its own user, topic and group."""

import contextlib
import dataclasses
import functools
import itertools
import re
import time

from ..cluster.driver import Driver
from ..cluster.nodes import ClusterFailure
from ..paths import wait_until
from . import certificates, clients, oidc
from .broker import SESSION_SECONDS, SecureBroker
from .clients import ClientError
from .connection import GROUP, READ, SCRAM, TOPIC, WRITE
from .logins import Login

TIMEOUT = 45  # seconds
OTHER_TOPIC = "other"  # only another user may use it
# Case name -> listener and SASL mechanism.
WAYS = {
    "ssl/pkcs12-rsa": ("PKCS12", None),
    "ssl/pem-ec": ("PEM", None),
    "sasl-ssl/plain": ("SASL_SSL", "PLAIN"),
    "sasl-ssl/scram-sha-256": ("SASL_SSL", "SCRAM-SHA-256"),
    "sasl-ssl/scram-sha-512": ("SASL_SSL", "SCRAM-SHA-512"),
    "sasl-ssl/oauthbearer": ("SASL_SSL", "OAUTHBEARER"),
    "sasl-plaintext/scram-sha-256": ("SASL_PLAINTEXT", "SCRAM-SHA-256"),
}


def select(names):
    """Returns {name: function of a Session} for the given clients."""
    cases = {}
    for client in names:
        cases |= {f"{client}/{way}": functools.partial(log_in, client=client, way=way) for way in WAYS}
        cases[f"{client}/reauthentication"] = functools.partial(reauthenticate, client=client)
    return cases | {"oidc/key-rotation": functools.partial(rotate_signing_key, names=names)}


def user_of(client, way):
    return f"{client}-{way.replace('/', '-')}"


class Session(Driver):
    """The broker and the OIDC server that the cases share."""

    def __init__(self, directory, kind):
        directory.mkdir(parents=True)
        self.oidc = oidc.OidcServer(directory, [user_of(name, "sasl-ssl/oauthbearer") for name in clients.NAMES])
        plain_users = [user_of(name, "sasl-ssl/plain") for name in clients.NAMES]
        super().__init__(directory, SecureBroker(directory, kind, plain_users, self.oidc))
        self.untrusted = certificates.Authority(directory, "untrusted-ca")

    def start(self):
        self.start_node(self.cluster.node)
        self.wait(self.cluster.check_in_sync, "during startup")
        self.create_topic(OTHER_TOPIC, "someone-else")

    def admin(self):
        return self.cluster.connect(self.cluster.node)

    def create_topic(self, name, user):
        """Creates a topic, and gives only `user` access to it and to the group of the same name."""
        with self.admin() as admin:
            admin.allow(user, [(TOPIC, name, READ), (TOPIC, name, WRITE), (GROUP, name, READ)])
        self.tool("kafka-topics", "--create", "--topic", name, "--partitions", 1)
        # Waiting for the topic also waits for the ACLs and the user, because the broker applies changes in order.
        self.wait(lambda: self.cluster.check_access(self.cluster.admin, name), f"after creating topic {name}")

    def certificate_login(self, authority, user, store_type):
        # The mapping rule converts the name to lower case.
        identity = authority.issue(user.upper(), "RSA" if store_type == "PKCS12" else "EC")
        return Login(ca=self.cluster.client_trust, identity=identity, store_type=store_type)

    def token_login(self, user):
        return dataclasses.replace(self.cluster.login(user, "OAUTHBEARER"), token_url=self.oidc.token_url)

    def create_logins(self, user, listener, mechanism):
        """Returns a login for the user, and one that the broker must reject."""
        if mechanism is None:
            return [self.certificate_login(ca, user, listener) for ca in (self.cluster.authority, self.untrusted)]
        if mechanism == "OAUTHBEARER":
            return self.token_login(user), self.token_login(oidc.FOREIGN_CLIENT)
        login = self.cluster.login(user, mechanism)
        if listener == "SASL_PLAINTEXT":
            login = dataclasses.replace(login, ca=None)
        if mechanism in SCRAM:
            with self.admin() as admin:
                admin.create_user(login)
        return login, dataclasses.replace(login, password="wrong")

    def client(self, name, listener, login, log_name):
        bootstrap = self.cluster.advertised(self.cluster.node, listener)
        return contextlib.closing(clients.start(name, bootstrap, login, self.dir / f"{log_name}.log"))

    def close(self):
        super().close()
        self.oidc.close()


def log_in(session, client, way):
    """Checks that the user can use its own topic and group but no other topic, and that wrong credentials fail."""
    (listener, mechanism), user = WAYS[way], user_of(client, way)
    login, wrong_login = session.create_logins(user, listener, mechanism)
    rejected, denied = clients.ERRORS[client]
    session.create_topic(user, user)
    values = [f"record-{i}-{'x' * 5000}" for i in range(20)]  # several TLS records
    with session.client(client, listener, login, user) as agent:
        agent.produce(user, values)
        agent.join(user, user)
        expect_values(agent, values)
        agent.commit_and_leave()
        with session.admin() as admin:
            if (offset := admin.committed_offset(user, user)) != len(values):
                raise ClusterFailure(f"the group committed offset {offset}, expected {len(values)}")
        expect_error(lambda: agent.produce(OTHER_TOPIC, ["denied"]), denied, "writing to another user's topic")
    # In these cases, the client may only see a closed connection. TLS 1.3 rejects a certificate after the client's
    # handshake has ended, and KafkaJS mistakes OAUTHBEARER's error challenge (RFC 7628) for success.
    if mechanism is None or (client, mechanism) == ("kafkajs", "OAUTHBEARER"):
        rejected = ""
    with session.client(client, listener, wrong_login, f"{user}-rejected") as agent:
        expect_error(agent.authenticate, rejected, "logging in with wrong credentials")


def reauthenticate(session, client):
    """Checks that busy connections survive several re-authentications (KIP-368), until the user is deleted."""
    user, relay = user_of(client, "reauthentication"), session.cluster.relay
    login, _ = session.create_logins(user, "SHORT_SESSIONS", "SCRAM-SHA-512")
    session.create_topic(user, user)
    with session.client(client, "SHORT_SESSIONS", login, user) as agent:
        numbers = itertools.count()

        def transfer(seconds):
            deadline, values = time.monotonic() + seconds, []
            while time.monotonic() < deadline:
                values.append(f"record-{next(numbers)}")
                agent.stream(user, values[-1:])
                time.sleep(0.01)
            expect_values(agent, values)

        agent.join(user, user)
        transfer(1)  # clients may close their bootstrap connections at first
        relay.closed_by.clear()
        transfer(3.5 * SESSION_SECONDS)
        if relay.closed_by:
            raise ClusterFailure(f"connections were closed instead of re-authenticated, by: {relay.closed_by}")
        # Without this step, the case would also pass if sessions never expired.
        with session.admin() as admin:
            admin.delete_user(login)
        problem = "the connections of a deleted user stay open"
        wait_until(lambda: relay.closed_by, problem, 5 * SESSION_SECONDS, 0.05, ClusterFailure)


def rotate_signing_key(session, names):
    """After the OIDC server replaces its key, the broker accepts new tokens and rejects old ones."""
    token_file = session.dir / "old.token"
    token_file.write_text(session.oidc.token(user_of("java", "sasl-ssl/oauthbearer")))
    old_login = Login(ca=session.cluster.client_trust, mechanism="OAUTHBEARER", token_url=f"file:{token_file}")

    def authenticate(client, login):
        with session.client(client, "SASL_SSL", login, f"{client}-key-rotation") as agent:
            agent.authenticate()

    authenticate("java", old_login)
    session.oidc.rotate_key()
    deadline = time.monotonic() + TIMEOUT
    for client in names:
        # Retry, because Apache Kafka rejects the first token that is signed with an unknown key, and only then fetches
        # the keys in the background.
        while True:
            try:
                authenticate(client, session.token_login(user_of(client, "sasl-ssl/oauthbearer")))
                break
            except ClientError as error:
                if time.monotonic() > deadline:
                    raise ClusterFailure(f"{client} cannot log in with a token from the new key: {error}") from None
                time.sleep(1)
    rejected, _ = clients.ERRORS["java"]
    expect_error(lambda: authenticate("java", old_login), rejected, "logging in with a token from the old key")


def expect_values(agent, expected):
    values = []

    def has_all():
        values.extend(agent.poll())
        return len(values) >= len(expected)

    wait_until(has_all, f"the group member has not read all {len(expected)} records", TIMEOUT, 0.05, ClusterFailure)
    for value, wanted in itertools.zip_longest(values, expected):
        if value != wanted:
            raise ClusterFailure(f"the group member read {value!r:.40} instead of {wanted!r:.40}")


def expect_error(action, pattern, description):
    try:
        action()
    except ClientError as error:
        if not re.search(pattern, str(error)):
            raise ClusterFailure(f"{description} should fail with {pattern}, but failed with: {error}") from None
    else:
        raise ClusterFailure(f"{description} succeeded")
