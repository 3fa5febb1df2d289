//! Authenticates HTTP requests as the users of the Kafka listeners, and authorizes them with the same ACLs.
//!
//! A port requires the same credentials as a Kafka listener with the same security protocol. With SASL, the
//! `Authorization` header determines the principal, but the client must still present a certificate if the port
//! requires one. Without SASL, the certificate determines the principal.

use std::fmt;
use std::net::IpAddr;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use axum::http::{HeaderMap, HeaderValue, StatusCode, header};
use axum::response::{IntoResponse, Response};
use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use ottla_access::acl::{Acls, Action, CLUSTER_NAME, Decision, Operation, ResourceType};
use ottla_access::scram::ScramMechanism;
use ottla_access::{Owner, Principal};
use ottla_engine::metadata::image::SecurityMetadata;
use ottla_sasl::server::{self, Environment, Inspection, Step};
use ottla_sasl::{Mechanism, client};
use parking_lot::Mutex;
use tokio::sync::watch;

use super::login::{Attempt, Logins};
use super::proof::Proof;
use super::{ListenerSecurity, Settings, Shared};
use crate::driver::{NodeState, wall};

/// How long a connection caches accepted credentials, to avoid verifying them on every request.
const LOGIN_REUSE_MS: i64 = 5_000;
const BASIC_CHALLENGE: &str = r#"Basic realm="Ottla", charset="UTF-8""#;
const BEARER_CHALLENGE: &str = r#"Bearer realm="Ottla""#;

/// The security settings of the HTTP port or the schema registry's port.
#[derive(Debug)]
pub(crate) struct HttpPort {
    settings: watch::Receiver<Arc<Settings>>,
    select: Select,
    shared: Arc<Shared>,
}

/// Finds a port in the node's settings.
type Select = fn(&Settings) -> Option<&Arc<ListenerSecurity>>;

/// Is notified of each admitted request of one connection.
pub(crate) trait Admissions: fmt::Debug + Send + Sync {
    fn on_admitted(&self, owner: Owner);
}

/// One connection to an [`HttpPort`].
#[derive(Debug)]
pub(crate) struct Peer {
    port: Arc<HttpPort>,
    address: IpAddr,
    /// The principal of the client certificate, or the anonymous one.
    certified: Principal,
    has_authenticated: AtomicBool,
    admissions: Box<dyn Admissions>,
    last_login: Mutex<Option<Login>>,
}

/// Credentials that were accepted.
#[derive(Debug)]
struct Login {
    digest: Vec<u8>,
    principal: Principal,
    valid_until_ms: i64,
}

/// The sender of an admitted request.
#[derive(Debug, Clone)]
pub struct Client {
    principal: Principal,
    /// `None` on a port without SASL.
    proof: Option<Proof>,
    peer: Arc<Peer>,
    /// The ACLs when the request was admitted. `None` without an authorizer, or if the node had stopped.
    metadata: Option<SecurityMetadata>,
}

/// The reason why a request is not admitted.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Rejection {
    /// The users and ACLs are not loaded.
    NotReady,
    NoCertificate,
    /// The credentials are missing or wrong.
    NoLogin,
    /// The credentials were not verified, because of earlier failures or too many waiting logins.
    Unverified,
    /// The sender is no super user, and the access is on hold.
    OnHold,
}

impl HttpPort {
    /// Returns `None` if the node has no such port.
    pub(super) fn new(
        settings: watch::Receiver<Arc<Settings>>,
        select: Select,
        shared: &Arc<Shared>,
    ) -> Option<Arc<Self>> {
        let exists = select(&settings.borrow()).is_some();
        exists.then(|| Arc::new(Self { settings, select, shared: Arc::clone(shared) }))
    }

    /// Returns the port's current TLS and SASL settings.
    pub(crate) fn listener(&self) -> Arc<ListenerSecurity> {
        Arc::clone((self.select)(&self.settings.borrow()).expect("a dynamic config cannot remove a port"))
    }

    pub(crate) fn requires_authentication(&self) -> bool {
        self.listener().requires_authentication()
    }

    /// See [`Settings::admits`].
    pub(crate) fn admits(&self, peer: IpAddr, local: IpAddr) -> bool {
        let listener = self.listener();
        self.settings.borrow().admits(&listener, peer, local)
    }

    /// Returns whether users log in with a password or a token.
    pub(crate) fn has_logins(&self) -> bool {
        self.listener().logins.is_some()
    }

    /// Returns whether the node has an authorizer, or authenticates clients on this port or on a broker listener.
    pub(crate) fn is_node_secured(&self) -> bool {
        self.requires_authentication() || self.settings.borrow().is_secured()
    }

    /// Returns how long a connection may stay open without authenticating.
    pub(crate) fn authentication_timeout(&self) -> Duration {
        self.shared.authentication_timeout()
    }

    /// Returns whether `ottla.http.anonymous.access` lists `feature`.
    pub(crate) fn is_open(&self, feature: &str) -> bool {
        self.shared.config.http_anonymous.iter().any(|it| it == feature)
    }

    /// Adds the `WWW-Authenticate` headers of a 401 response.
    pub(crate) fn add_challenges(&self, headers: &mut HeaderMap) {
        let Some(logins) = &self.listener().logins else { return };
        headers.append(header::WWW_AUTHENTICATE, HeaderValue::from_static(BASIC_CHALLENGE));
        if accepts_tokens(logins) {
            headers.append(header::WWW_AUTHENTICATE, HeaderValue::from_static(BEARER_CHALLENGE));
        }
    }

    /// Prepares the verification of a password.
    pub(crate) fn password_proof(&self, username: String, password: String) -> Proof {
        Proof::new(client::Login::Password { username, password }, &self.shared)
    }

    fn is_metadata_loaded(&self) -> bool {
        let is_loaded = |state: &NodeState| matches!(state, NodeState::Ready | NodeState::Stopped(_));
        self.shared.driver().is_some_and(|driver| is_loaded(&driver.state().borrow()))
    }
}

impl Peer {
    pub(crate) fn new(
        port: Arc<HttpPort>,
        address: IpAddr,
        certified: Principal,
        admissions: Box<dyn Admissions>,
    ) -> Arc<Self> {
        let (has_authenticated, last_login) = Default::default();
        Arc::new(Self { port, address, certified, has_authenticated, admissions, last_login })
    }

    /// Runs the connection's task in turns with those of other addresses.
    pub(crate) async fn run_in_turns(&self, task: impl Future<Output = ()>) {
        self.port.shared.turns.run_in_turns(&Owner::at(self.address), task).await;
    }

    pub(crate) fn port(&self) -> &HttpPort {
        &self.port
    }

    /// Returns whether any request on this connection has been admitted.
    pub(crate) fn has_authenticated(&self) -> bool {
        self.has_authenticated.load(Ordering::Relaxed)
    }

    /// Returns whether the port requires a client certificate that this connection has not presented.
    pub(crate) fn lacks_certificate(&self) -> bool {
        self.port.listener().requires_certificate() && self.certified == Principal::anonymous()
    }

    /// Determines who sent a request.
    ///
    /// # Errors
    /// [`Rejection`].
    pub(crate) async fn authenticate(self: Arc<Self>, headers: &HeaderMap) -> Result<Client, Rejection> {
        self.check_connection()?;
        let Some(logins) = self.port.listener().logins.clone() else {
            let principal = self.certified.clone();
            return self.admit(principal, None);
        };

        // A missing header is not audited, because browsers send credentials only after a challenge.
        let value = headers.get(header::AUTHORIZATION).ok_or(Rejection::NoLogin)?.as_bytes();
        let is_enabled = |it: &Credentials| matches!(it, Credentials::Basic { .. }) || accepts_tokens(&logins);
        let Some(credentials) = Credentials::parse(value).filter(is_enabled) else {
            let reason = "the Authorization header is malformed, or its scheme is not enabled";
            logins.shared.audit.authentication_failed(&logins.listener, self.address, None, reason);
            return Err(Rejection::NoLogin);
        };

        let proof = Proof::new(credentials.to_login(), &logins.shared);
        Box::pin(self.log_in(&logins, credentials, proof)).await
    }

    /// Like [`Self::authenticate`], with a [password](HttpPort::password_proof) that is not in a header.
    ///
    /// # Errors
    /// [`Rejection`].
    pub(crate) async fn authenticate_password(self: Arc<Self>, proof: Proof) -> Result<Client, Rejection> {
        self.check_connection()?;
        let logins = self.port.listener().logins.clone().ok_or(Rejection::NoLogin)?;
        let client::Login::Password { username, password } = proof.login().clone() else {
            return Err(Rejection::NoLogin);
        };
        Box::pin(self.log_in(&logins, Credentials::Basic { user: username, password }, proof)).await
    }

    /// Makes the checks that precede a login.
    ///
    /// # Errors
    /// [`Rejection`].
    pub(crate) fn check_connection(&self) -> Result<(), Rejection> {
        let port = &self.port;
        if (port.requires_authentication() || port.shared.config.authorizer.is_some()) && !port.is_metadata_loaded() {
            return Err(Rejection::NotReady);
        }

        if self.lacks_certificate() {
            let listener = port.listener();
            port.shared.audit.authentication_failed(listener.name(), self.address, None, "no client certificate");
            return Err(Rejection::NoCertificate);
        }
        Ok(())
    }

    async fn log_in(
        self: Arc<Self>,
        logins: &Arc<Logins>,
        credentials: Credentials,
        proof: Proof,
    ) -> Result<Client, Rejection> {
        let digest = credentials.digest(proof.stamp());
        let now_ms = wall().get();
        if let Some(principal) = self.reuse_login(&digest, now_ms) {
            return self.admit(principal, Some(proof));
        }

        let identity = match logins.check(credentials, self.address).await.1 {
            Step::Success(_, identity) => identity,
            Step::Unverified(_) => return Err(Rejection::Unverified),
            Step::Challenge(_) | Step::Failure(_) => return Err(Rejection::NoLogin),
        };

        let valid_until_ms = identity.expires_at_ms.unwrap_or(i64::MAX).min(now_ms.saturating_add(LOGIN_REUSE_MS));
        *self.last_login.lock() = Some(Login { digest, principal: identity.principal.clone(), valid_until_ms });
        self.admit(identity.principal, Some(proof))
    }

    /// Different credentials discard the cached login. Otherwise clients that share a proxy's connection could test
    /// guesses against the cache, and bypass the limit on failed logins.
    fn reuse_login(&self, digest: &[u8], now_ms: i64) -> Option<Principal> {
        let mut last = self.last_login.lock();
        *last = last.take().filter(|login| login.digest == digest && now_ms < login.valid_until_ms);
        last.as_ref().map(|login| login.principal.clone())
    }

    fn admit(self: Arc<Self>, principal: Principal, proof: Option<Proof>) -> Result<Client, Rejection> {
        self.has_authenticated.store(true, Ordering::Relaxed);
        self.admissions.on_admitted(Owner::of(&principal, self.address));

        let client = Client { principal, proof, peer: self, metadata: None }.with_current_acls();
        if client.is_on_hold() { Err(Rejection::OnHold) } else { Ok(client) }
    }
}

impl Client {
    /// Returns the authenticated principal, or the anonymous one.
    #[must_use]
    pub const fn principal(&self) -> &Principal {
        &self.principal
    }

    /// Returns the address that the request came from.
    #[must_use]
    pub fn address(&self) -> IpAddr {
        self.peer.address
    }

    /// Returns who is accountable for the resources that the request uses.
    #[must_use]
    pub fn owner(&self) -> Owner {
        Owner::of(&self.principal, self.peer.address)
    }

    /// Replaces the ACLs with those in effect now. A request that runs for long must do this repeatedly.
    #[must_use]
    pub fn with_current_acls(self) -> Self {
        let shared = &self.peer.port.shared;
        Self { metadata: shared.config.authorizer.as_ref().and_then(|_| shared.metadata()), ..self }
    }

    /// Returns the ACLs at the time of the request. `None` without an authorizer, or if the node had stopped.
    #[must_use]
    pub fn acls(&self) -> Option<&Acls> {
        self.metadata.as_ref().map(|metadata| &**metadata.acls())
    }

    /// Returns the verified credentials, or `None` if the port has no SASL.
    #[must_use]
    pub const fn proof(&self) -> Option<&Proof> {
        self.proof.as_ref()
    }

    /// Returns whether the sender has not authenticated.
    #[must_use]
    pub fn is_anonymous(&self) -> bool {
        self.principal == Principal::anonymous()
    }

    /// Returns whether ACLs apply.
    pub(crate) fn is_restricted(&self) -> bool {
        self.peer.port.shared.config.authorizer.is_some()
    }

    /// Returns whether the ACLs allow an operation. A denial is not audited, so this suits the filtering of lists.
    #[must_use]
    pub fn may(&self, operation: Operation, resource_type: ResourceType, resource_name: &str) -> bool {
        self.denying_rule(&self.action(operation, resource_type, resource_name)).is_none()
    }

    /// Like [`Self::may`], but audits a denial.
    #[must_use]
    pub fn authorize(&self, operation: Operation, resource_type: ResourceType, resource_name: &str) -> bool {
        let action = self.action(operation, resource_type, resource_name);
        let port = &self.peer.port;
        let Some(rule) = self.denying_rule(&action) else { return true };
        port.shared.audit.action_denied(port.listener().name(), &action, &rule);
        false
    }

    /// Returns whether a hold denies even a look at the cluster, and therefore everything else.
    fn is_on_hold(&self) -> bool {
        let action = self.action(Operation::Describe, ResourceType::Cluster, CLUSTER_NAME);
        let authorizer = self.peer.port.shared.config.authorizer.as_ref();
        let held = self.acls().filter(|acls| acls.is_on_hold());
        authorizer.zip(held).is_some_and(|(authorizer, acls)| authorizer.decide(acls, &action) == Decision::OnHold)
    }

    fn action<'a>(&'a self, operation: Operation, resource_type: ResourceType, resource_name: &'a str) -> Action<'a> {
        Action { principal: &self.principal, host: self.peer.address, operation, resource_type, resource_name }
    }

    fn denying_rule(&self, action: &Action<'_>) -> Option<String> {
        let authorizer = self.peer.port.shared.config.authorizer.as_ref()?;
        let Some(metadata) = &self.metadata else { return Some("the node has stopped".to_owned()) };
        let decision = authorizer.decide(metadata.acls(), action);
        (!decision.is_allowed()).then(|| decision.to_string())
    }
}

impl Rejection {
    pub(crate) const fn status(self) -> StatusCode {
        match self {
            Self::NotReady => StatusCode::SERVICE_UNAVAILABLE,
            Self::NoCertificate | Self::NoLogin => StatusCode::UNAUTHORIZED,
            Self::Unverified => StatusCode::TOO_MANY_REQUESTS,
            Self::OnHold => StatusCode::FORBIDDEN,
        }
    }

    pub(crate) const fn message(self) -> &'static str {
        match self {
            Self::NotReady => "The node is not ready",
            Self::NoCertificate => "This request needs a client certificate",
            Self::NoLogin => "This request needs valid credentials",
            Self::Unverified => "Too many logins from this address are failing or waiting; try again",
            Self::OnHold => Decision::HOLD_REASON,
        }
    }
}

impl IntoResponse for Rejection {
    fn into_response(self) -> Response {
        (self.status(), format!("{}\n", self.message())).into_response()
    }
}

fn accepts_tokens(logins: &Logins) -> bool {
    logins.config.mechanisms().contains(&Mechanism::OAuthBearer)
}

/// The content of an `Authorization` header (RFC 7617, RFC 6750).
enum Credentials {
    Basic { user: String, password: String },
    Bearer(String),
}

impl Credentials {
    fn parse(header: &[u8]) -> Option<Self> {
        let (scheme, value) = str::from_utf8(header).ok()?.split_once(' ')?;
        if scheme.eq_ignore_ascii_case("Basic") {
            let decoded = String::from_utf8(STANDARD.decode(value.trim()).ok()?).ok()?;
            let (user, password) = decoded.split_once(':')?;
            Some(Self::Basic { user: user.to_owned(), password: password.to_owned() })
        } else {
            scheme.eq_ignore_ascii_case("Bearer").then(|| Self::Bearer(value.trim().to_owned()))
        }
    }

    fn to_login(&self) -> client::Login {
        match self {
            Self::Basic { user, password } => {
                client::Login::Password { username: user.clone(), password: password.clone() }
            }
            Self::Bearer(token) => client::Login::Token(client::TokenSource::Fixed(token.clone())),
        }
    }

    /// Returns the key of a cached login. With the `stamp`, it stops matching when the user's password changes.
    fn digest(&self, stamp: &[u8]) -> Vec<u8> {
        let hash = |text: &String| ScramMechanism::Sha256.hash(text.as_bytes());
        match self {
            Self::Basic { user, password } => [hash(user), hash(password), stamp.to_vec()].concat(),
            Self::Bearer(token) => hash(token),
        }
    }
}

impl Attempt for Credentials {
    fn method(&self) -> &'static str {
        match self {
            Self::Basic { .. } => "Basic",
            Self::Bearer(_) => "Bearer",
        }
    }

    fn inspect(&self, environment: Environment<'_>) -> Inspection {
        match self {
            Self::Basic { user, password } => server::inspect_password(user, password, environment),
            Self::Bearer(token) => server::inspect_token(token, environment),
        }
    }

    fn verify(&mut self, environment: Environment<'_>) -> Step {
        let result = match self {
            Self::Basic { user, password } => server::verify_password(user, password, environment),
            Self::Bearer(token) => server::verify_token(token, environment),
        };
        result.map_or_else(Step::Failure, |identity| Step::Success(Vec::new(), identity))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn authorization_headers_are_parsed() {
        let Some(Credentials::Basic { user, password }) = Credentials::parse(b"basic  YTpiOmM=") else { panic!() };
        assert_eq!((&*user, &*password), ("a", "b:c"));
        assert!(matches!(Credentials::parse(b"Bearer x.y.z"), Some(Credentials::Bearer(token)) if token == "x.y.z"));
        for header in [&b"Basic"[..], b"Basic !", b"Basic YQ==", b"Digest YTpi", b"Bearer \xff"] {
            assert!(Credentials::parse(header).is_none(), "{header:?}");
        }
    }
}
