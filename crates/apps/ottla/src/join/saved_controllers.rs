//! The controller addresses that a node last discovered through `--join`.
//!
//! These addresses let the node restart while its `--join` nodes are down. The metadata log is not enough, because it
//! lists the voters only if the quorum is dynamic (KIP-853). The file is a cache: without it a broker waits for a
//! `--join` node.

use std::fs;
use std::path::{Path, PathBuf};

use ottla_server::config::NodeConfig;

/// The second line of the file, if the node was a controller.
const CONTROLLER_LINE: &str = "controller\n";

/// What the node's previous run has saved.
pub(super) struct Saved {
    /// The value of `controller.quorum.bootstrap.servers`.
    pub(super) servers: String,
    pub(super) is_controller: bool,
}

/// Returns `None` if the file is missing or incomplete.
pub(super) fn read(node: &NodeConfig) -> Option<Saved> {
    let text = fs::read_to_string(path(node)).ok()?;
    let (servers, role) = text.split_once('\n')?;
    Some(Saved { servers: servers.to_owned(), is_controller: !role.is_empty() })
}

/// Saves a node's `controller.quorum.bootstrap.servers` and its role. Its log directories must already exist and be
/// locked.
pub(crate) fn write(node: &NodeConfig) {
    let path = path(node);
    let servers = node.quorum.bootstrap.iter().map(ToString::to_string).collect::<Vec<_>>().join(",");
    let text = format!("{servers}\n{}", if node.is_controller { CONTROLLER_LINE } else { "" });
    let result = if fs::read_to_string(&path).is_ok_and(|saved| saved == text) {
        Ok(())
    } else {
        fs::write(&path, text).and_then(|()| fs::File::open(&path)?.sync_all())
    };

    if let Err(error) = result {
        let path = path.display();
        tracing::warn!(%error, %path, "Cannot save the controller addresses; a restart may wait for a --join node");
    }
}

fn path(node: &NodeConfig) -> PathBuf {
    Path::new(&node.metadata_log_dir).join("ottla.controllers")
}
