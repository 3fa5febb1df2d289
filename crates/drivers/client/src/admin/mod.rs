//! The admin client, and the arguments and results of its calls.
//!
//! ```no_run
//! # async fn example() -> ottla_client::Result<()> {
//! use ottla_client::admin::{NewTopic, OffsetSpec};
//! use ottla_client::{Admin, IsolationLevel};
//!
//! let admin = Admin::builder("localhost:9092").connect().await?;
//! admin.create_topic(NewTopic::new("orders").partitions(3).config("retention.ms", "86400000")).await?;
//!
//! let topic = admin.describe_topic("orders").await?;
//! let ends = topic.topic_partitions().map(|partition| (partition, OffsetSpec::Latest));
//! for (partition, end) in admin.list_offsets(ends, IsolationLevel::ReadUncommitted).await {
//!     println!("{partition} ends at {:?}", end?);
//! }
//! # Ok(()) }
//! ```
//!
//! [`call`](AdminCalls::call) sends any other request:
//!
//! ```no_run
//! # async fn example(admin: ottla_client::Admin) -> ottla_client::Result<()> {
//! use ottla_client::protocol::messages::ListGroupsRequest;
//! use ottla_client::{Error, Target};
//!
//! for broker in admin.brokers().await? {
//!     let response = admin.call(Target::Broker(broker.id), ListGroupsRequest::default()).await?;
//!     Error::check(response.error_code, None)?;
//!     println!("broker {} coordinates {} groups", broker.id, response.groups.len());
//! }
//! # Ok(()) }
//! ```

mod calls;
mod link;
mod passwords;
mod probe;

use std::ops::Deref;
use std::sync::Arc;
use std::time::Duration;

pub use ottla_admin::{
    Admin as AdminCalls, BrokerDescription, ConfigEntry, ConfigResource, ConfigSource, ConfigSynonym,
    ControllerListener, CreatedTopic, Election, Feature, FeatureUpdate, LogDir, Metadata, NewTopic,
    PartitionDescription, ProducerState, Quorum, QuorumReplica, Reassignment, Results, ScramUser, TopicDescription,
    TransactionDescription, TransactionListing, only,
};
pub use ottla_client_core::requests::ShareOffset;
use ottla_client_core::{self as client_core, AdminConfig, Broker};
pub use ottla_client_core::{
    GroupDescription, GroupListing, GroupType, MemberDescription, Request, Tasks, VersionedRequest,
};
pub use ottla_protocol::fetch::OffsetSpec;

use self::calls::Calls;
use self::link::Link;
pub use self::probe::Probe;
use crate::builder::Builder;
use crate::driver::{self, Driver};
use crate::error::Result;
use crate::transport::Connector;

/// Configures an [`Admin`].
pub type AdminBuilder = Builder<AdminConfig>;

impl AdminBuilder {
    /// Sets `default.api.timeout.ms`, the time limit of a typed call including its retries. The default is 60 seconds.
    pub fn api_timeout(self, timeout: Duration) -> Self {
        self.set_ms("default.api.timeout.ms", timeout)
    }

    /// Creates the client, which connects in the background.
    ///
    /// # Errors
    /// Fails if the configuration is invalid, or outside a tokio runtime.
    pub fn build(self) -> Result<Admin> {
        let (config, connector) = self.finish()?;
        config.validate()?;
        let core = client_core::Admin::new(config.client.clone(), driver::seed()?)?;
        let driver = Driver::spawn(Calls::new(core), &config.client, connector.clone())?;
        Ok(Admin::new(Link::new(Arc::new(driver), Probe::default()), config, connector))
    }

    /// Creates the client, and waits until a broker has responded.
    ///
    /// # Errors
    /// Like [`Self::build`], and [`Connection`](crate::Error::Connection) as soon as every bootstrap address has
    /// failed once, or authentication or a certificate check has failed.
    pub async fn connect(self) -> Result<Admin> {
        let admin = self.build()?;
        admin.link.driver.bootstrap().await.map(|()| admin)
    }
}

/// Inspects and changes a cluster. Clones share their connections, which close when the last clone is dropped.
///
/// It dereferences to [`AdminCalls`], which has the typed calls.
#[derive(Debug, Clone)]
pub struct Admin {
    calls: AdminCalls,
    link: Arc<Link>,
    connector: Connector,
}

impl Deref for Admin {
    type Target = AdminCalls;

    fn deref(&self) -> &AdminCalls {
        &self.calls
    }
}

impl Admin {
    fn new(link: Link, config: AdminConfig, connector: Connector) -> Self {
        let link = Arc::new(link);
        Self { calls: AdminCalls::new(Arc::<Link>::clone(&link), config), link, connector }
    }

    /// Returns the TLS and SASL settings with which this client connects.
    #[must_use]
    pub const fn connector(&self) -> &Connector {
        &self.connector
    }

    /// Starts configuring a client. `bootstrap_servers` is a comma-separated list of `host:port`.
    pub fn builder(bootstrap_servers: impl AsRef<str>) -> AdminBuilder {
        Builder::new(bootstrap_servers)
    }

    /// Starts configuring another client with the same settings and credentials, but other bootstrap servers.
    pub fn rebuild(&self, bootstrap_servers: impl AsRef<str>) -> AdminBuilder {
        let builder = Builder::from_config(self.config().clone()).connector(self.connector.clone());
        builder.set("bootstrap.servers", bootstrap_servers)
    }

    /// Returns a client with the same connections, whose typed calls give up after `timeout` at the latest.
    #[must_use]
    pub fn limited_to(&self, timeout: Duration) -> Self {
        Self { calls: self.calls.limited_to(timeout), ..self.clone() }
    }

    /// Returns how long this client or one of its clones has been waiting for the active controller, or `None` if it
    /// is not waiting. Without an active controller, a broker holds such a request until it times out.
    #[must_use]
    pub fn controller_wait(&self) -> Option<Duration> {
        self.link.driver.with(|calls, _| calls.oldest_forwarded()).map(|started_at| started_at.elapsed())
    }

    /// Returns the live brokers from the cached metadata, ordered by id. The first call waits for that metadata.
    ///
    /// # Errors
    /// Fails if no bootstrap address is reachable, or after `request.timeout.ms`.
    pub async fn brokers(&self) -> Result<Vec<Broker>> {
        self.link.driver.bootstrap().await?;

        let known = self.link.driver.until(|calls, _| {
            let brokers: Vec<_> = calls.core.brokers().cloned().collect();
            (!brokers.is_empty()).then_some(brokers)
        });

        let timeout = Duration::from_millis(self.config().client.request_timeout_ms.into());
        tokio::time::timeout(timeout, known)
            .await
            .map_err(|_| self.link.driver.timed_out("fetching the list of brokers"))?
    }

    /// Refreshes the cached metadata in the background, without waiting for `metadata.max.age.ms`.
    pub fn refresh_brokers(&self) {
        self.link.driver.with(|calls, now| calls.core.refresh_brokers(now));
    }
}
