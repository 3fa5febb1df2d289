//! `trimmed-bytes-remain`: a minute after the faults have ended, no running replica has a record that a DeleteRecords
//! request has deleted anywhere on its disk (ADR 0049).
//!
//! The check trusts no file to have its format. It looks for an intact batch at every byte position, so it also finds
//! those in a leftover file, behind the end of a segment, and in the outdated entries of a journal.

use std::path::{Path, PathBuf};

use ottla_protocol::ids::{LogId, Offset};
use ottla_protocol::records::{BatchHeader, BatchView, MAGIC};
use ottla_storage::{Disk as _, MemDisk};

use super::{Anomaly, Machine, Simulation, raw};
use crate::client::value;
use crate::history::{Excuse, OpKind, Value};

/// The promised time, in µs.
const ERASED_WITHIN_US: u64 = 60_000_000;
/// The interval between two searches, in µs.
const SEARCH_INTERVAL_US: u64 = 3_000_000;
/// The position of the magic byte in a batch.
const MAGIC_AT: usize = 16;

impl Simulation {
    /// Runs until the deleted records have left all disks, and reports one that stays too long.
    pub(super) fn await_erasure(&mut self) {
        let deadline = self.now + ERASED_WITHIN_US;
        while self.now < deadline && self.search_replicas().iter().any(|(.., found)| found.is_some()) {
            self.run_for(SEARCH_INTERVAL_US);
        }

        let mut anomalies = Vec::new();
        for (machine, log, found) in self.search_replicas() {
            // A segment is rewritten only after its repair, and the node reports that it is waiting for one.
            let is_damaged = machine.reports_problem_with(log);
            if self.history.is_unexcused("trimmed-bytes-remain", found.is_some(), Excuse::Damage, |_| is_damaged) {
                anomalies.extend(found);
            }
        }
        self.anomalies.extend(anomalies);
    }

    /// Returns every open replica, each with a deleted record that is still on its disk, if there is one.
    fn search_replicas(&self) -> Vec<(&Machine, LogId, Option<Anomaly>)> {
        let mut results = Vec::new();
        for (log, topic, _) in self.metadata.partitions() {
            for machine in &self.machines {
                let Some(start) = machine.start_of(log) else { continue };
                let found = self.trimmed_below(log, topic, start).and_then(|end| self.search(machine, log, topic, end));
                results.push((machine, log, found));
            }
        }
        results
    }

    /// Returns the offset below which requests have deleted the records of a replica that starts at `start`. Those that
    /// retention has passed do not count, because its files stay for `file.delete.delay.ms`, also on the followers.
    fn trimmed_below(&self, log: LogId, topic: &str, start: Offset) -> Option<i64> {
        let mut trimmed = None;
        for op in &self.history.operations {
            let OpKind::DeleteRecords { tp, before, low_watermark } = &op.kind else { continue };
            let is_of_log =
                &*tp.topic == topic && tp.partition == log.partition.get() && tp.id.is_none_or(|id| id == log.topic_id);

            // Only the start of the replica shows that a request without a response has taken effect.
            let end = match low_watermark {
                Some(low_watermark) => start.get().min(*low_watermark),
                None if *before == start.get() => *before,
                None => continue,
            };

            let mut expirations = self.machines.iter().flat_map(|it| &it.expirations).filter(|it| it.log == log);
            if is_of_log && !expirations.any(|it| it.start_offset >= end) {
                trimmed = trimmed.max(Some(end));
            }
        }
        trimmed
    }

    /// Searches the files of a replica, and the journals of its machine, for one of its records below offset `end`.
    fn search(&self, machine: &Machine, log: LogId, topic: &str, end: i64) -> Option<Anomaly> {
        let (disk, _) = machine.files_of(log)?;
        let mut files = self.plan.log_dirs.iter().flat_map(|log_dir| files_of(disk, Path::new(log_dir), log, topic));

        files.find_map(|file| {
            let content = raw::content(disk, &file).ok()?;
            let offset = batches_anywhere(&content).find_map(|batch| {
                let offset = first_offset_of(&batch, log, topic).filter(|offset| *offset < end)?;
                (!self.is_in_other_log(machine, log, batch.header())).then_some(offset)
            })?;

            let detail = format!(
                "{log} was trimmed to offset {end}, but node {} still has offset {offset} in {}",
                machine.node_id(),
                file.display()
            );
            Some(Anomaly { name: "trimmed-bytes-remain", detail })
        })
    }

    /// Returns whether a batch belongs to another log of the machine. Dead letters and the output of a copier have the
    /// values of their source, and share the journal with it.
    fn is_in_other_log(&self, machine: &Machine, log: LogId, header: &BatchHeader) -> bool {
        let others = self.metadata.partitions().filter(|(other, ..)| *other != log);
        let mut dirs = others.filter_map(|(other, ..)| machine.files_of(other));
        dirs.any(|(disk, dir)| raw::stored(disk, dir).iter().any(|stored| stored.header == *header))
    }
}

/// Returns the offset of the first record in `batch` whose value was sent to a partition.
fn first_offset_of(batch: &BatchView<'_>, log: LogId, topic: &str) -> Option<i64> {
    let is_of_log = |value: &Value| &*value.topic == topic && value.partition == log.partition.get();
    let (records, _) = value::read(batch.bytes());
    records.iter().find(|record| record.value.as_ref().is_ok_and(is_of_log)).map(|record| record.offset)
}

/// Returns the journal of a log directory, and the files of a log's current, future and deleted directories there. A
/// stray log is no replica, and waits for an operator.
fn files_of(disk: &MemDisk, log_dir: &Path, log: LogId, topic: &str) -> Vec<PathBuf> {
    let name = format!("{topic}-{}", log.partition);
    let renamed_prefix = format!("{name}.{:032x}-", log.topic_id.as_u128());
    let is_of_log = |dir: &str| dir == name || (dir.starts_with(&renamed_prefix) && !dir.ends_with("-stray"));

    let mut files = vec![log_dir.join("ottla.journal")];
    for dir in disk.list(log_dir).unwrap_or_default().iter().filter(|entry| is_of_log(&entry.name)) {
        let dir = log_dir.join(&dir.name);
        files.extend(disk.list(&dir).unwrap_or_default().iter().map(|entry| dir.join(&entry.name)));
    }
    files
}

/// Returns the intact batches that start anywhere in `bytes`.
fn batches_anywhere(bytes: &[u8]) -> impl Iterator<Item = BatchView<'_>> {
    let magics = bytes.iter().skip(MAGIC_AT).enumerate().filter(|(_, byte)| byte.cast_signed() == MAGIC);
    magics.filter_map(|(start, _)| BatchView::parse(&bytes[start..]).ok()).filter(|batch| batch.check_crc().is_ok())
}
