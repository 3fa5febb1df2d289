//! `acks=all` writes to a partition that is being moved.

use alloc::vec;

use ottla_protocol::ErrorCode;
use ottla_protocol::ids::TopicId;
use ottla_protocol::messages::ResponseBody;

use super::{fetch_as, produce_request};
use crate::controller::tests::cluster::Cluster;

/// The partition `orders-0`, which node 1 leads.
struct Moving {
    cluster: Cluster,
    topic_id: TopicId,
    log_end_offset: i64,
}

impl Moving {
    fn new(min_insync_replicas: &str, from: &[i32], to: &[i32]) -> Self {
        let mut cluster = Cluster::with(&[2, 3, 4, 5], &[("min.insync.replicas", min_insync_replicas)]);
        let topic_id = cluster.create("orders", &[from]);
        assert_eq!(cluster.reassign("orders", Some(to.to_vec())), 0);
        Self { cluster, topic_id, log_end_offset: 0 }
    }

    fn catch_up(&mut self, followers: &[i32]) {
        for follower in followers {
            fetch_as(&mut self.cluster, *follower, self.topic_id, self.log_end_offset);
        }
    }

    fn kill(&mut self, broker: i32) {
        self.cluster.heartbeat(broker, |request| request.want_fence = true);
    }

    /// Writes a record that only `followers` replicate. Returns the result, or `None` if the write is still waiting.
    fn write(&mut self, followers: &[i32]) -> Option<ErrorCode> {
        let id = self.cluster.node.send(9, produce_request(-1));
        let mut response = self.cluster.node.take_response(id);
        if response.is_none() {
            self.log_end_offset += 1;
            self.catch_up(followers);
            response = self.cluster.node.take_response(id);
        }

        let ResponseBody::Produce(response) = response? else { panic!() };
        let result = &response.responses[0].partition_responses[0];
        self.log_end_offset = self.log_end_offset.max(result.base_offset + 1);
        ErrorCode::from_code(result.error_code)
    }
}

const ACKNOWLEDGED: Option<ErrorCode> = Some(ErrorCode::None);
const REJECTED: Option<ErrorCode> = Some(ErrorCode::NotEnoughReplicas);

#[test]
fn the_original_replicas_suffice_during_a_move_and_after_its_replacement_or_cancellation() {
    let moves: [(&[i32], &[i32]); 5] =
        [(&[1], &[4]), (&[1], &[1, 4, 5]), (&[1, 2], &[1, 2, 4]), (&[1, 2, 3], &[1, 2, 4]), (&[1, 2, 3], &[4])];

    for min_insync_replicas in ["1", "2", "3"] {
        for (from, to) in moves {
            let mut moving = Moving::new(min_insync_replicas, from, to);
            assert_eq!(moving.write(&from[1..]), ACKNOWLEDGED, "{from:?} to {to:?}");

            for target in [Some(vec![5]), None] {
                assert_eq!(moving.cluster.reassign("orders", target), 0);
                assert_eq!(moving.write(&from[1..]), ACKNOWLEDGED, "{from:?} to {to:?}");
            }
        }
    }
}

#[test]
fn writes_continue_if_a_target_dies_after_it_has_joined_the_isr() {
    let mut moving = Moving::new("2", &[1], &[1, 4, 5]);
    moving.catch_up(&[4]);
    assert_eq!(moving.write(&[]), None, "a member of the ISR can be elected, so it needs the record");

    moving.kill(4);
    assert_eq!(moving.write(&[]), ACKNOWLEDGED);
}

#[test]
fn a_move_to_fewer_replicas_keeps_the_min_isr_until_it_completes() {
    let mut moving = Moving::new("2", &[1, 2, 3], &[4]);
    moving.kill(2);
    moving.kill(3);
    assert_eq!(moving.write(&[]), REJECTED);
}

#[test]
fn a_move_to_more_replicas_raises_the_min_isr_when_it_completes() {
    let mut moving = Moving::new("2", &[1], &[1, 4, 5]);
    moving.catch_up(&[4, 5]);
    assert!(!moving.cluster.partition("orders", 0).is_reassigning());
    assert_eq!(moving.write(&[4, 5]), ACKNOWLEDGED);

    moving.kill(4);
    moving.kill(5);
    assert_eq!(moving.write(&[]), REJECTED);
}
