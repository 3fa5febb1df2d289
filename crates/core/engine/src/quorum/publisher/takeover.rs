//! Checks the metadata that Apache Kafka has left on a node, before Ottla changes any file.

use alloc::format;
use alloc::string::String;
use alloc::vec::Vec;

use ottla_storage_api::log::StoredMetadata;

use super::{Publisher, releases};
use crate::config::NodeConfig;
use crate::metadata::image::METADATA_VERSION;
use crate::metadata::{MetadataCause, topic_config};
use crate::primitives::snapshot_id::SnapshotId;
use crate::quorum::raft::batches::decode;
use crate::quorum::raft::snapshot_file;

/// The maximum number of topics that an error names.
const MAX_NAMED_TOPICS: usize = 10;

/// Checks that Ottla can take over the node whose log directories contain `stored`.
///
/// # Errors
///
/// Returns instructions for the operator if the `metadata.version` is not supported, or if the node has a replica of a
/// tiered topic but no store.
pub fn check_takeover(config: &NodeConfig, stored: &StoredMetadata) -> Result<(), String> {
    let mut publisher = Publisher::new(config.node_id);
    // Unreadable metadata is left to the normal startup, which reports or repairs it.
    let _ = replay(&mut publisher, stored);
    let image = publisher.image();
    if let level @ 1.. = image.feature_level(METADATA_VERSION) {
        releases::check(level)?;
    }

    let hosted = image
        .topics
        .iter()
        .filter(|topic| topic.partitions.iter().any(|partition| partition.replicas.contains(&config.node_id)));

    let tiered = hosted.filter(|topic| topic_config(image, config, topic).log.tiering.is_some());
    let names: Vec<&str> = tiered.map(|topic| &*topic.name).take(MAX_NAMED_TOPICS).collect();
    if names.is_empty() || config.remote_storage.is_enabled() {
        return Ok(());
    }

    Err(format!(
        "this broker has replicas of topics with tiered storage, but no store: {}. Keep the rsm.config.* properties of \
         Aiven's plugin, or set ottla.remote.storage.url",
        names.join(", ")
    ))
}

/// Returns `None` at the first record that cannot be read or applied.
fn replay(publisher: &mut Publisher, stored: &StoredMetadata) -> Option<()> {
    if let Some((end_offset, epoch, bytes)) = &stored.snapshot {
        let id = SnapshotId { end_offset: *end_offset, epoch: *epoch };
        publisher.load_snapshot(id, snapshot_file::read(bytes).ok()?).ok()?;
    }

    for bytes in &stored.batches {
        for mut batch in decode(bytes).ok()? {
            batch.entries.retain(|entry| entry.offset >= publisher.image().end_offset);
            publisher.apply(batch, &MetadataCause::Node).ok()?;
        }
    }

    Some(())
}
