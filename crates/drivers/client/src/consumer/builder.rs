//! The typed settings of a consumer.

use std::time::Duration;

use ottla_client_core::{Assignor, AutoOffsetReset, ConsumerConfig, GroupProtocol, IsolationLevel};

use super::Consumer;
use crate::builder::Builder;
use crate::error::Result;

/// Configures a [`Consumer`]. [`ConsumerConfig`] lists all properties that [`Builder::set`] accepts.
pub type ConsumerBuilder = Builder<ConsumerConfig>;

impl ConsumerBuilder {
    /// Sets `group.id`. The members of a group share the partitions of their topics, and resume at the group's
    /// committed offsets. Without a group, the consumer reads all partitions and commits nothing.
    pub fn group_id(self, id: impl AsRef<str>) -> Self {
        self.set("group.id", id)
    }

    /// Sets `group.instance.id`, which makes the consumer a static member (KIP-345). It keeps its partitions if it
    /// restarts within the session timeout. The id must be unique in the group.
    pub fn group_instance_id(self, id: impl AsRef<str>) -> Self {
        self.set("group.instance.id", id)
    }

    /// Sets `group.protocol`. The default is the classic protocol, which every cluster supports.
    pub fn group_protocol(self, protocol: GroupProtocol) -> Self {
        self.edit(|config| config.group_protocol = protocol)
    }

    /// Sets `partition.assignment.strategy`, for the classic protocol. All members of the group must support it. The
    /// default is [`Assignor::Range`], which the Java consumer and librdkafka support by default.
    pub fn assignor(self, assignor: Assignor) -> Self {
        self.edit(|config| config.assignor = assignor)
    }

    /// Sets `auto.offset.reset`: where to start without a committed offset, and where to continue if the position is
    /// out of range. The default is [`AutoOffsetReset::Latest`], which skips all existing records.
    pub fn auto_offset_reset(self, reset: AutoOffsetReset) -> Self {
        self.edit(|config| config.auto_offset_reset = reset)
    }

    /// Sets `isolation.level`. The default is [`IsolationLevel::ReadUncommitted`], which includes aborted transactions.
    pub fn isolation_level(self, level: IsolationLevel) -> Self {
        self.edit(|config| config.isolation_level = level)
    }

    /// Sets `enable.auto.commit`. The default is true. See [Commits](Consumer#commits).
    pub fn auto_commit(self, is_enabled: bool) -> Self {
        self.edit(|config| config.enable_auto_commit = is_enabled)
    }

    /// Sets `auto.commit.interval.ms`. After a crash, the records consumed since the last commit, up to about one
    /// interval's worth, are delivered again. The default is 5 seconds.
    pub fn auto_commit_interval(self, interval: Duration) -> Self {
        self.set_ms("auto.commit.interval.ms", interval)
    }

    /// Sets `session.timeout.ms`, after which a classic group reassigns the partitions of a crashed member. The default
    /// is 45 seconds.
    pub fn session_timeout(self, timeout: Duration) -> Self {
        self.set_ms("session.timeout.ms", timeout)
    }

    /// Sets `max.poll.interval.ms`. A member that does not call [`Consumer::recv`] for this long loses its partitions.
    /// The default is 5 minutes.
    pub fn max_poll_interval(self, interval: Duration) -> Self {
        self.set_ms("max.poll.interval.ms", interval)
    }

    /// Sets `fetch.max.wait.ms`, how long a broker holds a fetch for which it has no records. New records end the wait
    /// at once, but a seek or a resume has to wait until the pending fetch returns. The default is 500 milliseconds.
    pub fn fetch_max_wait(self, wait: Duration) -> Self {
        self.set_ms("fetch.max.wait.ms", wait)
    }

    /// Sets `enable.partition.eof`, which enables [`ConsumerEvent::PartitionEnd`](super::ConsumerEvent::PartitionEnd).
    /// The default is false.
    pub fn partition_end_events(self, is_enabled: bool) -> Self {
        self.edit(|config| config.enable_partition_eof = is_enabled)
    }

    /// Creates the consumer, which connects in the background.
    ///
    /// # Errors
    /// Fails if the configuration is invalid, or outside a tokio runtime.
    pub fn build(self) -> Result<Consumer> {
        let (config, connector) = self.finish()?;
        Consumer::start(config, connector)
    }

    /// Creates the consumer, and waits until a broker has responded.
    ///
    /// # Errors
    /// Like [`Self::build`], and [`Error::Connection`](crate::Error::Connection) as soon as every bootstrap address has
    /// failed once, or authentication or a certificate check has failed.
    pub async fn connect(self) -> Result<Consumer> {
        let consumer = self.build()?;
        consumer.driver.bootstrap().await.map(|()| consumer)
    }
}
