//! The controller addresses that a broker last discovered through `--join`.
//!
//! These addresses let the broker restart while its `--join` nodes are down. The metadata log is not enough, because it
//! lists the voters only if the quorum is dynamic (KIP-853). The file is a cache: without it the broker waits for a
//! `--join` node.

use std::path::{Path, PathBuf};
use std::{fs, io};

use ottla_server::config::NodeConfig;

/// Returns the saved value of `controller.quorum.bootstrap.servers`, or `None` if the file is missing or incomplete.
pub(super) fn read(node: &NodeConfig) -> Option<String> {
    let text = fs::read_to_string(path(node)).ok()?;
    text.strip_suffix('\n').map(str::to_owned)
}

/// Saves a broker's `controller.quorum.bootstrap.servers`. Its log directories must already exist and be locked.
///
/// A controller removes the file instead. This guards against accidentally restarting the node without its controller
/// role. Without the file, the node must contact a `--join` node. The join then fails, because the node's id belongs to
/// a controller.
pub(crate) fn write(node: &NodeConfig) {
    let path = path(node);
    let servers = node.quorum.bootstrap.iter().map(ToString::to_string).collect::<Vec<_>>().join(",");
    let result = if node.is_controller {
        fs::remove_file(&path)
            .or_else(|error| if error.kind() == io::ErrorKind::NotFound { Ok(()) } else { Err(error) })
    } else if read(node).as_ref() == Some(&servers) {
        Ok(())
    } else {
        fs::write(&path, servers + "\n").and_then(|()| fs::File::open(&path)?.sync_all())
    };

    if let Err(error) = result {
        let path = path.display();
        tracing::warn!(%error, %path, "Cannot save the controller addresses; a restart may wait for a --join node");
    }
}

fn path(node: &NodeConfig) -> PathBuf {
    Path::new(&node.metadata_log_dir).join("ottla.controllers")
}
