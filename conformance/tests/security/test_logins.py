"""Real clients log in to one broker with every mechanism. Each test has its own user, topic and group."""

import contextlib
import dataclasses
import itertools
import time

import pytest

from harness import install
from harness.cluster.driver import Driver
from harness.cluster.nodes import ClusterFailure
from harness.paths import wait_until
from harness.security import certificates, clients, oidc
from harness.security.broker import SESSION_SECONDS, SecureBroker
from harness.security.clients import ClientError
from harness.security.connection import GROUP, READ, SCRAM, TOPIC, WRITE
from harness.security.logins import Login

pytestmark = [pytest.mark.security, pytest.mark.needs("java", "mvn", "node", "openssl")]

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
QUICK_CLIENTS = ["java", "confluent-kafka", "ottla"]
OTHER_CLIENTS_MARKS = [pytest.mark.soak, pytest.mark.needs("go")]
CLIENTS = [name if name in QUICK_CLIENTS else pytest.param(name, marks=OTHER_CLIENTS_MARKS) for name in clients.NAMES]


@pytest.fixture(scope="module")
def shared_session(kafka, run_dir, options):
    oidc.install_server()
    with Session(run_dir / "logins", options.broker) as session:
        session.start()
        yield session


@pytest.fixture
def session(shared_session):
    yield shared_session
    shared_session.log_problems()
    shared_session.cluster.node.check()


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
        if name != "ottla":
            install.install([name])
        bootstrap = self.cluster.advertised(self.cluster.node, listener)
        return contextlib.closing(clients.start(name, bootstrap, login, self.dir / f"{log_name}.log"))

    def close(self):
        super().close()
        self.oidc.close()


@pytest.mark.parametrize("way", WAYS)
@pytest.mark.parametrize("client", CLIENTS)
def test_login(session, client, way):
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
            assert admin.committed_offset(user, user) == len(values)
        with pytest.raises(ClientError, match=denied):
            agent.produce(OTHER_TOPIC, ["denied"])
    # In these cases, the client may only see a closed connection. TLS 1.3 rejects a certificate after the client's
    # handshake has ended, and KafkaJS mistakes OAUTHBEARER's error challenge (RFC 7628) for success.
    if mechanism is None or (client, mechanism) == ("kafkajs", "OAUTHBEARER"):
        rejected = None
    with session.client(client, listener, wrong_login, f"{user}-rejected") as agent:
        with pytest.raises(ClientError, match=rejected):
            agent.authenticate()


@pytest.mark.parametrize("client", CLIENTS)
def test_reauthentication(session, client):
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
        assert not relay.closed_by, "connections were closed instead of re-authenticated"
        # Without this step, the case would also pass if sessions never expired.
        with session.admin() as admin:
            admin.delete_user(login)
        problem = "the connections of a deleted user stay open"
        wait_until(lambda: relay.closed_by, problem, 5 * SESSION_SECONDS, 0.05, ClusterFailure)


@pytest.mark.parametrize(
    "names",
    [
        pytest.param(QUICK_CLIENTS, id="three_clients"),
        pytest.param(clients.NAMES, id="all_clients", marks=OTHER_CLIENTS_MARKS),
    ],
)
def test_oidc_key_rotation(session, names):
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
    with pytest.raises(ClientError, match=rejected):
        authenticate("java", old_login)


def expect_values(agent, expected):
    values = []

    def has_all():
        values.extend(agent.poll())
        return len(values) >= len(expected)

    wait_until(has_all, f"the group member has not read all {len(expected)} records", TIMEOUT, 0.05, ClusterFailure)
    for value, wanted in itertools.zip_longest(values, expected):
        assert value == wanted
