//! An exhaustive model of one partition: replication, deletion, a crash of all replicas, and unclean recovery.
//!
//! Production code decides whether a follower has diverged and where it truncates, what a replica reports to the
//! controller, and whom the controller elects. The model provides the disks, the ISR and the high watermark. Its steps
//! are atomic, and all replicas learn of an election at once. Deposed leaders are left to the simulator.

mod crashed;
mod log;
mod running;

use alloc::vec;
use alloc::vec::Vec;

use stateright::{Checker as _, HasDiscoveries, Model, Property};

use self::crashed::{Crashed, Damage};
use self::log::Deletion;
use self::running::{LEADER, Running, Step};

/// The bounds of the search.
struct Partition {
    /// The highest end offset of a log.
    records: u8,
    epochs: u8,
    /// Whether the crash leaves one disk outdated. Otherwise, at most one disk loses its tail.
    has_outdated_disk: bool,
}

#[derive(Debug, Clone, PartialEq, Eq, Hash)]
enum State {
    Running(Running),
    Crashed(Crashed),
}

/// The numbers are indexes of replicas.
#[derive(Debug, Clone, PartialEq, Eq)]
enum Action {
    Step(usize, Step),
    Crash(usize, Damage),
    UseOlderCheckpoint(usize),
    SwapFollowers,
}

impl Model for Partition {
    type State = State;
    type Action = Action;

    fn init_states(&self) -> Vec<State> {
        vec![State::Running(Running::new())]
    }

    fn actions(&self, state: &State, actions: &mut Vec<Action>) {
        let State::Running(running) = state else {
            actions.extend([0, 1, 2].map(Action::UseOlderCheckpoint));
            actions.push(Action::SwapFollowers);
            return;
        };
        actions.push(Action::Crash(LEADER, Damage::None));
        if running.members[LEADER].log.end < self.records {
            actions.push(Action::Step(LEADER, Step::Append));
        }
        for at in 0..running.members.len() {
            for step in [Step::Fetch, Step::LeaveIsr] {
                actions.push(Action::Step(at, step));
            }
            for deletion in [Deletion::KeepsEpoch, Deletion::LosesEpoch] {
                actions.push(Action::Step(at, Step::Delete(deletion)));
            }
            if running.epoch + 1 < self.epochs {
                actions.push(Action::Step(at, Step::BecomeLeader));
            }
            if self.has_outdated_disk {
                actions.push(Action::Step(at, Step::CopyDisk));
                actions.push(Action::Crash(at, Damage::Outdated));
            } else {
                actions.extend((0..self.records).map(|end| Action::Crash(at, Damage::LostTail(end))));
            }
        }
    }

    fn next_state(&self, state: &State, action: Action) -> Option<State> {
        match (state, action) {
            (State::Running(running), Action::Step(at, step)) => running.after(at, step).map(State::Running),
            (State::Running(running), Action::Crash(at, damage)) => {
                Crashed::new(running, at, damage).map(State::Crashed)
            }
            (State::Crashed(crashed), Action::UseOlderCheckpoint(at)) => {
                crashed.with_older_checkpoint(at).map(State::Crashed)
            }
            (State::Crashed(crashed), Action::SwapFollowers) => Some(State::Crashed(crashed.with_followers_swapped())),
            (_, action) => unreachable!("{action:?} in {state:?}"),
        }
    }

    fn properties(&self) -> Vec<Property<Self>> {
        vec![
            Property::always("replication preserves committed records", |_, state| match state {
                State::Running(running) => running.is_consistent(),
                State::Crashed(_) => true,
            }),
            Property::always(
                "recovery preserves committed records",
                |_, state| !matches!(state, State::Crashed(crashed) if crashed.loses_records()),
            ),
            Property::always(
                "a dispute has a cause",
                |_, state| !matches!(state, State::Crashed(crashed) if crashed.disputes_without_cause()),
            ),
            Property::sometimes("a divergence is settled", |_, state| match state {
                State::Running(_) => false,
                State::Crashed(crashed) => crashed.has_diverged() && crashed.elected().is_some(),
            }),
            Property::sometimes("a divergence is disputed", |_, state| match state {
                State::Running(_) => false,
                State::Crashed(crashed) => crashed.has_diverged() && crashed.elected().is_none(),
            }),
        ]
    }
}

/// Visits every state. The search is breadth-first, so a failure shows a shortest history.
fn check(partition: Partition) {
    let checker = partition.checker().finish_when(HasDiscoveries::AnyFailures).spawn_bfs().join();
    checker.assert_properties();
}

#[test]
fn committed_records_survive_a_lost_tail() {
    check(Partition { records: 2, epochs: 4, has_outdated_disk: false });
}

#[test]
fn committed_records_survive_an_outdated_disk() {
    check(Partition { records: 2, epochs: 3, has_outdated_disk: true });
}

#[test]
#[ignore = "slow; `cargo xtask soak model` runs it"]
fn committed_records_survive_a_lost_tail_with_three_records() {
    check(Partition { records: 3, epochs: 4, has_outdated_disk: false });
}

#[test]
#[ignore = "slow; `cargo xtask soak model` runs it"]
fn committed_records_survive_an_outdated_disk_with_four_epochs() {
    check(Partition { records: 2, epochs: 4, has_outdated_disk: true });
}
