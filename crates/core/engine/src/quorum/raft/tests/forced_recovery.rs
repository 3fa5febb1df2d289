//! Tests for the old members of a quorum that was recovered without them (ADR 0041).

use ottla_protocol::ids::Offset;

use super::cluster::Cluster;
use super::voters::dynamic_quorum;
use crate::quorum::raft::forced_recovery::is_between_epochs;

const LINKS_OF_SURVIVOR: [(i32, i32); 4] = [(1, 2), (2, 1), (1, 3), (3, 1)];

/// Lets voters 2 and 3 commit a record without voter 1. Returns its offset.
fn commit_without_survivor(cluster: &mut Cluster) -> Offset {
    cluster.run_until(20_000, |cluster| cluster.leader().is_some_and(|leader| leader != 1));
    let offset = cluster.append(cluster.leader().unwrap());
    cluster.run_until(5000, |cluster| [2, 3].iter().all(|id| cluster.members[id].end > offset));
    offset
}

/// Recovers the quorum from the stopped voter 1. Returns the offset of a record that only the new quorum has.
fn recover(cluster: &mut Cluster) -> Offset {
    cluster.force_recovery(1);
    cluster.start(1);
    cluster.run_until(5000, |cluster| cluster.leader() == Some(1));
    let offset = cluster.append(1);
    cluster.run_until(5000, |cluster| cluster.members[&1].end > offset);
    offset
}

/// Returns a recovered quorum whose lost voters are ahead of the survivor, and the results of the two functions above.
fn recovered_quorum(seed: u64) -> (Cluster, Offset, Offset) {
    let mut cluster = dynamic_quorum(seed, 3);
    cluster.kill(1, true);
    let undone = commit_without_survivor(&mut cluster);
    cluster.kill(2, true);
    cluster.kill(3, true);
    let kept = recover(&mut cluster);
    (cluster, undone, kept)
}

fn assert_all_rejoin(cluster: &mut Cluster, undone: Offset, kept: Offset) {
    cluster.run_until(30_000, |cluster| cluster.voters(1) == [1, 2, 3] && cluster.has_converged());
    for member in cluster.members.values() {
        assert!(member.applied.contains_key(&kept) && !member.applied.contains_key(&undone));
    }
}

#[test]
fn old_majority_that_returns_together_elects_no_leader_and_rejoins() {
    for seed in 0..20 {
        let (mut cluster, undone, kept) = recovered_quorum(seed);
        let elections = cluster.elections();
        cluster.start(2);
        cluster.start(3);
        assert_all_rejoin(&mut cluster, undone, kept);
        assert_eq!(cluster.elections(), elections, "seed {seed}");
    }
}

#[test]
fn old_majority_that_has_learned_of_the_recovery_elects_no_leader_without_the_survivor() {
    for seed in 0..3 {
        let (mut cluster, undone, kept) = recovered_quorum(seed);
        cluster.start(2);
        // The survivor dies before voter 2 has its snapshot. Voter 3 never hears from it.
        for _ in 0..5000 {
            cluster.advance(1);
            if is_between_epochs(0, cluster.epoch(2)) {
                break;
            }
        }
        cluster.kill(1, true);
        cluster.advance(100);
        assert_eq!(cluster.voters(2), [1, 2, 3]);

        let elections = cluster.elections();
        cluster.kill(2, true);
        cluster.start(2);
        cluster.start(3);
        cluster.advance(10_000);
        assert_eq!(cluster.elections(), elections, "seed {seed}");

        cluster.start(1);
        assert_all_rejoin(&mut cluster, undone, kept);
    }
}

#[test]
fn old_majority_that_was_only_isolated_gives_way_at_the_first_contact() {
    for seed in 0..10 {
        let mut cluster = dynamic_quorum(seed, 3);
        // Voter 1 must have fetched from the old leader, which then has no news for it.
        cluster.kill(1, true);
        commit_without_survivor(&mut cluster);
        cluster.start(1);
        cluster.run_until(10_000, Cluster::has_converged);

        cluster.kill(1, true);
        cluster.blocked_links.extend(LINKS_OF_SURVIVOR);
        let undone = commit_without_survivor(&mut cluster);
        let kept = recover(&mut cluster);
        cluster.advance(10_000);

        cluster.blocked_links.clear();
        assert_all_rejoin(&mut cluster, undone, kept);
    }
}

#[test]
fn restarted_majority_does_not_need_the_unreachable_voter() {
    for seed in 0..10 {
        let mut cluster = dynamic_quorum(seed, 3);
        (1..=3).for_each(|id| cluster.kill(id, true));
        cluster.blocked_links.extend(LINKS_OF_SURVIVOR);
        cluster.start(2);
        cluster.start(3);
        commit_without_survivor(&mut cluster);
    }
}
