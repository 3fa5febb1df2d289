//! The typed settings of a share consumer.

use std::time::Duration;

use ottla_client_core::{AcknowledgementMode, AcquireMode, ShareConsumerConfig};

use super::ShareConsumer;
use crate::builder::Builder;
use crate::error::Result;

/// Configures a [`ShareConsumer`]. [`ShareConsumerConfig`] lists all properties that [`Builder::set`] accepts.
pub type ShareConsumerBuilder = Builder<ShareConsumerConfig>;

impl ShareConsumerBuilder {
    /// Sets `group.id`, which is required. A consumer group and a share group cannot have the same id.
    pub fn group_id(self, id: impl AsRef<str>) -> Self {
        self.set("group.id", id)
    }

    /// Sets `share.acknowledgement.mode`. The default is [`AcknowledgementMode::Implicit`].
    pub fn acknowledgement_mode(self, mode: AcknowledgementMode) -> Self {
        self.edit(|config| config.acknowledgement_mode = mode)
    }

    /// Sets `share.acquire.mode`. The default is [`AcquireMode::BatchOptimized`]. Choose [`AcquireMode::RecordLimit`]
    /// if records take long to process, so that no record spends its lock waiting for the application.
    pub fn acquire_mode(self, mode: AcquireMode) -> Self {
        self.edit(|config| config.acquire_mode = mode)
    }

    /// Sets `fetch.max.wait.ms`, how long a broker holds a fetch for which it has no records. Acknowledgements and
    /// [`ShareConsumer::close`] have to wait until the pending fetch returns. The default is 500 milliseconds.
    pub fn fetch_max_wait(self, wait: Duration) -> Self {
        self.set_ms("fetch.max.wait.ms", wait)
    }

    /// Creates the consumer, which connects in the background.
    ///
    /// # Errors
    /// Fails if the configuration is invalid, or outside a tokio runtime.
    pub fn build(self) -> Result<ShareConsumer> {
        let (config, connector) = self.finish()?;
        ShareConsumer::start(config, connector)
    }

    /// Creates the consumer, and waits until a broker has responded.
    ///
    /// # Errors
    /// See [`ConsumerBuilder::connect`](crate::ConsumerBuilder::connect).
    pub async fn connect(self) -> Result<ShareConsumer> {
        let consumer = self.build()?;
        consumer.driver.bootstrap().await.map(|()| consumer)
    }
}
