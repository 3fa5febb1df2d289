//! The share consumer.

mod builder;
mod state;

use std::fmt;
use std::future::poll_fn;
use std::task::{Context, Poll, ready};

use ottla_client_core::{self as client_core, AcknowledgeType, ShareConsumerConfig, ShareRecord, TopicPartition};
use tokio::task::coop;

pub use self::builder::ShareConsumerBuilder;
pub use self::state::CommitResults;
use self::state::State;
use crate::builder::Builder;
use crate::consumer::Commit;
use crate::driver::{self, Driver};
use crate::error::Result;
use crate::transport::{ConnectionError, Connector};

/// Takes records from topics as a member of a share group (KIP-932). Any number of members can share a partition. The
/// broker locks each record for one member, and delivers it again unless that member accepts or rejects it in time.
///
/// ```no_run
/// # async fn process(_: &ottla_client::ConsumerRecord) -> bool { true }
/// # async fn example() -> ottla_client::Result<()> {
/// use ottla_client::{AcknowledgeType, AcknowledgementMode, ShareConsumer};
///
/// let mut consumer = ShareConsumer::builder("localhost:9092")
///     .group_id("workers")
///     .acknowledgement_mode(AcknowledgementMode::Explicit)
///     .connect()
///     .await?;
/// consumer.subscribe(["jobs"]);
/// for _ in 0..10 {
///     let job = consumer.recv().await?;
///     let outcome = if process(&job).await { AcknowledgeType::Accept } else { AcknowledgeType::Release };
///     consumer.acknowledge(&job, outcome);
/// }
/// consumer.close().await
/// # }
/// ```
///
/// The group's config `share.auto.offset.reset` says where a new group starts: by default at the first record in Ottla,
/// and at the end in Apache Kafka.
///
/// # Acknowledgements
///
/// By default, the next receive call or [`commit`](Self::commit) accepts the received records that the application has
/// not [acknowledged](Self::acknowledge). If records are handed to other tasks, choose the explicit
/// [mode](ShareConsumerBuilder::acknowledgement_mode), in which nothing is accepted implicitly.
///
/// # Dropping
///
/// A dropped consumer [closes](Self::close) in the background.
pub struct ShareConsumer {
    driver: Driver<State>,
    config: ShareConsumerConfig,
}

impl ShareConsumer {
    /// Starts configuring a share consumer. `bootstrap_servers` is a comma-separated list of `host:port`.
    ///
    /// Unlike the Java consumer, it does not create missing topics unless `allow.auto.create.topics` is set.
    pub fn builder(bootstrap_servers: impl AsRef<str>) -> ShareConsumerBuilder {
        Builder::new(bootstrap_servers).set("allow.auto.create.topics", "false")
    }

    /// Replaces the subscription, and joins the group in the background. The consumer waits for topics that do not
    /// exist yet. With no topics, it leaves the group.
    pub fn subscribe(&mut self, topics: impl IntoIterator<Item = impl AsRef<str>>) {
        let topics: Vec<_> = topics.into_iter().collect();
        self.driver.with(|state, now| state.core.subscribe(now, &topics));
    }

    /// Returns the next record. Waits indefinitely for a record, even while no broker is reachable.
    ///
    /// Cancel-safe: if the future is dropped, no record is lost. The consumer still completes its fetch, and the
    /// acquired records wait for the next call until their locks expire.
    ///
    /// # Errors
    /// [`Error::Consume`](crate::Error::Consume) for a problem that needs attention, after which the consumer remains
    /// usable, and [`Error::Closed`](crate::Error::Closed).
    pub async fn recv(&mut self) -> Result<ShareRecord> {
        let mut received = None;
        poll_fn(|cx| self.poll_receive(cx, 1, |record| received = Some(record))).await?;
        Ok(received.expect("`poll_receive` succeeds only with a record"))
    }

    /// Waits like [`Self::recv`], then appends records to `records`, up to the smaller of `limit` and
    /// `max.poll.records`. Returns the number of appended records, which is 0 only if `limit` is 0.
    ///
    /// # Errors
    /// See [`Self::recv`]. A call that fails appends nothing.
    pub async fn recv_many(&mut self, records: &mut Vec<ShareRecord>, limit: usize) -> Result<usize> {
        poll_fn(|cx| self.poll_receive(cx, limit, |record| records.push(record))).await
    }

    /// Queues an acknowledgement. It travels with the next fetch, or by itself after 100 ms. The next
    /// [`commit`](Self::commit) reports whether it succeeded.
    ///
    /// To keep a record for longer than its [lock](ShareRecord::lock_duration_ms), acknowledge it with
    /// [`AcknowledgeType::Renew`] well before the lock expires.
    pub fn acknowledge(&self, record: &ShareRecord, kind: AcknowledgeType) {
        self.driver.with(|state, now| state.core.acknowledge(now, record, kind));
    }

    /// Sends the queued acknowledgements now, and returns the outcome of all acknowledgements since the previous
    /// commit. In implicit mode, it first accepts the received records that are not acknowledged yet.
    ///
    /// The future itself fails only with [`Error::Closed`](crate::Error::Closed).
    pub fn commit(&self) -> Commit<CommitResults> {
        self.driver.with(|state, now| {
            let id = state.core.commit(now);
            state.await_commit(id)
        })
    }

    /// Returns the assigned partitions in sorted order. Other members may have the same partitions.
    #[must_use]
    pub fn assignment(&self) -> Vec<TopicPartition> {
        self.driver.with(|state, _| state.core.assignment())
    }

    /// Returns the member id, by which the cluster's reports name this consumer.
    #[must_use]
    pub fn member_id(&self) -> String {
        self.driver.with(|state, _| state.core.member_id().to_owned())
    }

    /// See [`Consumer::connection_error`](crate::Consumer::connection_error).
    #[must_use]
    pub fn connection_error(&self) -> Option<ConnectionError> {
        self.driver.recent_connection_error(&self.config.client)
    }

    /// Returns the consumer's configuration.
    #[must_use]
    pub const fn config(&self) -> &ShareConsumerConfig {
        &self.config
    }

    /// Sends the queued acknowledgements, releases all other records, leaves the group and disconnects, within about
    /// `request.timeout.ms`. It accepts nothing implicitly, so in implicit mode call [`Self::commit`] first.
    ///
    /// # Errors
    /// Fails if an acknowledgement since the last commit has failed. The consumer is closed regardless.
    pub async fn close(self) -> Result<()> {
        let commit = self.driver.with(|state, now| {
            let id = state.core.close(now);
            state.await_commit(id)
        });

        self.driver.stopped().await;
        commit.await?.into_result()
    }

    fn start(config: ShareConsumerConfig, connector: Connector) -> Result<Self> {
        let core = client_core::ShareConsumer::new(config.clone(), driver::seed()?)?;
        Ok(Self { driver: Driver::spawn(State::new(core), &config.client, connector)?, config })
    }

    fn poll_receive(&self, cx: &mut Context<'_>, limit: usize, sink: impl FnMut(ShareRecord)) -> Poll<Result<usize>> {
        // Yield periodically, so that a loop over buffered records does not starve the background task.
        let budget = ready!(coop::poll_proceed(cx));

        let result = ready!(self.driver.poll_until(cx, |state, now| match state.errors.pop_front() {
            Some(error) => Some(Err(error.into())),
            None => {
                let count = state.core.receive(now, limit, sink);
                (count > 0 || limit == 0).then_some(Ok(count))
            }
        }));

        budget.made_progress();
        Poll::Ready(result?)
    }
}

impl fmt::Debug for ShareConsumer {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("ShareConsumer").field("group_id", &self.config.group_id).finish_non_exhaustive()
    }
}
