//! Finds the records that dead letters stand for.

use std::sync::Arc;

use ottla_client::{Admin, ErrorCode, TopicPartition};
use ottla_collections::{OrdMap, OrdSet};
use ottla_protocol::ids::TopicId;

use super::headers::Source;
use super::letter::{DeadLetter, RecordId, Status};
use crate::records::{Lookup, Match, ReadError};

/// A dead letter that is this much later than a handled one for the same record is no duplicate. The group has probably
/// been reset, and the record has failed again.
const DUPLICATE_MS: u64 = 600_000;

/// Finds the source records of dead letters, which it must see in the order of their topic.
pub(super) struct Resolver<'a> {
    admin: &'a Admin,
    consumed: &'a OrdSet<TopicPartition>,
    lookup: Lookup,
    topic_ids: OrdMap<Arc<str>, Option<TopicId>>,
    /// The timestamp of the last dead letter of each record, or `None` if that dead letter is selected.
    seen: OrdMap<RecordId, Option<i64>>,
}

impl<'a> Resolver<'a> {
    /// Only the records of `consumed` are read.
    pub(super) fn new(admin: &'a Admin, consumed: &'a OrdSet<TopicPartition>) -> Self {
        Self { admin, consumed, lookup: Lookup::new(admin.clone()), topic_ids: OrdMap::new(), seen: OrdMap::new() }
    }

    /// Remembers a dead letter that an earlier redrive has handled, because a later one may duplicate it.
    pub(super) fn remember(&mut self, letter: &DeadLetter) {
        if let Some(record) = letter.record_id() {
            self.seen.insert(record, Some(letter.timestamp_ms));
        }
    }

    /// Sets the status and the content of a dead letter. Returns the size of its source record.
    pub(super) async fn resolve(&mut self, letter: &mut DeadLetter, warnings: &mut OrdSet<String>) -> usize {
        let Some(source) = letter.source.clone() else { return 0 };
        let found = if !self.consumed.contains(&source.partition) {
            if !letter.names_group {
                return 0;
            }

            // The group's offsets omit the topics that the user may not describe. Those dead letters may be valid.
            match self.admin.describe_topic(&source.partition.topic).await {
                Err(error) if error.code() == Some(ErrorCode::TopicAuthorizationFailed) => Err(error.into()),
                _ => return 0,
            }
        } else if self.select(letter) {
            self.find(&source).await
        } else {
            letter.status = Status::Duplicate;
            return 0;
        };

        let size_bytes = found.iter().flat_map(|(found, _)| found).map(Match::size_bytes).sum();
        let why = found.map(|(found, topic_id)| letter.resolve(found, topic_id)).err().map(|error| error.to_string());
        if why.is_some() || letter.status == Status::Unreadable {
            letter.status = Status::Unreadable;
            let why = why.unwrap_or_else(|| "a transaction is still open".into());
            warnings.insert(format!("cannot read the source records in {}: {why}", source.partition));
        }

        size_bytes
    }

    /// Notes that the record of a dead letter is selected. Returns `false` if an earlier dead letter stands for it.
    fn select(&mut self, letter: &DeadLetter) -> bool {
        match letter.record_id().and_then(|record| self.seen.insert(record, None)) {
            None => true,
            Some(None) => false,
            Some(Some(handled_ms)) => handled_ms.abs_diff(letter.timestamp_ms) >= DUPLICATE_MS,
        }
    }

    /// Returns the record that is now at a position, and the id of its topic.
    async fn find(&mut self, source: &Source) -> Result<(Option<Match>, Option<TopicId>), ReadError> {
        let Some(offset) = source.offset else { return Ok((None, None)) };
        let found = self.lookup.get(&source.partition, offset).await?;

        let topic = &source.partition.topic;
        if found.is_some() && !self.topic_ids.contains_key(topic) {
            self.topic_ids.insert(topic.clone(), self.admin.describe_topic(topic).await?.id);
        }
        Ok((found, self.topic_ids.get(topic).copied().flatten()))
    }
}
