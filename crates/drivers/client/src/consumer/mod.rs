//! The consumer.

mod builder;
mod commit;
mod event;
mod pattern;
mod position;
mod receive;
mod state;

use std::collections::BTreeSet;
use std::fmt;

use ottla_client_core::{self as client_core, ConsumerConfig, GroupMetadata, Now, TopicPartition};

pub use self::builder::ConsumerBuilder;
pub use self::commit::Commit;
pub use self::event::{ConsumerEvent, Rebalance};
pub use self::pattern::TopicPattern;
use self::state::State;
use crate::builder::Builder;
use crate::driver::{self, Driver};
pub use crate::error::ConsumeError;
use crate::error::{Error, Result};
use crate::transport::{ConnectionError, Connector};

type RebalanceCallback = Box<dyn FnMut(&mut Consumer, &Rebalance) + Send>;

/// Reads records from topics, alone or as a member of a group.
///
/// ```no_run
/// # async fn example() -> ottla_client::Result<()> {
/// use ottla_client::{AutoOffsetReset, Consumer};
///
/// let mut consumer = Consumer::builder("localhost:9092")
///     .group_id("billing")
///     .auto_offset_reset(AutoOffsetReset::Earliest)
///     .connect()
///     .await?;
/// consumer.subscribe(["orders"])?;
/// for _ in 0..10 {
///     let record = consumer.recv().await?;
///     println!("{} at offset {}: {:?}", record.partition, record.offset, record.value);
/// }
/// consumer.close().await
/// # }
/// ```
///
/// A background task fetches ahead, sends heartbeats and follows leaders and coordinators as they move. The assignment
/// changes only while the application is receiving, never while it processes a record.
///
/// # Commits
///
/// By default, a consumer with a group commits automatically: periodically, before it gives up a partition, and in
/// [`close`](Self::close). Receiving a record does not yet make it part of these commits. An automatic commit covers
/// the record only once the application *makes its next receive call or closes the consumer*. A loop that finishes each
/// record before it receives the next one therefore processes every record at least once.
///
/// If records are handed to other tasks, turn [`auto_commit`](ConsumerBuilder::auto_commit) off and call
/// [`commit_offsets`](Self::commit_offsets) for the finished ones.
///
/// # Dropping
///
/// A dropped consumer leaves its group in the background. It makes no final commit, because the application may have
/// failed in the middle of a record.
pub struct Consumer {
    driver: Driver<State>,
    config: ConsumerConfig,
    on_rebalance: Option<RebalanceCallback>,
}

impl Consumer {
    /// Starts configuring a consumer. `bootstrap_servers` is a comma-separated list of `host:port`.
    ///
    /// Unlike the Java consumer, it does not create missing topics unless `allow.auto.create.topics` is set.
    pub fn builder(bootstrap_servers: impl AsRef<str>) -> ConsumerBuilder {
        Builder::new(bootstrap_servers).set("allow.auto.create.topics", "false")
    }

    /// Replaces the subscription. With a `group.id`, the consumer joins the group during the next receive call, and
    /// reads its share of the partitions. Without one, it reads all partitions. It waits for topics that do not exist
    /// yet.
    ///
    /// # Errors
    /// Fails after [`Self::assign`].
    pub fn subscribe(&mut self, topics: impl IntoIterator<Item = impl AsRef<str>>) -> Result<()> {
        let topics: Vec<_> = topics.into_iter().collect();
        check_selection(self.driver.with(|state, now| state.core.subscribe(now, &topics)))
    }

    /// Like [`Self::subscribe`], for all topics that match, except internal ones. The consumer notices new topics
    /// within `metadata.max.age.ms`.
    ///
    /// # Errors
    /// Fails after [`Self::assign`].
    pub fn subscribe_pattern(&mut self, pattern: TopicPattern) -> Result<()> {
        check_selection(
            self.driver.with(|state, now| state.core.subscribe_matching(now, move |it| pattern.matches(it))),
        )
    }

    /// Reads exactly these partitions, without joining a group. It takes effect at once, so a seek can follow. With a
    /// `group.id`, the consumer still starts at the group's committed offsets and commits offsets for the group. Such
    /// commits succeed only while the group has no members. Like a receive call, this call marks all records received
    /// so far as processed.
    ///
    /// ```no_run
    /// # async fn example(mut consumer: ottla_client::Consumer) -> ottla_client::Result<()> {
    /// use ottla_client::{Offset, SeekTo, TopicPartition};
    ///
    /// let partition = TopicPartition::new("orders", 0);
    /// consumer.assign([partition.clone()])?;
    /// consumer.seek(&partition, SeekTo::Offset(Offset::new(42)))?;
    /// let record = consumer.recv().await?;
    /// # Ok(()) }
    /// ```
    ///
    /// # Errors
    /// Fails after a subscription.
    pub fn assign(&mut self, partitions: impl IntoIterator<Item = TopicPartition>) -> Result<()> {
        let partitions: BTreeSet<_> = partitions.into_iter().collect();
        self.driver.with(|state, now| {
            check_selection(state.core.assign(now, partitions.iter().cloned()))?;
            state.drop_notices(|partition| !partitions.contains(partition));
            Ok(())
        })
    }

    /// Returns the assigned partitions in sorted order.
    #[must_use]
    pub fn assignment(&self) -> Vec<TopicPartition> {
        self.driver.with(|state, _| state.core.assignment().cloned().collect())
    }

    /// Returns the group metadata that a transactional producer needs to commit this consumer's
    /// [positions](Self::positions) (KIP-447). Returns `None` without a `group.id`, and while a subscribed consumer is
    /// not a member of its group. In the second case, an open transaction must be aborted.
    #[must_use]
    pub fn group_metadata(&self) -> Option<GroupMetadata> {
        self.driver.with(|state, _| state.core.group_metadata())
    }

    /// Returns the latest connection failure, if it occurred within three times `reconnect.backoff.max.ms`. The
    /// consumer retries forever, so use this method to distinguish an outage from an idle topic.
    #[must_use]
    pub fn connection_error(&self) -> Option<ConnectionError> {
        self.driver.recent_connection_error(&self.config.client)
    }

    /// Returns the consumer's configuration.
    #[must_use]
    pub const fn config(&self) -> &ConsumerConfig {
        &self.config
    }

    /// Runs the rebalance callback, makes the final automatic commit, waits for all commits, leaves the group and
    /// disconnects, within about `request.timeout.ms`. A static member's partitions stay reserved for its restart.
    ///
    /// # Errors
    /// Fails if the final automatic commit does; see [`Commit`]. The consumer is closed regardless.
    pub async fn close(self) -> Result<()> {
        self.close_with(client_core::Consumer::close).await
    }

    /// Like [`Self::close`], but a static member also leaves, so that its partitions move at once (KIP-1092).
    ///
    /// # Errors
    /// See [`Self::close`].
    pub async fn close_and_leave(self) -> Result<()> {
        self.close_with(client_core::Consumer::close_and_leave).await
    }

    fn start(config: ConsumerConfig, connector: Connector) -> Result<Self> {
        let core = client_core::Consumer::new(config.clone(), driver::seed()?)?;
        Ok(Self { driver: Driver::spawn(State::new(core), &config.client, connector)?, config, on_rebalance: None })
    }

    async fn close_with(mut self, close: fn(&mut client_core::Consumer, Now)) -> Result<()> {
        self.driver.with(|state, _| state.release_all());
        while let Some(notice) = self.driver.with(|state, _| state.notices.pop_front()) {
            notice.iter().for_each(|event| self.run_callback(event));
        }

        // The final commit is explicit, so that its outcome can be returned.
        let commit = (self.config.enable_auto_commit && self.config.has_group()).then(|| self.commit());
        let Self { driver, .. } = self;
        driver.with(|state, now| {
            state.core.disable_auto_commit();
            close(&mut state.core, now);
        });

        driver.stopped().await;
        if let Some(commit) = commit { commit.await } else { Ok(()) }
    }
}

impl fmt::Debug for Consumer {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Consumer").field("group_id", &self.config.group_id).finish_non_exhaustive()
    }
}

fn check_selection(is_accepted: bool) -> Result<()> {
    let rule = "a consumer either subscribes to topics or is assigned partitions, and cannot switch";
    if is_accepted { Ok(()) } else { Err(Error::InvalidArgument(rule.into())) }
}
