//! Finds where the copy of a partition ends, and checks that the source's log still leads up to there.

use ottla_client_core::TopicPartition;
use ottla_collections::OrdMap;
use ottla_protocol::ids::Offset;

use super::obstacles::Task;
use super::{Copier, Cursor};
use crate::continuity::{Checker, Continuity};
use crate::metadata::Lookups as _;
use crate::state::Failure;

impl Copier<'_> {
    /// Gives each new partition a cursor at the end of its copy.
    pub(super) async fn find_positions(&mut self) {
        let partitions = self.state.partitions().map(|(partition, _)| partition);
        let new = partitions.filter(|partition| self.is_active(partition) && !self.cursors.contains_key(partition));

        for (partition, end) in self.writer.client().settled_ends(&self.copies, &Vec::from_iter(new)).await {
            if self.is_active(&partition)
                && let Some(end) = self.note(Task::Append(partition.clone()), end)
            {
                self.resume(partition, end);
            }
        }
    }

    fn resume(&mut self, partition: TopicPartition, end: Offset) {
        let began_at = self.state.topics[&partition.topic].began_at;
        let state = self.state.partition_mut(&partition);

        // These were saved for appends that never happened, or that the destination has lost.
        state.epochs.retain(|(first, _)| *first < end);
        if end < state.end {
            state.caught_up_at = began_at;
        }
        state.advance_to(end);

        if end > Offset::ZERO && state.epochs.is_empty() {
            return self.fail(&partition.topic, Failure::UnknownOrigin { partition: partition.partition.get() });
        }
        self.cursors.insert(partition, Cursor { next: end, ..Cursor::default() });
    }

    /// Checks each partition that has another leader than at its last check.
    pub(super) async fn check_positions(&mut self) {
        let Some(source) = self.source_view.clone() else { return };

        let mut unchecked = OrdMap::new();
        for (partition, cursor) in &self.cursors {
            if self.is_active(partition) && (cursor.checked.is_none() || cursor.checked != source.leader(partition)) {
                unchecked.insert(partition.clone(), cursor.next);
            }
        }

        let checker = Checker { source: &self.source, copies: self.writer.client(), state: &self.state };
        for (partition, outcome) in checker.check(&source, &unchecked).await {
            let Some(cursor) = self.cursors.get_mut(&partition) else { continue };
            cursor.checked = None;

            match outcome {
                // With nothing to compare, only an out-of-range error can show a change.
                Ok(Continuity::Continues | Continuity::Unknown) => cursor.checked = source.leader(&partition),
                Ok(Continuity::Broken(failure)) => self.fail(&partition.topic, failure),
                Err(error) => _ = self.note::<()>(Task::Fetch(partition), Err(error)),
            }
        }
    }
}
