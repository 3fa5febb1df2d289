//! Writes the log of one partition. Nothing here modifies the bucket.

use std::ops::Range;
use std::sync::Arc;

use bytes::Bytes;
use ottla_protocol::ids::{LeaderEpoch, LogId, Offset, Timestamp, Uuid};
use ottla_protocol::records::{EndTxn, TransactionResult, batches, end_txn_batch};
use ottla_storage_api::log::{LogOpen, LogPrefix, LogRestart, LogState, LogWrite, PendingBatch};

use super::Backup;
use super::plan::{Loss, PartitionPlan};
use crate::LogManager;
use crate::remote::RemoteStorage;
use crate::remote::bucket::{Outcome, damaged};

/// A log that has been restored.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct RestoredLog {
    /// Its offsets.
    pub offsets: Range<Offset>,
    /// The log directory that has it.
    pub log_dir: Uuid,
    /// The number of transactions that were open at the end of the backup, and have been aborted.
    pub aborted_transactions: usize,
    /// The records at the end of the plan that were left out, because a downloaded object is damaged.
    pub loss: Option<Loss>,
}

/// What a restore does with the transactions that are open at the end of a log.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum OpenTransactions {
    /// Appends their abort markers in this leader epoch, which must be later than any of the source.
    Abort(LeaderEpoch),
    /// Leaves them open, for a log whose next offsets belong to the records of another one.
    Keep,
}

impl RemoteStorage {
    /// Writes the log that `plan` describes, and commits it. Continues where an earlier call has stopped.
    ///
    /// `rewrite` may replace a batch with one that has the same offsets, and is called for each one that is downloaded.
    ///
    /// # Errors
    /// A request has failed, the indexes of the last remote segment are damaged, or the log cannot be written.
    pub async fn restore(
        &self,
        backup: &Backup,
        plan: &PartitionPlan,
        open: LogOpen,
        (transactions, now): (OpenTransactions, Timestamp),
        rewrite: &(dyn Fn(Bytes) -> Bytes + Sync),
    ) -> Outcome<RestoredLog> {
        let log = plan.log;
        let start = plan.offsets.start;
        let LogState { log_dir, log_end_offset: resumed_at, .. } = self.open_for_restore(plan, open).await?;

        let mut end = resumed_at;
        let mut loss = None;
        for part in plan.parts.iter().filter(|part| part.end > resumed_at.get()) {
            let key = backup.key(&part.pack);
            let Some(bytes) = backup.download_part(part).await? else {
                let reason = damaged(&key, "it is missing or has a wrong checksum, so the log ends before it").detail;
                loss = Some(Loss { offsets: end..plan.offsets.end, reason });
                break;
            };

            let batches =
                batches_from(end, &bytes, plan, rewrite).ok_or_else(|| damaged(&key, "a batch is invalid"))?;
            let logs = Arc::clone(&self.logs);
            end = self.blocking(move || append(&logs, &LogWrite::new(log, batches, now), start..end)).await?;
        }

        let logs = Arc::clone(&self.logs);
        let restored = self.blocking(move || finish(&logs, (log, log_dir), start..end, transactions, now)).await?;
        Ok(RestoredLog { loss, ..restored })
    }

    /// Opens the log, and keeps what an earlier call has restored of the same plan. If there is nothing to keep, the
    /// log restarts after the plan's remote segments.
    async fn open_for_restore(&self, plan: &PartitionPlan, open: LogOpen) -> Outcome<LogState> {
        let PartitionPlan { log, local_start, .. } = *plan;
        let Range { start, end } = plan.offsets;
        let epochs = plan.epochs.clone();

        let mut prefix = None;
        if start < local_start
            && let Some(anchor) = plan.lineage.from(Offset::new(local_start.get() - 1)).first()
        {
            prefix = Some(LogPrefix { epochs: epochs.clone(), ..self.load_prefix(&anchor.segment).await? });
        }

        let logs = Arc::clone(&self.logs);
        self.blocking(move || {
            let state = logs.open(&open)?;
            let valid_end = epochs.first_difference(&state.derived.epochs(), &(start..state.log_end_offset.min(end)));
            let has_front = state.log_start_offset <= start && state.local_log_start_offset <= local_start;
            if has_front && valid_end > local_start {
                return logs.truncate(log, valid_end);
            }

            match prefix {
                Some(prefix) => logs.restart(&LogRestart { log, log_start_offset: start, prefix }),
                None => logs.truncate_fully(log, start),
            }
        })
        .await
    }
}

/// Returns the rewritten batches of a part that end after offset `from`, or `None` if one is invalid.
fn batches_from(
    from: Offset,
    part: &Bytes,
    plan: &PartitionPlan,
    rewrite: &(dyn Fn(Bytes) -> Bytes + Sync),
) -> Option<Vec<PendingBatch>> {
    let mut pending = Vec::new();
    for batch in batches(part).flatten() {
        let header = batch.header();
        if header.next_offset() <= from {
            continue;
        }

        let epoch = header.leader_epoch.or_else(|| plan.epochs.epoch_at(header.last_offset()));
        let rewritten = rewrite(part.slice_ref(batch.bytes()));
        pending.push(PendingBatch::parse(rewritten, header.base_offset, epoch.unwrap_or(LeaderEpoch::new(0)))?);
    }

    Some(pending)
}

/// Appends batches to a log that has the offsets `restored`. Returns the new log end offset.
fn append(logs: &LogManager, write: &LogWrite, restored: Range<Offset>) -> Outcome<Offset> {
    // The log start offset may be inside the first batch.
    if let Some(first) = write.batches.first()
        && first.base_offset < restored.end
    {
        if restored.start == restored.end {
            logs.truncate_fully(write.log, first.base_offset)?;
        } else {
            logs.truncate(write.log, first.base_offset)?;
        }
    }

    Ok(logs.append(write)?.log_end_offset)
}

/// Returns a marker from `end` on for each open transaction, which would hold back the last stable offset forever.
fn abort_markers(
    logs: &LogManager,
    log: LogId,
    end: Offset,
    epoch: LeaderEpoch,
    now: Timestamp,
) -> Outcome<Vec<PendingBatch>> {
    let producers = logs.inspect_log(log, |log| Ok(log.derived().producers()))?;
    let open = producers.iter().filter(|(_, state)| state.current_txn_first_offset.is_some());
    let mut batches = Vec::new();
    for ((producer_id, state), offset) in open.zip(end.get()..) {
        let coordinator_epoch = state.coordinator_epoch.unwrap_or(0);
        let marker = EndTxn { producer_id, producer_epoch: state.epoch, coordinator_epoch, timestamp: now };
        let batch = end_txn_batch(&marker, TransactionResult::Abort);
        batches.extend(PendingBatch::parse(batch, Offset::new(offset), epoch));
    }

    Ok(batches)
}

/// Deals with the open transactions, and commits the log.
fn finish(
    logs: &LogManager,
    (log, log_dir): (LogId, Uuid),
    offsets: Range<Offset>,
    transactions: OpenTransactions,
    now: Timestamp,
) -> Outcome<RestoredLog> {
    let batches = match transactions {
        OpenTransactions::Abort(epoch) => abort_markers(logs, log, offsets.end, epoch, now)?,
        OpenTransactions::Keep => Vec::new(),
    };

    let aborted_transactions = batches.len();
    let end =
        if batches.is_empty() { offsets.end } else { logs.append(&LogWrite::new(log, batches, now))?.log_end_offset };
    logs.flush(log, end)?;
    logs.update_high_watermark(log, end);

    let start = logs.advance_log_start(log, offsets.start)?;
    Ok(RestoredLog { offsets: start..end, log_dir, aborted_transactions, loss: None })
}
