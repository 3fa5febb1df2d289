//! Authenticates the clients of a node's ports, and keeps the audit log.
//!
//! | module | responsibility |
//! |---|---|
//! | [`settings`] | the settings of all ports at one time |
//! | [`reconfigure`] | replaces those settings when dynamic configs change |
//! | [`listener`] | the TLS and SASL settings of one port |
//! | [`tls`] | the TLS handshake |
//! | [`login`] | checks passwords and tokens, within the limits of [`failures`] |
//! | [`jwks`] | keeps the keys of an OAuth provider current |
//! | [`reload`] | polls for replaced certificates and dynamic configs |
//! | [`http`] | authenticates and authorizes HTTP requests; the engine authorizes Kafka requests |
//! | [`proof`] | notices that the password of an HTTP request has changed |
//! | [`lockout`] | rejects a dynamic config that its requester could not undo |
//! | [`audit`] | logs and counts denials and authentications |
//! | [`denials`] | remembers the latest denials for the web console |

mod audit;
pub(crate) mod denials;
mod failures;
pub(crate) mod http;
mod jwks;
mod listener;
mod lockout;
mod login;
pub(crate) mod proof;
mod reconfigure;
mod reload;
mod settings;
mod tls;

use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, OnceLock, Weak};
use std::time::Duration;

use ottla_access::acl::{Action, Authorizer};
use ottla_config::broker;
use ottla_engine::config::{ConfigMap, NodeConfig, SecurityConfig};
use ottla_engine::metadata::image::SecurityMetadata;
use tokio::runtime::Handle;
use tokio::sync::{Semaphore, watch};
use tokio::task::JoinSet;
use tracing::{Instrument as _, Span};

use crate::config::overrides;
use crate::config::security_error::SecurityError;
use crate::driver::{Clock, Driver};
use crate::limits::fairness::FairSemaphore;
use crate::peers::Connectors;
use failures::Failures;
use http::HttpPort;
use reconfigure::DynamicSettings;
use reload::Reloader;

pub(crate) use audit::Audit;
pub(crate) use listener::ListenerSecurity;
pub(crate) use lockout::{LoginMethod, NeededConnections, OPERATOR_CONNECTIONS, Requester};
pub(crate) use settings::Settings;

const BOOTSTRAP_CREDENTIALS: &str = broker::OTTLA_SASL_SCRAM_BOOTSTRAP_CREDENTIALS.name;
/// How many handshakes and HTTP connections of one address can make progress in each round of the scheduler.
const TURNS_PER_ADDRESS: usize = 4;

/// The security settings and state of one node.
#[derive(Debug)]
pub struct Security {
    shared: Arc<Shared>,
    settings: Arc<DynamicSettings>,
    /// `None` if the node has no such port.
    pub(crate) http: Option<Arc<HttpPort>>,
    pub(crate) registry: Option<Arc<HttpPort>>,
    /// Dropping this stops the background task.
    _task: JoinSet<()>,
}

/// What all listeners of a node share.
#[derive(Debug)]
struct Shared {
    config: SecurityConfig,
    clock: Clock,
    runtime: Handle,
    /// Identifies this node in log lines when several nodes share a process.
    span: Span,
    /// Whether the node has caught up with the metadata log, and therefore knows its users.
    has_users: watch::Sender<bool>,
    /// Weak to avoid a reference cycle: the driver reports denials to the audit log. A strong reference would also keep
    /// the log directories locked.
    driver: OnceLock<Weak<Driver>>,
    /// The secret from which the decoy salts of unknown users are derived. The cluster id is suitable because all nodes
    /// share it, it never changes, and clients learn it only after a login.
    cluster_id: OnceLock<String>,
    audit: Audit,
    /// Limits password hashing to one thread, which client addresses take in turns.
    hasher: FairSemaphore,
    /// Client addresses take turns on the network threads, for TLS handshakes and HTTP connections.
    turns: FairSemaphore,
    failures: Failures,
    reload_failures: AtomicU64,
    jwks_failures: AtomicU64,
}

/// The security metrics. The counters are totals since the node started.
#[derive(Debug)]
pub(crate) struct Stats {
    /// For each listener with TLS, when its certificate chain expires, in Unix time.
    pub(crate) expires_at_seconds: Vec<(Arc<str>, i64)>,
    pub(crate) reload_failures: u64,
    pub(crate) jwks_failures: u64,
}

impl Security {
    /// Reads the certificates, fills in the bootstrap credentials of `config`, and starts the background tasks on the
    /// current runtime.
    ///
    /// # Errors
    /// A setting is invalid or not supported, or a file is unusable.
    pub(crate) fn start(config: &mut NodeConfig, clock: Clock) -> Result<Arc<Self>, SecurityError> {
        if let Some(text) = config.properties.get(BOOTSTRAP_CREDENTIALS) {
            config.security.bootstrap_credentials = ottla_sasl::jaas::bootstrap_credentials(text).map_err(|error| {
                SecurityError { what: "the node".to_owned(), key: error.key, message: error.message }
            })?;
        }

        let shared = Arc::new(Shared::new(config.security.clone(), clock));
        let settings = Arc::new(DynamicSettings::load(config.clone(), &shared)?);
        let http = HttpPort::new(settings.current.subscribe(), |it| it.http.as_ref(), &shared);
        let registry = HttpPort::new(settings.current.subscribe(), |it| it.registry.as_ref(), &shared);
        let mut task = JoinSet::new();
        task.spawn(Reloader::new(Arc::clone(&settings), Arc::clone(&shared)).run().in_current_span());
        Ok(Arc::new(Self { shared, settings, http, registry, _task: task }))
    }

    /// Warns if the node would reject its own certificate. `config` must have the addresses that the node advertises.
    pub(crate) fn check_own_connections(&self, config: &NodeConfig) {
        let settings = self.settings();
        for (index, listener) in config.listeners.iter().enumerate().filter(|(_, listener)| !listener.is_controller) {
            if let Err(reason) = settings.check_handshake(&settings, index, listener) {
                tracing::warn!(
                    "This node cannot connect to its own listener {}, so its schema registry and lag monitor will not \
                     work: {reason}. Check the listener's truststore, its certificate and advertised.listeners",
                    listener.name
                );
            }
        }
    }

    /// Returns the settings in effect.
    pub(crate) fn settings(&self) -> Arc<Settings> {
        self.settings.current()
    }

    /// Follows the settings for connections to other nodes.
    pub(crate) fn connectors(&self) -> watch::Receiver<Connectors> {
        self.settings.connectors.subscribe()
    }

    /// Starts applying the dynamic overrides in the metadata log, with which the node has caught up. Does not block.
    pub(crate) fn on_overrides(&self, overrides: ConfigMap) {
        self.settings.commit(overrides);
        self.shared.has_users.send_replace(true);
    }

    /// Applies the dynamic overrides now, with blocking I/O unless that has been done.
    pub(crate) fn apply_overrides(&self) -> Result<(), SecurityError> {
        self.settings.apply().map(drop).map_err(overrides::with_remedy)
    }

    /// Replaces TLS and SASL properties of the node's own configuration, with blocking I/O. The TLS files are read
    /// again soon afterwards.
    pub(crate) fn replace_properties(&self, properties: &ConfigMap) -> Result<(), SecurityError> {
        self.settings.rebase(properties)?;
        self.settings.changed.notify_one();
        Ok(())
    }

    /// Checks with blocking I/O that dynamic overrides could be applied and undone. An error is for the client.
    pub(crate) fn check_overrides(&self, overrides: &ConfigMap, requester: &Requester<'_>) -> Result<(), String> {
        let new = self.settings.check(overrides)?;
        requester.check_can_return(&self.settings(), &new, self.current_acls())
    }

    /// Makes the users and ACLs in the metadata of `driver` available. Call this before any port is served.
    pub(crate) fn attach(&self, driver: &Arc<Driver>, cluster_id: &str) {
        self.shared.cluster_id.get_or_init(|| cluster_id.to_owned());
        self.shared.driver.get_or_init(|| Arc::downgrade(driver));
    }

    /// Returns the settings of a configured Kafka listener.
    pub(crate) fn listener(&self, name: &str) -> Arc<ListenerSecurity> {
        let settings = self.settings.current.borrow();
        let listener = settings.listeners.iter().find(|listener| &**listener.name() == name);
        Arc::clone(listener.expect("sockets are bound only for the configured listeners"))
    }

    /// Returns whether the ACLs allow an action that the core does not see. A denial is not audited.
    pub(crate) fn allows(&self, action: &Action<'_>) -> bool {
        self.current_acls()(action)
    }

    /// Returns [`Self::allows`] for the ACLs of this moment. Calling it does not take the core lock.
    pub(crate) fn current_acls(&self) -> impl Fn(&Action<'_>) -> bool {
        let authorizer = self.shared.config.authorizer.as_ref();
        let metadata = authorizer.and_then(|_| self.shared.metadata());
        move |action| {
            let Some(authorizer) = authorizer else { return true };
            metadata.as_ref().is_some_and(|metadata| authorizer.decide(metadata.acls(), action).is_allowed())
        }
    }

    /// Returns a snapshot of the users, which has none until the node has caught up. This takes the core's lock.
    pub(crate) fn users(&self) -> SecurityMetadata {
        self.shared.users().unwrap_or_default()
    }

    pub(crate) fn runtime(&self) -> &Handle {
        &self.shared.runtime
    }

    /// Returns `None` if the node has no authorizer.
    pub(crate) fn authorizer(&self) -> Option<&Authorizer> {
        self.shared.config.authorizer.as_ref()
    }

    pub(crate) fn audit(&self) -> &Audit {
        &self.shared.audit
    }

    pub(crate) fn stats(&self) -> Stats {
        let expiry = |it: &Arc<ListenerSecurity>| Some((Arc::clone(it.name()), it.tls()?.server.expires_at_seconds()));
        Stats {
            expires_at_seconds: self.settings().ports().filter_map(expiry).collect(),
            reload_failures: self.shared.reload_failures.load(Ordering::Relaxed),
            jwks_failures: self.shared.jwks_failures.load(Ordering::Relaxed),
        }
    }
}

impl Shared {
    fn new(config: SecurityConfig, clock: Clock) -> Self {
        Self {
            config,
            clock,
            runtime: Handle::current(),
            span: Span::current(),
            has_users: watch::Sender::new(false),
            driver: OnceLock::new(),
            cluster_id: OnceLock::new(),
            audit: Audit::new(clock),
            hasher: FairSemaphore::new(1, 1),
            turns: FairSemaphore::new(Semaphore::MAX_PERMITS, TURNS_PER_ADDRESS),
            failures: Failures::default(),
            reload_failures: AtomicU64::new(0),
            jwks_failures: AtomicU64::new(0),
        }
    }

    /// Returns `None` before the node starts and after it is dropped.
    fn driver(&self) -> Option<Arc<Driver>> {
        self.driver.get()?.upgrade()
    }

    fn authentication_timeout(&self) -> Duration {
        Duration::from_millis(self.config.authentication_timeout_ms.into())
    }

    /// Returns a snapshot of the users and ACLs, unless there is no [driver](Self::driver). This takes the core's lock,
    /// so call it before taking any other.
    fn metadata(&self) -> Option<SecurityMetadata> {
        Some(self.driver()?.with_image(|image| image.security.clone()))
    }

    /// Like [`Self::metadata`], but returns `None` until the node has caught up with the metadata log.
    fn users(&self) -> Option<SecurityMetadata> {
        let has_users = *self.has_users.borrow();
        has_users.then(|| self.metadata())?
    }
}
