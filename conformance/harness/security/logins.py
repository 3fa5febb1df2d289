"""Describes how a client connects, and translates that into the settings of each client.

Agents and load clients read their settings as JSON from the environment variable CLIENT_SECURITY. Java and librdkafka
get their own properties. The Go and JavaScript clients, which are configured in code, get the fields of `Login.fields`.
"""

import dataclasses
import json
import pathlib

from . import certificates
from .certificates import Identity

SECURITY_PACKAGE = "org.apache.kafka.common.security."
LOGIN_MODULES = {
    "PLAIN": SECURITY_PACKAGE + "plain.PlainLoginModule",
    "SCRAM-SHA-256": SECURITY_PACKAGE + "scram.ScramLoginModule",
    "SCRAM-SHA-512": SECURITY_PACKAGE + "scram.ScramLoginModule",
    "OAUTHBEARER": SECURITY_PACKAGE + "oauthbearer.OAuthBearerLoginModule",
}


def password_of(user):
    return f"{user}-secret"


def jaas(mechanism, options):
    """Returns a value for `sasl.jaas.config`."""
    return " ".join([LOGIN_MODULES[mechanism], "required", *(f'{k}="{v}"' for k, v in options.items())]) + ";"


@dataclasses.dataclass(frozen=True)
class Login:
    ca: pathlib.Path | None = None  # the trusted certificates; None without TLS
    identity: Identity | None = None
    store_type: str = "PEM"  # for the clients that can also read PKCS12
    mechanism: str | None = None  # None without SASL
    # With OAUTHBEARER, these are the client's credentials at `token_url`.
    user: str | None = None
    password: str | None = None
    token_url: str | None = None

    def protocol(self):
        return ("SASL_" if self.mechanism else "") + ("SSL" if self.ca else "PLAINTEXT")

    def environment(self, client):
        settings = {"java": self.java, "confluent-kafka": self.librdkafka}.get(client, self.fields)()
        return {"CLIENT_SECURITY": json.dumps(settings, default=str)}

    def java(self):
        """Returns the properties for the Java client, which Ottla's commands also accept."""
        properties = {"security.protocol": self.protocol()}
        if self.ca:
            properties |= certificates.truststore(self.ca, self.store_type)
        if self.identity:
            properties |= self.identity.keystore(self.store_type)
        options = {"username": self.user, "password": self.password}
        if self.token_url:
            options = {"clientId": self.user, "clientSecret": self.password} if self.user else {}
            properties |= {
                "sasl.login.callback.handler.class": SECURITY_PACKAGE + "oauthbearer.OAuthBearerLoginCallbackHandler",
                "sasl.oauthbearer.token.endpoint.url": self.token_url,
            }
        if self.mechanism:
            properties |= {"sasl.mechanism": self.mechanism, "sasl.jaas.config": jaas(self.mechanism, options)}
        return properties

    def librdkafka(self):
        properties = {"security.protocol": self.protocol()}
        if self.ca:
            properties["ssl.ca.location"] = self.ca
        if self.identity:
            properties |= {"ssl.certificate.location": self.identity.cert, "ssl.key.location": self.identity.key}
        if self.mechanism:
            properties["sasl.mechanism"] = self.mechanism
        if self.token_url:
            properties |= {
                "sasl.oauthbearer.method": "oidc",
                "sasl.oauthbearer.token.endpoint.url": self.token_url,
                "sasl.oauthbearer.client.id": self.user,
                "sasl.oauthbearer.client.secret": self.password,
            }
        elif self.mechanism:
            properties |= {"sasl.username": self.user, "sasl.password": self.password}
        return properties

    def fields(self):
        fields = {name: getattr(self, name) for name in ("ca", "mechanism", "user", "password", "token_url")}
        if self.identity:
            fields |= dataclasses.asdict(self.identity)
        return {name: value for name, value in fields.items() if value}
