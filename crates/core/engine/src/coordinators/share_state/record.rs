//! The records of `__share_group_state`, and how they change the state of a share-partition.

use alloc::string::{String, ToString as _};
use alloc::vec::Vec;

use bytes::Bytes;
use ottla_extension::loss::KnownLoss;
use ottla_protocol::ids::{LeaderEpoch, LogId, Offset, PartitionId, Timestamp};
use ottla_protocol::messages::{ShareSnapshotKey, ShareSnapshotValue, ShareUpdateKey, ShareUpdateValue};
use ottla_protocol::share_state::ShareStateRecord;
use ottla_protocol::wire::EncodeError;
use ottla_protocol::wire::UnknownTags;

use super::batches::merge;
use crate::calls::persister::values::{StateBatch, batches_from_wire, batches_to_wire};
use crate::coordinators::shard::Record;
use crate::metadata::SharePartitionKey;

/// The state of a share-partition without its batches.
#[derive(Debug, Clone, Copy, Default)]
pub(super) struct Header {
    pub(super) snapshot_epoch: i32,
    pub(super) state_epoch: i32,
    pub(super) leader_epoch: LeaderEpoch,
    pub(super) start_offset: Option<Offset>,
    pub(super) delivery_complete_count: i32,
    /// When the snapshot was first written.
    pub(super) created_at: Timestamp,
    /// When the snapshot was last written. This is later than `created_at` for a cold snapshot.
    pub(super) written_at: Timestamp,
    /// The partition's latest loss that the state takes into account. Only a snapshot stores it.
    pub(super) known_loss: KnownLoss,
    /// The number of updates since the snapshot. Not stored.
    pub(super) updates: u32,
    /// Whether an update has recorded deliveries in this state epoch. Not stored.
    pub(super) has_progress: bool,
}

/// The whole state of a share-partition, or an update.
#[derive(Debug, Clone, Default)]
pub(super) struct State {
    pub(super) header: Header,
    pub(super) batches: Vec<StateBatch>,
}

#[derive(Debug)]
pub(super) enum Change {
    Snapshot(State),
    /// An update has neither a state epoch nor timestamps.
    Update(State),
    Tombstone,
}

/// A record of `__share_group_state`.
#[derive(Debug)]
pub(crate) struct StateRecord {
    pub(super) key: SharePartitionKey,
    pub(super) change: Change,
}

impl Header {
    /// Applies an update. Writes can be reordered, so a late one must not move the start offset or the count back
    /// (apache/kafka#23074, apache/kafka#23112).
    pub(super) fn updated(self, update: &State) -> Self {
        let Self { leader_epoch, start_offset, delivery_complete_count: count, .. } = update.header;
        let delivery_complete_count = match start_offset.or(self.start_offset).cmp(&self.start_offset) {
            core::cmp::Ordering::Less => self.delivery_complete_count,
            core::cmp::Ordering::Equal => self.delivery_complete_count.max(count),
            core::cmp::Ordering::Greater => count,
        };
        Self {
            leader_epoch: self.leader_epoch.max(leader_epoch),
            start_offset: self.start_offset.max(start_offset),
            delivery_complete_count,
            updates: self.updates.saturating_add(1),
            has_progress: self.has_progress || start_offset > self.start_offset || !update.batches.is_empty(),
            ..self
        }
    }
}

impl State {
    /// Forgets the deliveries at `end` and above, because new records get those offsets.
    pub(super) fn truncate(&mut self, end: Offset) {
        let is_affected =
            self.header.start_offset > Some(end) || self.batches.iter().any(|batch| batch.last_offset >= end);
        if !is_affected {
            return;
        }

        self.header.start_offset = self.header.start_offset.min(Some(end));
        self.header.delivery_complete_count = -1;

        self.batches.retain(|batch| batch.first_offset < end);
        for batch in &mut self.batches {
            batch.last_offset = batch.last_offset.min(Offset::new(end.get() - 1));
        }
    }
}

impl Change {
    /// Returns the header after this change. `None` stands for a share-partition without state.
    pub(super) fn next_header(&self, before: Option<Header>) -> Option<Header> {
        let before = before.unwrap_or_default();
        match self {
            Self::Snapshot(State { header, .. }) => Some(Header {
                // Apache Kafka writes leader epoch 0 when it resets the offsets.
                leader_epoch: header.leader_epoch.max(before.leader_epoch),
                updates: 0,
                has_progress: header.has_progress || before.has_progress && before.state_epoch == header.state_epoch,
                ..*header
            }),
            Self::Update(update) => Some(before.updated(update)),
            Self::Tombstone => None,
        }
    }

    pub(super) fn apply(&self, state: &mut Option<State>) {
        let header = self.next_header(state.as_ref().map(|it| it.header));
        let (mut batches, changes) = match self {
            Self::Snapshot(snapshot) => (Vec::new(), &snapshot.batches[..]),
            Self::Update(update) => (state.take().unwrap_or_default().batches, &update.batches[..]),
            Self::Tombstone => Default::default(),
        };
        merge(&mut batches, changes, header.and_then(|it| it.start_offset));
        *state = header.map(|header| State { header, batches });
    }
}

/// Builds a record's key. Snapshots and updates have key types with the same fields.
macro_rules! key_to_wire {
    ($name:ident, $key:expr) => {
        $name {
            group_id: $key.group.to_string(),
            topic_id: $key.log.topic_id,
            partition: $key.log.partition.get(),
            ..Default::default()
        }
    };
}

/// Reads the fields that snapshots and updates have in common.
macro_rules! state_from_wire {
    ($value:expr $(, $field:ident: $more:expr)*) => {
        State {
            header: Header {
                snapshot_epoch: $value.snapshot_epoch,
                leader_epoch: LeaderEpoch::new($value.leader_epoch),
                start_offset: Offset::from_wire($value.start_offset),
                delivery_complete_count: $value.delivery_complete_count,
                $($field: $more,)*
                ..Default::default()
            },
            batches: batches_from_wire!($value.state_batches).ok_or("a state batch has an unknown delivery state")?,
        }
    };
}

/// Builds a record's value from the fields that snapshots and updates have in common, and any further ones.
macro_rules! state_to_wire {
    ($module:ident::$name:ident, $state:expr $(, $field:ident: $more:expr)*) => {
        $name {
            snapshot_epoch: $state.header.snapshot_epoch,
            leader_epoch: $state.header.leader_epoch.get(),
            start_offset: $state.header.start_offset.map_or(-1, Offset::get),
            delivery_complete_count: $state.header.delivery_complete_count,
            state_batches: batches_to_wire!($module, $state.batches),
            $($field: $more,)*
        }
    };
}

impl Record for StateRecord {
    fn encode(&self) -> Result<(Bytes, Option<Bytes>), EncodeError> {
        let record = match &self.change {
            Change::Snapshot(state) => {
                let value = state_to_wire!(
                    share_snapshot_value::ShareSnapshotValue,
                    state,
                    state_epoch: state.header.state_epoch,
                    create_timestamp: state.header.created_at.get(),
                    write_timestamp: state.header.written_at.get(),
                    unknown_tagged_fields: state.header.known_loss.to_fields()
                );
                ShareStateRecord::Snapshot(key_to_wire!(ShareSnapshotKey, self.key), Some(value))
            }
            Change::Update(state) => {
                let value = state_to_wire!(
                    share_update_value::ShareUpdateValue,
                    state,
                    unknown_tagged_fields: UnknownTags::NONE
                );
                ShareStateRecord::Update(key_to_wire!(ShareUpdateKey, self.key), Some(value))
            }
            Change::Tombstone => ShareStateRecord::Snapshot(key_to_wire!(ShareSnapshotKey, self.key), None),
        };
        record.to_key_value()
    }

    fn decode(key: Bytes, value: Option<Bytes>) -> Result<Option<Self>, String> {
        let record = ShareStateRecord::from_key_value(key, value).map_err(|error| error.to_string())?;
        let (group, topic_id, partition, change) = match record {
            Some(ShareStateRecord::Snapshot(key, Some(value))) => {
                let state = state_from_wire!(
                    value,
                    state_epoch: value.state_epoch,
                    created_at: Timestamp::new(value.create_timestamp),
                    written_at: Timestamp::new(value.write_timestamp),
                    known_loss: KnownLoss::read(&value.unknown_tagged_fields)
                );
                (key.group_id, key.topic_id, key.partition, Change::Snapshot(state))
            }
            Some(ShareStateRecord::Snapshot(key, None)) => {
                (key.group_id, key.topic_id, key.partition, Change::Tombstone)
            }
            Some(ShareStateRecord::Update(key, Some(value))) => {
                (key.group_id, key.topic_id, key.partition, Change::Update(state_from_wire!(value)))
            }
            Some(ShareStateRecord::Update(_, None)) | None => return Ok(None),
        };

        let log = LogId { topic_id, partition: PartitionId::new(partition) };
        Ok(Some(Self { key: SharePartitionKey { group: group.into(), log }, change }))
    }
}
