//! The future log of a move between log directories: a copy of a log's files that catches up while the log is in use.
//!
//! The copy takes no locks. Instead it remembers which [`Segment`] each file came from, and how often that segment had
//! been truncated. Compaction and repairs replace the `Segment`, and retention removes it. So every change other than
//! an append makes the copy of a segment outdated, and the segment is then copied again.
//!
//! Reading ([`Log::read_chunk`]) and writing ([`FutureLog::write`]) are separate, so that the caller knows which of the
//! two log directories has failed.

use std::io::{self, IoSlice};
use std::path::{Path, PathBuf};
use std::sync::atomic::Ordering;
use std::sync::{Arc, Weak};

use ottla_collections::OrdMap;
use ottla_protocol::ids::Offset;
use ottla_storage_api::log::{MoveProgress, StorageError};
use parking_lot::RecursiveRwLockWriteGuard;

use super::{Log, LogOffsets};
use crate::FileMode;
use crate::disk::read_file;
use crate::error::{IoResultExt, corrupt, into_fatal};
use crate::files::names::{CUT, FileKind};
use crate::files::producer_snapshot;
use crate::segment::{Segment, Shared, remove_if_exists};

/// A future log. Everything that it has written is durable, except for the names of its files.
#[derive(Debug)]
pub(crate) struct FutureLog {
    shared: Shared,
    pub(crate) dir: PathBuf,
    /// By base offset.
    segments: OrdMap<Offset, Copied>,
}

/// The part of a segment that has been copied.
#[derive(Debug)]
struct Copied {
    source: Weak<Segment>,
    /// The value of [`Segment::truncations`] before the first byte was read.
    truncations: u64,
    size_bytes: u64,
    end_offset: Offset,
    /// Whether the segment is sealed, and all its files have been copied.
    is_complete: bool,
}

/// The next bytes of a log that its future log lacks.
#[derive(Debug)]
pub(crate) struct Chunk {
    base: Offset,
    /// The state of the segment's copy once it ends with `bytes`.
    copied: Copied,
    bytes: Vec<u8>,
    /// The segment's indexes and producer snapshot, if they are due.
    files: Vec<(FileKind, Vec<u8>)>,
    is_end_of_log: bool,
}

impl Copied {
    fn is_copy_of(&self, segment: &Arc<Segment>) -> bool {
        std::ptr::eq(self.source.as_ptr(), Arc::as_ptr(segment)) && self.truncations == segment.truncations()
    }
}

impl FutureLog {
    /// Creates an empty future log. Any files in `dir` are removed, because nothing shows what they are a copy of.
    pub(crate) fn create(shared: Shared, dir: PathBuf) -> Result<Self, StorageError> {
        let disk = shared.disk.as_ref();
        disk.create_dir_all(&dir).context("create", &dir)?;

        for entry in disk.list(&dir).context("list", &dir)?.iter().filter(|entry| !entry.is_dir) {
            remove_if_exists(disk, &dir.join(&entry.name))?;
        }
        Ok(Self { shared, dir, segments: OrdMap::new() })
    }

    /// Removes the segments that `log` no longer has, or has changed.
    pub(crate) fn remove_outdated(&mut self, log: &Log) -> Result<(), StorageError> {
        let segments = log.segments.read().clone();
        let is_outdated = |base: &Offset, copied: &Copied| {
            let at = segments.partition_point(|segment| segment.base < *base);
            segments.get(at).is_none_or(|segment| !copied.is_copy_of(segment))
        };

        let outdated = self.segments.iter().filter(|(base, copied)| is_outdated(base, copied));
        Vec::from_iter(outdated.map(|(base, _)| *base)).into_iter().try_for_each(|base| self.remove(base))
    }

    fn remove(&mut self, base: Offset) -> Result<(), StorageError> {
        let disk = self.shared.disk.as_ref();
        FileKind::ALL.iter().try_for_each(|kind| remove_if_exists(disk, &kind.path(&self.dir, base)))?;
        self.segments.remove(&base);
        Ok(())
    }

    /// Durably writes a chunk, and adds it to `progress`.
    pub(crate) fn write(&mut self, chunk: Chunk, progress: &mut MoveProgress) -> Result<(), StorageError> {
        let Chunk { base, copied, bytes, files, is_end_of_log } = chunk;
        let position = copied.size_bytes - bytes.len() as u64;
        if position == 0 && self.segments.contains_key(&base) {
            self.remove(base)?;
        }

        if position == 0 || !bytes.is_empty() {
            self.write_file(&FileKind::Log.path(&self.dir, base), position, &bytes)?;
        }

        files.iter().try_for_each(|(kind, content)| self.write_file(&kind.path(&self.dir, base), 0, content))?;
        progress.copied_bytes += bytes.len() as u64;
        progress.end_offset = copied.end_offset;
        progress.is_caught_up = is_end_of_log;
        self.segments.insert(base, copied);
        progress.size_bytes = self.segments.values().map(|copied| copied.size_bytes).sum();
        Ok(())
    }

    fn write_file(&self, path: &Path, position: u64, bytes: &[u8]) -> Result<(), StorageError> {
        let mode = if position == 0 { FileMode::CreateEmpty } else { FileMode::Write };
        let file = self.shared.disk.open(path, mode).context("open", path)?;
        if !bytes.is_empty() {
            file.write_at(position, &[IoSlice::new(bytes)]).context("write to", path)?;
        }
        file.sync_data().map_err(into_fatal).context("flush", path)
    }

    /// Adds the files that make a caught-up future log equal to `log` after a checkpoint, and returns it as a log.
    /// `snapshots` are the offsets of the producer snapshots of `log`, which must not change any more.
    pub(crate) fn complete(self, log: &Log, snapshots: &[Offset]) -> Result<Log, StorageError> {
        // Compaction removes the snapshots that it invalidates, also those of segments that it does not replace.
        for base in self.segments.keys().filter(|base| snapshots.binary_search(base).is_err()) {
            remove_if_exists(self.shared.disk.as_ref(), &FileKind::ProducerSnapshot.path(&self.dir, *base))?;
        }

        let future = log.load_copy(&self.shared, self.dir, log.active().base, None)?;
        future.epochs_file.mark_dirty();
        future.close().map(|()| future)
    }
}

impl Log {
    /// Reads up to `max_bytes` of the first segment that `future` does not have completely. The indexes of the active
    /// segment are included only if `is_frozen` says that the log cannot change.
    ///
    /// # Errors
    /// Fails as corrupt while the log has damage, because a repair changes a segment in place.
    pub(crate) fn read_chunk(
        &self,
        future: &FutureLog,
        max_bytes: u64,
        is_frozen: bool,
    ) -> Result<Chunk, StorageError> {
        if self.derived().has_damage() || self.first_suspect().is_some() {
            return Err(corrupt("copy", self.dir.display(), "the log has damage that must be repaired first"));
        }

        let copy_of = |segment: &Arc<Segment>| future.segments.get(&segment.base).filter(|it| it.is_copy_of(segment));
        self.with_segments(|| {
            let segments = self.segments.read().clone();
            let (active, sealed) = segments.split_last().expect("an open log always has a segment");
            let incomplete = sealed.iter().find(|segment| copy_of(segment).is_none_or(|it| !it.is_complete));
            let segment = incomplete.unwrap_or(active);
            let is_sealed = incomplete.is_some();

            let (truncations, position) =
                copy_of(segment).map_or_else(|| (segment.truncations(), 0), |it| (it.truncations, it.size_bytes));
            let state = segment.state();
            let size_bytes = state.size_bytes.clamp(position, position.saturating_add(max_bytes));
            let mut bytes = vec![0; usize::try_from(size_bytes - position).expect("a segment is smaller than 4 GiB")];
            segment.check_read(segment.file()?.read_exact_at(position, &mut bytes), segment.path())?;

            let is_at_end = size_bytes == state.size_bytes;
            let index = &segment.offset_index;
            let end_offset = if is_at_end {
                state.next_offset
            } else {
                segment.check_read(index.floor_offset(size_bytes), index.file().path())?
            };

            let source = Arc::downgrade(segment);
            let is_complete = is_at_end && is_sealed;
            Ok(Chunk {
                base: segment.base,
                copied: Copied { source, truncations, size_bytes, end_offset, is_complete },
                bytes,
                files: if is_complete || (is_at_end && is_frozen) { self.read_files(segment)? } else { Vec::new() },
                is_end_of_log: is_at_end && !is_sealed,
            })
        })
    }

    /// Returns a segment's indexes, including the entries that are only in memory, and the snapshot at its base offset.
    fn read_files(&self, segment: &Segment) -> Result<Vec<(FileKind, Vec<u8>)>, StorageError> {
        let offsets = segment.offset_index.file();
        let times = segment.time_index.file();
        let mut files = vec![
            (FileKind::OffsetIndex, segment.check_read(offsets.read_whole_entries(), offsets.path())?.into_flattened()),
            (FileKind::TimeIndex, segment.check_read(times.read_whole_entries(), times.path())?.into_flattened()),
        ];

        let aborted = segment.txn_index.file();
        let entries = segment.check_read(aborted.read_whole_entries(), aborted.path());
        let entries = entries.or_else(|error| self.on_corrupt_txn_index(segment.base, error))?;
        files.extend((!entries.is_empty()).then(|| (FileKind::TransactionIndex, entries.into_flattened())));

        let path = FileKind::ProducerSnapshot.path(&self.dir, segment.base);
        let snapshot = match read_file(self.disk(), &path, producer_snapshot::MAX_BYTES) {
            // Recovery would ignore this snapshot too.
            Err(error) if error.kind() == io::ErrorKind::InvalidData => None,
            other => segment.check_read(other, &path)?,
        };
        files.extend(snapshot.map(|content| (FileKind::ProducerSnapshot, content)));
        Ok(files)
    }

    /// Returns the offsets of the producer snapshots, sorted.
    pub(crate) fn snapshot_offsets(&self) -> Result<Vec<Offset>, StorageError> {
        producer_snapshot::list(self.disk(), &self.dir).context("list", &self.dir)
    }

    /// Returns whether the partition directory has bytes that recovery has kept for the operator.
    pub(crate) fn has_cut_files(&self) -> Result<bool, StorageError> {
        Ok(self.disk().list(&self.dir).context("list", &self.dir)?.iter().any(|entry| entry.name.ends_with(CUT)))
    }

    /// Returns a completed future log after its directory has been renamed to `dir`.
    pub(crate) fn renamed_to(&self, dir: PathBuf) -> Result<Self, StorageError> {
        let end = self.offsets().end;
        self.load_copy(&self.shared, dir, end, Some(end))
    }

    /// Returns a log with this log's state, for the copy of its files in `dir`. Nothing is recovered, and the derived
    /// state is shared. So the engine's handle stays valid, and producers keep the batches that a snapshot omits.
    fn load_copy(
        &self,
        shared: &Shared,
        dir: PathBuf,
        recovery_point: Offset,
        snapshot: Option<Offset>,
    ) -> Result<Self, StorageError> {
        let load = |segment: &Arc<Segment>| {
            let (copy, _) = Segment::load(shared, &dir, segment.base, segment.base)?;
            copy.restore_state(segment.state());
            copy.inherit_arrival(segment.arrived_at());
            copy.txn_index.expect(segment.txn_index.checksum());
            Ok(copy)
        };

        let segments = self.segments.read().iter().map(load).collect::<Result<_, StorageError>>()?;
        let topic = Arc::clone(&self.topic);
        let config = self.config();
        let derived = Arc::clone(&self.derived);

        let offsets = LogOffsets { recovery_point, ..self.offsets() };
        let log = Self {
            bounds_file: self.bounds_file.for_copy(),
            ..Self::assemble(shared, self.id, topic, dir, config, segments, derived, offsets, snapshot, self.gaps())
        };
        log.writer.lock().rejects_appends = self.rejects_appends();
        log.mark_modified();
        Ok(log)
    }

    /// Blocks flushes and [`Log::has_moved`], for as long as the partition directory is being replaced.
    pub(crate) fn begin_swap(&self) -> RecursiveRwLockWriteGuard<'_, ()> {
        self.flushing.write()
    }

    /// Records that the future log has taken over. The caller must hold the guard of [`Log::begin_swap`].
    pub(crate) fn mark_moved(&self) {
        for flag in [&self.is_moved, &self.is_deleted, &self.is_cleaning_stopped] {
            flag.store(true, Ordering::Release);
        }
    }

    /// Returns whether a future log has replaced this log. Waits for a swap in progress, which may be why a job has
    /// found files missing.
    pub(crate) fn has_moved(&self) -> bool {
        let _flushing = self.flushing.read();
        self.is_moved.load(Ordering::Acquire)
    }
}
