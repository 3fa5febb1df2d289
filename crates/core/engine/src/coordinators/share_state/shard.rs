//! A shard: one partition of `__share_group_state`, and the operations on its share-partitions.
//!
//! A record changes the batches only when it is committed, so a failed write needs no rollback. An operation is checked
//! against the header that the pending records will produce. Its result, even an error, is reported only after those
//! records are committed.

use alloc::vec::Vec;

use ottla_collections::OrdMap;
use ottla_extension::loss::KnownLoss;
use ottla_protocol::ErrorCode;
use ottla_protocol::ids::{LeaderEpoch, LogId, Offset};

use super::cleanup::LogUsage;
use super::record::{Change, Header, State, StateRecord};
use crate::calls::persister::messages::{PartitionResult, StateApi};
use crate::calls::persister::values::{ShareState, StateOperation, StoredState};
use crate::config::NodeConfig;
use crate::context::{Context, PartialResponses};
use crate::coordinators::shard::{LogEntry, Shard, ShardHandle, Write, WriteOptions};
use crate::coordinators::survey::Survey;
use crate::interface::event::{Cause, EventKind};
use crate::interface::input::RequestId;
use crate::metadata::{SHARE_STATE_TOPIC, SharePartitionKey};
use crate::primitives::time::Now;

/// The error of a read or a write if the share-partition has no state.
const UNINITIALIZED: ErrorCode = ErrorCode::InvalidRequest;

/// The share-partitions of one shard, during an operation.
type SharePartitions<'a> = ShardHandle<'a, ShareShard>;

/// The share-partitions in one partition of `__share_group_state`.
#[derive(Debug, Default)]
pub(crate) struct ShareShard {
    entries: OrdMap<SharePartitionKey, Entry>,
    usage: LogUsage,
}

/// One share-partition. It has a committed state, or pending records, or both.
#[derive(Debug, Default)]
struct Entry {
    committed: Option<State>,
    /// The offset of the first record that `committed` depends on.
    snapshot_offset: Offset,
    /// The header once the pending records are committed.
    latest: Option<Header>,
    pending_records: u32,
}

/// The state that is not specific to a shard.
#[derive(Debug)]
pub(crate) struct Shared {
    pub(super) responses: PartialResponses<RequestId, (StateApi, Vec<PartitionResult>)>,
    pub(super) prunable: Vec<(LogId, Offset)>,
}

/// The partition of a request that waits for a write.
#[derive(Debug)]
pub(crate) struct Completion {
    pub(super) request: RequestId,
    /// The partition's position in the request.
    pub(super) index: usize,
    pub(super) key: SharePartitionKey,
    pub(super) api: StateApi,
    /// The error to report if the write succeeds.
    pub(super) error: Option<ErrorCode>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Timer {
    Prune,
    ColdSnapshots,
}

impl Shared {
    /// Records the result for one partition, and responds if it was the last.
    pub(super) fn respond(
        &mut self,
        request: RequestId,
        index: usize,
        result: Result<StoredState, ErrorCode>,
        cx: &mut Context<'_>,
    ) {
        if let Some((api, results)) = self.responses.add_result(&request, |(_, results)| results[index].1 = result) {
            cx.respond(request, api.response(&results));
        }
    }
}

impl Shard for ShareShard {
    type Record = StateRecord;
    type Completion = Completion;
    type Timer = Timer;
    type Shared = Shared;

    const TOPIC: &'static str = SHARE_STATE_TOPIC;

    fn write_options(config: &NodeConfig) -> WriteOptions {
        WriteOptions { compression: config.share_state.compression, timeout_ms: config.share_state.write_timeout_ms }
    }

    fn replay(&mut self, entry: LogEntry<StateRecord>, _now: Now) {
        let LogEntry::Record { record: StateRecord { key, change }, offset, .. } = entry else { return };
        self.usage.on_record(offset);

        let entry = self.entries.entry(key.clone()).or_default();
        if entry.committed.is_none() || matches!(change, Change::Snapshot(_)) {
            entry.snapshot_offset = offset;
        }

        change.apply(&mut entry.committed);
        entry.pending_records = entry.pending_records.saturating_sub(1);

        if entry.pending_records == 0 {
            entry.latest = entry.committed.as_ref().map(|it| it.header);
            if entry.latest.is_none() {
                self.entries.remove(&key);
            }
        }
    }

    fn on_loaded(shard: &mut SharePartitions<'_>, took_us: u64, cx: &mut Context<'_>) {
        let partition = shard.log.partition;
        let share_partitions = shard.state.entries.len();
        cx.events.report(Cause::Node, || EventKind::ShareStateLoaded { partition, share_partitions, took_us });

        // This node has applied all metadata that an earlier leader had, so a topic that it does not know is deleted.
        shard.delete_orphans(cx);
        shard.schedule(Timer::Prune, cx);
        shard.schedule(Timer::ColdSnapshots, cx);
    }

    fn on_committed(shard: &mut SharePartitions<'_>, entry: LogEntry<StateRecord>, _: Cause, cx: &mut Context<'_>) {
        shard.state.replay(entry, cx.now);
    }

    fn on_discarded(shard: &mut SharePartitions<'_>, record: StateRecord, _cx: &mut Context<'_>) {
        let entry = shard.state.entries.get_mut(&record.key).expect("an entry with pending records is kept");
        entry.pending_records -= 1;
        entry.latest = entry.committed.as_ref().map(|it| it.header);

        if entry.pending_records > 0 {
            let pending = shard.writes.uncommitted_records().filter(|it| it.key == record.key);
            entry.latest = pending.fold(entry.latest, |header, it| it.change.next_header(header));
        } else if entry.latest.is_none() {
            shard.state.entries.remove(&record.key);
        }
    }

    fn on_write_complete(
        shard: &mut SharePartitions<'_>,
        completion: Completion,
        result: Result<(), ErrorCode>,
        cx: &mut Context<'_>,
    ) {
        let Completion { request, index, key, api, error } = completion;
        let result = result.and(error.map_or(Ok(()), Err)).map(|()| shard.state.read(&key, api));
        shard.shared.respond(request, index, result, cx);
    }

    fn on_timer(shard: &mut SharePartitions<'_>, timer: Timer, cx: &mut Context<'_>) {
        match timer {
            Timer::Prune => shard.prune(cx),
            Timer::ColdSnapshots => shard.write_cold_snapshots(cx),
        }

        shard.schedule(timer, cx);
    }

    /// Does nothing. No request is parked, and the results of pending writes still need the state.
    fn on_unloaded(_shard: &mut SharePartitions<'_>, _cx: &mut Context<'_>) {}
}

impl ShareShard {
    /// Returns the part of the committed state that the response of `api` has.
    fn read(&self, key: &SharePartitionKey, api: StateApi) -> StoredState {
        if !matches!(api, StateApi::Read | StateApi::ReadSummary) {
            return StoredState::default();
        }

        let stored = self.entries.get(key).and_then(|entry| entry.committed.as_ref());
        let header = stored.map_or(Header { delivery_complete_count: -1, ..Default::default() }, |it| it.header);
        let Header { state_epoch, leader_epoch, start_offset, delivery_complete_count, .. } = header;

        let batches = match stored {
            Some(stored) if api == StateApi::Read => stored.batches.clone(),
            Some(_) | None => Vec::new(),
        };
        StoredState { state: ShareState { state_epoch, start_offset, delivery_complete_count, batches }, leader_epoch }
    }

    fn first_needed_offset(&self) -> Option<Offset> {
        self.entries.values().filter(|it| it.committed.is_some()).map(|it| it.snapshot_offset).min()
    }
}

impl SharePartitions<'_> {
    /// Queues the record of an operation, if it has one, and then its completion.
    pub(super) fn start(&mut self, mut completion: Completion, operation: StateOperation, cx: &Context<'_>) {
        let key = completion.key.clone();
        let change = self.plan(&key, operation, cx).unwrap_or_else(|code| {
            completion.error = Some(code);
            // A leader takes this error for a loss of the state, but a successor of this coordinator may have
            // initialized it. A deposed coordinator cannot commit the tombstone, which changes nothing (ADR 0031).
            (code == UNINITIALIZED).then_some(Change::Tombstone)
        });
        self.write(change.map(|change| StateRecord { key, change }).into_iter().collect(), Some(completion), cx);
    }

    fn plan(
        &self,
        key: &SharePartitionKey,
        operation: StateOperation,
        cx: &Context<'_>,
    ) -> Result<Option<Change>, ErrorCode> {
        let latest = self.state.entries.get(key).and_then(|entry| entry.latest);
        match operation {
            StateOperation::Initialize { state_epoch, start_offset } => {
                let known_loss = cx.image.partition(key.log).map(|partition| partition.losses.latest());
                initialize(latest, state_epoch, start_offset, known_loss.unwrap_or_default(), cx)
            }
            // Write a record even if the leader epoch is not new. A deposed coordinator cannot commit the record, and
            // therefore cannot return an outdated state.
            StateOperation::Read { leader_epoch } => {
                let latest = check_leader(latest, leader_epoch)?;
                let header = Header { leader_epoch: leader_epoch.max(latest.leader_epoch), ..latest };
                let truncation = self.apply_losses(key, header, cx)?;
                Ok(truncation.or(Some(Change::Update(State { header, batches: Vec::new() }))))
            }
            StateOperation::Write { leader_epoch, state } => {
                let latest = check_leader(latest, leader_epoch)?;
                // A higher epoch is outdated too: it comes from a deleted group that had the same id.
                if state.state_epoch >= 0 && state.state_epoch != latest.state_epoch {
                    return Err(ErrorCode::FencedStateEpoch);
                }

                let ShareState { start_offset, delivery_complete_count, batches, .. } = state;
                let mut update = State { header: Header { start_offset, delivery_complete_count, ..latest }, batches };

                // Store the resulting values, because Apache Kafka may replay them without a check.
                update.header = latest.updated(&update);

                let update = Change::Update(update);
                if latest.updates < cx.config.share_state.updates_per_snapshot {
                    return Ok(Some(update));
                }

                let mut state = self.latest_state(key);
                update.apply(&mut state);

                let mut state = state.expect("an update results in a state");
                state.header.created_at = cx.now.wall;
                Ok(Some(snapshot(state, cx)))
            }
            // A successor of this coordinator may have a state that this one lacks.
            StateOperation::Delete => Ok((latest.is_some() || cx.may_be_fenced).then_some(Change::Tombstone)),
            StateOperation::ReadSummary => Ok(None),
        }
    }

    /// Returns a snapshot without the deliveries of lost records, if the partition has had a loss that `header` does
    /// not know of (ADR 0044).
    fn apply_losses(
        &self,
        key: &SharePartitionKey,
        header: Header,
        cx: &Context<'_>,
    ) -> Result<Option<Change>, ErrorCode> {
        let Some(partition) = cx.image.partition(key.log) else { return Ok(None) };
        if cx.image.awaits_loss_report(partition) {
            return Err(ErrorCode::CoordinatorLoadInProgress);
        }
        let Some(end) = partition.losses.limit(header.known_loss) else { return Ok(None) };

        let mut state = self.latest_state(key).expect("the caller has found the header");
        state.header = Header { known_loss: partition.losses.latest(), ..header };
        state.truncate(end);
        Ok(Some(snapshot(state, cx)))
    }

    /// Returns a copy of the state that the pending records will produce.
    fn latest_state(&self, key: &SharePartitionKey) -> Option<State> {
        let entry = self.state.entries.get(key)?;
        let mut state = entry.committed.clone();
        let pending = self.writes.uncommitted_records().filter(|it| it.key == *key);
        pending.take(entry.pending_records as usize).for_each(|it| it.change.apply(&mut state));
        state
    }

    fn write(&mut self, records: Vec<StateRecord>, completion: Option<Completion>, cx: &Context<'_>) {
        for record in &records {
            let entry = self.state.entries.entry(record.key.clone()).or_default();
            entry.latest = record.change.next_header(entry.latest);
            entry.pending_records += 1;
        }

        if !records.is_empty() || completion.is_some() {
            self.writes.push(Write::new(records, completion, Cause::Node), cx.now.mono);
        }
    }

    /// Deletes the state of the share-partitions whose topic no longer exists.
    pub(super) fn delete_orphans(&mut self, cx: &Context<'_>) {
        let existing = self.state.entries.iter().filter(|(_, entry)| entry.latest.is_some());
        let orphans = existing.filter(|(key, _)| cx.image.topics.by_id(key.log.topic_id).is_none());
        let records = orphans.map(|(key, _)| StateRecord { key: key.clone(), change: Change::Tombstone }).collect();
        self.write(records, None, cx);
    }

    pub(super) fn survey(&mut self, survey: &mut Survey<'_>, cx: &Context<'_>) -> bool {
        if self.pacer.spend(1 + self.state.entries.len(), cx.now.mono).is_err() {
            return false;
        }

        for (SharePartitionKey { group, log }, entry) in self.state.entries.iter() {
            let topic = survey.topic(log.topic_id).filter(|topic| topic.hold.lists(group));
            if topic.is_some_and(|topic| topic.partitions.contains(&log.partition)) {
                let header = entry.committed.as_ref().map(|state| state.header);
                survey.add(*log, group, header.and_then(|header| Some((header.start_offset?, header.known_loss))));
            }
        }
        true
    }

    /// Proposes to delete the records that were already redundant at the previous call.
    pub(super) fn prune(&mut self, cx: &Context<'_>) {
        self.delete_orphans(cx);
        let first_needed = self.state.first_needed_offset();
        self.shared.prunable.push((self.log, self.state.usage.next_log_start(first_needed)));
    }

    /// Writes old snapshots again, so that idle share-partitions do not keep the log from being pruned.
    pub(super) fn write_cold_snapshots(&mut self, cx: &Context<'_>) {
        let first_needed = self.state.first_needed_offset();
        let count = self.state.entries.len();
        let cold_below = self.state.usage.next_cold_offset(first_needed, count);
        let cold =
            self.state.entries.iter().filter(|(_, it)| it.committed.is_some() && it.snapshot_offset < cold_below);
        let records = cold
            .filter_map(|(key, _)| {
                Some(StateRecord { key: key.clone(), change: snapshot(self.latest_state(key)?, cx) })
            })
            .collect();
        self.write(records, None, cx);
    }

    fn schedule(&mut self, timer: Timer, cx: &Context<'_>) {
        let interval_ms = match timer {
            Timer::Prune => cx.config.share_state.prune_interval_ms,
            Timer::ColdSnapshots => cx.config.share_state.cold_snapshot_interval_ms,
        };
        self.timers.set(timer, cx.now.mono.plus_ms(interval_ms));
    }
}

fn check_leader(latest: Option<Header>, leader_epoch: LeaderEpoch) -> Result<Header, ErrorCode> {
    let latest = latest.ok_or(UNINITIALIZED)?;
    let is_fenced = leader_epoch.get() >= 0 && leader_epoch < latest.leader_epoch;
    if is_fenced { Err(ErrorCode::FencedLeaderEpoch) } else { Ok(latest) }
}

fn initialize(
    latest: Option<Header>,
    state_epoch: i32,
    start_offset: Option<Offset>,
    known_loss: KnownLoss,
    cx: &Context<'_>,
) -> Result<Option<Change>, ErrorCode> {
    if let Some(latest) = latest.filter(|latest| (0..=latest.state_epoch).contains(&state_epoch)) {
        // A repeated request must not discard the deliveries since the first one (apache/kafka#23190). The same epoch
        // is otherwise accepted, because Apache Kafka 4.4.0 resets offsets without a new epoch (KAFKA-20910).
        let is_same_epoch = state_epoch == latest.state_epoch;
        if is_same_epoch && (start_offset.is_none() || start_offset == latest.start_offset) {
            // A successor of this coordinator may have deleted the state.
            return Ok(cx.may_be_fenced.then(|| Change::Update(State { header: latest, batches: Vec::new() })));
        }

        if !is_same_epoch || latest.has_progress {
            return Err(ErrorCode::FencedStateEpoch);
        }
    }

    let before = latest.unwrap_or(Header { snapshot_epoch: -1, ..Default::default() });
    let header = Header {
        state_epoch: state_epoch.max(before.state_epoch),
        start_offset,
        delivery_complete_count: if start_offset.is_some() { 0 } else { -1 },
        created_at: cx.now.wall,
        known_loss,
        has_progress: false,
        ..before
    };
    Ok(Some(snapshot(State { header, batches: Vec::new() }, cx)))
}

fn snapshot(mut state: State, cx: &Context<'_>) -> Change {
    state.header.snapshot_epoch = state.header.snapshot_epoch.wrapping_add(1);
    state.header.written_at = cx.now.wall;
    Change::Snapshot(state)
}
