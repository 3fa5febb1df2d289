//! Executes the steps of a broker's rounds, and its deletions of remote segments.

use std::sync::Arc;

use ottla_collections::{OrdMap, OrdSet, Order as _};
use ottla_storage_api::log::StorageErrorKind;
use ottla_storage_api::remote::LogBackup;
use ottla_storage_api::remote::{
    BackupJob, BackupProgress, BackupRound, BackupStep, HistoryId, MetadataBackup, SegmentDeletion,
};

use super::Backup;
use super::audit::{Findings, packs_below};
use super::catalog::{Catalog, Object, Stamp};
use super::change::Change;
use super::commit::Commit;
use super::copy::Copier;
use super::entries::{Appender, Body, Owner};
use super::final_upload::Turn;
use super::manifest::LogCopy;
use super::packer::Packer;
use crate::remote::RemoteStorage;
use crate::remote::bucket::Outcome;
use crate::remote::manifest::{partition_dir, stem};

/// What a broker keeps between its jobs. A round is one `Read` job, `Copy` jobs until nothing is left, and on one
/// broker `Sweep` jobs.
///
/// # Invariants
///
/// - An entry refers only to objects whose upload has succeeded.
/// - `unfinished` is dropped whenever the catalog is read from scratch, because its objects may be gone too.
#[derive(Debug, Default)]
pub(in crate::remote) struct Writer {
    appender: Appender,
    findings: Findings,
    /// The work of a job that has failed.
    unfinished: Option<Commit>,
}

/// The copy of a partition on which its leader has work to do.
struct OutdatedCopy<'a> {
    leader: &'a LogBackup,
    old: Arc<LogCopy>,
    /// What has been confirmed about `old`.
    stamp: Option<Stamp>,
}

impl RemoteStorage {
    /// Executes one step of a round.
    pub(in crate::remote) async fn back_up(&self, job: &BackupJob) -> Outcome<BackupProgress> {
        let backup = self.backup();
        let mut writer = self.writer.lock().await;
        let mut progress = BackupProgress::default();
        match &job.step {
            BackupStep::Read { audits } => self.read_catalog(&mut writer, &backup, job, *audits).await?,
            BackupStep::Copy { round, max_bytes } => {
                let commit = self.copy(&mut writer, &backup, job, round, *max_bytes).await?;
                progress.has_more = commit.has_more || !Arc::ptr_eq(&commit.round, round);
                progress.truncated = commit.truncated.iter().map(|log| (*log, commit.entry)).collect();
                progress.errors = commit.errors;

                let catalog = writer.appender.catalog()?;
                let has_advanced = commit.reports_deletions || !commit.turns.is_empty();
                progress.has_more |= has_advanced && !Turn::all(catalog, round, commit.broker).is_empty();
                progress.released_logs = catalog.released_logs(round);
                progress.released_transactions = catalog.released_transactions(round);
            }
            BackupStep::Sweep => progress.has_more = backup.sweep(&mut writer.appender, job.history).await?,
        }

        progress.uploaded_bytes = std::mem::take(&mut writer.appender.sent_bytes);
        let catalog = writer.appender.catalog()?;
        progress.summary = catalog.summary();
        progress.missing = writer.findings.describe_lost_segment(catalog);

        if writer.findings.has_lost_metadata(catalog) {
            progress.summary.metadata_end = None;
        }

        Ok(progress)
    }

    /// Reads the new entries, or all if `audits`. After reading all of them, also compares them with the store.
    async fn read_catalog(&self, writer: &mut Writer, backup: &Backup, job: &BackupJob, audits: bool) -> Outcome<()> {
        if audits {
            writer.appender.reload(backup, job.history).await?;
        }
        writer.appender.open(backup, Catalog::new(job.history), job.now).await?;

        if writer.appender.has_reloaded {
            backup.check_conditional_writes().await?;
            writer.findings = backup.audit(writer.appender.catalog()?, self.config.node_id).await?;
            // Its objects may have disappeared too.
            writer.unfinished = None;
            writer.appender.has_reloaded = false;
        }

        Ok(())
    }

    /// Uploads what the catalog lacks, appends the entry that commits it, and then a checkpoint if one is due.
    /// Continues the work of a failed job instead, if there is any.
    async fn copy(
        &self,
        writer: &mut Writer,
        backup: &Backup,
        job: &BackupJob,
        round: &Arc<BackupRound>,
        max_bytes: u64,
    ) -> Outcome<Commit> {
        let commit = match writer.unfinished.take() {
            Some(commit) => commit,
            None => {
                self.check_continuity(&mut writer.appender, round.metadata_end).await?;
                self.read_logs(writer.appender.catalog()?, &writer.findings, job, round, max_bytes).await?
            }
        };

        let commit = writer.unfinished.insert(commit);
        commit.upload(backup, &mut writer.appender.sent_bytes).await?;

        // The upload may have taken long.
        writer.appender.sync(backup, job.history).await?;
        writer.appender.append(backup, Some(job.now), &|catalog| commit.changes(catalog).map(Body::Changes)).await?;

        let commit = writer.unfinished.take().expect("the commit has just been stored");
        writer.appender.append(backup, None, &|catalog| checkpoint_if_due(catalog, round.retention_ms)).await?;
        Ok(commit)
    }

    /// Reads as much of what the catalog lacks as one job may upload.
    async fn read_logs(
        &self,
        catalog: &Catalog,
        findings: &Findings,
        job: &BackupJob,
        round: &Arc<BackupRound>,
        max_bytes: u64,
    ) -> Outcome<Commit> {
        let broker = self.config.node_id;
        let packer = Packer::new(broker, catalog.point.number, job.id, self.config.chunk_bytes, max_bytes);
        let mut copier = self.copier(catalog, findings, job, round, packer);
        let snapshot = match &round.metadata {
            Some(metadata) => add_snapshot(metadata, catalog, findings, &mut copier.packer),
            None => None,
        };

        let outdated = outdated_copies(catalog, round, &copier);
        let has_garbage =
            catalog.is_behind(round) || outdated.iter().any(|copy| copier.has_garbage(copy.leader, &copy.old));

        // Neither the deleted partitions nor the others may take all of the space.
        let mut errors = Vec::new();
        let withheld_bytes = copier.packer.withhold_half();
        let turns = copier.take_turns(catalog, round, &mut errors).await?;
        copier.packer.add_space(withheld_bytes);

        let mut copies = OrdMap::new();
        for OutdatedCopy { leader, old, stamp } in outdated {
            if copier.packer.is_full() {
                break;
            }

            match copier.update(leader, &old, stamp).await {
                Ok(new) if new == *old => {}
                Ok(new) => _ = copies.insert(leader.log, (old, new)),
                Err(error) if error.kind == StorageErrorKind::Remote => return Err(error),
                Err(error) => errors.push(error),
            }
        }

        // Each change can leave other packs partly unused, so a purge ends only with a job that finds none.
        let is_purge_open = copier.is_purging && has_garbage;
        let has_more = (copier.packer.is_full() || is_purge_open) && (!copies.is_empty() || snapshot.is_some());
        let unsent = copier.packer.finish();
        Ok(Commit {
            broker: broker.get(),
            round: Arc::clone(round),
            entry: catalog.point.number,
            objects: unsent.iter().map(|(name, content)| (Arc::clone(name), Object::of(content))).collect(),
            unsent,
            last_batch: if snapshot.is_some() { self.metadata_fingerprint(round.metadata_end).await? } else { None },
            snapshot,
            truncated: copier.truncated,
            copies,
            turns,
            reports_deletions: !catalog.report_deletions(round).is_empty(),
            lost: findings.lost.clone(),
            purge: if is_purge_open { catalog.purged } else { copier.purge },
            has_more,
            errors,
        })
    }

    /// Prepares the work on the round's partitions, and selects the packs whose parts have to move.
    fn copier(
        &self,
        catalog: &Catalog,
        findings: &Findings,
        job: &BackupJob,
        round: &BackupRound,
        packer: Packer,
    ) -> Copier<'_> {
        let purge = if round.delays_purge { catalog.purged } else { round.requests.purge };
        let led_logs = round.logs.iter().filter_map(|leader| catalog.log(leader.log));
        let is_purging = led_logs.clone().any(|log| log.stamp.map_or(0, |stamp| stamp.purge) < purge);

        let mut retired: OrdSet<_> = findings.lost.iter().chain(&findings.sparse).cloned().collect();
        if is_purging {
            // The parts of other leaders count as unused, because they may be about to delete them.
            retired.extend(packs_below(100, catalog, led_logs));
        }

        Copier { storage: self, packer, now: job.now, retired, purge, is_purging, truncated: Vec::new() }
    }

    /// Returns whether the store has a backup of this history.
    pub(in crate::remote) async fn has_backup(&self, history: HistoryId) -> Outcome<bool> {
        Ok(self.writer.lock().await.appender.sync(&self.backup(), history).await? == Owner::Own)
    }

    /// Releases the segments that a restore point may need, and deletes the others unless another backup holds them.
    pub(in crate::remote) async fn delete(&self, job: &SegmentDeletion) -> Outcome<()> {
        let backup = self.backup();
        let mut stems: OrdSet<Arc<str>> = job.segments.iter().map(|segment| stem(segment).into()).collect();
        if job.is_topic_deleted
            && let Some(first) = job.segments.first()
        {
            stems.extend(backup.list_own_segments(&partition_dir("", &first.topic, first.log), job.history).await?);
        }

        let mut writer = self.writer.lock().await;
        if writer.appender.sync(&backup, job.history).await? == Owner::Own {
            let held = &writer.appender.catalog()?.segments;
            // A round that is in progress may be about to add any segment.
            let is_released = |stem: &Arc<str>| job.has_backups || held.contains_key(stem);
            let released: Vec<_> = stems.iter().filter(|stem| is_released(stem)).cloned().collect();
            stems.retain(|stem| !is_released(stem));

            if !released.is_empty() {
                let release = |_: &Catalog| Some(Body::Changes(vec![Change::Release(released.clone())]));
                writer.appender.append(&backup, None, &release).await?;
            }
        }

        drop(writer);
        backup.delete_segments(stems.into_iter().collect(), job.history).await?;
        for segment in &job.segments {
            self.cache.evict(segment.id);
        }
        Ok(())
    }
}

/// Returns the copies that the round has to update, in the order in which it does so.
fn outdated_copies<'a>(catalog: &Catalog, round: &'a BackupRound, copier: &Copier<'_>) -> Vec<OutdatedCopy<'a>> {
    let mut outdated = Vec::new();
    for leader in &round.logs {
        let known = catalog.log(leader.log);
        let old = known.map(|log| Arc::clone(&log.copy)).unwrap_or_default();

        let is_deleted = known.is_none() && !catalog.is_behind(round);
        let is_deposed = old.leader_epoch().is_some_and(|epoch| epoch > leader.leader_epoch);
        if !is_deleted && !is_deposed && copier.has_work(leader, &old) {
            outdated.push(OutdatedCopy { leader, old, stamp: known.and_then(|log| log.stamp) });
        }
    }

    // A rewrite or a large backlog must not delay the other partitions.
    outdated.order_by_key(|OutdatedCopy { leader, old, .. }| {
        let backlog = leader.offsets.end.get() - old.current.copied_end().get();
        (old.rewrite.is_some(), backlog)
    });
    outdated
}

/// Returns a checkpoint without the expired restore points, if one is due.
fn checkpoint_if_due(catalog: &Catalog, retention_ms: i64) -> Option<Body> {
    if !catalog.is_checkpoint_due(retention_ms) {
        return None;
    }

    let mut catalog = catalog.clone();
    catalog.raise_floor(retention_ms);
    Some(Body::Checkpoint(Box::new(catalog)))
}

/// Returns the object with the metadata, unless the catalog's is as recent. Uploads no snapshot twice.
fn add_snapshot(new: &MetadataBackup, catalog: &Catalog, findings: &Findings, packer: &mut Packer) -> Option<Arc<str>> {
    match &catalog.metadata {
        Some(old) if old.end_offset > new.end_offset.get() => return None,
        Some(old) if !findings.has_lost_metadata(catalog) => {
            if old.end_offset == new.end_offset.get() {
                return None;
            }
            if catalog.objects.get(&old.snapshot) == Some(&Object::of(&new.snapshot)) {
                return Some(Arc::clone(&old.snapshot));
            }
        }
        Some(_) | None => {}
    }

    Some(packer.add_snapshot(new.snapshot.clone()))
}
