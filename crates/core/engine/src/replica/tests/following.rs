//! The follower side of replication.

use alloc::sync::Arc;
use alloc::vec;
use alloc::vec::Vec;

use bytes::{Bytes, BytesMut};
use ottla_protocol::ErrorCode;
use ottla_protocol::ids::{LeaderEpoch, NodeId, Offset, Timestamp};
use ottla_protocol::records::{BatchBuilder, NewRecord};
use ottla_storage_api::log::{DerivedStateWriter, DiskJob, EpochCache, FlushScope, LogState, ProducerTable};
use proptest::prelude::*;

use super::{Harness, ME, NOW, empty_log, hosted};
use crate::interface::effect::Effect;
use crate::interface::event::Events;
use crate::metadata::HostedPartition;
use crate::primitives::time::Now;
use crate::replica::Source;

const OTHER: NodeId = NodeId::new(2);

/// Builds a batch with `records` records.
fn batch(base: i64, records: i32, epoch: i32) -> Bytes {
    let mut builder = BatchBuilder::new().base_offset(Offset::new(base)).leader_epoch(LeaderEpoch::new(epoch));
    for _ in 0..records {
        builder.push(&NewRecord { timestamp: Timestamp::new(1), key: None, value: Some(b"v"), headers: &[] });
    }
    builder.build()
}

fn joined(batches: &[Bytes]) -> Bytes {
    let mut bytes = BytesMut::new();
    batches.iter().for_each(|batch| bytes.extend_from_slice(batch));
    bytes.freeze()
}

fn follower(state: LogState) -> Harness {
    Harness::of(&hosted(Some(OTHER), 3, 1), 1, None, state)
}

/// Returns a log with one record for each element of `epochs`. The element is the record's leader epoch.
fn log_of(epochs: &[i32]) -> LogState {
    let starts = epochs.iter().zip(0..).map(|(epoch, offset)| (LeaderEpoch::new(*epoch), Offset::new(offset)));
    let derived = DerivedStateWriter::new(ProducerTable::default(), EpochCache::from_entries(starts)).state().clone();
    LogState { log_end_offset: Offset::new(i64::try_from(epochs.len()).unwrap()), derived, ..empty_log() }
}

impl Harness {
    fn take(&mut self, bytes: &Bytes) -> Result<(), alloc::string::String> {
        self.replica.append_fetched(
            bytes,
            Source::Undescribed { high_watermark: Offset::ZERO },
            None,
            NOW,
            &mut self.effects,
        )
    }

    /// Takes the requested appends, as the base offset and bytes of each batch.
    fn appends(&mut self) -> Vec<(i64, Bytes)> {
        let effects = core::mem::take(&mut self.effects);
        let batches = effects
            .into_iter()
            .filter_map(|it| if let Effect::Disk(DiskJob::Append(write)) = it { Some(write.batches) } else { None });
        batches.flatten().map(|batch| (batch.base_offset.get(), batch.bytes)).collect()
    }

    fn receive_high_watermark(&mut self, to: i64) -> i64 {
        let mut events = Events::new(NOW, &mut self.last_event, &mut self.events);
        let to = Offset::new(to);
        self.replica.on_leader_high_watermark(to, NOW, &mut self.done, &mut self.effects, &mut events);
        self.replica.high_watermark().get()
    }
}

#[test]
fn fetched_batches_are_appended_unchanged() {
    let mut b = follower(empty_log());
    // Compaction has left a gap, and the response ends with a partial batch.
    let batches = [batch(0, 2, 1), batch(5, 1, 3)];
    let sent = joined(&[batches[0].clone(), batches[1].clone(), batch(6, 1, 3).slice(..40)]);
    b.take(&sent).unwrap();
    assert_eq!(b.appends(), [(0, batches[0].clone()), (5, batches[1].clone())]);
    assert_eq!(b.replica.fetch_position(), None, "the append is in flight");
    assert_eq!(b.receive_high_watermark(6), 0, "unwritten records are not committed");
    b.appended(0, 6);
    assert_eq!(b.replica.high_watermark(), Offset::new(6));
    assert_eq!(b.replica.fetch_position().unwrap().from, Offset::new(6));
    assert_eq!(b.receive_high_watermark(2), 6, "the high watermark never decreases");
}

/// After its leader died, a producer retries its last batch on a replica that has just fetched that batch.
#[test]
fn new_leader_rejects_appends_until_fetched_batches_are_written() {
    let mut b = follower(empty_log());
    b.take(&batch(0, 1, 1)).unwrap();
    b.change(&hosted(Some(ME), 4, 2));
    b.append(1, 1);
    assert_eq!(b.acked(), [(1, Err(ErrorCode::NotLeaderOrFollower))]);
    b.appended(0, 1);
    b.append(1, 2);
    b.appended(1, 2);
    assert_eq!(b.acked(), [(2, Ok(1))]);
}

#[test]
fn malformed_and_overlapping_batches_are_rejected() {
    let mut b = follower(log_of(&[1, 1, 1]));
    let mut damaged = BytesMut::from(&batch(3, 1, 1)[..]);
    // An unknown magic byte.
    damaged[16] = 9;
    for bytes in [damaged.freeze(), batch(2, 1, 1)] {
        assert!(b.take(&bytes).is_err());
    }
    assert!(b.appends().is_empty());
    assert_eq!(b.replica.fetch_position().unwrap().from, Offset::new(3), "the batches are fetched again");
}

#[test]
fn a_log_that_ends_within_a_batch_is_truncated_to_the_start_of_the_batch() {
    for (log_start, expected) in [(0, 1), (2, 2)] {
        let mut b = follower(LogState {
            log_start_offset: Offset::new(log_start),
            high_watermark: Offset::new(log_start),
            ..log_of(&[1, 1, 1])
        });
        assert!(b.take(&batch(1, 3, 1)).is_err());
        let [Effect::Disk(DiskJob::Truncate(_, to))] = &b.effects[..] else { panic!("{:?}", b.effects) };
        assert_eq!(to.get(), expected);
    }
}

#[test]
fn flush_timer_waits_for_a_truncation() {
    let mut b = follower(log_of(&[1, 1, 1]));
    Arc::make_mut(&mut b.replica.config.log).flush_ms = Some(100);
    b.replica.flush_if_due(NOW, &mut b.effects);
    let due = Now { mono: b.replica.flush_due().unwrap(), ..NOW };
    b.replica.truncate(Offset::new(2), &mut b.effects);
    b.replica.on_flush_timer(due, &mut b.effects);
    assert_eq!(b.flushes(), [0; 0]);
    b.truncated_to(0, 2);
    b.replica.on_flush_timer(due, &mut b.effects);
    assert_eq!(b.flushes(), [2]);
}

/// Returns a follower whose `flush.ms` flush of `0..3` is in flight.
fn flushing_follower() -> Harness {
    let mut b = follower(log_of(&[1, 1, 1]));
    Arc::make_mut(&mut b.replica.config.log).flush_ms = Some(100);
    b.replica.flush_if_due(NOW, &mut b.effects);
    b.replica.on_flush_timer(Now { mono: b.replica.flush_due().unwrap(), ..NOW }, &mut b.effects);
    assert_eq!(b.flushes(), [3]);
    b
}

/// Otherwise, a slow disk on one follower would delay every `acks=all` write.
#[test]
fn follower_fetches_during_a_flush_that_nothing_waits_for() {
    let mut b = flushing_follower();
    assert_eq!(b.replica.fetch_position().unwrap().from, Offset::new(3));
    b.take(&batch(3, 1, 3)).unwrap();
    assert_eq!(b.appends().len(), 1);
}

#[test]
fn truncation_waits_for_a_flush() {
    let truncations: [fn(&mut Harness); 3] = [
        |b| b.replica.truncate(Offset::new(2), &mut b.effects),
        |b| assert!(b.replica.reset_if_unverifiable(Offset::new(3), &mut b.effects)),
        |b| assert!(b.take(&batch(1, 3, 1)).is_err()),
    ];
    for truncate in truncations {
        let mut b = flushing_follower();
        truncate(&mut b);
        assert!(b.effects.is_empty() && b.replica.fetch_position().is_none(), "{:?}", b.effects);
        b.flushed(3);
        assert!(b.replica.fetch_position().is_some());
        truncate(&mut b);
        assert!(b.replica.is_truncating());
    }
}

#[test]
fn log_is_reset_only_if_the_leader_cannot_verify_its_uncommitted_records() {
    let is_reset = |epochs: &[i32], high_watermark, leader_log_start| {
        let mut b = follower(LogState { high_watermark: Offset::new(high_watermark), ..log_of(epochs) });
        b.replica.reset_if_unverifiable(Offset::new(leader_log_start), &mut b.effects)
    };
    assert!(is_reset(&[1, 1, 2], 2, 3));
    assert!(!is_reset(&[1, 1, 2], 2, 2), "the leader has compared the epoch of the last record");
    assert!(!is_reset(&[1, 1, 2], 3, 3), "all records are committed");
    assert!(!is_reset(&[1, 1, 3], 2, 3), "the last record came from the current leader");
}

/// The follower cannot fetch from the batch's base offset, because that is below the leader's log start offset.
#[test]
fn empty_log_starting_within_a_batch_accepts_the_whole_batch() {
    let empty = LogState { log_start_offset: Offset::new(3), log_end_offset: Offset::new(3), ..empty_log() };
    let mut b = follower(LogState { high_watermark: Offset::new(3), ..empty });
    b.take(&joined(&[batch(2, 4, 1), batch(6, 1, 1)])).unwrap();
    let [Effect::Disk(DiskJob::TruncateFully(_, at)), Effect::Disk(DiskJob::Append(write))] = &b.effects[..] else {
        panic!("{:?}", b.effects)
    };
    assert_eq!((at.get(), write.batches.len()), (2, 2));
    b.receive_high_watermark(7);
    b.truncated_to(2, 2);
    b.appended(2, 7);
    assert_eq!((b.replica.high_watermark().get(), b.replica.fetch_position().unwrap().from.get()), (7, 7));
    assert!(!b.names().contains(&"loss.detected"), "the log was empty");
}

/// A leader validates a fetch and is then deposed. Before the read runs, it truncates its log and appends records of
/// the next epoch.
#[test]
fn batches_from_a_later_leader_epoch_are_dropped() {
    let mut b = follower(empty_log());
    let batches = [batch(0, 1, 3), batch(1, 1, 4)];
    b.take(&joined(&batches)).unwrap();
    assert_eq!(b.appends(), [(0, batches[0].clone())]);
}

/// The high watermark advances twice: first to the middle of an append, and then to its end.
#[test]
fn every_high_watermark_advance_wakes_consumers_of_a_follower() {
    let mut b = follower(empty_log());
    b.take(&joined(&[batch(0, 1, 1), batch(1, 1, 1)])).unwrap();
    b.appended(0, 2);
    for to in [1, 2] {
        let mut events = Events::new(NOW, &mut b.last_event, &mut b.events);
        let advance =
            b.replica.on_leader_high_watermark(Offset::new(to), NOW, &mut b.done, &mut b.effects, &mut events);
        assert!(advance.visible_bytes > 0 && advance.stable_bytes > 0, "{to}");
    }
}

/// Fetches and truncates until the logs no longer diverge. Returns the epochs of the follower's remaining records.
fn converge(leader: &[i32], mut follower_log: Vec<i32>) -> Vec<i32> {
    let latest = leader.iter().chain(&follower_log).max().copied().unwrap_or(0) + 1;
    let leading = Harness::of(&hosted(Some(ME), latest, 1), 1, None, log_of(leader));
    for _ in 0..=follower_log.len() {
        let mut following = follower(log_of(&follower_log));
        let position = following.replica.fetch_position().unwrap();
        match leading.replica.check_fetch_position(position.last_epoch, position.from) {
            Ok(None) => return follower_log,
            Ok(Some(diverging)) => {
                assert!(
                    following.replica.truncate_to_diverging_epoch(diverging, &mut following.effects),
                    "each diverging epoch shortens the log"
                );
                let [Effect::Disk(DiskJob::Truncate(_, to))] = following.effects[..] else {
                    panic!("expected a truncation")
                };
                follower_log.truncate(usize::try_from(to.get()).unwrap());
            }
            Err(code) => panic!("leader {leader:?} rejects follower {follower_log:?} with {code}"),
        }
    }
    panic!("{leader:?} and {follower_log:?} do not converge");
}

#[test]
fn former_leader_truncates_unreplicated_records() {
    assert_eq!(converge(&[0, 0, 0, 2], vec![0, 0, 0, 1, 1]), [0, 0, 0]);
    assert_eq!(converge(&[0, 0, 3, 3], vec![0, 0, 1, 2, 2]), [0, 0]);
    assert_eq!(converge(&[0, 0], vec![0, 0]), [0, 0]);
    assert!(converge(&[5, 5], vec![]).is_empty());
}

/// Generates the logs of successive leaders. Each leader starts with a prefix of an earlier log and appends in its own
/// epoch.
fn histories() -> impl Strategy<Value = Vec<Vec<i32>>> {
    proptest::collection::vec((any::<prop::sample::Index>(), any::<prop::sample::Index>(), 0..4_usize), 1..9).prop_map(
        |elections| {
            let mut logs: Vec<Vec<i32>> = vec![vec![0, 0]];
            for (epoch, (from, keep, written)) in (1..).zip(elections) {
                let mut log = from.get(&logs).clone();
                log.truncate(keep.index(log.len() + 1));
                log.extend(core::iter::repeat_n(epoch, written));
                logs.push(log);
            }
            logs
        },
    )
}

proptest! {
    #[test]
    fn follower_converges_to_a_prefix_of_the_leader_log(logs in histories(), other in any::<prop::sample::Index>()) {
        let leader = logs.last().unwrap();
        let left = converge(leader, other.get(&logs).clone());
        prop_assert!(leader.starts_with(&left), "{:?} is not a prefix of {:?}", left, leader);
    }
}

#[test]
fn a_follower_reports_only_flushed_records_unless_it_is_in_sync_and_flushes_are_off() {
    let in_sync = HostedPartition { replicas: vec![OTHER, ME], isr: vec![OTHER, ME], ..hosted(Some(OTHER), 3, 1) };
    let catching_up = HostedPartition { isr: vec![OTHER], ..in_sync.clone() };
    let being_added = HostedPartition { adding: vec![ME], ..in_sync.clone() };

    for (scope, partition, flushes) in [
        (FlushScope::Everything, &in_sync, true),
        (FlushScope::Essential, &in_sync, false),
        (FlushScope::Essential, &catching_up, true),
        (FlushScope::Essential, &being_added, true),
        (FlushScope::Nothing, &being_added, false),
    ] {
        let mut b = Harness::of(partition, 1, None, empty_log());
        Arc::make_mut(&mut b.replica.config.log).flush_scope = scope;
        b.take(&batch(0, 2, 3)).unwrap();
        b.appended(0, 2);

        if flushes {
            assert_eq!((b.replica.fetch_position(), b.receive_high_watermark(2), b.flushes()), (None, 0, vec![2]));
            b.flushed(2);
        }
        assert_eq!(b.replica.fetch_position().map(|it| it.from.get()), Some(2), "{scope:?}, {partition:?}");
    }
}
