//! Budgets in a cluster whose brokers have different memory limits.

use ottla_extension::tags::STATE_BYTES_TAG;
use ottla_protocol::ErrorCode;
use ottla_protocol::messages::UnregisterBrokerRequest;
use ottla_protocol::messages::broker_registration_request::Feature;
use ottla_storage_api::memory::StateKind;

use super::cluster::{Cluster, create_topics_request};
use crate::metadata::{OTTLA_BROKER, memory_level};

const SMALL_BYTES: u64 = 64 << 20;

/// Broker 2 is small, and broker 3 has registered no memory.
fn unequal_cluster() -> Cluster {
    let mut cluster = Cluster::new(&[3]);
    let mut registration = Cluster::registration(2, 102);
    let max_supported_version = memory_level(SMALL_BYTES);
    registration.features.push(Feature { name: OTTLA_BROKER.into(), max_supported_version, ..Default::default() });
    cluster.register(registration);
    cluster.send_heartbeat(2);
    cluster
}

fn budget(cluster: &Cluster, kind: StateKind) -> u64 {
    cluster.node.node.budgets().find(|it| it.usage.kind == kind).unwrap().usage.max_bytes
}

#[test]
fn replicated_state_must_fit_the_smallest_broker_while_it_is_registered() {
    let mut cluster = unequal_cluster();
    let replicated = [StateKind::ProducerIds, StateKind::TransactionalIds, StateKind::Offsets, StateKind::Configs];
    assert!(replicated.iter().all(|kind| budget(&cluster, *kind) <= SMALL_BYTES / 2));
    assert!(budget(&cluster, StateKind::FetchSessions) > SMALL_BYTES);
    cluster.request(UnregisterBrokerRequest { broker_id: 2, ..Default::default() });
    assert!(replicated.iter().all(|kind| budget(&cluster, *kind) > SMALL_BYTES));
}

#[test]
fn partitions_must_fit_the_brokers_that_get_them() {
    let mut cluster = unequal_cluster();
    for (broker, expected) in [(2, ErrorCode::PolicyViolation), (3, ErrorCode::None)] {
        let response = cluster.node.call(7, create_topics_request("wide", &[&[broker][..]; 3000]));
        assert_eq!(response.topics[0].error_code, expected.code());
    }
}

#[test]
fn partitions_must_fit_beside_the_other_state_of_a_broker() {
    let mut cluster = unequal_cluster();
    for (state_bytes, expected) in [(22u64 << 20, ErrorCode::PolicyViolation), (0, ErrorCode::None)] {
        cluster.heartbeat(2, |request| STATE_BYTES_TAG.write(&state_bytes, &mut request.unknown_tagged_fields));

        let response = cluster.node.call(7, create_topics_request("wide", &[&[2][..]; 500]));
        assert_eq!(response.topics[0].error_code, expected.code());
    }
}
