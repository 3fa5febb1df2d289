//! Property test with random faults: committed records are never lost, and all members eventually converge.

use alloc::vec::Vec;

use ottla_collections::OrdMap;
use ottla_protocol::ids::Offset;
use ottla_protocol::messages::MetadataRecord;
use proptest::prelude::*;

use super::cluster::Cluster;
use crate::config::{MetadataLogConfig, NodeConfig};

#[derive(Debug, Clone)]
enum Step {
    Append(u8),
    AdvanceTime(u16),
    Kill { id: i32, loses_unflushed: bool },
    Start(i32),
    BlockLink(i32, i32),
    Heal,
    SetMessageLoss(u64),
    SetDiskStalls(u64),
}

fn steps() -> impl Strategy<Value = Vec<Step>> {
    let id = 1..=4i32;
    let step = prop_oneof![
        6 => (1..20u8).prop_map(Step::Append),
        6 => (1..4000u16).prop_map(Step::AdvanceTime),
        2 => (id.clone(), any::<bool>()).prop_map(|(id, loses_unflushed)| Step::Kill { id, loses_unflushed }),
        3 => id.clone().prop_map(Step::Start),
        2 => (id.clone(), id).prop_map(|(from, to)| Step::BlockLink(from, to)),
        1 => Just(Step::Heal),
        1 => prop_oneof![Just(0), 3..20u64].prop_map(Step::SetMessageLoss),
        1 => prop_oneof![Just(0), 5..40u64].prop_map(Step::SetDiskStalls),
    ];
    proptest::collection::vec(step, 1..60)
}

fn small_log(max_record_bytes_between_snapshots: u64) -> MetadataLogConfig {
    MetadataLogConfig { max_record_bytes_between_snapshots, ..NodeConfig::default().metadata_log }
}

/// Runs the steps, heals all faults, and checks that the members converge without losing a committed record.
fn run(seed: u64, steps: &[Step], max_record_bytes_between_snapshots: u64) {
    let mut cluster = Cluster::with_log(seed, 1, small_log(max_record_bytes_between_snapshots));
    let mut known: OrdMap<Offset, MetadataRecord> = OrdMap::new();
    for step in steps {
        match *step {
            Step::Append(count) => {
                for _ in 0..count {
                    if let Some(leader) = cluster.leader() {
                        cluster.append(leader);
                    }
                }
            }
            Step::AdvanceTime(ms) => cluster.advance(ms.into()),
            Step::Kill { id, loses_unflushed } => cluster.kill(id, loses_unflushed),
            Step::Start(id) => {
                if !cluster.is_alive(id) {
                    cluster.start(id);
                }
            }
            Step::BlockLink(from, to) => {
                cluster.blocked_links.insert((from, to));
            }
            Step::Heal => cluster.blocked_links.clear(),
            Step::SetMessageLoss(one_in) => cluster.loss = one_in,
            Step::SetDiskStalls(one_in) => cluster.stalls = one_in,
        }
        for member in cluster.members.values() {
            known.extend(member.applied.iter().map(|(offset, record)| (*offset, record.clone())));
        }
    }
    cluster.loss = 0;
    cluster.stalls = 0;
    cluster.blocked_links = Default::default();
    for id in 1..=4 {
        if !cluster.is_alive(id) {
            cluster.start(id);
        }
    }
    cluster.run_until(60_000, |cluster| cluster.leader().is_some());
    // Give a stale leader time to step down before appending.
    cluster.advance(10_000);
    let leader = cluster.leader().expect("a stable leader");
    let last = cluster.append(leader);
    cluster.run_until(60_000, |cluster| {
        cluster.members.values().all(|member| member.end > last) && cluster.has_converged()
    });
    let applied = &cluster.members[&leader].applied;
    for (offset, record) in &known {
        assert_eq!(applied.get(offset), Some(record), "the committed record at offset {} was lost", offset);
    }
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(256))]
    #[test]
    fn committed_records_are_never_lost(seed: u64, steps in steps(), bytes in prop_oneof![Just(700u64), Just(1 << 30)]) {
        run(seed, &steps, bytes);
    }
}
