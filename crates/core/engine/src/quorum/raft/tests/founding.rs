//! A node with an empty disk, which may be the voter of a cluster that it does not know.

use alloc::vec::Vec;

use ottla_protocol::ids::{NodeId, Uuid};
use ottla_protocol::messages::RequestBody;

use super::member::{CLUSTER, Member, endpoint, key, listener, vote};
use crate::interface::effect::Claim;
use crate::quorum::raft::peers::ReplicaKey;
use crate::quorum::raft::{RaftEvent, messages};

/// Builds the call of leader 2 to one of its voters.
fn call(cluster_id: &str, voter: ReplicaKey) -> RequestBody {
    messages::build_begin_epoch_request(cluster_id, voter, NodeId::new(2), 7, &[listener("QUORUM", 2)]).into()
}

fn events(member: &mut Member) -> Vec<RaftEvent> {
    member.run_disk_jobs();
    core::iter::from_fn(|| member.raft.next_event()).collect()
}

fn claimed_by(cluster_id: &str) -> RaftEvent {
    RaftEvent::Claimed(Claim { cluster_id: cluster_id.into(), leader: endpoint(2) })
}

fn founded() -> Member {
    let mut member = Member::founder();
    member.advance(250);
    assert!(events(&mut member).iter().any(|event| matches!(event, RaftEvent::Elected { .. })));
    member
}

#[test]
fn a_node_writes_nothing_while_it_listens_and_is_claimed_by_a_leader_whatever_its_cluster_id() {
    for cluster_id in [CLUSTER, "other"] {
        let mut member = Member::founder();
        member.advance(150);
        member.request(call(cluster_id, key(1)));

        assert_eq!(events(&mut member), [claimed_by(cluster_id)]);
        assert!(member.disk.log.is_empty());
    }
}

#[test]
fn a_node_that_a_candidate_has_called_waits_for_a_leader_and_never_founds_a_cluster() {
    for has_leader in [true, false] {
        let mut member = Member::founder();
        assert!(member.request(vote(2, 5, (4, 100), true)).is_some(), "the candidate must not have to wait");
        member.advance(10_000);
        assert_eq!(events(&mut member), []);

        if has_leader {
            member.request(call(CLUSTER, key(1)));
            assert_eq!(events(&mut member), [claimed_by(CLUSTER)]);
        } else {
            member.advance(10_000);
            assert!(matches!(events(&mut member)[..], [RaftEvent::Failed(_)]));
        }
        assert!(member.disk.log.is_empty());
    }
}

#[test]
fn a_founder_stops_only_for_a_leader_that_expects_other_data_from_its_id() {
    let other_disk = ReplicaKey { directory: Uuid::from_u128(1 << 100), ..key(1) };
    for (cluster_id, voter) in [("other", key(1)), (CLUSTER, other_disk)] {
        let mut member = founded();
        member.request(call(cluster_id, voter));
        assert_eq!(events(&mut member).first(), Some(&claimed_by(cluster_id)));
    }

    for request in [call("other", key(3)), call(CLUSTER, key(1)), vote(2, 5, (4, 100), true)] {
        let mut member = founded();
        member.request(request);
        assert!(!events(&mut member).iter().any(|event| matches!(event, RaftEvent::Claimed(_))));
    }
}
