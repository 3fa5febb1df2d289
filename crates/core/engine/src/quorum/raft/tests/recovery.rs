//! Voters without a log must not endanger the quorum.

use alloc::vec::Vec;

use ottla_protocol::ids::Offset;

use super::cluster::Cluster;
use super::disk::Disk;
use super::voters::dynamic_quorum;
use crate::config::NodeConfig;

/// Yields static and dynamic quorums of three voters as `(cluster, leader, follower)`. The leader and that follower are
/// nodes 1 and 2, in either order. Node 3 is always a follower too.
fn quorums() -> impl Iterator<Item = (Cluster, i32, i32)> {
    let all = (0..8).flat_map(|seed| [Cluster::new(seed, 0), dynamic_quorum(seed, 3)]);
    all.filter_map(|mut cluster| {
        cluster.run_until(10_000, |cluster| cluster.leader().is_some() && cluster.has_converged());
        let leader = cluster.leader().filter(|leader| *leader != 3)?;
        Some((cluster, leader, 3 - leader))
    })
}

#[test]
fn a_voter_that_lost_its_log_does_not_elect_a_replica_that_lacks_committed_records() {
    for (mut cluster, leader, lagging) in quorums() {
        cluster.kill(lagging, false);
        let offset = cluster.append(leader);
        cluster.run_until(2000, |cluster| cluster.members[&leader].end > offset);
        cluster.kill(leader, false);
        cluster.lose_log(3);
        cluster.start(lagging);
        // Node 3 must still be recovering after a restart.
        for _ in 0..2 {
            cluster.start(3);
            cluster.advance(10_000);
            assert_eq!(cluster.leader(), None);
            cluster.kill(3, true);
        }
        cluster.start(3);
        cluster.start(leader);
        cluster.recover(3);
        assert!(cluster.members[&3].applied.contains_key(&offset));

        let leader = cluster.leader().unwrap();
        cluster.kill(leader, true);
        cluster.run_until(10_000, |cluster| cluster.leader().is_some());
    }
}

/// Before losing its state, the voter may have helped to elect a leader in a later epoch. The leader that it follows
/// now may therefore be stale.
#[test]
fn a_recovering_voter_does_not_count_towards_a_commit() {
    for (mut cluster, leader, other) in quorums() {
        cluster.lose_log(3);
        cluster.start(3);
        cluster.run_until(5000, Cluster::has_converged);
        cluster.kill(other, false);
        let offset = cluster.append(leader);
        cluster.advance(10_000);
        assert!(cluster.members[&leader].end <= offset);
    }
}

#[test]
fn static_voters_with_empty_logs_do_not_bootstrap_while_one_is_unreachable() {
    for seed in 0..10 {
        let mut cluster = Cluster::new(seed, 0);
        cluster.kill(1, true);
        cluster.advance(10_000);
        assert_eq!(cluster.leader(), None);
        cluster.start(1);
        cluster.run_until(10_000, |cluster| cluster.leader().is_some());
    }
}

#[test]
fn a_static_voter_with_an_empty_disk_does_not_elect_a_replica_that_lacks_committed_records() {
    for seed in 0..8 {
        let mut cluster = Cluster::new(seed, 0);
        cluster.run_until(10_000, |cluster| cluster.leader().is_some() && cluster.has_converged());
        let leader = cluster.leader().unwrap();
        let lagging = leader % 3 + 1;
        let wiped = (leader + 1) % 3 + 1;
        cluster.kill(lagging, false);
        let offset = cluster.append(leader);
        cluster.run_until(2000, |cluster| cluster.members[&leader].end > offset);
        [leader, wiped].into_iter().for_each(|id| cluster.kill(id, false));
        cluster.members.get_mut(&wiped).unwrap().disk = Disk::default();
        [lagging, wiped].into_iter().for_each(|id| cluster.start(id));
        cluster.advance(10_000);
        assert_eq!(cluster.leader(), None);
        cluster.start(leader);
        cluster.run_until(10_000, |cluster| cluster.members.values().all(|it| it.applied.contains_key(&offset)));
    }
}

/// The recovering voters are needed for a majority, and every other voter has a say, so the best log wins.
#[test]
fn recovering_voters_elect_the_best_log_once_they_have_heard_from_all_other_voters() {
    for (seed, voters) in (0..8).flat_map(|seed| [(seed, 2), (seed, 3)]) {
        let mut cluster = Cluster::with_voters(seed, voters, 0, NodeConfig::default().metadata_log);
        cluster.run_until(10_000, |cluster| cluster.leader().is_some());
        let offset = cluster.append(cluster.leader().unwrap());
        cluster.run_until(2000, |cluster| cluster.members.values().all(|it| it.end > offset));
        cluster.kill(1, false);
        (2..=voters).for_each(|id| cluster.lose_log(id));
        (2..=voters).for_each(|id| cluster.start(id));
        cluster.advance(10_000);
        assert_eq!(cluster.leader(), None);
        cluster.start(1);
        (2..=voters).for_each(|id| cluster.recover(id));
        assert!(cluster.members.values().all(|it| it.applied.contains_key(&offset)));
    }
}

#[test]
fn voters_that_have_all_lost_their_logs_do_not_found_a_new_quorum() {
    let mut cluster = Cluster::new(0, 0);
    cluster.run_until(10_000, |cluster| cluster.leader().is_some() && cluster.has_converged());
    (1..=3).for_each(|id| cluster.lose_log(id));
    (1..=3).for_each(|id| cluster.start(id));
    cluster.advance(20_000);
    assert_eq!(cluster.leader(), None);
}

/// Returns a quorum whose only voter is node 1, and the end of its log. That node has the other controllers as
/// bootstrap servers. They follow its log, and become voters as soon as the test lets them.
fn sole_voter_with_peers(seed: u64, peers: i32) -> (Cluster, Offset) {
    let mut cluster = Cluster::bootstrapped(seed, peers);
    cluster.rejects_voter_changes = true;
    cluster.peers_of_founder = Vec::from_iter(2..=peers + 1);
    cluster.run_until(2000, |cluster| cluster.leader().is_some());

    let end = commit_everywhere(&mut cluster).next();
    (cluster, end)
}

/// Returns the offset of a new record, once every member has applied and flushed it.
fn commit_everywhere(cluster: &mut Cluster) -> Offset {
    cluster.run_until(20_000, |cluster| cluster.leader().is_some());
    let offset = cluster.append(cluster.leader().unwrap());
    cluster.run_until(20_000, |cluster| cluster.members.values().all(|it| it.end > offset && it.disk.flushed > offset));
    offset
}

/// Lets the peers become voters, and waits until that is committed.
fn add_voters(cluster: &mut Cluster) -> Offset {
    cluster.rejects_voter_changes = false;
    cluster.run_until(20_000, |cluster| cluster.voters(1).len() == cluster.members.len());
    commit_everywhere(cluster)
}

#[test]
fn a_sole_voter_leads_again_after_a_torn_write_once_its_peers_know_no_other_voter() {
    for seed in 0..8 {
        let (mut cluster, end) = sole_voter_with_peers(seed, 2);
        cluster.tear_log(1, end);
        cluster.kill(3, true);
        cluster.start(1);
        cluster.advance(10_000);
        assert_eq!(cluster.leader(), None, "node 3 may have become a voter");

        cluster.start(3);
        commit_everywhere(&mut cluster);
    }
}

#[test]
fn a_voter_that_has_lost_the_addition_of_the_other_voters_does_not_lead_alone() {
    for (seed, peers) in (0..8).flat_map(|seed| [(seed, 1), (seed, 2)]) {
        let (mut cluster, end) = sole_voter_with_peers(seed, peers);
        let committed = add_voters(&mut cluster);
        cluster.tear_log(1, end);
        (2..=peers + 1).for_each(|id| cluster.kill(id, true));
        cluster.start(1);
        cluster.advance(10_000);
        assert_eq!(cluster.leader(), None);

        (2..=peers + 1).for_each(|id| cluster.start(id));
        commit_everywhere(&mut cluster);
        assert!(cluster.members[&1].applied.contains_key(&committed));
        assert_eq!(cluster.voters(1).len(), cluster.members.len());
    }
}

/// Such a voter sends no Vote requests.
#[test]
fn a_recovering_voter_is_elected_by_voters_that_have_not_learned_of_their_addition() {
    for (seed, peers) in (0..8).flat_map(|seed| [(seed, 1), (seed, 2)]) {
        let (mut cluster, end) = sole_voter_with_peers(seed, peers);
        let committed = add_voters(&mut cluster);
        cluster.tear_log(1, committed.next());
        for id in 2..=peers + 1 {
            cluster.kill(id, true);
            cluster.members.get_mut(&id).unwrap().disk.lose_from(end);
        }

        (1..=peers + 1).for_each(|id| cluster.start(id));
        commit_everywhere(&mut cluster);
        assert!(cluster.members.values().all(|it| it.applied.contains_key(&committed)));
    }
}
