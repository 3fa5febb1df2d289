//! Current-leader hints for Produce and Fetch responses (KIP-951).

use alloc::string::String;

use ottla_protocol::ErrorCode;
use ottla_protocol::ids::{LogId, NodeId};

use super::Image;

/// A partition's current leader, as reported in a response.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct LeaderHint {
    pub(crate) leader_id: i32,
    pub(crate) leader_epoch: i32,
    /// The leader's host, port and rack on the listener that the client uses.
    pub(crate) endpoint: Option<(String, i32, Option<String>)>,
}

impl LeaderHint {
    pub(crate) fn of(image: &Image, log: LogId, listener: &str) -> Option<Self> {
        let partition = image.partition(log)?;
        let endpoint = partition.leader.and_then(|leader| {
            let broker = image.brokers.get(&leader)?;
            let endpoint = broker.endpoints.get(listener)?;
            Some((endpoint.host.clone(), i32::from(endpoint.port), broker.rack.clone()))
        });
        Some(Self {
            leader_id: partition.leader.map_or(-1, |leader| leader.get()),
            leader_epoch: partition.leader_epoch.get(),
            endpoint,
        })
    }

    /// Returns whether `node` would name itself as the leader while it denies being one. librdkafka would take that
    /// for current metadata, and not ask another broker.
    pub(crate) fn contradicts(&self, code: ErrorCode, node: NodeId) -> bool {
        code == ErrorCode::NotLeaderOrFollower && self.leader_id == node.get()
    }
}
