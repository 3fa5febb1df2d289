//! Checkpoint files: a version line, a count line, and one line per entry.

use std::fmt::Write as _;
use std::io;
use std::path::Path;
use std::sync::Arc;

use ottla_collections::OrdMap;
use ottla_protocol::ids::{LeaderEpoch, Offset, PartitionId};

use crate::Disk;
use crate::disk::{read_file, replace_file};

/// The offset at which each log's recovery starts. Everything below it is flushed.
pub(crate) const RECOVERY_POINTS: &str = "recovery-point-offset-checkpoint";
/// The log start offset of each log.
pub(crate) const LOG_STARTS: &str = "log-start-offset-checkpoint";
/// The first dirty offset of each compacted log. An entry also records that the log has been compacted.
pub(crate) const CLEANER_OFFSETS: &str = "cleaner-offset-checkpoint";
/// The high watermark of each log.
pub(crate) const HIGH_WATERMARKS: &str = "replication-offset-checkpoint";
/// The leader epochs of one log.
pub(crate) const LEADER_EPOCHS: &str = "leader-epoch-checkpoint";

/// Size limit for reading a checkpoint file. It is large enough for a million partitions with topic names of the
/// maximum length.
const MAX_BYTES: u64 = 300 << 20;

/// An offset for each partition in a log directory.
pub(crate) type Offsets = OrdMap<(Arc<str>, PartitionId), Offset>;

/// Reads an offset checkpoint. Returns an empty map if the file does not exist.
pub(crate) fn read_offsets(disk: &dyn Disk, path: &Path) -> io::Result<Offsets> {
    let mut entries = Vec::new();

    // Reuse one allocation of the topic name for consecutive entries of the same topic.
    let mut name: Arc<str> = Arc::from("");
    for line in read_file(disk, path, MAX_BYTES)?.map_or(Ok(Vec::new()), |content| decode_lines(&content))? {
        let mut fields = line.rsplitn(3, ' ');
        let (Some(offset), Some(partition), Some(topic)) = (fields.next(), fields.next(), fields.next()) else {
            return Err(malformed(&line));
        };
        let (Ok(offset), Ok(partition)) = (offset.parse(), partition.parse()) else { return Err(malformed(&line)) };

        if *name != *topic {
            name = Arc::from(topic);
        }
        entries.push(((Arc::clone(&name), PartitionId::new(partition)), Offset::new(offset)));
    }

    Ok(entries.into_iter().collect())
}

/// Replaces an offset checkpoint, durably.
pub(crate) fn write_offsets(disk: &dyn Disk, path: &Path, offsets: &Offsets) -> io::Result<()> {
    replace_file(disk, path, encode_offsets(offsets).as_bytes())
}

/// Returns the content of an offset checkpoint.
pub(crate) fn encode_offsets(offsets: &Offsets) -> String {
    let mut text = format!("0\n{}\n", offsets.len());
    for ((topic, partition), offset) in offsets {
        let _ = writeln!(text, "{topic} {partition} {offset}");
    }
    text
}

/// Reads a leader epoch checkpoint. Returns an empty list if the file does not exist.
pub(crate) fn read_epochs(disk: &dyn Disk, path: &Path) -> io::Result<Vec<(LeaderEpoch, Offset)>> {
    read_file(disk, path, MAX_BYTES)?.map_or(Ok(Vec::new()), |content| decode_epochs(&content))
}

/// Decodes the content of a leader epoch checkpoint.
pub(crate) fn decode_epochs(content: &[u8]) -> io::Result<Vec<(LeaderEpoch, Offset)>> {
    let entry = |line: String| {
        let fields = line.split_once(' ').and_then(|(epoch, start)| Some((epoch.parse().ok()?, start.parse().ok()?)));
        fields.map(|(epoch, start)| (LeaderEpoch::new(epoch), Offset::new(start))).ok_or_else(|| malformed(&line))
    };
    decode_lines(content)?.into_iter().map(entry).collect()
}

/// Replaces a leader epoch checkpoint, durably.
pub(crate) fn write_epochs(disk: &dyn Disk, path: &Path, epochs: &[(LeaderEpoch, Offset)]) -> io::Result<()> {
    replace_file(disk, path, encode_epochs(epochs).as_bytes())
}

/// Returns the content of a leader epoch checkpoint.
pub(crate) fn encode_epochs(epochs: &[(LeaderEpoch, Offset)]) -> String {
    let mut text = format!("0\n{}\n", epochs.len());
    for (epoch, start) in epochs {
        let _ = writeln!(text, "{epoch} {start}");
    }
    text
}

fn decode_lines(content: &[u8]) -> io::Result<Vec<String>> {
    let text = str::from_utf8(content).map_err(|_| malformed("invalid UTF-8"))?;
    let mut lines = text.lines();
    if lines.next() != Some("0") {
        return Err(malformed("the version is not 0"));
    }

    let count: usize =
        lines.next().and_then(|line| line.parse().ok()).ok_or_else(|| malformed("the entry count is missing"))?;
    let entries: Vec<String> = lines.map(str::to_owned).collect();
    if entries.len() != count || !text.ends_with('\n') {
        return Err(malformed("the entry count does not match the entries"));
    }

    Ok(entries)
}

fn malformed(message: &str) -> io::Error {
    io::Error::new(io::ErrorKind::InvalidData, format!("malformed checkpoint: {message}"))
}
