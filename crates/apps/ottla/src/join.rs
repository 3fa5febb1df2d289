//! `--join`: completes the node's configuration with values discovered from a running cluster.

pub(crate) mod defaults;
pub(crate) mod hint;
pub(crate) mod implicit_controller;
pub(crate) mod lost_disk;
pub(crate) mod marker;
pub(crate) mod saved_controllers;

use std::os::unix::process::CommandExt as _;
use std::path::Path;
use std::process::Command;
use std::time::Duration;
use std::{fs, io};

use anyhow::{anyhow, bail, ensure};
use ottla_config::broker;
use ottla_server::config::{Listener, NodeConfig, Origin, SoleVoter, Sources, resolve, with_saved_overrides};
use ottla_server::join::{Cluster, LogDirOwner, find_cluster, log_dir_owner, try_find_cluster};
use ottla_server::peers::Connectors;

use crate::logging;

const FLAG: Origin = Origin::Flag("--join");
/// How long a restarting node waits for each `--join` node before it falls back to its local state.
const RESTART_TIMEOUT: Duration = Duration::from_secs(1);
/// Logged while no `--join` node is available.
const NO_NODE_ADVICE: &str = "Check --join; that node responds only when a majority of the controllers is running";

/// Queries the `--join` nodes and returns the configuration for a member of their cluster. The node gets the
/// `implicit` controller listener, if any, unless that cluster's operator chooses the controllers.
///
/// # Errors
/// Fails if this node cannot join the cluster. Also fails if the `--join` nodes cannot describe the cluster, unless
/// this node is restarting and can fall back to the controllers known from its previous run.
pub(crate) async fn complete_config(
    mut sources: Sources,
    node: &NodeConfig,
    implicit: Option<Listener>,
) -> anyhow::Result<NodeConfig> {
    if let Some(own) = node.quorum.bootstrap.iter().find(|named| is_own_address(&named.host, named.port, node)) {
        bail!(
            "--join points to this node's own address, {own}. Start the first node of a cluster without --join, and \
             point the other nodes at a running node"
        );
    }

    ensure!(
        !node.is_controller || node.listeners.iter().any(|listener| listener.is_controller),
        "process.roles includes controller, but the node has no controller listener; add --controller-port, or set \
         process.roles=broker"
    );

    // A node without a metadata log has never been part of a cluster, even if an earlier run picked an id.
    let owner = log_dir_owner(node)?;
    let has_joined_before = owner.is_some() && has_metadata(node);

    // A node that has joined is the only voter once all others have been removed, and must still be able to restart.
    let is_marked = marker::is_set(node)?;
    let sole_voter = if is_marked { SoleVoter::IfRecorded } else { SoleVoter::Forbidden };
    let is_id_configured = has_configured_id(&sources);
    let nodes = &node.quorum.bootstrap;
    // A controller that has lost its role by accident must ask a `--join` node, and is then rejected.
    let may_be_controller = node.is_controller || implicit.is_some();
    let saved = saved_controllers::read(node).filter(|saved| may_be_controller || !saved.is_controller);
    let connectors = Connectors::new(&with_saved_overrides(node)?)?;

    let knows_controllers = has_joined_before && (may_be_controller || saved.is_some());
    let previous_owner = if knows_controllers { owner.as_ref() } else { None };
    let cluster = match previous_owner {
        None => find_cluster(&connectors, nodes, NO_NODE_ADVICE).await?,
        Some(owner) => match try_find_cluster(&connectors, nodes, RESTART_TIMEOUT).await {
            Ok(cluster) => cluster,
            // Do not wait for the `--join` nodes: they may be permanently down, or may need this node's vote to form a
            // quorum.
            Err(error) => {
                tracing::info!("{error}; starting with the controllers known from the previous run");
                if let Some(listener) = implicit
                    && saved.as_ref().is_none_or(|saved| saved.is_controller)
                {
                    implicit_controller::add(listener, node, &mut sources);
                }
                if let Some(saved) = saved {
                    sources.put(broker::CONTROLLER_QUORUM_BOOTSTRAP_SERVERS.name, saved.servers, FLAG);
                }

                if !is_id_configured {
                    sources.put(broker::NODE_ID.name, owner.node_id.to_string(), FLAG);
                }

                let mut node = defaults::apply(sources, node)?;
                node.has_unchecked_defaults = true;
                node.quorum.sole_voter = sole_voter;
                return Ok(node);
            }
        },
    };

    if let Some(listener) = implicit
        && needs_controller_role(&cluster, node_id(&cluster, owner.as_ref(), node, &sources)?, has_joined_before)
    {
        implicit_controller::add(listener, node, &mut sources);
    }
    apply_cluster_settings(&cluster, owner.as_ref(), &resolve_node(&sources)?, &mut sources)?;

    let node = resolve_node(&sources)?;
    // A node that was rejected at its first attempt may have fetched the metadata log, but has never registered.
    let is_new = !has_joined_before || (node.is_broker && !cluster.brokers.contains_key(&node.node_id.get()));
    let is_compared = defaults::adopt(&connectors, &cluster, &node, is_new).await?;
    let mut node = defaults::apply(sources, &node)?;
    node.has_unchecked_defaults = !is_compared;
    node.is_id_provisional = !has_joined_before && !is_id_configured;

    // Only a broker lists brokers, and it describes the cluster only while the quorum has a leader.
    let has_other_leader = !cluster.brokers.is_empty();
    node.quorum.sole_voter = if has_other_leader { SoleVoter::Forbidden } else { sole_voter };

    if !has_joined_before && !is_marked {
        marker::set(&node)?;
    }

    tracing::info!(cluster_id = cluster.id, node_id = node.node_id.get(), "Joining cluster");
    Ok(node)
}

/// Returns whether a node whose role is open becomes a controller. It stays a broker beside dedicated controllers, and
/// beside those of Apache Kafka.
fn needs_controller_role(cluster: &Cluster, node_id: i32, has_joined_before: bool) -> bool {
    if cluster.controller_ids.contains(&node_id) {
        return has_joined_before || cluster.has_auto_replication;
    }

    let has_dedicated_controller = cluster.controller_ids.iter().any(|id| !cluster.brokers.contains_key(id));
    cluster.has_auto_replication && !has_dedicated_controller
}

fn resolve_node(sources: &Sources) -> anyhow::Result<NodeConfig> {
    Ok(resolve(sources).map_err(|errors| anyhow!(errors.join("; ")))?.node)
}

/// Adjusts the configuration of a node that has joined its cluster earlier, and now starts without `--join`.
pub(crate) fn resume_membership(node: &mut NodeConfig) {
    node.quorum.sole_voter = SoleVoter::IfRecorded;
    if !node.has_implicit_controller {
        node.quorum.auto_join.get_or_insert(true);
    }
}

/// Returns the log directories, and the one for the metadata log.
pub(crate) fn all_log_dirs(node: &NodeConfig) -> Vec<String> {
    [node.log_dirs.as_slice(), std::slice::from_ref(&node.metadata_log_dir)].concat()
}

/// Re-executes the process so that it picks a new node id. This is needed when another joining node has registered the
/// same id first. Returns only on failure.
pub(crate) fn restart_with_new_id(log_dirs: &[String]) -> anyhow::Error {
    tracing::info!("Another joining node registered this node id first; restarting with a new id");
    logging::flush();

    remove_provisional_id(log_dirs).map_or_else(anyhow::Error::from, |()| match std::env::current_exe() {
        Ok(program) => Command::new(program).args(std::env::args_os().skip(1)).exec().into(),
        Err(error) => error.into(),
    })
}

/// Removes the files in which this run stored its provisional node id.
fn remove_provisional_id(log_dirs: &[String]) -> io::Result<()> {
    for log_dir in log_dirs.iter().map(Path::new) {
        let removals = [
            fs::remove_dir_all(log_dir.join("__cluster_metadata-0")),
            fs::remove_file(log_dir.join("meta.properties")),
        ];
        for removed in removals {
            removed.or_else(|error| if error.kind() == io::ErrorKind::NotFound { Ok(()) } else { Err(error) })?;
        }
    }

    Ok(())
}

pub(crate) fn has_configured_id(sources: &Sources) -> bool {
    [broker::NODE_ID.name, broker::BROKER_ID.name].iter().any(|key| sources.get(key).is_some())
}

fn is_own_address(host: &str, port: u16, node: &NodeConfig) -> bool {
    let is_local = matches!(host, "localhost" | "127.0.0.1" | "::1");
    is_local && port != 0 && node.listeners.iter().any(|listener| listener.port == port)
}

/// Returns whether the node has replicated any of the metadata log.
fn has_metadata(node: &NodeConfig) -> bool {
    let files = fs::read_dir(Path::new(&node.metadata_log_dir).join("__cluster_metadata-0")).into_iter().flatten();
    files.flatten().any(|file| {
        let name = file.file_name();
        let is_log = name.to_str().is_some_and(|name| name.ends_with(".log") || name.ends_with(".checkpoint"));
        is_log && file.metadata().is_ok_and(|found| found.len() > 0)
    })
}

/// Checks that the node can join `cluster`, and adds the discovered settings to `sources`.
fn apply_cluster_settings(
    cluster: &Cluster,
    owner: Option<&LogDirOwner>,
    node: &NodeConfig,
    sources: &mut Sources,
) -> anyhow::Result<()> {
    let id = &cluster.id;
    if let Some(LogDirOwner { log_dir, cluster_id, .. }) = owner.filter(|owner| owner.cluster_id != *id) {
        bail!(
            "log directory {} belongs to cluster {cluster_id}, but --join points to cluster {id}. If the --join node \
             lost its disk and formed a new cluster, stop it and start this node first. Then rejoin the stopped node \
             with --join and an empty directory. To join cluster {id} as a new node, pass a different directory with \
             --data",
            log_dir.display()
        );
    }

    let configured = &node.cluster_id;
    ensure!(
        configured.is_empty() || configured == id,
        "ottla.cluster.id is {configured}, but --join points to cluster {id}"
    );
    ensure!(
        !cluster.is_remote || node.listeners.iter().any(is_reachable),
        "the cluster runs on other machines, but this node listens only on loopback; add --listen 0.0.0.0"
    );

    let node_id = node_id(cluster, owner, node, sources)?;
    ensure!(
        node.is_controller || !cluster.controller_ids.contains(&node_id),
        "node {node_id} is a controller of cluster {id}; pass its previous --controller-port, or choose a different \
         id with --set node.id=N"
    );
    // Nothing else rejects a dedicated controller with the id of a broker, whose voter it would replace.
    ensure!(
        node.is_broker || owner.is_some() || !cluster.brokers.contains_key(&node_id),
        "node {node_id} is a broker of cluster {id}; choose a different id with --set node.id=N"
    );

    let controllers: Vec<String> = cluster.controllers.iter().map(ToString::to_string).collect();
    sources.put(broker::CONTROLLER_QUORUM_BOOTSTRAP_SERVERS.name, controllers.join(","), FLAG);
    sources.put(broker::OTTLA_CLUSTER_ID.name, id.as_str(), FLAG);
    sources.put(broker::NODE_ID.name, node_id.to_string(), FLAG);
    Ok(())
}

/// Returns the configured node id. If no id is configured, returns the id stored in the log directory. If no id is
/// stored either, returns the lowest unused id.
fn node_id(
    cluster: &Cluster,
    owner: Option<&LogDirOwner>,
    node: &NodeConfig,
    sources: &Sources,
) -> anyhow::Result<i32> {
    if has_configured_id(sources) {
        return Ok(node.node_id.get());
    }
    if let Some(owner) = owner {
        return Ok(owner.node_id.get());
    }

    // Only a broker's registration fails if another joining node has chosen the same id.
    ensure!(node.is_broker, "a dedicated controller needs an id; add --set node.id=N");

    let Some(taken) = &cluster.node_ids else {
        bail!(
            "cannot choose a node id, because a controller does not report the ids of offline brokers; add --set \
             node.id=N, or point --join at a broker"
        );
    };

    (1..).find(|id| !taken.contains(id)).ok_or_else(|| anyhow!("every node id is taken"))
}

/// Returns whether other machines may be able to reach the listener: it has an advertised address, or it binds a
/// non-loopback address.
fn is_reachable(listener: &Listener) -> bool {
    let ip: Option<std::net::IpAddr> = listener.host.parse().ok();
    listener.advertised.is_some() || (listener.host != "localhost" && !ip.is_some_and(|ip| ip.is_loopback()))
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Returns the configuration of a node that joins a cluster with brokers 1 and 2 and controller 4.
    fn join_config(
        configured: &[(&str, &str)],
        owner: Option<(i32, &str)>,
        change: impl FnOnce(&mut Cluster),
    ) -> Result<NodeConfig, String> {
        let mut sources = Sources::default();
        for (key, value) in
            [("process.roles", "broker"), ("controller.quorum.bootstrap.servers", "a:1")].iter().chain(configured)
        {
            sources.put(key, *value, Origin::Set);
        }
        let node = resolve(&sources).unwrap().node;
        let mut cluster = Cluster {
            id: "ours".to_owned(),
            controllers: node.quorum.bootstrap.clone(),
            controller_ids: [4].into(),
            brokers: [].into(),
            node_ids: Some([1, 2, 4].into()),
            has_auto_replication: true,
            is_remote: false,
        };
        cluster.controllers[0].port = 9093;
        change(&mut cluster);
        let owner = owner.map(|(id, cluster_id)| {
            let log_dir = "/data".into();
            LogDirOwner { log_dir, node_id: ottla_protocol::ids::NodeId::new(id), cluster_id: cluster_id.to_owned() }
        });
        apply_cluster_settings(&cluster, owner.as_ref(), &node, &mut sources).map_err(|error| error.to_string())?;
        Ok(resolve(&sources).unwrap().node)
    }

    #[test]
    fn node_keeps_its_id_or_takes_the_lowest_free_id() {
        let id = |configured: &[(&str, &str)], owner| join_config(configured, owner, |_| {}).unwrap().node_id.get();
        assert_eq!(id(&[], None), 3);
        assert_eq!(id(&[], Some((7, "ours"))), 7);
        assert_eq!(id(&[("node.id", "9")], None), 9);
        let node = join_config(&[], None, |_| {}).unwrap();
        assert_eq!((&*node.cluster_id, node.quorum.bootstrap[0].port), ("ours", 9093));
    }

    #[test]
    fn invalid_join_is_rejected_with_advice() {
        let join_error = |configured: &[(&str, &str)], owner, change: fn(&mut Cluster)| {
            join_config(configured, owner, change).unwrap_err()
        };
        let foreign_log_dir = join_error(&[], Some((7, "theirs")), |_| {});
        assert!(["/data", "theirs", "ours"].iter().all(|part| foreign_log_dir.contains(part)), "{foreign_log_dir}");
        assert!(join_error(&[("ottla.cluster.id", "theirs")], None, |_| {}).contains("ottla.cluster.id"));
        assert!(join_error(&[("node.id", "4")], None, |_| {}).contains("--controller-port"));
        assert!(join_error(&[], None, |cluster| cluster.node_ids = None).contains("--set node.id=N"));
        let dedicated = [("process.roles", "controller"), ("node.id", "2")];
        assert!(join_error(&dedicated[..1], None, |_| {}).contains("needs an id"));
        let add_broker = |cluster: &mut Cluster| _ = cluster.brokers.insert(2, cluster.controllers[0].clone());
        assert!(join_error(&dedicated, None, add_broker).contains("is a broker"));
        assert!(join_error(&[], None, |cluster| cluster.is_remote = true).contains("--listen 0.0.0.0"));
        let open = [("listeners", "PLAINTEXT://:9092")];
        assert!(join_config(&open, None, |cluster| cluster.is_remote = true).is_ok());
    }
}
