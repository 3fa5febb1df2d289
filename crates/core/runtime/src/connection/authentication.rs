//! The SASL state of one connection (KIP-43, KIP-152, KIP-368).
//!
//! | state | frame | next state |
//! |---|---|---|
//! | `Unauthenticated` | ApiVersions | the same |
//! | `Unauthenticated` | SaslHandshake with an enabled mechanism | `Exchanging` |
//! | `Exchanging` | SaslAuthenticate, or a bare message after SaslHandshake v0 | the same, or `Authenticated` |
//! | `Authenticated` with an expiry | SaslHandshake with the same mechanism | `Exchanging` |
//! | `Authenticated` and not expired | any other request | the same |
//!
//! Any other frame, and any failure, closes the connection.

use bytes::{BufMut as _, Bytes, BytesMut};
use ottla_access::Principal;
use ottla_engine::api::failure;
use ottla_engine::{Mono, Now};
use ottla_protocol::ErrorCode;
use ottla_protocol::frame::{DecodedRequest, EncodedFrame, RequestHeader, decode_supported_request, encode_response};
use ottla_protocol::messages::{ApiKey, RequestBody, ResponseBody, SaslAuthenticateResponse, SaslHandshakeResponse};
use ottla_protocol::wire::Chunk;
use ottla_sasl::Mechanism;
use ottla_sasl::server::{Identity, ServerConfig, ServerSession, Step};

use super::admission::Cost;
use super::pipeline::api_of;

/// The minimum time between re-authentications. As in Kafka, a handshake within this interval is an error.
const MIN_REAUTHENTICATION_INTERVAL_MS: i64 = 1000;

/// Bounds the memory and time for decoding a request from a client that is not authenticated.
const MAX_DECODED_BYTES: usize = 1024 * 1024;

/// Authenticates one connection on a SASL listener.
pub struct Authentication {
    timeout_ms: u32,
    state: State,
    /// The result of the first authentication, which a re-authentication must not change.
    first: Option<(Mechanism, Principal)>,
    /// When the current attempt times out. `None` while authenticated.
    deadline: Option<Mono>,
    may_reauthenticate_at: Mono,
}

enum State {
    Unauthenticated,
    Exchanging { mechanism: Mechanism, session: Box<ServerSession>, is_framed: bool },
    Authenticated { expires_at: Option<Mono> },
}

/// What to do after a frame.
#[derive(Debug, Default)]
pub struct Outcome {
    /// The response to send.
    pub response: Option<EncodedFrame>,
    /// Set if the client has just authenticated.
    pub authenticated: Option<(Mechanism, Principal)>,
    /// Set if the connection must be closed once the response is sent.
    pub failure: Option<Failure>,
}

/// Why a connection must be closed.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Failure {
    /// The client has broken the protocol. The driver must write this to the audit log.
    Violation(String),
    /// The credentials were wrong or could not be verified, or the session has expired.
    Rejected(String),
}

/// The result of [`Authentication::handle`].
pub enum Action {
    /// The frame has been handled.
    Done(Outcome),
    /// The driver must pass the message to the session, which may take long, and then call
    /// [`Authentication::on_verified`].
    Verify(Box<ServerSession>, Bytes, Exchange),
}

/// A SASL message that is being verified.
#[derive(Debug)]
pub struct Exchange {
    /// The mechanism of the session.
    pub mechanism: Mechanism,
    /// `None` after SaslHandshake v0, where messages have no request header.
    header: Option<RequestHeader>,
}

impl Exchange {
    /// Returns the `client.id` of the message, which is empty if it has none.
    #[must_use]
    pub fn client_id(&self) -> &str {
        self.header.as_ref().and_then(|header| header.client_id.as_deref()).unwrap_or_default()
    }
}

impl Outcome {
    fn respond(header: &RequestHeader, body: impl Into<ResponseBody>) -> Self {
        match encode_response(header.correlation_id, header.version, &body.into()) {
            Ok(frame) => Self { response: Some(frame), ..Self::default() },
            Err(error) => Self::default().and_reject(format!("cannot encode the response: {error}")),
        }
    }

    fn and_fail(self, violation: impl Into<String>) -> Self {
        Self { failure: Some(Failure::Violation(violation.into())), ..self }
    }

    fn and_reject(self, reason: impl Into<String>) -> Self {
        Self { failure: Some(Failure::Rejected(reason.into())), ..self }
    }
}

impl Authentication {
    /// The client must authenticate by `deadline`, and complete each re-authentication within `timeout_ms`.
    #[must_use]
    pub const fn new(deadline: Mono, timeout_ms: u32) -> Self {
        let state = State::Unauthenticated;
        let may_reauthenticate_at = Mono::from_micros(0);
        Self { timeout_ms, state, first: None, deadline: Some(deadline), may_reauthenticate_at }
    }

    /// Returns when the connection must be closed unless it has authenticated.
    #[must_use]
    pub const fn deadline(&self) -> Option<Mono> {
        self.deadline
    }

    /// Returns the principal of the first authentication.
    #[must_use]
    pub fn principal(&self) -> Option<&Principal> {
        self.first.as_ref().map(|(_, principal)| principal)
    }

    /// Returns whether a frame must go to [`Self::handle`] instead of the engine.
    pub fn intercepts(&self, frame: &[u8], cost: Cost, clock: impl FnOnce() -> Mono) -> bool {
        match self.state {
            State::Unauthenticated => api_of(frame) != Some(ApiKey::ApiVersions) || cost != Cost::Cheap,
            State::Exchanging { .. } => true,
            State::Authenticated { expires_at: None } => false,
            State::Authenticated { expires_at: Some(expires_at) } => {
                let now = clock();
                now >= expires_at || (api_of(frame) == Some(ApiKey::SaslHandshake) && now >= self.may_reauthenticate_at)
            }
        }
    }

    /// Handles an intercepted frame. Until a resulting [`Action::Verify`] has succeeded, the connection counts as
    /// unauthenticated.
    pub fn handle(&mut self, frame: Bytes, config: &ServerConfig, now: Mono) -> Action {
        let state = std::mem::replace(&mut self.state, State::Unauthenticated);
        if let State::Exchanging { mechanism, session, is_framed: false } = state {
            return Action::Verify(session, frame, Exchange { mechanism, header: None });
        }

        let api = api_of(&frame).map_or("an unknown request", ApiKey::name);
        let request = decode_supported_request(frame, &|_| true, Some(MAX_DECODED_BYTES)).ok();
        Action::Done(match (state, request.map(|DecodedRequest { header, body, .. }| (header, body))) {
            (State::Exchanging { mechanism, session, .. }, Some((header, RequestBody::SaslAuthenticate(body)))) => {
                return Action::Verify(session, body.auth_bytes, Exchange { mechanism, header: Some(header) });
            }
            (State::Exchanging { .. }, Some((header, body))) => {
                let response = failure(&body, header.version, ErrorCode::IllegalSaslState);
                let outcome = response.map(|body| Outcome::respond(&header, body)).unwrap_or_default();
                outcome.and_fail(format!("received {api} instead of SaslAuthenticate"))
            }
            (_, Some((header, RequestBody::SaslHandshake(body)))) => {
                self.handshake(&header, &body.mechanism, config, now)
            }
            (State::Authenticated { .. }, _) => {
                Outcome::default().and_reject("the SASL session expired without re-authentication")
            }
            (State::Unauthenticated | State::Exchanging { .. }, _) => Outcome::default()
                .and_fail(format!("received {api} before SASL authentication; check the client's security.protocol")),
        })
    }

    fn handshake(&mut self, header: &RequestHeader, name: &str, config: &ServerConfig, now: Mono) -> Outcome {
        let enabled = config.mechanisms();
        let respond = |code: ErrorCode| {
            let mechanisms = enabled.iter().map(|mechanism| mechanism.name().to_owned()).collect();
            Outcome::respond(
                header,
                SaslHandshakeResponse { error_code: code.code(), mechanisms, ..Default::default() },
            )
        };

        let Some(&mechanism) = enabled.iter().find(|mechanism| mechanism.name() == name) else {
            let reason = format!("the SASL mechanism {name:.32} is not enabled");
            return respond(ErrorCode::UnsupportedSaslMechanism).and_fail(reason);
        };

        let outcome = respond(ErrorCode::None);
        if let Some((first, _)) = &self.first {
            if *first != mechanism {
                return outcome.and_fail("a re-authentication changed the SASL mechanism");
            }
            self.may_reauthenticate_at = now.plus_ms(MIN_REAUTHENTICATION_INTERVAL_MS);
            self.deadline = Some(now.plus_ms(self.timeout_ms.into()));
        }

        let session = Box::new(ServerSession::new(mechanism));
        self.state = State::Exchanging { mechanism, session, is_framed: header.version >= 1 };
        outcome
    }

    /// Continues after an [`Action::Verify`], with the session and the step that it has taken.
    pub fn on_verified(
        &mut self,
        Exchange { mechanism, header }: Exchange,
        (session, step): (ServerSession, Step),
        config: &ServerConfig,
        now: Now,
    ) -> Outcome {
        let respond = |message: Vec<u8>, session_lifetime_ms| {
            let Some(header) = &header else { return bare_message(&message) };
            let auth_bytes = message.into();
            let error_message = None;
            let body =
                SaslAuthenticateResponse { auth_bytes, session_lifetime_ms, error_message, ..Default::default() };
            Outcome::respond(header, body)
        };

        match step {
            Step::Challenge(message) => {
                self.state = State::Exchanging { mechanism, session: session.into(), is_framed: header.is_some() };
                respond(message, 0)
            }
            Step::Success(_, identity) if self.first.as_ref().is_some_and(|(_, it)| *it != identity.principal) => {
                rejection(header.as_ref(), mechanism).and_fail("a re-authentication changed the principal")
            }
            Step::Success(message, identity) => {
                let lifetime_ms = self.begin_session(mechanism, identity, config, now);
                Outcome { authenticated: self.first.clone(), ..respond(message, lifetime_ms.unwrap_or(0)) }
            }
            Step::Failure(_) => rejection(header.as_ref(), mechanism).and_reject("invalid credentials"),
            Step::Unverified(error) => Outcome::default().and_reject(error.reason),
        }
    }

    /// Returns the session's lifetime in ms, if it has one.
    fn begin_session(
        &mut self,
        mechanism: Mechanism,
        identity: Identity,
        config: &ServerConfig,
        now: Now,
    ) -> Option<i64> {
        let remaining_ms = identity.expires_at_ms.map(|at| at.saturating_sub(now.wall.get()));
        // Use at least 1 ms, because clients interpret a lifetime of 0 as a session that never expires.
        let lifetime_ms = remaining_ms.into_iter().chain(config.max_session_ms(mechanism)).min().map(|ms| ms.max(1));
        self.state = State::Authenticated { expires_at: lifetime_ms.map(|ms| now.mono.plus_ms(ms)) };
        self.first = Some((mechanism, identity.principal));
        self.deadline = None;
        lifetime_ms
    }
}

/// Rejects a login. The response is the same for every cause, so that it does not reveal which users exist.
fn rejection(header: Option<&RequestHeader>, mechanism: Mechanism) -> Outcome {
    let error_message = Some(format!("Authentication failed: invalid credentials for {}", mechanism.name()));
    let error_code = ErrorCode::SaslAuthenticationFailed.code();
    let body = SaslAuthenticateResponse { error_code, error_message, ..Default::default() };
    header.map(|header| Outcome::respond(header, body)).unwrap_or_default()
}

fn bare_message(message: &[u8]) -> Outcome {
    let mut bytes = BytesMut::new();
    bytes.put_u32(u32::try_from(message.len()).expect("a SASL reply is not much longer than its request frame"));
    bytes.put_slice(message);
    let response = EncodedFrame { size_bytes: bytes.len(), chunks: vec![Chunk::Memory(bytes.freeze())] };
    Outcome { response: Some(response), ..Outcome::default() }
}
