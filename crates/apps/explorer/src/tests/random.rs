//! Random command sequences. After all faults are cleared, the cluster must be healthy and every acknowledged record
//! must be stored exactly once. Consumers may still receive duplicates.

use ottla_sim::random::Random;

use super::*;
use crate::contract::{Id, MemberState};

/// Returns a random command. Disk wipes and unclean elections are excluded, because they may lose records.
fn random_command(random: &mut Random) -> Value {
    let broker = format!("broker:{}", random.between(1, 5));
    let consumer = format!("cons:billing/C{}", random.between(1, 4));
    let target =
        *random.pick(&[&*broker, &broker, &consumer, &consumer, "ctrl:active", "coordinator:billing", "prod:shop"]);
    let kind = *random.pick(&["crash", "kill", "stop", "freeze", "slow", "cut", "deaf"]);
    let from = *random.pick(&["all", "nodes", "brokers", "controllers", "clients", "broker:1"]);
    match random.below(24) {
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
        20 => json!({ "type": "reassign", "target": "topic:orders", "rf": random.between(2, 4) }),
        21 => json!({ "type": "corrupt", "target": "rep:orders/0@1" }),
        22 => json!({ "type": "drop", "message": { "from": broker, "api": random.pick(&["Produce", "Fetch"]) } }),
        _ => {
            let positions = [json!("earliest"), json!({ "back": 2 }), json!({ "t_us": 0 })];
            json!({ "type": "seek", "target": "group:billing", "to": random.pick(&positions) })
        }
    }
}

fn run_random_commands(seed: u64) -> Player {
    let mut random = Random::stream(seed, "clicks");
    let mut spec = spec_with("/producers/0/rate", 2);
    spec["seed"] = seed.into();
    spec["cluster"]["controllers"] = (*random.pick(&[1, 3])).into();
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
    for seed in seeds(12) {
        let mut player = run_random_commands(seed);
        assert_eq!(player.replayed().digest(), player.digest(), "seed {seed}");
        player.execute(set("prod:shop", "rate", 0));
        player.execute(json!({ "type": "heal", "target": "cluster" }));
        player.execute(set("group:billing", "members", 4));
        player.run_for(70 * SECOND);
        let state = player.state();
        let run = json!(player.saved());
        let ledger = state.ledger;
        let group = &state.groups[0];
        assert_eq!(state.gauges().map(|(_, value)| value), [0, 0, 0, 0, 1], "{run}");
        assert_eq!(
            (ledger.acked + ledger.rejected, ledger.lost_acked, ledger.stored_twice),
            (ledger.sent, 0, 0),
            "{run}"
        );
        for (part, partition) in state.partitions() {
            assert_eq!(Ok(partition.records), partition.leo.try_into(), "{run}");
            let longest = partition.replicas.iter().map(|it| &it.tail).max_by_key(|tail| tail.len()).unwrap();
            for replica in &partition.replicas {
                assert!(replica.leo == Some(partition.hw) && longest.ends_with(&replica.tail), "{run}");
                assert!(replica.tail.len() >= partition.records.min(12), "{run}");
                let log = player.log(&Id::Replica(part.clone(), replica.id)).unwrap();
                assert!(log.ends_with(&replica.tail), "{run}");
                assert_eq!(log.iter().filter(|cell| cell.rec.is_some()).count(), partition.records, "{run}");
            }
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

#[test]
fn share_group_accepts_every_record_after_random_commands() {
    for seed in seeds(4) {
        let mut random = Random::stream(seed, "clicks");
        let mut spec = spec_with("/producers/0/rate", 2);
        spec["seed"] = seed.into();
        spec["groups"][0]["is_share"] = true.into();
        let mut player = player(spec);
        for _ in 0..25 {
            _ = player.command(serde_json::from_value(random_command(&mut random)).unwrap());
            player.run_for(*random.pick(&[0, 3_000, SECOND, 6 * SECOND]));
        }
        player.execute(set("prod:shop", "rate", 0));
        player.execute(heal("cluster"));
        player.execute(set("group:billing", "members", 4));
        player.run_for(70 * SECOND);
        let group = player.group("billing");
        let run = json!(player.saved());
        assert!(group.members.iter().all(|it| it.state == MemberState::Active), "{run}");
        assert!(group.offsets.iter().all(|at| at.locks.is_empty() && at.accepted.is_empty()), "{run}");
        assert_eq!((group.state.as_str(), group.lag), ("Stable", Some(0)), "{run}");
        let records: usize = player.state().partitions().map(|(_, partition)| partition.records).sum();
        assert_eq!(group.processed - group.applied_twice, records, "{run}");
    }
}

#[test]
fn pipeline_output_is_exactly_once_under_random_faults() {
    for seed in seeds(4) {
        let mut random = Random::stream(seed, "faults");
        let mut spec = pipeline_spec();
        spec["seed"] = seed.into();
        spec["producers"][0]["rate"] = 2.into();
        spec["topics"][1]["config"] = json!({ "min.insync.replicas": "2" });
        spec["producers"][0]["schema"] = "base".into();
        spec["groups"][0]["schema"] = "base".into();
        spec["groups"][0]["output"]["schema"] = "base".into();
        let mut player = player(spec);
        for _ in 0..20 {
            let broker = format!("broker:{}", random.between(1, 3));
            let member = random.between(1, 2);
            let consumer = format!("cons:invoicer/C{member}");
            let id = format!("invoicer-C{member}");
            let coordinator = format!("txn-coordinator:{id}");
            let target = *random.pick(&[&*broker, &consumer, &consumer, &coordinator, "registry"]);
            let command = match random.below(12) {
                0..=4 => {
                    fault(random.pick::<&str>(&["crash", "crash", "kill", "stop", "freeze", "cut", "deaf"]), target)
                }
                5..=7 => heal("cluster"),
                8 => json!({ "type": "abort", "target": random.pick(&[consumer, format!("txn:{id}")]) }),
                9 => set("group:invoicer", "members", random.between(1, 2)),
                10 => set("group:invoicer", "group.protocol", *random.pick(&["classic", "consumer"])),
                _ => set("group:invoicer", "is_static", random.chance(1, 2)),
            };
            _ = player.command(serde_json::from_value(command).unwrap());
            player.run_for(*random.pick(&[3_000, SECOND, 6 * SECOND]));
        }
        player.execute(set("prod:shop", "rate", 0));
        player.execute(heal("cluster"));
        player.run_for(90 * SECOND);
        let state = player.state();
        let ledger = player.group("ledger");
        let run = json!(player.saved());
        let orders: usize = state.topics[0].partitions.iter().map(|partition| partition.records).sum();
        assert_eq!((ledger.processed - ledger.duplicates, ledger.applied_twice), (orders, ledger.duplicates), "{run}");
        assert!(state.partitions().all(|(_, it)| it.lso == it.leo), "{run}");
        assert!(state.transactions.iter().all(|it| it.began_us.is_none()), "{run}");
        assert!(player.group("invoicer").offsets.iter().all(|at| at.pending.is_none()), "{run}");
        assert_eq!(player.replayed().digest(), player.digest(), "seed {seed}");
    }
}
