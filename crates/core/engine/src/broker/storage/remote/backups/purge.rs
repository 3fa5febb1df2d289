//! Holds a purge back until the logs are compacted, and the backup knows of all remote segments that it has to delete.
//!
//! A purge copies each compacted log again, so the values that tombstones delete must have left the log by then.
//!
//! A segment's deletion only *releases* it, and the backup then keeps it for its restore points. A purge that overtook
//! the release would leave the segment in the store for the whole retention of the backup.

use alloc::format;
use alloc::string::String;
use alloc::vec::Vec;

use ottla_protocol::ids::LogId;
use ottla_storage_api::remote::{REMOTE_LOG_METADATA_TOPIC, RemoteSegment, SegmentState};

use super::super::topic::MetadataTopic;
use crate::context::Context;
use crate::metadata::has_backup;
use crate::replica::{Replica, Replicas};

/// Returns the logs to compact for a purge `request`. Followers are included, because they may lead the next copy.
pub(super) fn find_uncompacted(request: i64, replicas: &Replicas) -> Vec<LogId> {
    let backed_up = replicas.iter_after(None).filter(|replica| has_backup(&replica.name.topic));
    backed_up.filter(|replica| replica.needs_compaction_for(request)).map(|replica| replica.log).collect()
}

/// Describes what this broker must wait for before it follows a purge.
pub(super) fn find_obstacle(
    uncompacted: &[LogId],
    topic: &MetadataTopic,
    replicas: &Replicas,
    cx: &Context<'_>,
) -> Option<String> {
    match uncompacted.iter().filter_map(|log| replicas.get(*log)).find(|replica| replica.is_leader()) {
        Some(leader) => Some(describe_compaction(leader)),
        None => describe_segments(topic, replicas, cx),
    }
}

fn describe_compaction(leader: &Replica) -> String {
    let cause = if leader.config.log.min_compaction_lag_ms > 0 {
        ", and the topic's min.compaction.lag.ms delays that"
    } else if leader.last_stable_offset() < leader.high_watermark() {
        ", and an open transaction delays that"
    } else {
        ""
    };
    format!("compaction has yet to apply the tombstones of {}-{}{cause}", leader.name.topic, leader.log.partition)
}

/// Describes the segments that have yet to be released.
fn describe_segments(topic: &MetadataTopic, replicas: &Replicas, cx: &Context<'_>) -> Option<String> {
    if !topic.is_fully_loaded() {
        return Some(format!("broker {} has not read all of {REMOTE_LOG_METADATA_TOPIC}", cx.config.node_id));
    }

    for log in topic.segments.logs() {
        let Some(segments) = topic.segments.get(log) else { continue };
        let Some((first, _)) = segments.iter().next() else { continue };
        let name = &first.topic;
        if segments.is_topic_deleted(log, cx.image) {
            return Some(format!("the tiered segments of the deleted topic {name} are being deleted"));
        }

        let Some(leader) = replicas.get(log).filter(|replica| replica.is_leader()) else { continue };
        let start = leader.log_start_offset();
        let mut with_deleted_records = segments.iter().take_while(|(segment, _)| segment.offsets.start < start);
        if with_deleted_records.any(|(segment, state)| is_about_to_change(segment, *state, leader)) {
            let partition = log.partition;
            return Some(format!("the tiered segments of {name}-{partition} before offset {start} are being deleted"));
        }
    }

    None
}

/// Returns whether a segment that starts below the log start offset is going to be deleted or completed. Any other one
/// stays as it is, and the purge reports it.
fn is_about_to_change(segment: &RemoteSegment, state: SegmentState, leader: &Replica) -> bool {
    let is_obsolete = segment.offsets.end <= leader.log_start_offset();
    match state {
        SegmentState::CopyStarted => is_obsolete || leader.uploads_segments(),
        SegmentState::CopyFinished => is_obsolete,
        SegmentState::DeleteStarted | SegmentState::DeleteFinished => true,
    }
}
