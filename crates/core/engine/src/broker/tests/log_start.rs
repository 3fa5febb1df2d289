//! Tests that records below the log start offset stay deleted on every replica that may become leader.

use alloc::vec;

use ottla_protocol::ErrorCode;
use ottla_protocol::ids::{LeaderEpoch, NodeId, Offset, Timestamp};
use ottla_protocol::messages::fetch_request::{FetchPartition, FetchTopic};
use ottla_protocol::messages::fetch_response::PartitionData;
use ottla_protocol::messages::{FetchRequest, FetchResponse, RequestBody};
use ottla_protocol::records::{BatchBuilder, NewRecord, Records};
use ottla_storage_api::log::{DiskJob, DiskReport, LogState, StorageError, StorageErrorKind};

use super::{Fixture, fetch_as, partition_data};
use crate::controller::tests::alter_partition::{proposal, propose};
use crate::interface::peer::Call;
use crate::metadata::tests::driver::Disk;

impl Fixture {
    /// Reports that the storage has emptied the log and restarted it at `offset`.
    fn reset_to(&mut self, offset: i64) {
        let at = Offset::new(offset);
        let state = LogState {
            log_start_offset: at,
            local_log_start_offset: at,
            log_end_offset: at,
            high_watermark: at,
            ..Disk::default().state()
        };
        self.report(DiskReport::Opened(self.log, Ok(state.into())));
    }

    fn has_advanced_start_to(&mut self, offset: i64) -> bool {
        self.has_job(|job| matches!(job, DiskJob::AdvanceLogStart(_, to, _) if to.get() == offset))
    }

    /// Sends an incremental fetch response without any changes.
    fn respond_without_changes(&mut self) {
        let call = self.call();
        self.respond(&call, FetchResponse { session_id: 7, ..Default::default() });
    }
}

#[test]
fn a_log_start_offset_inside_the_first_fetched_batch_is_restored() {
    let mut f = Fixture::new(&[2, 1]);
    let call = f.call();
    f.respond_to_fetch(
        &call,
        PartitionData { error_code: ErrorCode::OffsetOutOfRange.code(), ..partition_data(-1, -1) },
    );
    for offset in [30, 25] {
        let call = f.call();
        f.respond_to_list_offsets(&call, offset);
    }
    f.reset_to(25);
    let mut batch = BatchBuilder::new().base_offset(Offset::new(20)).leader_epoch(LeaderEpoch::new(0));
    for _ in 0..10 {
        batch.push(&NewRecord { timestamp: Timestamp::new(1), key: None, value: None, headers: &[] });
    }
    let call = f.call();
    f.cluster.node.holds_appends = true;
    f.respond_to_fetch(
        &call,
        PartitionData { records: Some(Records::Memory(batch.build())), ..partition_data(30, 25) },
    );
    f.reset_to(20);
    f.cluster.node.release_appends();
    assert!(f.has_advanced_start_to(25), "the leader does not send the offset again");
}

#[test]
fn a_log_start_offset_that_could_not_be_saved_is_retried() {
    let mut f = Fixture::new(&[2, 1]);
    let call = f.call();
    f.respond_to_fetch(&call, partition_data(10, 5));
    assert!(f.has_advanced_start_to(5));
    let error = StorageError { kind: StorageErrorKind::Full, log_dir: None, detail: "the disk is full".into() };
    f.report(DiskReport::LogStartAdvanced(f.log, Err(error)));
    assert!(!f.has_advanced_start_to(5), "the save must not be retried in a busy loop");
    f.respond_without_changes();
    assert!(f.has_advanced_start_to(5));
}

/// The leader no longer knows the epochs below its log start offset, so it cannot tell whether the follower's log has
/// diverged.
#[test]
fn records_that_the_leader_cannot_verify_are_never_committed() {
    let mut f = Fixture::new(&[2, 1]);
    f.respond_without_changes();
    let call = f.call();
    f.respond_to_fetch(&call, partition_data(15, 10));
    let jobs = core::mem::take(&mut f.cluster.node.jobs);
    assert!(!jobs.iter().any(|job| matches!(job, DiskJob::UpdateHighWatermark(_, to) if to.get() == 10)), "{jobs:?}");
    assert!(jobs.iter().any(|job| matches!(job, DiskJob::TruncateFully(_, at) if at.get() == 10)), "{jobs:?}");
    f.reset_to(10);
    let call = expect_rejoin(&mut f);
    f.respond_to_fetch(&call, partition_data(15, 10));
    assert!(!f.has_job(|job| matches!(job, DiskJob::TruncateFully(..))), "the log is reset only once");
}

#[test]
fn a_discarded_response_is_requested_again() {
    let mut f = Fixture::new(&[2, 1, 3]);
    f.respond_without_changes();
    let call = f.call();
    // Removing a replica bumps the leader epoch.
    assert_eq!(f.cluster.reassign("orders", Some(vec![2, 1])), 0);
    f.respond_to_fetch(&call, partition_data(10, 5));
    expect_rejoin(&mut f);
}

/// Checks that the partition leaves and rejoins the fetch session, which makes the leader report its offsets again.
/// Returns the request that adds the partition back.
fn expect_rejoin(f: &mut Fixture) -> Call {
    let topic_counts = |call: &Call| {
        let RequestBody::Fetch(request) = &call.body else { panic!("not a fetch") };
        (request.forgotten_topics_data.len(), request.topics.len())
    };
    let leaving = f.call();
    assert_eq!(topic_counts(&leaving), (1, 0));
    f.respond(&leaving, FetchResponse::default());
    let returning = f.call();
    assert_eq!(topic_counts(&returning), (0, 1));
    returning
}

#[test]
fn a_follower_that_still_holds_deleted_records_does_not_join_the_isr() {
    let mut f = Fixture::new(&[1, 2]);
    fetch_as(&mut f.cluster, 2, f.log.topic_id, 10);
    f.fence(2);
    f.delete_up_to(5);
    f.report(DiskReport::LogStartAdvanced(f.log, Ok(Offset::new(5))));
    f.cluster.send_heartbeat(2);
    fetch_as(&mut f.cluster, 2, f.log.topic_id, 10);
    assert_eq!(f.cluster.state("orders", 0).1, [1]);
    super::fetch_with_log_start(&mut f.cluster, 2, f.log.topic_id, 5..10);
    assert_eq!(f.cluster.state("orders", 0).1, [1, 2]);
}

#[test]
fn a_retried_deletion_also_waits_for_the_followers() {
    let mut f = Fixture::new(&[1, 2]);
    fetch_as(&mut f.cluster, 2, f.log.topic_id, 10);
    f.delete_up_to(5);
    f.report(DiskReport::LogStartAdvanced(f.log, Ok(Offset::new(5))));
    let retry = f.delete_up_to(5);
    assert_eq!(f.low_watermark(retry), None);
    super::fetch_with_log_start(&mut f.cluster, 2, f.log.topic_id, 5..10);
    assert_eq!(f.low_watermark(retry), Some(5));
}

#[test]
fn follower_that_is_rebuilding_a_corrupt_log_does_not_serve_consumers() {
    let mut f = Fixture::new(&[2, 1]);
    let topic_id = f.log.topic_id;
    let consume = |f: &mut Fixture| {
        let topics = vec![FetchTopic { topic_id, partitions: vec![FetchPartition::default()], ..Default::default() }];
        f.cluster.node.call(17, FetchRequest { topics, ..Default::default() }).responses[0].partitions[0].error_code
    };
    assert_eq!(consume(&mut f), 0);

    let error = StorageError { kind: StorageErrorKind::Corrupt, log_dir: None, detail: "bad CRC".into() };
    f.report(DiskReport::Appended(f.log, Err(error)));
    f.opened();
    let report = f.cluster.node.node.replication();
    assert_eq!((report.withdrawn, report.offline), (1, 0), "the replacement log is online and catching up");
    assert_eq!(consume(&mut f), ErrorCode::NotLeaderOrFollower.code());

    // DeleteRecords has not waited for this replica, so it may have deleted records until it is in sync.
    for _ in 0..2 {
        let call = f.call();
        f.respond_to_fetch(&call, partition_data(0, 0));
    }
    assert!(!f.cluster.partition("orders", 0).is_lost(NodeId::new(1)));
    assert_eq!(f.cluster.state("orders", 0).1, [2]);
    assert_eq!(consume(&mut f), ErrorCode::NotLeaderOrFollower.code());
}

#[test]
fn a_follower_applies_retention_only_up_to_its_leaders_log_start_offset_until_it_is_elected() {
    let settings = [("log.retention.check.interval.ms", "1000"), ("log.retention.hours", "1")];
    let mut f = Fixture::unopened(&[2, 1], &settings);
    f.opened();
    let may_expire = |f: &mut Fixture, end: i64| {
        f.has_job(|job| matches!(job, DiskJob::ApplyRetention { limits, .. } if limits.log_start_offset.get() == end))
    };
    let call = f.call();
    f.respond_to_fetch(&call, partition_data(10, 5));
    f.report(DiskReport::LogStartAdvanced(f.log, Ok(Offset::new(5))));
    assert!(may_expire(&mut f, 5), "the follower does not wait for its next check");
    f.fence(2);
    f.cluster.node.advance_with_ticks(2000);
    assert!(may_expire(&mut f, 10));
}

#[test]
fn a_failed_save_fails_only_the_deletions_that_wait_for_it() {
    let mut f = Fixture::new(&[1, 2]);
    fetch_as(&mut f.cluster, 2, f.log.topic_id, 10);
    let requests = [3, 5, 7].map(|offset| f.delete_up_to(offset));
    f.report(DiskReport::LogStartAdvanced(f.log, Ok(Offset::new(3))));
    assert!(f.has_advanced_start_to(7), "the later requests share a job");
    let error = StorageError { kind: StorageErrorKind::Full, log_dir: None, detail: "the disk is full".into() };
    f.report(DiskReport::LogStartAdvanced(f.log, Err(error)));
    assert!(!f.has_advanced_start_to(7), "the save must not be retried in a busy loop");
    super::fetch_with_log_start(&mut f.cluster, 2, f.log.topic_id, 3..10);
    assert_eq!(requests.map(|id| f.low_watermark(id)), [Some(3), Some(-1), Some(-1)]);
}

/// It would rejoin the ISR without those records, and delete them everywhere once it leads.
#[test]
fn a_follower_outside_the_isr_does_not_apply_its_own_retention() {
    let mut f = Fixture::unopened(&[2, 1], &[("log.retention.check.interval.ms", "1000")]);
    f.opened();
    let call = f.call();
    f.respond_to_fetch(&call, partition_data(10, 0));
    let shrunk = proposal(&f.cluster, "orders", &[2]);
    assert_eq!(propose(&mut f.cluster, 2, f.log.topic_id, shrunk).isr, [2]);
    f.cluster.node.advance_with_ticks(1000);
    assert!(
        f.has_job(|job| matches!(job, DiskJob::ApplyRetention { limits, .. } if limits.log_start_offset.get() == 0))
    );
}
