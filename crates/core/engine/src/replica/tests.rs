mod derived;
mod following;
mod leading;
mod unexpected;

use alloc::sync::Arc;
use alloc::vec;
use alloc::vec::Vec;

use bytes::Bytes;
use ottla_protocol::ErrorCode;
use ottla_protocol::ids::{LeaderEpoch, LogId, NodeId, Offset, PartitionEpoch, PartitionId, Timestamp, Uuid};
use ottla_protocol::records::{BatchSummary, CheckedBatch, Compression, ProducerBatch, TimestampType};
use ottla_storage_api::log::{
    AppendReport, DerivedState, DerivedStateWriter, DiskJob, FlushReport, LogConfig, LogState,
};

use super::{Acks, Advance, Completion, ProduceSlot, Replica, Waiter};
use crate::config::TopicConfig;
use crate::interface::effect::{Effect, Effects};
use crate::interface::event::{Cause, Event, Events};
use crate::interface::input::RequestId;
use crate::metadata::HostedPartition;
use crate::primitives::time::{Mono, Now};

const ME: NodeId = NodeId::new(1);
const NOW: Now = Now { mono: Mono::from_micros(1_000_000), wall: Timestamp::new(1000) };

struct Harness {
    replica: Replica,
    /// The producer state and epoch cache, which the storage would maintain.
    log: DerivedStateWriter,
    effects: Effects,
    done: Vec<Completion>,
    events: Vec<Event>,
    last_event: u64,
}

fn hosted(leader: Option<NodeId>, leader_epoch: i32, partition_epoch: i32) -> HostedPartition {
    HostedPartition {
        log: LogId { topic_id: Uuid::from_u128(7), partition: PartitionId::new(0) },
        topic: Arc::from("orders"),
        log_dir: None,
        leader,
        leader_epoch: LeaderEpoch::new(leader_epoch),
        partition_epoch: PartitionEpoch::new(partition_epoch),
        replicas: vec![ME],
        isr: vec![ME],
        adding: vec![],
        has_eligible_replicas: false,
        losses: Default::default(),
    }
}

/// Opens a replica of a partition whose ISR has one other member.
pub(crate) fn open_replica(is_leader: bool, leader_epoch: i32, state: LogState) -> Replica {
    let other = NodeId::new(2);
    let leader = if is_leader { ME } else { other };
    let partition =
        HostedPartition { replicas: vec![ME, other], isr: vec![ME, other], ..hosted(Some(leader), leader_epoch, 1) };
    Harness::of(&partition, 1, None, state).replica
}

pub(crate) fn empty_log() -> LogState {
    LogState {
        log_dir: Uuid::from_u128(1000),
        log_start_offset: Offset::ZERO,
        local_log_start_offset: Offset::ZERO,
        log_end_offset: Offset::ZERO,
        high_watermark: Offset::ZERO,
        recovery_point: Offset::ZERO,
        derived: DerivedState::default(),
        created: true,
        truncated_bytes: 0,
        kept_files: Vec::new(),
        needs_examination: false,
        lost_below: None,
        was_unflushed: false,
    }
}

fn summary(offset_count: u32, producer: Option<ProducerBatch>) -> BatchSummary {
    BatchSummary {
        offset_count,
        record_count: offset_count,
        size_bytes: 100,
        max_timestamp: Timestamp::new(1),
        timestamp_type: TimestampType::CreateTime,
        compression: Compression::None,
        producer,
        is_transactional: false,
        is_control: false,
    }
}

impl Harness {
    fn new(flush_messages: Option<u64>, state: LogState) -> Self {
        Self::of(&hosted(Some(ME), 3, 1), 1, flush_messages, state)
    }

    fn of(hosted: &HostedPartition, min_insync_replicas: usize, flush_messages: Option<u64>, state: LogState) -> Self {
        let config = TopicConfig {
            log: Arc::new(LogConfig { flush_messages, ..LogConfig::default() }),
            is_restoring: false,
            min_insync_replicas: min_insync_replicas.into(),
            unclean_leader_election_enable: false,
            retention: Arc::default(),
            accepts_dead_letters: false,
            max_decompressed_message_bytes: 1 << 30,
            key_schema: None,
            value_schema: None,
            leader_throttled_replicas: None,
            follower_throttled_replicas: None,
        };
        let log = DerivedStateWriter::new(state.derived.producers(), state.derived.epochs());
        let state = LogState { derived: log.state().clone(), ..state };
        let mut harness = Self {
            replica: Replica::new(ME, hosted, config, 30_000, NOW),
            log,
            effects: Vec::new(),
            done: Vec::new(),
            events: Vec::new(),
            last_event: 0,
        };
        let mut events = Events::new(NOW, &mut harness.last_event, &mut harness.events);
        harness.replica.on_opened(state, &mut events);
        harness
    }

    fn append(&mut self, offset_count: u32, request: u64) {
        self.append_batch(summary(offset_count, None), request);
    }

    fn append_batch(&mut self, summary: BatchSummary, request: u64) {
        let batch = CheckedBatch { bytes: Bytes::from_static(b"batch"), summary };
        let waiter = Waiter::Produce(ProduceSlot { request: RequestId(request), slot: 0 });
        self.replica.append(batch, Acks::All, waiter, NOW, &mut self.done, &mut self.effects);
    }

    /// Executes the oldest append without reporting it. Returns its base and end offsets, or `None` if there is no
    /// append.
    fn write(&mut self) -> Option<(i64, i64)> {
        let is_append = |effect: &Effect| matches!(effect, Effect::Disk(DiskJob::Append(_)));
        let oldest = self.effects.iter().position(is_append)?;
        let Effect::Disk(DiskJob::Append(write)) = self.effects.remove(oldest) else { unreachable!() };
        let batch = &write.batches[0];
        self.log.update_epochs(|epochs| epochs.assign(batch.leader_epoch, batch.base_offset));
        self.log.update_producers(|producers| producers.apply(&batch.summary, batch.base_offset));
        let base = batch.base_offset.get();
        Some((base, base + i64::from(batch.summary.offset_count)))
    }

    fn appended(&mut self, base: i64, end: i64) -> Advance {
        self.appended_bytes(base, end, 100)
    }

    fn appended_bytes(&mut self, base: i64, end: i64, size_bytes: u64) -> Advance {
        let report = AppendReport {
            base_offset: Offset::new(base),
            log_end_offset: Offset::new(end),
            size_bytes,
            segment_base: Offset::ZERO,
            rolled: false,
        };
        let mut events = Events::new(NOW, &mut self.last_event, &mut self.events);
        self.replica.on_appended(&report, NOW, &mut self.done, &mut self.effects, &mut events)
    }

    fn change(&mut self, hosted: &HostedPartition) -> Advance {
        let mut events = Events::new(NOW, &mut self.last_event, &mut self.events);
        self.replica.on_state_changed(hosted, NOW, &mut self.done, &mut self.effects, &mut events)
    }

    /// Reports a truncation that left the offsets `start..end`.
    fn truncated_to(&mut self, start: i64, end: i64) {
        let log_start_offset = Offset::new(start);
        let log_end_offset = Offset::new(end);
        let state = LogState { log_start_offset, log_end_offset, ..empty_log() };
        let mut events = Events::new(NOW, &mut self.last_event, &mut self.events);
        self.replica.on_reopened(&state, NOW, &mut self.done, &mut self.effects, &mut events);
    }

    fn flushed(&mut self, up_to: i64) -> Advance {
        let report = FlushReport { up_to: Offset::new(up_to) };
        let mut events = Events::new(NOW, &mut self.last_event, &mut self.events);
        self.replica.on_flushed(report, NOW, &mut self.done, &mut self.effects, &mut events)
    }

    fn flushes(&mut self) -> Vec<i64> {
        let effects = core::mem::take(&mut self.effects);
        effects
            .iter()
            .filter_map(|e| if let Effect::Disk(DiskJob::Flush(_, to)) = e { Some(to.get()) } else { None })
            .collect()
    }

    fn acked(&mut self) -> Vec<(u64, Result<i64, ErrorCode>)> {
        let done = core::mem::take(&mut self.done);
        let outcome = |c: Completion| {
            let Waiter::Produce(waiter) = c.waiter else { panic!("this harness has only produce waiters") };
            (waiter.request.0, c.outcome.map(|a| a.base_offset.get()).map_err(|failure| failure.code))
        };
        done.into_iter().map(outcome).collect()
    }

    fn names(&self) -> Vec<&'static str> {
        self.events.iter().map(|event| event.kind.name()).collect()
    }
}

#[test]
fn offset_is_assigned_written_flushed_and_committed() {
    let mut b = Harness::new(Some(1), empty_log());
    b.append(2, 1);
    b.append(1, 2);
    assert_eq!((b.replica.log_end_offset(), b.acked().len()), (Offset::ZERO, 0), "assigned");
    assert_eq!(b.appended(0, 2), Advance { written_bytes: 100, ..Advance::default() });
    assert_eq!((b.replica.log_end_offset(), b.replica.high_watermark()), (Offset::new(2), Offset::ZERO), "written");
    assert_eq!(b.flushes(), [2]);
    b.appended(2, 3);
    assert_eq!(b.flushes(), [0; 0], "only one flush is in flight");
    assert_eq!(b.flushed(2), Advance { written_bytes: 0, visible_bytes: 100, stable_bytes: 100 });
    assert_eq!(b.acked(), [(1, Ok(0))]);
    assert_eq!(b.flushes(), [3], "the second append is in the next flush");
    b.flushed(3);
    assert_eq!(b.acked(), [(2, Ok(2))]);
    assert!(b.replica.is_idle());
}

#[test]
fn one_flush_report_may_cover_several_appends() {
    let mut b = Harness::new(Some(1), empty_log());
    b.append(1, 1);
    b.append(1, 2);
    b.appended(0, 1);
    b.appended(1, 2);
    b.flushed(9);
    assert_eq!(b.acked(), [(1, Ok(0)), (2, Ok(1))], "a flush may cover more than was requested");
    assert!(b.replica.is_idle());
}

#[test]
fn flush_may_be_reported_before_an_append_it_covers() {
    let mut b = Harness::new(Some(1), empty_log());
    b.append(1, 1);
    b.append(1, 2);
    b.appended(0, 1);
    b.flushed(2);
    assert_eq!((b.acked(), b.flushes()), (vec![(1, Ok(0))], vec![1]));
    b.appended(1, 2);
    assert_eq!((b.acked(), b.flushes()), (vec![(2, Ok(1))], vec![]), "the second append is already durable");
}

#[test]
fn append_at_unassigned_offsets_takes_the_partition_offline() {
    let mut b = Harness::new(None, empty_log());
    b.append(1, 1);
    b.append(1, 2);
    b.appended(5, 6);
    assert_eq!(b.acked(), [(1, Err(ErrorCode::KafkaStorageError)), (2, Err(ErrorCode::KafkaStorageError))]);
    assert_eq!(b.names(), ["part.online", "invariant.violated", "part.offline"]);
    assert_eq!(b.replica.check_leader(None), Err(ErrorCode::KafkaStorageError));
    assert_eq!(b.appended(1, 2), Advance::default(), "the late second report is ignored");
}

#[test]
fn stale_partition_state_is_ignored() {
    let mut b = Harness::new(None, empty_log());
    b.change(&hosted(None, 9, 0));
    assert_eq!(b.replica.leader_epoch(), LeaderEpoch::new(3), "the partition epoch is stale");
    b.change(&hosted(None, 5, 3));
    assert_eq!(b.replica.check_leader(None), Err(ErrorCode::NotLeaderOrFollower));
    assert_eq!(b.replica.check_leader(Some(LeaderEpoch::new(4))), Err(ErrorCode::FencedLeaderEpoch));
    assert_eq!(b.replica.check_leader(Some(LeaderEpoch::new(6))), Err(ErrorCode::UnknownLeaderEpoch));
}

#[test]
fn log_start_offset_is_monotonic_and_bounded_by_high_watermark() {
    let mut b = Harness::new(None, LogState { log_end_offset: Offset::new(5), ..empty_log() });
    let advance = |b: &mut Harness, to: i64| {
        let mut events = Events::new(NOW, &mut b.last_event, &mut b.events);
        let to = Offset::new(to);
        b.replica.on_log_start_saved(to, &mut b.done, &mut events);
        b.replica.log_start_offset().get()
    };
    assert_eq!(advance(&mut b, 3), 3);
    assert_eq!(advance(&mut b, 1), 3);
    advance(&mut b, 6);
    assert!(b.names().contains(&"invariant.violated"));
    assert!(!b.replica.is_online());
}

#[test]
fn loss_of_flushed_records_is_reported() {
    let state = LogState { log_end_offset: Offset::new(4), lost_below: Some(Offset::new(9)), ..empty_log() };
    let b = Harness::new(None, state);
    let reported = b.events.iter().find(|event| event.kind.name() == "loss.detected").unwrap();
    assert_eq!((reported.kind.level(), reported.cause), (crate::interface::event::Level::Alarm, Cause::Storage));
    assert_eq!(alloc::string::ToString::to_string(&reported.kind), "loss.detected rep:orders/0@1 expected=9 got=4");
    assert!(b.replica.is_online(), "the replica serves the remaining records");
}
