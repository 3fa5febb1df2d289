//! A partition with a leader: appends, fetches, ISR changes, clean elections and deletions.

use alloc::vec::Vec;

use ottla_protocol::ids::Offset;
use ottla_storage_api::log::DiskJob;

use super::log::{Deletion, Log};
use crate::interface::effect::Effect;

/// The index of the leader. The replicas have no names, so states that differ only in them are explored once.
pub(super) const LEADER: usize = 0;

#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub(super) struct Member {
    pub(super) log: Log,
    pub(super) is_in_sync: bool,
    /// Whether the leader counts this log towards the high watermark: it is in sync, and has fetched in this epoch.
    is_counted: bool,
    /// An earlier copy of the disk.
    pub(super) copy: Option<Log>,
}

/// Three replicas with `min.insync.replicas=1`, which allows the most histories.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub(super) struct Running {
    pub(super) members: [Member; 3],
    pub(super) epoch: u8,
    /// The records that any leader has committed.
    pub(super) committed: Log,
}

/// What one replica does.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Step {
    Append,
    Fetch,
    LeaveIsr,
    BecomeLeader,
    /// Each replica may delete what it knows to be committed. That includes adopting the leader's log start offset.
    Delete(Deletion),
    CopyDisk,
}

impl Running {
    pub(super) fn new() -> Self {
        let member = Member { log: Log::default(), is_in_sync: true, is_counted: true, copy: None };
        Self { members: [member; 3], epoch: 0, committed: Log::default() }
    }

    /// Returns the next state, or `None` if the replica cannot take this step.
    pub(super) fn after(mut self, at: usize, step: Step) -> Option<Self> {
        let has_copy = self.members.iter().any(|member| member.copy.is_some());
        let member = &mut self.members[at];
        match step {
            Step::Append if at == LEADER => member.log.append(self.epoch),
            Step::Fetch if at != LEADER => self.fetch(at),
            Step::LeaveIsr if at != LEADER && member.is_in_sync => {
                member.is_in_sync = false;
                member.is_counted = false;
            }
            Step::BecomeLeader if member.is_in_sync => self.elect(at),
            Step::Delete(deletion) if member.log.start < member.log.high_watermark => member.log.delete_first(deletion),
            Step::CopyDisk if !has_copy => member.copy = Some(member.log),
            Step::Append | Step::Fetch | Step::LeaveIsr | Step::BecomeLeader | Step::Delete(_) | Step::CopyDisk => {
                return None;
            }
        }
        self.commit();
        self.members[LEADER + 1..].sort_unstable();
        Some(self)
    }

    fn elect(&mut self, at: usize) {
        self.epoch += 1;
        self.members.swap(LEADER, at);
        for (index, member) in self.members.iter_mut().enumerate() {
            member.is_counted = index == LEADER;
        }
    }

    /// Truncates or resets the follower's log if the production code says so. Otherwise, copies up to one record.
    fn fetch(&mut self, at: usize) {
        let source = self.members[LEADER].log;
        let member = &mut self.members[at];
        let index = |offset: Offset| u8::try_from(offset.get()).unwrap();
        match truncation(&source, &member.log, self.epoch) {
            Some(DiskJob::Truncate(_, end)) => member.log.truncate(index(end)),
            Some(DiskJob::TruncateFully(_, start)) => member.log = source.emptied_at(index(start)),
            Some(job) => panic!("unexpected job: {job:?}"),
            None => {
                let log = &mut member.log;
                if let Some(epoch) = source.records().get(usize::from(log.end)) {
                    log.append(*epoch);
                }
                log.high_watermark = log.high_watermark.max(source.high_watermark.min(log.end));
                let epoch_start = source.records().partition_point(|epoch| *epoch < self.epoch);
                member.is_in_sync |= log.end >= source.high_watermark && usize::from(log.end) >= epoch_start;
                member.is_counted = member.is_in_sync;
            }
        }
    }

    /// Commits as early as possible. A later commit would only leave fewer records to preserve.
    fn commit(&mut self) {
        let mut end = u8::MAX;
        for member in self.members.iter().filter(|member| member.is_in_sync) {
            if !member.is_counted {
                return;
            }
            end = end.min(member.log.end);
        }
        let leader = &mut self.members[LEADER].log;
        leader.high_watermark = leader.high_watermark.max(end);
        if end > self.committed.end {
            self.committed = leader.prefix(end);
        }
    }

    /// Returns whether the ISR has every committed record, and no replica takes another record for committed.
    pub(super) fn is_consistent(&self) -> bool {
        self.members.iter().all(|Member { log, is_in_sync, .. }| {
            self.committed.contains(&log.prefix(log.high_watermark)) && (!is_in_sync || log.contains(&self.committed))
        })
    }
}

/// Passes one fetch between two production replicas, as the fetcher does. Returns the follower's disk job, if any.
fn truncation(leader: &Log, follower: &Log, epoch: u8) -> Option<DiskJob> {
    let leader = leader.as_leader(epoch);
    let mut follower = follower.as_follower(epoch);
    let position = follower.fetch_position().unwrap();
    let mut effects = Vec::new();
    match leader.check_fetch_position(position.last_epoch, position.from) {
        Ok(Some(diverging)) => assert!(follower.truncate_to_diverging_epoch(diverging, &mut effects)),
        Ok(None) => {
            follower.reset_if_unverifiable(leader.log_start_offset(), &mut effects);
        }
        Err(_) if position.from > leader.log_end_offset() => follower.truncate(leader.log_end_offset(), &mut effects),
        Err(_) => follower.truncate_fully_and_start_at(leader.log_start_offset(), &mut effects),
    }
    let Effect::Disk(job) = effects.pop()? else { panic!("a truncation is a disk job") };
    Some(job)
}
