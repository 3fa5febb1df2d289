//! The metadata log, the offsets log, compaction and retention.

use super::*;
use crate::contract::Id;

#[test]
fn pausing_at_an_election_shows_all_metadata_records_of_that_decision() {
    for controllers in [1, 3] {
        let mut player = player(spec_with("/cluster/controllers", controllers));
        let known = player.state().controller.log.last().unwrap().offset;
        player.execute(fault("crash", "broker:1"));
        player.run_until("leader.elected");
        let state = player.state();
        assert!(state.partitions().all(|(_, it)| !it.isr.contains(&1)));
        let new = state.controller.log.iter().filter(|it| it.offset > known);
        let mut new: Vec<_> = new.map(|it| format!("{} {}", it.about.as_ref().unwrap().label(), it.name)).collect();
        new.sort();
        assert_eq!(new[0], "Broker 1 BROKER_REGISTRATION_CHANGE_RECORD");
        assert_eq!(new[1..], [0, 1, 2].map(|it| format!("P{it} PARTITION_CHANGE_RECORD")));
        assert_eq!(player.replayed().state(), state);
    }
}

#[test]
fn compaction_keeps_the_last_commit_of_the_closed_segments() {
    let mut player = player(spec_with("/cluster/config", json!({ "log.roll.ms": "2000" })));
    player.run_for(3 * SECOND);
    for pause_us in [SECOND / 10, SECOND / 10, 3 * SECOND, 3 * SECOND] {
        player.execute(send(1));
        player.run_for(pause_us);
    }
    let commits = player.state().groups[0].commits.iter().filter(|it| it.partition == 1);
    let commits: Vec<_> = commits.map(|it| (it.committed, it.is_compacted)).collect();
    assert_eq!(commits, [(1, true), (2, true), (3, false), (4, false)]);
}

#[test]
fn replicating_compacted_log_with_gaps_reports_no_loss() {
    let mut player = player(spec_with("/topics/0/config", json!({ "cleanup.policy": "compact", "segment.ms": "500" })));
    player.execute(fault("kill", "broker:2"));
    for batch in [&["a", "b", "a", "c", "a"][..], &["d"]] {
        for key in batch {
            player.execute(json!({ "type": "send", "prod": "shop", "partition": 0, "key": key }));
        }
        player.run_for(3 * SECOND);
    }
    player.execute(json!({ "type": "heal", "target": "cluster" }));
    player.run_for(5 * SECOND);
    player.execute(fault("kill", "broker:1"));
    player.run_for(SECOND);
    let partition = &player.state().topics[0].partitions[0];
    for replica in &partition.replicas {
        let cells: Vec<_> = replica.tail.iter().map(|it| (it.offset, it.key.as_deref().unwrap())).collect();
        assert_eq!(cells, [(1, "b"), (3, "c"), (4, "a"), (5, "d")], "on broker {}", replica.id);
    }
    assert_eq!((partition.leader, partition.records, player.state().ledger.lost_acked), (Some(2), 4, 0));
}

#[test]
fn new_group_reads_only_retained_records() {
    for (days, retention_ms, expected) in [(3, "604800000", 6), (30, "604800000", 1), (30, "-1", 6)] {
        let mut player = player(spec_with("/topics/0/config/retention.ms", retention_ms));
        let audit =
            json!({ "type": "add", "what": "group", "spec": { "id": "audit", "topic": "orders", "members": 1 } });
        for command in [send(5), json!({ "type": "skip", "days": days }), send(1), audit] {
            player.execute(command);
            player.run_for(5 * SECOND);
        }
        assert_eq!(player.state().groups[1].processed, expected, "after {days} days, with retention.ms={retention_ms}");
    }
}

#[test]
fn high_watermark_survives_the_loss_of_the_leaders_disk() {
    let mut player = player(spec_with("/topics/0/config/min.insync.replicas", "3"));
    player.execute_slowly([send(3), fault("wipe", "leader:orders/1")]);
    let partition = &player.state().topics[0].partitions[1];
    assert_eq!((partition.isr.len(), partition.hw, partition.lso), (2, 3, 3));
}

#[test]
fn whole_log_reaches_back_beyond_the_tail_at_any_position() {
    let mut player = player(spec_with("/topics/0/config", json!({ "cleanup.policy": "compact", "segment.ms": "500" })));
    let offsets = |player: &Player| {
        let log = player.log(&Id::parse("rep:orders/1@1").unwrap()).unwrap();
        Vec::from_iter(log.iter().map(|cell| cell.offset))
    };
    player.execute_slowly([send(60), send(1)]);
    player.run_for(3 * SECOND);
    assert_eq!(offsets(&player), [59, 60]);
    player.go_to(SECOND / 2, None);
    assert_eq!(offsets(&player), Vec::from_iter(0..60));
    assert!(player.log(&Id::Broker(1)).is_err());
}
