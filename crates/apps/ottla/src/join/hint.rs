//! The log line that shows how to add a node.

use std::path::Path;

use ottla_access::SecurityProtocol;
use ottla_server::Addresses;
use ottla_server::config::{Listener, NodeConfig, host_with_port};

/// Logs the command with which another node joins, if that is possible. `bundle` is that of a secured node.
pub(crate) fn log(addresses: &Addresses, config: &NodeConfig, bundle: Option<&Path>) {
    let Some(node) = address_to_join(addresses, config) else { return };
    let is_exposed = config.listeners.iter().any(Listener::is_wildcard);
    let start = if is_exposed { "ottla start --listen 0.0.0.0" } else { "ottla start" };

    if let Some(bundle) = bundle {
        tracing::info!(
            bundle = %bundle.display(),
            "Other nodes can join with a copy of the bundle, which is secret: {start} --secure --join-bundle \
             join.bundle --join {node}"
        );
    } else if config.listeners.iter().all(|listener| listener.protocol == SecurityProtocol::Plaintext) {
        tracing::info!("Other nodes can join with: {start} --join {node}");
    } else {
        tracing::info!("Other nodes can join with matching security settings: ottla start --config FILE --join {node}");
    }
}

/// Returns the address for other nodes to pass to `--join`, or `None` if this node has no controller listener or no
/// advertised broker address. The result is the node's broker address rather than its controller address, because only
/// a broker reports all node ids that are in use.
fn address_to_join(addresses: &Addresses, config: &NodeConfig) -> Option<String> {
    addresses.for_controllers().next()?;
    // Pick a listener with the inter-broker security protocol, because a joining node connects with that protocol.
    let protocol = config.inter_broker_client_properties().remove("security.protocol")?;
    let mut listeners = addresses.for_clients().filter(|listener| listener.protocol.name() == protocol);
    let (host, port) = listeners.find_map(|listener| listener.advertised.as_ref())?;
    Some(host_with_port(host, *port))
}
