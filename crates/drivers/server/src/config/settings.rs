//! Resolves the merged configuration sources into a node's settings.

use ottla_access::SecurityProtocol;
use ottla_engine::config::{ConfigError, NodeConfig, Properties, broker, broker_synonym, check_properties, names};

use super::{Sources, nearest};

/// A node's validated configuration, with warnings for the operator.
#[derive(Debug, Clone)]
pub struct Settings {
    /// The validated configuration.
    pub node: NodeConfig,
    /// One message per unknown, ineffective or duplicated key.
    pub warnings: Vec<String>,
}

/// Validates the merged sources.
///
/// # Errors
/// One message per invalid value, including where it was set.
pub fn resolve(sources: &Sources) -> Result<Settings, Vec<String>> {
    let properties: Properties = sources.iter().map(|(key, entry)| (key.to_owned(), entry.value.clone())).collect();
    let mut warnings = sources.duplicate_warnings().to_vec();
    warnings.extend(check_properties(&properties).warnings.iter().map(|warning| format_error(sources, warning)));
    let node = NodeConfig::from_properties(properties)
        .map_err(|errors| errors.iter().map(|error| format_error(sources, error)).collect::<Vec<_>>())?;
    let protocols = || node.listeners.iter().map(|listener| listener.protocol);
    let tls_errors = sources.tls_errors.iter().filter(|_| protocols().any(SecurityProtocol::uses_tls));
    let sasl_errors = sources.sasl_errors.iter().filter(|_| protocols().any(SecurityProtocol::uses_sasl));
    let errors: Vec<String> = tls_errors.chain(sasl_errors).cloned().collect();
    if errors.is_empty() { Ok(Settings { node, warnings }) } else { Err(errors) }
}

/// Formats an error as `server.properties line 3: log.retention.ms: 'soon' is not a number`, with a suggestion if the
/// key looks mistyped.
fn format_error(sources: &Sources, error: &ConfigError) -> String {
    let ConfigError { key, message } = error;
    let location = sources.get(key).map(|entry| format!("{}: ", entry.origin)).unwrap_or_default();
    let name = if message.starts_with(key.as_str()) { String::new() } else { format!("{key}: ") };
    let is_known = names().any(|known| known == key) || broker::is_not_applicable(key);
    let suggestion =
        if is_known { None } else { nearest(key, names()).map(|known| broker_synonym(known).unwrap_or(known)) };
    let hint = suggestion.map(|suggestion| format!(" (did you mean {suggestion}?)")).unwrap_or_default();
    format!("{location}{name}{message}{hint}")
}

#[cfg(test)]
mod tests {
    use super::*;
    use ottla_engine::config::topic;

    use crate::config::Origin;

    fn sources_from(pairs: &[(&str, &str)]) -> Sources {
        let mut sources = Sources::default();
        for (index, (key, value)) in pairs.iter().enumerate() {
            let path = std::path::Path::new("server.properties");
            sources.put(key, *value, Origin::File(path.into(), index + 1));
        }
        sources
    }

    #[test]
    fn invalid_value_is_rejected_with_its_line() {
        let errors = resolve(&sources_from(&[("node.id", "1"), ("log.retention.ms", "soon")])).unwrap_err();
        assert_eq!(errors.len(), 1);
        assert!(errors[0].starts_with("server.properties line 2: log.retention.ms: "), "{}", errors[0]);
    }

    #[test]
    fn unknown_key_warns_and_suggests_the_nearest_key() {
        let settings = resolve(&sources_from(&[("log.retension.ms", "5")])).unwrap();
        assert_eq!(settings.warnings.len(), 1);
        let warning = &settings.warnings[0];
        assert!(warning.starts_with("server.properties line 1: log.retension.ms"), "{warning}");
        assert!(warning.ends_with("(did you mean log.retention.ms?)"), "{warning}");
    }

    #[test]
    fn topic_config_name_suggests_the_broker_property() {
        for key in topic::KEYS.iter().filter(|key| broker::find(key.name).is_none()) {
            let settings = resolve(&sources_from(&[(key.name, "5")])).unwrap();
            let [warning] = &settings.warnings[..] else { panic!("{}: {:?}", key.name, settings.warnings) };
            let suggestion = key.synonyms.first().map_or("ignored here", |default| default.name);
            assert!(warning.contains(key.name) && warning.ends_with(suggestion), "{warning}");
        }
        let warnings = resolve(&sources_from(&[("retension.ms", "5")])).unwrap().warnings;
        assert!(warnings[0].ends_with("(did you mean log.retention.ms?)"), "{warnings:?}");
    }

    #[test]
    fn valid_settings_produce_no_warnings() {
        let settings = resolve(&sources_from(&[("node.id", "7"), ("listeners", "PLAINTEXT://127.0.0.1:0")])).unwrap();
        assert_eq!(settings.warnings, [""; 0]);
        assert_eq!((settings.node.node_id.get(), settings.node.listeners[0].port), (7, 0));
    }
}
