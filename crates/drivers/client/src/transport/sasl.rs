//! The requests and responses of a SASL authentication, without I/O (KIP-43, KIP-152, KIP-368).

use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use ottla_client_core::Address;
use ottla_protocol::ErrorCode;
use ottla_protocol::frame::{RequestHeader, decode_response, encode_request};
use ottla_protocol::messages::{
    ApiKey, RequestBody, ResponseBody, SaslAuthenticateRequest, SaslAuthenticateResponse, SaslHandshakeRequest,
    SaslHandshakeResponse,
};
use ottla_sasl::client::{AccessToken, ClientSession};
use tokio::time::Instant;

use super::error::FromCause as _;
use super::login::Login;
use super::{ConnectionError, ConnectionFailure};

/// The version of both SaslHandshake and SaslAuthenticate. Every broker since Kafka 2.2 supports it, so the exchange
/// needs no ApiVersions request.
const VERSION: i16 = 1;
/// The correlation id of SASL requests. It is negative, so it cannot collide with the id of any other request.
const CORRELATION_ID: i32 = -2;
/// The share of a session's lifetime after which the client authenticates again.
const RENEWAL_PERCENT: u64 = 85;

type Result<T> = std::result::Result<T, ConnectionError>;

/// The SASL state of one connection.
#[derive(Debug, Clone)]
pub(crate) struct Session {
    pub(super) address: Address,
    login: Arc<Login>,
    /// When the latest SaslAuthenticate request was built. The broker starts the session later, so an expiry computed
    /// from this time is never too late.
    started: Option<Instant>,
    /// `None` if the session does not expire.
    renew_at: Option<Instant>,
}

impl Session {
    pub(super) const fn new(address: Address, login: Arc<Login>) -> Self {
        Self { address, login, started: None, renew_at: None }
    }

    /// Returns whether the client must authenticate again before its next request.
    pub(crate) fn is_due(&self) -> bool {
        self.renew_at.is_some_and(|at| at <= Instant::now())
    }

    /// Returns the token for the next authentication, if the mechanism uses one.
    pub(crate) async fn token(self) -> Result<Option<AccessToken>> {
        let token = self.login.token(self.started).await;
        token.map_err(|failure| self.failed(failure.reason).with_rejection(!failure.is_retriable))
    }

    /// Fails if the credentials must not be presented again.
    pub(super) fn check_not_revoked(&self) -> Result<()> {
        if self.login.is_revoked() {
            return Err(self.failed("the credentials have changed or expired".to_owned()));
        }
        Ok(())
    }

    fn failed(&self, reason: String) -> ConnectionError {
        ConnectionError::authentication(self.address.clone(), reason)
    }
}

/// One authentication or re-authentication. It has one request in flight at a time.
pub(crate) struct Exchange {
    session: Session,
    /// `None` until the broker has accepted the mechanism.
    mechanism: Option<ClientSession>,
}

/// What the caller of [`Exchange::handle_response`] does next.
pub(crate) enum Progress {
    /// Write this request.
    Send(Bytes),
    /// Pass the result of [`Session::token`] to [`Exchange::first_request`]. The token is obtained after the handshake,
    /// because it could otherwise expire while the handshake waits behind a long poll.
    NeedsToken,
    Authenticated(Session),
}

impl Exchange {
    pub(crate) const fn new(session: Session) -> Self {
        Self { session, mechanism: None }
    }

    pub(crate) const fn session(&self) -> &Session {
        &self.session
    }

    pub(crate) fn handshake_request(&self) -> Result<Bytes> {
        handshake_request(&self.session.address, self.session.login.config.mechanism.name())
    }

    pub(crate) fn first_request(&mut self, token: Option<&AccessToken>) -> Result<Bytes> {
        self.session.check_not_revoked()?;

        let (mechanism, message) = ClientSession::start(&self.session.login.config, token);
        self.mechanism = Some(mechanism);
        self.authenticate_request(message)
    }

    pub(crate) fn handle_response(&mut self, frame: Bytes) -> Result<Progress> {
        let Some(mechanism) = &mut self.mechanism else {
            let response = handshake_response(&self.session.address, frame)?;
            return self.check_handshake(&response).map(|()| Progress::NeedsToken);
        };

        let Ok((CORRELATION_ID, ResponseBody::SaslAuthenticate(response))) =
            decode_response(ApiKey::SaslAuthenticate, VERSION, frame)
        else {
            return Err(ConnectionError::new(self.session.address.clone(), ConnectionFailure::NotKafka));
        };

        if response.error_code != 0 {
            self.session.login.on_rejected();
            return Err(self.rejection(response));
        }

        match mechanism.step(&response.auth_bytes).map_err(|reason| self.session.failed(reason))? {
            Some(message) => self.authenticate_request(message).map(Progress::Send),
            None => Ok(Progress::Authenticated(self.established(response.session_lifetime_ms))),
        }
    }

    fn authenticate_request(&mut self, message: Vec<u8>) -> Result<Bytes> {
        self.session.started = Some(Instant::now());
        let request = SaslAuthenticateRequest { auth_bytes: message.into(), ..Default::default() };
        encode(&self.session.address, &request.into())
    }

    fn check_handshake(&self, response: &SaslHandshakeResponse) -> Result<()> {
        let code = response.error_code;
        let reason = match ErrorCode::from_code(code) {
            Some(ErrorCode::None) => return Ok(()),
            Some(ErrorCode::UnsupportedSaslMechanism) => format!(
                "the listener does not enable {}; set sasl.mechanism to one of: {}",
                self.session.login.config.mechanism.name(),
                response.mechanisms.join(", ")
            ),
            Some(ErrorCode::IllegalSaslState) if self.session.started.is_none() => {
                "the listener does not use SASL; set security.protocol to PLAINTEXT or SSL".into()
            }
            Some(_) | None => format!("the SASL handshake failed with {}", code_name(code)),
        };
        Err(self.session.failed(reason))
    }

    fn rejection(&self, response: SaslAuthenticateResponse) -> ConnectionError {
        let message = response.error_message.filter(|message| !message.is_empty());
        let reason = message.unwrap_or_else(|| code_name(response.error_code));
        self.session.failed(reason).with_hint(Some(self.session.login.hint()))
    }

    /// A lifetime of 0 means that the session does not expire.
    fn established(&self, lifetime_ms: i64) -> Session {
        let lifetime_ms = u64::try_from(lifetime_ms).ok().filter(|lifetime_ms| *lifetime_ms > 0);
        let delay = lifetime_ms.map(|it| Duration::from_millis(it.saturating_mul(RENEWAL_PERCENT) / 100));
        let renew_at = self.session.started.zip(delay).and_then(|(started, delay)| started.checked_add(delay));
        Session { renew_at, ..self.session.clone() }
    }
}

/// Returns whether a frame, without its length prefix, responds to a request of an [`Exchange`].
pub(crate) fn is_response(frame: &[u8]) -> bool {
    frame.starts_with(&CORRELATION_ID.to_be_bytes())
}

pub(super) fn handshake_request(address: &Address, mechanism: &str) -> Result<Bytes> {
    encode(address, &SaslHandshakeRequest { mechanism: mechanism.into(), ..Default::default() }.into())
}

pub(super) fn handshake_response(address: &Address, frame: Bytes) -> Result<SaslHandshakeResponse> {
    match decode_response(ApiKey::SaslHandshake, VERSION, frame) {
        Ok((CORRELATION_ID, ResponseBody::SaslHandshake(response))) => Ok(response),
        Ok(_) | Err(_) => Err(ConnectionError::new(address.clone(), ConnectionFailure::NotKafka)),
    }
}

fn encode(address: &Address, body: &RequestBody) -> Result<Bytes> {
    let client_id = Some("ottla".into());
    let header = RequestHeader { api_key: body.api_key(), version: VERSION, correlation_id: CORRELATION_ID, client_id };
    let frame = encode_request(&header, body);
    frame.map(|it| it.to_bytes()).map_err(|error| ConnectionError::authentication(address.clone(), error.to_string()))
}

fn code_name(code: i16) -> String {
    ErrorCode::from_code(code).map_or_else(|| format!("error code {code}"), |code| code.name().into())
}
