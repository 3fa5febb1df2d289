//! Writes the log of one partition. Nothing here modifies the bucket.

use std::ops::Range;
use std::sync::Arc;

use bytes::Bytes;
use ottla_protocol::ids::{LeaderEpoch, Offset, Timestamp, Uuid};
use ottla_protocol::log::{LogId, LogOpen, LogPrefix, LogRestart, LogState, LogWrite, PendingBatch};
use ottla_protocol::records::{EndTxn, TransactionResult, batches, end_txn_batch};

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

impl RemoteStorage {
    /// Writes the log that `plan` describes, and aborts its open transactions in `leader_epoch`. That must be later
    /// than any epoch of the source. Continues where an earlier call has stopped.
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
        (leader_epoch, now): (LeaderEpoch, Timestamp),
        rewrite: &(dyn Fn(Bytes) -> Bytes + Sync),
    ) -> Outcome<RestoredLog> {
        let PartitionPlan { log, local_start, ref epochs, .. } = *plan;
        let start = plan.offsets.start;
        let mut prefix = None;
        if start < local_start
            && let Some(anchor) = plan.lineage.from(Offset::new(local_start.get() - 1)).first()
        {
            prefix = Some(LogPrefix { epochs: epochs.clone(), ..self.load_prefix(&anchor.segment).await? });
        }

        let logs = Arc::clone(&self.logs);
        let known = epochs.clone();
        let offsets = plan.offsets.clone();
        let LogState { log_dir, log_end_offset: mut end, .. } = self
            .blocking(move || {
                let state = logs.open(&open)?;
                let valid_end =
                    known.first_difference(&state.derived.epochs(), &(start..state.log_end_offset.min(offsets.end)));
                if valid_end > local_start
                    && state.log_start_offset <= start
                    && state.local_log_start_offset <= local_start
                {
                    return logs.truncate(log, valid_end);
                }

                match prefix {
                    Some(prefix) => logs.restart(&LogRestart { log, log_start_offset: start, prefix }),
                    None => logs.truncate_fully(log, start),
                }
            })
            .await?;

        let mut loss = None;
        let resumed_at = end;
        for part in plan.parts.iter().filter(|part| part.end > resumed_at.get()) {
            let key = backup.key(&part.pack);
            let Some(bytes) = backup.download_part(part).await? else {
                let reason = damaged(&key, "it is missing or has a wrong checksum, so the log ends before it").detail;
                loss = Some(Loss { offsets: end..plan.offsets.end, reason });
                break;
            };

            let mut missing = Vec::new();
            for batch in batches(&bytes).flatten() {
                let header = batch.header();
                if header.next_offset() <= end {
                    continue;
                }

                let epoch = header.leader_epoch.or_else(|| epochs.epoch_at(header.last_offset()));
                let rewritten = rewrite(bytes.slice_ref(batch.bytes()));
                let pending = PendingBatch::parse(rewritten, header.base_offset, epoch.unwrap_or(LeaderEpoch::new(0)));
                missing.push(pending.ok_or_else(|| damaged(&key, "a batch is invalid"))?);
            }

            let logs = Arc::clone(&self.logs);
            end = self
                .blocking(move || {
                    // The log start offset may be inside the first batch.
                    if let Some(first) = missing.first()
                        && first.base_offset < end
                    {
                        if end == start {
                            logs.truncate_fully(log, first.base_offset)?;
                        } else {
                            logs.truncate(log, first.base_offset)?;
                        }
                    }

                    Ok(logs.append(&LogWrite { log, batches: missing, now })?.log_end_offset)
                })
                .await?;
        }

        let logs = Arc::clone(&self.logs);
        self.blocking(move || Ok(RestoredLog { loss, ..finish(&logs, (log, log_dir), start..end, leader_epoch, now)? }))
            .await
    }
}

/// Aborts the open transactions, which would hold back the last stable offset forever, and commits the log.
fn finish(
    logs: &LogManager,
    (log, log_dir): (LogId, Uuid),
    offsets: Range<Offset>,
    epoch: LeaderEpoch,
    now: Timestamp,
) -> Outcome<RestoredLog> {
    let producers = logs.inspect_log(log, |log| Ok(log.derived().producers()))?;
    let open = producers.iter().filter(|(_, state)| state.current_txn_first_offset.is_some());
    let mut batches = Vec::new();
    for ((producer_id, state), offset) in open.zip(offsets.end.get()..) {
        let coordinator_epoch = state.coordinator_epoch.unwrap_or(0);
        let marker = EndTxn { producer_id, producer_epoch: state.epoch, coordinator_epoch, timestamp: now };
        let batch = end_txn_batch(&marker, TransactionResult::Abort);
        batches.extend(PendingBatch::parse(batch, Offset::new(offset), epoch));
    }

    let aborted_transactions = batches.len();
    let end =
        if batches.is_empty() { offsets.end } else { logs.append(&LogWrite { log, batches, now })?.log_end_offset };
    logs.flush(log, end)?;
    logs.update_high_watermark(log, end);

    let start = logs.advance_log_start(log, offsets.start)?;
    Ok(RestoredLog { offsets: start..end, log_dir, aborted_transactions, loss: None })
}
