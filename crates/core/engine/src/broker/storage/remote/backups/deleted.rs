//! Tracks the deleted partitions until the backup needs nothing more of them from this broker (ADR 0037).
//!
//! Every broker reports a deletion that it has seen, and those with a complete replica also keep their logs.

use alloc::boxed::Box;
use alloc::format;
use alloc::string::String;
use alloc::sync::Arc;
use alloc::vec::Vec;

use ottla_collections::OrdMap;
use ottla_protocol::ids::{LogId, NodeId, ProducerId, Timestamp, TopicId, Uuid};
use ottla_storage_api::log::{DeletedLog, DeletedTopic, DiskJob};
use ottla_storage_api::remote::{
    BackupProgress, BackupRound, Completeness, DeletedLogBackup, LastTransaction, LocalLog, RestorableTopic,
};

use super::super::warn;
use crate::context::Context;
use crate::interface::effect::Effect;
use crate::primitives::time::Mono;

/// Bounds the memory while the store fails and clients keep deleting topics. It is enough for 100,000 partitions.
const MAX_BYTES: usize = 32 << 20;
const MAX_TRANSACTIONS: usize = 100_000;
/// Deletions belong to one burst while they are at most this far apart.
const BURST_GAP_MS: i64 = 30_000;
/// The pause between rounds just after a deletion. It grows during a burst, because any client can delete topics, and
/// each round then uploads the metadata.
const MIN_PAUSE_MS: i64 = 500;
const MAX_BURST_PAUSE_MS: i64 = 10_000;

/// The deleted logs, and the transactions that have ended in them, until a round releases them.
///
/// A log is first `Absent`. If the backup needs this broker's replica, it becomes `Closing`, and then `Kept` or
/// `KeptByLeader`, or `Absent` again after a failure. Invariant: `held_bytes` is the estimated memory of `logs`.
#[derive(Debug, Default)]
pub(crate) struct DeletedLogs {
    logs: OrdMap<LogId, Tracked>,
    /// The estimated memory of `logs`.
    held_bytes: usize,
    /// Each result, with the entry of the first round that has had it.
    transactions: OrdMap<(TopicId, ProducerId), (LastTransaction, Option<u64>)>,
    /// When the rounds have last received new work.
    changed_at: Mono,
    burst_started_at: Option<Mono>,
}

#[derive(Debug)]
struct Tracked {
    deleted: DeletedLog,
    local: LocalLog,
    /// The log directory of a kept log, if it was full at the deletion.
    full_dir: Option<Uuid>,
    was_leader: bool,
    first_entry: Option<u64>,
}

impl DeletedLogs {
    /// Continues with the logs that were kept before a restart.
    pub(crate) fn start(&mut self, kept: Vec<DeletedLog>) {
        for deleted in kept {
            self.track(deleted).local = LocalLog::Kept;
        }
    }

    /// Notes the partitions of a topic that is being deleted.
    pub(crate) fn describe(&mut self, logs: Vec<DeletedLog>, cx: &mut Context<'_>) {
        if self.held_bytes < MAX_BYTES {
            for deleted in logs {
                self.track(deleted);
            }
            self.on_changed(cx.now.mono);
        } else if let Some(topic) = logs.first().and_then(topic_of) {
            let reason =
                format!("too many deleted topics wait for the backup, so {} loses its last records", topic.name);
            warn(None, reason.into(), cx);
        }
    }

    fn track(&mut self, deleted: DeletedLog) -> &mut Tracked {
        self.logs.entry(deleted.log).or_insert_with(|| {
            self.held_bytes += memory_bytes(&deleted);
            Tracked { deleted, local: LocalLog::Absent, full_dir: None, was_leader: false, first_entry: None }
        })
    }

    /// Returns whether this broker has seen the record that deletes the log's topic.
    pub(crate) fn is_described(&self, log: LogId) -> bool {
        self.logs.get(&log).is_some_and(|tracked| tracked.deleted.partition.is_some())
    }

    /// Returns whether the backup may need the log that the broker `own` has of a deleted topic.
    pub(crate) fn needs(&self, log: LogId, own: NodeId) -> bool {
        match self.logs.get(&log) {
            Some(Tracked { local: LocalLog::Absent, deleted, .. }) => {
                deleted.partition.as_ref().is_none_or(|partition| partition.replicas.contains(&own))
            }
            Some(_) => false,
            None => self.held_bytes < MAX_BYTES,
        }
    }

    /// Starts the disk job that keeps a log which the backup [needs](Self::needs).
    pub(crate) fn keep(&mut self, log: LogId, full_dir: Option<Uuid>, was_leader: bool, cx: &mut Context<'_>) {
        self.on_changed(cx.now.mono);
        let tracked = self.track(DeletedLog { log, partition: None });
        tracked.local = LocalLog::Closing;
        tracked.full_dir = full_dir;

        // A broker that has skipped metadata may have been deposed.
        tracked.was_leader = was_leader && tracked.deleted.partition.is_some();
        cx.effects.push(Effect::Disk(DiskJob::KeepDeleted(Box::new(tracked.deleted.clone()))));
    }

    /// Notes that this broker's replica was deleted before it had a log.
    pub(crate) fn on_never_created(&mut self, log: LogId) {
        self.track(DeletedLog { log, partition: None }).local = LocalLog::NeverCreated;
    }

    /// Handles the end of any job that deletes or keeps a log.
    pub(crate) fn on_closed(&mut self, log: LogId, has_succeeded: bool) {
        let Some(tracked) = self.logs.get_mut(&log).filter(|tracked| tracked.local == LocalLog::Closing) else {
            return;
        };

        tracked.local = if !has_succeeded {
            LocalLog::Absent
        } else if tracked.was_leader {
            LocalLog::KeptByLeader
        } else {
            LocalLog::Kept
        };
    }

    /// Notes the result of a transaction. Without it, a restore reports that the result is unknown.
    pub(crate) fn add_transaction(&mut self, transaction: LastTransaction, now: Mono) {
        if self.transactions.len() < MAX_TRANSACTIONS {
            self.transactions.insert((transaction.topic_id, transaction.producer.id), (transaction, None));
            self.on_changed(now);
        }
    }

    pub(in crate::broker::storage::remote) fn is_empty(&self) -> bool {
        self.logs.is_empty() && self.transactions.is_empty()
    }

    pub(super) const fn changed_at(&self) -> Mono {
        self.changed_at
    }

    fn on_changed(&mut self, now: Mono) {
        if self.burst_started_at.is_none() || self.changed_at.plus_ms(BURST_GAP_MS) < now {
            self.burst_started_at = Some(now);
        }
        self.changed_at = now;
    }

    /// Returns the shortest pause between the rounds that upload deleted topics.
    pub(super) fn min_pause_ms(&self) -> i64 {
        let burst_ms = self.burst_started_at.map_or(0, |start| self.changed_at.since_us(start).cast_signed() / 1000);
        (burst_ms / 64).clamp(MIN_PAUSE_MS, MAX_BURST_PAUSE_MS)
    }

    pub(super) fn add_to(&mut self, round: &mut BackupRound) {
        for tracked in self.logs.values_mut() {
            let first_entry = *tracked.first_entry.get_or_insert(round.entry);
            round.deleted.push(DeletedLogBackup {
                deleted: tracked.deleted.clone(),
                local: tracked.local,
                first_entry,
            });
        }

        for (transaction, first_entry) in self.transactions.values_mut() {
            round.transactions.push((*transaction, *first_entry.get_or_insert(round.entry)));
        }
    }

    /// Deletes and forgets what the backup has released.
    pub(super) fn on_progress(&mut self, progress: &BackupProgress, cx: &mut Context<'_>) {
        for log in &progress.released_logs {
            self.release(*log, cx);
        }

        for transaction in &progress.released_transactions {
            self.transactions.remove(&(transaction.topic_id, transaction.producer.id));
        }
    }

    /// Deletes and forgets everything, because backups are off. A log that is closing waits for the next call.
    pub(in crate::broker::storage::remote) fn release_all(&mut self, cx: &mut Context<'_>) {
        let closed = self.logs.iter().filter(|(_, tracked)| tracked.local != LocalLog::Closing);
        for log in Vec::from_iter(closed.map(|(log, _)| *log)) {
            self.release(log, cx);
        }
        self.transactions.clear();
    }

    fn release(&mut self, log: LogId, cx: &mut Context<'_>) {
        if let Some(mut tracked) = self.logs.remove(&log) {
            self.held_bytes -= memory_bytes(&tracked.deleted);
            tracked.delete_log(cx);
        }
    }

    /// Gives up the logs that were deleted to free one of the `full` log directories, if they cannot be uploaded. The
    /// deletions are still reported, so a restore says what is missing.
    pub(super) fn give_up_logs(&mut self, full: &[Uuid], can_upload: impl Fn(TopicId) -> bool, cx: &mut Context<'_>) {
        let mut count = 0;
        for tracked in self.logs.values_mut() {
            let is_in_full_dir = tracked.full_dir.is_some_and(|id| full.contains(&id));
            if is_in_full_dir && !can_upload(tracked.deleted.log.topic_id) && tracked.delete_log(cx) {
                count += 1;
            }
        }

        if count > 0 {
            let reason = format!(
                "a log directory is full, so {count} logs of deleted topics are removed, although the backup may lack \
                 their last records"
            );
            warn(None, reason.into(), cx);
        }
    }

    /// Returns the topics `in_catalog`, followed by those that the broker `own` has yet to report.
    pub(super) fn list(&self, in_catalog: &[RestorableTopic], own: NodeId) -> Vec<RestorableTopic> {
        let mut topics = in_catalog.to_vec();
        for (log, tracked) in &self.logs {
            let is_listed = topics.last().is_some_and(|last| last.id == log.topic_id)
                || in_catalog.binary_search_by_key(&log.topic_id, |topic| topic.id).is_ok();
            if let Some(topic) = topic_of(&tracked.deleted)
                && topic.is_restorable
                && !is_listed
            {
                topics.push(RestorableTopic {
                    id: log.topic_id,
                    name: Arc::clone(&topic.name),
                    deleted_at: Timestamp::new(topic.deleted_at_ms),
                    partitions: usize::try_from(topic.partitions).unwrap_or(0),
                    offsets: 0,
                    size_bytes: 0,
                    completeness: Completeness::Uploading(describe_unreported(topic, own), Some(own)),
                });
            }
        }

        topics
    }
}

impl Tracked {
    /// Returns `false` if no log is kept.
    fn delete_log(&mut self, cx: &mut Context<'_>) -> bool {
        let is_kept = matches!(self.local, LocalLog::Kept | LocalLog::KeptByLeader);
        if is_kept {
            self.local = LocalLog::Absent;
            cx.effects.push(Effect::Disk(DiskJob::Delete(self.deleted.log)));
        }
        is_kept
    }
}

fn describe_unreported(topic: &DeletedTopic, own: NodeId) -> String {
    format!("the last records of {}: broker {own} has not reached the store since the deletion", topic.name)
}

fn topic_of(deleted: &DeletedLog) -> Option<&DeletedTopic> {
    deleted.partition.as_ref().map(|partition| &*partition.topic)
}

fn memory_bytes(deleted: &DeletedLog) -> usize {
    topic_of(deleted).map_or(size_of::<Tracked>(), DeletedTopic::bytes_per_partition)
}
