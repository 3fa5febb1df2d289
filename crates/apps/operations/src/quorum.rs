//! The state of the metadata quorum.

use ottla_client::admin::{Quorum, QuorumReplica};
use ottla_client::{Offset, Timestamp};
use schemars::JsonSchema;
use serde::Serialize;

/// The default of `controller.quorum.fetch.timeout.ms`. A running replica fetches more often.
const FETCH_TIMEOUT_MS: i64 = 2_000;

/// The metadata quorum, as its leader sees it.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, JsonSchema)]
pub struct QuorumStatus {
    /// The active controller.
    pub leader: i32,
    /// Its epoch.
    pub leader_epoch: i32,
    /// The end of the committed part of the metadata log; `None` just after an election.
    pub high_watermark: Option<i64>,
    /// The voters, and then the observers, apart from earlier incarnations of a node.
    pub replicas: Vec<ReplicaStatus>,
}

/// A replica of the metadata log. The optional fields are `None` if the replica has not fetched from the current
/// leader.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, JsonSchema)]
pub struct ReplicaStatus {
    /// The node id.
    pub node: i32,
    /// Its role.
    pub role: Role,
    /// The id of its metadata directory, if known.
    pub directory_id: Option<String>,
    /// The end of its log.
    pub log_end_offset: Option<i64>,
    /// How many records of the leader's log it lacks.
    pub lag_records: Option<u64>,
    /// The time since it last fetched.
    pub last_fetch_ms_ago: Option<u64>,
    /// The time since it last had the leader's whole log.
    pub caught_up_ms_ago: Option<u64>,
}

/// The role of a replica of the metadata log.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum Role {
    /// The voter that is the active controller.
    Leader,
    /// Another voter.
    Follower,
    /// A node that fetches the log, but does not vote.
    Observer,
}

impl From<&Quorum> for QuorumStatus {
    fn from(quorum: &Quorum) -> Self {
        let leader = quorum.voters.iter().find(|it| it.id == quorum.leader);
        // The leader's own `last_fetch` is the current time on its clock. Use that as `now`, so that the client's clock
        // does not matter.
        let (end, now) = leader.map_or((None, None), |it| (it.log_end_offset, it.last_fetch));
        let ago = |time: Option<Timestamp>| Some(now?.get().saturating_sub(time?.get()).try_into().unwrap_or(0));
        let status = |replica: &QuorumReplica, role| ReplicaStatus {
            node: replica.id.get(),
            role,
            directory_id: replica.directory_id.map(|id| id.to_string()),
            log_end_offset: replica.log_end_offset.map(Offset::get),
            lag_records: end.zip(replica.log_end_offset).map(|(end, own)| end.distance_from(own)),
            last_fetch_ms_ago: ago(replica.last_fetch),
            caught_up_ms_ago: ago(replica.last_caught_up),
        };

        let role = |it: &QuorumReplica| if it.id == quorum.leader { Role::Leader } else { Role::Follower };
        let voters = quorum.voters.iter().map(|it| status(it, role(it)));
        let observers = quorum.observers.iter().filter(|it| !is_superseded(it, quorum));
        Self {
            leader: quorum.leader.get(),
            leader_epoch: quorum.leader_epoch.get(),
            high_watermark: quorum.high_watermark.map(Offset::get),
            replicas: voters.chain(observers.map(|it| status(it, Role::Observer))).collect(),
        }
    }
}

/// Returns whether an observer has stopped, and its node id now fetches with another directory. The leader lists it for
/// five more minutes. It results from a replaced disk, or from two joining nodes that chose the same id.
fn is_superseded(observer: &QuorumReplica, quorum: &Quorum) -> bool {
    let Some(stopped_at) = observer.last_fetch else { return false };
    let same_id = quorum.voters.iter().chain(&quorum.observers).filter(|it| it.id == observer.id);
    same_id.filter_map(|it| it.last_fetch).any(|time| time.get().saturating_sub(stopped_at.get()) > FETCH_TIMEOUT_MS)
}

impl ReplicaStatus {
    /// Returns whether the replica has missed its fetches, as it does right after it has stopped.
    pub(crate) fn is_silent(&self) -> bool {
        self.last_fetch_ms_ago.is_none_or(|ms| ms > FETCH_TIMEOUT_MS.unsigned_abs())
    }

    /// Returns whether the replica last caught up with the leader more than 10 s ago, or has never fetched from this
    /// leader.
    #[must_use]
    pub fn is_behind(&self) -> bool {
        const MAX_LAG_MS: u64 = 10_000;
        // A replica that has never caught up with this leader has been behind at least since its last fetch.
        let behind_ms = self.caught_up_ms_ago.or(self.last_fetch_ms_ago);
        self.log_end_offset.is_none() || behind_ms.is_some_and(|ms| ms > MAX_LAG_MS)
    }
}

#[cfg(test)]
mod tests {
    use ottla_client::NodeId;
    use ottla_protocol::ids::LeaderEpoch;

    use super::*;

    #[test]
    fn observer_is_left_out_only_if_its_node_id_has_fetched_long_after_it() {
        let replica = |(id, last_fetch_ms)| QuorumReplica {
            id: NodeId::new(id),
            directory_id: None,
            log_end_offset: None,
            last_fetch: Some(Timestamp::new(last_fetch_ms)),
            last_caught_up: None,
            has_hung_disk: false,
            is_waiting_to_vote: false,
        };
        let quorum = Quorum {
            leader: NodeId::new(1),
            leader_epoch: LeaderEpoch::new(1),
            high_watermark: None,
            voters: [(1, 9000), (2, 9000), (3, 0)].map(replica).into(),
            observers: [(2, 0), (3, 9000), (4, 0), (4, 9000), (5, 8500), (5, 9000), (6, 0)].map(replica).into(),
        };
        let nodes = Vec::from_iter(QuorumStatus::from(&quorum).replicas.iter().map(|it| it.node));
        assert_eq!(nodes, [1, 2, 3, 3, 4, 5, 5, 6]);
    }

    #[test]
    fn replica_that_stopped_before_it_caught_up_is_behind() {
        let is_behind = |last_fetch_ms_ago, caught_up_ms_ago| {
            let node = 2;
            let role = Role::Follower;
            let log_end_offset = Some(5);
            ReplicaStatus {
                node,
                role,
                directory_id: None,
                log_end_offset,
                lag_records: None,
                last_fetch_ms_ago,
                caught_up_ms_ago,
            }
            .is_behind()
        };
        assert!(is_behind(Some(60_000), None) && is_behind(Some(0), Some(60_000)));
        assert!(!is_behind(Some(0), None) && !is_behind(Some(0), Some(0)) && !is_behind(None, None));
    }
}
