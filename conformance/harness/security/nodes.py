"""A cluster with TLS, SASL and ACLs. Ottla and Apache Kafka get the same properties."""

import dataclasses

from ..cluster.nodes import Cluster
from ..paths import free_port, write_properties
from . import certificates
from .connection import SASL_AUTHENTICATION_FAILED, Connection, RequestFailed
from .logins import Login, jaas, password_of

RELOAD_INTERVAL_MS = 200
NODE_USER, ADMIN_USER = "node", "admin"  # super users, with passwords in the JAAS configuration
PROTOCOLS = {
    "PLAINTEXT": "PLAINTEXT",
    "CONTROLLER": "PLAINTEXT",
    "SASL_SSL": "SASL_SSL",
    "SECURE_CONTROLLER": "SASL_SSL",
}


@dataclasses.dataclass(frozen=True)
class Layout:
    """The listeners and the authorizer. Nodes connect to each other through the first listener of each list."""

    listeners: tuple = ("SASL_SSL",)
    controller_listeners: tuple = ("SECURE_CONTROLLER",)
    has_authorizer: bool = True
    allows_without_acl: bool = False


class SecureCluster(Cluster):
    """The secure controller listener requires a client certificate in addition to a password.

    `layout` applies to a node when it is next configured. The harness and the load use the listener `client_listener`.
    """

    protocols = PROTOCOLS
    layout = Layout()
    client_listener = "SASL_SSL"
    inter_broker_mechanism = "PLAIN"
    plain_users = (NODE_USER, ADMIN_USER)

    def __init__(self, directory, controllers, broker_kinds, network, overrides=()):
        self.dir, self.ports = directory, {}
        self.authority = certificates.Authority(directory, "first-ca", "RSA")
        self.client_trust = directory / "client-truststore.pem"
        self.client_trust.write_text(self.authority.cert.read_text())
        self.admin = self.login(ADMIN_USER, "PLAIN")
        self.admin_config = str(write_properties(directory / "admin.properties", self.admin.java()))
        self.controller_admin = dataclasses.replace(self.admin, identity=self.authority.issue(ADMIN_USER))
        self.load_login = self.login("load", "SCRAM-SHA-512")
        super().__init__(directory, controllers, broker_kinds, network, overrides)
        self.identities = {}
        for node in self.nodes:
            self.trust(node, [self.authority])
            self.install_certificate(node, self.authority)

    def login(self, user, mechanism):
        return Login(ca=self.client_trust, mechanism=mechanism, user=user, password=password_of(user))

    def trust(self, node, authorities):
        certificates.replace_file(truststore(node), "".join(authority.cert.read_text() for authority in authorities))

    def install_certificate(self, node, authority):
        self.identities[node] = authority.issue(node.name, host=node.host)
        certificates.replace_file(keystore(node), self.identities[node].pem())

    def port(self, node, listener):
        if (node, listener) not in self.ports:
            plaintext_ports = {"PLAINTEXT": node.port, "CONTROLLER": node.controller_port}
            self.ports[node, listener] = plaintext_ports.get(listener) or free_port()
        return self.ports[node, listener]

    def address(self, node, listener):
        return f"{node.host}:{self.port(node, listener)}"

    def listener_settings(self, node):
        layout = self.layout
        broker_listeners = layout.listeners if node in self.brokers else ()
        bound = [*broker_listeners, *(layout.controller_listeners if node in self.controllers else ())]
        known = [*broker_listeners, *layout.controller_listeners]
        values = {
            "listeners": ",".join(f"{name}://{self.address(node, name)}" for name in bound),
            "listener.security.protocol.map": ",".join(f"{name}:{self.protocols[name]}" for name in known),
            "controller.listener.names": ",".join(layout.controller_listeners),
            "controller.quorum.voters": ",".join(
                f"{voter.number}@{self.address(voter, layout.controller_listeners[0])}" for voter in self.controllers
            ),
        }
        if broker_listeners:
            values["inter.broker.listener.name"] = broker_listeners[0]
        if "SASL_SSL" in layout.listeners:
            values |= self.authentication_settings(node)
        if layout.has_authorizer:
            values |= {
                "authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
                "super.users": f"User:{NODE_USER};User:{ADMIN_USER}",
                "allow.everyone.if.no.acl.found": str(layout.allows_without_acl).lower(),
            }
        return values

    def authentication_settings(self, node):
        values = {
            **certificates.store_properties("keystore", "PEM", keystore(node)),
            **certificates.store_properties("truststore", "PEM", truststore(node)),
            "sasl.mechanism.controller.protocol": "PLAIN",
            **self.sasl_settings("SECURE_CONTROLLER", ["PLAIN"]),
            **prefixed("SECURE_CONTROLLER", {"ssl.client.auth": "required"}),
        }
        if node in self.brokers:
            values["sasl.mechanism.inter.broker.protocol"] = self.inter_broker_mechanism
            values |= self.sasl_settings("SASL_SSL", ["PLAIN", "SCRAM-SHA-256", "SCRAM-SHA-512"])
        if node.kind == "ottla":
            values["ottla.ssl.reload.interval.ms"] = RELOAD_INTERVAL_MS
        return values

    def sasl_settings(self, listener, mechanisms):
        own = {"username": NODE_USER, "password": password_of(NODE_USER)}
        options = {"PLAIN": own | {f"user_{user}": password_of(user) for user in self.plain_users}, "OAUTHBEARER": {}}
        modules = {f"{name.lower()}.sasl.jaas.config": jaas(name, options.get(name, own)) for name in mechanisms}
        return prefixed(listener, {"sasl.enabled.mechanisms": ",".join(mechanisms), **modules})

    @property
    def has_secure_clients(self):
        return self.client_listener != "PLAINTEXT"

    @property
    def bootstrap(self):
        return ",".join(self.address(node, self.client_listener) for node in self.brokers)

    @property
    def tool_options(self):
        return ["--command-config", self.admin_config] if self.has_secure_clients else []

    def load_environment(self, client):
        return self.load_login.environment(client) if self.has_secure_clients else {}

    def connect(self, node, login=None, listener="SASL_SSL"):
        """Returns a connection to the node, by default as the admin."""
        return Connection(node.host, self.port(node, listener), login or self.admin)

    def ping_controller(self, node):
        if not self.has_secure_clients:
            return super().ping_controller(node)
        with self.connect(node, self.controller_admin, "SECURE_CONTROLLER"):
            return None

    def metadata(self, node):
        if not self.has_secure_clients:
            return super().metadata(node)
        with self.connect(node) as connection:
            return connection.metadata()

    def check_brokers(self, login, request, expected):
        """Returns None if `request(connection)` returns `expected` on every broker, otherwise the problem.

        A rejected login counts as the result SASL_AUTHENTICATION_FAILED.
        """
        for node in self.brokers:
            try:
                with self.connect(node, login) as connection:
                    result = request(connection)
            except OSError as error:
                is_rejected = isinstance(error, RequestFailed) and error.code == SASL_AUTHENTICATION_FAILED
                result = SASL_AUTHENTICATION_FAILED if is_rejected else error
            if result != expected:
                return f"{login.user} gets {result} from {node}, expected {expected}"
        return None

    def check_access(self, login, topic, expected=0):
        """Like `check_brokers`, for the error code that the user gets when describing the topic."""
        return self.check_brokers(login, lambda connection: connection.topic_error(topic), expected)


def keystore(node):
    return node.dir / "keystore.pem"


def truststore(node):
    return node.dir / "truststore.pem"


def prefixed(listener, properties):
    return {f"listener.name.{listener.lower()}.{key}": value for key, value in properties.items()}
