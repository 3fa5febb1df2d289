//! Property tests with random joins, leaves, timeouts, lost responses, topic and config changes, and coordinator moves.

use alloc::vec::Vec;

use ottla_collections::{OrdMap, OrdSet};
use ottla_protocol::group::GroupRecord;
use ottla_protocol::messages::StreamsGroupHeartbeatRequest;
use proptest::prelude::*;

use super::super::tasks::Role;
use super::harness::Harness;
use crate::coordinators::group::modern::{AnyGroup as _, State, partitions};

/// Threads of three processes.
const MEMBERS: [&str; 5] = ["a1", "a2", "b1", "b2", "c1"];

#[derive(Debug, Clone)]
enum Op {
    Heartbeat(&'static str),
    LoseResponse(&'static str),
    /// A heartbeat that does not report the owned tasks.
    Brief(&'static str),
    Leave(&'static str),
    Advance(u64),
    Standbys(i32),
    /// Re-creates the topics with this many partitions, or deletes them if it is 0.
    Partitions(i32),
    /// Moves the group to a coordinator whose log is compacted up to this percentage of its length.
    Move(usize),
}

fn ops() -> impl Strategy<Value = Vec<Op>> {
    let member = || prop::sample::select(&MEMBERS[..]);
    let op = prop_oneof![
        12 => member().prop_map(Op::Heartbeat),
        4 => member().prop_map(Op::LoseResponse),
        2 => member().prop_map(Op::Brief),
        2 => member().prop_map(Op::Leave),
        2 => prop_oneof![0..2_000_u64, 0..40_000_u64].prop_map(Op::Advance),
        1 => (0..3).prop_map(Op::Standbys),
        1 => (0..6).prop_map(Op::Partitions),
        2 => (0..=100_usize).prop_map(Op::Move),
    ];
    prop::collection::vec(op, 0..80)
}

/// Keeps only the last record of each key before `end`, and none if that is a tombstone.
fn compacted(log: &[GroupRecord], end: usize) -> Vec<GroupRecord> {
    let mut seen = OrdSet::new();
    let is_kept = |record: &&GroupRecord| {
        let (key, value) = record.to_key_value().unwrap();
        seen.insert(key) && value.is_some()
    };
    let kept: Vec<_> = log[..end].iter().rev().filter(is_kept).collect();
    kept.into_iter().rev().chain(&log[end..]).cloned().collect()
}

fn apply(h: &mut Harness, op: &Op) {
    match *op {
        Op::Heartbeat(id) => drop(h.heartbeat(id)),
        Op::LoseResponse(id) => drop(h.lose(&h.request(id))),
        Op::Brief(id) if h.clients.contains_key(id) => {
            let active_tasks = None;
            let standby_tasks = None;
            let warmup_tasks = None;
            h.send(&StreamsGroupHeartbeatRequest { active_tasks, standby_tasks, warmup_tasks, ..h.request(id) });
        }
        Op::Brief(_) => {}
        Op::Leave(id) => h.leave(id),
        Op::Advance(ms) => h.advance(ms),
        Op::Standbys(count) => h.settings.standby_replicas = count,
        Op::Partitions(0) => h.set_topics(&[]),
        Op::Partitions(count) => h.set_topics(&[("in", count), ("store", count)]),
        Op::Move(percent) => {
            h.log = compacted(&h.log, h.log.len() * percent / 100);
            let loaded = h.load(&h.log);
            assert_eq!(loaded.durable, h.group.durable);
            assert_eq!(h.describe(&loaded), h.describe(&h.group));
            h.group = loaded;
        }
    }
}

/// Asserts that the tasks which the members run have at most one active owner, and one role per process.
fn check_ownership(h: &Harness) {
    let mut active = OrdMap::new();
    let mut by_process = OrdMap::new();
    for (id, client) in h.clients.iter().filter(|(id, _)| h.group.durable.members.contains_key(id.as_str())) {
        for (key, task) in client.tasks.iter().flat_map(|(key, tasks)| tasks.iter().map(move |task| (key, task))) {
            assert_eq!(by_process.insert((&id[..1], task), id), None, "{id} runs {task} too: {:?}", h.clients);
            if key.role == Role::Active {
                assert_eq!(active.insert(task, id), None, "{id} runs {task} too: {:?}", h.clients);
            }
        }
    }
}

proptest! {
    #[test]
    fn tasks_have_one_owner_and_the_group_converges(ops in ops(), interval_ms in prop_oneof![Just(0), Just(1_000)]) {
        let mut h = Harness::new(4);
        h.settings.standby_replicas = 1;
        h.settings.common.assignment_interval_ms = Some(interval_ms);
        h.settings.initial_rebalance_delay_ms = interval_ms;
        for op in &ops {
            apply(&mut h, op);
            check_ownership(&h);
        }
        h.set_topics(&[("in", 5), ("store", 5)]);
        for _ in 0..2 {
            h.converge(&MEMBERS);
            h.advance(1_000);
        }
        h.converge(&MEMBERS);
        check_ownership(&h);
        prop_assert_eq!(h.group.state(), State::Stable);
        let mut counts = [0; 3];
        for (id, client) in &h.clients {
            prop_assert_eq!(&client.tasks, &partitions(&h.group.durable.members[id.as_str()].current.assigned));
            client.tasks.iter().for_each(|(key, tasks)| counts[key.role as usize] += tasks.len());
        }
        prop_assert_eq!(counts, [5, 5 * h.settings.standby_replicas.unsigned_abs() as usize, 0]);
    }
}
