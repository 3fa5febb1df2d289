//! Reports the outcomes of acknowledgements, one by one and per commit.

use alloc::collections::{BTreeMap, VecDeque};
use alloc::vec::Vec;
use core::mem;

use ottla_protocol::ErrorCode;
use ottla_protocol::ids::Offset;

use super::event::ShareEvent;
use super::record::AcknowledgeType;
use crate::consumer::CommitId;
use crate::topic::TopicPartition;

/// An acknowledgement of the application that awaits its outcome.
#[derive(Debug, Clone, Copy)]
pub(super) struct Pending {
    offset: Offset,
    kind: AcknowledgeType,
    /// The first commit after the acknowledgement.
    commit: CommitId,
}

#[derive(Debug, Clone, Default)]
struct Commit {
    pending_count: usize,
    results: BTreeMap<TopicPartition, Result<(), ErrorCode>>,
}

#[derive(Debug, Clone, Default)]
pub(super) struct Commits {
    requested_count: u64,
    /// The commits that wait for outcomes.
    requested: BTreeMap<CommitId, Commit>,
    /// The acknowledgements since the last requested commit.
    next: Commit,
}

impl Commits {
    /// Registers an acknowledgement, which must be passed to [`Self::complete`] exactly once.
    pub(super) const fn register(&mut self, offset: Offset, kind: AcknowledgeType) -> Pending {
        self.next.pending_count += 1;
        Pending { offset, kind, commit: CommitId(self.requested_count + 1) }
    }

    pub(super) fn request(&mut self) -> CommitId {
        self.requested_count += 1;
        self.requested.insert(CommitId(self.requested_count), mem::take(&mut self.next));
        CommitId(self.requested_count)
    }

    pub(super) fn is_waiting(&self) -> bool {
        !self.requested.is_empty()
    }

    /// Records an outcome, and returns its event unless there are no acknowledgements.
    pub(super) fn complete(
        &mut self,
        partition: &TopicPartition,
        acknowledgements: impl IntoIterator<Item = Pending>,
        result: Result<(), ErrorCode>,
    ) -> Option<ShareEvent> {
        let mut records = Vec::new();
        for Pending { offset, kind, commit } in acknowledgements {
            let commit = self.requested.get_mut(&commit).unwrap_or(&mut self.next);
            commit.pending_count -= 1;
            let first_failure = commit.results.entry(partition.clone()).or_insert(result);
            *first_failure = first_failure.and(result);
            records.push((offset, kind));
        }

        (!records.is_empty()).then(|| ShareEvent::Acknowledged { partition: partition.clone(), records, result })
    }

    /// Reports the commits that are complete, in the order of their requests.
    pub(super) fn report(&mut self, events: &mut VecDeque<ShareEvent>) {
        while let Some(first) = self.requested.first_entry().filter(|it| it.get().pending_count == 0) {
            let (commit, Commit { results, .. }) = first.remove_entry();
            events.push_back(ShareEvent::Committed { commit, results });
        }
    }
}
