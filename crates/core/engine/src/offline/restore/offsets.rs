//! Limits the progress of groups to the restored records.
//!
//! If objects are missing, a group may have committed an offset whose records are lost. It would skip the new records
//! that get those offsets.

use alloc::string::{String, ToString as _};
use alloc::vec::Vec;

use bytes::Bytes;
use ottla_collections::OrdMap;
use ottla_extension::loss::KnownLoss;
use ottla_protocol::group::GroupRecord;
use ottla_protocol::ids::{LogId, PartitionId, TopicId, Uuid};
use ottla_protocol::records::{BatchView, rebuild_batch};
use ottla_protocol::share_state::ShareStateRecord;

use super::{RestoredPartition, Source};
use crate::metadata::{OFFSETS_TOPIC, SHARE_STATE_TOPIC, Topic};

type Logs = OrdMap<LogId, RestoredPartition>;

impl Source {
    /// Returns whether a topic's batches must pass through [`Self::limit_offsets`].
    #[must_use]
    pub fn refers_to_offsets(topic: &Topic) -> bool {
        [OFFSETS_TOPIC, SHARE_STATE_TOPIC].contains(&&*topic.name)
    }

    /// Returns a batch of `topic` in which no offset is beyond the end of its partition in `logs`.
    ///
    /// # Errors
    /// Returns the reason if the batch is malformed.
    pub fn limit_offsets(&self, topic: &Topic, batch: Bytes, logs: &Logs) -> Result<Bytes, String> {
        let view = BatchView::parse(&batch).map_err(|error| error.to_string())?;
        if view.header().attributes.is_control() || view.header().record_count == 0 {
            return Ok(batch);
        }

        let body = view.decompressed(u32::MAX.into()).map_err(|error| error.to_string())?;
        rebuild_batch(view.header(), &body, view.header().delete_horizon(), &mut |record| {
            let key = Bytes::copy_from_slice(record.key.unwrap_or_default());
            let value = record.value.map(Bytes::copy_from_slice);
            let limited = match &*topic.name {
                OFFSETS_TOPIC => self.limit_commit(key, value, logs),
                _ => limit_share_state(key, value, logs),
            };

            let value = match limited {
                Some(limited) => Some(Vec::from(limited).into()),
                None => record.value.map(Into::into),
            };

            // Every record stays, including tombstones.
            Some(value)
        })
    }

    /// Returns the new value of a record, or `None` to keep the old one.
    #[expect(clippy::wildcard_enum_match_arm, reason = "only commits have offsets")]
    fn limit_commit(&self, key: Bytes, value: Option<Bytes>, logs: &Logs) -> Option<Bytes> {
        let Ok(Some(mut record)) = GroupRecord::from_key_value(key, value) else { return None };

        let end_of = |name: &str, id: TopicId, partition, known: KnownLoss| {
            let Some(topic) = self.image.topics.by_name(name) else { return 0 };
            // A commit without a topic id applies to whichever topic has the name.
            let is_same_topic = id == Uuid::ZERO || id == topic.id;
            if is_same_topic {
                limit_to_losses(topic, partition, end_offset(logs, topic.id, partition), known)
            } else {
                0
            }
        };

        match &mut record {
            GroupRecord::OffsetCommit(key, Some(value)) => {
                let end = end_of(&key.topic, value.topic_id, key.partition, KnownLoss::of_commit(value));
                if value.offset <= end {
                    return None;
                }

                value.offset = end;
                value.leader_epoch = -1;
            }
            GroupRecord::LegacyOffsetCommit(key, Some(value)) => {
                value.offset = value.offset.min(end_of(&key.topic, Uuid::ZERO, key.partition, KnownLoss::default()));
            }
            _ => return None,
        }

        let (_, limited) = record.to_key_value().ok()?;
        limited
    }
}

fn limit_share_state(key: Bytes, value: Option<Bytes>, logs: &Logs) -> Option<Bytes> {
    // Snapshots and updates have the same fields, but different types.
    macro_rules! limit {
        ($key:ident, $value:ident) => {{
            let end = end_offset(logs, $key.topic_id, $key.partition);
            if $value.start_offset <= end && $value.state_batches.iter().all(|batch| batch.last_offset < end) {
                return None;
            }
            $value.start_offset = $value.start_offset.min(end);
            $value.delivery_complete_count = -1;
            $value.state_batches.retain(|batch| batch.first_offset < end);
            for batch in &mut $value.state_batches {
                batch.last_offset = batch.last_offset.min(end - 1);
            }
        }};
    }

    let Ok(Some(mut record)) = ShareStateRecord::from_key_value(key, value) else { return None };
    match &mut record {
        ShareStateRecord::Snapshot(key, Some(value)) => limit!(key, value),
        ShareStateRecord::Update(key, Some(value)) => limit!(key, value),
        ShareStateRecord::Snapshot(_, None) | ShareStateRecord::Update(_, None) => return None,
    }

    let (_, limited) = record.to_key_value().ok()?;
    limited
}

/// Lowers `offset` to the losses of a partition since a group stored it. A restored partition has no record of them.
#[must_use]
pub fn limit_to_losses(topic: &Topic, partition: i32, offset: i64, known: KnownLoss) -> i64 {
    let limit = topic.partition(PartitionId::new(partition)).and_then(|partition| partition.losses.limit(known));
    limit.map_or(offset, |limit| offset.min(limit.get()))
}

/// A partition that is newer than the metadata in the backup counts as empty.
fn end_offset(logs: &Logs, topic_id: TopicId, partition: i32) -> i64 {
    logs.get(&LogId { topic_id, partition: PartitionId::new(partition) }).map_or(0, |log| log.end_offset.get())
}

#[cfg(test)]
mod tests {
    use ottla_protocol::ids::{LeaderEpoch, Offset};
    use ottla_protocol::messages::share_snapshot_value::StateBatch;
    use ottla_protocol::messages::{ShareSnapshotKey, ShareSnapshotValue};

    use super::*;

    #[test]
    fn share_state_keeps_nothing_about_the_offsets_that_will_be_used_again() {
        let log = LogId { topic_id: Uuid::from_u128(9), partition: PartitionId::new(0) };
        let end_offset = Offset::new(10);
        let leader_epoch = LeaderEpoch::new(0);
        let restored = RestoredPartition { end_offset, leader_epoch, log_dir: Uuid::ZERO };
        let state = |start_offset, batches: &[(i64, i64)]| {
            let batch = |&(first_offset, last_offset)| StateBatch { first_offset, last_offset, ..Default::default() };
            let state_batches = batches.iter().map(batch).collect();
            let value =
                ShareSnapshotValue { start_offset, state_batches, delivery_complete_count: -1, ..Default::default() };
            let key = ShareSnapshotKey { topic_id: log.topic_id, ..Default::default() };
            ShareStateRecord::Snapshot(key, Some(value)).to_key_value().unwrap()
        };
        let limit = |(key, value)| limit_share_state(key, value, &[(log, restored)].into_iter().collect());
        assert_eq!(limit(state(3, &[(4, 9)])), None);
        assert_eq!(limit(state(3, &[(4, 5), (8, 12), (14, 15)])), state(3, &[(4, 5), (8, 9)]).1);
        assert_eq!(limit(state(12, &[(14, 15)])), state(10, &[]).1);
    }
}
