"""The single broker of the client cases, with a listener for each way to connect."""

from ..cluster.network import Network
from . import certificates, oidc
from .logins import LOGIN_MODULES, SECURITY_PACKAGE
from .nodes import PROTOCOLS, Layout, SecureCluster, prefixed
from .relay import Relay

SESSION_SECONDS = 2  # on the listener SHORT_SESSIONS
SETTINGS = {
    "min.insync.replicas": 1,
    "offsets.topic.replication.factor": 1,
    "broker.session.timeout.ms": 30_000,
}


class SecureBroker(SecureCluster):
    """
    | listener       | protocol       | certificate | clients log in with                                      |
    |----------------|----------------|-------------|----------------------------------------------------------|
    | SASL_SSL       | SASL_SSL       | EC, PEM     | any mechanism                                            |
    | PEM            | SSL            | EC, PEM     | a certificate                                            |
    | PKCS12         | SSL            | RSA, PKCS12 | a certificate                                            |
    | SASL_PLAINTEXT | SASL_PLAINTEXT |             | SCRAM-SHA-256                                            |
    | SHORT_SESSIONS | SASL_SSL       | EC, PEM     | SCRAM-SHA-512, repeatedly; they connect through `relay`  |
    """

    protocols = PROTOCOLS | {
        "PEM": "SSL",
        "PKCS12": "SSL",
        "SASL_PLAINTEXT": "SASL_PLAINTEXT",
        "SHORT_SESSIONS": "SASL_SSL",
    }
    layout = Layout(listeners=("SASL_SSL", "PEM", "PKCS12", "SASL_PLAINTEXT", "SHORT_SESSIONS"))

    def __init__(self, directory, kind, plain_users, oidc_server):
        self.plain_users, self.oidc, self.relay = (*self.plain_users, *plain_users), oidc_server, None
        super().__init__(directory, [], [kind], Network(), SETTINGS)
        (self.node,) = self.nodes
        allowed_urls = f"-Dorg.apache.kafka.sasl.oauthbearer.allowed.urls={oidc_server.jwks_url}"
        self.node.environment = self.node.environment | {"JAVA_TOOL_OPTIONS": allowed_urls}

    def advertised(self, node, listener):
        if listener != "SHORT_SESSIONS":
            return self.address(node, listener)
        self.relay = self.relay or Relay(self.port(node, listener))
        return f"{node.host}:{self.relay.port}"

    def authentication_settings(self, node):
        pkcs12_stores = {
            **self.authority.issue("pkcs12", "RSA", node.host).keystore("PKCS12"),
            **certificates.truststore(self.client_trust, "PKCS12"),
        }
        validator = SECURITY_PACKAGE + "oauthbearer.OAuthBearerValidatorCallbackHandler"
        return {
            **super().authentication_settings(node),
            "advertised.listeners": ",".join(
                f"{name}://{self.advertised(node, name)}" for name in self.layout.listeners
            ),
            "ssl.principal.mapping.rules": "RULE:^CN=([^,]+),OU=Clients,O=Conformance$/$1/L,DEFAULT",
            "sasl.oauthbearer.jwks.endpoint.url": self.oidc.jwks_url,
            "sasl.oauthbearer.expected.issuer": self.oidc.issuer,
            "sasl.oauthbearer.expected.audience": oidc.AUDIENCE,
            **self.sasl_settings("SASL_SSL", LOGIN_MODULES),
            **prefixed("SASL_SSL", {"oauthbearer.sasl.server.callback.handler.class": validator}),
            **prefixed("PEM", {"ssl.client.auth": "required"}),
            **prefixed("PKCS12", {"ssl.client.auth": "required", **pkcs12_stores}),
            **self.sasl_settings("SASL_PLAINTEXT", ["SCRAM-SHA-256"]),
            **self.sasl_settings("SHORT_SESSIONS", ["SCRAM-SHA-512"]),
            **prefixed("SHORT_SESSIONS", {"connections.max.reauth.ms": SESSION_SECONDS * 1000}),
        }

    def kill_all(self):
        super().kill_all()
        self.relay.close()
