//! Tests for dynamic quorum membership (KIP-853).

use alloc::vec::Vec;

use ottla_protocol::ErrorCode;
use ottla_protocol::ids::NodeId;
use ottla_protocol::messages::voters_record::Endpoint;

use super::cluster::{Cluster, log_dir_of};
use crate::interface::effect::Effects;
use crate::primitives::time::Now;
use crate::quorum::raft::peers::ReplicaKey;
use crate::quorum::raft::{VoterChange, messages, voters};

/// Returns a quorum of `size` voters. Node 1 bootstraps the quorum, and the other nodes join through auto-join.
pub(super) fn dynamic_quorum(seed: u64, size: i32) -> Cluster {
    let mut cluster = Cluster::bootstrapped(seed, size - 1);
    let all: Vec<i32> = (1..=size).collect();
    cluster.run_until(20_000, |cluster| (1..=size).all(|id| cluster.voters(id) == all));
    // Wait until the last voter change is committed.
    let offset = cluster.append(1);
    cluster.run_until(2000, |cluster| cluster.members[&1].end > offset);
    cluster
}

fn replica(id: i32) -> ReplicaKey {
    ReplicaKey { id: NodeId::new(id), directory: log_dir_of(id) }
}

#[test]
fn controllers_auto_join_and_the_quorum_survives_loss_of_the_first_voter() {
    for seed in 0..30 {
        let mut cluster = dynamic_quorum(seed, 3);
        let offset = cluster.append(1);
        cluster.run_until(2000, |cluster| cluster.members.values().all(|member| member.end > offset));
        cluster.kill(1, true);
        cluster.run_until(10_000, |cluster| cluster.leader().is_some_and(|leader| leader != 1));
        let leader = cluster.leader().unwrap();
        let offset = cluster.append(leader);
        cluster.run_until(5000, |cluster| cluster.members[&leader].end > offset);
        cluster.start(1);
        cluster.run_until(10_000, |cluster| cluster.members[&1].end > offset && cluster.has_converged());
    }
}

#[test]
fn voter_with_new_disk_replaces_its_old_replica_key() {
    for seed in 0..20 {
        let mut cluster = dynamic_quorum(seed, 3);
        cluster.kill(3, true);
        let new = ottla_protocol::ids::Uuid::from_u128(99 << 70);
        cluster.members.get_mut(&3).unwrap().disk = super::disk::Disk { log_dir: new, ..Default::default() };
        cluster.start(3);
        cluster.run_until(20_000, |cluster| cluster.members[&3].end == cluster.members[&1].end && cluster.is_voter(3));
        assert_eq!(cluster.voters(1), [1, 2, 3]);
    }
}

#[test]
fn voter_that_restarts_at_once_with_a_new_id_joins_only_after_its_old_id_is_removed() {
    for (seed, address) in (0..10).zip([3, 4].into_iter().cycle()) {
        let mut cluster = dynamic_quorum(seed, 3);
        cluster.kill(3, true);
        // This record stands in for the registration of the new node.
        cluster.append(1);
        cluster.add(4, address);
        cluster.advance(10_000);
        assert_eq!(cluster.voters(1), [1, 2, 3]);

        cluster.change_voters(1, VoterChange::Remove(replica(3)));
        cluster.run_until(10_000, |cluster| cluster.voters(1) == [1, 2, 4]);
    }
}

#[test]
fn operator_cannot_add_a_voter_at_the_address_of_another() {
    let mut cluster = dynamic_quorum(0, 3);
    cluster.kill(3, true);
    cluster.add(4, 3);
    cluster.advance(5000);

    let endpoint = Endpoint { name: "CONTROLLER".into(), host: "3".into(), port: 1, ..Default::default() };
    let voter = voters::entry(replica(4), Vec::from([endpoint]));
    let change = VoterChange::Add { voter, timeout_ms: 1000, ack_when_committed: true, is_only_if_needed: false };
    let number = cluster.change_voters(1, change);
    cluster.run_until(2000, |cluster| cluster.changes.contains_key(&number));
    assert_eq!(cluster.changes[&number], ErrorCode::DuplicateVoter.code());
}

#[test]
fn a_voter_gets_a_new_address_only_if_it_can_be_reached_there() {
    for (host, expected) in [("4", ErrorCode::RequestTimedOut), ("3", ErrorCode::None)] {
        let mut cluster = dynamic_quorum(0, 3);
        cluster.add(4, 4);
        cluster.kill(4, true);

        let endpoint = Endpoint { name: "CONTROLLER".into(), host: host.into(), port: 2, ..Default::default() };

        let number = cluster.change_voters(1, VoterChange::Update(voters::entry(replica(3), [endpoint].into())));
        cluster.run_until(10_000, |cluster| cluster.changes.contains_key(&number));
        assert_eq!(cluster.changes[&number], expected.code(), "{host}");
    }
}

#[test]
fn a_spare_that_has_seen_a_vacancy_is_rejected_once_another_has_filled_it() {
    for (size, is_rejected) in [(2, false), (3, true)] {
        let mut cluster = dynamic_quorum(0, size);
        // The node is down, so that it sends no request of its own.
        cluster.add(4, 4);
        cluster.kill(4, true);

        let endpoint = Endpoint { name: "CONTROLLER".into(), host: "4".into(), port: 1, ..Default::default() };
        let request = messages::build_add_voter_request("", voters::entry(replica(4), [endpoint].into()), 1000, true);

        let number = cluster.change_voters(1, VoterChange::from_request(&request.into()).unwrap());
        cluster.advance(10_000);
        assert_eq!(cluster.changes.get(&number) == Some(&ErrorCode::InvalidRequest.code()), is_rejected);
    }
}

#[test]
fn removed_leader_commits_its_removal_and_resigns() {
    for seed in 0..30 {
        let mut cluster = dynamic_quorum(seed, 3);
        let number = cluster.change_voters(1, VoterChange::Remove(replica(1)));
        cluster.run_until(5000, |cluster| cluster.changes.contains_key(&number));
        assert_eq!(cluster.changes[&number], 0);
        cluster.run_until(10_000, |cluster| cluster.leader().is_some_and(|leader| leader != 1));
        let leader = cluster.leader().unwrap();
        let offset = cluster.append(leader);
        cluster.run_until(10_000, |cluster| cluster.members[&1].end > offset && cluster.has_converged());
        assert_eq!(cluster.voters(1), [2, 3], "the removed voter keeps replicating and does not auto-join again");
    }
}

#[test]
fn leader_that_resigns_before_its_removal_is_replicated_is_elected_to_commit_it() {
    for seed in 0..20 {
        let mut cluster = dynamic_quorum(seed, 2);
        cluster.blocked_links.extend([(1, 2), (2, 1)]);
        cluster.change_voters(1, VoterChange::Remove(replica(1)));
        cluster.advance(10_000);
        assert_eq!(cluster.leader(), None, "the removed voter's own vote does not count");
        assert_eq!((cluster.voters(1), cluster.voters(2)), ([2].into(), [1, 2].into()));
        cluster.blocked_links.clear();
        cluster.run_until(20_000, |cluster| cluster.leader() == Some(2));
        assert_eq!(cluster.voters(2), [2]);
    }
}

#[test]
fn controller_that_is_not_a_voter_yet_keeps_its_log_in_a_power_loss() {
    let mut cluster = Cluster::bootstrapped(1, 1);
    cluster.rejects_voter_changes = true;
    cluster.run_until(5000, |cluster| cluster.leader().is_some());
    let offset = cluster.append(1);
    cluster.advance(2000);
    assert_eq!(cluster.voters(2), [1]);
    cluster.kill(2, true);
    assert!(cluster.members[&2].disk.end() > offset);
}

#[test]
fn check_quorum_counts_a_voter_whose_removal_was_rolled_back() {
    let (mut leader, now) = dynamic_quorum(1, 2).fail_voter_change(1, VoterChange::Remove(replica(2)));
    assert!(leader.is_leader());
    let later = Now { mono: now.mono.plus_ms(60_000), ..now };
    leader.tick(later, &mut Effects::new());
    assert!(!leader.is_leader(), "voter 2 has not fetched for a minute");
}

#[test]
fn invalid_voter_changes_are_rejected() {
    let mut cluster = dynamic_quorum(1, 2);
    let unknown_voter = ReplicaKey { id: NodeId::new(2), directory: log_dir_of(7) };
    let number = cluster.change_voters(1, VoterChange::Remove(unknown_voter));
    assert_eq!(cluster.changes[&number], ErrorCode::VoterNotFound.code());
    let first = cluster.change_voters(1, VoterChange::Remove(replica(2)));
    let second = cluster.change_voters(1, VoterChange::Remove(replica(1)));
    assert_eq!(cluster.changes[&second], ErrorCode::RequestTimedOut.code(), "only one change may be in progress");
    cluster.run_until(5000, |cluster| cluster.changes.contains_key(&first));
    let last = cluster.change_voters(1, VoterChange::Remove(replica(1)));
    assert_eq!(cluster.changes[&last], ErrorCode::InvalidRequest.code(), "the last voter cannot be removed");
    let mut static_quorum = Cluster::new(1, 0);
    static_quorum.run_until(10_000, |cluster| cluster.leader().is_some());
    let leader = static_quorum.leader().unwrap();
    let number = static_quorum.change_voters(leader, VoterChange::Remove(replica(2)));
    assert_eq!(static_quorum.changes[&number], ErrorCode::UnsupportedVersion.code());
}

#[test]
fn static_quorum_can_change_voters_after_kraft_version_upgrade() {
    for seed in 0..20 {
        let mut cluster = Cluster::new(seed, 0);
        cluster.run_until(10_000, |cluster| cluster.leader().is_some_and(|leader| cluster.knows_static_voters(leader)));
        let old = cluster.leader().unwrap();
        cluster.upgrade_kraft_version(old);
        let offset = cluster.append(old);
        cluster.run_until(2000, |cluster| cluster.members.values().all(|member| member.end > offset));
        cluster.kill(old, true);
        cluster.run_until(10_000, |cluster| cluster.leader().is_some_and(|leader| leader != old));
        let new = cluster.leader().unwrap();
        let offset = cluster.append(new);
        cluster.run_until(5000, |cluster| cluster.members[&new].end > offset);
        let number = cluster.change_voters(new, VoterChange::Remove(replica(old)));
        cluster.run_until(5000, |cluster| cluster.changes.contains_key(&number));
        assert_eq!(cluster.changes[&number], 0);
        assert_eq!(cluster.voters(new).len(), 2);
    }
}

/// A new leader serves fetches before its controller is active, so it may reject a follower's first UpdateRaftVoter
/// request.
#[test]
fn static_voter_retries_a_rejected_update_raft_voter_request() {
    let mut cluster = Cluster::new(0, 0);
    cluster.rejects_voter_changes = true;
    cluster.advance(10_000);
    let leader = cluster.leader().unwrap();
    assert!(!cluster.knows_static_voters(leader));
    cluster.rejects_voter_changes = false;
    cluster.run_until(10_000, |cluster| cluster.knows_static_voters(leader));
}

#[test]
fn leader_hands_over_promptly_on_shutdown() {
    for seed in 0..30 {
        let mut cluster = dynamic_quorum(seed, 3);
        let offset = cluster.append(1);
        cluster.run_until(2000, |cluster| cluster.members[&1].end > offset);
        cluster.begin_shutdown(1);
        cluster.run_until(1500, |cluster| {
            cluster.leader().is_some_and(|leader| leader != 1) && cluster.is_shutdown_complete(1)
        });
    }
}
