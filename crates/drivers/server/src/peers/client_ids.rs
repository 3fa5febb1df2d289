//! The client ids with which nodes connect to brokers.

use ottla_extension::activity::LAG_CLIENT_ID;
use ottla_protocol::records::REGISTRY_CLIENT_ID;

/// The client id with which a node copies its events to other brokers.
pub(crate) const EVENTS_CLIENT_ID: &str = "ottla-events";

/// Returns whether nodes use this client id. The engine's requests have `ottla-NODE_ID`. Any client can claim it too.
pub(crate) fn is_node_client_id(client_id: &str) -> bool {
    let Some(suffix) = client_id.strip_prefix("ottla-") else { return false };
    suffix.parse::<u32>().is_ok() || [EVENTS_CLIENT_ID, LAG_CLIENT_ID, REGISTRY_CLIENT_ID].contains(&client_id)
}
