//! The durable state of a share-partition, and the operations on it.

use alloc::vec::Vec;

use ottla_protocol::ids::{LeaderEpoch, Offset};

/// The durable state of a record. The discriminant is the code in requests and records.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
#[repr(i8)]
pub(crate) enum DeliveryState {
    Available = 0,
    Acknowledged = 2,
    /// The record is being copied to the dead-letter topic (KIP-1191).
    Archiving = 3,
    Archived = 4,
}

impl DeliveryState {
    /// Returns `None` for an unknown code. Code 1, Acquired, counts as available, because a lock is not durable.
    pub(crate) const fn from_code(code: i8) -> Option<Self> {
        match code {
            0 | 1 => Some(Self::Available),
            2 => Some(Self::Acknowledged),
            3 => Some(Self::Archiving),
            4 => Some(Self::Archived),
            _ => None,
        }
    }
}

/// Consecutive offsets with the same state and delivery count.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct StateBatch {
    pub(crate) first_offset: Offset,
    /// Inclusive.
    pub(crate) last_offset: Offset,
    pub(crate) state: DeliveryState,
    pub(crate) delivery_count: i16,
}

impl StateBatch {
    pub(crate) fn is_valid(&self) -> bool {
        (Offset::ZERO..=self.last_offset).contains(&self.first_offset) && self.delivery_count >= 0
    }
}

/// Converts a list of one of the generated `StateBatch` types. Evaluates to `None` if a state is unknown.
macro_rules! batches_from_wire {
    ($batches:expr) => {
        $batches
            .iter()
            .map(|it| {
                Some($crate::calls::persister::StateBatch {
                    first_offset: ottla_protocol::ids::Offset::new(it.first_offset),
                    last_offset: ottla_protocol::ids::Offset::new(it.last_offset),
                    state: $crate::calls::persister::DeliveryState::from_code(it.delivery_state)?,
                    delivery_count: it.delivery_count,
                })
            })
            .collect::<Option<alloc::vec::Vec<_>>>()
    };
}

/// Converts a list to the generated `StateBatch` type of a message module.
macro_rules! batches_to_wire {
    ($module:ident, $batches:expr) => {
        $batches
            .iter()
            .map(|it| ottla_protocol::messages::$module::StateBatch {
                first_offset: it.first_offset.get(),
                last_offset: it.last_offset.get(),
                delivery_state: it.state as i8,
                delivery_count: it.delivery_count,
                ..Default::default()
            })
            .collect()
    };
}

pub(crate) use {batches_from_wire, batches_to_wire};

/// The state of a share-partition, or a change to it.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(crate) struct ShareState {
    pub(crate) state_epoch: i32,
    /// The share-partition start offset (SPSO). In a stored state, `None` means that the leader must choose one by
    /// `share.auto.offset.reset`. In a write, it means no change. A write never lowers the stored offset.
    pub(crate) start_offset: Option<Offset>,
    /// The number of acknowledged and archived records from the start offset on (KIP-1226), or -1 if it is unknown.
    /// [`StateOperation::Read`] does not report it.
    pub(crate) delivery_complete_count: i32,
    /// Stored batches are sorted and disjoint, and may have gaps between them. A write changes an offset only if it has
    /// a higher delivery count than the stored one, or the same count and a higher state.
    pub(crate) batches: Vec<StateBatch>,
}

/// The result of a read. Other operations result in the default value.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(crate) struct StoredState {
    pub(crate) state: ShareState,
    /// The epoch of the latest leader that has read the state. Only [`StateOperation::ReadSummary`] reports it.
    pub(crate) leader_epoch: LeaderEpoch,
}

/// An operation on one share-partition. Repeating it is harmless. A negative epoch is not checked.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum StateOperation {
    /// Creates or resets the state. Fails with FENCED_STATE_EPOCH if the stored state is newer.
    Initialize { state_epoch: i32, start_offset: Option<Offset> },
    /// Reads the state, and fences earlier leaders. Fails with FENCED_LEADER_EPOCH, or with INVALID_REQUEST if the
    /// state is not initialized.
    Read { leader_epoch: LeaderEpoch },
    /// Merges a change into the state. Fails like a read, or with FENCED_STATE_EPOCH.
    Write { leader_epoch: LeaderEpoch, state: ShareState },
    /// Deletes the state, if there is one.
    Delete,
    /// Reads the state without its batches. If the state is not initialized, the result has no start offset.
    ReadSummary,
}
