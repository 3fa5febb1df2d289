//! The types whose tagged field is left out while they have their usual value.

use std::sync::Arc;

use ottla_protocol::ids::LeaderEpoch;
use ottla_protocol::messages::{BrokerHeartbeatRequest, OffsetCommitValue};
use ottla_protocol::wire::UnknownTags;

use super::loss::{KnownLoss, Losses};
use super::status::BrokerCondition;
use super::tags::{CONDITION_TAG, KNOWN_LOSS_TAG, LOSSES_TAG};

impl BrokerCondition {
    /// Reads what a broker says about itself in a [`CONDITION_TAG`]. A value from a later release counts as a stall.
    #[must_use]
    pub fn of_heartbeat(request: &BrokerHeartbeatRequest) -> Self {
        let Some(name) = CONDITION_TAG.read(&request.unknown_tagged_fields) else {
            return Self::Up;
        };
        let known = [Self::Suspect, Self::Full].into_iter().find(|condition| condition.name() == name);
        known.unwrap_or(Self::Stalled)
    }

    /// Adds a broker's own condition to its heartbeat.
    pub fn add_to_heartbeat(self, request: &mut BrokerHeartbeatRequest) {
        if self != Self::Up {
            CONDITION_TAG.write(&self.name().to_owned(), &mut request.unknown_tagged_fields);
        }
    }
}

impl KnownLoss {
    /// Reads it from the fields of a position's record.
    #[must_use]
    pub fn read(fields: &UnknownTags) -> Self {
        Self(KNOWN_LOSS_TAG.read(fields))
    }

    /// Returns the losses that an offset commit takes into account. Its leader epoch tells that exactly, also if the
    /// commit arrived late, or was stored by a coordinator that knows no losses.
    #[must_use]
    pub fn of_commit(commit: &OffsetCommitValue) -> Self {
        Self(LeaderEpoch::from_wire(commit.leader_epoch).or_else(|| Self::read(&commit.unknown_tagged_fields).0))
    }

    /// Returns the fields for a position's record.
    #[must_use]
    pub fn to_fields(self) -> UnknownTags {
        let mut fields = UnknownTags::NONE;
        if let Some(epoch) = self.0 {
            KNOWN_LOSS_TAG.write(&epoch, &mut fields);
        }
        fields
    }
}

impl Losses {
    /// Returns the losses in the fields of a partition's metadata record, if it sets them.
    #[must_use]
    pub fn read(fields: &UnknownTags) -> Option<Self> {
        Some(Self(Some(Arc::new(LOSSES_TAG.read(fields)?))))
    }

    /// Returns the fields for a partition's metadata record.
    #[must_use]
    pub fn to_fields(&self) -> UnknownTags {
        let mut fields = UnknownTags::NONE;
        if let Some(history) = &self.0 {
            LOSSES_TAG.write(history, &mut fields);
        }
        fields
    }
}
