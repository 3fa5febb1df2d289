//! What the ways to commit and to seek do to a group's records.

use super::*;

#[test]
fn auto_commit_repeats_records_and_loses_them_only_with_another_thread() {
    for (commit, loses) in [("auto", false), ("background", true)] {
        let mut player = player(spec_with("/groups/0/commit", commit));
        player.give(set("group:billing", "process_us", SECOND));
        player.give(send(10));
        player.pass(6 * SECOND + SECOND / 2);
        player.give(fault("crash", "owner:billing/1"));
        player.pass(30 * SECOND);
        let group = &player.state().groups[0];
        let expected = if loses { (6, 4, 0) } else { (16, 0, 6) };
        assert_eq!((group.processed, group.skipped, group.applied_twice), expected, "{commit}");
    }
}

#[test]
fn a_group_goes_back_by_time_or_by_count_and_an_idempotent_sink_absorbs_that() {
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
            player.give(command);
            player.pass(SECOND);
        }
        let group = &player.state().groups[0];
        assert_eq!((group.absorbed, group.applied_twice, group.processed), (again, 0, 8 + again), "{to}");
    }
}

#[test]
fn partitions_overtake_each_other_and_keys_keep_their_order() {
    for partitions in [1, 3] {
        let mut player = player(spec_with("/topics/0/partitions", partitions));
        player.give(json!({ "type": "send", "prod": "shop", "count": 30 }));
        player.pass(SECOND);
        let group = &player.state().groups[0];
        assert_eq!((group.processed, group.out_of_order, group.overtaken > 0), (30, 0, partitions > 1));
    }
}

#[test]
fn only_a_cooperative_consumer_reads_on_while_its_group_waits_for_a_member() {
    for (strategy, expected) in [("range", 0), ("cooperative-sticky", 5)] {
        let mut player = player(spec_with("/groups/0/config", json!({ "partition.assignment.strategy": strategy })));
        let other = player.state().groups[0].members.iter().find(|it| !it.assigned.contains(&1)).unwrap();
        player.give(fault("freeze", &format!("cons:billing/{}", other.id)));
        player.give(set("group:billing", "members", 3));
        player.pass(4 * SECOND);
        for _ in 0..5 {
            player.give(send(1));
            player.pass(SECOND / 5);
        }
        assert_eq!(player.state().groups[0].processed, expected, "{strategy}");
        player.give(json!({ "type": "heal", "target": "cluster" }));
        player.pass(10 * SECOND);
        let group = &player.state().groups[0];
        assert_eq!((group.processed, group.lag), (5, Some(0)), "{strategy}");
    }
}

#[test]
fn a_crash_during_a_second_reading_skips_nothing() {
    let mut player = player(spec());
    player.give(send(3));
    player.pass(SECOND);
    player.give(json!({ "type": "seek", "target": "group:billing", "to": "earliest" }));
    player.until("consumer.polled");
    player.give(fault("crash", "owner:billing/1"));
    let group = &player.state().groups[0];
    assert_eq!((group.processed, group.duplicates, group.skipped), (3, 3, 0));
}

#[test]
fn a_thread_in_the_background_finishes_a_revoked_partition_despite_a_seek() {
    let group =
        json!({ "id": "billing", "topic": "orders", "members": 1, "commit": "background", "process_us": SECOND });
    let mut player = player(spec_with("/groups", vec![group]));
    let seek = json!({ "type": "seek", "target": "cons:billing/C1", "to": "earliest" });
    for command in [send(20), set("group:billing", "members", 3), seek] {
        player.give(command);
        player.pass(8 * SECOND);
    }
    let group = &player.state().groups[0];
    assert_eq!((group.offsets[1].owner.as_deref(), group.processed), (Some("C2"), 20));
}
