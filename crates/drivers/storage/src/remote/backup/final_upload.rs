//! Uploads the last records of deleted partitions from the logs that this broker has kept (ADR 0037).

use std::sync::Arc;

use ottla_collections::{OrdMap, OrdSet};
use ottla_protocol::ids::{LeaderEpoch, LogId, PartitionId};
use ottla_storage_api::log::{StorageError, StorageErrorKind};
use ottla_storage_api::remote::{BackupRound, Lineage, LocalLog, LogBackup};

use super::catalog::{Catalog, LogKey};
use super::change::{Change, LogChange};
use super::copy::Copier;
use super::manifest::{LogCopy, LogManifest};
use super::tombstone::{FinalCopy, Sources, Upload};
use crate::log::Log;
use crate::remote::bucket::Outcome;
use crate::remote::manifest::partition_dir;

/// This broker's turn at one deleted partition.
#[derive(Debug)]
pub(super) struct Turn {
    log: LogId,
    topic: Arc<str>,
    local: LocalLog,
    /// The state in the catalog, and what the turn makes of it.
    old: FinalCopy,
    copy: Arc<LogCopy>,
    sources: Sources,
}

impl Turn {
    /// Returns the turns that `broker` has to take.
    pub(super) fn all(catalog: &Catalog, round: &BackupRound, broker: i32) -> Vec<Self> {
        let mut turns = Vec::new();
        for (key, tombstone) in &catalog.deleted {
            let topic = tombstone.topic();
            let has_seen_deletion = topic.metadata_offset < round.metadata_end.get();
            if !has_seen_deletion || topic.purge_request < round.requests.purge {
                continue;
            }

            for (index, old) in &tombstone.partitions {
                let log = LogId { topic_id: key.0, partition: PartitionId::new(*index) };
                let local = local_log(round, log);
                if let Some(sources) = &old.sources
                    && is_turn_of(broker, local, sources, catalog)
                {
                    let topic = Arc::clone(&topic.name);
                    let copy = Arc::clone(&old.copy);
                    turns.push(Self { log, topic, local, old: old.clone(), copy, sources: sources.clone() });
                }
            }
        }

        turns
    }

    /// Returns the change to the catalog, unless the partition has changed there meanwhile.
    pub(super) fn to_change(&self, catalog: &Catalog) -> Option<Change> {
        let (_, current) = catalog.final_copy(self.log)?;
        if *current != self.old {
            return None;
        }
        Some(Change::DeletedLog(LogChange::between(LogKey(self.log), &self.old.copy, &self.copy), self.sources.clone()))
    }

    fn has_changed(&self) -> bool {
        self.copy != self.old.copy || Some(&self.sources) != self.old.sources.as_ref()
    }
}

fn local_log(round: &BackupRound, log: LogId) -> LocalLog {
    let index = round.deleted.binary_search_by_key(&log, |item| item.deleted.log).ok();
    index.and_then(|index| round.deleted.get(index)).map_or(LocalLog::Absent, |item| item.local)
}

/// Returns whether `broker` is the next pending replica or, if there is none, may try again with a log that it has.
fn is_turn_of(broker: i32, local: LocalLog, sources: &Sources, catalog: &Catalog) -> bool {
    match sources.turn(|other| catalog.brokers.contains_key(&other)) {
        Some(next) => next == broker && local != LocalLog::Closing,
        None => {
            let mut retrying = sources.brokers_with(Upload::Absent).chain(sources.brokers_with(Upload::Failed));
            matches!(local, LocalLog::Kept | LocalLog::KeptByLeader) && retrying.any(|other| other == broker)
        }
    }
}

impl Copier<'_> {
    /// Takes this broker's turns, as far as the packs have space. Returns those that have changed anything, and adds
    /// the errors of the logs that a later job has to try again to `errors`.
    pub(super) async fn take_turns(
        &mut self,
        catalog: &Catalog,
        round: &BackupRound,
        errors: &mut Vec<StorageError>,
    ) -> Outcome<Vec<Turn>> {
        let broker = self.storage.config.node_id.get();
        let mut turns = Turn::all(catalog, round, broker);
        for turn in &mut turns {
            if self.packer.is_full() {
                break;
            }

            let result = match turn.local {
                LocalLog::Absent => Ok(Upload::Absent),
                LocalLog::NeverCreated => Ok(Upload::Done),
                LocalLog::Closing => Ok(Upload::Pending),
                LocalLog::Kept | LocalLog::KeptByLeader => self.upload_kept(turn, catalog).await,
            };
            let upload = match result {
                Ok(upload) => upload,
                Err(error) => match error.kind {
                    StorageErrorKind::Remote => return Err(error),
                    StorageErrorKind::Full | StorageErrorKind::Io => {
                        errors.push(error);
                        Upload::Failed
                    }
                    StorageErrorKind::Offline => Upload::Absent,
                    StorageErrorKind::Corrupt | StorageErrorKind::Missing | StorageErrorKind::RemoteCorrupt => {
                        Upload::Damaged
                    }
                },
            };

            turn.sources.set(broker, upload);
            if upload == Upload::Done && turn.local == LocalLog::KeptByLeader {
                turn.sources.replicas = vec![(broker, Upload::Done)];
            }
        }

        turns.retain(Turn::has_changed);
        Ok(turns)
    }

    /// Extends the turn's copy from this broker's kept log. Returns `Pending` if a later job has to continue.
    async fn upload_kept(&mut self, turn: &mut Turn, catalog: &Catalog) -> Outcome<Upload> {
        let logs = Arc::clone(&self.storage.logs);
        let id = turn.log;
        let topic = Arc::clone(&turn.topic);
        let opened = self.storage.blocking(move || logs.open_kept(id, &topic)).await?;
        let log = &opened.log;
        let finished = match (opened.lost_below, self.storage.logs.is_kept_complete(id)) {
            (Some(_), _) => Upload::Damaged,
            (None, false) => Upload::DoneUnclean,
            (None, true) => Upload::Done,
        };

        if is_behind(log, &turn.copy.current) {
            // The copy's source may have failed before the end of its turn. What it has beyond this log was never
            // committed, so it starts no transaction that can commit.
            if !turn.sources.replicas.iter().any(|(_, upload)| upload.is_done()) {
                turn.sources.open_producers = open_producers(log);
            }
            return Ok(finished);
        }

        let offsets = log.offsets();
        let lineage = self.find_lineage(log, catalog).await?;
        let source = LogBackup {
            log: id,
            // Like a new leader, the reopened log shares no state with the last writer of the copy.
            leader_epoch: LeaderEpoch::new(turn.sources.leader_epoch).next(),
            // Its high watermark may lag behind the records that the leader has acknowledged.
            offsets: offsets.start..offsets.end,
            is_high_watermark_current: true,
            is_compacted: turn.copy.current.header.was_compacted,
            uploaded_end: lineage.uploaded_end(log.local_start()),
            lineage: Some(lineage),
        };
        turn.copy = Arc::new(self.update(&source, &turn.copy, None).await?);

        let header = &turn.copy.current.header;
        if !header.is_stale && header.end >= offsets.end.get() {
            turn.sources.open_producers = open_producers(log);
            return Ok(finished);
        }

        // Where the logs diverge, the copy has lost whole parts. The others must fill them in if this broker fails.
        if header.end < turn.old.copy.current.header.end {
            for (_, upload) in turn.sources.replicas.iter_mut().filter(|(_, upload)| upload.is_done()) {
                *upload = Upload::Pending;
            }
        }
        Ok(Upload::Pending)
    }

    /// Finds the remote segments of a kept log. `__remote_log_metadata` no longer lists them, and the copy may not list
    /// them yet. With backups, their objects outlast the deletion.
    async fn find_lineage(&self, log: &Log, catalog: &Catalog) -> Outcome<Lineage> {
        let offsets = log.offsets();
        if log.local_start() == offsets.start {
            return Ok(Lineage::default());
        }

        let backup = self.storage.backup();
        let dir = partition_dir("", &log.topic, log.id);
        let history = catalog.history().expect("only a catalog of the own history is kept");
        let mut stems: OrdSet<Arc<str>> = backup.list_own_segments(&dir, history).await?;

        // A restored cluster also has segments of its source.
        let prefix = format!("{dir}/");
        let known = catalog.segments.range(Arc::<str>::from(&*prefix)..);
        for (stem, held) in known.take_while(|(stem, _)| stem.starts_with(&prefix)) {
            if catalog.holds(held) {
                stems.insert(Arc::clone(stem));
            } else {
                stems.remove(stem);
            }
        }

        let segments = backup.find_segments(&log.topic, log.id, Vec::from_iter(stems)).await?;
        Ok(Lineage::new(&segments, &log.epochs(), &(offsets.start..offsets.end)))
    }
}

/// Returns whether a copy has come from a more recent log. As in an election, the last leader epoch counts first.
fn is_behind(log: &Log, copy: &LogManifest) -> bool {
    // The parts beyond the copy's end cannot be restored yet.
    match (log.epochs().latest(), copy.epochs().slice(&copy.offsets()).latest()) {
        (Some(own), Some(copied)) if own != copied => own < copied,
        _ => log.offsets().end < copy.offsets().end,
    }
}

/// Returns the id and the epoch of each producer that has an open transaction in `log`.
fn open_producers(log: &Log) -> OrdMap<i64, i16> {
    let mut open = OrdMap::new();
    log.derived().for_each_producer(|id, producer| {
        if producer.current_txn_first_offset.is_some() {
            open.insert(id.get(), producer.epoch.get());
        }
    });

    open
}
