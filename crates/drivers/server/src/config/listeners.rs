//! Helpers for settings that are derived from a node's listeners.

use ottla_access::SecurityProtocol;
use ottla_config::broker;
use ottla_engine::config::{Listener, host_with_port};

use super::sources::Sources;

/// Returns a controller listener on the same host as the first of `others`.
#[must_use]
pub fn controller_listener(port: u16, others: &[Listener], sources: &Sources) -> Listener {
    let names =
        sources.get(broker::CONTROLLER_LISTENER_NAMES.name).and_then(|configured| configured.value.split(',').next());
    Listener {
        name: names.unwrap_or("CONTROLLER").trim().to_uppercase(),
        host: others.first().map(|listener| listener.host.clone()).unwrap_or_default(),
        port,
        advertised: None,
        is_controller: true,
        // This value is ignored. The listener is written to the `listeners` property, and its real protocol then comes
        // from `listener.security.protocol.map`.
        protocol: SecurityProtocol::Plaintext,
    }
}

/// Formats the listener's entry in `advertised.listeners`, if it has one.
#[must_use]
pub fn advertised(listener: &Listener) -> Option<String> {
    let (host, port) = listener.advertised.as_ref()?;
    Some(format!("{}://{}", listener.name, host_with_port(host, *port)))
}
