//! The builder that configures any client.

use std::collections::BTreeMap;
use std::fmt;
use std::time::Duration;

use ottla_client_core::{AdminConfig, ConfigError, ConsumerConfig, ProducerConfig, ShareConsumerConfig};

use crate::error::Result;
use crate::transport::Connector;

/// The configuration of one kind of client.
pub trait Settings: Default {
    /// Sets a value by its Kafka property name.
    ///
    /// # Errors
    /// Fails if the name is unknown or the value is invalid.
    fn set(&mut self, key: &str, value: &str) -> Result<(), ConfigError>;
}

macro_rules! impl_settings {
    ($($config:ty),*) => {$(
        impl Settings for $config {
            fn set(&mut self, key: &str, value: &str) -> Result<(), ConfigError> {
                Self::set(self, key, value)
            }
        }
    )*};
}

impl_settings!(AdminConfig, ConsumerConfig, ProducerConfig, ShareConsumerConfig);

/// Configures and creates a client. Later calls override earlier ones. The first invalid setting is reported when the
/// client is created.
///
/// ```no_run
/// # async fn example() -> ottla_client::Result<()> {
/// use ottla_client::Admin;
///
/// let admin = Admin::builder("localhost:9092").client_id("audit").set("retry.backoff.ms", "250").connect().await?;
/// # Ok(()) }
/// ```
#[derive(Clone)]
#[must_use = "a builder does nothing until `build` or `connect` is called"]
pub struct Builder<C> {
    config: C,
    /// The properties of the [`Connector`]. They contain secrets, so they are not part of `config`.
    security: BTreeMap<String, String>,
    connector: Option<Connector>,
    error: Option<ConfigError>,
}

impl<C: Settings> Builder<C> {
    /// Starts from Kafka's defaults. `bootstrap_servers` is a comma-separated list of `host:port`.
    pub fn new(bootstrap_servers: impl AsRef<str>) -> Self {
        Self::from_config(C::default()).set("bootstrap.servers", bootstrap_servers)
    }

    /// Starts from a complete configuration.
    pub const fn from_config(config: C) -> Self {
        Self { config, security: BTreeMap::new(), connector: None, error: None }
    }

    /// Sets a value by its Kafka property name. An unknown name is an error. `security.protocol`, `ssl.*` and `sasl.*`
    /// are accepted too. Their values, and the files that they name, are read when the client is created.
    pub fn set(mut self, key: impl AsRef<str>, value: impl AsRef<str>) -> Self {
        let key = key.as_ref();
        let value = value.as_ref();
        let result = if Connector::is_property(key) {
            self.security.insert(key.into(), value.into());
            Connector::check_key(key).map_err(ConfigError::from)
        } else {
            self.config.set(key, value)
        };
        self.error = self.error.or(result.err());
        self
    }

    /// Calls [`Self::set`] for each name and value.
    pub fn set_all(self, properties: impl IntoIterator<Item = (impl AsRef<str>, impl AsRef<str>)>) -> Self {
        properties.into_iter().fold(self, |builder, (key, value)| builder.set(key, value))
    }

    /// Opens connections with `connector`, which replaces `security.protocol`, `ssl.*` and `sasl.*`. Clients that share
    /// a connector share its certificates and its OAuth token.
    pub fn connector(self, connector: Connector) -> Self {
        Self { connector: Some(connector), ..self }
    }

    /// Sets `client.id`, which names the application in the brokers' logs, metrics and quotas.
    pub fn client_id(self, id: impl AsRef<str>) -> Self {
        self.set("client.id", id)
    }

    /// Sets `request.timeout.ms`, the time to wait for one response. The default is 30 seconds.
    pub fn request_timeout(self, timeout: Duration) -> Self {
        self.set_ms("request.timeout.ms", timeout)
    }

    pub(crate) fn set_ms(self, key: &str, duration: Duration) -> Self {
        self.set(key, duration.as_millis().to_string())
    }

    pub(crate) fn edit(mut self, edit: impl FnOnce(&mut C)) -> Self {
        edit(&mut self.config);
        self
    }

    pub(crate) fn finish(self) -> Result<(C, Connector)> {
        self.error.map_or(Ok(()), Err)?;
        Ok((self.config, self.connector.map_or_else(|| Connector::from_properties(&self.security), Ok)?))
    }
}

impl<C: fmt::Debug> fmt::Debug for Builder<C> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { config, security, error, connector: _ } = self;
        let keys = security.keys();
        f.debug_struct("Builder").field("config", config).field("security", &keys).field("error", error).finish()
    }
}
