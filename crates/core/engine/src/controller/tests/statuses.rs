//! The status of a broker, and its effect on elections and on the placement of new topics.

use alloc::vec;
use alloc::vec::Vec;

use ottla_config::balancer::MAINTENANCE_BROKERS;
use ottla_extension::balancer::BalancerStatus;
use ottla_extension::status::BrokerCondition::{self, Full, Stalled, Suspect, Up};
use ottla_extension::tags::{BALANCER_STATUS_TAG, WANTS_BALANCER_STATUS_TAG};
use ottla_protocol::messages::create_topics_request::{CreatableTopic, CreateTopicsRequest};
use ottla_protocol::messages::incremental_alter_configs_request::{AlterConfigsResource, AlterableConfig};
use ottla_protocol::messages::{IncrementalAlterConfigsRequest, ListPartitionReassignmentsRequest};

use super::alter_partition::{proposal, propose};
use super::cluster::Cluster;
use super::elections::{PREFERRED, elect};
use crate::metadata::ResourceType;

const BROKERS: [i32; 3] = [4, 5, 6];
const NODE_TIMEOUT_SECONDS: u64 = 120;

/// A cluster in which broker 4 is the preferred leader of a partition on all of [`BROKERS`].
struct Fixture {
    cluster: Cluster,
    /// The condition that each broker reports. `None` if it sends no heartbeats.
    reports: [Option<BrokerCondition>; 3],
}

impl Fixture {
    fn new() -> Self {
        let mut cluster = Cluster::with(&BROKERS, &[("ottla.balancer.node.timeout.ms", "120000")]);
        cluster.create("talk", &[&BROKERS]);
        Self { cluster, reports: [Some(Up); 3] }
    }

    fn report(&mut self, id: i32, condition: Option<BrokerCondition>) {
        self.reports[BROKERS.iter().position(|broker| *broker == id).unwrap()] = condition;
        self.advance(0);
    }

    fn advance(&mut self, seconds: u64) {
        for second in 0..=seconds {
            if second > 0 {
                self.cluster.node.advance_with_ticks(1000);
            }
            for (id, report) in BROKERS.into_iter().zip(self.reports) {
                if let Some(condition) = report {
                    self.cluster.heartbeat(id, |request| condition.add_to_heartbeat(request));
                }
            }
        }
    }

    /// Stops broker 4, starts it again, and lets it rejoin the ISR.
    fn restart(&mut self, is_clean: bool) {
        if is_clean {
            self.cluster.heartbeat(4, |request| request.want_shut_down = true);
        }
        self.report(4, None);
        self.advance(10);
        assert_eq!(self.cluster.register_new_incarnation(4, is_clean).error_code, 0);
        self.report(4, Some(Up));

        let topic = self.cluster.node.image().topics.by_name("talk").unwrap().id;
        let all = proposal(&self.cluster, "talk", &BROKERS);
        assert_eq!(propose(&mut self.cluster, 5, topic, all).error_code, 0);
    }

    fn leader(&self) -> i32 {
        self.cluster.state("talk", 0).0.unwrap()
    }

    fn seconds_until_preferred_leads(&mut self) -> u64 {
        let mut seconds = 0;
        while self.leader() != 4 && seconds < 1000 {
            self.advance(1);
            seconds += 1;
        }
        seconds
    }

    fn balancer(&mut self) -> BalancerStatus {
        let mut request = ListPartitionReassignmentsRequest::default();
        WANTS_BALANCER_STATUS_TAG.mark(&mut request.unknown_tagged_fields);
        let response = self.cluster.node.call(0, request);
        BALANCER_STATUS_TAG.read(&response.unknown_tagged_fields).unwrap()
    }

    fn begin_maintenance(&mut self, id: &str) {
        let config = AlterableConfig { name: MAINTENANCE_BROKERS.into(), value: Some(id.into()), ..Default::default() };
        let resource_type = ResourceType::Broker.code();
        let resources = vec![AlterConfigsResource { resource_type, configs: vec![config], ..Default::default() }];
        let response = self.cluster.node.call(1, IncrementalAlterConfigsRequest { resources, ..Default::default() });
        assert_eq!(response.responses[0].error_code, 0);
    }
}

#[test]
fn a_broker_waits_longer_after_each_crash_but_not_after_a_planned_restart() {
    let waits = |fixture: &mut Fixture, is_clean| {
        [(); 4].map(|()| {
            fixture.restart(is_clean);
            fixture.seconds_until_preferred_leads()
        })
    };

    let mut fixture = Fixture::new();
    assert_eq!(waits(&mut fixture, true), [5; 4]);
    assert_eq!(waits(&mut fixture, false), [5, 15, 25, 45]);
    assert_eq!(waits(&mut fixture, true), [5; 4]);

    fixture.advance(600);
    fixture.restart(false);
    assert_eq!(fixture.seconds_until_preferred_leads(), 5, "the crashes are forgotten");
}

#[test]
fn an_operator_may_elect_a_suspect_broker_but_not_a_stalled_one() {
    let mut fixture = Fixture::new();
    fixture.restart(false);
    fixture.report(4, Some(Stalled));
    assert_ne!(elect(&mut fixture.cluster, "talk", PREFERRED), 0);

    fixture.report(4, Some(Suspect));
    fixture.advance(400);
    assert_eq!(fixture.leader(), 5);
    assert_eq!(elect(&mut fixture.cluster, "talk", PREFERRED), 0);
}

#[test]
fn a_failover_prefers_a_broker_that_is_up_but_takes_any_in_sync_one() {
    for condition in [Suspect, Full, Stalled] {
        let mut fixture = Fixture::new();
        fixture.report(5, Some(condition));
        fixture.cluster.heartbeat(4, |request| request.want_fence = true);
        assert_eq!(fixture.leader(), 6, "{condition}");

        fixture.cluster.heartbeat(6, |request| request.want_fence = true);
        assert_eq!(fixture.leader(), 5, "{condition}");
    }
}

#[test]
fn a_broker_in_maintenance_keeps_leading_until_a_stalled_successor_recovers() {
    let mut fixture = Fixture::new();
    fixture.report(5, Some(Stalled));
    fixture.report(6, Some(Full));
    fixture.begin_maintenance("4");
    assert_eq!(fixture.leader(), 4);

    fixture.report(6, Some(Up));
    assert_eq!(fixture.leader(), 6);
}

#[test]
fn every_broker_has_to_report_back_after_maintenance_begins() {
    let mut fixture = Fixture::new();
    fixture.begin_maintenance("4");
    assert_eq!(fixture.balancer().unconfirmed, BROKERS);

    fixture.report(6, None);
    fixture.cluster.heartbeat(6, |request| request.current_metadata_offset = request.broker_epoch);
    assert_eq!(fixture.balancer().unconfirmed, [6], "its metadata log hangs");
}

#[test]
fn every_broker_has_to_report_back_again_if_maintenance_is_requested_again() {
    let mut fixture = Fixture::new();
    fixture.begin_maintenance("4");
    fixture.advance(0);
    assert_eq!(fixture.balancer().unconfirmed, [0; 0]);

    fixture.begin_maintenance("4");
    assert_eq!(fixture.balancer().unconfirmed, BROKERS);
}

#[test]
fn a_new_topic_avoids_a_broker_that_is_not_up_unless_it_needs_it() {
    for condition in [Suspect, Full, Stalled] {
        let mut fixture = Fixture::new();
        fixture.report(4, Some(condition));

        for (name, replication_factor) in [("three", 3), ("four", 4)] {
            let topic =
                CreatableTopic { name: name.into(), num_partitions: 8, replication_factor, ..Default::default() };
            fixture.cluster.node.call(7, CreateTopicsRequest { topics: vec![topic], ..Default::default() });

            for index in 0..8 {
                let replicas =
                    Vec::from_iter(fixture.cluster.partition(name, index).replicas.iter().map(|id| id.get()));
                assert_eq!(replicas.contains(&4), replication_factor == 4, "{condition}: {replicas:?}");
                assert_ne!(replicas[0], 4, "{condition}");
            }
        }
    }
}

#[test]
fn a_broker_is_gone_once_it_has_been_stalled_for_the_node_timeout() {
    let mut fixture = Fixture::new();
    fixture.report(4, Some(Stalled));
    fixture.report(5, Some(Full));
    fixture.advance(NODE_TIMEOUT_SECONDS / 2);
    fixture.report(4, Some(Suspect));
    fixture.report(4, Some(Stalled));
    fixture.advance(NODE_TIMEOUT_SECONDS / 2 - 1);
    assert_eq!(fixture.balancer().gone, [0; 0]);

    fixture.advance(1);
    assert_eq!(fixture.balancer().gone, [4]);

    fixture.report(4, Some(Suspect));
    assert_eq!(fixture.balancer().gone, [0; 0], "it has not failed again");
}

#[test]
fn a_broker_that_keeps_crashing_is_gone_but_one_that_keeps_being_restarted_is_not() {
    for is_clean in [true, false] {
        let mut fixture = Fixture::new();
        for _ in 0..10 {
            fixture.restart(is_clean);
            fixture.advance(15);
        }
        assert_eq!(fixture.balancer().broker(4).is_gone, !is_clean);

        fixture.advance(640);
        assert_eq!(fixture.balancer().broker(4), Up.into());
    }
}
