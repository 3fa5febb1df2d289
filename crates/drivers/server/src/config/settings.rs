//! Resolves the merged configuration sources into a node's settings.

use ottla_engine::config::{
    ConfigError, NodeConfig, Properties, broker, broker_synonym, check_properties, names, unprefixed,
};
use ottla_storage_api::memory::MEMORY_MAX_BYTES;

use super::{Sources, jaas, near_miss, nearest, providers};
use crate::host::platform;

/// A node's validated configuration, with warnings for the operator.
#[derive(Debug, Clone)]
pub struct Settings {
    /// The validated configuration.
    pub node: NodeConfig,
    /// One message per unknown, ineffective or duplicated key.
    pub warnings: Vec<String>,
}

/// Validates the merged sources, after it has resolved their placeholders and read the JAAS file with blocking I/O.
///
/// # Errors
/// One message per invalid value or dangerously mistyped name, including where it was set.
pub fn resolve(sources: &Sources) -> Result<Settings, Vec<String>> {
    let raw: Properties = sources.iter().map(|(key, entry)| (key.to_owned(), entry.value.clone())).collect();
    let mut properties = Properties::new();
    let mut errors = sources.errors.clone();
    errors.extend(near_miss::errors(sources));
    for (key, value) in &raw {
        match providers::resolve(key, value, &raw) {
            Ok(value) => drop(properties.insert(key.clone(), value)),
            Err(error) => errors.push(format_error(sources, &error)),
        }
    }

    if !errors.is_empty() {
        return Err(errors);
    }

    let redact = |ConfigError { key, message }: &ConfigError| {
        format_error(sources, &ConfigError::new(key, providers::redact(key, message, &raw, &properties)))
    };
    let describe = |errors: &[ConfigError]| errors.iter().map(redact).collect::<Vec<_>>();
    let mut warnings = [sources.duplicate_warnings(), &describe(&check_properties(&properties).warnings)].concat();

    let mut node = NodeConfig::from_properties(properties.clone()).map_err(|errors| describe(&errors))?;
    node.is_temporary = sources.is_temporary;
    node.has_implicit_controller = sources.has_implicit_controller;
    if !sources.tls_errors.is_empty() && node.listeners.iter().any(|listener| listener.protocol.uses_tls()) {
        return Err(sources.tls_errors.clone());
    }

    warnings.extend(jaas::apply_file(&mut node, &sources.system_properties.0).map_err(|error| describe(&[error]))?);
    warnings.extend(apply_available_memory(&mut node));
    Ok(Settings { node, warnings })
}

/// Fits the memory budgets to the container or the machine. Returns a warning if they may not fit.
fn apply_available_memory(node: &mut NodeConfig) -> Option<String> {
    let Some(available_bytes) = platform::available_memory_bytes() else {
        return Some(format!("the size of this machine's memory is unknown; make sure that {MEMORY_MAX_BYTES} is set"));
    };

    node.set_available_memory(available_bytes);
    if node.memory.max_bytes <= available_bytes {
        return None;
    }
    Some(format!("{MEMORY_MAX_BYTES} exceeds the {available_bytes} bytes of this container or machine; lower it"))
}

/// Formats an error as `server.properties line 3: log.retention.ms: 'soon' is not a number`, with a suggestion if the
/// key looks mistyped.
fn format_error(sources: &Sources, error: &ConfigError) -> String {
    let ConfigError { key, message } = error;
    let location = sources.get(key).map(|entry| format!("{}: ", entry.origin)).unwrap_or_default();

    let name = if message.starts_with(key.as_str()) { String::new() } else { format!("{key}: ") };
    let is_known = names().any(|known| known == unprefixed(key)) || broker::is_not_applicable(key);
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
        let settings = resolve(&sources_from(&[("num.partitons", "5")])).unwrap();
        assert_eq!(settings.warnings.len(), 1);
        let warning = &settings.warnings[0];
        assert!(warning.starts_with("server.properties line 1: num.partitons"), "{warning}");
        assert!(warning.ends_with("(did you mean num.partitions?)"), "{warning}");
    }

    #[test]
    fn topic_config_name_suggests_the_broker_property() {
        for key in topic::KEYS.iter().filter(|key| broker::find(key.name).is_none()) {
            let result = resolve(&sources_from(&[(key.name, "5")]));
            let is_protective = key.update.cost().risks_records() && !key.synonyms.is_empty();
            assert_eq!(result.is_err(), is_protective, "{}", key.name);

            let messages = result.map_or_else(|errors| errors, |settings| settings.warnings);
            let [message] = &messages[..] else { panic!("{}: {messages:?}", key.name) };
            let suggestion = key.synonyms.first().map_or("ignored here", |default| default.name);
            assert!(message.contains(key.name) && message.contains(suggestion), "{message}");
        }
        let warnings = resolve(&sources_from(&[("segmnt.ms", "5")])).unwrap().warnings;
        assert!(warnings[0].ends_with("(did you mean log.roll.ms?)"), "{warnings:?}");
    }

    #[test]
    fn memory_limit_defaults_to_the_available_memory_and_warns_above_it() {
        assert_eq!(
            Some(resolve(&Sources::default()).unwrap().node.memory.max_bytes),
            platform::available_memory_bytes()
        );
        let settings = resolve(&sources_from(&[(MEMORY_MAX_BYTES, &i64::MAX.to_string())])).unwrap();
        assert!(settings.warnings[0].starts_with("ottla.memory.max.bytes exceeds"), "{:?}", settings.warnings);
    }

    #[test]
    fn valid_settings_produce_no_warnings() {
        let settings = resolve(&sources_from(&[("node.id", "7"), ("listeners", "PLAINTEXT://127.0.0.1:0")])).unwrap();
        assert_eq!(settings.warnings, [""; 0]);
        assert_eq!((settings.node.node_id.get(), settings.node.listeners[0].port), (7, 0));
    }
}
