//! Resolves the partitions and coordinator keys in requests to log ids.

use alloc::sync::Arc;

use ottla_protocol::ErrorCode;
use ottla_protocol::group::coordinator_partition;
use ottla_protocol::ids::{LogId, PartitionId, TopicId};

use super::{Image, Topic, Viewer};

/// A topic reference in a request, by name or by id.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum TopicRef<'a> {
    Name(&'a str),
    Id(TopicId),
}

/// The versions of an API that identify topics by id. Authorization and the API's handler must agree on these versions.
/// Otherwise, a request could be authorized for one topic and served for another.
#[derive(Debug, Clone, Copy)]
pub(crate) struct TopicIds {
    pub(crate) first_version: i16,
}

impl TopicIds {
    pub(crate) const PRODUCE: Self = Self { first_version: 13 };
    pub(crate) const OFFSET_COMMIT: Self = Self { first_version: 10 };
    pub(crate) const OFFSET_FETCH: Self = Self { first_version: 10 };
    /// KIP-1319.
    pub(crate) const TXN_OFFSET_COMMIT: Self = Self { first_version: 6 };

    pub(crate) const fn are_used(self, version: i16) -> bool {
        version >= self.first_version
    }

    /// Identifies the topic of an entry that has fields for both a name and an id.
    pub(crate) const fn topic(self, version: i16, name: &str, id: TopicId) -> TopicRef<'_> {
        if self.are_used(version) { TopicRef::Id(id) } else { TopicRef::Name(name) }
    }
}

impl Viewer<'_> {
    /// Returns a topic that this viewer sees, or the error for an unknown name or id.
    pub(crate) fn find<'a>(self, image: &'a Image, topic: TopicRef<'_>) -> Result<&'a Topic, ErrorCode> {
        let visible = |found: Option<&'a Arc<Topic>>| found.map(Arc::as_ref).filter(|it| self.sees(image, &it.name));
        match topic {
            TopicRef::Name(name) => visible(image.topics.by_name(name)).ok_or(ErrorCode::UnknownTopicOrPartition),
            TopicRef::Id(id) => visible(image.topics.by_id(id)).ok_or(ErrorCode::UnknownTopicId),
        }
    }
}

impl Topic {
    /// Returns the log id of the partition with this index.
    pub(crate) fn log(&self, partition: i32) -> Result<LogId, ErrorCode> {
        let partition = PartitionId::new(partition);
        self.partition(partition).ok_or(ErrorCode::UnknownTopicOrPartition)?;
        Ok(LogId { topic_id: self.id, partition })
    }

    /// Returns the partition of this coordinator topic that stores `key`.
    pub(crate) fn coordinator_log(&self, key: &str) -> Option<LogId> {
        let partitions = i32::try_from(self.partitions.len()).ok()?;
        Some(LogId { topic_id: self.id, partition: coordinator_partition(key, partitions) })
    }
}

/// Returns the log id of a partition that exists for clients, whether or not this node hosts it. Transactions and share
/// groups use this, so a mirror's copy is an error.
pub(crate) fn locate(image: &Image, topic: TopicRef<'_>, partition: i32) -> Result<LogId, ErrorCode> {
    let topic = Viewer::Client.find(image, topic)?;
    Viewer::Client.check_write(image, &topic.name)?;
    topic.log(partition)
}

/// Returns the log id of a partition that `viewer` sees.
pub(crate) fn locate_for(
    viewer: Viewer<'_>,
    image: &Image,
    topic: TopicRef<'_>,
    partition: i32,
) -> Result<LogId, ErrorCode> {
    viewer.find(image, topic)?.log(partition)
}

/// Returns the partition of a coordinator's topic that stores `key`, or `None` if that topic does not exist yet.
pub(crate) fn coordinator_log(image: &Image, topic: &str, key: &str) -> Option<LogId> {
    image.topics.by_name(topic)?.coordinator_log(key)
}
