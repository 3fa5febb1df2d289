//! The metadata in the files of the node from which the quorum is recovered.

use alloc::format;
use alloc::sync::Arc;
use alloc::vec::Vec;

use ottla_collections::OrdMap;
use ottla_protocol::ids::{NodeId, Offset, Timestamp};
use ottla_storage_api::log::StoredMetadata;

use super::refusal::Refusal;
use crate::config::NodeConfig;
use crate::interface::peer::Endpoint;
use crate::metadata::{Image, MetadataCause};
use crate::primitives::snapshot_id::SnapshotId;
use crate::quorum::publisher::Publisher;
use crate::quorum::raft::batches::{self, Content, Entry};
use crate::quorum::raft::peers::ReplicaKey;
use crate::quorum::raft::state_file::QuorumState;
use crate::quorum::raft::voters::{Voter, Voters};
use crate::quorum::raft::{Fatal, snapshot_file};

/// A node's whole metadata log. Its last records count too, because the lost voters may have committed them.
#[derive(Debug)]
pub struct Survivor {
    pub(super) key: ReplicaKey,
    pub(super) image: Arc<Image>,
    pub(super) voters: Vec<Voter>,
    /// `None` if `quorum-state` is missing or corrupt.
    pub(super) state: Option<QuorumState>,
    /// The time of the last record.
    pub(super) last_timestamp: Timestamp,
}

/// Where to ask another node for its state.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Peer {
    /// The controller listener of a voter, or of a spare controller.
    Controller(Endpoint),
    /// The inter-broker listener of any other node.
    Broker(Endpoint),
}

impl Survivor {
    /// Replays the files of the replica `key`. `stored` must be intact, except for a torn write at its end.
    ///
    /// # Errors
    /// Fails if the log is empty or inconsistent, or if the quorum is static.
    pub fn read(
        key: ReplicaKey,
        config: &NodeConfig,
        stored: &StoredMetadata,
        quorum_state: Option<&[u8]>,
    ) -> Result<Self, Refusal> {
        let mut publisher = Publisher::new(key.id);
        let voters = replay(&mut publisher, stored).map_err(|Fatal(reason)| Refusal::Unusable(reason))?;
        if publisher.is_new_cluster() || publisher.image().features.is_empty() {
            return Err(Refusal::EmptyLog);
        }
        if voters.kraft_version() == 0 {
            return Err(Refusal::StaticQuorum);
        }

        Ok(Self {
            key,
            image: Arc::clone(publisher.image()),
            voters: voters.members_on(&config.controller_listener_name()),
            state: quorum_state.and_then(|file| QuorumState::from_json(file).ok()),
            last_timestamp: publisher.last_timestamp(),
        })
    }

    /// Returns whether the node elects itself when it starts, as it does after a recovery.
    #[must_use]
    pub fn is_own_quorum(&self) -> bool {
        self.voters.len() == 1 && self.can_vote()
    }

    /// Returns the other nodes of the cluster.
    #[must_use]
    pub fn peers(&self, config: &NodeConfig) -> OrdMap<NodeId, Peer> {
        let mut peers = OrdMap::new();
        let listener = config.controller_listener_name();
        for (node, controller) in &self.image.controllers {
            let named = controller.end_points.iter().find(|endpoint| endpoint.name == listener);
            if let Some(found) = named.or(controller.end_points.first()) {
                peers.insert(*node, Peer::Controller(Endpoint { host: found.host.clone(), port: found.port }));
            }
        }

        for (node, broker) in &self.image.brokers {
            let is_controller =
                self.image.controllers.get(node).is_some_and(|own| own.incarnation_id == broker.incarnation_id);
            if !is_controller && let Some(endpoint) = broker.endpoint_for_brokers(&config.replication.listener) {
                peers.insert(*node, Peer::Broker(endpoint));
            }
        }

        for voter in &self.voters {
            if let Some(endpoint) = &voter.endpoint {
                peers.insert(voter.key.id, Peer::Controller(endpoint.clone()));
            }
        }
        peers.remove(&self.key.id);
        peers
    }

    pub(super) fn is_voter(&self) -> bool {
        self.voters.iter().any(|voter| voter.key == self.key)
    }

    /// A voter that may have lost votes or records counts toward no majority (ADR 0010).
    pub(super) fn can_vote(&self) -> bool {
        self.is_voter() && self.state.is_some_and(|state| state.recovering.is_none())
    }

    pub(super) fn log_end(&self) -> (i32, Offset) {
        (self.image.epoch, self.image.end_offset)
    }
}

/// Returns the latest voter set.
fn replay(publisher: &mut Publisher, stored: &StoredMetadata) -> Result<Voters, Fatal> {
    let mut voters = Voters::default();
    if let Some((end_offset, epoch, bytes)) = &stored.snapshot {
        let entries = snapshot_file::read(bytes).map_err(Fatal)?;
        replay_voters(&mut voters, &entries);
        publisher.load_snapshot(SnapshotId { end_offset: *end_offset, epoch: *epoch }, entries)?;
    }

    for (number, bytes) in (1..).zip(&stored.batches) {
        let decoded = match batches::decode(bytes) {
            Err(_) if number == stored.batches.len() => break,
            decoded => decoded.map_err(Fatal)?,
        };

        for mut batch in decoded {
            let end_offset = publisher.image().end_offset;
            // The node has crashed after it had fetched the snapshot, and before it could discard its diverging log.
            if batch.epoch < publisher.image().epoch {
                return Ok(voters);
            }
            if batch.base_offset > end_offset {
                return Err(Fatal(format!("the records from offset {end_offset} are missing")));
            }

            batch.entries.retain(|entry| entry.offset >= end_offset);
            replay_voters(&mut voters, &batch.entries);
            publisher.apply(batch, &MetadataCause::Node)?;
        }
    }
    Ok(voters)
}

fn replay_voters(voters: &mut Voters, entries: &[Entry]) {
    for entry in entries {
        if let Content::Control(control) = &entry.content {
            voters.replay(control);
        }
    }
}
