//! `cordoned.log.dirs`: the log directories that get no new replicas (KIP-1066).

use alloc::format;
use alloc::string::String;

/// The name of the property.
pub(crate) const CORDONED_LOG_DIRS: &str = super::broker::CORDONED_LOG_DIRS.name;
const ALL: &str = "*";

/// Returns the entries of a value of the property.
pub(crate) fn entries(value: &str) -> impl Iterator<Item = &str> {
    value.split(',').map(str::trim).filter(|entry| !entry.is_empty())
}

/// Returns whether `value` cordons the log directory at `path`.
pub(crate) fn includes(value: &str, path: &str) -> bool {
    entries(value).any(|entry| entry == ALL || entry.trim_end_matches('/') == path.trim_end_matches('/'))
}

/// Checks a value against a broker's `log.dirs`.
///
/// # Errors
/// Returns a message if an entry matches no log directory.
pub(crate) fn check(value: &str, log_dirs: &[String]) -> Result<(), String> {
    match entries(value).find(|entry| !log_dirs.iter().any(|path| includes(entry, path))) {
        Some(entry) => Err(format!("{entry} is not in log.dirs; use {ALL} or some of {}", log_dirs.join(","))),
        None => Ok(()),
    }
}
