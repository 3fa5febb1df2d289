//! Finds the results of the transactions that end after one of their topics has been deleted (ADR 0037).
//!
//! The deleted logs get no marker, so a restore of the topic would take even a committed transaction for an open one.
//! A transaction lists its topics by name, and names are used again. With backups, it therefore also lists their ids.
//! The transaction that is open in a deleted log is then its producer's last one with that topic id.

use ottla_collections::OrdMap;
use ottla_protocol::ids::{ProducerId, TopicId};
use ottla_storage_api::remote::LastTransaction;

use super::state::Transaction;
use crate::metadata::Image;

/// The result of each producer's last transaction in each topic, unless that is still open.
#[derive(Debug, Default)]
pub(super) struct LastResults(OrdMap<(TopicId, ProducerId), LastTransaction>);

impl LastResults {
    /// Applies the next state of a transactional id.
    pub(super) fn replay(&mut self, transaction: &Transaction) {
        let producer = transaction.producer;
        for &topic_id in &transaction.topic_ids {
            let key = (topic_id, producer.id);
            match transaction.state.prepared_result() {
                Some(result) => self.0.insert(key, LastTransaction { topic_id, producer, result }),
                None => self.0.remove(&key),
            };
        }
    }

    pub(super) fn in_deleted_topics(self, image: &Image) -> impl Iterator<Item = LastTransaction> {
        self.0.into_values().filter(|last| image.topics.by_id(last.topic_id).is_none())
    }
}

impl Transaction {
    /// Adds the ids that the transaction's topics have now.
    pub(super) fn add_topic_ids(&mut self, image: &Image) {
        let topics = self.partitions.keys().filter_map(|name| image.topics.by_name(name));
        self.topic_ids.extend(topics.map(|topic| topic.id));
    }
}
