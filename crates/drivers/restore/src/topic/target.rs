//! Repeats the requests that fill a hidden topic, until the client's timeout.

use std::cell::RefCell;
use std::sync::Arc;

use ottla_admin::hidden::Writer;
use ottla_admin::{Admin, Error, Metadata, Result};
use ottla_client_core::TopicPartition;
use ottla_protocol::ErrorCode;
use ottla_protocol::ids::{PartitionId, TopicId};

/// A topic that only this restore can see.
pub(super) struct HiddenTopic<'a> {
    /// A client whose id is the topic's `ottla.restore.id`.
    admin: &'a Admin,
    name: Arc<str>,
    pub(super) id: TopicId,
    /// Has the leaders as last seen. All partitions share a lookup, because its response lists them all.
    writer: RefCell<Writer>,
}

impl<'a> HiddenTopic<'a> {
    pub(super) async fn open(admin: &'a Admin, name: &str) -> Result<Self> {
        let metadata =
            admin.repeat(admin.api_timeout(), Error::is_retriable, async || look_up(admin, name).await).await?;
        let writer = RefCell::new(Writer::new(admin, &metadata));
        Ok(Self { admin, name: name.into(), id: metadata.topic_id(name), writer })
    }

    pub(super) fn writer(&self) -> Writer {
        self.writer.borrow().clone()
    }

    /// Repeats `step` with the current leaders. Unlike an admin call, this also waits for a broker that does not know
    /// the topic yet.
    pub(super) async fn retry<T>(&self, mut step: impl AsyncFnMut(Writer) -> Result<T>) -> Result<T> {
        let attempt = async || {
            let result = step(self.writer()).await;
            if result.is_err()
                && let Ok(metadata) = look_up(&self.admin.without_retries(), &self.name).await
                && metadata.topic_id(&self.name) == self.id
            {
                self.writer.replace(Writer::new(self.admin, &metadata));
            }
            result
        };
        self.admin.repeat(self.admin.api_timeout(), Error::is_retriable, attempt).await
    }

    pub(super) fn partition(&self, partition: PartitionId) -> TopicPartition {
        TopicPartition { topic: Arc::clone(&self.name), partition }
    }
}

async fn look_up(admin: &Admin, name: &str) -> Result<Arc<Metadata>> {
    let topic = admin.describe_topic(name).await?;
    topic.id.ok_or(ErrorCode::UnknownTopicId)?;
    Ok(Arc::new(Metadata { topics: vec![topic], ..Metadata::default() }))
}
