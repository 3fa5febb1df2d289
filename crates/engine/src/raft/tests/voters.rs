//! Voters come and go while the quorum works (KIP-853).

use alloc::vec::Vec;

use ottla_protocol::ErrorCode;
use ottla_protocol::ids::NodeId;

use super::cluster::{Cluster, folder_of};
use crate::raft::peers::ReplicaKey;
use crate::raft::voter_changes::VoterChange;

/// A quorum of so many, which one member founded and the others joined by themselves.
pub(super) fn joined(seed: u64, size: i32) -> Cluster {
    let mut cluster = Cluster::founded(seed, size - 1);
    let all: Vec<i32> = (1..=size).collect();
    cluster.until(20_000, |cluster| (1..=size).all(|id| cluster.voters(id) == all));
    // The last of the changes is committed.
    let offset = cluster.append(1);
    cluster.until(2000, |cluster| cluster.members[&1].end > offset);
    cluster
}

fn replica(id: i32) -> ReplicaKey {
    ReplicaKey { id: NodeId::new(id), directory: folder_of(id) }
}

#[test]
fn controllers_join_by_themselves_and_the_quorum_outlives_its_founder() {
    for seed in 0..30 {
        let mut cluster = joined(seed, 3);
        let offset = cluster.append(1);
        cluster.until(2000, |cluster| cluster.members.values().all(|member| member.end > offset));
        cluster.kill(1, true);
        cluster.until(10_000, |cluster| cluster.leader().is_some_and(|leader| leader != 1));
        let leader = cluster.leader().unwrap();
        let offset = cluster.append(leader);
        cluster.until(5000, |cluster| cluster.members[&leader].end > offset);
        cluster.start(1);
        cluster.until(10_000, |cluster| cluster.members[&1].end > offset && cluster.agrees());
    }
}

#[test]
fn a_voter_that_lost_its_disk_takes_its_own_place() {
    for seed in 0..20 {
        let mut cluster = joined(seed, 3);
        cluster.kill(3, true);
        let new = ottla_protocol::ids::Uuid::from_u128(99 << 70);
        cluster.members.get_mut(&3).unwrap().disk = super::disk::Disk { folder: new, ..Default::default() };
        cluster.start(3);
        cluster.until(20_000, |cluster| cluster.members[&3].end == cluster.members[&1].end && cluster.is_voter(3));
        assert_eq!(cluster.voters(1), [1, 2, 3]);
    }
}

#[test]
fn a_leader_that_is_removed_commits_that_and_makes_way() {
    for seed in 0..30 {
        let mut cluster = joined(seed, 3);
        let number = cluster.change_voters(1, VoterChange::Remove(replica(1)));
        cluster.until(5000, |cluster| cluster.changes.contains_key(&number));
        assert_eq!(cluster.changes[&number], 0);
        cluster.until(10_000, |cluster| cluster.leader().is_some_and(|leader| leader != 1));
        let leader = cluster.leader().unwrap();
        let offset = cluster.append(leader);
        cluster.until(10_000, |cluster| cluster.members[&1].end > offset && cluster.agrees());
        assert_eq!(cluster.voters(1), [2, 3], "it follows on, and does not come back by itself");
    }
}

#[test]
fn what_cannot_be_changed_is_refused() {
    let mut cluster = joined(1, 2);
    let stranger = ReplicaKey { id: NodeId::new(2), directory: folder_of(7) };
    let number = cluster.change_voters(1, VoterChange::Remove(stranger));
    assert_eq!(cluster.changes[&number], ErrorCode::VoterNotFound.code());
    let first = cluster.change_voters(1, VoterChange::Remove(replica(2)));
    let second = cluster.change_voters(1, VoterChange::Remove(replica(1)));
    assert_eq!(cluster.changes[&second], ErrorCode::RequestTimedOut.code(), "one at a time");
    cluster.until(5000, |cluster| cluster.changes.contains_key(&first));
    let last = cluster.change_voters(1, VoterChange::Remove(replica(1)));
    assert_eq!(cluster.changes[&last], ErrorCode::InvalidRequest.code(), "somebody has to vote");
    let mut of_static = Cluster::new(1, 0);
    of_static.until(10_000, |cluster| cluster.leader().is_some());
    let leader = of_static.leader().unwrap();
    let number = of_static.change_voters(leader, VoterChange::Remove(replica(2)));
    assert_eq!(of_static.changes[&number], ErrorCode::UnsupportedVersion.code());
}

#[test]
fn static_voters_move_into_the_log_and_can_be_changed_there() {
    for seed in 0..20 {
        let mut cluster = Cluster::new(seed, 0);
        cluster.until(10_000, |cluster| cluster.leader().is_some_and(|leader| cluster.knows_static_voters(leader)));
        let old = cluster.leader().unwrap();
        cluster.raise_kraft_version(old);
        let offset = cluster.append(old);
        cluster.until(2000, |cluster| cluster.members.values().all(|member| member.end > offset));
        cluster.kill(old, true);
        cluster.until(10_000, |cluster| cluster.leader().is_some_and(|leader| leader != old));
        let new = cluster.leader().unwrap();
        let offset = cluster.append(new);
        cluster.until(5000, |cluster| cluster.members[&new].end > offset);
        let number = cluster.change_voters(new, VoterChange::Remove(replica(old)));
        cluster.until(5000, |cluster| cluster.changes.contains_key(&number));
        assert_eq!(cluster.changes[&number], 0);
        assert_eq!(cluster.voters(new).len(), 2);
    }
}

#[test]
fn a_leader_that_stops_hands_over_at_once() {
    for seed in 0..30 {
        let mut cluster = joined(seed, 3);
        let offset = cluster.append(1);
        cluster.until(2000, |cluster| cluster.members[&1].end > offset);
        cluster.leave(1);
        cluster.until(1500, |cluster| cluster.leader().is_some_and(|leader| leader != 1) && cluster.has_left(1));
    }
}
