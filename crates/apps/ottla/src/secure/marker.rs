//! A marker file for secured data directories. It keeps a forgotten `--secure` flag from exposing the data.
//!
//! The security directory cannot serve this purpose, because `--secure-dir` may be anywhere.

use std::path::{Path, PathBuf};

use anyhow::{Context as _, bail};
use ottla_server::config::NodeConfig;

use super::files;

const NAME: &str = "ottla.secure";
const TEXT: &str = "While this file exists, ottla start requires --secure for this data directory.\n";

/// Fails if the node's data was secured. Called when the node starts without `--secure`.
pub(crate) fn check_absent(node: &NodeConfig) -> anyhow::Result<()> {
    let Some(marker) = find(node) else { return Ok(()) };
    bail!(
        "the data directory was secured with --secure; add that flag. To use your own security settings or none \
         instead, delete {}",
        marker.display()
    )
}

/// Returns the path of the marker, if any of the node's directories has one.
pub(super) fn find(node: &NodeConfig) -> Option<PathBuf> {
    let metadata_dir = Path::new(&node.metadata_log_dir);
    // With --nodes, the marker is next to the nodes' directories.
    let member_id = metadata_dir.file_name().and_then(|name| name.to_str()?.strip_prefix("node")?.parse::<u8>().ok());
    let cluster_dir = member_id.and_then(|_| metadata_dir.parent());
    let dirs = node.log_dirs.iter().map(Path::new).chain([metadata_dir]).chain(cluster_dir);
    dirs.map(|dir| dir.join(NAME)).find(|path| path.exists())
}

/// Writes the marker to the metadata directory, because a node can start even if its other directories are missing.
pub(super) fn write(node: &NodeConfig) -> anyhow::Result<()> {
    let dir = Path::new(&node.metadata_log_dir);
    std::fs::create_dir_all(dir).with_context(|| format!("cannot create {}", dir.display()))?;
    files::write(dir, NAME, TEXT)
}
