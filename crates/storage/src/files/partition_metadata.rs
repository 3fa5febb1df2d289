//! `partition.metadata`: stores the topic id of a partition directory (KIP-516).

use std::io::{self, IoSlice};
use std::path::Path;

use ottla_protocol::ids::{TopicId, Uuid};

use crate::disk::read_file;
use crate::{Disk, FileMode};

/// The file name.
pub(crate) const NAME: &str = "partition.metadata";

/// Reads the topic id. Returns `None` if the file is missing or malformed, which can happen if power is lost soon after
/// the file is created.
pub(crate) fn read(disk: &dyn Disk, dir: &Path) -> io::Result<Option<TopicId>> {
    let content = match read_file(disk, &dir.join(NAME), 4096) {
        Ok(content) => content.unwrap_or_default(),
        Err(error) if error.kind() == io::ErrorKind::InvalidData => return Ok(None),
        Err(error) => return Err(error),
    };
    let text = String::from_utf8(content).unwrap_or_default();
    let field = |key: &str| text.lines().find_map(|line| line.strip_prefix(key)?.strip_prefix(": "));
    Ok(if field("version") == Some("0") { field("topic_id").and_then(Uuid::parse) } else { None })
}

/// Writes the file. It becomes durable with the first flush of the log.
pub(crate) fn write(disk: &dyn Disk, dir: &Path, id: TopicId) -> io::Result<()> {
    let text = format!("version: 0\ntopic_id: {id}");
    disk.open(&dir.join(NAME), FileMode::CreateEmpty)?.write_at(0, &[IoSlice::new(text.as_bytes())])
}
