//! Tests for the automatic expansion of `__consumer_offsets`, `__transaction_state` and `_schemas`.

use alloc::vec::Vec;

use ottla_protocol::messages::MetadataRecord;

use super::cluster::{Cluster, create_topics_request};
use crate::metadata::node_ids_to_wire;

const OFFSETS: &str = "__consumer_offsets";

fn replicas(cluster: &Cluster, topic: &str) -> Vec<Vec<i32>> {
    let partitions = &cluster.node.image().topics.by_name(topic).unwrap().partitions;
    partitions.iter().map(|partition| node_ids_to_wire(&partition.replicas)).collect()
}

/// Creates a coordinator's topic as a broker does for the first group or transactional id.
fn create_topic(cluster: &mut Cluster, topic: &str) {
    let mut request = create_topics_request(topic, &[]);
    request.topics[0].num_partitions = if topic == "_schemas" { 1 } else { 3 };
    request.topics[0].replication_factor = 1;
    cluster.node.request(7, request);
}

#[test]
fn offsets_topic_expands_to_three_replicas_with_spread_preferred_leaders() {
    let mut cluster = Cluster::new(&[]);
    create_topic(&mut cluster, OFFSETS);
    cluster.create("orders", &[&[1]]);
    cluster.start(2);
    assert_eq!(replicas(&cluster, OFFSETS), [[1, 2], [2, 1], [1, 2]]);
    // More brokers join while the first reassignment is still in progress.
    cluster.start(3);
    cluster.start(4);
    assert!(
        replicas(&cluster, OFFSETS).iter().all(|replicas| replicas.len() == 3),
        "{:?}",
        replicas(&cluster, OFFSETS)
    );
    assert_eq!(cluster.state(OFFSETS, 0), (Some(1), [1].to_vec(), Vec::new()));
    let first: Vec<i32> = replicas(&cluster, OFFSETS).iter().map(|replicas| replicas[0]).collect();
    assert!(first.windows(2).all(|pair| pair[0] != pair[1]), "{first:?}");
    assert_eq!(node_ids_to_wire(&cluster.partition("orders", 0).replicas), [1], "other topics keep their replicas");
}

#[test]
fn offsets_topic_does_not_expand_with_replication_factor_1() {
    let mut cluster = Cluster::with(&[], &[("offsets.topic.replication.factor", "1")]);
    create_topic(&mut cluster, OFFSETS);
    cluster.start(2);
    assert_eq!(replicas(&cluster, OFFSETS), [[1], [1], [1]]);
}

#[test]
fn a_topic_that_a_broker_with_stale_metadata_creates_expands_at_once() {
    for topic in [OFFSETS, "__transaction_state", "__share_group_state", "_schemas"] {
        let mut cluster = Cluster::new(&[2, 3]);
        create_topic(&mut cluster, topic);
        assert!(replicas(&cluster, topic).iter().all(|replicas| replicas.len() == 3), "{topic}");
    }
}

/// Restarts the controller, restarts broker 2, and adds broker 4.
fn change_membership(cluster: &mut Cluster) {
    cluster.node.crash(false);
    cluster.node.advance_with_ticks(10_000);
    cluster.start(2);
    cluster.start(4);
}

#[test]
fn an_explicit_assignment_is_never_changed() {
    for topic in [OFFSETS, "__transaction_state", "_schemas"] {
        let mut created = Cluster::new(&[2]);
        let assignment: &[&[i32]] = if topic == "_schemas" { &[&[2, 1]] } else { &[&[2, 1], &[2, 1], &[1, 2]] };
        created.create(topic, assignment);
        change_membership(&mut created);
        assert_eq!(replicas(&created, topic), assignment);

        // Three cases: the operator's reassignment changes nothing, reverts the automatic expansion, or cancels it.
        for (brokers, target) in [(&[][..], Some([1].to_vec())), (&[2], Some([1].to_vec())), (&[2], None)] {
            let mut cluster = Cluster::new(&[]);
            create_topic(&mut cluster, topic);
            brokers.iter().for_each(|broker| cluster.start(*broker));
            assert_eq!(cluster.reassign(topic, target), 0);
            let assigned = replicas(&cluster, topic);
            assert_eq!(assigned[0], [1]);
            change_membership(&mut cluster);
            assert_eq!(replicas(&cluster, topic), assigned);
        }
    }
}

#[test]
fn a_move_to_other_brokers_leaves_the_expansion_enabled() {
    let mut cluster = Cluster::new(&[]);
    create_topic(&mut cluster, OFFSETS);
    cluster.start(2);
    assert_eq!(cluster.reassign(OFFSETS, Some([2, 1].to_vec())), 0);
    cluster.start(3);
    cluster.start(4);
    assert!(replicas(&cluster, OFFSETS).iter().all(|replicas| replicas.len() == 3));

    cluster.take_records();
    for _ in 0..2 {
        assert_eq!(cluster.reassign(OFFSETS, Some([2, 3, 4].to_vec())), 0);
    }
    let records = cluster.take_records().concat();
    assert!(records.iter().all(|record| matches!(record, MetadataRecord::PartitionChangeRecord(_))), "{records:?}");
}

#[test]
fn transaction_state_topic_expands_by_its_own_settings() {
    let disabled = ("ottla.transaction.state.log.auto.replication.enable", "false");
    for (property, expected) in [(("transaction.state.log.replication.factor", "2"), 2), (disabled, 1)] {
        let mut cluster = Cluster::with(&[], &[property]);
        let mut request = create_topics_request("__transaction_state", &[]);
        request.topics[0].num_partitions = 1;
        request.topics[0].replication_factor = 1;
        cluster.node.request(7, request);
        cluster.start(2);
        cluster.start(3);
        assert_eq!(cluster.partition("__transaction_state", 0).replicas.len(), expected);
    }
}

#[test]
fn registry_topic_expands_only_while_the_registry_uses_it() {
    let cases = [
        (("ottla.registry.enable", "true"), 3),
        (("ottla.registry.enable", "false"), 1),
        (("ottla.registry.topic", "other"), 1),
    ];
    for (property, expected) in cases {
        let mut cluster = Cluster::with(&[], &[property]);
        create_topic(&mut cluster, "_schemas");
        (2..=4).for_each(|broker| cluster.start(broker));
        assert_eq!(cluster.partition("_schemas", 0).replicas.len(), expected, "{property:?}");
    }
}
