//! Turns a JAAS file into the `sasl.jaas.config` properties that it stands for.

use std::collections::BTreeMap;

use ottla_collections::OrdSet;
use ottla_config::broker;
use ottla_engine::config::{ConfigError, NodeConfig, prefixed};
use ottla_sasl::Mechanism;
use ottla_sasl::jaas::JaasFile;

pub(super) const FILE_KEY: &str = broker::OTTLA_JAAS_FILE.name;

/// Returns the name of the property that holds the login module for one mechanism of a listener.
pub(super) fn key(listener: &str, mechanism: Mechanism) -> String {
    prefixed(listener, &format!("{}.sasl.jaas.config", mechanism.name().to_lowercase()))
}

/// Adds the property for each listener and mechanism that the node uses, unless it is set. As in Kafka, the file is
/// read only if such a property is missing. Returns a warning for each listener that has no section.
///
/// # Errors
/// The file cannot be read, or has a syntax error or an unsupported login module.
pub(super) fn apply_file(
    node: &mut NodeConfig,
    system_properties: &BTreeMap<String, String>,
) -> Result<OrdSet<String>, ConfigError> {
    let mut missing = used_mechanisms(node);
    missing.retain(|(listener, mechanism)| {
        let key = key(listener, *mechanism);
        !node.properties.contains_key(&key) && node.check_listener_prefix(&key).is_ok()
    });

    let path = node.properties.get(FILE_KEY).map(|path| path.trim().to_owned()).unwrap_or_default();
    let mut warnings = OrdSet::new();
    if missing.is_empty() || path.is_empty() {
        return Ok(warnings);
    }

    let failed = |message| ConfigError::new(FILE_KEY, format!("{path}: {message}"));
    let text =
        ottla_input::read_text_file(&path).map_err(|error| failed(format!("cannot read the JAAS file: {error}")))?;
    let file = JaasFile::parse(&text).map_err(failed)?;
    for (listener, mechanism) in missing {
        match file.server_config(&listener, mechanism, system_properties).map_err(failed)? {
            Some(config) => drop(node.properties.insert(key(&listener, mechanism), config)),
            None => _ = warnings.insert(format!("{path} has no KafkaServer section for the listener {listener}")),
        }
    }

    Ok(warnings)
}

/// Returns the listeners and mechanisms with which the node accepts logins, or logs in to other nodes.
fn used_mechanisms(node: &NodeConfig) -> OrdSet<(String, Mechanism)> {
    let incoming = node.listeners.iter().filter(|listener| listener.protocol.uses_sasl());
    let incoming = incoming
        .map(|it| (it.name.clone(), node.listener_properties(&[&it.name]), broker::SASL_ENABLED_MECHANISMS.name));
    let outgoing = [
        (node.replication.listener.clone(), node.inter_broker_client_properties(), "sasl.mechanism"),
        (node.controller_listener_name(), node.controller_client_properties(), "sasl.mechanism"),
    ];

    let mut used = OrdSet::new();
    for (listener, properties, key) in incoming.chain(outgoing) {
        let names = properties.get(key).into_iter().flat_map(|list| list.split(','));
        used.extend(names.filter_map(|name| Some((listener.clone(), Mechanism::from_name(name.trim())?))));
    }

    used
}
