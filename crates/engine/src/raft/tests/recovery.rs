//! Voters without a log must not endanger the quorum.

use super::cluster::Cluster;
use super::voters::dynamic_quorum;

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
