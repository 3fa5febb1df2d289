//! `meta.properties`: identifies the node and cluster that own a log directory (KIP-631, KIP-858).

use std::io;
use std::path::Path;

use ottla_protocol::ids::{NodeId, Uuid};
use ottla_protocol::properties;

use crate::Disk;
use crate::disk::{read_file, replace_file};

/// The file name.
pub(crate) const NAME: &str = "meta.properties";

/// The content of `meta.properties`.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct MetaProperties {
    /// `node.id`.
    pub(crate) node_id: NodeId,
    /// `cluster.id`.
    pub(crate) cluster_id: String,
    /// `directory.id`. Directories formatted before Kafka 3.7 have none.
    pub(crate) directory_id: Option<Uuid>,
}

/// Reads the file. Returns `None` if the log directory has not been formatted.
pub(crate) fn read(disk: &dyn Disk, log_dir: &Path) -> io::Result<Option<MetaProperties>> {
    let Some(content) = read_file(disk, &log_dir.join(NAME), 64 << 10)? else { return Ok(None) };
    let malformed = |message: &str| io::Error::new(io::ErrorKind::InvalidData, format!("{NAME} {message}"));
    let entries = properties::parse(content).map_err(|error| malformed(&error.to_string()))?;
    let field = |key: &str| entries.iter().rfind(|entry| entry.key == key).map(|entry| entry.value.trim().to_owned());

    if entries.is_empty() {
        return Err(malformed("is empty"));
    }
    if field("version").as_deref() != Some("1") {
        return Err(malformed("is not version 1; log directories of ZooKeeper clusters are not supported"));
    }

    let node_id = field("node.id").and_then(|id| id.parse().ok()).ok_or_else(|| malformed("has no node.id"))?;
    let cluster_id = field("cluster.id").ok_or_else(|| malformed("has no cluster.id"))?;
    let directory_id = match field("directory.id") {
        None => None,
        Some(id) => Some(Uuid::parse(&id).ok_or_else(|| malformed("has an invalid directory.id"))?),
    };
    Ok(Some(MetaProperties { node_id: NodeId::new(node_id), cluster_id, directory_id }))
}

/// Writes the file, durably.
pub(crate) fn write(disk: &dyn Disk, log_dir: &Path, properties: &MetaProperties) -> io::Result<()> {
    let MetaProperties { node_id, cluster_id, directory_id } = properties;
    let mut text = format!("#\nversion=1\ncluster.id={cluster_id}\nnode.id={node_id}\n");
    if let Some(id) = directory_id {
        text.push_str(&format!("directory.id={id}\n"));
    }
    replace_file(disk, &log_dir.join(NAME), text.as_bytes())
}
