//! Derives the configurations of a cluster's nodes from the configuration of the first.

use std::path::Path;

use ottla_config::broker;
use ottla_storage::StartError;

use crate::config::{NodeConfig, Origin, Sources, advertised, controller_listener, host_with_port, resolve};
use crate::lifecycle::join::{log_dir_owner, new_cluster_id};

const FLAG: Origin = Origin::Flag("--nodes");
const ELECTION_TIMEOUT: &str = broker::CONTROLLER_QUORUM_ELECTION_TIMEOUT_MS.name;

/// Returns the configuration of each node of an in-process cluster. The nodes use consecutive ports, starting at the
/// ports of `first`. Node N stores its data in a `nodeN` subdirectory of each log directory.
///
/// # Errors
/// Returns a message for each invalid setting, or if the directory holds a cluster of another size.
pub fn cluster_configs(sources: &Sources, first: &NodeConfig, count: u16) -> Result<Vec<NodeConfig>, Vec<String>> {
    let cluster_id = cluster_id(first).map_err(|error| vec![error.to_string()])?;
    check_size(first, count)?;

    let voters: Vec<String> = (1..=count).map(|id| format!("{id}@localhost:0")).collect();
    let node = |index: u16| {
        let mut node_sources = sources.clone();
        let offset_port = |port: u16| if port == 0 { 0 } else { port.saturating_add(index) };

        let id = index + 1;
        let mut listeners = first.listeners.clone();
        if !listeners.iter().any(|listener| listener.is_controller) {
            // Only nodes in this process connect to the controller listener, so any free port works.
            listeners.push(controller_listener(0, &first.listeners, sources));
        }

        for listener in &mut listeners {
            listener.port = offset_port(listener.port);
            if let Some((_, port)) = &mut listener.advertised {
                *port = offset_port(*port);
            }
        }

        let dir = |dir: &String| format!("{dir}/node{id}");
        let put = |node_sources: &mut Sources, key: &str, value: String| drop(node_sources.put(key, value, FLAG));
        put(&mut node_sources, broker::NODE_ID.name, id.to_string());
        node_sources.take(broker::BROKER_ID.name);
        put(&mut node_sources, broker::PROCESS_ROLES.name, "broker,controller".to_owned());

        put(&mut node_sources, broker::CONTROLLER_QUORUM_VOTERS.name, voters.join(","));
        node_sources.take(broker::CONTROLLER_QUORUM_BOOTSTRAP_SERVERS.name);
        put(&mut node_sources, broker::OTTLA_CLUSTER_ID.name, cluster_id.clone());
        put(&mut node_sources, broker::LOG_DIRS.name, first.log_dirs.iter().map(dir).collect::<Vec<_>>().join(","));
        put(&mut node_sources, broker::METADATA_LOG_DIR.name, dir(&first.metadata_log_dir));
        let bound: Vec<_> = listeners.iter().map(ToString::to_string).collect();
        put(&mut node_sources, broker::LISTENERS.name, bound.join(","));

        let advertised: Vec<String> = listeners.iter().filter_map(advertised).collect();
        if !advertised.is_empty() {
            put(&mut node_sources, broker::ADVERTISED_LISTENERS.name, advertised.join(","));
        }

        if let Some((host, port)) = &first.http_listener {
            put(&mut node_sources, broker::OTTLA_HTTP_LISTENER.name, host_with_port(host, offset_port(*port)));
        }

        if first.registry.is_listener_explicit
            && let Some((host, port)) = &first.registry.listener
        {
            put(&mut node_sources, broker::OTTLA_REGISTRY_LISTENER.name, host_with_port(host, offset_port(*port)));
        }

        // The nodes share a machine and start together, so a short timeout is enough.
        if node_sources.get(ELECTION_TIMEOUT).is_none() {
            put(&mut node_sources, ELECTION_TIMEOUT, "100".to_owned());
        }

        let mut config = resolve(&node_sources)?.node;
        config.set_available_memory(config.memory.available_bytes / u64::from(count));

        if let Some((_, port)) = &mut config.registry.listener
            && index > 0
            && !first.registry.is_listener_explicit
        {
            // Pick a free port, because other programs use the ports after the default (Kafka Connect uses 8083).
            *port = 0;
        }

        Ok(config)
    };
    (0..count).map(node).collect()
}

/// Rejects a node count that differs from the cluster on disk. Every node is a voter. With a higher count, the added
/// nodes would have no metadata but could outvote the existing nodes.
fn check_size(first: &NodeConfig, count: u16) -> Result<(), Vec<String>> {
    let Some(dir) = first.log_dirs.first().map(Path::new) else { return Ok(()) };
    let has_node_dir = |id: &u16| dir.join(format!("node{id}")).exists();
    let found = (1..=9).filter(has_node_dir).count();
    if found == 0 || found == usize::from(count) {
        return Ok(());
    }

    let dir = dir.display();
    Err(vec![format!(
        "{dir} contains a cluster of {found} nodes; start it with --nodes {found}, or pass a different directory with \
         --data"
    )])
}

/// Returns the cluster id stored on disk. If no id is stored, returns the configured id. If no id is configured either,
/// generates a new id.
fn cluster_id(first: &NodeConfig) -> Result<String, StartError> {
    let mut first_node = first.clone();
    first_node.log_dirs = first.log_dirs.iter().map(|dir| format!("{dir}/node1")).collect();
    let owner = log_dir_owner(&first_node)?.map(|owner| owner.cluster_id);
    let configured = (!first.cluster_id.is_empty()).then(|| first.cluster_id.clone());
    Ok(owner.or(configured).unwrap_or_else(new_cluster_id))
}
