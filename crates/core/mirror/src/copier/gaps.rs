//! Recognizes a partition whose last offsets have no record that a fetch would return.
//!
//! Kafka always keeps the last batch of a log. Redpanda does not, and its transactions take offsets that it hides. Such a
//! gap is only noted, because a wrong guess would skip records. It becomes a part of the copy at the promotion.

use std::time::Duration;

use ottla_client_core::TopicPartition;
use ottla_protocol::ids::Offset;

use super::Copier;
use super::obstacles::Task;
use crate::batches::abort_and_pad;
use crate::state::Failure;

/// How long fetches must return nothing below the same high watermark.
const PATIENCE: Duration = Duration::from_secs(10);
/// A check waits for records, and the other partitions wait for it.
const CHECKS_PER_ROUND: usize = 2;

impl Copier<'_> {
    /// Follows whether the fetches of a partition return nothing below its high watermark.
    pub(super) fn watch_for_gap(&mut self, partition: &TopicPartition, is_empty: bool, high_watermark: Offset) {
        let now = self.now();
        let cursor = self.cursor_mut(partition);
        if !is_empty || cursor.skip_to.is_some() || cursor.next >= high_watermark {
            cursor.empty_since = None;
            self.state.partition_mut(partition).empty_until = None;
        } else if cursor.empty_since.is_none_or(|(_, watermark)| watermark != high_watermark) {
            cursor.empty_since = Some((now, high_watermark));
        }
    }

    /// Checks the partitions that have returned nothing for a while.
    pub(super) async fn confirm_gaps(&mut self) {
        let Some(source) = self.source_view.clone() else { return };

        let mut suspects = Vec::new();
        for (partition, cursor) in &self.cursors {
            if let Some((since, watermark)) = cursor.empty_since
                && self.now() >= since + PATIENCE
                && cursor.queue.is_empty()
                && self.state.partition(partition).is_some_and(|state| state.reach() < watermark)
            {
                suspects.push((partition.clone(), cursor.next, watermark));
            }
        }

        for (partition, next, watermark) in suspects.into_iter().take(CHECKS_PER_ROUND) {
            if !self.is_active(&partition) {
                continue;
            }

            let is_gap = self.source.confirms_gap(&source, &partition, next).await;
            if self.note(Task::Fetch(partition.clone()), is_gap) != Some(true) {
                self.cursor_mut(&partition).empty_since = None;
            } else if self.may_have_missed_tombstones(&partition) {
                self.fail(&partition.topic, Failure::OvertakenByCompaction { partition: partition.partition.get() });
            } else {
                self.state.partition_mut(&partition).empty_until = Some(watermark);
                self.save_soon();
            }
        }
    }

    /// Makes each copy end at the high watermark of its source, if this process has seen nothing but a gap before that.
    pub(crate) fn pad_gaps(&mut self) {
        for (partition, cursor) in &mut self.cursors {
            let state = self.state.partition_mut(partition);
            if let Some((_, watermark)) = cursor.empty_since.take_if(|(_, offset)| state.empty_until == Some(*offset)) {
                state.begin_epoch(cursor.next, None);
                cursor.push(abort_and_pad(cursor.next, &[], watermark));
                self.due.save = Duration::ZERO;
            }
        }
    }
}
