//! The client's side of an authentication.

mod config;
mod scram;
mod token;

use std::{fmt, mem};

pub use config::{ClientConfig, KEYS, Login, TokenSource};
pub use token::{AccessToken, oauth_error};

use crate::syntax::{GS2_HEADER, SEPARATOR};
use crate::{Mechanism, random};

/// One authentication. Send the message from [`start`](Self::start), then pass each response to
/// [`step`](Self::step) until it returns `None`.
pub struct ClientSession(State);

enum State {
    PasswordSent,
    ScramFirstSent(scram::Exchange),
    ScramFinalSent { server_signature: Vec<u8> },
    TokenSent,
    Ended(&'static str),
}

impl ClientSession {
    /// Returns the session and its first message. OAUTHBEARER needs `token`; without it, the first step fails.
    #[must_use]
    pub fn start(config: &ClientConfig, token: Option<&AccessToken>) -> (Self, Vec<u8>) {
        let (state, message) = match (config.mechanism, &config.login, token) {
            (Mechanism::Plain, Login::Password { username, password }, _) => {
                (State::PasswordSent, format!("\0{username}\0{password}"))
            }
            (Mechanism::Scram(mechanism), Login::Password { username, password }, _) => {
                let cache = config.salted_password.clone();
                let exchange = scram::Exchange::new(mechanism, username, password, random::nonce(), cache);
                let message = exchange.first_message();
                (State::ScramFirstSent(exchange), message)
            }
            (Mechanism::OAuthBearer, _, Some(AccessToken { value, .. })) => {
                let extensions: String =
                    config.extensions.iter().map(|(name, value)| format!("{name}={value}{SEPARATOR}")).collect();
                let message = format!("{GS2_HEADER}{SEPARATOR}auth=Bearer {value}{SEPARATOR}{extensions}{SEPARATOR}");
                (State::TokenSent, message)
            }
            _ => (State::Ended("there is no password or token for the mechanism"), String::new()),
        };
        (Self(state), message.into_bytes())
    }

    /// Handles a response. Returns the next message, or `None` if the client is authenticated.
    ///
    /// The first SCRAM exchange takes milliseconds. Later ones reuse the salted password, which the configuration and
    /// its clones share.
    ///
    /// # Errors
    /// If the response is malformed or reports a failure, or the server cannot prove that it knows the credential.
    pub fn step(&mut self, challenge: &[u8]) -> Result<Option<Vec<u8>>, String> {
        match mem::replace(&mut self.0, State::Ended("the authentication has already ended")) {
            State::PasswordSent | State::TokenSent if challenge.is_empty() => Ok(None),
            State::PasswordSent => Err("the server sent a challenge, but PLAIN does not use challenges".into()),
            State::TokenSent => {
                // The challenge is an error, which the client must acknowledge (RFC 7628, section 3.2.3).
                self.0 = State::Ended("the server rejected the token");
                Ok(Some(SEPARATOR.to_string().into_bytes()))
            }
            State::ScramFirstSent(exchange) => {
                let (message, server_signature) = exchange.final_message(challenge)?;
                self.0 = State::ScramFinalSent { server_signature };
                Ok(Some(message.into_bytes()))
            }
            State::ScramFinalSent { server_signature } => scram::verify(challenge, &server_signature).map(|()| None),
            State::Ended(reason) => Err(reason.into()),
        }
    }
}

impl fmt::Debug for ClientSession {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("ClientSession").finish_non_exhaustive()
    }
}
