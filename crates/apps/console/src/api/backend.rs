//! The cluster that the console shows, and the console's settings.

use std::collections::BTreeMap;
use std::sync::{Arc, OnceLock};

use ottla_access::Principal;
use ottla_client::{AdminBuilder, ConsumerBuilder, ProducerBuilder};
use ottla_config::broker;
use ottla_engine::config::NodeConfig;
use ottla_operations::access::AdminFiles;
use ottla_operations::connect::Worker;
use ottla_operations::shell::Options;
use ottla_server::http::NodeView;

use super::AnonymousAccess;

/// Where the console runs.
pub(crate) enum Backend {
    /// On a node, which authenticates each request.
    Node(Arc<NodeView>),
    /// In `ottla console`.
    Remote(Box<Remote>),
}

/// A cluster that the console reaches with fixed credentials.
pub struct Remote {
    /// Its Kafka clients.
    pub clients: Clients,
    /// As whom the brokers see those clients.
    pub principal: Principal,
    /// The comma-separated URLs of its schema registry. The default is port 8081 of the bootstrap hosts.
    pub registry: Option<String>,
    /// The client properties, from which the registry's client takes its credentials.
    pub properties: BTreeMap<String, String>,
}

/// Builds the Kafka clients of one identity.
#[derive(Debug, Clone)]
pub struct Clients {
    /// Builds admin clients.
    pub admin: AdminBuilder,
    /// Builds producers.
    pub producer: ProducerBuilder,
    /// Builds consumers.
    pub consumer: ConsumerBuilder,
    /// `bootstrap.servers`.
    pub bootstrap: String,
    /// The flags that select the cluster in an `ottla` command, quoted for a shell. They contain no secrets.
    pub flags: String,
    /// The same for `ottla restore`, in which `--config` has another meaning.
    pub restore_flags: String,
}

/// What the operator has configured.
#[derive(Debug)]
pub struct Settings {
    /// What visitors may do without authentication.
    pub anonymous_access: AnonymousAccess,
    /// The Kafka Connect worker, or why the configured one is unusable. An unusable worker does not keep the broker
    /// from starting.
    pub connect: Option<Result<Worker, String>>,
    /// Applies only on a node.
    pub login_flags: LoginFlags,
}

/// The flags with which the commands on a secured node's pages log in. Clones share the value, because the node knows
/// it only after its console has started.
#[derive(Debug, Clone, Default)]
pub struct LoginFlags(Arc<OnceLock<(Options, Options)>>);

impl LoginFlags {
    /// Replaces the default, which is the profile that `--secure` creates. Only the first call has an effect.
    pub fn set(&self, flags: Options, restore_flags: Options) {
        _ = self.0.set((flags, restore_flags));
    }

    /// Returns the flags for most commands, and those for `ottla restore`.
    pub(super) fn get(&self) -> (Options, Options) {
        let profile = || Options::default().option("--profile", AdminFiles::PROFILE);
        self.0.get().cloned().unwrap_or_else(|| (profile(), profile()))
    }
}

impl Backend {
    pub(super) const fn node(&self) -> Option<&Arc<NodeView>> {
        match self {
            Self::Node(node) => Some(node),
            Self::Remote(_) => None,
        }
    }
}

impl Settings {
    pub(crate) fn of_node(config: &NodeConfig, login_flags: LoginFlags) -> Self {
        let get = |key: &str| config.properties.get(key).map(|value| value.trim()).filter(|value| !value.is_empty());
        let invalid = |why| format!("ottla.console.connect.url is invalid: {why}");
        let connect = get(broker::OTTLA_CONSOLE_CONNECT_URL.name).map(|url| url.parse().map_err(invalid));
        if let Some(Err(message)) = &connect {
            tracing::error!("{message}");
        }

        // Parsing cannot fail, because the node has already validated the value.
        let access = get(broker::OTTLA_CONSOLE_ANONYMOUS_ACCESS.name).and_then(|value| value.parse().ok());
        Self { anonymous_access: access.unwrap_or(AnonymousAccess::Local), connect, login_flags }
    }
}
