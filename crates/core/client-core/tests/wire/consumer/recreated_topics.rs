//! Positions in a topic whose id changes, because it was re-created or because the metadata is stale.

use ottla_client_core::SeekTo;
use ottla_protocol::ids::{Offset, TopicId};
use ottla_protocol::messages::offset_fetch_response::{
    OffsetFetchResponseGroup, OffsetFetchResponsePartitions, OffsetFetchResponseTopics,
};
use ottla_protocol::messages::{ApiKey, OffsetFetchResponse};

use super::{consumer, partition};

const COMMITTED: i64 = 3;
const POSITION: i64 = 11;
/// OffsetFetch versions.
const BY_NAME: i16 = 9;
const BY_ID: i16 = 10;

/// Starts at `POSITION` in the topic with id 1. The metadata then lists each of `ids` in turn, while the coordinator
/// does not respond. Returns the position after the coordinator has responded.
fn position_after(ids: &[u128], version: i16) -> Option<i64> {
    let mut it = consumer("group.id=g enable.auto.commit=false metadata.max.age.ms=500");
    it.api_max_version = Some((ApiKey::OffsetFetch, version));
    it.topic_id = TopicId::from_u128(1);
    assert!(it.client.assign(it.now, [partition(0)]));
    // Pausing keeps the broker's connection free for Metadata requests.
    assert!(it.client.pause(it.now, &[partition(0)]));
    assert!(it.client.seek(it.now, &partition(0), SeekTo::Offset(Offset::new(POSITION))));
    it.advance(2_000);
    for id in ids {
        it.topic_id = TopicId::from_u128(*id);
        it.advance(2_000);
        assert_eq!(it.client.topic_id(&partition(0)), Some(it.topic_id));
        assert_eq!(it.client.position(&partition(0)), None, "there must be no position to commit");
    }
    while let Some(request) = it.take(ApiKey::OffsetFetch) {
        assert_eq!(request.1.header.version, version);
        let partitions = vec![OffsetFetchResponsePartitions { committed_offset: COMMITTED, ..Default::default() }];
        let topic =
            OffsetFetchResponseTopics { name: "t".into(), topic_id: it.topic_id, partitions, ..Default::default() };
        let groups = vec![OffsetFetchResponseGroup { group_id: "g".into(), topics: vec![topic], ..Default::default() }];
        it.respond(&request, OffsetFetchResponse { groups, ..Default::default() });
    }
    it.client.position(&partition(0)).map(Offset::get)
}

#[test]
fn position_survives_stale_metadata() {
    assert_eq!(position_after(&[2, 1], BY_ID), Some(POSITION));
    assert_eq!(position_after(&[2, 3, 1, 2, 1], BY_ID), Some(POSITION));
}

#[test]
fn recreated_topic_does_not_inherit_the_position() {
    assert_eq!(position_after(&[2], BY_ID), Some(COMMITTED));
    assert_eq!(position_after(&[2, 1, 2], BY_ID), Some(COMMITTED));
}

#[test]
fn position_is_not_restored_unless_the_coordinator_confirms_the_topic_id() {
    assert_eq!(position_after(&[2, 1], BY_NAME), Some(COMMITTED));
}
