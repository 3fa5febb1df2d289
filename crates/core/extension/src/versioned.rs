//! A JSON object with a `version`, so that a release rejects what a later one has written.

use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};

/// Serializes as `content`, with one more field.
#[derive(Debug, Serialize)]
pub struct Versioned<'a, T> {
    /// The version of the format.
    pub version: u32,
    /// A value that serializes as an object.
    #[serde(flatten)]
    pub content: &'a T,
}

/// Why an object cannot be read.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Unreadable {
    /// It has this version, which this release does not know.
    UnknownVersion(u32),
    /// It does not have the form of its version.
    Damaged,
}

#[derive(Deserialize)]
struct Header {
    version: Option<u32>,
}

/// Reads an object of a version from 1 to `latest`, all of which `T` must accept. An object without that field has version 1.
///
/// # Errors
/// See [`Unreadable`].
pub fn decode<T: DeserializeOwned>(json: &[u8], latest: u32) -> Result<T, Unreadable> {
    let header: Header = serde_json::from_slice(json).map_err(|_| Unreadable::Damaged)?;
    let version = header.version.unwrap_or(1);
    if !(1..=latest).contains(&version) {
        return Err(Unreadable::UnknownVersion(version));
    }

    serde_json::from_slice(json).map_err(|_| Unreadable::Damaged)
}
