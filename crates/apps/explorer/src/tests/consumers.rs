//! How commit modes and seeks affect the records that a group processes.

use super::*;

#[test]
fn auto_commit_loses_records_only_with_background_processing() {
    for (commit, loses) in [("auto", false), ("background", true)] {
        let mut player = player(spec_with("/groups/0/commit", commit));
        player.execute(set("group:billing", "process_us", SECOND));
        player.execute(send(10));
        player.run_for(6 * SECOND + SECOND / 2);
        player.execute(fault("crash", "owner:billing/1"));
        player.run_for(30 * SECOND);
        let group = &player.state().groups[0];
        let expected = if loses { (6, 4, 0) } else { (16, 0, 6) };
        assert_eq!((group.processed, group.skipped, group.applied_twice), expected, "{commit}");
    }
}

#[test]
fn idempotent_processing_ignores_duplicates_after_seek_by_time_or_count() {
    for (to, again) in [
        (json!({ "t_us": 0 }), 7),
        (json!({ "t_us": SECOND }), 6),
        (json!({ "t_us": 3 * SECOND }), 4),
        (json!({ "t_us": u64::MAX }), 0),
        (json!({ "back": 3 }), 3),
        (json!({ "back": u32::MAX }), 7),
    ] {
        let mut player = player(spec_with("/groups/0/is_idempotent", true));
        let seek = json!({ "type": "seek", "target": "group:billing", "to": to });
        for command in [send(1), send(2), json!({ "type": "skip", "days": 2 }), send(4), seek, send(1)] {
            player.execute(command);
            player.run_for(SECOND);
        }
        let group = &player.state().groups[0];
        assert_eq!((group.absorbed, group.applied_twice, group.processed), (again, 0, 8 + again), "{to}");
    }
}

#[test]
fn order_is_preserved_per_key_but_not_across_partitions() {
    for partitions in [1, 3] {
        let mut player = player(spec_with("/topics/0/partitions", partitions));
        player.execute(json!({ "type": "send", "prod": "shop", "count": 30 }));
        player.run_for(SECOND);
        let group = &player.state().groups[0];
        assert_eq!((group.processed, group.out_of_order, group.overtaken > 0), (30, 0, partitions > 1));
    }
}

#[test]
fn only_cooperative_consumer_keeps_consuming_during_rebalance() {
    for (strategy, expected) in [("range", 0), ("cooperative-sticky", 5)] {
        let mut player = player(spec_with("/groups/0/config", json!({ "partition.assignment.strategy": strategy })));
        let other = player.state().groups[0].members.iter().find(|it| !it.assigned.contains(&1)).unwrap();
        player.execute(fault("freeze", &format!("cons:billing/{}", other.id)));
        player.execute(set("group:billing", "members", 3));
        player.run_for(4 * SECOND);
        for _ in 0..5 {
            player.execute(send(1));
            player.run_for(SECOND / 5);
        }
        assert_eq!(player.state().groups[0].processed, expected, "{strategy}");
        player.execute(json!({ "type": "heal", "target": "cluster" }));
        player.run_for(10 * SECOND);
        let group = &player.state().groups[0];
        assert_eq!((group.processed, group.lag), (5, Some(0)), "{strategy}");
    }
}

#[test]
fn crash_during_reprocessing_skips_no_records() {
    let mut player = player(spec());
    player.execute(send(3));
    player.run_for(SECOND);
    player.execute(json!({ "type": "seek", "target": "group:billing", "to": "earliest" }));
    player.run_until("consumer.polled");
    player.execute(fault("crash", "owner:billing/1"));
    let group = &player.state().groups[0];
    assert_eq!((group.processed, group.duplicates, group.skipped), (3, 3, 0));
}

#[test]
fn background_thread_finishes_revoked_partition_despite_seek() {
    let group =
        json!({ "id": "billing", "topic": "orders", "members": 1, "commit": "background", "process_us": SECOND });
    let mut player = player(spec_with("/groups", vec![group]));
    let seek = json!({ "type": "seek", "target": "cons:billing/C1", "to": "earliest" });
    for command in [send(20), set("group:billing", "members", 3), seek] {
        player.execute(command);
        player.run_for(8 * SECOND);
    }
    let group = &player.state().groups[0];
    assert_eq!((group.offsets[1].owner.as_deref(), group.processed), (Some("C2"), 20));
}
