"""The secured broker. Ottla and Apache Kafka get the same properties."""

from ..paths import free_port
from ..replicated import ReplicatedBroker
from ..security.logins import LOGIN_MODULES, password_of

ADMIN = "admin"
PLAIN_MODULE = LOGIN_MODULES["PLAIN"]
SCRAM_MODULE = LOGIN_MODULES["SCRAM-SHA-256"]
SHORT_SESSION_MS = 1000
SETTINGS = {
    "authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
    "super.users": f"User:{ADMIN};User:ANONYMOUS",
    "listener.security.protocol.map": (
        "SASL:SASL_PLAINTEXT,EXPIRING:SASL_PLAINTEXT,PLAINTEXT:PLAINTEXT,CONTROLLER:SASL_PLAINTEXT"
    ),
    "inter.broker.listener.name": "SASL",
    "sasl.enabled.mechanisms": "PLAIN,SCRAM-SHA-256,SCRAM-SHA-512",
    "listener.name.controller.sasl.enabled.mechanisms": "PLAIN",
    "sasl.mechanism.inter.broker.protocol": "PLAIN",
    "sasl.mechanism.controller.protocol": "PLAIN",
    "listener.name.expiring.plain.connections.max.reauth.ms": 3_600_000,
    "listener.name.expiring.scram-sha-256.connections.max.reauth.ms": 3_600_000,
    "listener.name.expiring.scram-sha-512.connections.max.reauth.ms": SHORT_SESSION_MS,
    **{
        f"listener.name.{listener}.scram-sha-{bits}.sasl.jaas.config": f"{SCRAM_MODULE} required;"
        for listener in ("sasl", "expiring")
        for bits in (256, 512)
    },
    "group.consumer.session.timeout.ms": 60_000,  # no member expires during its case
    "log.cleaner.dedupe.buffer.size": 4 << 20,
}


def login_module(user, module=PLAIN_MODULE, options=""):
    """Returns a value for `sasl.jaas.config`."""
    return f'{module} required username="{user}" password="{password_of(user)}"{options};'


class SecuredBroker(ReplicatedBroker):
    """One or more combined nodes with an authorizer, static PLAIN users and these listeners:

    - SASL, for the cases and for replication.
    - EXPIRING, which is like SASL but limits the lifetime of a session (KIP-368).
    - CONTROLLER, with PLAIN only.
    - PLAINTEXT, on which the harness prepares topics and groups as the anonymous super user.
    """

    def __init__(self, name, run_dir, count, users):
        self.name = name
        super().__init__(run_dir, count)
        jaas = login_module(ADMIN, options="".join(f' user_{user}="{password_of(user)}"' for user in (ADMIN, *users)))
        logins = {f"listener.name.{name}.plain.sasl.jaas.config": jaas for name in ("sasl", "expiring", "controller")}
        self.listeners = {}  # the ports, by node ID and listener name
        for node in self.nodes:
            ports = self.listeners[node.number] = {
                "SASL": free_port(),
                "EXPIRING": free_port(),
                "PLAINTEXT": node.port,
                "CONTROLLER": node.controller_port,
            }
            listeners = ",".join(f"{listener}://127.0.0.1:{port}" for listener, port in ports.items())
            node.configure(node.properties | SETTINGS | logins | {"listeners": listeners})
            node.format_storage(node.properties["ottla.cluster.id"])
        self.bootstrap = f"127.0.0.1:{self.listeners[1]['SASL']}"

    def await_metadata(self):
        # Apache Kafka applies ACLs, credentials and quotas after the configs in the same commit, so wait twice.
        super().await_metadata()
        if self.name == "kafka":
            super().await_metadata()
