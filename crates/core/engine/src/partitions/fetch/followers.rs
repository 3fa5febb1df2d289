//! Identifies the follower behind a fetch, and extracts its replication progress.

use ottla_protocol::ids::{BrokerEpoch, NodeId, Offset};
use ottla_protocol::messages::FetchRequest;

use super::PartitionRequest;
use super::partition::PartitionLookup;
use crate::metadata::Image;
use crate::replica::FollowerPosition;

/// The first version with `ReplicaState` (KIP-903).
const FIRST_VERSION_WITH_STATE: i16 = 15;

/// The follower that sent a fetch.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) struct Follower {
    pub(super) node: NodeId,
    /// The follower's broker epoch, if the request includes it (KIP-903).
    pub(super) broker_epoch: Option<BrokerEpoch>,
}

impl Follower {
    pub(super) fn of(version: i16, body: &FetchRequest) -> Option<Self> {
        let epoch = body.replica_state.replica_epoch;
        let has_epoch = version >= FIRST_VERSION_WITH_STATE && epoch >= 0;
        let broker_epoch = has_epoch.then_some(BrokerEpoch::new(epoch));
        let id = if version >= FIRST_VERSION_WITH_STATE { body.replica_state.replica_id } else { body.replica_id };
        NodeId::from_wire(id).map(|node| Self { node, broker_epoch })
    }

    /// Returns the position that the follower reports for one partition.
    pub(super) fn position(
        self,
        request: &PartitionRequest,
        found: &PartitionLookup,
        image: &Image,
    ) -> FollowerPosition {
        FollowerPosition {
            node: self.node,
            broker_epoch: self.broker_epoch,
            log_end_offset: found.from,
            log_start_offset: Offset::from_wire(request.log_start_offset).unwrap_or_default(),
            is_eligible: image.may_join_isr(found.log, self.node, self.broker_epoch),
        }
    }
}
