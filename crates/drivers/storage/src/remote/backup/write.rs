//! Brings the backup of a partition up to date.
//!
//! A job uploads the new batches, then a manifest, and then deletes what that manifest no longer needs. It keeps no
//! state, so it also replaces whatever has disappeared from the bucket.
//!
//! A deposed leader may still run a job. It must not delete the parts that its successor has adopted, so a leader
//! writes a claim before it reads the manifest, and looks for later claims after it has written its own manifest. Of
//! two leaders, at least one therefore sees what the other has written.
//!
//! The same protects remote segments. A leader deletes those below the start of its backup, so a job fails if it sees
//! a later leader, and a later leader never lowers that start.

use std::ops::Range;

use bytes::{Bytes, BytesMut};
use ottla_collections::OrdSet;
use ottla_protocol::ids::Offset;
use ottla_protocol::log::{EpochCache, LogId, LogRead, StorageErrorKind};
use ottla_protocol::remote::LogBackup;

use super::Backup;
use super::manifest::{Kind, LogManifest, Name, Part, exists, writer_of};
use crate::log::{Destination, Log};
use crate::remote::RemoteStorage;
use crate::remote::bucket::{Outcome, unavailable};

/// The size from which a part takes no further batches, in chunks.
const PART_CHUNKS: u64 = 2;

/// The state of the local log.
struct View {
    /// From the log start offset to the high watermark.
    committed: Range<Offset>,
    local_start: Offset,
    end: Offset,
    epochs: EpochCache,
    size_bytes: u64,
    /// `delete.retention.ms` if the log is compacted.
    delete_retention_ms: Option<i64>,
    /// The counts of truncations and of replaced segments.
    changes: (u64, u64),
}

impl View {
    fn of(log: &Log) -> Self {
        let (changes, offsets, config) = (log.changes(), log.offsets(), log.config());
        Self {
            committed: offsets.start..offsets.high_watermark,
            local_start: log.local_start(),
            end: offsets.end,
            epochs: log.epochs(),
            size_bytes: log.size_bytes(),
            delete_retention_ms: log.allows_gaps().then_some(config.delete_retention_ms),
            changes,
        }
    }
}

impl RemoteStorage {
    /// Returns the log start offset, below which the backup then needs nothing, and the end of the backup.
    pub(in crate::remote) async fn back_up_log(&self, job: &LogBackup) -> Outcome<Range<Offset>> {
        let (backup, log) = (self.backup(), job.log);
        let name = |kind, sequence| Name { leader_epoch: job.leader_epoch.get(), sequence, kind, number: 0 };
        let mut objects = backup.list_log(log).await?;
        if !objects.iter().any(|(it, _)| it.kind == Kind::Claim && it.leader_epoch >= job.leader_epoch.get()) {
            let claim = name(Kind::Claim, job.metadata_offset.get().unsigned_abs());
            self.bucket.put_bytes(&backup.key(log, claim), Bytes::new()).await?;
            objects = backup.list_log(log).await?;
        }
        let previous = match backup.read_manifest(log, &objects).await {
            Err(error) if error.kind == StorageErrorKind::RemoteCorrupt => None,
            other => other?,
        };
        let view = self.with_log(log, |log| Ok(View::of(log))).await?;
        let log_start = view.committed.start;
        let mut manifest = adopt(previous.unwrap_or_default(), &objects, &view, job);
        self.extend(&backup, &mut manifest, view, name(Kind::Batches, job.sequence), log).await?;
        let own = name(Kind::Manifest, job.sequence);
        self.bucket.put_bytes(&backup.key(log, own), manifest.encode()).await?;
        let objects = backup.list_log(log).await?;
        if objects.iter().any(|(it, _)| it.leader_epoch > own.leader_epoch) {
            return Err(unavailable(format!("a later leader has taken over the backup in {}", backup.log_dir(log))));
        }
        let needed: OrdSet<_> =
            manifest.parts.iter().chain(&manifest.abandoned).map(|it| Name::parse(&it.name)).collect();
        let is_obsolete = |it: &Name| {
            let is_own_claim = it.kind == Kind::Claim && it.leader_epoch == own.leader_epoch;
            *it < own && !is_own_claim && !needed.contains(&Some(*it))
        };
        let obsolete = objects.iter().map(|(it, _)| *it).filter(is_obsolete).map(|it| backup.key(log, it));
        self.bucket.delete_all(obsolete.collect()).await?;
        Ok(log_start..manifest.offsets().end)
    }

    /// Uploads the committed batches that `manifest` lacks, and adds them to it.
    async fn extend(
        &self,
        backup: &Backup,
        manifest: &mut LogManifest,
        mut view: View,
        mut name: Name,
        log: LogId,
    ) -> Outcome<()> {
        let (max_bytes, truncations) = (PART_CHUNKS * u64::from(self.config.chunk_bytes), view.changes.0);
        let mut target = view.committed.end;
        loop {
            let from = Offset::new(manifest.log_end_offset);
            let (mut bytes, end) = self.with_log(log, move |log| read(log, from..target, max_bytes)).await?;
            // Merge small parts like the digits of a counter, which keeps their number logarithmic.
            let (mut kept, mut size_bytes) = (manifest.parts.len(), bytes.len() as u64);
            for part in manifest.parts.iter().rev().take_while(|it| it.offsets().start >= view.local_start) {
                if part.size_bytes > 2 * size_bytes || part.size_bytes + size_bytes > max_bytes {
                    break;
                }
                (kept, size_bytes) = (kept - 1, size_bytes + part.size_bytes);
            }
            let mut offsets = from..end;
            if let Some(first) = manifest.parts.get(kept).map(|part| part.offsets().start) {
                let (merged, merged_end) = self.with_log(log, move |log| read(log, first..end, 2 * max_bytes)).await?;
                if merged_end == end {
                    (bytes, offsets.start) = (merged, first);
                    manifest.parts.truncate(kept);
                }
            }
            if end > from {
                name.number += 1;
                let (size_bytes, crc32c) = (bytes.len() as u64, crc32c::crc32c(&bytes));
                self.bucket.put_bytes(&backup.key(log, name), bytes).await?;
                manifest.parts.push(Part {
                    name: name.to_string(),
                    start: offsets.start.get(),
                    end: end.get(),
                    size_bytes,
                    crc32c,
                });
                manifest.log_end_offset = end.get();
            }
            let check = move |log: &Log| {
                Some(View::of(log)).filter(|it| it.changes.0 == truncations).ok_or_else(|| log.changed_error())
            };
            let previous = std::mem::replace(&mut view, self.with_log(log, check).await?);
            // Compaction may have removed records in favour of later ones, so those must be in the backup too.
            if view.delete_retention_ms.is_some() && view.changes != previous.changes {
                target = view.committed.end;
            }
            raise_start(manifest, view.committed.start);
            if Offset::new(manifest.log_end_offset) >= target {
                let epochs = view.epochs.slice(&manifest.offsets());
                manifest.leader_epochs = epochs.entries().iter().map(|(epoch, at)| (epoch.get(), at.get())).collect();
                return Ok(());
            }
            if end == from && manifest.log_end_offset == from.get() {
                // Local retention has overtaken the job. The next one starts after the uploaded segments.
                return self.with_log(log, |log| Err(log.changed_error())).await;
            }
        }
    }
}

/// Returns a manifest with the parts of `previous` that are still valid.
fn adopt(previous: LogManifest, objects: &[(Name, u64)], view: &View, job: &LogBackup) -> LogManifest {
    // This replica may have missed a deletion. After an unclean election, it may instead have other records there.
    let is_shared =
        |end: &Offset| *end <= view.end && view.epochs.epoch_at(Offset::new(end.get() - 1)) <= writer_of(objects);
    let log_start = Some(previous.offsets().start).filter(is_shared).unwrap_or_default().max(view.committed.start);
    let shared = view.committed.start.max(previous.offsets().start)..view.end.min(previous.offsets().end);
    let valid_end = view.epochs.first_difference(&previous.epochs(), &shared);
    let (mut parts, lost): (Vec<_>, _) = previous.parts.into_iter().partition(|part| part.offsets().end <= valid_end);
    // The backup of a compacted log is rewritten once it is mostly garbage, or may have missed a tombstone. A new
    // leader first waits until its high watermark has caught up, because the backup would otherwise lose its end.
    let is_stale = view.delete_retention_ms.filter(|_| view.committed.end >= valid_end).is_some_and(|retention_ms| {
        let size_bytes: u64 = parts.iter().map(|part| part.size_bytes).sum();
        size_bytes > 2 * view.size_bytes || job.now.get().saturating_sub(previous.timestamp_ms) >= retention_ms
    });
    let start = job.uploaded_end.max(log_start).get();
    let mut end = start;
    parts.retain(|part| {
        let is_next = !is_stale && (part.start..part.end).contains(&end) && exists(part, objects);
        end = if is_next { part.end } else { end };
        is_next
    });
    let abandoned = [previous.abandoned, lost].concat();
    let mut manifest = LogManifest {
        timestamp_ms: job.now.get(),
        uploaded_end: start,
        log_end_offset: end,
        parts,
        abandoned,
        ..Default::default()
    };
    raise_start(&mut manifest, log_start);
    manifest
}

fn raise_start(manifest: &mut LogManifest, start: Offset) {
    manifest.log_start_offset = manifest.log_start_offset.max(start.get());
    manifest.uploaded_end = manifest.uploaded_end.max(start.get());
    manifest.log_end_offset = manifest.log_end_offset.max(start.get());
    manifest.parts.retain(|part| part.end > start.get());
    manifest.abandoned.retain(|part| part.end > start.get());
}

/// Reads about `max_bytes` of verified batches. Returns them with the offset after them.
fn read(log: &Log, mut offsets: Range<Offset>, max_bytes: u64) -> Outcome<(Bytes, Offset)> {
    let mut bytes = BytesMut::new();
    while !offsets.is_empty() && (bytes.len() as u64) < max_bytes {
        let max_bytes = u32::try_from(max_bytes - bytes.len() as u64).unwrap_or(u32::MAX);
        let (from, upper) = (offsets.start, offsets.end);
        let read =
            LogRead { log: log.id, from, upper, max_bytes, at_least_one: true, with_aborted: false, is_recent: false };
        let slice = log.read(&read, Destination::Memory)?;
        let Some(batches) = slice.records.in_memory().filter(|batches| !batches.is_empty()) else { break };
        bytes.extend_from_slice(batches);
        offsets.start = slice.next_offset;
    }
    Ok((bytes.freeze(), offsets.start))
}

#[cfg(test)]
mod tests {
    use ottla_protocol::ids::{LeaderEpoch, Timestamp};

    use super::*;

    #[test]
    fn a_compacted_backup_is_not_rewritten_up_to_an_earlier_high_watermark() {
        let (name, end) = (Name { leader_epoch: 0, sequence: 1, kind: Kind::Batches, number: 1 }, Offset::new(10));
        let part = Part { name: name.to_string(), start: 0, end: end.get(), size_bytes: 100, crc32c: 0 };
        let previous = LogManifest {
            log_end_offset: end.get(),
            leader_epochs: vec![(0, 0)],
            parts: vec![part],
            ..Default::default()
        };
        let job = LogBackup {
            log: LogId::METADATA,
            leader_epoch: LeaderEpoch::new(1),
            sequence: 1,
            metadata_offset: Offset::ZERO,
            uploaded_end: Offset::ZERO,
            now: Timestamp::new(1),
        };
        for (high_watermark, kept_parts) in [(Offset::new(9), 1), (end, 0)] {
            let view = View {
                committed: Offset::ZERO..high_watermark,
                local_start: Offset::ZERO,
                end,
                epochs: previous.epochs(),
                size_bytes: 1,
                delete_retention_ms: Some(0),
                changes: (0, 0),
            };
            assert_eq!(adopt(previous.clone(), &[(name, 100)], &view, &job).parts.len(), kept_parts);
        }
    }
}
