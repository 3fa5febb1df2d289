//! Followers whose disk is full.

use alloc::vec;

use ottla_protocol::ids::{LeaderEpoch, NodeId, Offset, Timestamp};
use ottla_protocol::messages::fetch_response::PartitionData;
use ottla_protocol::records::{BatchBuilder, NewRecord, Records};
use ottla_storage_api::log::{DiskJob, DiskReport, StorageError, StorageErrorKind};

use super::{Fixture, partition_data};
use crate::metadata::tests::driver::LOG_DIR;

/// Fetches one batch, whose append finds the disk full.
fn fail_append(f: &mut Fixture) {
    let mut batch = BatchBuilder::new();
    batch.push(&NewRecord { timestamp: Timestamp::new(1), key: None, value: None, headers: &[] });
    let records = Some(Records::Memory(batch.base_offset(Offset::new(10)).leader_epoch(LeaderEpoch::new(0)).build()));
    let call = f.call();
    f.cluster.node.holds_appends = true;
    f.respond_to_fetch(&call, PartitionData { records, ..partition_data(10, 0) });
    let error = StorageError { kind: StorageErrorKind::Full, log_dir: Some(LOG_DIR), detail: "full".into() };
    f.report(DiskReport::Appended(f.log, Err(error)));
    f.opened();
}

#[test]
fn follower_with_a_full_disk_leaves_the_isr_at_once() {
    let mut f = Fixture::new(&[2, 1]);
    fail_append(&mut f);
    assert_eq!(f.cluster.state("orders", 0), (Some(2), vec![2], vec![]));
    assert!(f.cluster.partition("orders", 0).is_lost(NodeId::new(1)));
}

/// A withdrawal would let no write succeed, and would remove a complete replica from the ELR.
#[test]
fn follower_with_a_full_disk_stays_in_an_isr_of_the_minimum_size() {
    let mut f = Fixture::new(&[2, 1]);
    assert_eq!(f.cluster.node.alter_topic_config("orders", "min.insync.replicas", Some("2")), 0);
    fail_append(&mut f);
    assert_eq!(f.cluster.state("orders", 0).1, [2, 1]);
}

#[test]
fn withdrawn_follower_deletes_the_records_that_its_leader_has_deleted() {
    for log_start_offset in [7, 25] {
        let mut f = Fixture::new(&[2, 1]);
        fail_append(&mut f);
        f.cluster.node.calls.clear();
        f.cluster.node.advance_with_ticks(5000);
        let call = f.call();
        f.respond_to_list_offsets(&call, log_start_offset);
        assert!(f.has_job(|job| matches!(
            (job, log_start_offset),
            (DiskJob::AdvanceLogStart(_, to, _), 7) | (DiskJob::TruncateFully(_, to), 25) if to.get() == log_start_offset
        )));
    }
}

#[test]
fn in_sync_follower_with_a_full_disk_applies_retention_by_itself_and_at_once() {
    let mut f = Fixture::new(&[2, 1]);
    assert_eq!(f.cluster.node.alter_topic_config("orders", "min.insync.replicas", Some("2")), 0);
    fail_append(&mut f);
    assert_eq!(f.cluster.state("orders", 0).1, [2, 1]);
    assert!(
        f.has_job(|job| matches!(job, DiskJob::ApplyRetention { limits, .. } if limits.log_start_offset.get() == 10))
    );
}
