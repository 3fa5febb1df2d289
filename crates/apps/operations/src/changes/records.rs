//! Sends and deletes records.

use std::slice;

use bytes::Bytes;
use ottla_client::admin::TopicDescription;
use ottla_client::{
    Admin, Error, Header, PartitionId, Producer, Record, RecordHeader, RecordMetadata, Result, Timestamp,
    TopicPartition,
};
use ottla_collections::OrdMap;

use super::topics::require_same_topics;
use crate::cleanup_policy::warn_if_not_compacted;
use crate::failure;
use crate::plan::{Approved, ChangePlan, Facts};
use crate::seek::{Trim, trim};

/// Sends records to a topic.
#[derive(Debug)]
pub struct RecordSend {
    topic: TopicDescription,
    records: Vec<NewRecord>,
    /// Set if a record is a tombstone, and the topic is not compacted.
    pub warning: Option<String>,
}

/// A record that a plan holds.
#[derive(Debug)]
pub struct NewRecord {
    /// By default, the key determines the partition.
    pub partition: Option<PartitionId>,
    /// The default is the time at which the record is sent.
    pub timestamp: Option<Timestamp>,
    /// The key.
    pub key: Option<Bytes>,
    /// `None` for a tombstone.
    pub value: Option<Bytes>,
    /// The headers.
    pub headers: Vec<Header>,
}

impl RecordSend {
    /// Plans to send `records` in their order.
    pub async fn plan(admin: &Admin, topic: TopicDescription, records: Vec<NewRecord>) -> Self {
        let mut warning = None;
        if records.iter().any(|record| record.value.is_none()) {
            warning = warn_if_not_compacted(admin, &topic.name).await;
        }
        Self { topic, records, warning }
    }

    /// Returns the size of the keys, values and headers.
    #[must_use]
    pub fn size_bytes(&self) -> usize {
        self.records.iter().map(|it| crate::payload_bytes(it.key.as_ref(), it.value.as_ref(), &it.headers)).sum()
    }
}

impl ChangePlan for RecordSend {
    type Client = Admin;
    type Error = Error;

    async fn check_facts(&self, admin: &mut Admin, facts: &mut Facts) -> Result<()> {
        let name = &self.topic.name;
        require_same_topics(admin, slice::from_ref(&self.topic), facts).await?;

        if self.warning.is_some() {
            let is_harmless = warn_if_not_compacted(admin, name).await.is_some();
            facts.require(is_harmless, || format!("a tombstone may now delete records of topic {name}"));
        }
        Ok(())
    }
}

impl Approved<RecordSend> {
    /// Sends the records, up to the first that the producer rejects. Returns the outcomes up to that one.
    pub async fn apply(self, producer: &Producer) -> Vec<Result<RecordMetadata>> {
        let mut deliveries = Vec::new();
        let mut rejection = None;
        for NewRecord { partition, timestamp, key, value, headers } in &self.records {
            let record = Record {
                partition: *partition,
                timestamp: *timestamp,
                key: key.as_deref(),
                value: value.as_deref(),
                headers: headers.iter().map(|it| RecordHeader { key: &it.key, value: it.value.as_deref() }).collect(),
                ..Record::new(&self.topic.name)
            };

            match producer.send(record).await {
                Ok(delivery) => deliveries.push(delivery),
                Err(error) => {
                    rejection = Some(Err(error));
                    break;
                }
            }
        }

        let mut outcomes = Vec::new();
        for delivery in deliveries {
            outcomes.push(delivery.await);
        }
        outcomes.extend(rejection);
        outcomes
    }
}

/// Deletes a topic's records up to fixed offsets, so that it keeps those that are written later.
#[derive(Debug)]
pub struct RecordDeletion {
    /// The topic.
    pub topic: TopicDescription,
    /// The offsets.
    pub trims: Vec<Trim>,
}

impl ChangePlan for RecordDeletion {
    type Client = Admin;
    type Error = Error;

    async fn check_facts(&self, admin: &mut Admin, facts: &mut Facts) -> Result<()> {
        require_same_topics(admin, slice::from_ref(&self.topic), facts).await.map(drop)
    }
}

impl Approved<RecordDeletion> {
    /// Deletes the records, and returns the outcome for each partition that has any to delete.
    pub async fn apply(self, admin: &Admin) -> OrdMap<TopicPartition, Result<(), failure::Error>> {
        trim(admin, &self.trims).await
    }
}
