//! A first node that returns with an empty disk, and is called by its cluster (ADR 0045).
//!
//! Its command has no `--join`, so it starts like a new node. If the cluster calls before the node has founded one of
//! its own, the node rejoins. If it calls later, the node stops, and stays stopped, because it may have records.

use std::fs;
use std::io::ErrorKind;
use std::path::{Path, PathBuf};
use std::time::Duration;

use anyhow::{Context as _, anyhow, bail};
use ottla_config::broker;
use ottla_server::config::{Listener, NodeConfig, Origin, Sources, host_with_port};
use ottla_server::join::Claim;
use tokio::io::AsyncReadExt as _;
use tokio::net::TcpListener;
use tokio::time::timeout;

use super::{defaults, marker, remove_provisional_id};

const ORIGIN: Origin = Origin::Flag("the cluster that has called this node");
/// How long a node without credentials listens for other nodes, as the engine does for one that has them.
const LISTEN_TIME: Duration = Duration::from_millis(200);
/// The first byte of a TLS handshake (RFC 8446, 5.1).
const TLS_HANDSHAKE: u8 = 22;

/// Returns the controller listener, if other nodes can know its address from an earlier run.
pub(crate) fn known_listener(node: &NodeConfig) -> Option<&Listener> {
    node.listeners.iter().find(|listener| listener.is_controller && listener.port != 0)
}

/// Returns the configuration with which a node that has founded nothing becomes a member of the claiming cluster.
///
/// # Errors
/// The log directories cannot be changed.
pub(crate) fn rejoin(mut sources: Sources, node: &NodeConfig, claim: &Claim) -> anyhow::Result<NodeConfig> {
    tracing::warn!(
        cluster_id = claim.cluster_id,
        leader = %claim.leader,
        "The data directory is empty, but this node is a member of a running cluster; rejoining it"
    );
    remove_provisional_id(&super::all_log_dirs(node)).context("cannot remove the unused cluster id")?;

    sources.take(broker::CONTROLLER_QUORUM_VOTERS.name);
    sources.put(broker::CONTROLLER_QUORUM_BOOTSTRAP_SERVERS.name, claim.leader.to_string(), ORIGIN);
    sources.put(broker::OTTLA_CLUSTER_ID.name, claim.cluster_id.as_str(), ORIGIN);
    let mut node = defaults::apply(sources, node)?;
    marker::set(&node)?;
    super::resume_membership(&mut node);
    Ok(node)
}

/// Keeps a node that has served clients from starting again at its address. Returns the error to exit with.
pub(crate) fn bar(node: &NodeConfig, claim: &Claim) -> anyhow::Error {
    let port = known_listener(node).map_or(0, |listener| listener.port);
    let write = || {
        fs::write(path(node), format!("{port} {}\n", claim.cluster_id))?;
        fs::File::open(path(node))?.sync_all()?;
        fs::File::open(&node.metadata_log_dir)?.sync_all()
    };

    if let Err(error) = write() {
        tracing::error!(%error, path = %path(node).display(), "Cannot keep this node from starting again");
    }
    second_cluster(node, &claim.cluster_id)
}

/// Fails if [`bar`] has stopped a node with this data directory at the same port.
///
/// # Errors
/// The node is barred, or the file is unreadable.
pub(crate) fn check_not_barred(node: &NodeConfig) -> anyhow::Result<()> {
    let Some(listener) = known_listener(node) else { return Ok(()) };
    let text = match fs::read_to_string(path(node)) {
        Err(error) if matches!(error.kind(), ErrorKind::NotFound | ErrorKind::NotADirectory) => return Ok(()),
        result => result.with_context(|| format!("cannot read {}", path(node).display()))?,
    };

    match text.trim().split_once(' ') {
        Some((port, cluster_id)) if port == listener.port.to_string() => Err(second_cluster(node, cluster_id)),
        Some(_) | None => Ok(()),
    }
}

/// Fails if other nodes try to reach a secured node that has no credentials. With new ones, it could not understand
/// their calls.
///
/// # Errors
/// A TLS client has connected to the controller's port.
pub(crate) async fn check_not_called(node: &NodeConfig) -> anyhow::Result<()> {
    let Some(listener) = known_listener(node) else { return Ok(()) };
    let host = if listener.host.is_empty() { "0.0.0.0" } else { &listener.host };
    // The start of the node reports a port that cannot be used.
    let Ok(socket) = TcpListener::bind(host_with_port(host, listener.port)).await else { return Ok(()) };

    let first_caller = async {
        loop {
            if let Ok((mut connection, peer)) = socket.accept().await
                && connection.read_u8().await.is_ok_and(|byte| byte == TLS_HANDSHAKE)
            {
                return peer.ip();
            }
        }
    };

    let Ok(caller) = timeout(LISTEN_TIME, first_caller).await else { return Ok(()) };
    let address = host_with_port(&caller.to_string(), node.listeners[0].port);
    bail!(
        "this node has no data and no credentials, but a node at {caller} calls it at its controller port, so it does \
         not create a cluster. If its disk is only missing, mount it. If the disk is lost, copy security/join.bundle \
         from the data directory of that node, and add: --join {address} --join-bundle join.bundle --set node.id={}",
        node.node_id
    )
}

fn second_cluster(node: &NodeConfig, cluster_id: &str) -> anyhow::Error {
    let dir = &node.metadata_log_dir;
    anyhow!(
        "this node is a member of the running cluster {cluster_id}, but {dir} holds a second cluster, which it created \
         after it had lost its disk. It serves no clients. To rejoin, move {dir} away and start the node again. To \
         read what clients have written to the second cluster, start the moved directory with --data DIR --port 0 \
         --http-port 0. If cluster {cluster_id} has nothing to do with this node, stop that cluster, and delete {}",
        path(node).display()
    )
}

fn path(node: &NodeConfig) -> PathBuf {
    Path::new(&node.metadata_log_dir).join("ottla.claimed")
}
