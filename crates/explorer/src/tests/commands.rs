//! What commands do, and how it is explained.

use super::*;
use crate::contract::MemberState;

#[test]
fn a_commit_leads_back_to_the_send() {
    let mut player = player(spec_with("/groups/0/members", 3));
    player.give(send(1));
    player.until("commit.stored");
    let way = "commit.stored commit.requested consumer.processed consumer.polled hw.advanced log.copied log.appended producer.request \
               producer.batched producer.partitioned producer.send command.given";
    assert_eq!(player.chain().join(" "), way);
}

#[test]
fn an_election_leads_back_to_its_fault() {
    for (kind, between) in [
        ("crash", "broker.fenced heartbeat.missed "),
        ("freeze", "broker.fenced heartbeat.missed "),
        ("cut", "broker.fenced heartbeat.missed "),
        ("kill", "broker.fenced connection.closed "),
        ("stop", ""),
    ] {
        let mut player = player(spec());
        player.give(fault(kind, "leader:orders/1"));
        player.until("leader.elected");
        assert_eq!(player.chain().join(" "), format!("leader.elected {between}fault.injected"), "{kind}");
        player.pass(SECOND);
        let moved = player.state().metrics.iter().find(|it| it.id == "UnderReplicatedPartitions").unwrap();
        assert_eq!((moved.from, moved.value), (0, 3), "{kind}");
    }
}

#[test]
fn a_rebalance_leads_back_to_its_reason_under_every_protocol() {
    for config in [
        json!({}),
        json!({ "partition.assignment.strategy": "cooperative-sticky" }),
        json!({ "group.protocol": "consumer" }),
    ] {
        let mut player = player(spec_with("/groups/0/config", config.clone()));
        player.give(json!({ "type": "add", "what": "member", "group": "billing" }));
        player.until("rebalance.finished");
        assert_eq!(player.chain()[2..], ["member.joined", "consumer.started", "command.given"], "{config}");
        assert!(player.state().groups[0].members.iter().all(|it| it.assigned.len() == 1), "{config}");
        player.give(fault("crash", "owner:billing/0"));
        player.until("rebalance.finished");
        assert_eq!(player.chain()[2..], ["member.expired", "heartbeat.missed", "fault.injected"], "{config}");
        assert_eq!(player.state().groups[0].rebalances, 2, "{config}");
    }
}

#[test]
fn a_consumer_by_hand_reads_again_what_it_has_not_committed() {
    let mut player = player(spec_with("/groups/0/commit", "manual"));
    let c1 = "cons:billing/C1";
    for command in [send(5), to(c1, "poll", 3), to(c1, "process", 2), to(c1, "commit", 1), to(c1, "poll", 2)] {
        player.give(command);
        player.pass(SECOND);
    }
    let at = &player.state().groups[0].offsets[1];
    assert_eq!((at.last_processed, at.committed, at.position, at.lag), (Some(1), Some(3), Some(5), Some(2)));
    player.give(fault("crash", c1));
    assert_eq!(player.state().groups[0].members[0].state, MemberState::Dead);
    player.pass(15 * SECOND);
    player.give(to("owner:billing/1", "poll", 5));
    player.pass(SECOND);
    let group = &player.state().groups[0];
    assert_eq!((group.skipped, group.duplicates), (1, 2));
}

#[test]
fn what_a_leader_takes_with_it_depends_on_acks() {
    for (acks, expected) in [("0", (0, 0, 3)), ("1", (3, 3, 0)), ("all", (3, 0, 0))] {
        let mut player = player(spec());
        player.give(set("prod:shop", "acks", acks));
        player.give(fault("slow", "broker:1"));
        player.give(fault("slow", "broker:3"));
        player.give(send(3));
        player.pass(SECOND / 2);
        player.give(fault("crash", "broker:2"));
        player.pass(30 * SECOND);
        let ledger = player.state().ledger;
        assert_eq!((ledger.acked, ledger.lost_acked, ledger.lost_unacked), expected, "acks={acks}");
    }
}

#[test]
fn what_is_done_to_others_is_no_cause() {
    let root = |player: &Player| player.why(player.seq()).pop().unwrap().text;
    let mut player = player(spec_with("/cluster/config", json!({ "replica.lag.time.max.ms": "1000" })));
    player.give(fault("stop", "cons:billing/C1"));
    player.give(set("prod:shop", "rate", 10));
    player.until("member.left");
    assert_eq!(root(&player), "You shut C1 down");
    player.give(fault("slow", "broker:1"));
    player.give(fault("cut", "cons:billing/C2"));
    for _ in 0..3 {
        player.until("isr.shrunk");
        assert_eq!(root(&player), "You slowed Broker 1 down");
    }
}

#[test]
fn no_controller_is_active_without_a_majority() {
    let mut player = player(spec_with("/cluster/controllers", 3));
    let active = player.state().controller.active.unwrap();
    (101..=103).filter(|id| *id != active).for_each(|id| player.give(fault("crash", &format!("ctrl:{id}"))));
    player.until("ctrl.resigned");
    assert_eq!((player.state().controller.active, player.chain()[1]), (None, "fault.injected"));
}

#[test]
fn a_follower_refuses_a_batch_and_the_producer_finds_the_leader() {
    let mut player = player(spec());
    player.give(json!({ "type": "send", "prod": "shop", "partition": 0, "to": 2 }));
    player.until("log.appended");
    let texts: Vec<String> = player.why(player.seq()).into_iter().map(|it| it.text).collect();
    assert_eq!(texts[2..4], ["shop learned that Broker 1 leads P0", "shop will retry after NOT_LEADER_OR_FOLLOWER"]);
    assert_eq!(texts.last().unwrap(), "You told shop to send to Broker 2");
}

#[test]
fn a_slow_network_costs_four_hops_with_acks_all_and_loses_nothing() {
    let latency_us = 150_000;
    for (acks, hops) in [("0", 0), ("1", 2), ("all", 4)] {
        let mut player = player(spec_with("/producers/0/config", json!({ "acks": acks })));
        for command in [send(1), set("cluster", "latency_us", latency_us), send(1)] {
            player.pass(SECOND / 20);
            player.give(command);
        }
        player.pass(2 * SECOND);
        let ledger = player.state().ledger;
        assert_eq!((ledger.longest_wait_us / latency_us, ledger.lost_unacked), (hops, 0), "acks={acks}");
    }
}

#[test]
fn sequences_count_by_partition_and_begin_anew_with_a_new_producer_id() {
    let mut player = player(spec());
    for (command, expected) in [(send(3), 3), (send(2), 5), (set("prod:shop", "linger.ms", 1), 5), (send(1), 1)] {
        player.give(command);
        player.pass(SECOND);
        assert_eq!(player.state().producers[0].sequences, [0, expected]);
    }
}

#[test]
fn a_record_behind_a_slow_one_is_not_taken_for_lost() {
    let mut player = player(spec_with("/producers/0/config", json!({ "acks": "0" })));
    for command in [send(1), set("cluster", "latency_us", 200_000), send(1), set("cluster", "latency_us", 0), send(1)] {
        player.give(command);
        player.pass(SECOND / 100);
    }
    player.pass(SECOND);
    assert_eq!((player.state().groups[0].processed, player.state().ledger.lost_unacked), (3, 0));
}
