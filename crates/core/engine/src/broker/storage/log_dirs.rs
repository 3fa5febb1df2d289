//! Tracks which log directories have failed or are full. Emits one event when a directory fills up and one when it
//! becomes writable again, however many appends fail in between.
//!
//! A successful append shows that a directory is writable again. But a full broker gets no new replicas, and so may
//! have nothing to append. Therefore the free space of a full directory is also measured.

use alloc::string::String;
use alloc::vec::Vec;

use ottla_collections::{OrdMap, OrdSet};
use ottla_protocol::ids::{LogId, Uuid};
use ottla_protocol::topic_name::is_group_topic;
use ottla_storage_api::log::{DiskJob, DiskReport, LogDirUsage, StorageError, StorageErrorKind, Ticket};

use crate::config::{NodeConfig, cordoned};
use crate::context::{Context, Timer};
use crate::interface::effect::Effect;
use crate::interface::event::{Cause, EventKind};
use crate::replica::{DiskFull, Replicas};

/// The space that a failed write of unknown size is assumed to need: one file system block. A smaller append may fit
/// into a partly used block, so it does not prove that space was freed.
const BLOCK_BYTES: u64 = 4096;
/// The upper limit of the headroom that [`has_room`] requires.
const MAX_HEADROOM_BYTES: u64 = 64 << 20;
const MEASUREMENT_INTERVAL_MS: i64 = 5_000;

#[derive(Debug, Default)]
pub(crate) struct LogDirs {
    /// All directories, in the order of `log.dirs`.
    ids: Vec<Uuid>,
    /// The position, among the usable directories, of the one that [`Self::choose`] chose last.
    turn: usize,
    /// The directories that have not failed.
    online: OrdSet<Uuid>,
    /// The directories that have failed since the last call to `take_failed`.
    failed: Vec<Uuid>,
    full: OrdMap<Uuid, FullDir>,
    has_filled: bool,
    measurement: Measurement,
}

#[derive(Debug)]
struct FullDir {
    /// The size of the largest failed write since the last retention check. Only a successful append of at least that
    /// size marks the directory as writable again. A smaller append can fit even if no space was freed.
    needed_bytes: u64,
    /// Whether a write has failed since the last measurement. A volume with free space can lack inodes or quota.
    has_failed_recently: bool,
}

/// The state of the periodic measurement of the full directories.
#[derive(Debug, Default, PartialEq, Eq)]
enum Measurement {
    #[default]
    Idle,
    Scheduled,
    Running(Ticket),
}

/// Returns whether a directory has space for `needed_bytes`, and a headroom of 1% of its volume, without which it would
/// soon be full again. If its space cannot be measured, the next write has to test it.
pub(crate) fn has_room(directories: &[LogDirUsage], log_dir: Option<Uuid>, needed_bytes: u64) -> bool {
    let usage = directories.iter().find(|directory| Some(directory.id) == log_dir);
    let space = usage.and_then(|usage| usage.total_bytes.zip(usage.usable_bytes));
    space.is_none_or(|(total, usable)| usable >= needed_bytes + MAX_HEADROOM_BYTES.min(total / 100))
}

impl LogDirs {
    /// Records the directories found at startup, each with whether it is online.
    pub(crate) fn start(&mut self, found: &[(Uuid, bool)]) {
        self.ids = found.iter().map(|(id, _)| *id).collect();
        self.online = found.iter().filter(|(_, is_online)| *is_online).map(|(id, _)| *id).collect();
    }

    pub(crate) const fn online(&self) -> &OrdSet<Uuid> {
        &self.online
    }

    /// Returns the path of a directory. One that is not in `log.dirs` is that of the metadata log.
    pub(crate) fn path<'a>(&self, id: Uuid, config: &'a NodeConfig) -> &'a str {
        let found = self.ids.iter().zip(&config.log_dirs).find(|(it, _)| **it == id);
        found.map_or(&config.metadata_log_dir, |(_, path)| path)
    }

    /// Returns whether a directory has filled up since the last call.
    pub(crate) fn take_has_filled(&mut self) -> bool {
        core::mem::take(&mut self.has_filled)
    }

    pub(crate) fn has_full(&self) -> bool {
        !self.full.is_empty()
    }

    pub(crate) fn full(&self) -> impl Iterator<Item = Uuid> {
        self.full.keys().copied()
    }

    /// Returns the online directories that are cordoned, or `None` if the `metadata.version` predates KIP-1066.
    pub(crate) fn cordoned(&self, cx: &Context<'_>) -> Option<Vec<Uuid>> {
        let is_cordoned = |(id, path): &(&Uuid, &String)| {
            self.online.contains(id) && cordoned::includes(&cx.config.cordoned_log_dirs, path)
        };
        let cordoned = self.ids.iter().zip(&cx.config.log_dirs).filter(is_cordoned).map(|(id, _)| *id);
        cx.image.has_cordoning().then(|| cordoned.collect())
    }

    /// Chooses the directory of a new replica: the requested one if it is usable. If the controller has not assigned
    /// one either, the directories that are neither cordoned nor `hung` take turns. Returns `None` to leave the choice
    /// to the storage.
    pub(crate) fn choose(
        &mut self,
        requested: Option<Uuid>,
        is_unassigned: bool,
        hung: &[Uuid],
        cx: &Context<'_>,
    ) -> Option<Uuid> {
        let mut avoided = self.cordoned(cx).unwrap_or_default();
        avoided.extend(hung);

        let mut usable = self.online.iter().copied().filter(|id| !avoided.contains(id));
        let requested = usable.clone().find(|id| Some(*id) == requested);
        if requested.is_some() || !is_unassigned || avoided.is_empty() {
            return requested;
        }

        self.turn = (self.turn + 1).checked_rem(usable.clone().count())?;
        usable.nth(self.turn)
    }

    /// Takes a directory offline until the node restarts. Returns whether it was online.
    pub(crate) fn fail(&mut self, log_dir: Uuid) -> bool {
        let was_online = self.online.remove(&log_dir);
        if was_online {
            self.failed.push(log_dir);
        }
        was_online
    }

    pub(crate) const fn has_failed(&self) -> bool {
        !self.failed.is_empty()
    }

    pub(crate) fn take_failed(&mut self) -> Vec<Uuid> {
        core::mem::take(&mut self.failed)
    }

    /// Makes the next successful append, of any size, mark its directory as writable again. Otherwise, a directory
    /// could stay marked as full after retention has freed space, because the large append that failed may never be
    /// retried.
    pub(crate) fn reset_needed_bytes(&mut self) {
        self.full.values_mut().for_each(|full| full.needed_bytes = 0);
    }

    /// Handles a write that failed because the disk is full.
    pub(crate) fn on_disk_full(&mut self, error: &StorageError, failed: DiskFull, cx: &mut Context<'_>) {
        let Some(log_dir) = error.log_dir else { return };
        if let Some(full) = self.full.get_mut(&log_dir) {
            full.needed_bytes = failed.size_bytes.max(full.needed_bytes);
            full.has_failed_recently = true;
            return;
        }

        self.full.insert(log_dir, FullDir { needed_bytes: failed.size_bytes, has_failed_recently: true });
        self.has_filled = true;
        self.schedule_measurement(cx);

        let node = cx.config.node_id;
        cx.events.report(failed.cause, || EventKind::LogDirFull {
            node,
            directory_id: log_dir,
            reason: error.detail.clone(),
        });
    }

    /// Handles a write of unknown size that failed because the disk is full.
    pub(crate) fn on_unsized_write_failed(&mut self, error: &StorageError, cx: &mut Context<'_>) {
        self.on_disk_full(error, DiskFull { size_bytes: BLOCK_BYTES, cause: Cause::Storage }, cx);
    }

    /// Handles a successful append of `size_bytes` to a replica's log.
    pub(crate) fn on_log_written(&mut self, log: LogId, size_bytes: u64, replicas: &Replicas, cx: &mut Context<'_>) {
        if self.full.is_empty() {
            return;
        }

        // The state of groups may have gone into the reserve.
        if let Some(replica) = replicas.get(log).filter(|replica| !is_group_topic(&replica.name.topic)) {
            let cause = Cause::Event(replica.last_append_event());
            self.on_log_dir_written(replica.log_dir(), size_bytes, cause, cx);
        }
    }

    fn on_log_dir_written(&mut self, log_dir: Option<Uuid>, size_bytes: u64, cause: Cause, cx: &mut Context<'_>) {
        let Some(log_dir) = log_dir else { return };
        if self.full.get(&log_dir).is_some_and(|full| size_bytes >= full.needed_bytes) {
            self.mark_writable(log_dir, cause, cx);
        }
    }

    fn mark_writable(&mut self, log_dir: Uuid, cause: Cause, cx: &mut Context<'_>) {
        self.full.remove(&log_dir);
        let node = cx.config.node_id;
        cx.events.report(cause, || EventKind::LogDirWritable { node, directory_id: log_dir });
    }

    fn schedule_measurement(&mut self, cx: &mut Context<'_>) {
        if self.has_full() && self.measurement == Measurement::Idle {
            self.measurement = Measurement::Scheduled;
            cx.timers.set(cx.now.mono.plus_ms(MEASUREMENT_INTERVAL_MS), Timer::FreeSpace);
        }
    }

    /// Starts the scheduled measurement, if a directory is still full.
    pub(crate) fn measure(&mut self, cx: &mut Context<'_>) {
        self.measurement = Measurement::Idle;
        if self.has_full() {
            let ticket = cx.tickets.next();
            self.measurement = Measurement::Running(ticket);
            cx.effects.push(Effect::Disk(DiskJob::DescribeLogDirs(ticket)));
        }
    }

    pub(crate) fn requested(&self, ticket: Ticket) -> bool {
        self.measurement == Measurement::Running(ticket)
    }

    /// Marks the full directories as writable that have room, and in which no write has failed for a whole interval.
    pub(crate) fn on_measured(&mut self, directories: &[LogDirUsage], cx: &mut Context<'_>) {
        let mut writable = Vec::new();
        for (id, full) in self.full.iter_mut() {
            let has_failed = core::mem::take(&mut full.has_failed_recently);
            // A directory that has only the metadata log is not measured.
            let is_measured = directories.iter().any(|directory| directory.id == *id);
            if !has_failed && is_measured && has_room(directories, Some(*id), full.needed_bytes) {
                writable.push(*id);
            }
        }
        for log_dir in writable {
            self.mark_writable(log_dir, Cause::Storage, cx);
        }

        self.measurement = Measurement::Idle;
        self.schedule_measurement(cx);
    }

    /// Marks the metadata log's directory as full or as writable again, based on a disk report for that log.
    #[expect(clippy::wildcard_enum_match_arm, reason = "only writes affect the disk-full state")]
    pub(crate) fn on_metadata_log_report(&mut self, report: &DiskReport, log_dir: Option<Uuid>, cx: &mut Context<'_>) {
        match report {
            DiskReport::Appended(_, Ok(report)) if !self.full.is_empty() => {
                self.on_log_dir_written(log_dir, report.size_bytes, Cause::Node, cx);
            }
            DiskReport::Appended(_, Err(error)) if error.kind == StorageErrorKind::Full => {
                self.on_disk_full(error, DiskFull { size_bytes: 0, cause: Cause::Storage }, cx);
            }
            DiskReport::SnapshotWritten(_, Err(error)) if error.kind == StorageErrorKind::Full => {
                self.on_unsized_write_failed(error, cx)
            }
            _ => {}
        }
    }
}
