//! Damages the files of partition logs, and checks both halves of the durability promise (ADR 0019).
//!
//! - `unrepaired`: a damaged batch that had an intact copy is back on its replica once the faults have ended.
//! - `false-health`: a node that cannot serve a batch reports that within the scrubber's period, and reports no intact
//!   log.
//!
//! Each replica has at most one damaged place at a time, and no two replicas have damaged the same offsets. All three
//! replicas of a partition can therefore be damaged at once, also while it moves to other brokers.

use std::io::IoSlice;
use std::ops::Range;
use std::path::Path;

use ottla_collections::OrdMap;
use ottla_protocol::ids::{LogId, Offset};
use ottla_protocol::records::BatchHeader;
use ottla_storage::{Disk as _, FileMode, MemDisk};

use super::raw::{self, StoredBatch};
use super::{Anomaly, Machine, ScheduledEvent, Simulation};
use crate::history::{Excuse, MachineFault, Tally};
use crate::random::Random;

/// The interval of the checks, in µs.
const CHECK_INTERVAL_US: u64 = 400_000;
/// Only batches that were committed this many checks ago are damaged. Newer ones are still in the page cache.
const AGE_CHECKS: usize = 4;
const AGE_US: u64 = AGE_CHECKS as u64 * CHECK_INTERVAL_US;
/// Only batches that this many replicas have are damaged.
const MIN_REPLICAS: usize = 3;
/// A node must report damage within this many checks in a row during which it was serving.
const REPORTED_WITHIN_CHECKS: u32 = 16;
/// The maximum length of a lost or misdirected write, in bytes.
const MAX_WRITE_BYTES: u64 = 2048;
/// A bad sector makes its whole page unreadable.
const PAGE_BYTES: u64 = 4096;

/// The injected damage.
#[derive(Debug)]
pub(super) struct LogDamage {
    random: Random,
    injections: Vec<Injection>,
    /// The high watermark of each replica, by log and machine, at each of the latest checks.
    committed: Vec<OrdMap<(LogId, usize), Offset>>,
}

#[derive(Debug)]
struct Injection {
    machine: usize,
    log: LogId,
    /// The first damaged batch.
    header: BatchHeader,
    /// The offsets that the damage may make unreadable.
    offsets: Range<Offset>,
    is_repaired: bool,
    /// The number of checks in a row at which the node was serving, and did not report the damage.
    silent_checks: u32,
    /// The number of the latest of those checks at which the node was able to scrub.
    scrubbing_checks: u32,
    /// Whether only a disk fault has excused the node's silence.
    was_excused: bool,
}

impl LogDamage {
    pub(super) fn new(seed: u64) -> Self {
        Self { random: Random::stream(seed, "damage"), injections: Vec::new(), committed: Vec::new() }
    }

    /// Returns how many injections `false-health` has excused because of a disk fault.
    pub(super) fn excused_silences(&self) -> Tally {
        let exempted = self.injections.iter().filter(|injection| injection.was_excused).count() as u64;
        Tally { examined: self.injections.len() as u64, exempted }
    }

    /// Returns whether a replica lacks records because of damage. Losing another copy could then lose the last one.
    pub(super) fn is_outstanding(&self) -> bool {
        self.injections.iter().any(|injection| !injection.is_repaired)
    }
}

impl Simulation {
    /// Runs the checks, may inject damage, and schedules the next call.
    pub(super) fn on_damage_timer(&mut self) {
        self.queue.push(self.now + CHECK_INTERVAL_US, ScheduledEvent::Damage);
        self.check_damage_reports();

        let mut committed = OrdMap::new();
        for (log, ..) in self.metadata.partitions() {
            committed
                .extend(self.replicas_of(log).into_iter().map(|at| ((log, at), self.machines[at].high_watermark(log))));
        }
        self.damage.committed.push(committed);
        if self.damage.committed.len() <= AGE_CHECKS {
            return;
        }

        if !self.is_draining && self.damage.random.chance(1, 2) {
            self.damage_partition();
        }
        self.damage.committed.remove(0);
    }

    /// Damages up to three replicas of a random partition.
    fn damage_partition(&mut self) {
        let replicated =
            self.metadata.partitions().filter(|(.., partition)| partition.target_replicas().len() >= MIN_REPLICAS);
        let candidates: Vec<LogId> = replicated.map(|(log, ..)| log).collect();
        if candidates.is_empty() {
            return;
        }

        let log = *self.damage.random.pick(&candidates);
        let replicas = self.replicas_of(log);
        let first = self.damage.random.index(replicas.len());
        let count = *self.damage.random.pick(&[1, 1, 2, 3]);
        for at in replicas.iter().copied().cycle().skip(first).take(count) {
            // The replicas that are being added may still be copying from the damaged one.
            let has_copies = |below: &Offset| {
                let intact = replicas.iter().filter(|other| self.aged_end(log, **other) >= *below);
                intact.count() >= MIN_REPLICAS
            };

            let ends = replicas.iter().map(|other| self.aged_end(log, *other).min(self.aged_end(log, at)));
            if let Some(below) = ends.filter(has_copies).max() {
                self.damage_replica(at, log, below);
            }
        }
    }

    /// Returns the offset below which a replica has had all batches at each of the latest checks, and has them still. A
    /// replica that is new, or has lost its disk or its log tail, has written the others since.
    fn aged_end(&self, log: LogId, at: usize) -> Offset {
        let machine = &self.machines[at];
        let is_recreated =
            machine.deleted_replicas.iter().any(|(_, other, time)| *other == log && self.now < time + AGE_US);
        let end = if is_recreated { Offset::ZERO } else { machine.end_of(log).unwrap_or_default() };
        self.damage
            .committed
            .iter()
            .map(|check| check.get(&(log, at)).copied().unwrap_or_default())
            .fold(end, Offset::min)
    }

    /// Damages a batch below `below` in one replica, or a file that is derived from such batches.
    fn damage_replica(&mut self, at: usize, log: LogId, below: Offset) {
        let machine = &self.machines[at];
        let random = &mut self.damage.random;

        // What a node has just read is still in the page cache, which hides damage on the disk.
        let last_read = machine.started_at().max(machine.backlog_read_at.get(&log).copied());
        if last_read.is_some_and(|at| self.now < at + AGE_US) {
            return;
        }
        let Some((disk, dir)) = machine.files_of(log) else { return };

        let outstanding: Vec<_> = self.damage.injections.iter().filter(|it| it.log == log && !it.is_repaired).collect();
        let start = self.machines.iter().filter_map(|machine| machine.start_of(log)).max().unwrap_or(below);

        let batches = raw::stored(disk, dir);
        let is_old = |batch: &&StoredBatch| batch.header.base_offset >= start && batch.header.next_offset() <= below;
        let old: Vec<_> = batches.iter().filter(is_old).collect();
        if old.is_empty() || outstanding.iter().any(|it| it.machine == at) {
            return;
        }

        let batch = *random.pick(&old);
        let segment: Vec<_> = batches.iter().filter(|it| it.file == batch.file).collect();
        let is_sealed = old.last().is_some_and(|last| last.file != batch.file);
        let harm = Harm::pick(random, batch, is_sealed);

        // Unless the damage is confined to one batch, a node may distrust the rest of the segment.
        let last = if harm.is_confined(batch) { batch } else { segment.last().unwrap_or(&batch) };
        let first = if harm == Harm::Delete { segment[0] } else { batch };
        let offsets = first.header.base_offset..if is_sealed || harm.is_confined(batch) {
            last.header.next_offset()
        } else {
            Offset::new(i64::MAX)
        };

        let overlaps = |other: &&Injection| other.offsets.start < offsets.end && offsets.start < other.offsets.end;
        let reaches_recent =
            harm.end().is_some_and(|end| !is_sealed && old.last().is_some_and(|it| it.bytes.end < end));
        if outstanding.iter().any(overlaps) || reaches_recent || harm.apply(disk, batch, random).is_err() {
            return;
        }

        let header = batch.header;
        let file = batch.file.display().to_string();
        self.machines[at].log_fault(self.now, format_args!("{harm:?} at offset {} in {file}", header.base_offset));
        self.machines[at].on_damaged(log, offsets.start);
        self.open_fault_window(at, MachineFault::Damaged);

        if !matches!(harm, Harm::Derived(_)) {
            self.damage.injections.push(Injection {
                machine: at,
                log,
                header,
                offsets,
                is_repaired: false,
                silent_checks: 0,
                scrubbing_checks: 0,
                was_excused: false,
            });
        }
    }

    /// Notices repairs, and checks `false-health`.
    fn check_damage_reports(&mut self) {
        for injection in self.damage.injections.iter_mut().filter(|injection| !injection.is_repaired) {
            let Injection { log, header, .. } = *injection;
            let machine = &self.machines[injection.machine];
            let offset = header.base_offset;
            let can_scrub = !machine.has_disk_fault() && !machine.is_disk_stalled(self.now);
            // A node reports an offline log directory as a whole.
            let is_up =
                machine.is_serving() && !self.pauses.is_paused(injection.machine) && !machine.has_offline_log_dir();
            let is_stored = |(disk, dir)| raw::stored(disk, dir).iter().any(|batch| batch.header == header);
            let is_assigned = self.metadata.partition(log).is_some_and(|it| it.replicas.contains(&machine.node_id()));
            let has_moved_away = !is_assigned && machine.is_serving() && machine.end_of(log).is_none();
            let is_deleted = !self.metadata.has_topic(log.topic_id)
                || has_moved_away
                || machine.local_start_of(log) >= Some(header.next_offset());
            let is_reported = machine.reports_problem_with(log);
            injection.silent_checks = if is_up && !is_reported { injection.silent_checks + 1 } else { 0 };
            injection.scrubbing_checks =
                if can_scrub { injection.silent_checks.min(injection.scrubbing_checks + 1) } else { 0 };
            injection.is_repaired = !is_reported && (is_deleted || machine.files_of(log).is_some_and(is_stored));

            let is_overdue = !injection.is_repaired && injection.silent_checks > REPORTED_WITHIN_CHECKS;
            let was_hindered = injection.scrubbing_checks <= REPORTED_WITHIN_CHECKS;
            injection.was_excused |= is_overdue && was_hindered;
            // Read through the node only as a last resort, because that read would show the node the damage.
            if is_overdue && !was_hindered {
                injection.is_repaired = true;
                if let Some(error) = machine.read_error(log, offset) {
                    let detail = format!("node {} reports no problem with {log}, but: {error}", machine.node_id());
                    self.anomalies.push(Anomaly { name: "false-health", detail });
                }
            }
        }
    }

    /// Returns the offset below which all other replicas have deleted a log, if this machine's replica is damaged below
    /// it. Such damage cannot be repaired, and affects only records that retention was entitled to delete.
    pub(super) fn deleted_around_damage(&self, at: usize, log: LogId) -> Option<Offset> {
        let others = self.replicas_of(log).into_iter().filter(|other| *other != at);
        let start = others.map(|other| self.machines[other].start_of(log)).min()??;
        let is_below = |it: &Injection| it.machine == at && it.log == log && it.header.base_offset < start;
        self.damage.injections.iter().any(|it| !it.is_repaired && is_below(it)).then_some(start)
    }

    /// `unrepaired`: returns a damaged batch that is not back on its replica, or that the replica still reports.
    pub(super) fn find_unrepaired(&self) -> Option<Anomaly> {
        self.damage.injections.iter().find_map(|&Injection { machine, log, header, .. }| {
            let machine = &self.machines[machine];
            let offset = header.base_offset;
            let replicas = self.replicas_of(log).into_iter().map(|at| &self.machines[at]);
            let others = replicas.filter(|other| other.node_id() != machine.node_id());

            let (_, topic, partition) = self.metadata.partitions().find(|(other, ..)| *other == log)?;
            let is_compacted = self.plan.is_compacted(topic);
            let is_stored = || {
                let files = machine.files_of(log);
                files.is_some_and(|(disk, dir)| raw::stored(disk, dir).iter().any(|batch| batch.header == header))
            };

            let has_deleted = |machine: &Machine| machine.start_of(log) > Some(offset);
            let has_moved_away = !partition.replicas.contains(&machine.node_id());
            let is_deleted = has_moved_away || machine.local_start_of(log) > Some(offset);
            let is_back =
                is_deleted || if is_compacted { machine.read_error(log, offset).is_none() } else { is_stored() };

            // No copy is left if retention has run on all other replicas.
            let is_missing =
                self.history.is_unexcused("unrepaired", !is_back, Excuse::Damage, |_| others.clone().all(has_deleted));
            (is_missing || machine.reports_problem_with(log)).then(|| {
                let detail = format!("node {} has not got offset {offset} of {log} back", machine.node_id());
                Anomaly { name: "unrepaired", detail }
            })
        })
    }
}

/// Damage to a segment file, at byte positions.
#[derive(Debug, Clone, PartialEq, Eq)]
enum Harm {
    BitRot {
        position: u64,
        bit: u8,
    },
    LostWrite(Range<u64>),
    /// The bytes are overwritten with others from the same file.
    MisdirectedWrite(Range<u64>),
    BadSector(u64),
    Truncation(u64),
    Delete,
    /// The segment's file with this extension has a flipped bit, is truncated or is deleted.
    Derived(&'static str),
}

impl Harm {
    fn pick(random: &mut Random, batch: &StoredBatch, is_sealed: bool) -> Self {
        let position = random.between(batch.bytes.start, batch.bytes.end - 1);
        let write = position..position + random.between(64, MAX_WRITE_BYTES);

        // No checksum covers the base offset or the leader epoch. Only a large change of either is always detectable.
        let field = *random.pick(&[3, 11, 12, 16, 17, 22, 26, 42, 50]);
        match random.below(10) {
            0 => Self::BitRot { position: batch.bytes.start + field, bit: 6 },
            1 => Self::LostWrite(write.start.max(batch.bytes.start + 16)..write.end),
            2 => Self::MisdirectedWrite(write.start.max(batch.bytes.start + 16)..write.end),
            3 => Self::BadSector(position),
            4 if is_sealed => Self::Truncation(*random.pick(&[position, batch.bytes.start])),
            5 if is_sealed => Self::Delete,
            6 | 7 if is_sealed => Self::Derived(random.pick::<&str>(&["index", "timeindex", "txnindex"])),
            _ => Self::BitRot {
                position: position.max(batch.bytes.start + 17),
                bit: u8::try_from(random.below(8)).unwrap_or(0),
            },
        }
    }

    /// Returns whether the batch's header still leads to the next batch.
    fn is_confined(&self, batch: &StoredBatch) -> bool {
        matches!(self, Self::BitRot { position, .. } if *position >= batch.bytes.start + 61)
    }

    /// Returns the end of the damaged bytes, if they may extend beyond the batch.
    const fn end(&self) -> Option<u64> {
        match self {
            Self::LostWrite(bytes) | Self::MisdirectedWrite(bytes) => Some(bytes.end),
            Self::BadSector(position) => Some((*position + 1).next_multiple_of(PAGE_BYTES)),
            _ => None,
        }
    }

    fn apply(&self, disk: &MemDisk, batch: &StoredBatch, random: &mut Random) -> std::io::Result<()> {
        let path = &batch.file;
        match self {
            Self::BitRot { position, bit } => disk.flip_bit(path, *position, *bit),
            Self::LostWrite(bytes) => overwrite(disk, path, bytes, None),
            Self::MisdirectedWrite(bytes) => overwrite(disk, path, bytes, Some(random.below(disk.file_len(path)?))),
            Self::BadSector(position) => disk.make_unreadable(path, *position..position + 1),
            Self::Truncation(len) => disk.open(path, FileMode::Write)?.set_len(*len),
            Self::Delete => disk.remove_file(path),
            Self::Derived(extension) => {
                let path = path.with_extension(extension);
                let position = random.below(disk.file_len(&path)?.max(1));
                match random.below(3) {
                    0 => disk.remove_file(&path),
                    1 => disk.open(&path, FileMode::Write)?.set_len(position),
                    _ => disk.flip_bit(&path, position, u8::try_from(random.below(8)).unwrap_or(0)),
                }
            }
        }
    }
}

/// Overwrites the part of `bytes` that is within the file with the file's bytes at `source`, or with zeros.
fn overwrite(disk: &MemDisk, path: &Path, bytes: &Range<u64>, source: Option<u64>) -> std::io::Result<()> {
    let file = disk.open(path, FileMode::Write)?;
    let mut content = vec![0; usize::try_from(bytes.end.min(file.len()?) - bytes.start).unwrap_or(0)];
    if let Some(source) = source {
        file.read_at(source, &mut content)?;
    }
    file.write_at(bytes.start, &[IoSlice::new(&content)])
}
