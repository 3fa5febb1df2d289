//! Tests of the comparison, on examples and on generated histories.

use ottla_random::split_mix;
use proptest::prelude::*;

use super::*;

/// Returns the end of `log` up to `epoch`. A test log lists the leader epoch of each record.
fn end_up_to(log: &[i32], epoch: i32) -> LogEnd {
    let prefix = &log[..log.partition_point(|own| *own <= epoch)];
    let offset = Offset::new(i64::try_from(prefix.len()).unwrap());
    LogEnd { epoch: prefix.last().copied().map(LeaderEpoch::new), offset }
}

/// A replica as the controller finds it.
#[derive(Debug, Clone, Default)]
struct Replica {
    log: Vec<i32>,
    /// The checkpointed high watermark.
    committed: usize,
    was_complete: bool,
    was_last_leader: bool,
}

/// An epoch long after all records, so that no log is known to be current.
const MUCH_LATER: i32 = 1000;

/// Runs the comparison to completion. Returns the index of the best log, and whether it is disputed.
fn compare(replicas: &[Replica], leaderless_epoch: i32) -> (usize, bool) {
    let mut prefixes = alloc::vec![Vec::new(); replicas.len()];
    let index = |node: NodeId| usize::try_from(node.get()).unwrap();
    loop {
        let candidates = (0..).zip(replicas.iter().zip(&prefixes)).map(|(id, (it, prefixes))| Candidate {
            node: NodeId::new(id),
            log: ReplicaLog::Online {
                end: end_up_to(&it.log, i32::MAX),
                committed: (it.committed > 0).then(|| end_up_to(&it.log[..it.committed], i32::MAX)),
            },
            prefixes,
            was_complete: it.was_complete,
            was_last_leader: it.was_last_leader,
        });
        match choose(&Vec::from_iter(candidates), LeaderEpoch::new(leaderless_epoch)).unwrap() {
            Choice::Leader(node) => return (index(node), false),
            Choice::Disputed(node) => return (index(node), true),
            Choice::NeedsPrefix(node, epoch) => {
                prefixes[index(node)].push((epoch, end_up_to(&replicas[index(node)].log, epoch.get())));
            }
        }
    }
}

/// Builds a replica from each log and its `was_complete`.
fn replicas(logs: &[(&[i32], bool)]) -> Vec<Replica> {
    let replica = |(log, was): &(&[i32], bool)| Replica { log: log.to_vec(), was_complete: *was, ..Replica::default() };
    logs.iter().map(replica).collect()
}

fn elect(logs: &[(&[i32], bool)]) -> usize {
    compare(&replicas(logs), MUCH_LATER).0
}

#[test]
fn the_highest_epoch_wins_then_the_longest_log_then_the_first_replica() {
    for was_complete in [true, false] {
        let elect = |logs: [&[i32]; 3]| elect(&logs.map(|log| (log, was_complete)));
        assert_eq!(elect([&[1, 1, 1, 1], &[1, 2], &[]]), 1);
        assert_eq!(elect([&[1, 2], &[1], &[1, 2, 2]]), 2);
        assert_eq!(elect([&[], &[1], &[1]]), 1);
    }
}

#[test]
fn a_higher_epoch_beats_the_last_known_elr_only_by_extending_its_log() {
    assert_eq!(elect(&[(&[1, 1], false), (&[1, 1], true)]), 1);
    assert_eq!(elect(&[(&[1, 1], true), (&[1, 1, 1, 2], false)]), 1);
    assert_eq!(elect(&[(&[1, 1], true), (&[1, 2, 2, 2], false)]), 0);
    assert_eq!(elect(&[(&[1, 1], true), (&[1, 2, 2, 2], false), (&[1, 1, 1], false)]), 2);
}

#[test]
fn a_divergence_is_disputed_unless_evidence_settles_it() {
    let outcome = |leaderless_epoch, change: fn(&mut Vec<Replica>)| {
        let mut replicas = replicas(&[(&[1, 1], true), (&[1, 2, 2, 2], false)]);
        change(&mut replicas);
        compare(&replicas, leaderless_epoch)
    };
    assert_eq!(outcome(MUCH_LATER, |_| {}), (0, true));
    assert_eq!(outcome(MUCH_LATER, |it| it[1].committed = 1), (0, true), "the logs agree on that record");
    assert_eq!(outcome(MUCH_LATER, |it| it[0].committed = 2), (0, false));
    assert_eq!(outcome(MUCH_LATER, |it| it[1].committed = 2), (1, false));
    assert_eq!(outcome(MUCH_LATER, |it| it.push(it[0].clone())), (0, false), "only one disk may be outdated");
    assert_eq!(outcome(3, |_| {}), (1, false), "the last leader wrote these records");
    assert_eq!(outcome(4, |_| {}), (0, true));
    assert_eq!(outcome(4, |it| it[1].was_last_leader = true), (1, false));
}

fn log(epoch: Option<i32>, offset: i64, committed_epoch: Option<i32>) -> ReplicaLog {
    let end = |epoch: Option<i32>| LogEnd { epoch: epoch.map(LeaderEpoch::new), offset: Offset::new(offset) };
    ReplicaLog::Online { end: end(epoch), committed: committed_epoch.map(|epoch| end(Some(epoch))) }
}

/// Compares logs, each with its `was_complete`. The node ids are the indexes.
fn choose_among(logs: impl IntoIterator<Item = (ReplicaLog, bool)>) -> Option<Choice> {
    let prefixes = &[(LeaderEpoch::new(5), LogEnd { epoch: Some(LeaderEpoch::new(5)), offset: Offset::new(90) })];
    let candidate = |(id, (log, was_complete))| Candidate {
        node: NodeId::new(id),
        log,
        prefixes,
        was_complete,
        was_last_leader: false,
    };
    choose(&Vec::from_iter((0..).zip(logs).map(candidate)), LeaderEpoch::new(MUCH_LATER))
}

#[test]
fn a_log_that_retention_has_emptied_does_not_let_a_diverged_log_win() {
    // The evidence is a committed record of a later epoch, or a complete log that has one.
    for (committed_epoch, is_witness_complete) in [(Some(6), false), (Some(6), true), (None, true)] {
        for is_diverged_complete in [false, true] {
            let logs = [
                (log(None, 101, None), true),
                (log(Some(5), 148, None), is_diverged_complete),
                (log(Some(6), 101, committed_epoch), is_witness_complete),
            ];
            assert_eq!(choose_among(logs), Some(Choice::Leader(NodeId::new(0))), "{logs:?}");
        }
    }
}

#[test]
fn an_emptied_log_beats_a_longer_log_only_if_that_ends_in_an_earlier_epoch() {
    for (epoch, leader) in [(5, 0), (6, 1)] {
        let logs = [(log(None, 101, Some(6)), true), (log(Some(epoch), 148, None), false)];
        assert_eq!(choose_among(logs), Some(Choice::Leader(NodeId::new(leader))));
    }
}

#[test]
fn a_longer_log_is_disputed_if_the_complete_log_is_empty_and_has_no_epoch() {
    let longer = |empty_at, committed_epoch| {
        choose_among([(log(None, empty_at, None), true), (log(Some(5), 148, committed_epoch), false)]).unwrap()
    };
    assert_eq!(longer(101, None), Choice::Disputed(NodeId::new(1)));
    assert_eq!(longer(101, Some(5)), Choice::Leader(NodeId::new(1)));
    assert_eq!(longer(0, None), Choice::Leader(NodeId::new(1)), "no record was deleted");
}

#[test]
fn a_longer_log_loses_to_an_emptied_log_whose_last_record_it_never_had() {
    // Epoch 5 ends at offset 90 in the longer log.
    for (emptied_at, leader) in [(101, 0), (90, 1)] {
        let logs = [(log(None, emptied_at, Some(5)), true), (log(Some(6), 148, None), false)];
        assert_eq!(choose_among(logs), Some(Choice::Leader(NodeId::new(leader))));
    }
}

#[test]
fn a_log_that_has_deleted_the_same_records_as_an_emptied_log_is_not_disputed() {
    let end = LogEnd { epoch: Some(LeaderEpoch::new(5)), offset: Offset::new(148) };
    let outcome = |deleted_below| {
        let committed = Some(LogEnd { epoch: None, offset: Offset::new(deleted_below) });
        choose_among([(log(None, 101, None), true), (ReplicaLog::Online { end, committed }, true)]).unwrap()
    };
    assert_eq!(outcome(101), Choice::Leader(NodeId::new(1)));
    assert_eq!(outcome(100), Choice::Disputed(NodeId::new(1)), "its disk may be outdated");
}

#[test]
fn a_complete_log_is_not_disputed_for_lack_of_a_high_watermark() {
    let end = LogEnd { epoch: Some(LeaderEpoch::new(5)), offset: Offset::new(148) };
    let logs = [(ReplicaLog::Online { end, committed: None }, true), (log(None, 101, None), false)];
    assert_eq!(choose_among(logs), Some(Choice::Leader(NodeId::new(0))));
}

#[test]
fn an_emptied_log_from_before_an_unclean_election_is_not_elected() {
    let outcome = |committed_epoch, deleted_epoch| {
        choose_among([(log(Some(6), 148, committed_epoch), true), (log(None, 1000, deleted_epoch), false)]).unwrap()
    };
    assert_eq!(outcome(Some(6), Some(5)), Choice::Leader(NodeId::new(0)));
    assert_eq!(outcome(None, Some(5)), Choice::Disputed(NodeId::new(1)));
    assert_eq!(outcome(Some(6), None), Choice::Disputed(NodeId::new(1)));
    assert_eq!(outcome(Some(6), Some(6)), Choice::Leader(NodeId::new(1)), "the complete log has lost its tail");
}

#[test]
fn a_log_that_may_have_lost_the_anchor_to_compaction_is_disputed() {
    let mut replicas = replicas(&[(&[], true), (&[4, 5], false), (&[4, 4, 6], false)]);
    replicas[1].committed = 2;
    assert_eq!(compare(&replicas, MUCH_LATER), (2, true));
}

#[test]
fn a_lost_log_is_never_elected() {
    let unreported = |was_complete| choose_among([(ReplicaLog::Lost, true), (ReplicaLog::Unreported, was_complete)]);
    assert_eq!([false, true].map(unreported), [None, Some(Choice::Leader(NodeId::new(1)))]);
}

/// A partition with three replicas and `min.insync.replicas=1`. `was_complete` marks the ISR.
#[derive(Debug, Default)]
struct History {
    replicas: [Replica; 3],
    leader: usize,
    epoch: i32,
    /// The replicas that have fetched in this epoch.
    has_fetched: [bool; 3],
    committed: Vec<i32>,
    backup: Option<(usize, Replica)>,
}

#[derive(Debug, Clone, Copy)]
enum Step {
    Append,
    /// The replica truncates, and copies one record.
    Fetch,
    /// The replica truncates, and copies all records.
    CatchUp,
    LeaveIsr,
    Elect,
    Checkpoint,
    BackUp,
}

fn common_prefix(a: &[i32], b: &[i32]) -> usize {
    a.iter().zip(b).take_while(|(a, b)| a == b).count()
}

impl History {
    fn apply(&mut self, step: Step, at: usize) {
        let leader_log = self.replicas[self.leader].log.clone();
        let replica = &mut self.replicas[at];
        match step {
            Step::Append => self.replicas[self.leader].log.push(self.epoch),
            Step::Fetch | Step::CatchUp => {
                let count = if matches!(step, Step::Fetch) { 1 } else { leader_log.len() };
                let end = common_prefix(&replica.log, &leader_log) + count;
                replica.log = leader_log.iter().copied().take(end).collect();
                replica.was_complete |= replica.log == leader_log;
                self.has_fetched[at] = true;
            }
            Step::LeaveIsr => replica.was_complete = at == self.leader,
            Step::Elect if replica.was_complete => {
                self.leader = at;
                self.epoch += 1;
                self.has_fetched = [false; 3];
            }
            Step::Elect => {}
            Step::Checkpoint => replica.committed = common_prefix(&replica.log, &self.committed),
            Step::BackUp => self.backup = Some((at, replica.clone())),
        }
        self.has_fetched[self.leader] = true;
        let isr = self.replicas.iter().zip(self.has_fetched).filter(|(it, _)| it.was_complete);
        let high_watermark = isr.map(|(it, has_fetched)| if has_fetched { it.log.len() } else { 0 }).min().unwrap();
        if high_watermark > self.committed.len() {
            self.committed = self.replicas[self.leader].log[..high_watermark].to_vec();
        }
    }
}

/// Restores each backup at every later point of many random histories.
#[test]
fn an_outdated_disk_never_replaces_committed_records_unless_an_operator_elects_it() {
    use Step::{Append, BackUp, CatchUp, Checkpoint, Elect, Fetch, LeaveIsr};
    const STEPS: [Step; 12] =
        [Append, Append, Append, Fetch, CatchUp, CatchUp, LeaveIsr, Elect, Elect, Elect, Checkpoint, BackUp];
    let mut averted_losses = 0;
    for mut seed in 0..3000 {
        let mut history = History::default();
        history.replicas.iter_mut().for_each(|it| it.was_complete = true);
        for _ in 0..30 {
            let draw = usize::try_from(split_mix(&mut seed) % 36).unwrap();
            history.apply(STEPS[draw % 12], draw / 12);
            let mut replicas = history.replicas.clone();
            replicas[history.leader].was_last_leader = true;
            let is_intact = |it: &Replica| it.log.starts_with(&history.committed);
            assert!(is_intact(&replicas[compare(&replicas, history.epoch + 1).0]), "{history:?}");
            let Some((at, backup)) = history.backup.clone() else { continue };
            replicas[at].log = backup.log;
            replicas[at].committed = backup.committed;
            let (best, is_disputed) = compare(&replicas, history.epoch + 1);
            if replicas.iter().any(is_intact) && !is_intact(&replicas[best]) {
                assert!(is_disputed, "{history:?}");
                averted_losses += 1;
            }
        }
    }
    assert!(averted_losses > 0);
}

proptest! {
    /// Each log shares a prefix with the committed records, and may continue with records of an epoch that no other
    /// log has.
    #[test]
    fn one_intact_member_of_the_last_known_elr_preserves_every_committed_record(
        mut committed in prop::collection::vec((0..4).prop_map(|epoch| epoch * 10), 0..8),
        shapes in prop::collection::vec((0..10usize, 0..4usize, 0..4i32, any::<bool>()), 1..5),
        intact in any::<prop::sample::Index>(),
        known in 0..8usize,
    ) {
        committed.sort_unstable();
        let intact = intact.index(shapes.len());
        let logs: Vec<(Vec<i32>, bool)> = (0..).zip(shapes).map(|(at, (shared, tail, later, was_complete))| {
            let is_intact = usize::try_from(at) == Ok(intact);
            let mut log = committed.clone();
            log.truncate(if is_intact { usize::MAX } else { shared });
            // A complete replica can lose its tail in a crash, but cannot diverge from the committed records.
            if log.len() == committed.len() || !was_complete {
                let epoch = log.last().unwrap_or(&0) + later * 10 + at + 1;
                log.extend(core::iter::repeat_n(epoch, tail));
            }
            (log, was_complete || is_intact)
        }).collect();
        let replica = |(log, was_complete): &(Vec<i32>, bool)| Replica {
            log: log.clone(),
            committed: common_prefix(log, &committed).min(known),
            was_complete: *was_complete,
            was_last_leader: false,
        };
        let (best, _) = compare(&Vec::from_iter(logs.iter().map(replica)), MUCH_LATER);
        prop_assert!(logs[best].0.starts_with(&committed), "{logs:?}");
    }
}
