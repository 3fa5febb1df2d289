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

/// Returns whether the file differs in exactly one byte from that of the topic `id`. Topic ids are random, so the file
/// is then damaged rather than another topic's.
pub(crate) fn is_damaged_copy(disk: &dyn Disk, dir: &Path, id: TopicId) -> bool {
    // Only ids that a tool or a test has numbered have this few bits set.
    let is_random = id.as_u128().count_ones() > 20;
    let expected = encode(id);
    let found = read_file(disk, &dir.join(NAME), 4096).ok().flatten().unwrap_or_default();
    is_random && found.len() == expected.len() && expected.bytes().zip(found).filter(|(a, b)| a != b).count() == 1
}

pub(crate) fn encode(id: TopicId) -> String {
    format!("version: 0\ntopic_id: {id}")
}

/// Writes the file. It becomes durable with the first flush of the log.
pub(crate) fn write(disk: &dyn Disk, dir: &Path, id: TopicId) -> io::Result<()> {
    disk.open(&dir.join(NAME), FileMode::CreateEmpty)?.write_at(0, &[IoSlice::new(encode(id).as_bytes())])
}
