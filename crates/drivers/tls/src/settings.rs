//! The names of the properties, and access to their values.

use std::collections::BTreeMap;

use crate::TlsError;

/// Kafka's property names, without a `listener.name.NAME.` prefix, and their values.
pub type Properties = BTreeMap<String, String>;

pub(crate) const CIPHER_SUITES: &str = "ssl.cipher.suites";
pub(crate) const CLIENT_AUTH: &str = "ssl.client.auth";
pub(crate) const ENABLED_PROTOCOLS: &str = "ssl.enabled.protocols";
pub(crate) const ENDPOINT_IDENTIFICATION: &str = "ssl.endpoint.identification.algorithm";
pub(crate) const KEY_PASSWORD: &str = "ssl.key.password";
pub(crate) const KEYSTORE_CHAIN: &str = "ssl.keystore.certificate.chain";
pub(crate) const KEYSTORE_KEY: &str = "ssl.keystore.key";
pub(crate) const KEYSTORE_LOCATION: &str = "ssl.keystore.location";
pub(crate) const KEYSTORE_PASSWORD: &str = "ssl.keystore.password";
pub(crate) const KEYSTORE_TYPE: &str = "ssl.keystore.type";
pub(crate) const MAPPING_RULES: &str = "ssl.principal.mapping.rules";
pub(crate) const PROTOCOL: &str = "ssl.protocol";
pub(crate) const TRUSTSTORE_CERTIFICATES: &str = "ssl.truststore.certificates";
pub(crate) const TRUSTSTORE_LOCATION: &str = "ssl.truststore.location";
pub(crate) const TRUSTSTORE_PASSWORD: &str = "ssl.truststore.password";
pub(crate) const TRUSTSTORE_TYPE: &str = "ssl.truststore.type";
/// Marks a listener to which other nodes connect. The value lists their principals, in the syntax of `super.users`.
pub const NODE_PRINCIPALS: &str = "super.users";
// The property names that librdkafka uses.
pub(crate) const CA_LOCATION: &str = "ssl.ca.location";
pub(crate) const CA_PEM: &str = "ssl.ca.pem";
pub(crate) const CERTIFICATE_LOCATION: &str = "ssl.certificate.location";
pub(crate) const CERTIFICATE_PEM: &str = "ssl.certificate.pem";
pub(crate) const KEY_LOCATION: &str = "ssl.key.location";
pub(crate) const KEY_PEM: &str = "ssl.key.pem";

/// Every `ssl.*` property that [`ClientTls`](crate::ClientTls) understands.
pub const CLIENT_KEYS: &[&str] = &[
    CA_LOCATION,
    CA_PEM,
    CERTIFICATE_LOCATION,
    CERTIFICATE_PEM,
    CIPHER_SUITES,
    ENABLED_PROTOCOLS,
    ENDPOINT_IDENTIFICATION,
    KEY_LOCATION,
    KEY_PASSWORD,
    KEY_PEM,
    KEYSTORE_CHAIN,
    KEYSTORE_KEY,
    KEYSTORE_LOCATION,
    KEYSTORE_PASSWORD,
    KEYSTORE_TYPE,
    PROTOCOL,
    TRUSTSTORE_CERTIFICATES,
    TRUSTSTORE_LOCATION,
    TRUSTSTORE_PASSWORD,
    TRUSTSTORE_TYPE,
];

/// Returns the trimmed value of `key`. An empty value counts as unset, so that a listener can clear an inherited one.
pub(crate) fn get<'a>(properties: &'a Properties, key: &str) -> Option<&'a str> {
    properties.get(key).map(|value| value.trim()).filter(|value| !value.is_empty())
}

/// Returns the items of a comma-separated value.
pub(crate) fn items(list: &str) -> impl Iterator<Item = &str> {
    list.split(',').map(str::trim).filter(|item| !item.is_empty())
}

/// Rejects unsupported settings: Java implementation choices, revocation lists and unknown store types.
pub(crate) fn check_supported(properties: &Properties) -> Result<(), TlsError> {
    for key in ["ssl.provider", "ssl.engine.factory.class", "ssl.secure.random.implementation", "ssl.crl.location"] {
        if get(properties, key).is_some() {
            return Err(TlsError::new(key, "this setting is not supported; remove it"));
        }
    }

    // Only check that the store type is known. The actual format is detected from the content, because Java also reads
    // PKCS#12 files when the type is JKS, Kafka's default.
    for key in [KEYSTORE_TYPE, TRUSTSTORE_TYPE] {
        if let Some(name) = get(properties, key)
            && !["PEM", "PKCS12", "JKS", "JCEKS"].iter().any(|known| known.eq_ignore_ascii_case(name))
        {
            return Err(TlsError::new(key, format!("the type {name} is not supported; use PEM, PKCS12 or JKS")));
        }
    }

    Ok(())
}
