//! The disk's jobs: the real storage carries each out, with the bugs that are planted before and after it, and it is reported in its
//! log's order.

use std::collections::btree_map::Entry;
use std::path::PathBuf;

use ottla_engine::input::Input;
use ottla_protocol::ids::Offset;
use ottla_protocol::log::{CleanReport, DiskJob, DiskReport, LogClean, LogId};

use super::super::{Observation, Plant, cleaned, dump};
use super::namesakes::Namesakes;
use super::{Machine, Opened, Task};

impl Machine {
    /// Carries a disk job out; its report is on its way then.
    pub(super) fn job(&mut self, now: u64, job: DiskJob) {
        let log = job.ordered_with();
        if let Some(report) = self.carry_out(job) {
            self.report(now, log, Input::Disk(report));
        }
    }

    /// Has the node hear of something a little later, and of what concerns one log in its order.
    pub(super) fn report(&mut self, now: u64, log: Option<LogId>, input: Input) {
        let Some(life) = &mut self.life else { return };
        let delay = self.delays.between(5, 600);
        let at = match log {
            Some(log) => {
                let last = life.report_at.entry(log).or_insert(0);
                *last = (now + delay).max(*last + 1);
                *last
            }
            None => now + delay,
        };
        self.tasks.push((at, Task::Report(Box::new(input))));
    }

    fn carry_out(&mut self, mut job: DiskJob) -> Option<DiskReport> {
        let asked = job.clone();
        if self.plan.plant != Plant::Nothing
            && let Some(instead) = self.spoil_job(&mut job)
        {
            return instead;
        }
        self.watch(&job);
        let own = self.namesakes.redirect(&mut job);
        let mut report = match job {
            DiskJob::Clean(clean) => self.clean(&clean, own.unwrap_or(clean.log))?,
            job => self.life.as_ref()?.manager.carry_out(job)?,
        };
        if let Some(own) = own {
            Namesakes::restore(&mut report, own);
        }
        self.note(&asked, &report);
        if self.plan.plant != Plant::Nothing {
            self.spoil_report(&asked, &mut report);
        }
        self.observe_job(asked, &report);
        Some(report)
    }

    /// Looks at what becomes of high watermarks: no log is cut below its own, except after an unclean election.
    fn watch(&mut self, job: &DiskJob) {
        let Some(life) = &mut self.life else { return };
        match job {
            DiskJob::NoteHighWatermark(log, to) => {
                if let Some(opened) = life.opened.get_mut(log) {
                    opened.high_watermark = *to;
                }
            }
            DiskJob::Truncate(log, to) => {
                let committed = life.opened.get(log).map(|opened| opened.high_watermark);
                self.cuts.extend(committed.filter(|committed| to < committed).map(|committed| (*log, *to, committed)));
            }
            DiskJob::SetAside(log) => {
                life.opened.remove(log);
                self.memory.set_aside(*log);
            }
            _ => {}
        }
    }

    /// Remembers how far each log reaches, and what the checks after a crash need, and makes them.
    fn note(&mut self, job: &DiskJob, report: &DiskReport) {
        let Some(life) = &mut self.life else { return };
        match (job, report) {
            (DiskJob::Open(open), DiskReport::Opened(log, Ok(state))) => {
                let folders = life.manager.describe_folders();
                let path = folders.into_iter().find(|folder| folder.id == state.folder).map(|folder| folder.path);
                let path = PathBuf::from(path.unwrap_or_default()).join(format!("{}-{}", open.topic, log.partition));
                let (start, end) = (state.log_start_offset, state.log_end_offset);
                let opened = Opened { path, folder: state.folder, start, end, high_watermark: Offset::ZERO };
                // A log that was open already is only asked where it ends.
                if let Entry::Vacant(place) = life.opened.entry(*log) {
                    place.insert(opened);
                    self.check_recovery(*log, state);
                }
            }
            (DiskJob::Truncate(..) | DiskJob::BeginAnew(..), DiskReport::Opened(log, done)) => {
                if let (Some(opened), Ok(state)) = (life.opened.get_mut(log), done) {
                    (opened.start, opened.end) = (state.log_start_offset, state.log_end_offset);
                    opened.high_watermark = opened.high_watermark.min(state.log_end_offset);
                }
                self.memory.cut(*log, done, self.trouble.lying_syncs_ppm > 0);
            }
            (_, DiskReport::Appended(log, Ok(done))) => {
                life.opened.entry(*log).and_modify(|opened| opened.end = done.log_end_offset);
            }
            (_, DiskReport::LogStartAdvanced(log, Ok(start))) => {
                life.opened.entry(*log).and_modify(|opened| opened.start = *start);
            }
            (_, DiskReport::RetentionApplied(log, Ok(passes))) => {
                let start = passes.last().map(|pass| pass.log_start_offset);
                life.opened.entry(*log).and_modify(|opened| opened.start = start.unwrap_or(opened.start));
            }
            (_, DiskReport::Flushed(log, Ok(flushed))) => self.memory.flushed(*log, flushed.up_to),
            (_, DiskReport::Deleted(log, _)) => {
                life.opened.remove(log);
            }
            _ => {}
        }
    }

    /// A round of compaction, and what it must not have changed.
    fn clean(&mut self, clean: &LogClean, own: LogId) -> Option<DiskReport> {
        let life = self.life.as_ref()?;
        let before = (!self.plan.is_held).then(|| dump::load(&life.manager, clean.log));
        let done = life.manager.clean(clean);
        if done.is_err() {
            self.memory.half_cleaned.insert(own);
        } else {
            self.memory.half_cleaned.remove(&own);
        }
        if let Ok(CleanReport { cleaned: Some(round), .. }) = &done {
            self.memory.cleaned.insert(own);
            let after = dump::load(&life.manager, clean.log);
            match before {
                Some(before) => self.anomalies.extend(cleaned::compare(own, &before, &after, round.first_dirty_offset)),
                None => self.observe([Observation::Cleaned(self.at, own, round.first_dirty_offset, after)]),
            }
        }
        Some(DiskReport::Cleaned(own, done))
    }
}
