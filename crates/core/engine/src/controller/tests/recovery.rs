//! Unclean recovery: which log the controller elects, and how long it waits for missing replicas.

use alloc::boxed::Box;
use alloc::vec;
use alloc::vec::Vec;

use ottla_collections::OrdMap;
use ottla_extension::loss::LossCause;
use ottla_protocol::ErrorCode;
use ottla_protocol::ids::NodeId;
use ottla_protocol::messages::assign_replicas_to_dirs_request::{
    AssignReplicasToDirsRequest, DirectoryData, PartitionData, TopicData,
};
use ottla_protocol::messages::offset_for_leader_epoch_response::{EpochEndOffset, OffsetForLeaderTopicResult};
use ottla_protocol::messages::update_features_request::FeatureUpdateKey;
use ottla_protocol::messages::{
    BrokerRegistrationRequest, ElectLeadersRequest, OffsetForLeaderEpochResponse, RequestBody, UpdateFeaturesRequest,
};

use super::cluster::{Cluster, listener, log_dir};
use crate::config::topic::FLUSH_BEFORE_ACK;
use crate::interface::input::Input;
use crate::interface::peer::Link;
use crate::metadata::tests::driver::alter_config_request;
use crate::metadata::{ELR_VERSION, LOST_DIRECTORY, MetadataEventKind};

const ORDERS: [[i32; 3]; 6] = [[2, 3, 4], [2, 4, 3], [3, 2, 4], [3, 4, 2], [4, 2, 3], [4, 3, 2]];
const TIMEOUT_MS: u64 = 30_000;

/// The end offset of a broker's log, or the error that the broker returns when the controller queries the log.
type Log = Result<i64, ErrorCode>;

/// A partition on brokers 2, 3 and 4, after all of them crashed together with the controller. Only the controller has
/// restarted.
struct Outage {
    cluster: Cluster,
    running: OrdMap<i32, Log>,
    last_incarnation: u128,
}

impl Outage {
    fn new(min_insync_replicas: &str) -> Self {
        let mut outage = Self::before_crash(min_insync_replicas, true);
        outage.crash();
        outage
    }

    fn before_crash(min_insync_replicas: &str, has_elr: bool) -> Self {
        let mut cluster = Cluster::with(&[], &[("min.insync.replicas", min_insync_replicas)]);
        if !has_elr {
            let update = FeatureUpdateKey { feature: ELR_VERSION.into(), upgrade_type: 2, ..Default::default() };
            cluster.request(UpdateFeaturesRequest { feature_updates: vec![update], ..Default::default() });
            assert_eq!(cluster.node.image().feature_level(ELR_VERSION), 0);
        }
        cluster.has_listeners = true;
        ORDERS[0].into_iter().for_each(|broker| cluster.start(broker));
        cluster.create("orders", &[&[2, 3, 4]]);
        Self { cluster, running: OrdMap::new(), last_incarnation: 1000 }
    }

    fn crash(&mut self) {
        self.cluster.node.crash(false);
        self.cluster.node.advance_with_ticks(3000);
    }

    /// Shuts the brokers down one after another. Broker 2, the leader, is the last.
    fn shut_down(&mut self) {
        for id in [4, 3, 2] {
            assert!(self.cluster.heartbeat(id, |request| request.want_fence = true).is_fenced);
            assert!(self.cluster.heartbeat(id, |request| request.want_shut_down = true).should_shut_down);
        }
    }

    /// Starts a broker on a disk that was shut down cleanly, either in the broker's last epoch or in an earlier one.
    fn restart_cleanly(&mut self, id: i32, is_outdated: bool, log: Log) {
        self.last_incarnation += 1;
        let request = BrokerRegistrationRequest {
            previous_broker_epoch: self.cluster.brokers[&id].epoch - i64::from(is_outdated),
            listeners: vec![listener(id)],
            ..Cluster::registration(id, self.last_incarnation)
        };
        assert_eq!(self.cluster.register(request).error_code, 0);
        self.running.insert(id, log);
        self.advance(500);
    }

    /// Returns one outage for each of four combinations: `min.insync.replicas` is 1 or 2, and the brokers return either
    /// before or after their sessions expire.
    fn variants() -> impl Iterator<Item = Self> {
        [("1", 0), ("1", 10_000), ("2", 0), ("2", 10_000)].into_iter().map(|(min_insync_replicas, delay_ms)| {
            let mut outage = Self::new(min_insync_replicas);
            outage.advance(delay_ms);
            outage
        })
    }

    fn register(&mut self, id: i32, log: Log) {
        self.last_incarnation += 1;
        let listeners = vec![listener(id)];
        let log_dirs = vec![log_dir(if log == Err(ErrorCode::LogDirNotFound) { id + 100 } else { id })];
        let request =
            BrokerRegistrationRequest { listeners, log_dirs, ..Cluster::registration(id, self.last_incarnation) };
        while self.cluster.register(request.clone()).error_code != 0 {
            self.advance(500);
        }
    }

    fn restart(&mut self, id: i32, log: Log) {
        self.running.remove(&id);
        self.register(id, log);
        self.running.insert(id, log);
        self.advance(500);
    }

    /// Advances time while the running brokers send heartbeats and respond to the controller.
    fn advance(&mut self, ms: u64) {
        for _ in 0..ms / 100 {
            for id in self.running.keys() {
                self.cluster.send_heartbeat(*id);
            }
            self.cluster.node.advance_with_ticks(100);
            self.cluster.respond_to_log_requests(|broker, _| self.running.get(&broker).copied());
        }
    }

    fn leader(&self) -> Option<i32> {
        self.cluster.partition("orders", 0).leader.map(NodeId::get)
    }

    fn warnings(&self) -> usize {
        let events = self.cluster.node.events.iter();
        events.filter(|event| matches!(event.kind, MetadataEventKind::RecoveryWaiting { .. })).count()
    }
}

impl Cluster {
    /// Responds to the controller's queries about partition 0. The `log` callback takes a broker and a topic, and
    /// returns that replica's [`Log`], or `None` if the broker is down. All records are of leader epoch 0.
    pub(super) fn respond_to_log_requests(&mut self, log: impl Fn(i32, &str) -> Option<Log>) {
        self.respond_to_epoch_queries(|broker, topic, _| {
            Some(match log(broker, topic)? {
                Ok(end_offset) => {
                    EpochEndOffset { leader_epoch: -i32::from(end_offset == 0), end_offset, ..Default::default() }
                }
                Err(code) => EpochEndOffset { error_code: code.code(), ..Default::default() },
            })
        });
    }

    /// Like [`Self::respond_to_log_requests`], but the callback also takes the queried epoch, and builds the entry.
    fn respond_to_epoch_queries(&mut self, entry: impl Fn(i32, &str, i32) -> Option<EpochEndOffset>) {
        let calls: Vec<_> = self.node.calls.extract_if(.., |call| call.id.link == Link::Recovery).collect();
        for call in calls {
            let RequestBody::OffsetForLeaderEpoch(request) = call.body else { panic!("{call:?}") };
            let topics = request.topics.into_iter().map(|topic| {
                let entry = entry(call.to.port.into(), &topic.topic, topic.partitions[0].leader_epoch)?;
                Some(OffsetForLeaderTopicResult { topic: topic.topic, partitions: vec![entry], ..Default::default() })
            });
            let response = |topics| Box::new(OffsetForLeaderEpochResponse { topics, ..Default::default() }.into());
            let input = topics.collect::<Option<_>>().map(|topics| Input::peer_response(call.id, response(topics)));
            self.node.step(input.unwrap_or(Input::PeerResponse(call.id, None)));
        }
    }
}

#[test]
fn an_intact_log_is_elected_in_every_restart_order() {
    for (order, damaged) in ORDERS.into_iter().flat_map(|order| [2, 3, 4].map(|damaged| (order, damaged))) {
        for damage in [Ok(0), Ok(99), Err(ErrorCode::LogDirNotFound)] {
            for mut outage in Outage::variants() {
                for id in order {
                    outage.restart(id, if id == damaged { damage } else { Ok(100) });
                }
                let is_intact = outage.leader().is_some_and(|leader| leader != damaged);
                assert!(is_intact, "{order:?}, broker {damaged} has {damage:?}");
                assert_eq!(outage.cluster.partition("orders", 0).losses.pending(), None, "{order:?}");
            }
        }
    }
}

#[test]
fn a_recovery_may_have_lost_records_if_they_were_not_flushed() {
    let mut outage = Outage::before_crash("2", true);
    outage.cluster.request(alter_config_request(2, "orders", FLUSH_BEFORE_ACK, Some("false")));
    outage.crash();
    ORDERS[0].into_iter().for_each(|id| outage.restart(id, Ok(100)));

    let pending = outage.cluster.partition("orders", 0).losses.pending();
    assert_eq!(pending.map(|pending| pending.cause), Some(LossCause::Unflushed));
}

#[test]
fn two_replicas_recover_after_the_timeout_when_the_third_is_gone() {
    for [first, second, _] in ORDERS {
        for damaged in [first, second] {
            for mut outage in Outage::variants() {
                for id in [first, second] {
                    outage.restart(id, Ok(if id == damaged { 0 } else { 100 }));
                }
                outage.advance(TIMEOUT_MS - 2000);
                assert_eq!(outage.leader(), None);
                assert_ne!(outage.warnings(), 0);
                outage.advance(10_000);
                assert_eq!(outage.leader(), Some(first + second - damaged), "{first}, {second} returned");
            }
        }
    }
}

#[test]
fn recovery_needs_more_than_one_of_three_replicas_and_unclean_election_picks_the_best_log() {
    let mut outage = Outage::new("2");
    outage.advance(10_000);
    outage.restart(4, Ok(50));
    outage.advance(3 * TIMEOUT_MS);
    assert_eq!((outage.leader(), outage.warnings()), (None, 1));
    outage.restart(3, Ok(40));
    outage.cluster.request(ElectLeadersRequest { election_type: 1, topic_partitions: None, ..Default::default() });
    assert_eq!(outage.leader(), Some(4), "the longest log wins, although broker 3 is listed before broker 4");
}

#[test]
fn a_replica_that_is_being_added_replaces_a_lost_log_only_in_an_unclean_election() {
    let mut outage = Outage::before_crash("1", true);
    assert_eq!(outage.cluster.reassign("orders", Some(vec![2])), 0);
    outage.crash();
    outage.advance(10_000);
    outage.restart(2, Err(ErrorCode::LogDirNotFound));
    outage.restart(3, Ok(0));
    assert_eq!(outage.cluster.reassign("orders", Some(vec![3])), 0);
    outage.advance(3 * TIMEOUT_MS);
    assert_eq!(outage.leader(), None);
    outage.cluster.request(ElectLeadersRequest { election_type: 1, topic_partitions: None, ..Default::default() });
    assert_eq!(outage.leader(), Some(3));
}

#[test]
fn out_of_sync_replicas_wait_for_the_last_in_sync_replica() {
    let mut outage = Outage::new("1");
    outage.running.insert(2, Ok(100));
    outage.advance(10_000);
    assert_eq!(outage.cluster.state("orders", 0), (Some(2), vec![2], vec![]));
    outage.running.clear();
    outage.restart(3, Ok(50));
    outage.restart(4, Ok(50));
    outage.advance(3 * TIMEOUT_MS);
    assert_eq!(outage.leader(), None);
    outage.restart(2, Ok(100));
    assert_eq!(outage.leader(), Some(2));
}

#[test]
fn recovery_waits_past_the_timeout_for_a_broker_that_is_loading_logs() {
    let mut outage = Outage::new("2");
    outage.restart(2, Ok(50));
    outage.restart(3, Ok(50));
    outage.register(4, Ok(100));
    for _ in 0..2 * TIMEOUT_MS / 1000 {
        outage.cluster.heartbeat(4, |request| request.want_fence = true);
        outage.advance(1000);
    }
    assert_eq!(outage.leader(), None);
    outage.running.insert(4, Ok(100));
    outage.advance(500);
    assert_eq!(outage.leader(), Some(4));
}

#[test]
fn log_report_is_discarded_on_broker_or_controller_restart() {
    for restarts_controller in [false, true] {
        let mut outage = Outage::new("2");
        outage.restart(2, Ok(100));
        outage.restart(3, Ok(90));
        if restarts_controller {
            outage.cluster.node.crash(false);
        }
        outage.restart(2, Ok(10));
        outage.restart(4, Ok(80));
        assert_eq!(outage.leader(), Some(3));
    }
}

#[test]
fn a_failed_query_is_retried() {
    let mut outage = Outage::new("2");
    outage.restart(2, Ok(50));
    outage.restart(3, Err(ErrorCode::UnknownLeaderEpoch));
    outage.restart(4, Ok(50));
    assert_eq!(outage.leader(), None);
    outage.running.insert(3, Ok(100));
    outage.advance(2000);
    assert_eq!(outage.leader(), Some(3));
}

#[test]
fn surviving_last_isr_member_is_elected_at_its_first_heartbeat() {
    let mut outage = Outage::new("1");
    outage.restart(2, Ok(0));
    outage.restart(3, Ok(0));
    assert_eq!(outage.cluster.state("orders", 0), (None, vec![], vec![4]));
    outage.cluster.send_heartbeat(4);
    assert_eq!(outage.cluster.state("orders", 0), (Some(4), vec![4], vec![]));
    assert_eq!(outage.cluster.partition("orders", 0).leader_recovery_state, 0);
}

#[test]
fn an_apache_kafka_broker_is_elected_if_it_was_the_last_leader() {
    for (kafka, elected) in [(3, 3), (2, 3), (4, 3)] {
        let mut outage = Outage::new("2");
        outage.advance(10_000);
        assert_eq!(outage.cluster.partition("orders", 0).last_known_elr, [NodeId::new(3)]);
        for id in [2, 3, 4] {
            outage.restart(id, if id == kafka { Err(ErrorCode::NotLeaderOrFollower) } else { Ok(100) });
        }
        assert_eq!(outage.leader(), Some(elected));
    }
}

#[test]
fn a_log_that_was_replaced_does_not_count_as_complete() {
    let mut outage = Outage::new("2");
    outage.running.extend([(2, Ok(0)), (3, Ok(100))]);
    outage.advance(10_000);
    let topic_id = outage.cluster.node.image().topics.by_name("orders").unwrap().id;
    let broker_epoch = outage.cluster.brokers[&2].epoch;
    // Broker 2 reports its corrupt log as lost, and then reports an empty replacement. Broker 3 fails before the new
    // log has caught up.
    for id in [LOST_DIRECTORY, log_dir(2)] {
        let topics = vec![TopicData { topic_id, partitions: vec![PartitionData::default()], ..Default::default() }];
        let directories = vec![DirectoryData { id, topics, ..Default::default() }];
        outage.cluster.request(AssignReplicasToDirsRequest {
            broker_id: 2,
            broker_epoch,
            directories,
            ..Default::default()
        });
        outage.running.remove(&3);
        outage.advance(10_000);
    }
    outage.restart(4, Ok(50));
    outage.advance(3 * TIMEOUT_MS);
    assert_eq!(outage.leader(), None);
    outage.restart(3, Ok(100));
    assert_eq!(outage.leader(), Some(3));
}

#[test]
fn a_last_leader_that_returns_with_an_outdated_disk_loses_to_an_intact_replica() {
    for (has_elr, min_insync_replicas) in [(false, "1"), (false, "2"), (true, "1"), (true, "2")] {
        for order in ORDERS {
            let mut outage = Outage::before_crash(min_insync_replicas, has_elr);
            outage.shut_down();
            for id in order {
                outage.restart_cleanly(id, id == 2, Ok(if id == 2 { 10 } else { 100 }));
                assert_ne!(outage.leader(), Some(2), "{order:?}, ELR {has_elr}");
                if id == 2 {
                    // The outdated log must not take precedence if it diverges from the others.
                    assert!(!outage.cluster.partition("orders", 0).last_known_elr.contains(&NodeId::new(2)));
                }
            }
            assert!(outage.leader().is_some(), "{order:?}, ELR {has_elr}");
        }
    }
}

#[test]
fn diverged_logs_wait_for_an_operator_who_may_first_stop_a_restored_broker() {
    for (restored, elected) in [(None, 4), (Some(4), 3)] {
        let mut outage = Outage::before_crash("1", true);
        // Brokers 2, 3 and 4 lead epochs 0, 1 and 2. Only broker 3 has records of epoch 1, from offset 5.
        for id in ORDERS[0] {
            assert!(outage.cluster.heartbeat(id, |request| request.want_fence = true).is_fenced);
        }
        ORDERS[0].into_iter().for_each(|id| outage.register(id, Ok(10)));
        let cluster = &mut outage.cluster;
        for _ in 0..2 * TIMEOUT_MS / 500 {
            ORDERS[0].into_iter().for_each(|id| drop(cluster.send_heartbeat(id)));
            cluster.node.advance_with_ticks(500);
            cluster.respond_to_epoch_queries(|broker, _, epoch| {
                let (leader_epoch, end_offset) = if broker != 3 {
                    (0, 10)
                } else if epoch == 0 {
                    (0, 5)
                } else {
                    (1, 8)
                };
                Some(EpochEndOffset { leader_epoch, end_offset, ..Default::default() })
            });
        }
        let disputes =
            cluster.node.events.iter().filter(|it| matches!(it.kind, MetadataEventKind::RecoveryDisputed { .. }));
        assert_eq!((disputes.count(), outage.warnings(), outage.leader()), (1, 0, None));
        if let Some(id) = restored {
            outage.cluster.heartbeat(id, |request| request.want_fence = true);
            outage.cluster.node.advance_with_ticks(100);
        }
        outage.cluster.request(ElectLeadersRequest { election_type: 1, topic_partitions: None, ..Default::default() });
        assert_eq!(outage.leader(), Some(elected));
    }
}

#[test]
fn a_last_leader_in_the_elr_leaves_the_last_known_elr_once_there_is_a_new_leader() {
    let mut outage = Outage::before_crash("2", true);
    outage.shut_down();
    assert_eq!(outage.cluster.partition("orders", 0).last_known_elr, [NodeId::new(2)]);
    outage.restart_cleanly(3, false, Ok(100));
    assert_eq!(outage.cluster.state("orders", 0), (Some(3), vec![3], vec![2]));
    assert_eq!(outage.cluster.partition("orders", 0).last_known_elr, []);
}

#[test]
fn without_elr_a_last_leader_that_shut_down_cleanly_is_elected_alone() {
    let mut outage = Outage::before_crash("2", false);
    outage.shut_down();
    assert_eq!(outage.cluster.state("orders", 0), (None, vec![2], vec![]));
    outage.restart_cleanly(2, false, Ok(100));
    assert_eq!((outage.leader(), outage.cluster.partition("orders", 0).leader_recovery_state), (Some(2), 0));
}

#[test]
fn without_elr_an_intact_log_is_elected_in_every_restart_order() {
    for (order, damaged) in ORDERS.into_iter().flat_map(|order| [2, 3, 4].map(|damaged| (order, damaged))) {
        for damage in [Ok(99), Err(ErrorCode::LogDirNotFound)] {
            for (min_insync_replicas, delay_ms) in [("1", 0), ("1", 10_000), ("2", 0), ("2", 10_000)] {
                let mut outage = Outage::before_crash(min_insync_replicas, false);
                outage.crash();
                outage.advance(delay_ms);
                for id in order {
                    outage.restart(id, if id == damaged { damage } else { Ok(100) });
                }
                let is_intact = outage.leader().is_some_and(|leader| leader != damaged);
                assert!(is_intact, "{order:?}, broker {damaged} has {damage:?}");
            }
        }
    }
}

#[test]
fn without_elr_recovery_does_not_time_out_on_the_last_leader() {
    let mut outage = Outage::before_crash("2", false);
    outage.shut_down();
    outage.register(2, Ok(100));
    outage.restart(3, Ok(90));
    outage.restart(4, Ok(90));
    outage.advance(3 * TIMEOUT_MS);
    assert_eq!(outage.leader(), None);
    outage.restart(2, Ok(100));
    assert_eq!(outage.leader(), Some(2));
}

#[test]
fn the_only_replica_does_not_wait_for_the_dead_targets_of_its_move() {
    let mut outage = Outage::before_crash("2", true);
    assert_eq!(outage.cluster.reassign("orders", Some(vec![2])), 0);
    assert_eq!(outage.cluster.reassign("orders", Some(vec![2, 3, 4])), 0);
    outage.shut_down();

    outage.restart(2, Ok(10));
    assert_eq!(outage.leader(), Some(2));
}
