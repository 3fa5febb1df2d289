//! Finds damage in the metadata log's directory, and replaces a damaged log (docs/adr/0020-metadata-repair.md).
//!
//! The startup scan runs before log recovery, which would truncate the log at a corrupt batch without telling a torn
//! write from the loss of committed records.

use std::io::ErrorKind;
use std::path::Path;
use std::sync::Arc;
use std::sync::atomic::Ordering;

use bytes::Bytes;
use ottla_protocol::ids::{LogId, Offset, PartitionId};
use ottla_storage_api::log::{
    LogState, MetadataDamage, MetadataFile, MetadataLoss, MetadataRebuild, StartupScan, StorageError,
};

use super::LogManager;
use super::metadata_batches::{IntactBatch, Segments, UNBOUNDED, check_snapshot, intact_prefix, read_from};
use crate::error::{IoResultExt, failed_midway, into_fatal};
use crate::files::names::{self, FileKind, METADATA_TOPIC, QUORUM_STATE};
use crate::files::{checkpoint, partition_metadata};
use crate::log::Checkpointed;
use crate::segment::remove_if_exists;

/// Suffix of a file that was set aside. Apache Kafka ignores such a file, but rejects an unknown directory.
const DAMAGED: &str = ".damaged";
/// Suffix of a complete segment that has yet to replace all other segments.
const REBUILT: &str = ".rebuilt";
/// The file that holds the intact batches from beyond the damage.
const SALVAGED: &str = "salvaged-batches";
/// The bytes at the start of a damaged snapshot that are searched for its voter set.
const SNAPSHOT_HEADER_BYTES: usize = 64 * 1024;

/// The last epoch and the end offset of a log or a snapshot, ordered by the epoch first.
#[derive(Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord)]
struct LogEnd {
    epoch: i32,
    offset: Offset,
}

impl LogEnd {
    fn after(batch: &IntactBatch) -> Self {
        Self { epoch: batch.epoch(), offset: batch.header.next_offset() }
    }
}

impl LogManager {
    /// Fills in the fields of the startup scan that describe the metadata log's directory.
    pub(super) fn scan_metadata(&self, found: &mut StartupScan) -> Result<(), StorageError> {
        self.finish_rebuild()?;

        let dir = self.metadata_path();
        let if_present = |content: std::io::Result<Bytes>| match content {
            Err(error) if error.kind() == ErrorKind::NotFound => None,
            content => Some(content.unwrap_or_default()),
        };
        found.quorum_state = if_present(self.read_in_metadata(QUORUM_STATE)?);

        let bootstrap = self.metadata_log_dir().path.join("bootstrap.checkpoint");
        found.bootstrap = if_present(read_from(self.disk.as_ref(), &bootstrap, 0)?);

        let mut details = Vec::new();
        let mut lost_end = LogEnd::default();
        for (end_offset, epoch) in self.snapshots()?.into_iter().rev() {
            match self.read_checked_snapshot(end_offset, epoch)? {
                Ok(bytes) => {
                    found.snapshot = Some((end_offset, epoch, bytes));
                    break;
                }
                Err(detail) => {
                    lost_end = lost_end.max(LogEnd { epoch, offset: end_offset });
                    details.push(detail);
                }
            }
        }

        let snapshot = match found.snapshot {
            Some((offset, epoch, _)) => LogEnd { epoch, offset },
            None => LogEnd::default(),
        };

        let checkpointed = self.metadata_log_dir().checkpointed(&(Arc::from(METADATA_TOPIC), PartitionId::new(0)));
        let (segments, start) = self.read_segments_at_startup(checkpointed, snapshot.offset)?;
        details.extend(self.check_derived_files(&segments, checkpointed, start));

        if start > snapshot.offset && details.is_empty() {
            details.push(format!("{} has no snapshot that reaches its log start offset, {start}", dir.display()));
        }

        found.has_metadata_checkpoint = checkpointed.recovery_point.is_some_and(|flushed| flushed > Offset::ZERO);
        found.has_metadata_records = snapshot.offset > Offset::ZERO || !segments.batches.is_empty();
        lost_end.offset = lost_end.offset.max(start);
        (found.metadata_damage, found.salvaged_batches) = assess(segments, snapshot, checkpointed, lost_end, details);

        if found.salvaged_batches.is_empty() {
            found.salvaged_batches = intact_prefix(&self.read_in_metadata(SALVAGED)?.unwrap_or_default());
        }

        found.salvaged_snapshot = self.read_damaged_snapshot_header(snapshot.offset);
        Ok(())
    }

    /// Reads the segments that recovery or the quorum may read. Returns them with the log start offset.
    fn read_segments_at_startup(
        &self,
        checkpointed: Checkpointed,
        snapshot_end: Offset,
    ) -> Result<(Segments, Offset), StorageError> {
        let dir = self.metadata_path();
        let bases = self.bases_of(FileKind::Log)?;
        let start = checkpointed.start.max(bases.first().copied()).unwrap_or_default();
        let from = start.min(snapshot_end);

        let flushed = checkpointed.recovery_point.unwrap_or_default();
        let needed = segments_from(&bases, from);
        let mut segments = Segments::read(self.disk.as_ref(), &dir, needed, from.min(flushed))?;
        let end = segments.batches.last().map(|last| last.header.next_offset()).max(bases.last().copied());

        match needed.first() {
            Some(first) if *first > snapshot_end => {
                segments.add_hole(&dir, "lacks a snapshot or a segment", snapshot_end..*first, false);
            }
            // A reset of the log checkpoints the new start offset before it deletes the segments.
            None if start != snapshot_end => segments.add_hole(&dir, "has no segment", snapshot_end..UNBOUNDED, false),
            Some(_) | None => {}
        }

        let end = end.unwrap_or_default();
        if segments.holes.iter().all(|hole| hole.offsets.end != UNBOUNDED) {
            if end.max(start) < flushed {
                let last = bases.last().map_or(dir.clone(), |base| FileKind::Log.path(&dir, *base));
                let problem = format!("ends early: the log was flushed up to offset {flushed}");
                segments.add_hole(&last, &problem, end..UNBOUNDED, false);
            } else if end > Offset::ZERO && self.bases_of(FileKind::OffsetIndex)?.last() > bases.last() {
                segments.add_hole(&dir, "has an index without a segment", end..UNBOUNDED, true);
            }
            return Ok((segments, start));
        }

        // A torn write at the very end is normal after a power loss, and log recovery removes it.
        segments.holes.retain(|hole| {
            let is_torn_tail = hole.may_be_torn && hole.offsets == (end..UNBOUNDED);
            !is_torn_tail || end < flushed || checkpointed.is_clean
        });

        Ok((segments, start))
    }

    /// Compares `partition.metadata` and the leader epoch checkpoint with what they should contain.
    fn check_derived_files(&self, segments: &Segments, checkpointed: Checkpointed, start: Offset) -> Option<String> {
        let disk = self.disk.as_ref();
        let dir = self.metadata_path();
        let topic_id = partition_metadata::read(disk, &dir);
        if topic_id.is_ok_and(|id| id.is_some_and(|id| id != LogId::METADATA.topic_id)) {
            return Some(format!("{} has a wrong topic id", dir.join(partition_metadata::NAME).display()));
        }

        let path = dir.join(checkpoint::LEADER_EPOCHS);
        let epochs = checkpoint::read_epochs(disk, &path).ok().filter(|epochs| !epochs.is_empty())?;
        let flushed = checkpointed.recovery_point?;
        for batch in &segments.batches {
            let base_offset = batch.header.base_offset;
            if base_offset < start || batch.header.next_offset() > flushed {
                continue;
            }

            let (started, _) = epochs.split_at(epochs.partition_point(|(_, from)| *from <= base_offset));
            if started.last().is_none_or(|(epoch, _)| epoch.get() != batch.epoch()) {
                return Some(format!("{} disagrees with the batch at offset {base_offset}", path.display()));
            }
        }

        None
    }

    /// Returns the intact batches at the start of the latest damaged snapshot that ends after `offset`.
    fn read_damaged_snapshot_header(&self, offset: Offset) -> Bytes {
        let is_later = |name: &&String| {
            let original = name.split_once(DAMAGED).map_or(name.as_str(), |(original, _)| original);
            names::parse_metadata_snapshot(original).is_some_and(|(end_offset, _)| end_offset > offset)
        };

        let names = self.metadata_names().unwrap_or_default();
        let content = names.iter().rfind(is_later).and_then(|name| self.read_in_metadata(name).ok()?.ok());
        let content = content.unwrap_or_default();
        Bytes::copy_from_slice(&intact_prefix(&content.slice(..content.len().min(SNAPSHOT_HEADER_BYTES))))
    }

    /// Verifies the open metadata log, the given snapshot, and that `quorum-state` has the given content. Returns a
    /// description of each damaged file. A damaged snapshot or `quorum-state` is set aside.
    ///
    /// # Errors
    /// Fails if the log is not open, its log directory is offline, or a file cannot be opened or renamed.
    pub fn verify_metadata(
        &self,
        snapshot: Option<(Offset, i32)>,
        quorum_state: &[u8],
    ) -> Result<Vec<(MetadataFile, String)>, StorageError> {
        self.with_log(LogId::METADATA, |_, log| {
            let dir = self.metadata_path();
            let offsets = log.offsets();

            let bases = self.bases_of(FileKind::Log)?;
            let needed = segments_from(&bases, offsets.start);
            let mut segments = Segments::read(self.disk.as_ref(), &dir, needed, offsets.start)?;
            let end = segments.batches.last().map(|last| last.header.next_offset()).max(bases.last().copied());
            if needed.first().is_none_or(|first| *first > offsets.start) || end != Some(offsets.end) {
                segments.add_hole(&dir, "lacks a segment or the end of one", offsets.start..offsets.end, false);
            }

            let mut damaged = Vec::new();
            if let Some(hole) = segments.holes.into_iter().next() {
                damaged.push((MetadataFile::Segment, hole.detail));
            }

            if let Some((end_offset, epoch)) = snapshot
                && let Err(detail) = self.verify_snapshot(end_offset, epoch)?
            {
                damaged.push((MetadataFile::Snapshot, detail));
            }

            if !self.read_in_metadata(QUORUM_STATE)?.is_ok_and(|content| content == quorum_state) {
                self.set_aside(QUORUM_STATE)?;
                let detail = format!("{} is missing or corrupt", dir.join(QUORUM_STATE).display());
                damaged.push((MetadataFile::QuorumState, detail));
            }

            Ok(damaged)
        })
    }

    /// Sets a snapshot aside if it is damaged, and describes the damage.
    pub(super) fn verify_snapshot(&self, end_offset: Offset, epoch: i32) -> Result<Result<(), String>, StorageError> {
        let checked = self.read_checked_snapshot(end_offset, epoch)?.map(drop);
        if checked.is_err() {
            self.set_aside(&names::metadata_snapshot(end_offset, epoch))?;
        }
        Ok(checked)
    }

    fn read_checked_snapshot(&self, end_offset: Offset, epoch: i32) -> Result<Result<Bytes, String>, StorageError> {
        let name = names::metadata_snapshot(end_offset, epoch);
        let content = self.read_in_metadata(&name)?.map_err(|error| format!("cannot be read ({error})"));
        let checked = content.and_then(|bytes| check_snapshot(&bytes).map(|()| bytes));
        let path = self.metadata_path().join(name);
        Ok(checked.map_err(|problem| format!("{} {problem} (offsets below {end_offset})", path.display())))
    }

    /// Sets a corrupt `quorum-state` file aside.
    ///
    /// # Errors
    /// Fails if the metadata log directory is offline, or on an I/O error.
    pub fn set_aside_quorum_state(&self) -> Result<(), StorageError> {
        let log_dir = self.metadata_log_dir();
        log_dir.check_online()?;
        self.set_aside(QUORUM_STATE).map_err(|error| self.handle_error(log_dir, error))
    }

    /// Replaces the segments of the metadata log, which may be open, and opens the new log.
    ///
    /// # Errors
    /// After [`StorageErrorKind::Full`](ottla_storage_api::log::StorageErrorKind::Full) the log is unchanged.
    pub fn rebuild_metadata_log(&self, rebuild: &MetadataRebuild) -> Result<LogState, StorageError> {
        let log_dir = self.metadata_log_dir();
        log_dir.check_online()?;

        let replace = || {
            if !rebuild.salvaged.is_empty() {
                self.replace_in_metadata(SALVAGED, &rebuild.salvaged)?;
            }
            self.replace_in_metadata(&format!("{:020}.log{REBUILT}", rebuild.start.get()), &rebuild.batches)?;

            if let Some((_, log)) = self.logs.write().remove(&LogId::METADATA) {
                log_dir.open_logs.fetch_sub(1, Ordering::Relaxed);
                log.mark_deleted();
            }

            log_dir.unopened.lock().insert(names::partition_dir(METADATA_TOPIC, PartitionId::new(0)));
            self.finish_rebuild().and_then(|()| self.open(&rebuild.open)).map_err(failed_midway)
        };
        replace().map_err(|error| self.handle_error(log_dir, error))
    }

    /// If there is a rebuilt segment, makes it the only segment. Can be repeated after a crash at any step.
    fn finish_rebuild(&self) -> Result<(), StorageError> {
        let disk = self.disk.as_ref();
        let dir = self.metadata_path();
        let names = self.metadata_names()?;
        let Some(segment) = names.iter().find_map(|name| name.strip_suffix(REBUILT)) else { return Ok(()) };

        for name in &names {
            match names::parse_segment_file(name) {
                Some((_, FileKind::Log, "")) => self.set_aside(name)?,
                Some((_, _, "")) => remove_if_exists(disk, &dir.join(name))?,
                Some(_) | None => {}
            }
        }

        remove_if_exists(disk, &dir.join(checkpoint::LEADER_EPOCHS))?;
        remove_if_exists(disk, &dir.join(partition_metadata::NAME))?;

        for (end_offset, epoch) in self.snapshots()? {
            let _ = self.verify_snapshot(end_offset, epoch)?;
        }

        let log_dir = self.metadata_log_dir();
        log_dir.checkpoints.remove(&names::partition_dir(METADATA_TOPIC, PartitionId::new(0)));
        self.write_checkpoints(log_dir)?;

        let sync = || disk.sync_dir(&dir).map_err(into_fatal).context("flush", &dir);
        sync()?;

        let path = dir.join(segment);
        disk.rename(&names::append_suffix(&path, REBUILT), &path).context("rename", &path)?;
        sync()
    }

    /// Renames a file, if it exists, so that it is neither used nor deleted.
    fn set_aside(&self, name: &str) -> Result<(), StorageError> {
        let dir = self.metadata_path();
        let names = self.metadata_names()?;

        let mut candidates = (1..).map(|number| format!("{name}{DAMAGED}-{number}"));
        let unused = candidates.find(|candidate| !names.contains(candidate)).unwrap_or_default();
        match self.disk.rename(&dir.join(name), &dir.join(unused)) {
            Err(error) if error.kind() == ErrorKind::NotFound => Ok(()),
            renamed => renamed.context("rename", &dir.join(name)),
        }
    }

    fn read_in_metadata(&self, name: impl AsRef<Path>) -> Result<std::io::Result<Bytes>, StorageError> {
        read_from(self.disk.as_ref(), &self.metadata_path().join(name), 0)
    }

    /// Returns the sorted base offsets of the files of one kind.
    fn bases_of(&self, kind: FileKind) -> Result<Vec<Offset>, StorageError> {
        let names = self.metadata_names()?;
        let files = names.iter().filter_map(|name| names::parse_segment_file(name));
        Ok(files.filter(|(_, found, suffix)| *found == kind && suffix.is_empty()).map(|(base, ..)| base).collect())
    }
}

/// Returns the base offsets of the segment that contains `offset` and of all later segments.
fn segments_from(bases: &[Offset], offset: Offset) -> &[Offset] {
    bases.get(bases.partition_point(|base| *base <= offset).saturating_sub(1)..).unwrap_or_default()
}

/// Works out which records survive. Returns the damage, if any, and the intact batches beyond the first lost record.
///
/// `snapshot` is the epoch and end offset of the latest intact snapshot, `known_end` is a position that the log is
/// known to have reached, and `details` describes the damage to files other than the segments.
fn assess(
    Segments { batches, holes }: Segments,
    snapshot: LogEnd,
    checkpointed: Checkpointed,
    known_end: LogEnd,
    mut details: Vec<String>,
) -> (Option<MetadataDamage>, Bytes) {
    details.extend(holes.iter().map(|hole| hole.detail.clone()));
    if details.is_empty() {
        return (None, Bytes::new());
    }

    let (covered, later) = batches.split_at(batches.partition_point(|it| it.header.next_offset() <= snapshot.offset));
    // The log diverges from a fetched snapshot if the node crashed before it could reset the log.
    let is_stale = covered
        .last()
        .map(LogEnd::after)
        .is_some_and(|last| last.offset == snapshot.offset && last.epoch != snapshot.epoch);

    let mut end = snapshot;
    let mut count = 0;
    if !is_stale {
        for batch in later {
            if batch.header.base_offset > end.offset || batch.epoch() < end.epoch {
                break;
            }
            end = LogEnd::after(batch);
            count += 1;
        }
    }

    let (intact, salvaged) = later.split_at(count);
    let flushed = checkpointed.recovery_point.unwrap_or_default();

    // After a clean shutdown, the recovery point is the log end offset.
    let is_whole = checkpointed.is_clean
        && salvaged.is_empty()
        && checkpointed.recovery_point.is_some()
        && flushed.max(snapshot.offset) == end.offset;

    let hole = if is_whole {
        None
    } else {
        holes.iter().filter(|hole| hole.offsets.end > end.offset).min_by_key(|hole| hole.offsets.start)
    };

    let is_certain = hole.is_some_and(|hole| !hole.may_be_torn || checkpointed.is_clean);
    let loss = if is_certain || end.offset < flushed.max(known_end.offset) {
        let last = salvaged.last().map_or(end, LogEnd::after);
        let reached_epoch = last.epoch.max(end.epoch).max(known_end.epoch);
        let reached_offset = last.offset.max(end.offset.next()).max(flushed).max(known_end.offset);
        MetadataLoss::Certain(reached_epoch, reached_offset)
    } else if hole.is_some() {
        MetadataLoss::Possible
    } else {
        MetadataLoss::None
    };

    let join =
        |batches: &[IntactBatch]| Bytes::from(batches.iter().map(|it| &it.bytes[..]).collect::<Vec<_>>().concat());
    let start = intact.first().map_or(snapshot.offset, |first| first.header.base_offset);
    (Some(MetadataDamage { detail: details.join("; "), start, intact: join(intact), loss }), join(salvaged))
}
