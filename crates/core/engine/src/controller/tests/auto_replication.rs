//! Which partitions want more replicas, and the defaults that follow the cluster's size. The simulator and the process
//! tests cover the moves.

use alloc::string::String;
use alloc::sync::Arc;
use alloc::vec;
use alloc::vec::Vec;

use ottla_config::balancer::AUTO_REPLICATION;
use ottla_extension::balancer::BalancerMode;
use ottla_protocol::messages::create_partitions_request::{CreatePartitionsRequest, CreatePartitionsTopic};
use ottla_protocol::messages::describe_configs_request::{DescribeConfigsRequest, DescribeConfigsResource};
use ottla_protocol::messages::incremental_alter_configs_request::{
    AlterConfigsResource, AlterableConfig, IncrementalAlterConfigsRequest,
};

use super::cluster::{Cluster, create_topics_request};
use crate::controller::Controller;
use crate::metadata::{Image, ResourceType};

const OFFSETS: &str = "__consumer_offsets";
const MIN_ISR: &str = "min.insync.replicas";
const DEFAULT: i16 = -1;

/// Returns the controller that a failover would bring.
fn successor(cluster: &Cluster) -> Controller {
    let mut image = Image::default();
    for record in cluster.node.image().to_records() {
        image.replay(&record).unwrap();
    }
    Controller::new(image, Arc::new(cluster.node.config.clone()), Arc::default(), 1, 1)
}

fn wanted(cluster: &Cluster, topic: &str) -> Vec<usize> {
    let controller = successor(cluster);
    let partitions = &controller.image.topics.by_name(topic).unwrap().partitions;
    partitions.iter().map(|partition| controller.growth().wanted_replicas(topic, partition)).collect()
}

/// Creates a topic with one partition, and returns its replication factor.
fn create(cluster: &mut Cluster, topic: &str, replication_factor: i16) -> i16 {
    let mut request = create_topics_request(topic, &[]);
    request.topics[0].num_partitions = 1;
    request.topics[0].replication_factor = replication_factor;
    cluster.node.call(7, request).topics[0].replication_factor
}

fn describe(cluster: &mut Cluster, kind: ResourceType, resource: &str, name: &str) -> String {
    let resource = DescribeConfigsResource {
        resource_type: kind.code(),
        resource_name: resource.into(),
        configuration_keys: Some(vec![name.into()]),
        ..Default::default()
    };
    let response = cluster.node.call(4, DescribeConfigsRequest { resources: vec![resource], ..Default::default() });
    response.results[0].configs[0].value.clone().unwrap()
}

fn min_isr(cluster: &mut Cluster, topic: &str) -> String {
    describe(cluster, ResourceType::Topic, topic, MIN_ISR)
}

/// Sets or removes a cluster-wide config.
fn set(cluster: &mut Cluster, name: &str, value: Option<&str>) {
    let config = AlterableConfig {
        name: name.into(),
        config_operation: value.is_none().into(),
        value: value.map(Into::into),
        ..Default::default()
    };
    let resource_type = ResourceType::Broker.code();
    let resources = vec![AlterConfigsResource { resource_type, configs: vec![config], ..Default::default() }];
    let response = cluster.node.call(1, IncrementalAlterConfigsRequest { resources, ..Default::default() });
    assert_eq!(response.responses[0].error_code, 0, "{response:?}");
}

#[test]
fn the_defaults_follow_the_number_of_brokers() {
    for (others, replicas, in_sync) in [(&[][..], 1, "1"), (&[2], 2, "1"), (&[2, 3], 3, "2"), (&[2, 3, 4], 3, "2")] {
        let mut cluster = Cluster::with(others, &[]);
        assert_eq!(create(&mut cluster, "orders", DEFAULT), replicas);
        assert_eq!(min_isr(&mut cluster, "orders"), in_sync);
        assert_eq!(wanted(&cluster, "orders"), [3]);

        let described = describe(&mut cluster, ResourceType::Broker, "1", "default.replication.factor");
        assert_eq!(described.parse(), Ok(replicas));
        assert_eq!(describe(&mut cluster, ResourceType::Broker, "1", "ottla.balancer.mode"), "on");
    }
}

#[test]
fn a_chosen_min_isr_is_respected() {
    let mut cluster = Cluster::with(&[2, 3], &[(MIN_ISR, "1")]);
    create(&mut cluster, "three", DEFAULT);
    create(&mut cluster, "two", 2);
    assert_eq!(min_isr(&mut cluster, "three"), "1");

    set(&mut cluster, MIN_ISR, Some("2"));
    assert_eq!(min_isr(&mut cluster, "two"), "2");

    set(&mut cluster, MIN_ISR, None);
    assert_eq!([min_isr(&mut cluster, "three"), min_isr(&mut cluster, "two")], ["2", "1"]);
}

#[test]
fn a_chosen_factor_never_grows_even_in_added_partitions() {
    let mut cluster = Cluster::with(&[], &[]);
    create(&mut cluster, "default", DEFAULT);
    create(&mut cluster, "factor", 1);
    cluster.create("assigned", &[&[1]]);

    for (name, expected) in [("default", [3, 3]), ("factor", [0, 0]), ("assigned", [0, 0])] {
        let topic = CreatePartitionsTopic { name: name.into(), count: 2, assignments: None, ..Default::default() };
        cluster.node.call(3, CreatePartitionsRequest { topics: vec![topic], ..Default::default() });
        assert_eq!(wanted(&cluster, name), expected, "{name}");
    }

    let mut configured = Cluster::with(&[2], &[("default.replication.factor", "1")]);
    assert_eq!(create(&mut configured, "orders", DEFAULT), 1);
    assert_eq!(wanted(&configured, "orders"), [0]);
}

#[test]
fn a_reassignment_chooses_the_factor_unless_it_only_moves_or_adds_replicas() {
    let cases: [(&[Option<&[i32]>], usize); 5] = [
        (&[Some(&[1])], 0),
        (&[Some(&[1, 2]), Some(&[1])], 0),
        (&[Some(&[1, 2]), None], 0),
        (&[Some(&[2])], 3),
        (&[Some(&[1, 2])], 3),
    ];
    for (topic, factor) in [("orders", DEFAULT), (OFFSETS, 1)] {
        for (targets, expected) in cases {
            let mut cluster = Cluster::with(&[], &[]);
            create(&mut cluster, topic, factor);
            cluster.start(2);
            for target in targets {
                assert_eq!(cluster.reassign(topic, target.map(<[i32]>::to_vec)), 0);
            }
            assert_eq!(wanted(&cluster, topic), [expected], "{topic} {targets:?}");
        }
    }
}

#[test]
fn dropping_the_replica_of_a_stopped_broker_chooses_no_factor() {
    let mut cluster = Cluster::with(&[2], &[]);
    create(&mut cluster, "orders", DEFAULT);
    cluster.heartbeat(2, |request| request.want_fence = true);

    assert_eq!(cluster.reassign("orders", Some(vec![1])), 0);
    assert_eq!(wanted(&cluster, "orders"), [3]);
}

#[test]
fn internal_topics_grow_by_their_own_settings() {
    let cases = [
        (OFFSETS, (AUTO_REPLICATION, "false"), 3),
        (OFFSETS, ("offsets.topic.replication.factor", "1"), 1),
        ("__transaction_state", ("transaction.state.log.replication.factor", "2"), 2),
        ("__transaction_state", ("ottla.transaction.state.log.auto.replication.enable", "false"), 0),
        ("__share_group_state", ("default.replication.factor", "1"), 3),
        ("_schemas", ("ottla.registry.enable", "true"), 3),
        ("_schemas", ("ottla.registry.enable", "false"), 0),
    ];
    for (topic, property, expected) in cases {
        let mut cluster = Cluster::with(&[], &[property]);
        create(&mut cluster, topic, 1);
        assert_eq!(wanted(&cluster, topic), [expected], "{topic} {property:?}");
    }
}

#[test]
fn an_existing_cluster_keeps_its_defaults_until_it_adopts_the_new_ones() {
    let mut cluster = Cluster::with(&[], &[(AUTO_REPLICATION, "false")]);
    create(&mut cluster, "old", DEFAULT);
    set(&mut cluster, AUTO_REPLICATION, None);
    cluster.node.config.properties.remove(AUTO_REPLICATION);
    cluster.node.crash(false);
    cluster.node.advance_with_ticks(10_000);

    (2..=3).for_each(|broker| cluster.start(broker));
    assert_eq!(create(&mut cluster, "new", DEFAULT), 3);
    let state =
        |cluster: &mut Cluster| (wanted(cluster, "old"), min_isr(cluster, "new"), successor(cluster).settings.mode);
    assert_eq!(state(&mut cluster), (vec![0], "1".into(), BalancerMode::Recommend));

    set(&mut cluster, AUTO_REPLICATION, Some("true"));
    assert_eq!(state(&mut cluster), (vec![3], "2".into(), BalancerMode::On));

    set(&mut cluster, AUTO_REPLICATION, Some("false"));
    assert_eq!(describe(&mut cluster, ResourceType::Broker, "", MIN_ISR), "1", "the ELR needs a common value");
}
