//! `.kafka_cleanshutdown`: marks a log directory as cleanly shut down (KIP-966).

use std::io;
use std::path::Path;

use crate::Disk;
use crate::disk::{read_file, replace_file};
use crate::error::into_fatal;

const NAME: &str = ".kafka_cleanshutdown";

/// Returns `None` if there is no marker, and `Some(None)` if the marker has no valid broker epoch.
pub(crate) fn read(disk: &dyn Disk, log_dir: &Path) -> io::Result<Option<Option<i64>>> {
    Ok(read_file(disk, &log_dir.join(NAME), 4096)?.map(|content| parse_epoch(&String::from_utf8_lossy(&content))))
}

/// Like [`read`], but also removes the marker durably.
pub(crate) fn take(disk: &dyn Disk, log_dir: &Path) -> io::Result<Option<Option<i64>>> {
    let Some(epoch) = read(disk, log_dir)? else { return Ok(None) };
    disk.remove_file(&log_dir.join(NAME))?;
    disk.sync_dir(log_dir).map_err(into_fatal)?;
    Ok(Some(epoch))
}

/// Returns whether the log directory has the marker.
pub(crate) fn exists(disk: &dyn Disk, log_dir: &Path) -> io::Result<bool> {
    match disk.file_len(&log_dir.join(NAME)) {
        Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(false),
        other => other.map(|_| true),
    }
}

/// Writes the marker, durably.
pub(crate) fn write(disk: &dyn Disk, log_dir: &Path, broker_epoch: i64) -> io::Result<()> {
    let text = format!("{{\"version\":0,\"brokerEpoch\":{broker_epoch}}}");
    replace_file(disk, &log_dir.join(NAME), text.as_bytes())
}

/// Parses the `brokerEpoch` field. The file has only two numeric fields and no nesting, so a JSON parser is not needed.
fn parse_epoch(text: &str) -> Option<i64> {
    let (_, rest) = text.split_once("\"brokerEpoch\"")?;
    let number = rest.trim_start().strip_prefix(':')?.trim_start();
    let end = number.find(|c: char| c != '-' && !c.is_ascii_digit()).unwrap_or(number.len());
    number.get(..end)?.parse().ok().filter(|epoch| *epoch >= 0)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn parses_marker_written_by_kafka() {
        assert_eq!(parse_epoch("{\"version\":0,\"brokerEpoch\":17}"), Some(17));
        assert_eq!(parse_epoch("{ \"brokerEpoch\" : 17 , \"version\" : 0 }"), Some(17));
        assert_eq!(parse_epoch("{\"version\":0,\"brokerEpoch\":-1}"), None);
        assert_eq!(parse_epoch(""), None);
    }
}
