//! Tests for leader election and failover.

use ottla_protocol::ids::Offset;

use super::cluster::Cluster;

/// Returns a cluster of three voters and `observers` observers, and the id of its leader. The leader has committed a
/// record.
fn cluster_with_leader(seed: u64, observers: i32) -> (Cluster, i32) {
    let mut cluster = Cluster::new(seed, observers);
    cluster.run_until(10_000, |cluster| cluster.leader().is_some());
    let leader = cluster.leader().unwrap();
    let offset = cluster.append(leader);
    cluster.run_until(1000, |cluster| cluster.members.values().all(|member| member.end > offset));
    (cluster, leader)
}

#[test]
fn three_voters_elect_a_leader_and_all_members_apply_its_records() {
    for seed in 0..50 {
        let (cluster, _) = cluster_with_leader(seed, 2);
        assert!(cluster.has_converged());
        let leaders = cluster.members.values().filter(|member| member.leader_epoch.is_some()).count();
        assert_eq!(leaders, 1);
    }
}

#[test]
fn dead_leader_is_replaced_and_rejoins_as_a_follower() {
    for seed in 0..50 {
        let (mut cluster, old) = cluster_with_leader(seed, 1);
        let lost = cluster.append(old);
        cluster.kill(old, true);
        cluster.run_until(10_000, |cluster| cluster.leader().is_some_and(|new| new != old));
        let new = cluster.leader().unwrap();
        cluster.append(new);
        cluster.start(old);
        cluster.run_until(10_000, |cluster| cluster.members[&old].end > lost && cluster.has_converged());
        cluster.run_until(1000, |cluster| cluster.members[&old].disk.epochs() == cluster.members[&new].disk.epochs());
    }
}

#[test]
fn killed_leader_is_replaced_before_the_fetch_timeout() {
    for seed in 0..50 {
        let (mut cluster, old) = cluster_with_leader(seed, 0);
        cluster.kill(old, false);
        cluster.run_until(400, |cluster| cluster.leader().is_some_and(|new| new != old));
    }
}

#[test]
fn isolated_leader_resigns_and_commits_nothing() {
    for seed in 0..30 {
        let (mut cluster, old) = cluster_with_leader(seed, 0);
        for other in (1..=3).filter(|id| *id != old) {
            cluster.blocked_links.extend([(old, other), (other, old)]);
        }
        let uncommitted = cluster.append(old);
        cluster.run_until(10_000, |cluster| cluster.members[&old].leader_epoch.is_none());
        cluster.run_until(10_000, |cluster| cluster.leader().is_some());
        assert!(cluster.members[&old].end <= uncommitted);
        let new = cluster.leader().unwrap();
        assert_ne!(new, old);
        cluster.append(new);
        cluster.blocked_links.clear();
        cluster.run_until(10_000, |cluster| cluster.members[&old].end > uncommitted && cluster.has_converged());
    }
}

#[test]
fn partitioned_voter_does_not_disrupt_the_leader_when_it_rejoins() {
    for seed in 0..30 {
        let (mut cluster, leader) = cluster_with_leader(seed, 0);
        let epoch = cluster.members[&leader].leader_epoch;
        let isolated = (1..=3).find(|id| *id != leader).unwrap();
        for other in (1..=3).filter(|id| *id != isolated) {
            cluster.blocked_links.extend([(isolated, other), (other, isolated)]);
        }
        cluster.advance(20_000);
        cluster.blocked_links.clear();
        let offset = cluster.append(leader);
        cluster.run_until(10_000, |cluster| cluster.members[&isolated].end > offset);
        assert_eq!(
            (cluster.leader(), cluster.members[&leader].leader_epoch),
            (Some(leader), epoch),
            "the isolated voter's failed pre-votes must not change the leader or the epoch (KIP-996)"
        );
    }
}

#[test]
fn no_leader_is_elected_without_a_majority() {
    let (mut cluster, leader) = cluster_with_leader(7, 0);
    let others = (1..=3).filter(|id| *id != leader);
    others.for_each(|id| cluster.kill(id, false));
    cluster.advance(60_000);
    assert_eq!(cluster.leader(), None);
    (1..=3).filter(|id| *id != leader).for_each(|id| cluster.start(id));
    cluster.run_until(10_000, |cluster| cluster.leader().is_some());
    let end = cluster.members.values().map(|member| member.end).max().unwrap();
    assert!(end > Offset::ZERO);
}

#[test]
fn an_observer_finds_the_successor_of_a_resigned_leader_before_its_fetch_timeout() {
    for seed in 0..30 {
        let (mut cluster, old) = cluster_with_leader(seed, 1);
        // The old leader does not learn of its successor, as if it had been removed from the voter set.
        cluster.blocked_links.extend((1..=3).map(|voter| (voter, old)));
        cluster.begin_shutdown(old);
        cluster.run_until(10_000, |cluster| cluster.leader().is_some_and(|leader| leader != old));
        let offset = cluster.append(cluster.leader().unwrap());
        cluster.run_until(1000, |cluster| cluster.members[&4].end > offset);
    }
}
