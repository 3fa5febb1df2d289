//! The leader side of replication: the high watermark, the ISR and acknowledgements.

use alloc::sync::Arc;
use alloc::vec;
use alloc::vec::Vec;

use ottla_extension::loss::LossCause;
use ottla_extension::omissions::Omissions;
use ottla_protocol::ErrorCode;
use ottla_protocol::ids::{
    BrokerEpoch, LeaderEpoch, NodeId, Offset, PartitionEpoch, ProducerEpoch, ProducerId, Sequence, Timestamp,
};
use ottla_protocol::records::{CheckedBatch, ProducerBatch};
use ottla_storage_api::log::{FlushScope, LogState};

use super::{Advance, Harness, ME, empty_log, hosted, summary};
use crate::interface::event::{Cause, Events};
use crate::interface::input::RequestId;
use crate::metadata::{HostedPartition, Partition};
use crate::primitives::time::{Mono, Now};
use crate::replica::{Acks, FollowerPosition, Followers, IsrOutcome, ProduceSlot, ReplicationReport, Waiter};

const LEADER_EPOCH: i32 = 3;

fn nodes(ids: &[i32]) -> Vec<NodeId> {
    ids.iter().map(|id| NodeId::new(*id)).collect()
}

fn state(leader: i32, leader_epoch: i32, partition_epoch: i32, isr: &[i32]) -> HostedPartition {
    let replicas = nodes(&[1, 2, 3]);
    let leader = NodeId::from_wire(leader);
    HostedPartition { replicas, isr: nodes(isr), ..hosted(leader, leader_epoch, partition_epoch) }
}

/// Creates the leader of a partition with three replicas.
fn leader(isr: &[i32], min_insync_replicas: usize) -> Harness {
    Harness::of(&state(1, LEADER_EPOCH, 1, isr), min_insync_replicas, None, empty_log())
}

fn after(ms: u64) -> Now {
    Now { mono: Mono::from_micros((1000 + ms) * 1000), wall: Timestamp::new(1000) }
}

impl Harness {
    /// Appends a one-record batch and completes its write.
    fn write_one(&mut self, request: u64) {
        self.append_batch(summary(1, None), request);
        let (base, end) = self.write().expect("the batch was accepted");
        self.appended(base, end);
    }

    fn fetched(&mut self, node: i32, from: i64, now: Now) -> Advance {
        self.fetched_by(node, from, true, now)
    }

    fn fetched_by(&mut self, node: i32, from: i64, is_eligible: bool, now: Now) -> Advance {
        let by = FollowerPosition {
            node: NodeId::new(node),
            broker_epoch: Some(BrokerEpoch::new(node.into())),
            log_end_offset: Offset::new(from),
            log_start_offset: Offset::ZERO,
            is_eligible,
        };
        let mut events = Events::new(now, &mut self.last_event, &mut self.events);
        self.replica.on_follower_fetch(by, Cause::Node, now, &mut self.done, &mut self.effects, &mut events)
    }

    fn deleted_up_to(&mut self, start: i64) {
        let mut events = Events::new(after(0), &mut self.last_event, &mut self.events);
        self.replica.on_log_start_saved(Offset::new(start), &mut self.done, &mut events);
    }

    fn high_watermark(&self) -> i64 {
        self.replica.high_watermark().get()
    }

    /// Returns the ISR that the leader proposes, if any.
    fn proposed(&mut self, now: Now) -> Option<Vec<i32>> {
        let proposal = self.replica.propose_isr(BrokerEpoch::new(1), now)?;
        assert_eq!(proposal.leader_epoch, LeaderEpoch::new(LEADER_EPOCH));
        assert!(
            proposal.isr.iter().all(|(node, epoch)| epoch.is_none_or(|epoch| epoch.get() == i64::from(node.get())))
        );
        Some(proposal.isr.iter().map(|(node, _)| node.get()).collect())
    }

    /// Applies the outcome of the proposal made at partition epoch `based_on`.
    fn apply_outcome(&mut self, based_on: i32, outcome: &IsrOutcome, now: Now) -> Advance {
        let based_on = PartitionEpoch::new(based_on);
        let mut events = Events::new(now, &mut self.last_event, &mut self.events);
        self.replica.on_isr_outcome(based_on, outcome, now, &mut self.done, &mut self.effects, &mut events)
    }

    /// Simulates the controller committing `isr`, which raises the partition epoch to `partition_epoch`.
    fn changed(&mut self, partition_epoch: i32, isr: &[i32], now: Now) -> Advance {
        let based_on = partition_epoch - 1;
        let leader_epoch = LeaderEpoch::new(LEADER_EPOCH);
        let partition_epoch = PartitionEpoch::new(partition_epoch);
        self.apply_outcome(based_on, &IsrOutcome::Changed { leader_epoch, partition_epoch, isr: nodes(isr) }, now)
    }
}

#[test]
fn a_record_is_committed_once_every_in_sync_replica_has_it() {
    let mut b = leader(&[1, 2, 3], 1);
    b.write_one(1);
    assert_eq!((b.high_watermark(), b.acked()), (0, vec![]), "no follower has fetched yet");
    b.fetched(2, 1, after(1));
    assert_eq!((b.high_watermark(), b.acked()), (0, vec![]));
    b.fetched(3, 0, after(2));
    assert_eq!((b.high_watermark(), b.acked()), (0, vec![]), "follower 3 does not have the record yet");
    let advance = b.fetched(3, 1, after(3));
    assert_eq!((b.high_watermark(), b.acked()), (1, vec![(1, Ok(0))]));
    assert_eq!(advance, Advance { written_bytes: 0, visible_bytes: 100, stable_bytes: 100 });
}

/// A parked fetch with `min_bytes` relies on these counts.
#[test]
fn appended_bytes_become_visible_only_when_they_are_committed() {
    let mut b = leader(&[1, 2], 1);
    (1..=4).for_each(|request| b.write_one(request));
    assert_eq!([1, 3, 4].map(|offset| b.fetched(2, offset, after(1)).visible_bytes), [100, 200, 100]);
}

#[test]
fn stalled_follower_blocks_high_watermark_until_isr_shrinks() {
    let mut b = leader(&[1, 2, 3], 1);
    for node in [2, 3] {
        b.fetched(node, 0, after(0));
    }
    b.write_one(1);
    b.fetched(2, 1, after(1));
    assert_eq!(b.proposed(after(30_000)), None, "follower 3 is still within the lag limit");
    assert_eq!(b.proposed(after(30_001)), Some(vec![1, 2]));
    assert_eq!((b.high_watermark(), b.proposed(after(99_000))), (0, None), "the controller has not agreed yet");
    b.changed(2, &[1, 2], after(30_002));
    assert_eq!((b.high_watermark(), b.acked()), (1, vec![(1, Ok(0))]));
}

#[test]
fn idle_follower_at_log_end_stays_in_isr() {
    let mut b = leader(&[1, 2, 3], 1);
    b.write_one(1);
    for node in [2, 3] {
        b.fetched(node, 1, after(1));
    }
    assert_eq!(b.proposed(after(1_000_000)), None);
}

/// Under load, a follower is never at the leader's log end offset when it fetches. It counts as caught up if it has
/// reached the log end offset that the leader had at the follower's previous fetch.
#[test]
fn a_follower_that_keeps_up_with_a_busy_leader_is_in_sync() {
    let mut b = leader(&[1, 2], 1);
    for at in 1..50 {
        b.write_one(u64::try_from(at).unwrap());
        b.fetched(2, at - 1, after(u64::try_from(at).unwrap() * 10_000));
        assert_eq!(b.proposed(after(u64::try_from(at).unwrap() * 10_000)), None);
    }
}

#[test]
fn follower_rejoins_isr_at_the_high_watermark() {
    let mut b = leader(&[1, 2], 1);
    b.write_one(1);
    b.write_one(2);
    b.fetched(2, 2, after(1));
    assert_eq!(b.high_watermark(), 2);
    b.fetched(3, 1, after(2));
    assert_eq!(b.proposed(after(2)), None, "follower 3 lacks a committed record");
    b.fetched_by(3, 2, false, after(3));
    assert_eq!(b.proposed(after(3)), None, "follower 3 is fenced");
    b.fetched(3, 2, after(4));
    assert_eq!(b.proposed(after(4)), Some(vec![1, 2, 3]));
    b.write_one(3);
    b.fetched(2, 3, after(5));
    assert_eq!(b.high_watermark(), 2, "the controller may already have added follower 3");
    b.apply_outcome(1, &IsrOutcome::Rejected, after(6));
    assert_eq!(b.proposed(after(6)), Some(vec![1, 2, 3]), "the leader proposes again");
    b.changed(2, &[1, 2, 3], after(7));
    b.fetched(3, 3, after(8));
    assert_eq!(b.high_watermark(), 3);
}

#[test]
fn nothing_is_acknowledged_or_committed_under_min_isr() {
    let mut b = leader(&[1], 2);
    b.append(1, 1);
    assert_eq!(b.acked(), [(1, Err(ErrorCode::NotEnoughReplicas))]);
    assert!(b.effects.is_empty(), "nothing is appended");
    let mut b = leader(&[1, 2], 2);
    b.write_one(1);
    b.changed(2, &[1], after(1));
    assert_eq!((b.high_watermark(), b.acked()), (0, vec![]), "the append waits for the ISR to grow, or times out");
    b.changed(3, &[1, 3], after(2));
    b.fetched(3, 1, after(3));
    assert_eq!((b.high_watermark(), b.acked()), (1, vec![(1, Ok(0))]));
}

/// A snapshot shows a deposed leader that its successor has restarted, before it shows the election.
#[test]
fn low_watermark_includes_an_ineligible_follower_until_it_has_left_the_isr() {
    for (isr, expected) in [(&[1, 2][..], Some(Offset::ZERO)), (&[1], None)] {
        let mut h = leader(isr, 1);
        h.fetched_by(2, 0, false, after(0));
        assert_eq!(h.replica.followers_log_start(), expected);
    }
}

#[test]
fn former_leader_acknowledges_nothing() {
    let mut b = leader(&[1, 2, 3], 1);
    b.write_one(1);
    b.change(&state(2, LEADER_EPOCH + 1, 2, &[2, 3]));
    assert_eq!(b.acked(), [(1, Err(ErrorCode::NotLeaderOrFollower))]);
    b.fetched(2, 1, after(1));
    b.fetched(3, 1, after(1));
    assert_eq!(b.high_watermark(), 0);
}

#[test]
fn new_leader_commits_nothing_until_the_whole_isr_has_fetched() {
    let log_end_offset = Offset::new(5);
    let state_on_disk = LogState { log_end_offset, high_watermark: Offset::new(3), ..empty_log() };
    let mut b = Harness::of(&state(2, 1, 1, &[1, 2, 3]), 1, None, state_on_disk);
    b.change(&state(1, 2, 2, &[1, 2, 3]));
    assert_eq!((b.high_watermark(), b.replica.is_high_watermark_current()), (3, false));
    b.fetched(2, 5, after(1));
    assert_eq!(b.high_watermark(), 3);
    let advance = b.fetched(3, 5, after(1));
    assert_eq!((b.high_watermark(), b.replica.is_high_watermark_current()), (5, true));
    assert!(advance.visible_bytes > 0 && advance.stable_bytes > 0, "consumers and coordinators must be woken");
}

#[test]
fn sole_isr_member_commits_its_whole_log() {
    let state_on_disk = LogState { log_end_offset: Offset::new(5), ..empty_log() };
    let mut b = Harness::of(&state(2, 1, 1, &[1, 2]), 1, None, state_on_disk);
    b.change(&state(1, 2, 2, &[1]));
    assert_eq!(b.high_watermark(), 5);
}

#[test]
fn stale_alter_partition_response_is_ignored() {
    let mut b = leader(&[1, 2, 3], 1);
    b.fetched(2, 0, after(1));
    assert_eq!(b.proposed(after(40_000)), Some(vec![1, 2]));
    b.change(&state(1, LEADER_EPOCH, 5, &[1, 3]));
    b.changed(4, &[1, 2], after(40_001));
    assert_eq!(b.replica.isr(), nodes(&[1, 3]));
    assert_eq!(b.replica.leader(), Some(ME));
}

#[test]
fn under_replicated_partitions_are_counted() {
    let count = |isr: &[i32], min_insync_replicas| {
        let replica = leader(isr, min_insync_replicas).replica;
        let found = ReplicationReport::of(&[replica.report(false)]);
        assert_eq!((found.partitions, found.led, found.offline), (1, 1, 0));
        (found.under_replicated, found.at_min_isr, found.under_min_isr)
    };
    assert_eq!(count(&[1, 2, 3], 2), (0, 0, 0));
    assert_eq!(count(&[1, 2], 2), (1, 1, 0));
    assert_eq!(count(&[1], 2), (1, 0, 1));
}

/// The leader receives the same partition state twice: in the AlterPartition response, then in a metadata update. It
/// may make its next proposal between the two.
#[test]
fn duplicate_partition_state_does_not_clear_the_next_proposal() {
    let mut b = leader(&[1], 1);
    b.write_one(1);
    b.fetched(2, 1, after(1));
    assert_eq!(b.proposed(after(1)), Some(vec![1, 2]));
    b.changed(2, &[1, 2], after(2));
    b.fetched(3, 1, after(3));
    assert_eq!(b.proposed(after(3)), Some(vec![1, 2, 3]));
    b.change(&state(1, LEADER_EPOCH, 2, &[1, 2]));
    b.write_one(2);
    b.fetched(2, 2, after(50_000));
    assert_eq!(b.high_watermark(), 1, "replica 3 may be in sync already");
}

/// The metadata arrives before the AlterPartition response.
#[test]
fn late_response_does_not_clear_the_next_proposal() {
    let leader_epoch = LeaderEpoch::new(LEADER_EPOCH);
    let partition_epoch = PartitionEpoch::new(2);
    let made = IsrOutcome::Changed { leader_epoch, partition_epoch, isr: nodes(&[1, 2]) };
    for outcome in [made, IsrOutcome::Rejected] {
        let mut b = leader(&[1], 1);
        b.write_one(1);
        b.fetched(2, 1, after(1));
        assert_eq!(b.proposed(after(1)), Some(vec![1, 2]));
        b.change(&state(1, LEADER_EPOCH, 2, &[1, 2]));
        b.fetched(3, 1, after(3));
        assert_eq!(b.proposed(after(3)), Some(vec![1, 2, 3]));
        b.apply_outcome(1, &outcome, after(4));
        b.write_one(2);
        b.fetched(2, 2, after(50_000));
        assert_eq!(b.high_watermark(), 1, "replica 3 may be in sync already");
    }
}

/// The leader dies while a follower is truncating, and that follower is elected.
#[test]
fn new_leader_serves_nothing_until_truncation_completes() {
    let state_on_disk = LogState { log_end_offset: Offset::new(5), ..empty_log() };
    let mut b = Harness::of(&state(2, 1, 1, &[1, 2, 3]), 1, None, state_on_disk);
    b.replica.truncate(Offset::new(4), &mut b.effects);
    b.change(&state(1, 2, 2, &[1]));
    assert_eq!((b.high_watermark(), b.replica.check_leader(None)), (0, Err(ErrorCode::NotLeaderOrFollower)));
    b.truncated_to(0, 4);
    assert_eq!((b.high_watermark(), b.replica.check_leader(None)), (4, Ok(())));
}

#[test]
fn committing_recovered_records_wakes_readers() {
    let state_on_disk = LogState { log_end_offset: Offset::new(5), ..empty_log() };
    let mut b = Harness::of(&state(1, 1, 1, &[1, 2]), 1, None, state_on_disk);
    let advance = b.fetched(2, 5, after(1));
    assert!(advance.visible_bytes > 0 && advance.stable_bytes > 0, "{advance:?}");
}

#[test]
fn sole_isr_member_commits_nothing_under_min_isr() {
    let state_on_disk = LogState { log_end_offset: Offset::new(5), ..empty_log() };
    let b = Harness::of(&state(1, 1, 1, &[1]), 2, None, state_on_disk);
    assert_eq!(b.high_watermark(), 0);
}

/// The Java producer sends later batches to the new leader while an earlier batch still waits on the unresponsive old
/// leader. When the producer retries the earlier batch, that batch may no longer be among the last five batches that
/// the leader remembers.
#[test]
fn late_retry_after_leader_change_is_a_duplicate() {
    let batch = |sequence| {
        let base_sequence = Some(Sequence::new(sequence));
        summary(1, Some(ProducerBatch { id: ProducerId::new(7), epoch: ProducerEpoch::new(0), base_sequence }))
    };
    for (later, has_changed) in [(5, true), (7, true), (500, true), (7, false)] {
        let mut b = leader(&[1, 2], 1);
        for sequence in 0..=later {
            if sequence == 1 && has_changed {
                b.change(&state(1, LEADER_EPOCH + 1, 2, &[1, 2]));
            }
            b.append_batch(batch(sequence), sequence.unsigned_abs().into());
            let (base, end) = b.write().unwrap();
            b.appended(base, end);
        }
        b.append_batch(batch(0), 1000);
        assert_eq!(b.write(), None, "the retry is not appended");
        if !has_changed {
            assert_eq!(b.acked(), [(1000, Err(ErrorCode::OutOfOrderSequenceNumber))]);
            continue;
        }
        assert_eq!(
            b.acked(),
            [],
            "clients treat DUPLICATE_SEQUENCE_NUMBER as success, so the response must wait for the commit"
        );
        b.fetched(2, i64::from(later) + 1, after(1));
        assert!(b.acked().contains(&(1000, Err(ErrorCode::DuplicateSequenceNumber))));
    }
}

/// The controller may have accepted the proposal, and then elected that follower.
#[test]
fn low_watermark_includes_an_ineligible_follower_that_is_proposed_for_the_isr() {
    let mut h = leader(&[1], 1);
    h.write_one(1);
    h.fetched(2, 1, after(0));
    assert_eq!(h.proposed(after(0)), Some(vec![1, 2]));
    h.fetched_by(2, 1, false, after(0));
    h.deleted_up_to(1);
    for among in [Followers::Live, Followers::InSync] {
        assert_eq!(h.replica.low_watermark(among, None, false), Offset::ZERO);
    }
}

#[test]
fn lagging_follower_outside_the_isr_holds_back_only_delete_records() {
    let mut h = leader(&[1], 1);
    h.write_one(1);
    h.fetched(2, 0, after(0));
    h.deleted_up_to(1);
    assert_eq!(
        [Followers::Live, Followers::InSync].map(|among| h.replica.low_watermark(among, None, false).get()),
        [0, 1]
    );
}

#[test]
fn leader_that_an_eligible_leader_replica_may_have_replaced_confirms_no_deletion() {
    for (min_insync_replicas, may_be_fenced, expected) in [(2, true, 0), (2, false, 1), (1, true, 1)] {
        let mut h = leader(&[1], 1);
        h.write_one(1);
        h.deleted_up_to(1);
        h.replica.config.min_insync_replicas = min_insync_replicas.into();
        assert_eq!(h.replica.low_watermark(Followers::Live, None, may_be_fenced).get(), expected);
    }
}

#[test]
fn eligible_leader_replica_holds_back_every_kind_of_deletion() {
    for (eligible, expected) in [(&[2][..], 0), (&[], 1)] {
        let mut h = leader(&[1], 1);
        h.write_one(1);
        h.deleted_up_to(1);
        h.replica.config.min_insync_replicas = 2.into();
        let partition = Partition {
            has_chosen_factor: false,
            is_added: false,
            replicas: nodes(&[1, 2]),
            directories: Vec::new(),
            isr: vec![ME],
            removing: Vec::new(),
            adding: Vec::new(),
            leader: Some(ME),
            leader_recovery_state: 0,
            leader_epoch: LeaderEpoch::new(LEADER_EPOCH),
            partition_epoch: PartitionEpoch::new(0),
            eligible_leader_replicas: nodes(eligible),
            last_known_elr: Vec::new(),
            losses: Default::default(),
        };
        for among in [Followers::Live, Followers::InSync] {
            assert_eq!(h.replica.low_watermark(among, Some(&partition), false).get(), expected);
        }
    }
}

/// Returns the state of a partition that grows from one replica to three.
fn growing(isr: &[i32]) -> HostedPartition {
    HostedPartition { adding: nodes(&[2, 3]), ..state(1, LEADER_EPOCH, 1, isr) }
}

/// The first change may have completed the move. The controller would then put the replicas that leave the ISR into the
/// ELR, while this leader would still commit alone.
#[test]
fn a_leader_whose_min_isr_may_have_risen_waits_for_the_metadata() {
    let mut b = Harness::of(&growing(&[1, 2]), 2, None, empty_log());
    b.fetched(3, 0, after(1));
    assert_eq!(b.proposed(after(1)), Some(vec![1, 2, 3]));
    b.changed(2, &[1, 2, 3], after(2));

    b.write_one(1);
    assert_eq!(b.proposed(after(60_000)), None);
    assert_eq!(b.high_watermark(), 0);
}

/// Apache Kafka's controller has an ELR in this state.
#[test]
fn a_leader_commits_nothing_during_a_move_while_there_is_an_elr() {
    for (has_eligible_replicas, high_watermark) in [(false, 1), (true, 0)] {
        let mut b = Harness::of(&state(1, LEADER_EPOCH, 0, &[1, 2]), 2, None, empty_log());
        b.write_one(1);

        b.change(&HostedPartition { has_eligible_replicas, ..growing(&[1]) });
        assert_eq!(b.high_watermark(), high_watermark);
    }
}

fn leader_that_flushes(flush_scope: FlushScope) -> Harness {
    let mut b = leader(&[1, 2, 3], 2);
    Arc::make_mut(&mut b.replica.config.log).flush_scope = flush_scope;
    b
}

impl Harness {
    /// Appends a batch, and lets the leader write and flush it if it is accepted.
    fn write_with(&mut self, acks: Acks, request: u64) {
        let batch = CheckedBatch { bytes: Default::default(), summary: summary(1, None) };
        let waiter = Waiter::Produce(ProduceSlot { request: RequestId(request), slot: 0 });
        self.replica.append(batch, acks, waiter, after(0), &mut self.done, &mut self.effects);

        if let Some((base, end)) = self.write() {
            self.appended(base, end);
            if self.replica.config.log.has_durable_acks() {
                self.flushed(end);
            }
        }
    }
}

#[test]
fn every_write_waits_for_the_followers() {
    for acks in [Acks::None, Acks::Leader] {
        let mut b = leader_that_flushes(FlushScope::Everything);
        b.write_with(acks, 1);
        b.fetched(2, 1, after(1));
        assert_eq!(b.acked(), []);

        b.fetched(3, 1, after(1));
        assert_eq!(b.acked(), [(1, Ok(0))]);
    }
}

#[test]
fn with_flushes_off_acks_1_waits_only_for_the_leader() {
    let mut b = leader_that_flushes(FlushScope::Essential);
    b.write_with(Acks::Leader, 1);
    assert_eq!(b.acked(), [(1, Ok(0))]);
}

#[test]
fn a_leader_that_cannot_commit_rejects_acks_1_but_keeps_what_acks_0_would_not_send_again() {
    let shrink: fn(&mut Harness) = |b| _ = b.changed(2, &[1], after(1));
    let isolate: fn(&mut Harness) = |b| b.replica.set_isolated(true, &mut b.done);

    for (fault, error) in [(shrink, ErrorCode::NotEnoughReplicas), (isolate, ErrorCode::NotLeaderOrFollower)] {
        let mut b = leader_that_flushes(FlushScope::Everything);
        b.write_with(Acks::None, 1);
        fault(&mut b);
        b.write_with(Acks::None, 2);
        b.write_with(Acks::Leader, 3);
        assert_eq!(b.acked(), [(1, Ok(0)), (2, Ok(1)), (3, Err(error))]);
    }
}

#[test]
fn a_leader_reports_a_pending_loss_once_with_the_offset_at_which_its_epoch_began() {
    let mut partition = state(1, LEADER_EPOCH, 1, &[1]);
    partition.losses.expect(LeaderEpoch::new(LEADER_EPOCH), LossCause::UncleanElection);
    let mut b = Harness::of(&partition, 1, None, LogState { log_end_offset: Offset::new(7), ..empty_log() });
    b.write_one(1);

    let loss = b.replica.propose_isr(BrokerEpoch::new(1), after(0)).unwrap().loss.unwrap();
    assert_eq!((loss.offset, loss.cause), (Offset::new(7), LossCause::UncleanElection));

    // Apache Kafka's controller accepts the proposal without any change.
    let partition_epoch = PartitionEpoch::new(1);
    let unchanged = IsrOutcome::Changed { leader_epoch: loss.leader_epoch, partition_epoch, isr: nodes(&[1]) };
    b.apply_outcome(1, &unchanged, after(1));
    assert_eq!(b.proposed(after(2)), None);
}

#[test]
fn tombstones_are_retained_for_a_follower_until_it_has_been_silent_for_their_retention() {
    let log = LogState { log_end_offset: Offset::new(10), ..empty_log() };
    let mut h = Harness::of(&state(1, LEADER_EPOCH, 1, &[1]), 1, None, log);
    h.log.set_omissions(Omissions::any_below(Offset::new(5)));
    let retained_from = |h: &Harness, ms| h.replica.retained_from(after(ms).mono).map(Offset::get);
    assert_eq!(retained_from(&h, 0), None);

    h.fetched(2, 7, after(0));
    assert_eq!(retained_from(&h, 0), Some(7));

    // This follower is copying the log, so the omissions must not change at all.
    h.fetched(3, 4, after(0));
    let retention_ms = h.replica.config.log.delete_retention_ms.unsigned_abs();
    assert_eq!([retained_from(&h, retention_ms), retained_from(&h, retention_ms + 1)], [Some(0), None]);
}
