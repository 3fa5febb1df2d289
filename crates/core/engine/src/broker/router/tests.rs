//! A leader's handling of AlterPartition and AssignReplicasToDirs errors.

use alloc::sync::Arc;
use alloc::vec;
use alloc::vec::Vec;

use ottla_protocol::ErrorCode;
use ottla_protocol::ids::{BrokerEpoch, LogId, NodeId, Offset, PartitionId, Timestamp, Uuid};
use ottla_protocol::messages::alter_partition_response::{AlterPartitionResponse, PartitionData, TopicData};
use ottla_protocol::messages::{AssignReplicasToDirsResponse, RequestBody};
use ottla_storage_api::log::{DiskReport, LogState};

use super::Broker;
use crate::config::{NodeConfig, Properties};
use crate::context::{Context, Requests, Tickets, Timers};
use crate::controller::tests::cluster::Cluster;
use crate::interface::controller::{ControllerRequest, ControllerResponse};
use crate::interface::event::{Cause, Event, Events};
use crate::metadata::tests::driver::Disk;
use crate::metadata::{HostedPartition, Image};
use crate::primitives::time::{Mono, Now};
use crate::replica::FollowerPosition;

/// A broker without a controller. It leads one partition, and has proposed to add broker 2 to the ISR. It has also
/// reported that its log is in a different directory than the metadata says.
struct Leader {
    broker: Broker,
    config: Arc<NodeConfig>,
    image: Arc<Image>,
    timers: Timers,
    log: LogId,
}

impl Leader {
    fn new() -> Self {
        let mut cluster = Cluster::with(&[2], &[]);
        let topic_id = cluster.create("orders", &[&[1, 2]]);
        cluster.heartbeat(2, |request| request.want_fence = true);
        let image = Arc::new(cluster.node.image().clone());
        let config = Arc::new(NodeConfig::from_properties(Properties::from([("node.id".into(), "1".into())])).unwrap());
        let mut broker = Broker::new(config.clone(), Uuid::from_u128(1), 1);
        broker.shared.epoch = Some(BrokerEpoch::new(1));
        let log = LogId { topic_id, partition: PartitionId::new(0) };
        let mut leader = Self { broker, config, image, timers: Timers::default(), log };
        leader.at(0, |broker, cx| {
            broker.open(&HostedPartition::all(cx.image, NodeId::new(1))[..1], cx);
            let state = LogState { log_dir: Uuid::from_u128(777), ..Disk::default().state() };
            broker.on_disk_report(DiskReport::Opened(log, Ok(state.into())), cx);
            let position = FollowerPosition {
                node: NodeId::new(2),
                broker_epoch: None,
                log_end_offset: Offset::ZERO,
                log_start_offset: Offset::ZERO,
                is_eligible: true,
            };
            broker.with_replica(log, cx, |replica, done, cx| {
                (replica.on_follower_fetch(position, Cause::Node, cx.now, done, cx.effects, &mut cx.events), None)
            });
            broker.isr.maybe_propose(log, &mut broker.shared, cx);
        });
        leader
    }

    fn at(&mut self, ms: u64, action: impl FnOnce(&mut Broker, &mut Context<'_>)) {
        let now = Now { mono: Mono::from_micros(ms * 1000), wall: Timestamp::new(0) };
        let mut last_event = 0;
        let mut events = Vec::<Event>::new();
        let mut cx = Context {
            now,
            own_now: now,
            config: &self.config,
            image: &self.image,
            cluster_clock: crate::primitives::cluster_clock::ClusterClock::Own,
            may_be_fenced: false,
            is_truncating_metadata: false,
            effects: &mut Vec::new(),
            events: Events::new(now, &mut last_event, &mut events),
            tickets: &mut Tickets::default(),
            timers: &mut self.timers,
            requests: &mut Requests::default(),
            grants: &mut Default::default(),
            budgets: &mut Default::default(),
        };
        action(&mut self.broker, &mut cx);
    }

    fn take_proposal(&mut self) -> Option<ControllerRequest> {
        let mut requests = self.broker.take_controller_requests().into_iter();
        requests.find(|request| matches!(request.body, RequestBody::AlterPartition(_)))
    }

    /// Fails the proposal. Returns whether the leader resends the same proposal, without making a different one first.
    fn retries_after(mut self, request_error: ErrorCode, partition_error: ErrorCode) -> bool {
        let proposal = self.take_proposal().unwrap();
        let partitions = vec![PartitionData { error_code: partition_error.code(), ..Default::default() }];
        let topics = vec![TopicData { topic_id: self.log.topic_id, partitions, ..Default::default() }];
        let body = AlterPartitionResponse { error_code: request_error.code(), topics, ..Default::default() }.into();
        self.at(1, |broker, cx| broker.on_controller_response(ControllerResponse { to: proposal.from, body }, cx));
        assert!(self.take_proposal().is_none(), "a retry waits for the backoff");
        self.at(1000, Broker::tick);
        let retry = self.take_proposal();
        let replica = self.broker.shared.replicas.get_mut(self.log).unwrap();
        let now = Now { mono: Mono::from_micros(1_000_000), wall: Timestamp::new(0) };
        let is_in_force = replica.propose_isr(BrokerEpoch::new(1), now).is_none();
        is_in_force && retry.is_some_and(|retry| retry.body == proposal.body)
    }
}

#[test]
fn proposal_with_unknown_outcome_is_kept_and_retried() {
    use ErrorCode::{KafkaStorageError, NotController, RequestTimedOut, StaleBrokerEpoch, UnknownServerError};
    for code in [RequestTimedOut, UnknownServerError, NotController, KafkaStorageError, StaleBrokerEpoch] {
        assert!(Leader::new().retries_after(code, ErrorCode::None), "{code} for the request");
        assert!(Leader::new().retries_after(ErrorCode::None, code), "{code} for the partition");
    }
}

#[test]
fn a_proposal_with_a_known_outcome_is_not_retried() {
    for code in [ErrorCode::IneligibleReplica, ErrorCode::OperationNotAttempted, ErrorCode::InvalidUpdateVersion] {
        assert!(!Leader::new().retries_after(ErrorCode::None, code), "{code}");
    }
}

#[test]
fn rejected_directory_assignment_is_retried_after_a_backoff() {
    let mut leader = Leader::new();
    let take_assignment = |leader: &mut Leader| {
        let mut requests = leader.broker.take_controller_requests().into_iter();
        requests.find(|request| matches!(request.body, RequestBody::AssignReplicasToDirs(_)))
    };
    let sent = take_assignment(&mut leader).unwrap();
    let error_code = ErrorCode::KafkaStorageError.code();
    let body = AssignReplicasToDirsResponse { error_code, ..Default::default() }.into();
    leader.at(1, |broker, cx| broker.on_controller_response(ControllerResponse { to: sent.from, body }, cx));
    assert!(take_assignment(&mut leader).is_none());
    leader.at(2000, Broker::tick);
    assert_eq!(take_assignment(&mut leader).unwrap().body, sent.body);
}
