//! Tracks the position of each commit in `__consumer_offsets`, and which commits compaction removes.

use bytes::Bytes;
use ottla_collections::OrdMap;
use ottla_protocol::group::GroupRecord;
use ottla_storage_api::log::PendingBatch;

use super::batches::records_of;
use crate::contract::{Detail, Id, Name, State};
use crate::recording::Recording;

#[derive(Debug, Default)]
pub(super) struct Commits {
    /// Commits that are appended but not yet replicated, as (log offset, committed offset), keyed by coordinator, group
    /// and partition.
    uncommitted: OrdMap<(i32, Name, i32), Vec<(i64, i64)>>,
}

impl Commits {
    /// Handles a batch that a broker appended to `__consumer_offsets`.
    pub(super) fn on_append(&mut self, broker: i32, batch: &PendingBatch, state: &State) {
        let records = records_of(batch, |log_offset, record| {
            let key = Bytes::copy_from_slice(record.key?);
            let value = record.value.map(Bytes::copy_from_slice);
            Some((log_offset, GroupRecord::from_key_value(key, value).ok()??))
        });

        for (log_offset, record) in records.into_iter().flatten() {
            if let GroupRecord::OffsetCommit(key, Some(value)) = record
                && let Some(group) = state.group(&key.group).filter(|it| it.coordinator == Some(broker))
            {
                self.uncommitted
                    .entry((broker, group.id.clone(), key.partition))
                    .or_default()
                    .push((log_offset, value.offset));
            }
        }
    }

    /// Handles a coordinator's report that a commit is stored. Returns the offset of the commit's record in
    /// `__consumer_offsets`. If a retry wrote several records, returns the offset of the last.
    pub(super) fn on_commit_stored(
        &mut self,
        broker: i32,
        group: &Name,
        partition: i32,
        committed: i64,
    ) -> Option<i64> {
        let uncommitted = self.uncommitted.get_mut(&(broker, group.clone(), partition))?;
        let at = uncommitted.iter().rposition(|(_, offset)| *offset == committed)?;
        uncommitted.drain(..=at).next_back().map(|(log_offset, _)| log_offset)
    }
}

/// Handles the compaction of a `__consumer_offsets` partition on a broker. Only the groups that this broker coordinates
/// are updated.
pub(super) fn on_compaction(broker: i32, partition: i32, is_removed: impl Fn(i64) -> bool, recording: &mut Recording) {
    let groups = recording.state().groups.iter();
    let details =
        groups.filter(|it| (it.coordinator, it.offsets_partition) == (Some(broker), partition)).filter_map(|group| {
            let retained = group.commits.iter().filter(|commit| !commit.is_compacted).map(|commit| commit.offset);
            let offsets: Vec<i64> = retained.filter(|offset| is_removed(*offset)).collect();
            (!offsets.is_empty()).then(|| Detail::CommitsCompacted { group: group.id.clone(), offsets })
        });
    for detail in details.collect::<Vec<_>>() {
        recording.record(Id::Broker(broker), detail);
    }
}
