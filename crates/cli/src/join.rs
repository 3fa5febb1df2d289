//! `--join`: what a cluster tells of itself completes the settings.

pub(crate) mod saved_controllers;

use std::os::unix::process::CommandExt as _;
use std::path::Path;
use std::process::Command;
use std::time::Duration;
use std::{fs, io};

use anyhow::{anyhow, bail, ensure};
use ottla_server::config::{Listener, NodeConfig, Origin, Sources, resolve};
use ottla_server::join::{Cluster, FolderOwner, find_cluster, folder_owner, try_find_cluster};

use crate::logging;

const FLAG: Origin = Origin::Flag("--join");
/// How long a restarting node waits for each `--join` node before it relies on its own disk.
const RESTART_TIMEOUT: Duration = Duration::from_secs(1);
/// Logged while no `--join` node is available.
const NO_NODE_ADVICE: &str = "Check --join; a node responds once a majority of its cluster's controllers is running";

/// Asks for the cluster, and returns the settings of a broker in it.
///
/// # Errors
/// The `--join` nodes cannot describe their cluster, or this node cannot be a broker there.
pub(crate) async fn complete(mut sources: Sources, node: &NodeConfig) -> anyhow::Result<NodeConfig> {
    if let Some(own) = node.quorum.bootstrap.iter().find(|named| is_own_address(&named.host, named.port, node)) {
        bail!(
            "--join names this node's own address, {own}: the first node of a cluster starts without --join, the others name one that runs"
        );
    }
    // Without a metadata log this node was never part of a cluster, whatever id it has picked before.
    let owner = folder_owner(node)?;
    let has_been_there = owner.is_some() && has_metadata(node);
    let is_id_given = has_given_id(&sources);
    let nodes = &node.quorum.bootstrap;
    let saved = saved_controllers::read(node);
    let cluster = match owner.as_ref().filter(|_| has_been_there && (node.is_controller || saved.is_some())) {
        None => find_cluster(nodes, NO_NODE_ADVICE).await?,
        Some(owner) => match try_find_cluster(nodes, RESTART_TIMEOUT).await {
            Ok(cluster) => cluster,
            // The --join nodes may be gone for good, or be waiting for this node's vote.
            Err(error) => {
                tracing::info!("{error}; starting with the controllers known from the previous run");
                if let Some(saved) = saved {
                    sources.put("controller.quorum.bootstrap.servers", saved, FLAG);
                }
                if !is_id_given {
                    sources.put("node.id", owner.node_id.to_string(), FLAG);
                }
                return Ok(resolve(&sources).map_err(|faults| anyhow!(faults.join("; ")))?.node);
            }
        },
    };
    add(&cluster, owner.as_ref(), node, &mut sources)?;
    let mut node = resolve(&sources).map_err(|faults| anyhow!(faults.join("; ")))?.node;
    node.is_id_provisional = !has_been_there && !is_id_given;
    tracing::info!(cluster_id = cluster.id, node_id = node.node_id.get(), "joining a cluster");
    Ok(node)
}

/// Begins this program anew, so that it picks another id: another node that joins now was faster to take the same. Returns only why that is not
/// possible.
pub(crate) fn begin_anew(log_dirs: &[String]) -> anyhow::Error {
    tracing::info!("another node that joins now has taken this id: picking another one");
    logging::flush();
    forget_id(log_dirs).map_or_else(anyhow::Error::from, |()| match std::env::current_exe() {
        Ok(program) => Command::new(program).args(std::env::args_os().skip(1)).exec().into(),
        Err(error) => error.into(),
    })
}

/// Removes what this run has written into new folders.
fn forget_id(log_dirs: &[String]) -> io::Result<()> {
    for folder in log_dirs.iter().map(Path::new) {
        let of_run =
            [fs::remove_file(folder.join("meta.properties")), fs::remove_dir_all(folder.join("__cluster_metadata-0"))];
        for removed in of_run {
            removed.or_else(|error| if error.kind() == io::ErrorKind::NotFound { Ok(()) } else { Err(error) })?;
        }
    }
    Ok(())
}

fn has_given_id(sources: &Sources) -> bool {
    ["node.id", "broker.id"].iter().any(|key| sources.get(key).is_some())
}

fn is_own_address(host: &str, port: u16, node: &NodeConfig) -> bool {
    let is_local = matches!(host, "localhost" | "127.0.0.1" | "::1");
    is_local && port != 0 && node.listeners.iter().any(|listener| listener.port == port)
}

/// Whether this node has read any of a cluster's metadata.
fn has_metadata(node: &NodeConfig) -> bool {
    let files = fs::read_dir(Path::new(&node.metadata_log_dir).join("__cluster_metadata-0")).into_iter().flatten();
    files.flatten().any(|file| {
        let name = file.file_name();
        let is_log = name.to_str().is_some_and(|name| name.ends_with(".log") || name.ends_with(".checkpoint"));
        is_log && file.metadata().is_ok_and(|found| found.len() > 0)
    })
}

/// Adds what the cluster tells to what was given.
fn add(cluster: &Cluster, owner: Option<&FolderOwner>, node: &NodeConfig, sources: &mut Sources) -> anyhow::Result<()> {
    let id = &cluster.id;
    if let Some(FolderOwner { folder, cluster_id, .. }) = owner.filter(|owner| owner.cluster_id != *id) {
        bail!(
            "the log folder {} belongs to cluster {cluster_id}, and --join leads to cluster {id}. If the --join node lost its \
             disk and founded a new cluster, stop it, start this node, and then start that node on an empty directory with --join. \
             To join cluster {id} as a new node, name another directory with --data",
            folder.display()
        );
    }
    let given = &node.cluster_id;
    ensure!(given.is_empty() || given == id, "ottla.cluster.id is {given}, and --join leads to cluster {id}");
    ensure!(
        !cluster.is_elsewhere || node.listeners.iter().any(is_reachable),
        "the cluster is on other machines, which have to reach this node, and it listens for its own machine only: add --listen 0.0.0.0"
    );
    let node_id = node_id(cluster, owner, node, sources)?;
    ensure!(
        node.is_controller || !cluster.controller_ids.contains(&node_id),
        "node {node_id} is a controller of cluster {id}: add the --controller-port that it had, or give this node another id with \
         --set node.id=N"
    );
    let controllers: Vec<String> = cluster.controllers.iter().map(ToString::to_string).collect();
    sources.put("controller.quorum.bootstrap.servers", controllers.join(","), FLAG);
    sources.put("ottla.cluster.id", id.as_str(), FLAG);
    sources.put("node.id", node_id.to_string(), FLAG);
    Ok(())
}

/// As given, or as the folder has it, or the lowest that no other node has.
fn node_id(
    cluster: &Cluster,
    owner: Option<&FolderOwner>,
    node: &NodeConfig,
    sources: &Sources,
) -> anyhow::Result<i32> {
    if has_given_id(sources) {
        return Ok(node.node_id.get());
    }
    if let Some(owner) = owner {
        return Ok(owner.node_id.get());
    }
    let Some(taken) = &cluster.node_ids else {
        bail!(
            "a controller does not know the ids of brokers that are off, so that none can be chosen for this node: add --set node.id=N, or name \
             the address of a broker with --join"
        );
    };
    (1..).find(|id| !taken.contains(id)).ok_or_else(|| anyhow!("every node id is taken"))
}

/// Whether other machines can reach a listener.
fn is_reachable(listener: &Listener) -> bool {
    let ip: Option<std::net::IpAddr> = listener.host.parse().ok();
    listener.advertised.is_some() || (listener.host != "localhost" && !ip.is_some_and(|ip| ip.is_loopback()))
}

#[cfg(test)]
mod tests {
    use super::*;

    /// What a node starts with that joins a cluster whose nodes 1, 2 and 4 are taken, the last one by a controller.
    fn joined(
        given: &[(&str, &str)],
        owner: Option<(i32, &str)>,
        change: impl FnOnce(&mut Cluster),
    ) -> Result<NodeConfig, String> {
        let mut sources = Sources::default();
        for (key, value) in
            [("process.roles", "broker"), ("controller.quorum.bootstrap.servers", "a:1")].iter().chain(given)
        {
            sources.put(key, *value, Origin::Set);
        }
        let node = resolve(&sources).unwrap().node;
        let mut cluster = Cluster {
            id: "ours".to_owned(),
            controllers: node.quorum.bootstrap.clone(),
            controller_ids: [4].into(),
            node_ids: Some([1, 2, 4].into()),
            is_elsewhere: false,
        };
        cluster.controllers[0].port = 9093;
        change(&mut cluster);
        let owner = owner.map(|(id, cluster_id)| {
            let folder = "/data".into();
            FolderOwner { folder, node_id: ottla_protocol::ids::NodeId::new(id), cluster_id: cluster_id.to_owned() }
        });
        add(&cluster, owner.as_ref(), &node, &mut sources).map_err(|error| error.to_string())?;
        Ok(resolve(&sources).unwrap().node)
    }

    #[test]
    fn a_node_keeps_its_id_or_gets_the_lowest_that_is_free() {
        let id = |given: &[(&str, &str)], owner| joined(given, owner, |_| {}).unwrap().node_id.get();
        assert_eq!(id(&[], None), 3);
        assert_eq!(id(&[], Some((7, "ours"))), 7);
        assert_eq!(id(&[("node.id", "9")], None), 9);
        let node = joined(&[], None, |_| {}).unwrap();
        assert_eq!((&*node.cluster_id, node.quorum.bootstrap[0].port), ("ours", 9093));
    }

    #[test]
    fn what_cannot_be_a_broker_of_the_cluster_is_refused_with_the_way_out() {
        let refusal =
            |given: &[(&str, &str)], owner, change: fn(&mut Cluster)| joined(given, owner, change).unwrap_err();
        let other_folder = refusal(&[], Some((7, "theirs")), |_| {});
        assert!(["/data", "theirs", "ours"].iter().all(|part| other_folder.contains(part)), "{other_folder}");
        assert!(refusal(&[("ottla.cluster.id", "theirs")], None, |_| {}).contains("ottla.cluster.id"));
        assert!(refusal(&[("node.id", "4")], None, |_| {}).contains("--controller-port"));
        assert!(refusal(&[], None, |cluster| cluster.node_ids = None).contains("--set node.id=N"));
        assert!(refusal(&[], None, |cluster| cluster.is_elsewhere = true).contains("--listen 0.0.0.0"));
        let open = [("listeners", "PLAINTEXT://:9092")];
        assert!(joined(&open, None, |cluster| cluster.is_elsewhere = true).is_ok());
    }
}
