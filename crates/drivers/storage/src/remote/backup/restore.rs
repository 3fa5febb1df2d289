//! Plans the restore of a partition, and writes its log. Nothing here modifies the bucket.

use std::ops::Range;
use std::sync::Arc;

use bytes::Bytes;
use futures_util::FutureExt as _;
use ottla_collections::OrdMap;
use ottla_protocol::ids::{LeaderEpoch, Offset, Timestamp, Uuid};
use ottla_protocol::log::{LogId, LogOpen, LogPrefix, LogRestart, LogState, LogWrite, PendingBatch, StorageErrorKind};
use ottla_protocol::records::{BatchView, EndTxn, TransactionResult, batches, end_txn_batch};
use ottla_protocol::remote::{Lineage, RemoteSegment};

use super::Backup;
use super::manifest::{LogManifest, exists, writer_of};
use crate::LogManager;
use crate::remote::RemoteStorage;
use crate::remote::bucket::{Outcome, concurrently, damaged};
use crate::remote::manifest::{INDEXES, LOG, MANIFEST, Manifest, key, partition_dir};

/// What the backup has of one partition.
#[derive(Debug, Clone)]
pub struct PartitionPlan {
    /// The partition.
    pub log: LogId,
    /// The offsets of the restored log, before any open transactions are aborted.
    pub offsets: Range<Offset>,
    /// The remote segments, which the restored log uses where they are.
    pub lineage: Lineage,
    /// The number of bytes to download.
    pub size_bytes: u64,
    /// The records that are listed in the backup, but cannot be restored.
    pub losses: Vec<Loss>,
    manifest: LogManifest,
    /// The epoch of the leader that has written the manifest, if there is one.
    writer: Option<LeaderEpoch>,
}

/// Records whose object is missing or damaged.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Loss {
    /// Their offsets, or `None` if the list of the partition's records is itself lost.
    pub offsets: Option<Range<Offset>>,
    /// What is wrong.
    pub reason: String,
}

/// A log that has been restored.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct RestoredLog {
    /// Its offsets.
    pub offsets: Range<Offset>,
    /// The log directory that has it.
    pub log_dir: Uuid,
    /// The number of transactions that were open at the end of the backup, and have been aborted.
    pub aborted_transactions: usize,
    /// The highest id of any producer that the log knows, or -1.
    pub max_producer_id: i64,
    /// The records at the end of the plan that were left out, because a downloaded object is damaged.
    pub loss: Option<Loss>,
}

impl PartitionPlan {
    /// Returns the plan of a log without records.
    #[must_use]
    pub fn empty(log: LogId) -> Self {
        let (lineage, losses, manifest) = Default::default();
        Self { log, offsets: Offset::ZERO..Offset::ZERO, lineage, size_bytes: 0, losses, manifest, writer: None }
    }

    /// Records that the leader in `epoch` has confirmed a backup up to `end`, which is a loss if less was found.
    pub fn expect_backup(&mut self, backup: &Backup, (epoch, end): (LeaderEpoch, Offset)) {
        let (dir, listed_end) = (backup.log_dir(self.log), self.manifest.offsets().end);
        match self.writer {
            None if self.losses.is_empty() => {
                self.losses.push(Loss { offsets: None, reason: format!("{dir} has no manifest") });
            }
            // After an unclean election, a later leader can have fewer records.
            Some(writer) if writer <= epoch && listed_end < end => {
                self.lose(listed_end..end, &format!("the latest manifest in {dir} is missing"));
            }
            None | Some(_) => {}
        }
    }

    /// Returns the leader epoch of the last record.
    #[must_use]
    pub fn latest_epoch(&self) -> Option<LeaderEpoch> {
        self.manifest.epochs().latest()
    }

    fn lose(&mut self, offsets: Range<Offset>, reason: &str) {
        self.losses.push(Loss { offsets: Some(offsets), reason: reason.to_owned() });
    }
}

impl Backup {
    /// Finds the records of a partition, and checks that their objects exist and have the right sizes.
    ///
    /// The log starts after any records that are missing at its start, and ends before any part that is missing later.
    /// A missing remote segment between others leaves a gap, which cannot be read.
    ///
    /// # Errors
    /// A request has failed.
    pub async fn plan(&self, topic: &str, log: LogId) -> Outcome<PartitionPlan> {
        let mut plan = PartitionPlan::empty(log);
        let objects = self.list_log(log).await?;
        plan.manifest = match self.read_manifest(log, &objects).await {
            Err(error) if error.kind == StorageErrorKind::RemoteCorrupt => {
                return Ok(PartitionPlan { losses: vec![Loss { offsets: None, reason: error.detail }], ..plan });
            }
            Ok(None) if objects.iter().any(|(_, size)| *size > 0) => {
                let reason = format!("{} has batches but no manifest", self.log_dir(log));
                return Ok(PartitionPlan { losses: vec![Loss { offsets: None, reason }], ..plan });
            }
            other => other?.unwrap_or_default(),
        };
        plan.writer = writer_of(&objects);
        plan.offsets = plan.manifest.offsets();
        let (mut parts, listed_end) = (std::mem::take(&mut plan.manifest.parts), plan.offsets.end);
        let mut local_start = Offset::new(plan.manifest.uploaded_end);
        if plan.offsets.start < local_start {
            let remote = plan.offsets.start..local_start;
            let mut segments = self.list_segments(topic, log).await?;
            // The local log needs the producer state at its start, which only the end of a segment provides.
            let anchor_end = loop {
                plan.lineage = Lineage::ending_with_whole_segment(&segments, &plan.manifest.epochs(), &remote);
                match plan.lineage.from(remote.start).iter().rfind(|link| link.is_whole()) {
                    Some(link) if self.has_damaged_indexes(&link.segment).await? => {
                        segments.retain(|segment| segment.id != link.segment.id);
                    }
                    anchor => break anchor.map(|link| link.offsets.end),
                }
            };
            let mut from = remote.start;
            while let Some(gap) = plan.lineage.first_gap(&(from..remote.end)) {
                from = gap.end;
                plan.offsets.start = if gap.start == remote.start { gap.end } else { plan.offsets.start };
                let dir = partition_dir(&self.key_prefix, topic, log);
                plan.lose(gap, &format!("their segment in {dir} lacks one of its three objects, or has a damaged one"));
            }
            if plan.offsets.start < remote.end && anchor_end < Some(remote.end) {
                local_start = anchor_end.unwrap_or(plan.offsets.start);
                parts.clear();
            }
        }
        if plan.offsets.start == local_start {
            let missing = parts.iter().take_while(|part| !exists(part, &objects)).count();
            if let Some(last) = parts.drain(..missing).next_back() {
                plan.lose(
                    local_start..last.offsets().end,
                    &format!("{} is missing or truncated", self.key(log, &last.name)),
                );
                (plan.offsets.start, local_start) = (last.offsets().end, last.offsets().end);
            }
        }
        let missing = parts.iter().position(|part| !exists(part, &objects));
        let missing = missing.and_then(|at| parts.drain(at..).next()).map(|part| self.key(log, &part.name));
        plan.offsets.end = parts.last().map_or(local_start, |last| last.offsets().end);
        if plan.offsets.end < listed_end {
            let cause = missing.unwrap_or_else(|| "a remote segment".to_owned());
            plan.lose(
                plan.offsets.end..listed_end,
                &format!("{cause} is missing or truncated, so the log ends before it"),
            );
        }
        plan.size_bytes = parts.iter().map(|part| part.size_bytes).sum();
        (plan.manifest.parts, plan.manifest.uploaded_end) = (parts, local_start.get());
        Ok(plan)
    }

    async fn has_damaged_indexes(&self, segment: &RemoteSegment) -> Outcome<bool> {
        let get = async |suffix| self.bucket.get(&key(&self.key_prefix, segment, suffix), None).await;
        let checksum = get(MANIFEST).await?.and_then(|bytes| Manifest::decode(&bytes).ok()?.indexes_checksum());
        Ok(checksum.is_some() && checksum != get(INDEXES).await?.map(|bytes| crc32c::crc32c(&bytes)))
    }

    /// Returns the segments whose three objects exist, sorted by their first offset.
    async fn list_segments(&self, topic: &str, log: LogId) -> Outcome<Vec<Arc<RemoteSegment>>> {
        let sizes: OrdMap<String, u64> =
            self.bucket.list(&partition_dir(&self.key_prefix, topic, log)).await?.into_iter().collect();
        let segment_of = |bytes: Option<Bytes>| {
            let manifest = Manifest::decode(&bytes?).ok()?;
            let segment = manifest.to_segment().filter(|segment| segment.log == log)?;
            let stored_bytes = manifest.chunks(u32::MAX).ok()?.last().map_or(0, |last| last.stored.end);
            let has = |suffix, size| sizes.get(&key(&self.key_prefix, &segment, suffix)) == Some(&size);
            (has(LOG, stored_bytes) && has(INDEXES, manifest.indexes_bytes())).then(|| Arc::new(segment))
        };
        let manifests = sizes.keys().filter(|key| key.ends_with(MANIFEST));
        let requests = manifests.map(|key| self.bucket.get(key, None).map(move |it| it.map(segment_of)).boxed());
        let mut segments: Vec<_> = concurrently(requests.collect()).await?.into_iter().flatten().collect();
        segments.sort_by_key(|segment| segment.offsets.start);
        Ok(segments)
    }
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
        let (log, start, epochs) = (plan.log, plan.offsets.start, plan.manifest.epochs());
        let local_start = Offset::new(plan.manifest.uploaded_end);
        let anchor = plan.lineage.from(Offset::new(local_start.get() - 1)).first().filter(|_| start < local_start);
        let prefix = match anchor {
            Some(link) => Some(LogPrefix { epochs: epochs.clone(), ..self.load_prefix(&link.segment).await? }),
            None => None,
        };
        let (logs, known, offsets) = (Arc::clone(&self.logs), epochs.clone(), plan.offsets.clone());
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
        for part in plan.manifest.parts.iter().filter(move |part| part.end > end.get()) {
            let key = backup.key(log, &part.name);
            let bytes = self.bucket.get(&key, None).await?.filter(|bytes| crc32c::crc32c(bytes) == part.crc32c);
            let Some(bytes) = bytes else {
                let reason = damaged(&key, "it is missing or has a wrong checksum, so the log ends before it").detail;
                loss = Some(Loss { offsets: Some(end..plan.offsets.end), reason });
                break;
            };
            let new = batches(&bytes).flatten().filter(|batch| batch.header().next_offset() > end);
            let to_append = |batch: BatchView<'_>| {
                let epoch = batch.header().leader_epoch.or_else(|| epochs.epoch_at(batch.header().last_offset()));
                PendingBatch::parse(
                    rewrite(bytes.slice_ref(batch.bytes())),
                    batch.header().base_offset,
                    epoch.unwrap_or(LeaderEpoch::new(0)),
                )
            };
            let batches =
                new.map(to_append).collect::<Option<Vec<_>>>().ok_or_else(|| damaged(&key, "a batch is invalid"))?;
            let logs = Arc::clone(&self.logs);
            end = self
                .blocking(move || {
                    // The log start offset may be inside the first batch.
                    if let Some(first) = batches.first().filter(|first| first.base_offset < end) {
                        let _ = if end == start {
                            logs.truncate_fully(log, first.base_offset)
                        } else {
                            logs.truncate(log, first.base_offset)
                        }?;
                    }
                    Ok(logs.append(&LogWrite { log, batches, now })?.log_end_offset)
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
    let markers = open.zip(offsets.end.get()..).filter_map(|((producer_id, state), offset)| {
        let coordinator_epoch = state.coordinator_epoch.unwrap_or(0);
        let marker = EndTxn { producer_id, producer_epoch: state.epoch, coordinator_epoch, timestamp: now };
        PendingBatch::parse(end_txn_batch(&marker, TransactionResult::Abort), Offset::new(offset), epoch)
    });
    let batches: Vec<_> = markers.collect();
    let aborted_transactions = batches.len();
    let end =
        if batches.is_empty() { offsets.end } else { logs.append(&LogWrite { log, batches, now })?.log_end_offset };
    logs.flush(log, end)?;
    logs.update_high_watermark(log, end);
    let start = logs.advance_log_start(log, offsets.start)?;
    let max_producer_id = producers.iter().map(|(id, _)| id.get()).max().unwrap_or(-1);
    Ok(RestoredLog { offsets: start..end, log_dir, aborted_transactions, max_producer_id, loss: None })
}
