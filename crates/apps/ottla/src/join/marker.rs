//! Records that a node's cluster id comes from `--join`.
//!
//! The log directories get the cluster id before the node has fetched the voter set, and the log of a static quorum
//! never has one. Without the marker, a later start without `--join` would create a second cluster with that id.

use std::fs::{self, File};
use std::io::{self, Write as _};
use std::path::{Path, PathBuf};

use anyhow::Context as _;
use ottla_server::config::NodeConfig;
use ottla_server::join::log_dir_owner;

/// Returns whether the node's log directories belong to a cluster that it has joined, or has started to join.
///
/// # Errors
/// The marker or a `meta.properties` is unreadable.
pub(crate) fn is_set(node: &NodeConfig) -> anyhow::Result<bool> {
    let Some(owner) = log_dir_owner(node)? else { return Ok(false) };
    match fs::read_to_string(path(node)) {
        Ok(cluster_id) => Ok(cluster_id.trim() == owner.cluster_id),
        Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(false),
        Err(error) => Err(error).with_context(|| format!("cannot read {}", path(node).display())),
    }
}

/// Durably records that the node joins the cluster `node.cluster_id`. Must precede the node's start.
///
/// # Errors
/// The marker cannot be written.
pub(super) fn set(node: &NodeConfig) -> anyhow::Result<()> {
    let write = || {
        fs::create_dir_all(&node.metadata_log_dir)?;
        let mut file = File::create(path(node))?;
        writeln!(file, "{}", node.cluster_id)?;
        file.sync_all()?;
        File::open(&node.metadata_log_dir)?.sync_all()
    };
    write().with_context(|| format!("cannot write {}", path(node).display()))
}

fn path(node: &NodeConfig) -> PathBuf {
    Path::new(&node.metadata_log_dir).join("ottla.joined")
}
