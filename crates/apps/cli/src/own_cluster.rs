//! How the clients that `ottla start` runs reach the nodes of the same process.

use std::time::Duration;

use ottla_access::scram::{ITERATIONS, ScramMechanism};
use ottla_client::transport::Connector;
use ottla_client::{Admin, AdminConfig, Builder, ProducerConfig, Settings};
use ottla_collections::OrdMap;
use ottla_operations::contents::Contents;
use ottla_operations::registry::{Location, Registry};
use ottla_protocol::ids::TopicId;

use crate::error::{Error, Result};

const REGISTRY_TIMEOUT: Duration = Duration::from_secs(30);

/// The addresses of a cluster that has just started, and the admin's client settings.
#[derive(Clone, Copy)]
#[allow(missing_debug_implementations, reason = "the properties can include a password")]
pub struct OwnCluster<'a> {
    /// `bootstrap.servers`.
    pub bootstrap: &'a str,
    /// Only the security settings are used. They apply to both the brokers and the schema registry.
    pub properties: &'a [(String, String)],
    /// `client.id`, unless a client sets its own.
    pub client_id: &'a str,
}

impl OwnCluster<'_> {
    /// Runs [`Contents::create`]. Empty contents need no connection.
    ///
    /// # Errors
    /// Names the first entry that the cluster rejects.
    pub async fn create(self, contents: &Contents, registry: Option<Registry>) -> Result<(), String> {
        if contents.is_empty() {
            return Ok(());
        }

        let admin = self.admin().await.map_err(|error| error.to_string())?;
        let result = contents.create(admin, registry, self.builder::<ProducerConfig>()).await;
        result.map_err(|error| Error::from(error).to_string())
    }

    /// Runs [`Contents::topic_ids`]. Empty contents need no connection.
    ///
    /// # Errors
    /// The cluster does not respond.
    pub async fn topic_ids(self, contents: &Contents) -> Result<OrdMap<String, TopicId>, String> {
        if contents.is_empty() {
            return Ok(OrdMap::new());
        }

        let admin = self.admin().await.map_err(|error| error.to_string())?;
        contents.topic_ids(&admin).await.map_err(|error| error.to_string())
    }

    /// Creates a user with all SCRAM mechanisms, or replaces its password.
    ///
    /// # Errors
    /// The cluster does not respond, or rejects the change.
    pub async fn set_password(self, user: &str, password: &str) -> Result<(), String> {
        let admin = self.admin().await.map_err(|error| error.to_string())?;
        let result = admin.set_password(user, ScramMechanism::ALL, password, *ITERATIONS.start()).await;
        result.map_err(|error| error.to_string())
    }

    pub(crate) fn builder<C: Settings>(self) -> Builder<C> {
        let security = self.properties.iter().filter(|(key, _)| Connector::is_property(key));
        Builder::new(self.bootstrap).set("client.id", self.client_id).set_all(security.cloned())
    }

    /// Returns an admin client with a short backoff, because a test waits for it.
    pub(crate) async fn admin(self) -> Result<Admin> {
        let builder = self.builder::<AdminConfig>().set("retry.backoff.ms", "5").set("retry.backoff.max.ms", "100");
        builder.connect().await.map_err(|error| Error::from(error).context("this needs a running node"))
    }

    pub(crate) fn registry(self, url: &str) -> Result<Registry> {
        let properties = self.properties.iter().cloned().collect();
        Ok(Registry::new(url, Location::Brokers, &properties, REGISTRY_TIMEOUT)?)
    }
}
