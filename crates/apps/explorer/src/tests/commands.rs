//! The effects of commands and their cause chains.

use super::*;
use crate::contract::MemberState;

#[test]
fn cause_chain_of_commit_ends_at_send() {
    let mut player = player(spec_with("/groups/0/members", 3));
    player.execute(send(1));
    player.run_until("commit.stored");
    let expected = "commit.stored commit.requested consumer.processed consumer.polled hw.advanced log.copied \
         log.appended producer.request producer.batched producer.partitioned producer.send command.given";
    assert_eq!(player.chain().join(" "), expected);
}

#[test]
fn cause_chain_of_election_ends_at_fault() {
    for (kind, between) in [
        ("crash", "broker.fenced heartbeat.missed "),
        ("freeze", "broker.fenced heartbeat.missed "),
        ("cut", "broker.fenced heartbeat.missed "),
        ("kill", "broker.fenced connection.closed "),
        ("stop", ""),
    ] {
        let mut player = player(spec());
        player.execute(fault(kind, "leader:orders/1"));
        player.run_until("leader.elected");
        assert_eq!(player.chain().join(" "), format!("leader.elected {between}fault.injected"), "{kind}");
        player.run_for(SECOND);
        let moved = player.state().metrics.iter().find(|it| it.id == "UnderReplicatedPartitions").unwrap();
        assert_eq!((moved.from, moved.value), (0, 3), "{kind}");
    }
}

#[test]
fn cause_chain_of_rebalance_ends_at_trigger_for_every_protocol() {
    for config in [
        json!({}),
        json!({ "partition.assignment.strategy": "cooperative-sticky" }),
        json!({ "group.protocol": "consumer" }),
    ] {
        let mut player = player(spec_with("/groups/0/config", config.clone()));
        player.execute(json!({ "type": "add", "what": "member", "group": "billing" }));
        player.run_until("rebalance.finished");
        assert_eq!(player.chain()[2..], ["member.joined", "consumer.started", "command.given"], "{config}");
        assert!(player.state().groups[0].members.iter().all(|it| it.assigned.len() == 1), "{config}");
        player.execute(fault("crash", "owner:billing/0"));
        player.run_until("rebalance.finished");
        assert_eq!(player.chain()[2..], ["member.expired", "heartbeat.missed", "fault.injected"], "{config}");
        assert_eq!(player.state().groups[0].rebalances, 2, "{config}");
    }
}

#[test]
fn uncommitted_records_of_manual_consumer_are_redelivered() {
    let mut player = player(spec_with("/groups/0/commit", "manual"));
    let c1 = "cons:billing/C1";
    for command in [send(5), to(c1, "poll", 3), to(c1, "process", 2), to(c1, "commit", 1), to(c1, "poll", 2)] {
        player.execute(command);
        player.run_for(SECOND);
    }
    let at = &player.state().groups[0].offsets[1];
    assert_eq!((at.last_processed, at.committed, at.position, at.lag), (Some(1), Some(3), Some(5), Some(2)));
    player.execute(fault("crash", c1));
    assert_eq!(player.state().groups[0].members[0].state, MemberState::Dead);
    player.run_for(15 * SECOND);
    player.execute(to("owner:billing/1", "poll", 5));
    player.run_for(SECOND);
    let group = &player.state().groups[0];
    assert_eq!((group.skipped, group.duplicates), (1, 2));
}

#[test]
fn data_loss_on_leader_crash_depends_on_acks() {
    for (acks, expected) in [("0", (0, 0, 3)), ("1", (3, 3, 0)), ("all", (3, 0, 0))] {
        let mut player = player(spec());
        player.execute(set("prod:shop", "acks", acks));
        player.execute(fault("slow", "broker:1"));
        player.execute(fault("slow", "broker:3"));
        player.execute(send(3));
        player.run_for(SECOND / 2);
        player.execute(fault("crash", "broker:2"));
        player.run_for(30 * SECOND);
        let ledger = player.state().ledger;
        assert_eq!((ledger.acked, ledger.lost_acked, ledger.lost_unacked), expected, "acks={acks}");
    }
}

#[test]
fn unrelated_faults_are_not_reported_as_causes() {
    let root = |player: &Player| player.cause_chain(player.seq()).pop().unwrap().text;
    let mut player = player(spec_with("/cluster/config", json!({ "replica.lag.time.max.ms": "1000" })));
    player.execute(fault("stop", "cons:billing/C1"));
    player.execute(set("prod:shop", "rate", 10));
    player.run_until("member.left");
    assert_eq!(root(&player), "You shut down C1");
    player.execute(fault("slow", "broker:1"));
    player.execute(fault("cut", "cons:billing/C2"));
    for _ in 0..3 {
        player.run_until("isr.shrunk");
        assert_eq!(root(&player), "You slowed down Broker 1");
    }
}

#[test]
fn no_controller_is_active_without_a_majority() {
    let mut player = player(spec_with("/cluster/controllers", 3));
    let active = player.state().controller.active.unwrap();
    (101..=103).filter(|id| *id != active).for_each(|id| player.execute(fault("crash", &format!("ctrl:{id}"))));
    player.run_until("ctrl.resigned");
    assert_eq!((player.state().controller.active, player.chain()[1]), (None, "fault.injected"));
}

#[test]
fn follower_rejects_batch_and_producer_finds_leader() {
    let mut player = player(spec());
    player.execute(json!({ "type": "send", "prod": "shop", "partition": 0, "to": 2 }));
    player.run_until("log.appended");
    let texts: Vec<String> = player.cause_chain(player.seq()).into_iter().map(|it| it.text).collect();
    assert_eq!(texts[2..4], ["shop learned that Broker 1 leads P0", "shop will retry after NOT_LEADER_OR_FOLLOWER"]);
    assert_eq!(texts.last().unwrap(), "You made shop send to Broker 2");
}

#[test]
fn acks_determines_the_number_of_network_hops_and_high_latency_loses_no_records() {
    let latency_us = 150_000;
    for (acks, hops) in [("0", 0), ("1", 2), ("all", 4)] {
        let mut player = player(spec_with("/producers/0/config", json!({ "acks": acks })));
        for command in [send(1), set("cluster", "latency_us", latency_us), send(1)] {
            player.run_for(SECOND / 20);
            player.execute(command);
        }
        player.run_for(2 * SECOND);
        let ledger = player.state().ledger;
        assert_eq!((ledger.longest_wait_us / latency_us, ledger.lost_unacked), (hops, 0), "acks={acks}");
    }
}

#[test]
fn sequences_are_per_partition_and_reset_with_new_producer_id() {
    let mut player = player(spec());
    for (command, expected) in [(send(3), 3), (send(2), 5), (set("prod:shop", "linger.ms", 1), 5), (send(1), 1)] {
        player.execute(command);
        player.run_for(SECOND);
        assert_eq!(player.state().producers[0].sequences, [0, expected]);
    }
}

#[test]
fn record_queued_behind_delayed_request_is_not_reported_lost() {
    let mut player = player(spec_with("/producers/0/config", json!({ "acks": "0" })));
    for command in [send(1), set("cluster", "latency_us", 200_000), send(1), set("cluster", "latency_us", 0), send(1)] {
        player.execute(command);
        player.run_for(SECOND / 100);
    }
    player.run_for(SECOND);
    assert_eq!((player.state().groups[0].processed, player.state().ledger.lost_unacked), (3, 0));
}
