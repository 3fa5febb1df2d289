//! Decides whether a file may have a property that none of Kafka's clients has.
//!
//! Java's clients ignore such properties, so applications keep their own in the same file. But if the name was meant to
//! secure the connection or to choose the cluster, a command would silently use plaintext or another cluster.

use ottla_client::transport::Connector;
use ottla_client::{ConsumerConfig, ProducerConfig};
use ottla_collections::OrdSet;

use super::standard::{BOOTSTRAP_SERVERS, REGISTRY_KEYS, REGISTRY_URL, SECURITY_PROTOCOL};
use crate::error::{Error, Result};

/// The properties whose defaults are unsafe to fall back on, each with the words that suggest it in another name.
const DECISIVE: [(&str, &[&str]); 3] = [
    (SECURITY_PROTOCOL, &["jaas", "keystore", "sasl", "security", "ssl", "tls", "truststore"]),
    (BOOTSTRAP_SERVERS, &["bootstrap", "brokers"]),
    (REGISTRY_URL, &[]),
];

/// Returns the error for an unknown name, with the most similar known one.
pub(super) fn error(key: &str) -> Error {
    let producer = ProducerConfig::default().entries();
    let consumer = ConsumerConfig::default().entries();
    let known: OrdSet<&str> = producer.into_keys().chain(consumer.into_keys()).collect();
    Error::usage(format!("unknown property \"{}\"", key.escape_default()))
        .suggest(key, known.into_iter().chain(REGISTRY_KEYS).chain([SECURITY_PROTOCOL]))
}

/// Fails unless it is safe to ignore `key`. `is_set` says whether a property is set alongside it.
pub(super) fn check(key: &str, is_set: impl Fn(&str) -> bool) -> Result<()> {
    let lowercase = key.to_ascii_lowercase();
    let words = Vec::from_iter(lowercase.split(|it: char| !it.is_ascii_alphanumeric()).filter(|it| !it.is_empty()));
    let letters = words.concat();

    let mut vital = [SECURITY_PROTOCOL, BOOTSTRAP_SERVERS].into_iter().chain(REGISTRY_KEYS);
    if vital.any(|name| strsim::osa_distance(&letters, &name.replace('.', "")) <= 2) || is_misspelt_security(&words) {
        return Err(error(key).hint("correct or remove it; to ignore it could make the connection unsafe"));
    }

    // With `producer.security.protocol`, it is clear what the command should use only if the plain name is set too.
    for (name, hints) in DECISIVE {
        let suggests_it = letters.ends_with(&name.replace('.', "")) || words.iter().any(|word| hints.contains(word));
        if suggests_it && !is_set(name) {
            let message = format!("\"{}\" is unknown, and {name} is not set", key.escape_default());
            return Err(Error::usage(message).hint(format!("rename it if it is meant for this client, or set {name}")));
        }
    }
    Ok(())
}

/// Recognizes an `ssl.*` or `sasl.*` property in another case, with other separators or with a typo in its first word.
fn is_misspelt_security(words: &[&str]) -> bool {
    let [first, rest @ ..] = words else { return false };
    let resembles = |section| strsim::osa_distance(first, section) <= 1 || (*first, section) == ("tls", "ssl");

    ["ssl", "sasl"].into_iter().any(|section| {
        *first == section
            || (resembles(section) && Connector::check_key(&format!("{section}.{}", rest.join("."))).is_ok())
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn misspelt_security_properties_and_addresses_are_rejected() {
        let names = "secruity.protocol SECURITY_PROTOCOL \u{feff}security.protocol sals.mechanism \
            tls.truststore.location SSL.ca.location boostrap.server schema.registry.uri";
        for key in names.split(' ') {
            assert!(check(key, |_| true).is_err(), "{key}");
        }
    }

    #[test]
    fn settings_of_other_clients_need_the_plain_property() {
        for (key, plain) in [
            ("producer.security.protocol", SECURITY_PROTOCOL),
            ("use.ssl", SECURITY_PROTOCOL),
            ("spring.kafka.bootstrap-servers", BOOTSTRAP_SERVERS),
            ("value.converter.schema.registry.url", REGISTRY_URL),
        ] {
            assert!(check(key, |name| name != plain).is_err(), "{key}");
            assert!(check(key, |name| name == plain).is_ok(), "{key}");
        }
    }

    #[test]
    fn properties_of_applications_are_ignored() {
        for key in ["application.id", "auto.register.schemas", "sql.password", "topic", ""] {
            assert!(check(key, |_| false).is_ok(), "{key}");
        }
    }
}
