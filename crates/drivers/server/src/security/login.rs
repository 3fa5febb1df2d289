//! Checks passwords and tokens, for SASL and HTTP alike.

use std::fmt;
use std::net::IpAddr;
use std::sync::Arc;
use std::time::Duration;

use ottla_access::scram::{ScramCredential, ScramMechanism};
use ottla_engine::metadata::image::SecurityMetadata;
use ottla_sasl::server::{AuthError, Environment, Identity, Inspection, ServerConfig, Step};
use tokio::time::{sleep, timeout};

use super::Shared;
use super::hasher::Turn;
use super::jwks::Jwks;
use crate::driver::wall;

/// The lifetime of a session whose password was checked against a bootstrap or possibly stale credential.
const PROVISIONAL_SESSION_MS: i64 = 5_000;
const UNVERIFIED: &str = "not verified, because of earlier failures from this address or too many waiting logins";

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
    pub(super) shared: Arc<Shared>,
}

/// An attempt that is waiting to be verified. If a timeout or a disconnection drops it, a failure is written to the
/// audit log.
struct Waiting<'a> {
    logins: &'a Logins,
    peer: IpAddr,
    user: Option<&'a str>,
    is_admitted: bool,
}

impl Drop for Waiting<'_> {
    fn drop(&mut self) {
        if !self.is_admitted {
            self.logins.shared.audit.authentication_failed(&self.logins.listener, self.peer, self.user, UNVERIFIED);
        }
    }
}

impl Logins {
    /// Verifies an attempt and audits the outcome. A failure is returned only after
    /// `connection.failed.authentication.delay.ms`. The attempt is handed back, unless a timeout or a shutdown
    /// prevented its verification.
    pub(super) async fn check<A: Attempt>(self: &Arc<Self>, attempt: A, peer: IpAddr) -> (Option<A>, Step) {
        let users = self.shared.metadata().unwrap_or_default();
        let Inspection { user, needs_new_keys, .. } = self.with_environment(&users, |it| attempt.inspect(it));
        if let Some(jwks) = self.jwks.as_ref().filter(|_| needs_new_keys) {
            jwks.refresh().await;
        }
        // Give up before the connection's own timeout, so that the client gets a response.
        let limit = self.shared.authentication_timeout() / 2;
        let admitted = timeout(limit, self.admit(&attempt, &users, peer, user.as_deref())).await;
        let (logins, name, snapshot) = (Arc::clone(self), user.clone(), users.clone());
        let verify = move || logins.verify(attempt, &snapshot, peer, name.as_deref());
        let verified = match admitted {
            Ok(None) => Ok(verify()),
            Ok(Some(turn)) => turn.run(verify).await.ok_or("the node is shutting down"),
            Err(_) => Err(UNVERIFIED),
        };
        let (attempt, mut step) = match verified {
            Ok((attempt, step)) => (Some(attempt), step),
            Err(reason) => (None, Step::Failure(AuthError { user, reason: reason.to_owned() })),
        };
        match &mut step {
            Step::Success(_, identity) => self.limit_if_provisional(identity, &users),
            Step::Failure(_) => {
                sleep(Duration::from_millis(self.shared.config.failed_authentication_delay_ms.into())).await;
            }
            Step::Challenge(_) => {}
        }
        (attempt, step)
    }

    /// Charges the attempt as a failure, and waits until it may be verified. Delaying the response instead would not
    /// slow down guessing, because a client can treat any slow response as a failure.
    async fn admit(
        &self,
        attempt: &impl Attempt,
        users: &SecurityMetadata,
        peer: IpAddr,
        user: Option<&str>,
    ) -> Option<Turn> {
        let Shared { failures, hasher, clock, .. } = &*self.shared;
        let mut waiting = Waiting { logins: self, peer, user, is_admitted: false };
        if let Some(user) = user {
            failures.charge(peer, user, *clock).await;
        }
        // Inspect the attempt after the wait, because a parallel login may have cached the password meanwhile.
        let needs_hashing = self.with_environment(users, |it| attempt.inspect(it)).needs_hashing;
        let turn = if needs_hashing { Some(hasher.wait_for_turn(peer).await) } else { None };
        waiting.is_admitted = true;
        turn
    }

    /// Shortens the session if its credential may be stale. A bootstrap credential may have been replaced in metadata
    /// that is not loaded yet, and a stored credential may have changed since `users` was read.
    fn limit_if_provisional(&self, identity: &mut Identity, users: &SecurityMetadata) {
        let (user, current) = (identity.principal.name(), self.shared.metadata().unwrap_or_default());
        if ScramMechanism::ALL.iter().any(|it| self.credential(users, user, *it) != current.credential(user, *it)) {
            let limit_ms = wall().get().saturating_add(PROVISIONAL_SESSION_MS);
            identity.expires_at_ms = Some(identity.expires_at_ms.unwrap_or(limit_ms).min(limit_ms));
        }
    }

    /// Verifies the attempt and records the outcome in one synchronous call, so that a client cannot hide a failure by
    /// disconnecting.
    fn verify<A: Attempt>(
        &self,
        mut attempt: A,
        users: &SecurityMetadata,
        peer: IpAddr,
        user: Option<&str>,
    ) -> (A, Step) {
        let Shared { failures, audit, clock, .. } = &*self.shared;
        let has_failed_before = attempt.pending_failure().is_some();
        let step = self.with_environment(users, |environment| attempt.verify(environment));
        let failure = match &step {
            // Record the failure now, because some clients disconnect as soon as a challenge rejects their token.
            Step::Challenge(_) => attempt.pending_failure(),
            Step::Failure(error) => Some(error).filter(|_| !has_failed_before),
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

    fn with_environment<T>(&self, users: &SecurityMetadata, run: impl FnOnce(Environment<'_>) -> T) -> T {
        let keys = self.jwks.as_ref().map(|jwks| jwks.keys()).unwrap_or_default();
        let credential = &|user: &str, mechanism| self.credential(users, user, mechanism).cloned();
        let decoy_secret = self.shared.cluster_id.get().map_or("", String::as_str).as_bytes();
        run(Environment { config: &self.config, keys: &keys, now_ms: wall().get(), decoy_secret, credential })
    }

    /// Looks up a user. The bootstrap credentials apply only while the node knows no other credentials. They let the
    /// nodes of a new or restarted cluster reach the controllers.
    fn credential<'a>(
        &'a self,
        users: &'a SecurityMetadata,
        user: &str,
        mechanism: ScramMechanism,
    ) -> Option<&'a ScramCredential> {
        if users.has_credentials() {
            return users.credential(user, mechanism);
        }
        let mut bootstrap = self.shared.config.bootstrap_credentials.iter();
        bootstrap.find(|(name, it)| name == user && it.mechanism == mechanism).map(|(_, it)| it)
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

    /// Returns a listener whose only user is a bootstrap user.
    fn logins() -> Arc<Logins> {
        let mut security = NodeConfig::from_properties([].into()).unwrap().security;
        let credential = ScramCredential::from_password(ScramMechanism::Sha256, b"secret", "salt".into(), 4096);
        security.bootstrap_credentials = vec![("admin".to_owned(), credential)];
        let properties = [("sasl.enabled.mechanisms".into(), "SCRAM-SHA-256".into())].into();
        let config = ServerConfig::from_properties(&properties).unwrap();
        let shared = Arc::new(Shared::new(security, Clock::start()));
        Arc::new(Logins { listener: "TEST".into(), config, jwks: None, shared })
    }

    #[tokio::test]
    async fn parallel_bootstrap_logins_succeed_but_expire() {
        let logins = logins();
        for (_, step) in join_all((0..200).map(|_| logins.check(Password("secret"), PEER))).await {
            assert!(matches!(step, Step::Success(_, Identity { expires_at_ms: Some(_), .. })), "{step:?}");
        }
    }

    #[tokio::test]
    async fn abandoned_login_attempts_count_as_failures() {
        let logins = logins();
        logins.check(Password("secret"), PEER).await;
        let _busy = logins.shared.hasher.wait_for_turn(PEER).await;
        let is_accepted_at_once = |password| logins.check(Password(password), PEER).now_or_never().is_some();
        assert!(is_accepted_at_once("secret"));
        // The allowance refills with time, so a slow machine may need more than one round.
        assert!((0..100).any(|_| !is_accepted_at_once("guess") && !is_accepted_at_once("secret")));
    }
}
