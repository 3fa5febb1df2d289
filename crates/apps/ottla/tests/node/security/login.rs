//! The client's side of SASL, one message at a time.

use std::io::{Read, Write};

use ottla_protocol::ErrorCode;
use ottla_protocol::messages::{ResponseBody, SaslAuthenticateRequest, SaslAuthenticateResponse, SaslHandshakeRequest};
use ottla_sasl::client::{ClientConfig, ClientSession};

use crate::testkit::Client;

pub(super) const PLAIN: &str = "PLAIN";
pub(super) const SCRAM: &str = "SCRAM-SHA-256";
pub(super) const REJECTED: Failure = Failure::Error(ErrorCode::SaslAuthenticationFailed.code());

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Failure {
    Error(i16),
    Disconnected,
}

/// A successful login.
#[derive(Debug, PartialEq, Eq)]
pub(super) struct Session {
    pub(super) lifetime_ms: i64,
    /// What the client sent.
    pub(super) messages: Vec<Vec<u8>>,
}

impl<S: Read + Write> Client<S> {
    pub(super) fn sasl_handshake(&mut self, mechanism: &str) -> Result<(), Failure> {
        let request = SaslHandshakeRequest { mechanism: mechanism.to_owned(), ..Default::default() };
        let response = self.request(1, &request.into()).map_err(|_| Failure::Disconnected)?;
        let ResponseBody::SaslHandshake(response) = response else { panic!("unexpected response type") };
        if response.error_code == 0 { Ok(()) } else { Err(Failure::Error(response.error_code)) }
    }

    pub(super) fn sasl_message(&mut self, message: &[u8]) -> Result<SaslAuthenticateResponse, Failure> {
        let request = SaslAuthenticateRequest { auth_bytes: message.to_vec().into(), ..Default::default() };
        let response = self.request(2, &request.into()).map_err(|_| Failure::Disconnected)?;
        let ResponseBody::SaslAuthenticate(response) = response else { panic!("unexpected response type") };
        if response.error_code == 0 { Ok(response) } else { Err(Failure::Error(response.error_code)) }
    }

    pub(super) fn log_in(&mut self, mechanism: &str, user: &str, password: &str) -> Result<Session, Failure> {
        let properties = [("sasl.mechanism", mechanism), ("sasl.username", user), ("sasl.password", password)];
        let properties = properties.map(|(key, value)| (key.to_owned(), value.to_owned())).into();
        let (mut session, first) = ClientSession::start(&ClientConfig::from_properties(&properties).unwrap(), None);
        self.sasl_handshake(mechanism)?;
        let mut messages = vec![first];
        loop {
            let response = self.sasl_message(messages.last().unwrap())?;
            match session.step(&response.auth_bytes).unwrap() {
                Some(message) => messages.push(message),
                None => return Ok(Session { lifetime_ms: response.session_lifetime_ms, messages }),
            }
        }
    }

    /// Logs in with OAUTHBEARER. Returns the session's lifetime in ms.
    pub(super) fn present(&mut self, token: &str) -> Result<i64, Failure> {
        self.sasl_handshake("OAUTHBEARER")?;
        let mut response = self.sasl_message(format!("n,,\x01auth=Bearer {token}\x01\x01").as_bytes())?;
        if !response.auth_bytes.is_empty() {
            // The challenge is an error, which the client must acknowledge (RFC 7628).
            response = self.sasl_message(b"\x01")?;
        }
        Ok(response.session_lifetime_ms)
    }
}
