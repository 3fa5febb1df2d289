//! The records with which `kafka-storage format` of Apache Kafka 4.3 or earlier starts a new cluster (KIP-778).

use alloc::format;
use alloc::string::{String, ToString as _};
use alloc::vec::Vec;

use ottla_protocol::messages::MetadataRecord;

use super::releases;
use crate::metadata::{Image, METADATA};
use crate::quorum::raft::batches::Content;
use crate::quorum::raft::snapshot_file;

/// Decodes `bootstrap.checkpoint`. The records can be replayed on an empty image.
///
/// # Errors
///
/// Returns a message for the operator if the file is damaged, or if Ottla does not support its `metadata.version`.
pub(super) fn read(bytes: &[u8]) -> Result<Vec<MetadataRecord>, String> {
    let unusable = |reason: String| {
        format!(
            "bootstrap.checkpoint in the metadata log directory {reason}. Format the directory again, or delete the \
             file to start the cluster with Ottla's defaults"
        )
    };

    let damaged = |reason: String| unusable(format!("is damaged: {reason}"));
    let mut image = Image::default();
    let mut records = Vec::new();
    for entry in snapshot_file::read(bytes).map_err(damaged)? {
        if let Content::Record(record) = entry.content {
            image.replay(&record).map_err(|error| damaged(error.to_string()))?;
            records.push(record);
        }
    }

    let level = image.feature_level(METADATA.name);
    if releases::check(level).is_err() {
        return Err(unusable(format!("has the unsupported metadata.version {}", releases::name(level))));
    }

    Ok(records)
}
