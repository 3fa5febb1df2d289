//! Identifies the follower behind a fetch, and extracts its replication progress.

use alloc::vec::Vec;

use ottla_protocol::ErrorCode;
use ottla_protocol::ids::{BrokerEpoch, LeaderEpoch, NodeId, Offset};
use ottla_protocol::log::LogId;
use ottla_protocol::messages::FetchRequest;

use super::{Fetch, Fetches};
use crate::context::Context;
use crate::input::RequestId;
use crate::metadata::Image;
use crate::replica::{FetchIsolation, FollowerPosition, Replica, Replicas};

/// The first version that lets consumers read from a follower (KIP-392).
const FIRST_VERSION_WITH_RACK: i16 = 11;

/// The follower that sent a fetch.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) struct Follower {
    pub(super) node: NodeId,
    /// The follower's broker epoch, if the request includes it (KIP-903).
    pub(super) broker_epoch: Option<BrokerEpoch>,
}

impl Follower {
    pub(super) fn of(version: i16, body: &FetchRequest) -> Option<Self> {
        let (id, epoch) = match version {
            15.. => (body.replica_state.replica_id, body.replica_state.replica_epoch),
            _ => (body.replica_id, -1),
        };
        let broker_epoch = Some(BrokerEpoch::new(epoch)).filter(|_| epoch >= 0);
        NodeId::from_wire(id).map(|node| Self { node, broker_epoch })
    }

    /// Returns whether the follower is eligible for the ISR according to this node's metadata (KIP-841, KIP-903).
    pub(super) fn is_eligible(self, image: &Image) -> bool {
        image.may_lead(self.node, self.broker_epoch)
    }
}

impl Fetch {
    /// Returns the fetch isolation. Followers read up to the log end offset, and consumers read only committed records.
    pub(super) const fn fetch_isolation(&self) -> FetchIsolation {
        match self.follower {
            Some(_) => FetchIsolation::LogEnd,
            None => FetchIsolation::Committed(self.isolation),
        }
    }

    /// Returns the local replica if it may serve this fetch. The replica must be the leader, unless the fetch comes
    /// from a consumer that supports follower fetching (KIP-392).
    pub(super) fn replica_for<'a>(
        &self,
        log: LogId,
        epoch: Option<LeaderEpoch>,
        replicas: &'a Replicas,
    ) -> Result<&'a Replica, ErrorCode> {
        if self.follower.is_none() && self.version >= FIRST_VERSION_WITH_RACK {
            replicas.get_readable(log, epoch)
        } else {
            replicas.get_leader(log, epoch)
        }
    }
}

impl Fetches {
    /// Returns the follower's position in each partition where its log has not diverged from the leader's. Returns
    /// nothing for a consumer.
    pub(crate) fn positions(
        &self,
        id: RequestId,
        replicas: &Replicas,
        cx: &Context<'_>,
    ) -> Vec<(LogId, FollowerPosition)> {
        let Some(fetch) = self.pending.get(&id) else { return Vec::new() };
        let Some(follower) = fetch.follower else { return Vec::new() };
        let is_eligible = follower.is_eligible(cx.image);
        let position = |slot: &super::Slot| {
            let found = fetch.look_up(&slot.request, replicas, cx).ok().filter(|found| found.redirect.is_none())?;
            let position = FollowerPosition {
                node: follower.node,
                broker_epoch: follower.broker_epoch,
                log_end_offset: found.from,
                log_start_offset: Offset::from_wire(slot.request.log_start_offset).unwrap_or_default(),
                is_eligible,
            };
            Some((found.log, position))
        };
        fetch.slots.iter().filter_map(position).collect()
    }
}
