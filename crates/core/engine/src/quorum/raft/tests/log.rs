//! Tests for the end offset and last epoch of the metadata log.

use ottla_protocol::ids::{Offset, Timestamp};
use ottla_protocol::messages::TopicRecord;

use crate::config::NodeConfig;
use crate::interface::effect::Effects;
use crate::primitives::snapshot_id::SnapshotId;
use crate::quorum::raft::LogEnd;
use crate::quorum::raft::batches::{VersionedRecord, encode_records};
use crate::quorum::raft::log::MetadataLog;

/// A fetch carries the follower's log end offset and last epoch, and the leader checks both. With a wrong epoch, the
/// leader would report a divergence on every fetch.
#[test]
fn log_truncated_to_its_snapshot_ends_with_the_snapshot_epoch() {
    let mut log = MetadataLog::new(NodeConfig::default().metadata_log, None);
    let mut effects = Effects::new();
    let snapshot = SnapshotId { end_offset: Offset::new(65), epoch: 1 };
    log.reset_to_snapshot(snapshot, &mut effects);
    let now = Timestamp::new(1_700_000_000_000);
    let batch = encode_records(&[VersionedRecord::of(TopicRecord::default().into())], now).unwrap();
    log.append(batch, 2, now, &mut effects);
    assert_eq!(log.end(), LogEnd { epoch: 2, offset: Offset::new(66) });
    log.truncate(snapshot.end_offset, &mut effects);
    assert_eq!(log.end(), LogEnd { epoch: 1, offset: snapshot.end_offset });
}

/// A flush runs outside the log's job queue, so its report can arrive after a truncation and later appends.
#[test]
fn a_late_flush_report_does_not_cover_records_appended_after_a_truncation() {
    let mut log = MetadataLog::new(NodeConfig::default().metadata_log, None);
    let mut effects = Effects::new();
    let now = Timestamp::new(1_700_000_000_000);
    let batch = || encode_records(&[VersionedRecord::of(TopicRecord::default().into())], now).unwrap();
    (0..2).for_each(|_| _ = log.append(batch(), 1, now, &mut effects));
    log.flush(&mut effects);
    log.truncate(Offset::new(1), &mut effects);
    log.append(batch(), 2, now, &mut effects);
    log.on_flushed(Offset::new(2));
    assert_eq!(log.flushed_offset(), Offset::new(1));
}
