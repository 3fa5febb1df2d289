use alloc::string::ToString;
use alloc::vec;
use alloc::vec::Vec;

use bytes::Bytes;
use ottla_protocol::ErrorCode;
use ottla_protocol::ids::{Offset, Timestamp};
use ottla_protocol::messages::DeleteTopicsRequest;
use ottla_protocol::messages::delete_topics_request::DeleteTopicState;
use ottla_protocol::records::{BatchBuilder, NewRecord};
use ottla_storage_api::log::{CleanReport, CleanerStats, DiskJob, StorageErrorKind};

use super::driver::{TestNode, batch};
use super::{produce, produced};
use crate::interface::effect::Effect;

const COMPACTED: &[(&str, &str)] = &[("cleanup.policy", "compact")];
/// The default of `log.cleaner.backoff.ms`.
const BACKOFF_MS: u64 = 15_000;

fn keyed(keys: &[Option<&str>]) -> Bytes {
    let mut builder = BatchBuilder::new();
    for key in keys {
        let timestamp = Timestamp::new(1_700_000_000_000);
        builder.push(&NewRecord { timestamp, key: key.map(str::as_bytes), value: Some(b"v"), headers: &[] });
    }
    builder.build()
}

fn append(m: &mut TestNode, topic: &str) {
    let done = produced(m.request(9, produce(1, topic, vec![(0, keyed(&[Some("k")]))])));
    assert_eq!(done[0].error_code, 0);
}

/// Returns the number of cleaning jobs issued since the last call.
fn clean_jobs(m: &mut TestNode) -> usize {
    core::mem::take(&mut m.seen).iter().filter(|effect| matches!(effect, Effect::Disk(DiskJob::Clean(_)))).count()
}

fn is_clean_job(effect: &Effect) -> bool {
    matches!(effect, Effect::Disk(DiskJob::Clean(_)))
}

#[test]
fn compacted_topic_rejects_records_without_a_key_and_lists_each_one() {
    let mut m = TestNode::new();
    m.create_topic("state", 1, COMPACTED);
    let rejected = produced(m.request(9, produce(1, "state", vec![(0, keyed(&[Some("a"), None, Some("b"), None]))])));
    let indexes: Vec<_> = rejected[0].record_errors.iter().map(|error| error.batch_index).collect();
    assert_eq!((rejected[0].error_code, indexes), (ErrorCode::InvalidRecord.code(), vec![1, 3]));
    assert!(m.log("state", 0).log.is_empty());
}

#[test]
fn cleaner_checks_only_logs_that_may_have_changed() {
    let mut m = TestNode::new();
    m.create_topic("state", 2, COMPACTED);
    m.create_topic("orders", 1, &[]);
    m.advance(BACKOFF_MS - 1000);
    assert_eq!(clean_jobs(&mut m), 0);
    m.advance(1000);
    assert_eq!(clean_jobs(&mut m), 2, "each compacted log is checked after it opens");
    append(&mut m, "state");
    m.advance(10 * BACKOFF_MS);
    assert_eq!(clean_jobs(&mut m), 0, "no segment was rolled");
    m.disk.rolls = true;
    append(&mut m, "state");
    append(&mut m, "state");
    produced(m.request(9, produce(1, "orders", vec![(0, batch(&["a"], None))])));
    m.advance(10 * BACKOFF_MS);
    assert_eq!(clean_jobs(&mut m), 1);
}

#[test]
fn first_record_of_a_segment_starts_the_maximum_compaction_lag() {
    let mut m = TestNode::new();
    m.create_topic("state", 1, &[("cleanup.policy", "compact"), ("max.compaction.lag.ms", "4000")]);
    m.advance(BACKOFF_MS);
    clean_jobs(&mut m);

    append(&mut m, "state");
    m.advance(1000);
    assert_eq!(clean_jobs(&mut m), 1, "the backoff is shorter than the lag");

    append(&mut m, "state");
    m.advance(BACKOFF_MS);
    assert_eq!(clean_jobs(&mut m), 0, "the storage has the deadline of the first record");
}

#[test]
fn cleaning_is_reported_and_rescheduled() {
    let mut m = TestNode::new();
    m.create_topic("state", 1, COMPACTED);
    let cleaned = CleanerStats {
        segments_before: 3,
        segments_after: 1,
        size_bytes_before: 900,
        size_bytes_after: 100,
        first_dirty_offset: Offset::new(7),
    };
    m.disk.cleanings.push_back(CleanReport { cleaned: Some(cleaned), next_check_in_ms: Some(0), ..Default::default() });
    m.disk.cleanings.push_back(CleanReport { next_check_in_ms: Some(70_000), ..Default::default() });
    m.events.clear();
    m.advance(BACKOFF_MS + 1);
    let reported: Vec<_> = m.events.iter().map(|event| alloc::format!("{} {:?}", event.kind, event.cause)).collect();
    let expected = "log.compacted rep:state/0@1 new_start=0 reason=compact removed=2 clean_to=7 bytes_before=900 \
                    bytes_after=100 Timer";
    assert_eq!(reported, [expected]);
    m.advance(BACKOFF_MS);
    assert_eq!(clean_jobs(&mut m), 2);
    m.advance(60_000);
    assert_eq!(clean_jobs(&mut m), 0);
    m.advance(20_000);
    assert_eq!(clean_jobs(&mut m), 1);
}

#[test]
fn clock_step_during_a_background_job_does_not_move_the_next_one() {
    const DELAY_MS: i64 = 20_000;
    let is_scrub_job = |effect: &Effect| matches!(effect, Effect::Disk(DiskJob::Scrub(_)));
    for is_job in [is_clean_job as fn(&Effect) -> bool, is_scrub_job] {
        for step_ms in [-3_600_000, 0, 3_600_000] {
            let mut m = TestNode::with(&[("ottla.log.scrub.interval.ms", &DELAY_MS.to_string())]);
            m.create_topic("state", 1, COMPACTED);
            m.disk.cleanings.push_back(CleanReport { next_check_in_ms: Some(DELAY_MS), ..Default::default() });
            let jobs = |m: &TestNode| m.seen.iter().filter(|effect| is_job(effect)).count();
            m.hold(is_job);
            m.advance(2 * DELAY_MS.unsigned_abs());
            assert_eq!(jobs(&m), 1);
            m.clock_step_ms = step_ms;
            m.release();
            m.advance(DELAY_MS.unsigned_abs() - 1);
            assert_eq!(jobs(&m), 1, "too early after a step of {step_ms} ms");
            m.advance(2);
            assert_eq!(jobs(&m), 2, "too late after a step of {step_ms} ms");
        }
    }
}

#[test]
fn uncleanable_log_is_reported_once_and_stays_online() {
    let mut m = TestNode::new();
    m.create_topic("state", 1, COMPACTED);
    let log = m.log_id("state", 0);
    m.disk.broken = vec![(log, StorageErrorKind::Corrupt)];
    m.events.clear();
    m.advance(BACKOFF_MS + 1);
    assert_eq!(m.take_events(), ["log.uncleanable"]);
    m.disk.broken.clear();
    m.disk.rolls = true;
    append(&mut m, "state");
    clean_jobs(&mut m);
    m.advance(10 * BACKOFF_MS);
    assert_eq!(clean_jobs(&mut m), 0);
}

#[test]
fn full_disk_delays_cleaning() {
    let mut m = TestNode::with(&[("log.retention.check.interval.ms", "100000")]);
    m.create_topic("state", 1, COMPACTED);
    m.disk.broken = vec![(m.log_id("state", 0), StorageErrorKind::Full)];
    m.advance(BACKOFF_MS + 1);
    m.disk.broken.clear();
    assert_eq!(clean_jobs(&mut m), 1);
    m.advance(90_000);
    assert_eq!(clean_jobs(&mut m), 0);
    m.advance(10_000);
    assert_eq!(clean_jobs(&mut m), 1);
}

#[test]
fn logs_are_cleaned_one_at_a_time_and_deleted_logs_are_skipped() {
    let mut m = TestNode::new();
    for topic in ["a", "b", "c"] {
        m.create_topic(topic, 1, COMPACTED);
    }
    m.hold(is_clean_job);
    m.advance(2 * BACKOFF_MS);
    assert_eq!(clean_jobs(&mut m), 1);
    let names = ["a", "b"].map(|name| DeleteTopicState { name: Some(name.into()), ..Default::default() }).to_vec();
    m.request(6, DeleteTopicsRequest { topics: names, timeout_ms: 1000, ..Default::default() });
    m.release();
    assert_eq!(clean_jobs(&mut m), 1);
    m.advance(2 * BACKOFF_MS);
    assert_eq!(clean_jobs(&mut m), 0);
}

#[test]
fn cleaner_honors_enable_flag_and_cleanup_policy_changes() {
    let mut m = TestNode::with(&[("log.cleaner.enable", "false")]);
    m.create_topic("state", 1, COMPACTED);
    m.disk.rolls = true;
    append(&mut m, "state");
    m.advance(10 * BACKOFF_MS);
    assert_eq!(clean_jobs(&mut m), 0);
    let mut m = TestNode::with(&[("log.cleaner.backoff.ms", "0")]);
    m.create_topic("orders", 1, &[]);
    m.configure_topic("orders", "cleanup.policy", "compact");
    m.advance(100);
    assert_eq!(clean_jobs(&mut m), 1);
}

/// Returns a node with one compacted log, whose cleaning round takes `jobs + 1` jobs. Each job except the last reports
/// `io_bytes` of I/O and pauses the round.
fn with_long_round(rate: &str, jobs: usize, io_bytes: u64) -> TestNode {
    let mut m = TestNode::with(&[("log.cleaner.io.max.bytes.per.second", rate)]);
    m.create_topic("state", 1, COMPACTED);
    m.disk.cleanings.extend(vec![CleanReport { is_paused: true, io_bytes, ..Default::default() }; jobs]);
    m.advance(BACKOFF_MS);
    m
}

#[test]
fn paused_round_continues_at_the_io_limit() {
    let mut m = with_long_round("1000000", 1000, 100_000);
    assert_eq!(clean_jobs(&mut m), 11, "ten jobs fit in the one-second burst, and the eleventh exceeds it");
    m.advance(10_050);
    assert_eq!(clean_jobs(&mut m), 100);
}

#[test]
fn raised_io_limit_applies_to_a_paused_round() {
    let mut m = with_long_round("1", 5, 100_000);
    m.advance(10_000);
    assert_eq!(clean_jobs(&mut m), 1);
    m.configure_brokers("log.cleaner.io.max.bytes.per.second", "1e9");
    m.advance(100);
    assert_eq!(clean_jobs(&mut m), 5);
}

#[test]
fn paused_round_keeps_its_thread_until_its_log_is_deleted() {
    let mut m = with_long_round("100000", 1000, 100_000);
    let first = m.log_id("state", 0);
    let others = |m: &TestNode| {
        m.seen.iter().filter(|it| matches!(it, Effect::Disk(DiskJob::Clean(job)) if job.log != first)).count()
    };
    m.create_topic("other", 1, COMPACTED);
    m.advance(2 * BACKOFF_MS);
    assert_eq!(others(&m), 0);
    m.delete_topic("state");
    m.advance(2000);
    assert!(others(&m) > 0);
}
