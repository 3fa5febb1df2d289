//! Keeps a follower from missing a tombstone or a transaction marker that its leader has removed (ADR 0046).
//!
//! A follower that may have missed one empties its log and copies the leader's. While it copies, the leader removes no
//! more of them, so that the copy ends.

use ottla_extension::omissions::Omissions;
use ottla_protocol::ids::Offset;
use ottla_storage_api::log::{DiskJob, PendingBatch};

use super::Replica;
use super::state::availability::ReopenReason;
use crate::interface::effect::Effects;
use crate::primitives::time::Mono;

/// What a leader has sent with its batches.
#[derive(Debug, Clone, Copy)]
pub(crate) enum Source {
    /// The omissions of its log.
    Described(Omissions),
    /// Only its high watermark. Its log is not compacted, or it is Apache Kafka or an earlier version.
    Undescribed { high_watermark: Offset },
}

impl Replica {
    /// Returns whether this log may have records whose tombstone or marker the leader, with these omissions, no longer
    /// has.
    pub(crate) fn may_have_missed(&self, leader: Omissions) -> bool {
        let end = self.log_end_offset();
        end < leader.end && self.derived.omissions() != leader && !self.is_blank()
    }

    /// Returns whether nothing in this log can depend on a later tombstone or marker. Remote records do not count,
    /// because they are the leader's too.
    fn is_blank(&self) -> bool {
        let continues_remote_records = self.log_start_offset() < self.local_log_start_offset();
        let has_open_transaction = !continues_remote_records && self.derived.first_open_transaction().is_some();
        self.local_log_start_offset() == self.log_end_offset() && !has_open_transaction
    }

    /// Empties the log, so that it is fetched again from the start. Returns `false` if that must wait for a flush.
    pub(crate) fn refetch(&mut self, leader_log_start: Offset, effects: &mut Effects) -> bool {
        let start = leader_log_start.max(self.log_start_offset());
        self.start_reopening(ReopenReason::Refetch, DiskJob::TruncateFully(self.log, start), effects);
        self.is_truncating()
    }

    /// Returns the omissions of the log from which `batches` were fetched.
    pub(super) fn omissions_of(&self, source: Source, batches: &[PendingBatch]) -> Omissions {
        let high_watermark = match source {
            Source::Described(omissions) => return omissions,
            Source::Undescribed { high_watermark } => high_watermark,
        };
        let Some(compacted_end) = compacted_end(batches, self.log_start_offset(), self.next_offset()) else {
            return Omissions::default();
        };

        // An estimate that covers the whole copy has to be saved only once.
        let own = self.derived.omissions();
        if own.end >= compacted_end && own == Omissions::any_below(own.end) {
            return own;
        }
        Omissions::any_below(high_watermark.max(compacted_end))
    }

    /// Returns the offset from which this leader must keep expired tombstones and markers for its followers.
    pub(crate) fn retained_from(&self, now: Mono) -> Option<Offset> {
        // A follower that is silent for longer has to copy the log again in any case.
        let patience_ms = self.config.log.delete_retention_ms.max(self.role.lag_time_max_ms());
        let slowest = self.role.leadership()?.lowest_recent_end(patience_ms, now)?;

        // Any further omission would make a follower below the present ones start again.
        Some(if slowest < self.derived.omissions().end { Offset::ZERO } else { slowest })
    }
}

/// Returns the end of the last of `batches` that lacks records or follows a gap, if they continue a log at `end`.
/// The batch around the log's `start` is no evidence of compaction, because the leader erases its deleted records.
fn compacted_end(batches: &[PendingBatch], start: Offset, mut end: Offset) -> Option<Offset> {
    let mut found = None;
    for PendingBatch { base_offset, summary, .. } in batches {
        let lacks_records = summary.record_count < summary.offset_count && *base_offset >= start;
        let is_compacted = *base_offset > end || lacks_records;
        end = Offset::new(base_offset.get() + i64::from(summary.offset_count));
        if is_compacted {
            found = Some(end);
        }
    }
    found
}

#[cfg(test)]
mod tests {
    use ottla_protocol::ids::LeaderEpoch;
    use ottla_protocol::records::BatchBuilder;

    use super::*;

    #[test]
    fn a_batch_whose_deleted_records_are_erased_does_not_count_as_compacted() {
        let base = Offset::new(10);
        let bytes = BatchBuilder::new().last_offset_delta(4).build();
        let batches = [PendingBatch::parse(bytes, base, LeaderEpoch::new(0)).unwrap()];

        assert_eq!(compacted_end(&batches, Offset::new(12), base), None);
        assert_eq!(compacted_end(&batches, base, base), Some(Offset::new(15)));
    }
}
