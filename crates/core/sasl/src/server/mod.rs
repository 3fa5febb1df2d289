//! The server's side of an authentication.
//!
//! Each check has an `inspect` function, which reports whether the caller must first move to a thread that can run a
//! slow password hash, or fetch newer signing keys.

mod config;
mod key_set;
mod password;
mod scram;
mod secret;
mod token;

use std::{fmt, mem};

pub use config::{JwksSource, ServerConfig};
pub use key_set::KeySet;
use ottla_access::Principal;
use ottla_access::scram::ScramCredential;
pub use password::{has_password, inspect_password, verify_password};
pub use token::{inspect_token, verify_token};

use crate::Mechanism;

/// Limits the length of the user name that an unauthenticated client can write to the audit log.
const MAX_REPORTED_NAME_CHARS: usize = 256;
/// RFC 7628, section 3.2.2.
const INVALID_TOKEN: &[u8] = br#"{"status":"invalid_token"}"#;

/// Everything that a check depends on.
#[derive(Clone, Copy)]
pub struct Environment<'a> {
    /// The listener's settings.
    pub config: &'a ServerConfig,
    /// The public keys that verify token signatures.
    pub keys: &'a KeySet,
    /// Milliseconds since the Unix epoch.
    pub now_ms: i64,
    /// Determines the salts of unknown SCRAM users. It must be the same on all nodes, survive restarts, and be unknown
    /// to unauthenticated clients. It must not depend on a password, because the salts would let anyone test guesses
    /// offline.
    pub decoy_secret: &'a [u8],
    /// Looks up a user's current credentials, oldest first.
    pub credentials: &'a dyn Fn(&str) -> Vec<ScramCredential>,
}

/// An authenticated client.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Identity {
    /// The principal that ACLs and quotas apply to.
    pub principal: Principal,
    /// When the client's token expires, in milliseconds since the Unix epoch. It is later than the time of the check.
    pub expires_at_ms: Option<i64>,
}

/// Why an authentication failed. It is for the audit log only: clients must get a generic message.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("{reason}")]
pub struct AuthError {
    /// The name that the client claimed. It is untrusted text.
    pub user: Option<String>,
    /// The cause. It contains no text from the client.
    pub reason: String,
}

/// The result of one message.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Step {
    /// Send these bytes and wait for the next message.
    Challenge(Vec<u8>),
    /// Send these bytes. The client is authenticated.
    Success(Vec<u8>, Identity),
    /// Send a generic error and close the connection.
    Failure(AuthError),
    /// The credentials may be correct, so close the connection without a response. Clients retry after that, whereas
    /// they treat an error as fatal.
    Unverified(AuthError),
}

/// What the caller must prepare before it runs an authentication check.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Inspection {
    /// The name that the client claims, as [`AuthError::user`] would report it.
    pub user: Option<String>,
    /// The outcome depends on the stored SCRAM credentials.
    pub needs_credentials: bool,
    /// The check would run PBKDF2, which takes milliseconds.
    pub needs_hashing: bool,
    /// The key set has no key for the token, so the provider may have rotated its keys.
    pub needs_new_keys: bool,
}

/// One authentication. After a success or a failure, every further message fails.
pub struct ServerSession(State);

enum State {
    Start(Mechanism),
    ScramChallenged(Box<scram::Exchange>),
    TokenRejected(AuthError),
    Ended,
}

impl ServerSession {
    /// Starts a session for a mechanism that the caller has found in [`ServerConfig::mechanisms`].
    #[must_use]
    pub fn new(mechanism: Mechanism) -> Self {
        Self(State::Start(mechanism))
    }

    /// Returns what [`step`](Self::step) would need for `message`. It is cheap and has no side effects.
    #[must_use]
    pub fn inspect(&self, message: &[u8], environment: Environment<'_>) -> Inspection {
        let of_user = |user: &str| Inspection { user: Some(reported_name(user)), ..Inspection::default() };
        let of_scram_user = |user: &str| Inspection { needs_credentials: true, ..of_user(user) };
        match &self.0 {
            State::Start(Mechanism::Plain) => {
                password::Message::parse(message).map(|it| inspect_password(it.user, it.password, environment))
            }
            State::Start(Mechanism::Scram(_)) => scram::ClientFirst::parse(message).map(|it| of_scram_user(&it.user)),
            State::Start(Mechanism::OAuthBearer) => {
                token::Message::parse(message).map(|it| inspect_token(it.token, environment))
            }
            State::ScramChallenged(exchange) => Some(of_scram_user(&exchange.user)),
            State::TokenRejected(error) => error.user.as_deref().map(of_user),
            State::Ended => None,
        }
        .unwrap_or_default()
    }

    /// Handles the client's next message.
    pub fn step(&mut self, message: &[u8], environment: Environment<'_>) -> Step {
        self.try_step(message, environment).unwrap_or_else(Step::Failure)
    }

    /// Returns the failure that the next step will report, if the last challenge rejected a token. Some clients
    /// disconnect at that challenge, so the next step may never happen.
    #[must_use]
    pub fn pending_failure(&self) -> Option<&AuthError> {
        if let State::TokenRejected(error) = &self.0 { Some(error) } else { None }
    }

    fn try_step(&mut self, message: &[u8], environment: Environment<'_>) -> Result<Step, AuthError> {
        let malformed = |mechanism| AuthError::new(None, format!("the {mechanism} message is malformed"));
        match mem::replace(&mut self.0, State::Ended) {
            State::Start(mechanism @ Mechanism::Plain) => {
                let message = password::Message::parse(message).ok_or_else(|| malformed(mechanism))?;
                Ok(Step::Success(Vec::new(), message.verify(environment)?))
            }
            State::Start(mechanism @ Mechanism::Scram(hash)) => {
                let first = scram::ClientFirst::parse(message).ok_or_else(|| malformed(mechanism))?;
                let (exchange, challenge) = first.challenge(hash, &crate::random::nonce(), environment)?;
                self.0 = State::ScramChallenged(Box::new(exchange));
                Ok(Step::Challenge(challenge))
            }
            State::Start(mechanism @ Mechanism::OAuthBearer) => {
                match token::Message::parse(message).ok_or_else(|| malformed(mechanism))?.verify(environment) {
                    Ok(identity) => Ok(Step::Success(Vec::new(), identity)),
                    Err(error) => {
                        self.0 = State::TokenRejected(error);
                        Ok(Step::Challenge(INVALID_TOKEN.to_vec()))
                    }
                }
            }
            State::ScramChallenged(exchange) if exchange.is_outdated(environment) => {
                Ok(Step::Unverified(AuthError::new(Some(&exchange.user), "the credential changed during the login")))
            }
            State::ScramChallenged(exchange) => {
                Ok(Step::Success(exchange.verify(message, environment)?, Identity::of_user(&exchange.user)))
            }
            State::TokenRejected(error) => Err(error),
            State::Ended => Err(AuthError::new(None, "the authentication has already ended")),
        }
    }
}

impl Identity {
    fn of_user(user: &str) -> Self {
        Self { principal: Principal::user(user), expires_at_ms: None }
    }
}

impl AuthError {
    fn new(user: Option<&str>, reason: impl Into<String>) -> Self {
        Self { user: user.map(reported_name), reason: reason.into() }
    }
}

impl fmt::Debug for ServerSession {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("ServerSession").finish_non_exhaustive()
    }
}

impl fmt::Debug for Environment<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Environment").field("now_ms", &self.now_ms).finish_non_exhaustive()
    }
}

/// Rejects an authorization id other than `user`. As in Kafka, a client cannot act as another user.
fn check_authorization_id(requested: Option<&str>, user: &str) -> Result<(), AuthError> {
    if requested.is_some_and(|requested| requested != user) {
        return Err(AuthError::new(Some(user), "the authorization identity differs from the user"));
    }
    Ok(())
}

fn reported_name(user: &str) -> String {
    user.chars().take(MAX_REPORTED_NAME_CHARS).collect()
}
