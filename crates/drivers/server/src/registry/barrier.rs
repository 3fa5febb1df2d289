//! The read barrier, which gives read-your-writes across nodes.
//!
//! A write is acknowledged only after it is committed. Once the registry's local state has reached the leader's current
//! high watermark, it therefore includes every write that was acknowledged before the leader reported that watermark.

use std::time::Duration;

use ottla_protocol::ids::{Offset, TopicId};
use ottla_protocol::records::REGISTRY_CLIENT_ID;
use tokio::time::{Instant, sleep, timeout, timeout_at};

use super::follower::Progress;
use super::topic::{Bound, Topic};
use super::{RETRY_BACKOFF, Registry};
use crate::peers::{Endpoints, Reconnecting};

/// How long to wait for the local state to reach the end of the log. After that, the end is queried again, in case the
/// topic was re-created or truncated.
const FOLLOWER_TIMEOUT: Duration = Duration::from_secs(1);

/// The end of the committed log, or `None` if there is no topic.
type End = Option<(TopicId, Offset)>;

/// Queries the end of the log. Callers that wait together share one query.
#[derive(Debug)]
pub(super) struct Barrier {
    client: Reconnecting,
    /// When the last query started, and its result.
    last: Option<(Instant, Result<End, String>)>,
}

impl Registry {
    /// Waits until the state includes every write that was acknowledged before this call.
    ///
    /// # Errors
    /// The deadline passed. The message is for the client.
    pub(super) async fn catch_up(&self, deadline: Instant) -> Result<(), String> {
        let mut reason = "the request timed out".to_owned();
        let attempts = async {
            while let Err(error) = self.try_catch_up().await {
                reason = error;
                sleep(RETRY_BACKOFF).await;
            }
        };
        let result = timeout_at(deadline, Box::pin(attempts)).await;
        result.map_err(|_| format!("The schema registry cannot read topic {}: {reason}", self.topic.name()))
    }

    async fn try_catch_up(&self) -> Result<(), String> {
        let now = Instant::now();
        let end = self.barrier.lock().await.end_since(now, &self.topic).await?;
        let has_reached = |progress: &Progress| match (progress.position, end) {
            (Some(at), Some((topic_id, offset))) => {
                at.topic_id == topic_id && at.next_offset >= offset && progress.is_loaded
            }
            (position, end) => position.is_none() && end.is_none(),
        };
        let mut progress = self.progress.subscribe();
        if end.is_some() {
            self.needs_follower.notify_one();
        }
        if timeout(FOLLOWER_TIMEOUT, progress.wait_for(has_reached)).await.is_ok() {
            return Ok(());
        }
        Err(progress.borrow().error.clone().unwrap_or_else(|| "it is still loading".to_owned()))
    }
}

impl Barrier {
    pub(super) fn new(endpoints: &Endpoints) -> Self {
        Self { client: Reconnecting::new(REGISTRY_CLIENT_ID, endpoints), last: None }
    }

    /// Returns the result of a query that started after `since`.
    async fn end_since(&mut self, since: Instant, topic: &Topic) -> Result<End, String> {
        if let Some((_, end)) = self.last.as_ref().filter(|(started, _)| *started > since) {
            return end.clone();
        }
        let started = Instant::now();
        let end = self.query(topic).await;
        self.last = Some((started, end.clone()));
        end
    }

    async fn query(&mut self, topic: &Topic) -> Result<End, String> {
        let Some(leader) = topic.leader()? else {
            let exists = topic.exists(&mut self.client).await?;
            return if exists { Err("this node has not loaded the topic metadata".to_owned()) } else { Ok(None) };
        };
        Ok(Some((leader.topic_id, topic.list_offset(&mut self.client, &leader, Bound::HighWatermark).await?)))
    }
}
