//! Random command sequences. After all faults are cleared, the cluster must be healthy and every acknowledged record
//! must be stored exactly once. Consumers may still receive duplicates.

use ottla_sim::random::Random;

use super::*;
use crate::contract::MemberState;

/// Returns a random command. Disk wipes and unclean elections are excluded, because they may lose records.
fn random_command(random: &mut Random) -> Value {
    let broker = format!("broker:{}", random.between(1, 5));
    let consumer = format!("cons:billing/C{}", random.between(1, 4));
    let target =
        *random.pick(&[&*broker, &broker, &consumer, &consumer, "ctrl:active", "coordinator:billing", "prod:shop"]);
    let kind = *random.pick(&["crash", "kill", "stop", "freeze", "slow", "cut", "deaf"]);
    let from = *random.pick(&["all", "nodes", "brokers", "controllers", "clients", "broker:1"]);
    match random.below(22) {
        0..=4 => json!({ "type": "fault", "fault": kind, "target": target, "from": from }),
        5 | 6 => json!({ "type": "heal", "target": target }),
        7 => json!({ "type": "heal", "target": "cluster" }),
        8 => set("group:billing", "members", random.below(6)),
        9 => set("group:billing", "group.protocol", *random.pick(&["classic", "consumer"])),
        10 => set("group:billing", "is_static", random.chance(1, 2)),
        11 => set("group:billing", "commit", *random.pick(&["sync", "auto"])),
        12 => set("prod:shop", "linger.ms", random.below(50)),
        13 => set("topic:orders", "partitions", random.below(7)),
        14 => json!({ "type": "add", "what": "broker" }),
        15 => json!({ "type": "remove", "target": random.pick(&[broker, consumer]) }),
        16 => json!({ "type": "elect", "target": "topic:orders" }),
        17 => set("cluster", "latency_us", *random.pick(&[0, 20_000, 200_000])),
        18 => json!({ "type": "send", "prod": "shop", "partition": 0, "to": random.between(1, 5) }),
        19 => set("group:billing", "partition.assignment.strategy", *random.pick(&["range", "cooperative-sticky"])),
        _ => {
            let positions = [json!("earliest"), json!({ "back": 2 }), json!({ "t_us": 0 })];
            json!({ "type": "seek", "target": "group:billing", "to": random.pick(&positions) })
        }
    }
}

fn run_random_commands(seed: u64) -> Player {
    let mut random = Random::stream(seed, "clicks");
    let mut spec = spec_with("/producers/0/rate", 2);
    (spec["seed"], spec["cluster"]["controllers"]) = (seed.into(), (*random.pick(&[1, 3])).into());
    spec["cluster"]["config"] = json!({ "log.roll.ms": random.pick(&["2000", "3600000"]) });
    let mut player = player(spec);
    for _ in 0..25 {
        let before = player.digest();
        if player.command(serde_json::from_value(random_command(&mut random)).unwrap()).is_err() {
            assert_eq!(player.digest(), before, "seed {seed}: a rejected command changed the run");
        }
        player.run_for(*random.pick(&[0, 3_000, SECOND, 6 * SECOND]));
    }
    player
}

#[test]
fn cluster_recovers_from_random_commands_and_replay_is_deterministic() {
    let seeds = std::env::var("OTTLA_SEEDS").map_or(12, |count| count.parse().unwrap());
    for seed in 0..seeds {
        let mut player = run_random_commands(seed);
        assert_eq!(player.replayed().digest(), player.digest(), "seed {seed}");
        player.execute(set("prod:shop", "rate", 0));
        player.execute(json!({ "type": "heal", "target": "cluster" }));
        player.execute(set("group:billing", "members", 4));
        player.run_for(70 * SECOND);
        let (state, run) = (player.state(), json!(player.saved()));
        let (ledger, group) = (state.ledger, &state.groups[0]);
        assert_eq!(state.gauges().map(|(_, value)| value), [0, 0, 0, 0, 1], "{run}");
        assert_eq!(
            (ledger.acked + ledger.rejected, ledger.lost_acked, ledger.stored_twice),
            (ledger.sent, 0, 0),
            "{run}"
        );
        for (_, partition) in state.partitions() {
            assert_eq!(Ok(partition.records), partition.leo.try_into(), "{run}");
            assert!(
                partition
                    .replicas
                    .iter()
                    .all(|it| it.leo == Some(partition.hw) && it.tail == partition.replicas[0].tail),
                "{run}"
            );
        }
        assert!(group.members.iter().all(|it| matches!(it.state, MemberState::Active | MemberState::Idle)), "{run}");
        assert!(group.offsets.iter().all(|at| at.owner.is_some()), "{run}");
        assert!(group.rebalance.as_ref().is_none_or(|it| it.ended_us.is_some()), "{run}");
        assert_eq!(
            (group.state.as_str(), group.members.len(), group.lag, group.skipped),
            ("Stable", 4, Some(0), 0),
            "{run}"
        );
        assert!(group.delivered - group.duplicates >= ledger.acked, "{run}");
    }
}
