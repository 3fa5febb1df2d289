//! Tests of the topics for which the consumer requests metadata.

use ottla_client_core::TopicPartition;

use super::{assigned, consumer};

#[test]
fn metadata_requests_omit_topics_that_are_no_longer_assigned() {
    let mut it = assigned("metadata.max.age.ms=1000");
    assert_eq!(it.requested_topics, ["t"]);
    assert!(it.client.assign(it.now, [TopicPartition::new("u", 0)]));
    it.advance(5_000);
    assert_eq!(it.requested_topics, ["u"]);
}

#[test]
fn metadata_requests_omit_an_unsubscribed_topic_once_its_partitions_are_revoked() {
    let mut it = consumer("metadata.max.age.ms=1000");
    assert!(it.client.subscribe(it.now, ["t"]));
    it.advance(200);
    it.client.poll(it.now, 1);
    assert_eq!(it.client.assignment().count(), 3);

    assert!(it.client.subscribe(it.now, ["u"]));
    it.advance(5_000);
    assert_eq!(it.requested_topics, ["t", "u"]);
    it.client.poll(it.now, 1);
    it.advance(5_000);
    assert_eq!(it.requested_topics, ["u"]);
}
