//! What is flushed before it is acknowledged (ADR 0043), and what follows a loss of records (ADR 0044).

use alloc::string::ToString as _;
use alloc::vec;
use alloc::vec::Vec;

use ottla_extension::loss::{LOSSES_ACKNOWLEDGED, Loss, LossCause};
use ottla_extension::problem::NodeProblem;
use ottla_protocol::ErrorCode;
use ottla_protocol::ids::Offset;
use ottla_protocol::messages::ProduceRequest;
use ottla_storage_api::log::DiskJob;

use super::driver::{TestNode, batch, values};
use super::groups::{
    assign_all, code_of, commit, commit_of, committed, heartbeat, join_of, joined, stable_single_member, test_node,
};
use super::{bytes, fetch, fetched, partitions, produce, produced};
use crate::config::topic::FLUSH_BEFORE_ACK;
use crate::config::topic::restore::RESTORE_ID;
use crate::interface::effect::Effect;
use crate::interface::input::RequestId;

const NEVER: &str = "9223372036854775807";

fn is_flush(job: &Effect) -> bool {
    matches!(job, Effect::Disk(DiskJob::Flush(..)))
}

fn send(m: &mut TestNode, acks: i16, topic: &str) -> RequestId {
    m.send(9, produce(acks, topic, vec![(0, batch(&["a"], None))]))
}

fn write(m: &mut TestNode, topic: &str, records: usize) {
    for _ in 0..records {
        let id = send(m, -1, topic);
        assert_eq!(produced(m.response(id))[0].error_code, 0);
    }
}

fn visible(m: &mut TestNode) -> usize {
    values(bytes(partitions(&fetched(m.request(12, fetch(0, 0, "orders", &[(0, 0)]))))[0])).len()
}

fn is_flushed(m: &TestNode, topic: &str) -> bool {
    m.log(topic, 0).flushed == m.log(topic, 0).end()
}

/// Returns the reported losses of `orders-0`.
fn losses(m: &TestNode) -> Vec<Loss> {
    let of_orders = |problem| {
        let NodeProblem::RecordsLost { name, loss } = problem else { return None };
        (name.to_string() == "orders/0").then_some(loss)
    };
    m.node.problems().filter_map(of_orders).collect()
}

/// Returns a node that flushes its groups' offsets, but has flushed only two of the five records in `orders-0`.
fn with_unflushed_records() -> TestNode {
    let mut m = test_node();
    write(&mut m, "orders", 2);
    m.configure_topic("orders", FLUSH_BEFORE_ACK, "false");
    write(&mut m, "orders", 3);
    m
}

#[test]
fn nothing_is_acknowledged_or_visible_before_the_flush() {
    let mut m = test_node();
    // Kafka's settings can only add flushes.
    m.configure_topic("orders", "flush.messages", NEVER);
    m.configure_brokers("log.flush.interval.ms", NEVER);
    m.hold(is_flush);

    let writes = [-1, 1].map(|acks| send(&mut m, acks, "orders"));
    let of_commit = m.send(8, commit_of("readers", 0));
    assert!(writes.into_iter().chain([of_commit]).all(|id| m.take_response(id).is_none()));
    assert_eq!(visible(&mut m), 0);

    m.release();
    assert_eq!(writes.map(|id| produced(m.response(id))[0].base_offset), [0, 1]);
    assert_eq!((code_of(&m.response(of_commit)), visible(&mut m)), (ErrorCode::None, 2));
}

#[test]
fn acks_1_has_time_to_commit_whatever_timeout_its_client_sends() {
    let mut m = test_node();
    m.hold(is_flush);
    let id = m.send(9, ProduceRequest { timeout_ms: 0, ..produce(1, "orders", vec![(0, batch(&["a"], None))]) });

    m.advance(29_000);
    assert!(m.take_response(id).is_none());
    m.advance(1000);
    assert_eq!(produced(m.response(id))[0].error_code, ErrorCode::RequestTimedOut.code());
}

#[test]
fn a_power_loss_loses_and_changes_nothing_by_default() {
    let mut m = test_node();
    write(&mut m, "orders", 3);
    commit(&mut m, "readers", 42);

    m.cut_power();
    assert_eq!((visible(&mut m), committed(&mut m, "readers"), losses(&m)), (3, Ok(42), vec![]));
}

#[test]
fn turning_flushes_on_flushes_an_idle_topic() {
    for (name, value) in [(FLUSH_BEFORE_ACK, "true"), ("flush.messages", "1"), ("flush.ms", "0"), ("flush.ms", "100")] {
        let mut m = with_unflushed_records();
        m.advance(1000);
        assert!(!is_flushed(&m, "orders"));

        m.configure_topic("orders", name, value);
        m.advance(100);
        assert!(is_flushed(&m, "orders"), "{name}={value}");
    }
}

#[test]
fn copies_are_flushed_without_the_setting() {
    let mut m = TestNode::with(&[(FLUSH_BEFORE_ACK, "false"), ("offsets.topic.num.partitions", "1")]);
    m.create_topic("orders", 1, &[]);
    m.create_topic("dead", 1, &[("errors.deadletterqueue.group.enable", "true")]);
    write(&mut m, "dead", 1);
    assert!(is_flushed(&m, "dead"));

    let coordinator_keys = vec!["readers".into()];
    m.call(4, ottla_protocol::messages::FindCoordinatorRequest { coordinator_keys, ..Default::default() });
    let mut flushes_commit = |change: &dyn Fn(&mut TestNode)| {
        change(&mut m);
        assert_eq!(commit(&mut m, "readers", 0), ErrorCode::None);
        is_flushed(&m, "__consumer_offsets")
    };

    assert!(!flushes_commit(&|_| {}));
    assert!(flushes_commit(&|m| {
        m.client_id = "ottla-restore:1";
        m.create_topic("copy", 1, &[(RESTORE_ID, m.client_id)]);
        m.client_id = "test";
    }));
    assert!(!flushes_commit(&|m| {
        m.client_id = "ottla-restore:1";
        m.delete_topic("copy");
        m.client_id = "test";
    }));
}

#[test]
fn a_group_continues_where_the_lost_records_began() {
    let mut m = with_unflushed_records();
    commit(&mut m, "readers", 5);
    commit(&mut m, "behind", 1);

    m.cut_power();
    write(&mut m, "orders", 6);
    assert_eq!((committed(&mut m, "readers"), committed(&mut m, "behind")), (Ok(2), Ok(1)));

    // A later crash neither forgets the loss, nor applies it to a later commit.
    commit(&mut m, "behind", 7);
    m.restart();
    assert_eq!((committed(&mut m, "readers"), committed(&mut m, "behind")), (Ok(2), Ok(7)));
}

#[test]
fn a_late_commit_is_limited_if_its_leader_epoch_is_from_before_the_loss() {
    let mut m = with_unflushed_records();
    let old_epoch = m.leader_epoch("orders", 0).get();
    m.cut_power();
    write(&mut m, "orders", 6);

    for (leader_epoch, expected) in [(old_epoch, 2), (m.leader_epoch("orders", 0).get(), 5)] {
        let mut request = commit_of("readers", 5);
        request.topics[0].partitions[0].committed_leader_epoch = leader_epoch;
        m.request(8, request);
        assert_eq!(committed(&mut m, "readers"), Ok(expected));
    }
}

#[test]
fn a_crash_is_no_loss_if_kafkas_settings_flush_each_append() {
    for setting in [("flush.messages", "1"), ("flush.ms", "0")] {
        let mut m = with_unflushed_records();
        m.configure_topic("orders", setting.0, setting.1);
        m.cut_power();
        assert_eq!((losses(&m), visible(&mut m)), (vec![], 5));
    }
}

#[test]
fn a_member_that_may_not_have_noticed_a_loss_has_to_rejoin() {
    let mut m = with_unflushed_records();
    let (member_id, generation) = stable_single_member(&mut m);
    let commit_as_member = |m: &mut TestNode, generation, offset, leader_epoch| {
        let mut request = commit_of("readers", offset);
        request.member_id.clone_from(&member_id);
        request.generation_id_or_member_epoch = generation;
        request.topics[0].partitions[0].committed_leader_epoch = leader_epoch;
        code_of(&m.request(8, request))
    };

    m.cut_power();
    write(&mut m, "orders", 6);
    let epoch = m.leader_epoch("orders", 0).get();
    assert_eq!(commit_as_member(&mut m, generation, 3, epoch), ErrorCode::None, "it has read a new record");
    assert_eq!(commit_as_member(&mut m, generation, 2, -1), ErrorCode::None, "it is not beyond the loss");

    for leader_epoch in [-1, epoch - 1] {
        assert_eq!(commit_as_member(&mut m, generation, 5, leader_epoch), ErrorCode::IllegalGeneration);
    }
    assert_eq!(heartbeat(&mut m, &member_id, generation), ErrorCode::RebalanceInProgress);

    m.advance(1);
    let generation = joined(m.request(6, join_of(&member_id))).generation_id;
    assign_all(&mut m, &member_id, generation);
    assert_eq!(committed(&mut m, "readers"), Ok(2));
    assert_eq!(commit_as_member(&mut m, generation, 8, -1), ErrorCode::None);
}

#[test]
fn a_group_also_continues_where_flushed_records_are_missing() {
    let mut m = test_node();
    write(&mut m, "orders", 5);
    commit(&mut m, "readers", 5);

    m.lose_records("orders", 3, true);
    write(&mut m, "orders", 6);
    assert_eq!(committed(&mut m, "readers"), Ok(3));
    assert_eq!(losses(&m)[0].cause, LossCause::MissingRecords(Offset::new(5)));
}

#[test]
fn a_loss_is_reported_until_it_is_acknowledged() {
    let mut m = with_unflushed_records();
    m.cut_power();
    m.configure_topic("orders", FLUSH_BEFORE_ACK, "true");
    m.restart();

    let [loss] = losses(&m)[..] else { panic!("{:?}", losses(&m)) };
    assert_eq!((loss.offset, loss.cause), (Offset::new(2), LossCause::Unflushed));

    m.configure_brokers(LOSSES_ACKNOWLEDGED, &loss.detected_at.to_string());
    assert_eq!(losses(&m), []);

    // The next loss is reported even if the clock has gone back.
    m.configure_topic("orders", FLUSH_BEFORE_ACK, "false");
    write(&mut m, "orders", 1);
    m.clock_step_ms = -60_000;
    m.cut_power();
    assert_eq!(losses(&m).len(), 1);
}
