//! Which cluster to connect to, and with which client properties.

mod bootstrap;
mod dialects;
mod sources;
mod standard;
mod unknown;

use std::collections::BTreeMap;
use std::fmt;
use std::path::PathBuf;
use std::time::Duration;

use clap::Args;
use ottla_client::transport::Connector;
use ottla_operations::registry::Url;
use ottla_operations::shell::Options;

use self::bootstrap::Bootstrap;
use self::sources::{Merged, Source, merge};
pub(crate) use self::standard::{BOOTSTRAP_SERVERS, ClientKind};
use self::standard::{REGISTRY_URL, SECURITY_PROTOCOL};
use crate::error::{Error, Result};
use crate::profile_store::Profiles;
use crate::properties::{Properties, value_of};
use crate::terminal::{warning_line, write_diagnostic};
use crate::units::{parse_key_value, parse_positive_duration};

pub(crate) const DEFAULT_BOOTSTRAP: &str = "localhost:9092";
pub(crate) const BOOTSTRAP_VARIABLE: &str = "OTTLA_BOOTSTRAP";
const REGISTRY_VARIABLE: &str = "OTTLA_REGISTRY";

#[derive(Clone, Args)]
#[command(next_help_heading = "Connection")]
pub(crate) struct ConnectionArgs {
    /// Brokers to connect to, comma-separated [default: $OTTLA_BOOTSTRAP, the current profile or localhost:9092].
    #[arg(short, long, value_name = "HOST:PORT", aliases = ["bootstrap-server", "brokers"])]
    #[arg(value_parser = parse_bootstrap)]
    bootstrap: Option<String>,
    /// Schema registry URLs, comma-separated [default: $OTTLA_REGISTRY, the profile or port 8081 of the brokers].
    #[arg(long, value_name = "URL", value_parser = parse_registry)]
    registry: Option<String>,
    /// Set a client property by its Kafka name; may be repeated.
    #[arg(short = 'X', long = "property", value_name = "KEY=VALUE", value_parser = parse_key_value)]
    properties: Vec<(String, String)>,
    /// Read client properties from a file.
    #[arg(long = "config", value_name = "FILE", alias = "command-config")]
    config_file: Option<PathBuf>,
    /// Use the settings of this profile.
    #[arg(long, value_name = "NAME")]
    profile: Option<String>,
    /// How long to wait for the cluster in each operation, and for the command to stop after Ctrl-C.
    #[arg(long, value_name = "DURATION", default_value = "30s", value_parser = parse_positive_duration)]
    pub(crate) timeout: Duration,
}

/// The client properties from all sources.
#[derive(Clone, PartialEq, Eq)]
pub(crate) struct Connection {
    properties: Properties,
    /// `bootstrap.servers` with its prefixes, which may have chosen the protocol.
    prefixed_bootstrap: String,
    /// Where `bootstrap.servers` came from, or `None` if it is the default.
    pub(crate) origin: Option<String>,
}

impl ConnectionArgs {
    /// Returns whether `-X` sets a property, as opposed to a file that may belong to an application.
    pub(crate) fn has_typed(&self, key: &str) -> bool {
        Source::typed("-X", self.properties.clone()).sets(key)
    }

    /// Returns the flags that select the same cluster in another command. They omit `-X`, which may contain secrets.
    pub(crate) fn flags(&self, connection: &Connection) -> String {
        self.flags_with("--config", connection)
    }

    /// Like [`Self::flags`], for `ottla restore`, whose `--config` is the file of a node.
    pub(crate) fn restore_flags(&self, connection: &Connection) -> String {
        self.flags_with("--command-config", connection)
    }

    fn flags_with(&self, file_flag: &str, connection: &Connection) -> String {
        // Omit `-b` if the address came from a profile. Passing `-b` would disable the current profile, including its
        // credentials.
        let is_from_profile = connection.origin.as_ref().is_some_and(|origin| origin.starts_with("profile "));
        Options::default()
            .options("--profile", &self.profile)
            .options(file_flag, self.config_file.as_ref().map(|path| path.display()))
            .options("-b", (!is_from_profile).then_some(&connection.prefixed_bootstrap))
            .to_string()
    }

    /// Names the cluster in a plan: its address, and the profile, file or variable that has chosen it.
    pub(crate) fn describe(&self, connection: &Connection) -> String {
        let address = connection.bootstrap();
        match (&self.profile, &connection.origin) {
            (Some(profile), _) => format!("Cluster: {address} (profile \"{profile}\")"),
            (None, Some(origin)) if self.bootstrap.is_none() => format!("Cluster: {address} ({origin})"),
            (None, _) => format!("Cluster: {address}"),
        }
    }

    /// Returns the properties from `--profile`, `--config`, `-X` and the address flags alone.
    pub(crate) fn explicit(&self) -> Result<Connection> {
        Connection::new(&self.sources()?)
    }

    /// Returns the properties from the flags, merged with those from the environment or the current profile.
    ///
    /// The current profile applies only if nothing else names a cluster, so that its settings are never used with
    /// another cluster.
    pub(crate) fn resolve(&self) -> Result<Connection> {
        let variable = |name| std::env::var(name).ok().filter(|value| !value.is_empty());
        let mut sources = self.sources()?;
        sources.insert(0, Source::typed(REGISTRY_VARIABLE, variable(REGISTRY_VARIABLE).map(registry_property)));
        if sources.iter().any(|source| source.sets(BOOTSTRAP_SERVERS)) {
            return Connection::new(&sources);
        }

        if let Some(servers) = variable(BOOTSTRAP_VARIABLE) {
            sources.insert(0, Source::typed(BOOTSTRAP_VARIABLE, [bootstrap_property(servers)]));
        } else if let Ok(profiles) = Profiles::locate()
            && let Some(name) = profiles.current()?
        {
            sources.insert(0, profile_source(&name, profiles.read(&name)?));
        }
        Connection::new(&sources)
    }

    /// Returns the current profile, if `-b` has disabled it and no other flag supplies settings.
    pub(crate) fn disabled_profile(&self) -> Option<String> {
        let has_only_address = self.bootstrap.is_some() && self.profile.is_none() && self.config_file.is_none();
        if has_only_address { Profiles::locate().ok()?.current().ok()? } else { None }
    }

    /// Returns the properties of a profile after the flags have changed it. Their values stay as they were written, so
    /// that Kafka's tools can read them too, and so that a placeholder does not become a secret in the file.
    pub(crate) fn change_profile(&self, name: &str, saved: Properties) -> Result<Properties> {
        let mut sources = self.sources()?;
        sources.insert(0, profile_source(name, saved));
        let connection = Connection::new(&sources)?;
        if connection.origin.is_none() {
            return Err(Error::usage("a profile needs the address of a broker").hint("add -b HOST:PORT"));
        }

        // Kafka's tools do not take the protocol from the prefix of an address.
        let protocol = connection.properties.into_iter().filter(|(key, _)| key == SECURITY_PROTOCOL);
        let saved = sources.remove(0).properties;
        let changes = sources.into_iter().flat_map(|source| source.properties);
        Ok(protocol.chain(saved).chain(changes.filter(|(key, _)| !standard::is_unknown(key))).collect())
    }

    /// Returns what the flags say, in ascending order of precedence.
    fn sources(&self) -> Result<Vec<Source>> {
        let mut sources = Vec::new();
        if let Some(name) = &self.profile {
            sources.push(profile_source(name, Profiles::locate()?.read(name)?));
        }

        if let Some(path) = &self.config_file {
            sources.push(Source::file(path.display().to_string(), dialects::read(path)?));
        }

        sources.push(Source::typed("-X", self.properties.clone()));
        sources.push(Source::typed("--bootstrap", self.bootstrap.clone().map(bootstrap_property)));
        sources.push(Source::typed("--registry", self.registry.clone().map(registry_property)));
        Ok(sources)
    }

    /// Returns the flags for a second cluster. Only [`Self::explicit`] may resolve them, because the environment and
    /// the current profile describe the first one.
    pub(crate) fn of_second_cluster(
        &self,
        bootstrap: Option<String>,
        config_file: Option<PathBuf>,
        profile: Option<String>,
        registry: Option<String>,
    ) -> Self {
        Self { bootstrap, registry, properties: Vec::new(), config_file, profile, timeout: self.timeout }
    }
}

impl Connection {
    /// Merges `sources`, and prints a warning for what it ignores.
    fn new(sources: &[Source]) -> Result<Self> {
        let Merged { mut properties, bootstrap, warnings } = merge(sources)?;
        for warning in warnings {
            write_diagnostic(&warning_line(&warning));
        }

        if bootstrap.is_none() {
            properties.push(bootstrap_property(DEFAULT_BOOTSTRAP.to_owned()));
        }
        let prefixed_bootstrap = bootstrap.map_or_else(|| DEFAULT_BOOTSTRAP.to_owned(), |it| it.to_string());
        let origin = sources.iter().rfind(|source| source.sets(BOOTSTRAP_SERVERS)).map(|source| source.origin.clone());
        Ok(Self { properties, prefixed_bootstrap, origin })
    }

    /// Returns the addresses, without prefixes.
    pub(crate) fn bootstrap(&self) -> &str {
        value_of(&self.properties, BOOTSTRAP_SERVERS).unwrap_or(DEFAULT_BOOTSTRAP)
    }

    /// Returns the URLs of the schema registry, if configured.
    pub(crate) fn registry(&self) -> Option<&str> {
        value_of(&self.properties, REGISTRY_URL)
    }

    /// Returns the value that is in effect for each property.
    pub(crate) fn effective(&self) -> BTreeMap<String, String> {
        self.properties.iter().cloned().collect()
    }

    /// Returns the properties that `client` supports. The properties derived from `timeout` come first, so that the
    /// user's properties override them.
    pub(crate) fn properties_for(&self, client: ClientKind, timeout: Duration) -> Properties {
        let timeouts = match client {
            ClientKind::Admin => vec![("default.api.timeout.ms", timeout), ("request.timeout.ms", timeout)],
            // The shorter request timeout leaves time for a retry.
            ClientKind::Producer => {
                vec![("max.block.ms", timeout), ("delivery.timeout.ms", timeout), ("request.timeout.ms", timeout / 2)]
            }
            // Keep the default `request.timeout.ms`, because a consumer's requests include long polls.
            ClientKind::Consumer | ClientKind::ShareConsumer => vec![("default.api.timeout.ms", timeout)],
        };

        let timeouts = timeouts.into_iter().map(|(key, value)| (key.to_owned(), value.as_millis().max(1).to_string()));
        timeouts.chain(self.properties.iter().cloned()).filter(|(key, _)| client.knows(key)).collect()
    }
}

// The properties contain secrets, so `Debug` omits them.
impl fmt::Debug for ConnectionArgs {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("ConnectionArgs").field("bootstrap", &self.bootstrap).finish_non_exhaustive()
    }
}

impl fmt::Debug for Connection {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Connection").field("origin", &self.origin).finish_non_exhaustive()
    }
}

/// Reads the security properties, and the files that they name.
pub(crate) fn connector(properties: &BTreeMap<String, String>) -> Result<Connector> {
    Connector::from_properties(properties).map_err(|error| Error::usage("invalid security settings").why(error))
}

/// Like [`connector`], but with TLS and without SASL, whatever `security.protocol` is.
pub(crate) fn tls_connector(mut properties: BTreeMap<String, String>) -> Result<Connector> {
    properties.insert(SECURITY_PROTOCOL.to_owned(), "SSL".to_owned());
    connector(&properties)
}

/// Returns a property's value for display, with secrets and URL credentials hidden.
pub(crate) fn masked(key: &str, value: &str) -> String {
    const HIDDEN: &str = "(hidden)";
    const SECRET_SUFFIXES: [&str; 9] = [
        "password",
        "passphrase",
        "secret",
        "token",
        ".jaas.config",
        ".key",
        ".key.pem",
        ".user.info",
        "bearer.config",
    ];

    if SECRET_SUFFIXES.iter().any(|suffix| key.ends_with(suffix)) {
        return HIDDEN.to_owned();
    }

    match (value.split_once("://"), value.rsplit_once('@')) {
        (Some((scheme, _)), Some((_, rest))) if key.ends_with(".url") => format!("{scheme}://{HIDDEN}@{rest}"),
        _ => value.to_owned(),
    }
}

fn profile_source(name: &str, properties: Properties) -> Source {
    Source::file(format!("profile \"{name}\""), properties)
}

fn bootstrap_property(servers: String) -> (String, String) {
    (BOOTSTRAP_SERVERS.to_owned(), servers)
}

fn registry_property(urls: String) -> (String, String) {
    (REGISTRY_URL.to_owned(), urls)
}

pub(crate) fn parse_registry(text: &str) -> Result<String, String> {
    Url::parse_list(text).map(|_| text.to_owned())
}

/// Parses a list of addresses, and adds the default port where it is missing.
pub(crate) fn parse_bootstrap(text: &str) -> Result<String, String> {
    Bootstrap::parse(text).map(|bootstrap| bootstrap.to_string())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn secrets_are_masked() {
        for key in ["sasl.jaas.config", "sasl.password", "ssl.keystore.key", "ssl.key.pem", "basic.auth.user.info"] {
            assert_eq!(masked(key, "secret"), "(hidden)");
        }
        assert_eq!(masked("ssl.key.location", "key.pem"), "key.pem");
        assert_eq!(masked(REGISTRY_URL, "https://a:b@one,https://a:b@two"), "https://(hidden)@two");
    }

    #[test]
    fn each_client_gets_only_its_own_properties() {
        let properties = [("acks", "1"), ("group.id", "g"), ("max.block.ms", "7")];
        let connection =
            Connection::new(&[Source::typed("-X", properties.map(|(k, v)| (k.into(), v.into())))]).unwrap();
        let producer = connection.properties_for(ClientKind::Producer, Duration::from_secs(1));
        let values = ["acks", "group.id", "max.block.ms", "delivery.timeout.ms"].map(|key| value_of(&producer, key));
        assert_eq!(values, [Some("1"), None, Some("7"), Some("1000")]);
    }
}
