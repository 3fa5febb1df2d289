//! What a log must hold when it is opened: what it held when its node ended, but for what a crash may take (invariants I5, I7).
//!
//! A log is looked at the moment it is open. Soon after, a follower may cut it, and appends what its leader has.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use ottla_protocol::ids::{Offset, Uuid};
use ottla_protocol::log::{FaultKind, LogId, LogState, StorageFault};
use ottla_storage::LogManager;

use super::super::dump::{self, Former};
use super::super::raw;
use super::Machine;

/// What is remembered of a machine's logs from one life to the next.
#[derive(Debug, Default)]
pub(super) struct Memory {
    /// What each log held when its node ended; until the log is opened again.
    former: BTreeMap<LogId, Former>,
    /// Up to where each log is flushed.
    flushed: BTreeMap<LogId, Offset>,
    /// The lowest offset that the disk ever lied about, by log.
    scars: BTreeMap<LogId, Offset>,
    /// Where each log was cut while flushes lied: what was cut off may come back when the power fails, and then hide what was appended since.
    doubtful_cuts: BTreeMap<LogId, Offset>,
    /// From which offset on the disk took what it had reported flushed, found since the last question.
    losses: Vec<(LogId, Offset)>,
    /// Logs that were compacted.
    pub(super) cleaned: BTreeSet<LogId>,
    /// Logs whose last round of compaction failed: the next start may complete it.
    pub(super) half_cleaned: BTreeSet<LogId>,
}

impl Memory {
    /// A flush was reported.
    pub(super) fn flushed(&mut self, log: LogId, up_to: Offset) {
        self.flushed.insert(log, up_to);
    }

    /// A log was cut. One that could not be cut may end anywhere.
    pub(super) fn cut(&mut self, log: LogId, done: &Result<LogState, StorageFault>, is_doubtful: bool) {
        if let Some(state) = done.as_ref().ok().filter(|_| is_doubtful) {
            let first = self.doubtful_cuts.entry(log).or_insert(state.log_end_offset);
            *first = state.log_end_offset.min(*first);
        }
        let flushed = self.flushed.entry(log).or_default();
        match done {
            Ok(state) => *flushed = (*flushed).min(state.log_end_offset),
            Err(fault) if fault.kind == FaultKind::Full => {}
            Err(_) => *flushed = Offset::ZERO,
        }
    }

    /// The node has renamed a log to a stray. A log that it opens under the same id is a new one.
    pub(super) fn set_aside(&mut self, log: LogId) {
        let former = self.former.remove(&log);
        self.note_loss(log, former.as_ref());
        self.flushed.remove(&log);
    }

    /// Records what the last crash took of a log although the disk had reported it flushed.
    fn note_loss(&mut self, log: LogId, former: Option<&Former>) {
        if let Some(from) = former.and_then(|former| former.first_taken) {
            let scar = self.scars.entry(log).or_insert(from);
            *scar = from.min(*scar);
            self.flushed.entry(log).and_modify(|flushed| *flushed = from.min(*flushed));
            self.losses.push((log, from));
        }
    }

    /// Whether the disk ever lied about a log.
    pub(super) fn has_scar(&self, log: LogId) -> bool {
        let waits = self.former.get(&log).is_some_and(|former| former.first_taken.is_some());
        waits || self.scars.contains_key(&log)
    }

    pub(super) fn take_losses(&mut self) -> Vec<(LogId, Offset)> {
        std::mem::take(&mut self.losses)
    }
}

impl Machine {
    /// Notes what the files of every open log hold. `loses_nothing`: all of it must be there when the log is opened again, and not only
    /// what was flushed.
    pub(super) fn remember(&mut self, loses_nothing: bool) {
        // A broken disk answers nothing; its copy does.
        let disk = self.disk.copy();
        // What lies in the journals is the files' too: a start puts it there.
        let put_back = LogManager::start(Arc::new(disk.clone()), self.setup(), &mut || Uuid::from_u128(1 << 64));
        drop(put_back);
        let Some(life) = &self.life else { return };
        for (log, opened) in &life.opened {
            let flushed = self.memory.flushed.get(log).copied().unwrap_or_default();
            let batches = raw::stored(&disk, &opened.path);
            self.memory.former.insert(*log, Former { batches, flushed, loses_nothing, first_taken: None });
        }
    }

    /// Finds out what a crash took although it was reported flushed.
    pub(super) fn look_for_lies(&mut self) {
        let cuts = std::mem::take(&mut self.memory.doubtful_cuts);
        for (log, former) in &mut self.memory.former {
            let taken = raw::first_taken(&self.disk, &former.batches);
            let hidden = cuts.get(log).copied();
            former.first_taken = former.first_taken.into_iter().chain(taken).chain(hidden).min();
        }
    }

    /// A log has been opened, for the first time in this life: it must hold what it held.
    pub(super) fn check_recovery(&mut self, log: LogId, state: &LogState) {
        let Some(life) = &self.life else { return };
        let former = self.memory.former.remove(&log);
        if former.is_none() && state.created {
            return;
        }
        let is_half_cleaned = self.memory.half_cleaned.remove(&log);
        self.memory.note_loss(log, former.as_ref());
        let held = dump::load(&life.manager, self.namesakes.place_of(log));
        let (headers, broken) = dump::headers(log, &held);
        // What a lie cost lies there, and is no state to be told.
        if !self.memory.has_scar(log) {
            self.anomalies.extend(broken);
            // Of what was compacted away nothing can be scanned.
            if !self.memory.cleaned.contains(&log) {
                self.anomalies.extend(dump::compare_state(state, log, &headers));
            }
        }
        if let Some(former) = former.filter(|_| !is_half_cleaned) {
            self.anomalies.extend(dump::compare(log, &former, state.log_start_offset, &headers));
        }
    }
}
