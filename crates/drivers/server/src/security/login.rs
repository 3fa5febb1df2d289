//! Checks passwords and tokens, for SASL and HTTP alike.

use std::fmt;
use std::net::IpAddr;
use std::sync::{Arc, OnceLock};
use std::time::Duration;

use ottla_access::Owner;
use ottla_access::scram::{ITERATIONS, ScramCredential, ScramMechanism};
use ottla_engine::metadata::image::SecurityMetadata;
use ottla_sasl::client::{ClientConfig, ClientSession};
use ottla_sasl::server::{AuthError, Environment, Identity, Inspection, ServerConfig, ServerSession, Step};
use ottla_sasl::{Mechanism, random_salt};
use tokio::time::{sleep, timeout};

use super::Shared;
use super::jwks::Jwks;
use crate::driver::wall;
use crate::limits::fairness::FairPermit;

/// The lifetime of a session whose password was checked against a bootstrap or possibly stale credential.
const PROVISIONAL_SESSION_MS: i64 = 5_000;
const UNVERIFIED: &str = "not verified, because of earlier failures from this address or too many waiting logins";
const NOT_LOADED: &str =
    "not verified, because this node has not loaded its users; until then it knows only the user that it logs in as";

/// The users in the metadata log. `None` until the node has caught up, because an older image may hold passwords that
/// have been revoked since.
type Users = Option<SecurityMetadata>;

/// Something that a client presents in order to log in.
pub(super) trait Attempt: Send + Sync + 'static {
    /// Returns the name of the mechanism, for the audit log.
    fn method(&self) -> &'static str;
    /// Predicts what [`Self::verify`] needs, without side effects.
    fn inspect(&self, environment: Environment<'_>) -> Inspection;
    fn verify(&mut self, environment: Environment<'_>) -> Step;
    /// Returns the error of a login that has already failed, although the client has so far received only an error
    /// challenge (RFC 7628).
    fn pending_failure(&self) -> Option<&AuthError> {
        None
    }
}

/// Checks the logins on one listener.
pub(super) struct Logins {
    pub(super) listener: Arc<str>,
    pub(super) config: ServerConfig,
    pub(super) jwks: Option<Arc<Jwks>>,
    pub(super) own_login: Option<OwnLogin>,
    pub(super) shared: Arc<Shared>,
}

/// The login that the controllers share. They need it to form the quorum from which they load all other users.
pub(super) struct OwnLogin {
    user: String,
    password: String,
    credentials: OnceLock<Vec<ScramCredential>>,
}

impl OwnLogin {
    pub(super) fn new((user, password): (String, String)) -> Self {
        Self { user, password, credentials: OnceLock::new() }
    }

    fn credentials(&self) -> &[ScramCredential] {
        let derive = |mechanism: &ScramMechanism| {
            ScramCredential::from_password(
                *mechanism,
                self.password.as_bytes(),
                random_salt().into(),
                *ITERATIONS.start(),
            )
        };
        self.credentials.get_or_init(|| ScramMechanism::ALL.iter().map(derive).collect())
    }
}

/// An attempt that is waiting to be verified. If a timeout or a disconnection drops it, a failure is written to the
/// audit log.
struct Waiting<'a> {
    logins: &'a Logins,
    peer: IpAddr,
    user: Option<&'a str>,
    /// What the attempt is waiting for. `None` once it is admitted.
    reason: Option<&'static str>,
}

impl Drop for Waiting<'_> {
    fn drop(&mut self) {
        if let Some(reason) = self.reason {
            self.logins.shared.audit.authentication_abandoned(&self.logins.listener, self.peer, self.user, reason);
        }
    }
}

impl Logins {
    /// Verifies an attempt and audits the outcome. A failure is returned only after
    /// `connection.failed.authentication.delay.ms`. The attempt is handed back, unless a timeout or a shutdown
    /// prevented its verification.
    pub(super) async fn check<A: Attempt>(self: &Arc<Self>, attempt: A, peer: IpAddr) -> (Option<A>, Step) {
        let inspection = self.with_environment(&self.shared.users(), |it| attempt.inspect(it));
        let Inspection { user, needs_credentials, needs_new_keys, .. } = inspection;
        if needs_new_keys && let Some(jwks) = &self.jwks {
            jwks.refresh().await;
        }

        // Give up before the connection's own timeout, so that the audit log has the reason.
        let limit = self.shared.authentication_timeout() / 2;
        let unverified =
            |reason: &str| (None, Step::Unverified(AuthError { user: user.clone(), reason: reason.into() }));
        let admitted = timeout(limit, self.admit(&attempt, peer, user.as_deref(), needs_credentials)).await;
        let Ok((users, permit)) = admitted else { return unverified(UNVERIFIED) };

        let logins = Arc::clone(self);
        let name = user.clone();

        let snapshot = users.clone();
        let verify = move || logins.verify(attempt, &snapshot, peer, name.as_deref());
        let (attempt, mut step) = match permit {
            None => verify(),
            Some(permit) => {
                // The permit is held until the hash is done, even if this future is cancelled.
                let span = self.shared.span.clone();
                let hashed = tokio::task::spawn_blocking(move || (span.in_scope(verify), permit).0).await;
                let Ok(verified) = hashed else { return unverified("the node is shutting down") };
                verified
            }
        };

        match &mut step {
            Step::Success(_, identity) if needs_credentials => self.limit_if_provisional(identity, &users),
            Step::Failure(_) => {
                sleep(Duration::from_millis(self.shared.config.failed_authentication_delay_ms.into())).await;
            }
            Step::Success(..) | Step::Challenge(_) | Step::Unverified(_) => {}
        }

        (Some(attempt), step)
    }

    /// Returns whether a client with these settings could log in, without counting or auditing the attempt. It may hash
    /// the password. A token is assumed to be valid.
    pub(super) fn would_accept(&self, config: &ClientConfig) -> bool {
        if config.mechanism == Mechanism::OAuthBearer {
            return true;
        }

        let (mut client, mut message) = ClientSession::start(config, None);
        let users = self.shared.users();
        let mut server = ServerSession::new(config.mechanism);
        loop {
            match self.with_environment(&users, |environment| server.step(&message, environment)) {
                Step::Challenge(challenge) => message = client.step(&challenge).ok().flatten().unwrap_or_default(),
                Step::Success(..) => return true,
                Step::Failure(_) | Step::Unverified(_) => return false,
            }
        }
    }

    /// Returns whether some password would log `user` in with PLAIN.
    pub(super) fn has_password(&self, user: &str) -> bool {
        self.with_environment(&self.shared.users(), |environment| ottla_sasl::server::has_password(user, environment))
    }

    /// Charges the attempt as a failure, and waits until it may be verified. Delaying the response instead would not
    /// slow down guessing, because a client can treat any slow response as a failure. Returns the users to verify it
    /// against and, if that needs a hash, the right to use the hashing thread.
    async fn admit(
        &self,
        attempt: &impl Attempt,
        peer: IpAddr,
        user: Option<&str>,
        needs_credentials: bool,
    ) -> (Users, Option<FairPermit>) {
        let Shared { failures, hasher, clock, has_users, .. } = &*self.shared;
        let mut waiting = Waiting { logins: self, peer, user, reason: Some(NOT_LOADED) };
        if needs_credentials && self.own_login.as_ref().is_none_or(|own| Some(&*own.user) != user) {
            drop(has_users.subscribe().wait_for(|has_users| *has_users).await);
        }

        waiting.reason = Some(UNVERIFIED);
        if let Some(user) = user {
            failures.charge(peer, user, *clock).await;
        }

        // Inspect the attempt after the wait, because a parallel login may have cached the password meanwhile.
        let users = self.shared.users();
        let needs_hashing = self.with_environment(&users, |it| attempt.inspect(it)).needs_hashing;
        let permit = if needs_hashing { Some(hasher.acquire(Some(&Owner::at(peer))).await) } else { None };
        waiting.reason = None;
        (users, permit)
    }

    /// Shortens the session unless its credential is the one in the metadata log. It may instead be a bootstrap
    /// credential or this node's own, or it may have changed since `users` was read.
    fn limit_if_provisional(&self, identity: &mut Identity, users: &Users) {
        let user = identity.principal.name();
        let current = self.shared.users().unwrap_or_default();
        if self.credentials(users, user) != current.credentials(user) {
            let limit_ms = wall().get().saturating_add(PROVISIONAL_SESSION_MS);
            identity.expires_at_ms = Some(identity.expires_at_ms.unwrap_or(limit_ms).min(limit_ms));
        }
    }

    /// Verifies the attempt and records the outcome in one synchronous call, so that a client cannot hide a failure by
    /// disconnecting.
    fn verify<A: Attempt>(&self, mut attempt: A, users: &Users, peer: IpAddr, user: Option<&str>) -> (A, Step) {
        let Shared { failures, audit, clock, .. } = &*self.shared;
        let has_failed_before = attempt.pending_failure().is_some();
        let step = self.with_environment(users, |environment| attempt.verify(environment));
        let failure = match &step {
            // Record the failure now, because some clients disconnect as soon as a challenge rejects their token.
            Step::Challenge(_) => attempt.pending_failure(),
            Step::Failure(error) | Step::Unverified(error) => (!has_failed_before).then_some(error),
            Step::Success(_, identity) => {
                audit.authenticated(&self.listener, peer, &identity.principal, attempt.method());
                None
            }
        };

        if let Some(error) = failure {
            let reason = format!("{}: {}", attempt.method(), error.reason);
            audit.authentication_failed(&self.listener, peer, error.user.as_deref().or(user), &reason);
        } else if let Some(user) = user {
            failures.refund(peer, user, clock.mono());
        }

        (attempt, step)
    }

    fn with_environment<T>(&self, users: &Users, run: impl FnOnce(Environment<'_>) -> T) -> T {
        let keys = self.jwks.as_ref().map(|jwks| jwks.keys()).unwrap_or_default();
        let credentials = &|user: &str| self.credentials(users, user);
        let decoy_secret = self.shared.cluster_id.get().map_or("", String::as_str).as_bytes();
        run(Environment { config: &self.config, keys: &keys, now_ms: wall().get(), decoy_secret, credentials })
    }

    /// Looks up a user. The bootstrap credentials apply only while the cluster is known to have no others.
    fn credentials(&self, users: &Users, user: &str) -> Vec<ScramCredential> {
        match users {
            None => {
                self.own_login.iter().filter(|own| own.user == user).flat_map(OwnLogin::credentials).cloned().collect()
            }
            Some(users) if users.has_credentials() => users.credentials(user).to_vec(),
            Some(_) => {
                let bootstrap = self.shared.config.bootstrap_credentials.iter();
                bootstrap.filter(|(name, _)| name == user).map(|(_, credential)| credential.clone()).collect()
            }
        }
    }
}

impl fmt::Debug for Logins {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Logins").field("listener", &self.listener).finish_non_exhaustive()
    }
}

#[cfg(test)]
mod tests {
    use std::net::Ipv4Addr;

    use futures_util::FutureExt as _;
    use futures_util::future::join_all;
    use ottla_engine::config::NodeConfig;
    use ottla_sasl::server::{inspect_password, verify_password};

    use super::*;
    use crate::driver::Clock;

    const PEER: IpAddr = IpAddr::V4(Ipv4Addr::LOCALHOST);

    struct Password(&'static str);

    impl Attempt for Password {
        fn method(&self) -> &'static str {
            "PLAIN"
        }

        fn inspect(&self, environment: Environment<'_>) -> Inspection {
            inspect_password("admin", self.0, environment)
        }

        fn verify(&mut self, environment: Environment<'_>) -> Step {
            verify_password("admin", self.0, environment).map_or_else(Step::Failure, |it| Step::Success(Vec::new(), it))
        }
    }

    /// Returns a listener of a node that has not loaded its users. Its bootstrap user is `admin`.
    fn logins_of(own_user: &str, password: &str) -> Arc<Logins> {
        let mut security = NodeConfig::from_properties([].into()).unwrap().security;
        let credential = ScramCredential::from_password(ScramMechanism::Sha256, b"bootstrap", "salt".into(), 4096);
        security.bootstrap_credentials = vec![("admin".to_owned(), credential)];
        let properties = [("sasl.enabled.mechanisms".into(), "SCRAM-SHA-256".into())].into();
        let config = ServerConfig::from_properties(&properties).unwrap();
        let shared = Arc::new(Shared::new(security, Clock::start()));
        let own_login = Some(OwnLogin::new((own_user.to_owned(), password.to_owned())));
        Arc::new(Logins { listener: "TEST".into(), config, jwks: None, own_login, shared })
    }

    #[tokio::test]
    async fn only_the_own_login_is_verified_before_the_users_are_loaded() {
        let (_, step) = logins_of("admin", "secret").check(Password("bootstrap"), PEER).await;
        assert!(matches!(step, Step::Failure(_)), "{step:?}");
        let mut logins = logins_of("node", "secret");
        Arc::get_mut(&mut Arc::get_mut(&mut logins).unwrap().shared).unwrap().config.authentication_timeout_ms = 200;
        let (_, step) = logins.check(Password("bootstrap"), PEER).await;
        assert!(matches!(step, Step::Unverified(_)), "{step:?}");
    }

    #[tokio::test]
    async fn parallel_logins_of_controllers_succeed_but_expire() {
        let logins = logins_of("admin", "secret");
        for (_, step) in join_all((0..200).map(|_| logins.check(Password("secret"), PEER))).await {
            assert!(matches!(step, Step::Success(_, Identity { expires_at_ms: Some(_), .. })), "{step:?}");
        }
    }

    #[tokio::test]
    async fn abandoned_login_attempts_count_as_failures() {
        let logins = logins_of("admin", "secret");
        logins.check(Password("secret"), PEER).await;
        let _busy = logins.shared.hasher.acquire(None).await;
        let is_accepted_at_once = |password| logins.check(Password(password), PEER).now_or_never().is_some();
        assert!(is_accepted_at_once("secret"));
        // The allowance refills with time, so a slow machine may need more than one round.
        assert!((0..100).any(|_| !is_accepted_at_once("guess") && !is_accepted_at_once("secret")));
    }
}
