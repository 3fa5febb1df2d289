use alloc::vec;

use ottla_protocol::ids::{LeaderEpoch, NodeId, PartitionId, Uuid};
use ottla_protocol::messages::{
    ClearElrRecord, ConfigRecord, FeatureLevelRecord, MetadataRecord, PartitionChangeRecord, PartitionRecord,
    RegisterBrokerRecord, RemoveTopicRecord, TopicRecord,
};

use super::{ConfigResource, Image};

const ID: Uuid = Uuid::from_u128(1 << 100);

fn topic(name: &str, id: Uuid) -> MetadataRecord {
    TopicRecord { name: name.into(), topic_id: id, ..Default::default() }.into()
}

fn partition(id: i32) -> MetadataRecord {
    PartitionRecord {
        partition_id: id,
        topic_id: ID,
        replicas: vec![1],
        isr: vec![1],
        leader: 1,
        leader_epoch: 4,
        partition_epoch: 9,
        directories: vec![Uuid::from_u128(1 << 90)],
        ..Default::default()
    }
    .into()
}

fn config(name: &str, value: Option<&str>) -> MetadataRecord {
    ConfigRecord {
        resource_type: 2,
        resource_name: "a.b".into(),
        name: name.into(),
        value: value.map(Into::into),
        ..Default::default()
    }
    .into()
}

fn image() -> Image {
    let mut image = Image::default();
    let feature = FeatureLevelRecord { name: "metadata.version".into(), feature_level: 33, ..Default::default() };
    let broker = RegisterBrokerRecord { broker_id: 1, broker_epoch: 7, ..Default::default() };
    let records = [
        feature.into(),
        broker.into(),
        topic("a.b", ID),
        partition(0),
        partition(1),
        config("retention.ms", Some("1")),
        config("segment.ms", Some("2")),
        config("segment.ms", None),
    ];
    for record in &records {
        image.replay(record).unwrap();
    }
    image
}

#[test]
fn image_round_trips_through_snapshot_records() {
    let image = image();
    let mut copy = Image::default();
    for record in image.to_records() {
        copy.replay(&record).unwrap();
    }
    assert_eq!(copy, image);
}

#[test]
fn only_leader_changes_bump_the_leader_epoch() {
    let mut image = image();
    let change = |leader| {
        MetadataRecord::from(PartitionChangeRecord { partition_id: 1, topic_id: ID, leader, ..Default::default() })
    };
    image.replay(&change(-1)).unwrap();
    let seen = |image: &Image| {
        let partition = image.topics.by_id(ID).unwrap().partition(PartitionId::new(1)).unwrap().clone();
        (partition.leader, partition.leader_epoch, partition.partition_epoch.get())
    };
    assert_eq!(seen(&image), (None, LeaderEpoch::new(5), 10));
    image.replay(&change(-2)).unwrap();
    assert_eq!(seen(&image), (None, LeaderEpoch::new(5), 11));
    image.replay(&change(1)).unwrap();
    assert_eq!(seen(&image), (Some(NodeId::new(1)), LeaderEpoch::new(6), 12));
}

#[test]
fn clear_elr_record_clears_eligible_leader_replicas() {
    let mut image = image();
    let change = |partition_id| PartitionChangeRecord {
        partition_id,
        topic_id: ID,
        isr: Some(vec![]),
        leader: -1,
        eligible_leader_replicas: Some(vec![1]),
        last_known_elr: Some(vec![1]),
        ..Default::default()
    };
    for topic_name in ["a.b", ""] {
        image.replay(&change(1).into()).unwrap();
        let before = image.topics.by_id(ID).unwrap().clone();
        image.replay(&ClearElrRecord { topic_name: topic_name.into(), ..Default::default() }.into()).unwrap();
        let after = image.topics.by_id(ID).unwrap();
        assert_eq!(after.partitions[0], before.partitions[0], "a partition without an ELR is unchanged");
        let before = &before.partitions[1];
        let after = &after.partitions[1];
        assert!(after.eligible_leader_replicas.is_empty() && after.last_known_elr.is_empty());
        assert_eq!(after.partition_epoch.get(), before.partition_epoch.get() + 1);
        assert_eq!(after.leader_epoch, before.leader_epoch);
    }
    assert!(image.replay(&ClearElrRecord { topic_name: "c".into(), ..Default::default() }.into()).is_err());
}

#[test]
fn removing_a_topic_removes_its_partitions_and_configs() {
    let mut image = image();
    assert_eq!(image.topics.partition_count(), 2);
    image.replay(&RemoveTopicRecord { topic_id: ID, ..Default::default() }.into()).unwrap();
    assert!(image.topics.is_empty());
    assert_eq!(image.topics.partition_count(), 0);
    assert!(image.configs.get(&ConfigResource::topic("a.b")).is_empty());
    assert!(image.topics.by_name("a.b").is_none());
}

#[test]
fn records_that_contradict_the_image_are_rejected() {
    let mut image = image();
    assert!(image.replay(&topic("a.b", Uuid::from_u128(5 << 100))).is_err());
    assert!(image.replay(&topic("c", ID)).is_err());
    assert!(image.replay(&partition(3)).is_err());
    let gone = RemoveTopicRecord { topic_id: Uuid::from_u128(77 << 64), ..Default::default() };
    assert!(image.replay(&gone.into()).is_err());
}

#[test]
fn names_differing_only_in_dots_and_underscores_collide() {
    let image = image();
    assert_eq!(&*image.topics.colliding("a_b").unwrap().name, "a.b");
    assert!(image.topics.colliding("a_c").is_none());
    assert!(image.topics.colliding("ab").is_none());
}
