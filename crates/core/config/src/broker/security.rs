//! Properties of TLS, SASL, authorization and delegation tokens.

use super::key;
use crate::Owner::ThisCluster;
use crate::Status::{NoEffect, Supported, UnsupportedFatal};
use crate::UpdateMode::{PerBroker, ReadOnly};
use crate::Validator::{Any, AtLeast, OneOf};
use crate::cost;
use crate::typed::keys;

keys! {
    pub(super) const SECURITY;

    SASL_ENABLED_MECHANISMS: List = "sasl.enabled.mechanisms",
        Some("GSSAPI"), Any, PerBroker(ThisCluster, cost::LISTENER_SECURITY), Supported,
        "SASL mechanisms that clients can authenticate with: PLAIN, SCRAM-SHA-256, SCRAM-SHA-512 or OAUTHBEARER. A \
         SASL listener requires this property, because GSSAPI is not supported.";
    SASL_MECHANISM_INTER_BROKER_PROTOCOL: String = "sasl.mechanism.inter.broker.protocol",
        Some("GSSAPI"), Any, PerBroker(ThisCluster, cost::LISTENER_SECURITY), Supported,
        "SASL mechanism used to authenticate connections between brokers. If unset, the inter-broker listener must \
         enable exactly one mechanism, and the node uses that one.";
    SASL_SERVER_MAX_RECEIVE_SIZE: Int = "sasl.server.max.receive.size",
        Some("524288"), AtLeast(1), ReadOnly, Supported,
        "Maximum size in bytes of a request received before SASL authentication completes.";
    SASL_JAAS_CONFIG: Password = "sasl.jaas.config",
        None, Any, PerBroker(ThisCluster, cost::LISTENER_SECURITY), Supported,
        "JAAS login module and options used for SASL authentication.";
    SSL_CLIENT_AUTH: String = "ssl.client.auth",
        Some("none"), OneOf(&["required", "requested", "none"]), PerBroker(ThisCluster, cost::LISTENER_SECURITY),
        Supported,
        "Whether TLS clients must present a certificate: required, requested (optional) or none. For a SASL_SSL \
         listener, this property applies only if it has the prefix listener.name.NAME.";
    SSL_PRINCIPAL_MAPPING_RULES: String = "ssl.principal.mapping.rules",
        Some("DEFAULT"), Any, ReadOnly, Supported,
        "Rules that map the distinguished name in a client certificate to a principal name.";
    SSL_ALLOW_DN_CHANGES: Boolean = "ssl.allow.dn.changes",
        Some("false"), Any, ReadOnly, Supported,
        "Whether a dynamic keystore update may change the certificate's distinguished name.";
    SSL_ALLOW_SAN_CHANGES: Boolean = "ssl.allow.san.changes",
        Some("false"), Any, ReadOnly, Supported,
        "Whether a dynamic keystore update may remove subject alternative names from the certificate.";
    SSL_PROTOCOL: String = "ssl.protocol",
        Some("TLSv1.3"), Any, PerBroker(ThisCluster, cost::LISTENER_SECURITY), Supported,
        "Preferred TLS protocol version.";
    SSL_ENABLED_PROTOCOLS: List = "ssl.enabled.protocols",
        Some("TLSv1.2,TLSv1.3"), Any, PerBroker(ThisCluster, cost::LISTENER_SECURITY), Supported,
        "TLS protocol versions that connections may use.";
    SSL_CIPHER_SUITES: List = "ssl.cipher.suites",
        Some(""), Any, PerBroker(ThisCluster, cost::LISTENER_SECURITY), Supported,
        "TLS cipher suites that connections may use. If empty, all available suites are allowed.";
    SSL_KEYSTORE_TYPE: String = "ssl.keystore.type",
        Some("JKS"), Any, PerBroker(ThisCluster, cost::LISTENER_SECURITY), Supported,
        "File format of the TLS keystore. Ottla detects PEM, PKCS12 and JKS files by their content.";
    SSL_KEYSTORE_LOCATION: String = "ssl.keystore.location",
        None, Any, PerBroker(ThisCluster, cost::LISTENER_SECURITY), Supported,
        "Path of the keystore that holds the node's TLS certificate and private key.";
    SSL_KEYSTORE_PASSWORD: Password = "ssl.keystore.password",
        None, Any, PerBroker(ThisCluster, cost::LISTENER_SECURITY), Supported,
        "Password of the TLS keystore file.";
    SSL_KEYSTORE_KEY: Password = "ssl.keystore.key",
        None, Any, PerBroker(ThisCluster, cost::LISTENER_SECURITY), Supported,
        "The node's TLS private key in PEM format, as an alternative to a keystore file.";
    SSL_KEYSTORE_CERTIFICATE_CHAIN: Password = "ssl.keystore.certificate.chain",
        None, Any, PerBroker(ThisCluster, cost::LISTENER_SECURITY), Supported,
        "The node's TLS certificate chain in PEM format, as an alternative to a keystore file.";
    SSL_KEY_PASSWORD: Password = "ssl.key.password",
        None, Any, PerBroker(ThisCluster, cost::LISTENER_SECURITY), Supported,
        "Password of the node's TLS private key.";
    SSL_TRUSTSTORE_TYPE: String = "ssl.truststore.type",
        Some("JKS"), Any, PerBroker(ThisCluster, cost::LISTENER_SECURITY), Supported,
        "File format of the TLS truststore. Ottla detects PEM, PKCS12 and JKS files by their content.";
    SSL_TRUSTSTORE_LOCATION: String = "ssl.truststore.location",
        None, Any, PerBroker(ThisCluster, cost::LISTENER_SECURITY), Supported,
        "Path of the truststore that holds the trusted TLS certificates.";
    SSL_TRUSTSTORE_PASSWORD: Password = "ssl.truststore.password",
        None, Any, PerBroker(ThisCluster, cost::LISTENER_SECURITY), Supported,
        "Password of the TLS truststore file.";
    SSL_TRUSTSTORE_CERTIFICATES: Password = "ssl.truststore.certificates",
        None, Any, PerBroker(ThisCluster, cost::LISTENER_SECURITY), Supported,
        "Trusted TLS certificates in PEM format, as an alternative to a truststore file.";
    SSL_ENDPOINT_IDENTIFICATION_ALGORITHM: String = "ssl.endpoint.identification.algorithm",
        Some("https"), Any, PerBroker(ThisCluster, cost::LISTENER_SECURITY), Supported,
        "How a server's host name is verified against its TLS certificate. An empty value disables verification.";
    SASL_OAUTHBEARER_SCOPE_CLAIM_NAME: String = "sasl.oauthbearer.scope.claim.name",
        Some("scope"), Any, ReadOnly, Supported,
        "Name of the OAuth token claim that contains the scopes.";
    SASL_OAUTHBEARER_SUB_CLAIM_NAME: String = "sasl.oauthbearer.sub.claim.name",
        Some("sub"), Any, ReadOnly, Supported,
        "Name of the OAuth token claim that identifies the principal.";
    SASL_OAUTHBEARER_JWKS_ENDPOINT_URL: String = "sasl.oauthbearer.jwks.endpoint.url",
        None, Any, ReadOnly, Supported,
        "URL of the key set (JWKS) used to verify OAuth token signatures.";
    SASL_OAUTHBEARER_JWKS_ENDPOINT_REFRESH_MS: Long = "sasl.oauthbearer.jwks.endpoint.refresh.ms",
        Some("3600000"), Any, ReadOnly, Supported,
        "Interval at which the OAuth provider's key set (JWKS) is fetched again.";
    SASL_OAUTHBEARER_CLOCK_SKEW_SECONDS: Int = "sasl.oauthbearer.clock.skew.seconds",
        Some("30"), Any, ReadOnly, Supported,
        "Allowed clock skew between the broker and the OAuth provider when tokens are validated.";
    SASL_OAUTHBEARER_EXPECTED_AUDIENCE: List = "sasl.oauthbearer.expected.audience",
        Some(""), Any, ReadOnly, Supported,
        "Accepted values of an OAuth token's audience claim.";
    SASL_OAUTHBEARER_EXPECTED_ISSUER: String = "sasl.oauthbearer.expected.issuer",
        None, Any, ReadOnly, Supported,
        "Required value of an OAuth token's issuer claim.";
    DELEGATION_TOKEN_SECRET_KEY: Password = "delegation.token.secret.key",
        None, Any, ReadOnly, UnsupportedFatal,
        "Secret used to sign and verify delegation tokens.";
    DELEGATION_TOKEN_MAX_LIFETIME_MS: Long = "delegation.token.max.lifetime.ms",
        Some("604800000"), AtLeast(1), ReadOnly, NoEffect,
        "Maximum lifetime of a delegation token, including renewals.";
    DELEGATION_TOKEN_EXPIRY_TIME_MS: Long = "delegation.token.expiry.time.ms",
        Some("86400000"), AtLeast(1), ReadOnly, NoEffect,
        "How long a delegation token is valid before it must be renewed.";
    DELEGATION_TOKEN_EXPIRY_CHECK_INTERVAL_MS: Long = "delegation.token.expiry.check.interval.ms",
        Some("3600000"), AtLeast(1), ReadOnly, NoEffect,
        "Interval at which expired delegation tokens are removed.";
    SUPER_USERS: String = "super.users",
        None, Any, ReadOnly, Supported,
        "Principals to which ACLs do not apply, separated by semicolons, such as User:admin;User:broker. Include \
         the principals with which nodes connect to each other.";
    ALLOW_EVERYONE_IF_NO_ACL_FOUND: Boolean = "allow.everyone.if.no.acl.found",
        Some("false"), Any, ReadOnly, Supported,
        "Whether everyone may access a resource that no ACL matches. If false, only super users may.";
    SASL_OAUTHBEARER_ALLOW_UNVERIFIED_AUDIENCE: Boolean = "sasl.oauthbearer.allow.unverified.audience",
        Some("false"), Any, ReadOnly, Supported,
        "Whether OAuth tokens may be accepted without sasl.oauthbearer.expected.audience.";
    SASL_OAUTHBEARER_ALLOW_UNVERIFIED_ISSUER: Boolean = "sasl.oauthbearer.allow.unverified.issuer",
        Some("false"), Any, ReadOnly, Supported,
        "Whether OAuth tokens may be accepted without sasl.oauthbearer.expected.issuer.";
    SASL_OAUTHBEARER_TOKEN_ENDPOINT_URL: String = "sasl.oauthbearer.token.endpoint.url",
        None, Any, ReadOnly, Supported,
        "URL from which this node obtains an OAuth token to connect to other nodes. A file: URL names a file that \
         holds the token.";
    SASL_OAUTHBEARER_CLIENT_CREDENTIALS_CLIENT_ID: String = "sasl.oauthbearer.client.credentials.client.id",
        None, Any, ReadOnly, Supported,
        "OAuth client id with which this node requests a token.";
    SASL_OAUTHBEARER_CLIENT_CREDENTIALS_CLIENT_SECRET: Password = "sasl.oauthbearer.client.credentials.client.secret",
        None, Any, ReadOnly, Supported,
        "OAuth client secret with which this node requests a token.";
    SASL_OAUTHBEARER_SCOPE: String = "sasl.oauthbearer.scope",
        None, Any, ReadOnly, Supported,
        "OAuth scope that this node requests for its token.";
    SASL_SERVER_CALLBACK_HANDLER_CLASS: Class = "sasl.server.callback.handler.class",
        None, Any, ReadOnly, Supported,
        "Java class that verifies the credentials of SASL clients. Ottla accepts only the built-in Kafka classes that \
         it emulates.";
    SASL_LOGIN_CALLBACK_HANDLER_CLASS: Class = "sasl.login.callback.handler.class",
        None, Any, ReadOnly, Supported,
        "Java class that obtains this node's SASL credentials. Ottla accepts only the built-in Kafka classes that it \
         emulates.";
    SASL_OAUTHBEARER_JWT_RETRIEVER_CLASS: Class = "sasl.oauthbearer.jwt.retriever.class",
        None, Any, ReadOnly, Supported,
        "Java class that obtains this node's OAuth token. Ottla accepts only the built-in Kafka classes that it \
         emulates.";
    SASL_OAUTHBEARER_JWT_VALIDATOR_CLASS: Class = "sasl.oauthbearer.jwt.validator.class",
        None, Any, ReadOnly, Supported,
        "Java class that validates OAuth tokens. Ottla accepts only the built-in Kafka classes that it emulates.";
    SASL_CLIENT_CALLBACK_HANDLER_CLASS: Class = "sasl.client.callback.handler.class",
        None, Any, ReadOnly, UnsupportedFatal,
        "Java plugin class that supplies this node's credentials during a SASL exchange.";
    SASL_LOGIN_CLASS: Class = "sasl.login.class",
        None, Any, ReadOnly, UnsupportedFatal,
        "Java plugin class that performs this node's SASL login.";
    PRINCIPAL_BUILDER_CLASS: Class = "principal.builder.class",
        Some("org.apache.kafka.common.security.authenticator.DefaultKafkaPrincipalBuilder"), Any,
        PerBroker(ThisCluster, cost::LISTENER_SECURITY), UnsupportedFatal,
        "Java plugin class that derives the principal of a connection. To map the names in client certificates, use \
         ssl.principal.mapping.rules.";
    CLIENT_QUOTA_CALLBACK_CLASS: Class = "client.quota.callback.class",
        None, Any, ReadOnly, UnsupportedFatal,
        "Java plugin class that determines the quotas of a client.";
    SECURITY_PROVIDERS: String = "security.providers",
        None, Any, ReadOnly, UnsupportedFatal,
        "Java plugin classes that provide security algorithms.";
    SSL_ENGINE_FACTORY_CLASS: Class = "ssl.engine.factory.class",
        None, Any, PerBroker(ThisCluster, cost::LISTENER_SECURITY), UnsupportedFatal,
        "Java plugin class that creates TLS connections.";
    SSL_PROVIDER: String = "ssl.provider",
        None, Any, PerBroker(ThisCluster, cost::LISTENER_SECURITY), UnsupportedFatal,
        "Name of the Java security provider used for TLS.";
}
