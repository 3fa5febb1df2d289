//! Compares what a broker knows about deleted topics with a catalog: what it has to add, and what it can forget.

use ottla_collections::OrdMap;
use ottla_protocol::ids::LogId;
use ottla_protocol::records::TransactionResult;
use ottla_storage_api::log::{DeletedLog, DeletedPartition, DeletedTopic};
use ottla_storage_api::remote::{BackupRound, Completeness, DeletedLogBackup, LastTransaction, LocalLog};

use super::catalog::{Catalog, TopicKey};
use super::change::Change;
use super::tombstone::{Marker, Sources, Upload};
use crate::files::kept::StoredTopic;

impl Catalog {
    /// Returns the changes that add the round's deletions and transactions. They must follow the round's metadata.
    pub(super) fn report_deletions(&self, round: &BackupRound) -> Vec<Change> {
        let mut topics = OrdMap::new();
        for DeletedLogBackup { deleted, .. } in &round.deleted {
            if let Some(partition) = self.unreported(deleted, round) {
                let key = TopicKey(deleted.log.topic_id);
                let (_, sources) = topics.entry(key).or_insert((&partition.topic, OrdMap::new()));
                sources.insert(deleted.log.partition.get(), pending_sources(partition));
            }
        }

        let mut changes = Vec::new();
        for (key, (topic, sources)) in topics {
            changes.push(Change::Deletion(key, StoredTopic(DeletedTopic::clone(topic)), sources));
        }
        for (LastTransaction { topic_id, producer, result }, _) in &round.transactions {
            let marker =
                Marker { producer_epoch: producer.epoch.get(), is_commit: *result == TransactionResult::Commit };
            let producer = producer.id.get();
            if self.tombstone(*topic_id).is_some_and(|tombstone| tombstone.lacks_result_of(producer)) {
                changes.push(Change::LastTransaction { topic: TopicKey(*topic_id), producer, marker });
            }
        }
        changes
    }

    /// Returns the description of a deleted partition, if the catalog needs it.
    fn unreported<'a>(&self, deleted: &'a DeletedLog, round: &BackupRound) -> Option<&'a DeletedPartition> {
        let partition = deleted.partition.as_ref()?;
        let topic = &partition.topic;

        let is_needed = if let Some((_, known)) = self.final_copy(deleted.log) {
            known.sources.is_none()
        } else {
            let is_known = self.log(deleted.log).is_some() || self.tombstone(deleted.log.topic_id).is_some();
            let has_expired = Some(topic.metadata_offset) <= self.expired_deletion;
            let is_purged = topic.purge_request < round.requests.purge;
            is_known || (topic.is_restorable && !has_expired && !is_purged)
        };
        is_needed.then_some(partition)
    }

    /// Returns the round's deleted partitions of which the catalog needs nothing more from this broker.
    pub(super) fn released_logs(&self, round: &BackupRound) -> Vec<LogId> {
        round.deleted.iter().filter(|item| !self.needs_log(item, round)).map(|item| item.deleted.log).collect()
    }

    fn needs_log(&self, item: &DeletedLogBackup, round: &BackupRound) -> bool {
        let log = item.deleted.log;
        if item.local == LocalLog::Closing || self.unreported(&item.deleted, round).is_some() {
            return true;
        }

        match self.final_copy(log) {
            Some(_) if item.local == LocalLog::Absent => false,
            Some((tombstone, known)) => {
                self.completeness(tombstone, log.partition.get(), known) != Completeness::Complete
            }
            None => item.deleted.partition.is_none() && self.may_get_report(item.first_entry),
        }
    }

    /// Like [`Self::released_logs`], for the round's transactions.
    pub(super) fn released_transactions(&self, round: &BackupRound) -> Vec<LastTransaction> {
        let mut released = Vec::new();
        for (transaction, first_entry) in &round.transactions {
            let is_needed = match self.tombstone(transaction.topic_id) {
                Some(tombstone) => tombstone.lacks_result_of(transaction.producer.id.get()),
                None => self.may_get_report(*first_entry),
            };
            if !is_needed {
                released.push(*transaction);
            }
        }

        released
    }

    /// Returns whether another broker may yet report a deletion that this one knew of when it had read `entry`.
    fn may_get_report(&self, entry: u64) -> bool {
        self.brokers.is_empty() || !self.is_read_by_all(entry.saturating_add(1))
    }
}

fn pending_sources(partition: &DeletedPartition) -> Sources {
    Sources {
        leader_epoch: partition.leader_epoch.get(),
        replicas: partition.replicas.iter().map(|broker| (broker.get(), Upload::Pending)).collect(),
        open_producers: OrdMap::new(),
    }
}
