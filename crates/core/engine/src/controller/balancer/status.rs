//! What only the active controller knows about self-healing. With it, a client can compute the same plan.

use alloc::string::ToString as _;
use alloc::vec::Vec;

use bytes::Bytes;
use ottla_collections::OrdSet;
use ottla_protocol::ids::NodeId;
use serde_json::json;

use super::IS_INCLUDED;
use super::moves::moving_partitions;
use crate::controller::Controller;
use crate::primitives::time::Mono;
use crate::quorum::raft::{Raft, VoterReplacement};

impl Controller {
    /// Returns the value of [`STATUS_TAG`](ottla_protocol::balancer::STATUS_TAG).
    pub(in crate::controller) fn balancer_status(&self, raft: &Raft, now: Mono) -> Bytes {
        if !IS_INCLUDED {
            return Bytes::new();
        }
        let ids = |nodes: &OrdSet<NodeId>| Vec::from_iter(nodes.iter().map(|id| id.get()));
        let mut moves = Vec::new();
        for topic in &self.balancer.moving_topics {
            moves.extend(moving_partitions(&self.image, topic).into_iter().map(|id| json!([topic, id.get()])));
        }
        let replacement = self.find_voter_replacement(raft, now);
        let last_pause = if self.balancer.round_at.is_some() { self.balancer.pause.as_ref() } else { None };
        let status = json!({
            "mode": self.settings.mode.name(),
            "pause": self.kafka_pause(),
            "last_pause": last_pause,
            "max_disk_percent": self.settings.max_disk_percent,
            "throttle_bytes_per_second": self.settings.throttle_bytes_per_second,
            "excluded_topics": self.settings.excluded_topics,
            "gone": ids(&self.gone_brokers(now).collect()),
            "filling": ids(&self.settings.filling),
            "maintenance": ids(&self.settings.maintenance),
            "decommissioning": ids(&self.settings.decommissioning),
            "moves": moves,
            "voter": replacement.map(|it| json!({ "dead": it.dead.get(), "spare": it.spare.map(NodeId::get) })),
        });
        status.to_string().into()
    }

    pub(super) fn find_voter_replacement(&self, raft: &Raft, now: Mono) -> Option<VoterReplacement> {
        let is_in_service = |id| !self.settings.maintenance.contains(&id);
        let endpoints_of = |id| {
            let is_spare = is_in_service(id) && !self.settings.decommissioning.contains(&id);
            if is_spare { self.registered_endpoints(id) } else { None }
        };
        raft.find_voter_replacement(now, self.settings.node_timeout_ms, is_in_service, endpoints_of)
    }
}
