//! The controller listener that a node opens without being asked, so that a cluster grows without settings (ADR 0045).

use ottla_access::SecurityProtocol;
use ottla_config::broker;
use ottla_server::config::{Listener, NodeConfig, Origin, Sources, advertised, controller_listener};

use crate::start_args::StartArgs;

const ORIGIN: Origin = Origin::Flag("the default of --controller-port");
/// The distance from the port for clients. A small or a round one would lead to the port of the next node on the same
/// machine.
const PORT_DISTANCE: u16 = 1001;
/// An operator who sets one of these has designed the quorum.
const QUORUM_PROPERTIES: [&str; 3] = [
    broker::PROCESS_ROLES.name,
    broker::CONTROLLER_QUORUM_VOTERS.name,
    broker::CONTROLLER_QUORUM_BOOTSTRAP_SERVERS.name,
];

/// Returns whether the operator has left the node's role open. `sources` has nothing from `--join` yet.
pub(crate) fn is_role_open(args: &StartArgs, sources: &Sources) -> bool {
    let is_in_process_cluster = args.test || args.nodes.is_some_and(|count| count > 1);
    let has_quorum_settings = QUORUM_PROPERTIES.iter().any(|name| sources.get(name).is_some());
    args.controller_port.is_none() && !is_in_process_cluster && !has_quorum_settings
}

/// Returns the listener to add. It must let in nobody whom the listener for clients keeps out, so a node that was
/// secured by hand gets none.
pub(crate) fn listener(args: &StartArgs, sources: &Sources, node: &NodeConfig) -> Option<Listener> {
    let [clients] = node.listeners.as_slice() else { return None };
    let is_open = clients.protocol == SecurityProtocol::Plaintext
        && node.security.authorizer.is_none()
        && sources.get(broker::LISTENER_SECURITY_PROTOCOL_MAP.name).is_none();
    if !is_open && !args.secure.is_enabled {
        return None;
    }

    let port = match clients.port {
        0 => 0,
        port => port.checked_add(PORT_DISTANCE).unwrap_or_else(|| port - PORT_DISTANCE),
    };
    // An advertised port of 0 stands for the one that is bound.
    let advertised = clients.advertised.as_ref().map(|(host, _)| (host.clone(), 0));
    let listener = Listener { advertised, ..controller_listener(port, &node.listeners, sources) };
    (listener.name != clients.name).then_some(listener)
}

/// Makes the node a controller with `listener`. `node` is the configuration without it.
pub(crate) fn add(listener: Listener, node: &NodeConfig, sources: &mut Sources) {
    let listeners = [node.listeners.as_slice(), &[listener]].concat();
    let bound: Vec<String> = listeners.iter().map(ToString::to_string).collect();
    sources.put(broker::LISTENERS.name, bound.join(","), ORIGIN);

    let advertised: Vec<String> = listeners.iter().filter_map(advertised).collect();
    if !advertised.is_empty() {
        sources.put(broker::ADVERTISED_LISTENERS.name, advertised.join(","), ORIGIN);
    }

    sources.put(broker::PROCESS_ROLES.name, "broker,controller", ORIGIN);
    sources.mark_implicit_controller();
}
