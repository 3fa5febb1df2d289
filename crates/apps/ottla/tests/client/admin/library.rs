//! The typed calls of [`Admin`].

use std::collections::BTreeMap;

use ottla_client::admin::{ConfigResource, NewTopic, OffsetSpec};
use ottla_client::protocol::messages::ApiKey;
use ottla_client::{Admin, AdminBuilder, ErrorCode, IsolationLevel, Offset, TopicPartition};

use crate::harness::unique;
use crate::testkit::Cluster;

/// Maximum API versions that emulate an old broker. They predate the protocol changes that `Admin` hides from its
/// callers. Version -1 disables an API.
const OLD_VERSIONS: [(ApiKey, i16); 11] = [
    (ApiKey::Metadata, 3),
    (ApiKey::CreateTopics, 2),
    (ApiKey::DeleteTopics, 1),
    (ApiKey::ListOffsets, 2),
    (ApiKey::FindCoordinator, 1),
    (ApiKey::OffsetCommit, 2),
    (ApiKey::OffsetFetch, 2),
    (ApiKey::ListGroups, 0),
    (ApiKey::DescribeGroups, 0),
    (ApiKey::ConsumerGroupDescribe, -1),
    (ApiKey::DescribeConfigs, 1),
];

#[tokio::test]
async fn calls_have_the_same_results_in_old_and_new_versions() {
    let cluster = Cluster::with_three_brokers();
    for max_versions in [BTreeMap::new(), OLD_VERSIONS.into()] {
        let mut config = cluster.admin_client().await.config().clone();
        config.client.max_versions = max_versions;
        // Spawning also checks that the futures are `Send`.
        tokio::spawn(exercise(AdminBuilder::from_config(config).build().unwrap())).await.unwrap();
    }
}

async fn exercise(admin: Admin) {
    let topic = unique("topic");
    let groups = ["a", "b", "missing"].map(unique);
    let code = |error: &ottla_client::Error| error.code().unwrap();
    assert_eq!(code(&admin.describe_topic(&topic).await.unwrap_err()), ErrorCode::UnknownTopicOrPartition);
    // This would fail if describing the topic had created it.
    admin
        .create_topic(NewTopic::new(&topic).partitions(3).replication_factor(3).config("retention.ms", "7"))
        .await
        .unwrap();

    let partitions = [0, 1, 2, 3].map(|index| TopicPartition::new(&*topic, index));
    let ends =
        admin.list_offsets(partitions.clone().map(|it| (it, OffsetSpec::Latest)), IsolationLevel::ReadCommitted).await;
    let ends = Vec::from_iter(ends.values().map(|end| end.as_ref().copied().map_err(code)));
    let zero = Ok(Some(Offset::ZERO));
    assert_eq!(ends, [zero, zero, zero, Err(ErrorCode::UnknownTopicOrPartition)]);

    let offsets = BTreeMap::from([(partitions[1].clone(), Offset::new(5))]);
    for group in &groups[..2] {
        assert!(admin.alter_group_offsets(group, offsets.clone()).await[&partitions[1]].is_ok());
    }
    let committed = Vec::from_iter(admin.list_group_offsets(groups.clone()).await.into_values().map(Result::unwrap));
    assert_eq!(committed, [offsets.clone(), offsets, BTreeMap::new()]);
    let described = admin.describe_groups(groups.clone()).await;
    let states = Vec::from_iter(described.values().map(|group| group.as_ref().map(|it| &*it.state).map_err(code)));
    assert_eq!(states, [Ok("Empty"), Ok("Empty"), Err(ErrorCode::GroupIdNotFound)]);
    let listed = admin.list_groups().await.unwrap();
    assert!(listed.into_values().flat_map(Result::unwrap).any(|it| it.id == groups[0] && it.group_type == "classic"));

    let resource = ConfigResource::Topic(topic.clone());
    let configs = admin.describe_configs([resource.clone()]).await.remove(&resource).unwrap().unwrap();
    assert!(configs.iter().any(|it| it.name == "retention.ms" && it.source == resource.source()));
    admin.delete_topic(&topic).await.unwrap();
    assert!(admin.metadata().await.unwrap().topic(&topic).is_none());
}
