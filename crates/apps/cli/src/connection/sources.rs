//! Merges the client properties of several sources into those that Ottla's clients understand.

use std::collections::BTreeMap;

use ottla_access::SecurityProtocol;
use ottla_collections::OrdMap;
use ottla_input::providers::{self, Undeclared};

use super::bootstrap::Bootstrap;
use super::standard::{self, BOOTSTRAP_SERVERS, Meaning, SECURITY_PROTOCOL};
use super::unknown;
use crate::error::{Error, Result};
use crate::properties::{Properties, value_of};

/// The properties of one file, flag or variable. Their values are as the user wrote them.
pub(super) struct Source {
    /// Completes "the address in ...".
    pub(super) origin: String,
    pub(super) properties: Properties,
    /// Whether the properties may belong to an application, and so include some that Kafka's clients do not have.
    is_shared: bool,
}

/// The result of [`merge`].
#[derive(Default)]
pub(super) struct Merged {
    /// A later entry overrides an earlier one.
    pub(super) properties: Properties,
    /// `None` if no source names a cluster.
    pub(super) bootstrap: Option<Bootstrap>,
    pub(super) warnings: Vec<String>,
}

impl Source {
    /// Returns a source that the user has typed for this command.
    pub(super) fn typed(origin: impl Into<String>, properties: impl IntoIterator<Item = (String, String)>) -> Self {
        let properties = properties.into_iter().map(|(key, value)| (standard::primary_name(key), value));
        Self { origin: origin.into(), properties: properties.collect(), is_shared: false }
    }

    /// Returns the source for a file. It drops the ids that only one client may use at a time: the file may belong to a
    /// running application, and using its ids would fence that application.
    pub(super) fn file(origin: String, mut properties: Properties) -> Self {
        properties.retain(|(key, _)| !matches!(key.as_str(), "transactional.id" | "group.instance.id"));
        Self { is_shared: true, ..Self::typed(origin, properties) }
    }

    pub(super) fn sets(&self, key: &str) -> bool {
        value_of(&self.properties, key).is_some()
    }

    fn invalid(&self, error: Error) -> Error {
        error.context(format!("invalid client property in {}", self.origin))
    }
}

/// Interprets the values that are in effect. `sources` are in ascending order of precedence.
pub(super) fn merge(sources: &[Source]) -> Result<Merged> {
    let declarations = sources.iter().flat_map(|source| source.properties.clone()).collect();
    let mut merged = Merged::default();
    for (index, source) in sources.iter().enumerate() {
        merged.add(source, &sources[index + 1..], &declarations).map_err(|error| source.invalid(error))?;
    }

    merged.apply_prefixes(sources)?;
    Ok(merged)
}

impl Merged {
    /// Adds the properties of `source` that no `later` source overrides.
    fn add(&mut self, source: &Source, later: &[Source], declarations: &BTreeMap<String, String>) -> Result<()> {
        let origin = &source.origin;
        let own: OrdMap<_, _> = source.properties.iter().cloned().collect();
        let is_overridden = |key: &str| later.iter().any(|source| source.sets(key));

        let mut unknown_keys = Vec::new();
        for (key, typed) in &own {
            if is_overridden(key) || standard::has_no_effect(key) {
                continue;
            }

            // A placeholder may be unresolvable here, which matters only if its property is used.
            let resolved = providers::resolve(typed, declarations, Undeclared::Keep);
            let resolved = resolved.map_err(|why| Error::usage(format!("{key}: {why}")));
            if key == BOOTSTRAP_SERVERS {
                self.set_bootstrap(&resolved?)?;
                continue;
            }

            match (standard::interpret(key, resolved.as_ref().unwrap_or(typed)), resolved) {
                (Ok(Meaning::Unknown), _) if source.is_shared => {
                    unknown::check(key, |name| own.contains_key(name) || is_overridden(name))?;
                    unknown_keys.push(key.as_str());
                }
                (Ok(Meaning::Unknown), _) => return Err(unknown::error(key)),
                (Ok(Meaning::NoEffect), _) => {}
                (Ok(Meaning::Ignored(result)), _) => {
                    self.warnings.push(format!("ignoring {key} in {origin}: {result}"))
                }
                (_, Err(error)) | (Err(error), _) => return Err(error),
                (Ok(Meaning::Setting(key, value)), Ok(_)) => self.properties.push((key, value)),
            }
        }

        if !unknown_keys.is_empty() {
            self.warnings.push(format!("ignoring unknown properties in {origin}: {}", unknown_keys.join(", ")));
        }
        Ok(())
    }

    fn set_bootstrap(&mut self, servers: &str) -> Result<()> {
        let bootstrap = Bootstrap::parse(servers).map_err(|why| Error::usage(format!("{BOOTSTRAP_SERVERS}: {why}")))?;
        self.properties.push((BOOTSTRAP_SERVERS.to_owned(), bootstrap.addresses()));
        self.bootstrap = Some(bootstrap);
        Ok(())
    }

    /// Makes sure that the connection has the protection that the prefixes of the addresses name.
    fn apply_prefixes(&mut self, sources: &[Source]) -> Result<()> {
        let Some(bootstrap) = &self.bootstrap else { return Ok(()) };

        let Some(name) = value_of(&self.properties, SECURITY_PROTOCOL) else {
            // A prefix may be all that a file says about its protocol, so it outlasts `-b` as that property would.
            let lists = sources.iter().filter_map(|source| value_of(&source.properties, BOOTSTRAP_SERVERS));
            let lists = Vec::from_iter(lists.filter_map(|list| Bootstrap::parse(list).ok()));
            let least = Bootstrap::least_protocol(lists.iter().chain([bootstrap]));
            if least != SecurityProtocol::Plaintext {
                self.properties.push((SECURITY_PROTOCOL.to_owned(), least.to_string()));
            }
            return Ok(());
        };

        // The connector rejects an unknown name.
        let Some(protocol) = SecurityProtocol::from_name(name.trim()) else { return Ok(()) };
        let hint = "correct security.protocol, or remove the prefix of the address";
        bootstrap.check_protocol(protocol).map_err(|message| Error::usage(message).hint(hint))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn pairs(text: &str) -> Properties {
        let pairs = text.split_whitespace().map(|pair| pair.split_once('=').unwrap());
        pairs.map(|(key, value)| (key.to_owned(), value.to_owned())).collect()
    }

    fn merged(file: &str, flags: &str) -> Result<Merged> {
        merge(&[Source::file("file".to_owned(), pairs(file)), Source::typed("-X", pairs(flags))])
    }

    #[test]
    fn flag_overrides_an_alias_or_an_invalid_value_in_a_file() {
        let merged = merged("request.required.acks=0 ssl.crl.location=a", "acks=1 ssl.crl.location=").unwrap();
        assert_eq!(merged.properties, pairs("acks=1"));
    }

    #[test]
    fn unknown_property_is_a_warning_in_a_file_and_an_error_in_a_flag() {
        let warnings = merged("application.id=a client.dns.lookup=b topic=c", "").unwrap().warnings;
        assert_eq!(warnings, ["ignoring unknown properties in file: application.id, topic"]);
        assert!(merged("", "application.id=a").is_err());
        assert!(merged("security.protocl=SSL", "").is_err());
    }

    #[test]
    fn prefix_chooses_the_protocol_and_is_never_weakened() {
        let file = "metadata.broker.list=SASL_SSL://a";
        assert_eq!(merged(file, "").unwrap().properties, pairs("bootstrap.servers=a:9092 security.protocol=SASL_SSL"));
        assert!(merged(file, "security.protocol=sasl_plaintext").is_err());

        let other_broker = merged(file, "bootstrap.servers=b:1").unwrap().properties;
        assert_eq!(other_broker, pairs("bootstrap.servers=b:1 security.protocol=SASL_SSL"));
    }

    #[test]
    fn placeholders_are_resolved_in_the_properties_that_are_used() {
        let class = "org.apache.kafka.common.config.provider.EnvVarConfigProvider";
        let file = format!("config.providers=env config.providers.env.class={class} own=${{env:CARGO_PKG_UNSET}}");
        let merged_with = |flags| merged(&file, flags).map(|merged| merged.properties);

        let path = std::env::var("PATH").unwrap();
        assert_eq!(merged_with("sasl.password=${env:PATH}").unwrap(), [("sasl.password".to_owned(), path)]);
        assert!(merged_with("sasl.password=${env:CARGO_PKG_UNSET}").is_err());
    }
}
