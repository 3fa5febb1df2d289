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

use std::net::IpAddr;
use std::sync::Arc;

use bytes::{BufMut as _, Bytes, BytesMut};
use ottla_access::Principal;
use ottla_engine::api::illegal_sasl_state;
use ottla_engine::{Mono, Now};
use ottla_protocol::ErrorCode;
use ottla_protocol::frame::{DecodedRequest, EncodedFrame, RequestHeader, decode_supported_request, encode_response};
use ottla_protocol::messages::{ApiKey, RequestBody, ResponseBody, SaslAuthenticateResponse, SaslHandshakeResponse};
use ottla_protocol::wire::Chunk;
use ottla_sasl::Mechanism;
use ottla_sasl::server::{Identity, ServerConfig, ServerSession, Step};

use super::Net;
use crate::frame::Frame;
use crate::security::ListenerSecurity;

/// The minimum time between re-authentications. As in Kafka, a handshake within this interval is an error.
const MIN_REAUTHENTICATION_INTERVAL_MS: i64 = 1000;

/// Bounds the memory and time for decoding a request from a client that is not authenticated.
const MAX_DECODED_BYTES: usize = 1024 * 1024;

/// Authenticates one connection on a SASL listener.
pub(super) struct Authentication {
    listener: Arc<ListenerSecurity>,
    address: IpAddr,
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
pub(super) struct Outcome {
    pub(super) response: Option<EncodedFrame>,
    /// Set if the client has just authenticated.
    pub(super) authenticated: Option<(Mechanism, Principal)>,
    /// Set if the connection must be closed once the response is sent.
    pub(super) failure: Option<String>,
}

impl Outcome {
    fn failed(reason: impl Into<String>) -> Self {
        Self { failure: Some(reason.into()), ..Self::default() }
    }

    fn respond(header: &RequestHeader, body: impl Into<ResponseBody>) -> Self {
        match encode_response(header.correlation_id, header.version, &body.into()) {
            Ok(frame) => Self { response: Some(frame), ..Self::default() },
            Err(error) => Self::failed(format!("cannot encode the response: {error}")),
        }
    }

    fn and_fail(self, reason: impl Into<String>) -> Self {
        Self { failure: Some(reason.into()), ..self }
    }
}

impl Authentication {
    pub(super) const fn new(listener: Arc<ListenerSecurity>, address: IpAddr, deadline: Mono) -> Self {
        let (state, may_reauthenticate_at) = (State::Unauthenticated, Mono::from_micros(0));
        Self { listener, address, state, first: None, deadline: Some(deadline), may_reauthenticate_at }
    }

    /// Returns when the connection must be closed unless it has authenticated.
    pub(super) const fn deadline(&self) -> Option<Mono> {
        self.deadline
    }

    /// Returns whether a frame must go to [`Self::handle`] instead of the core.
    pub(super) fn intercepts(&self, frame: &Frame, net: &Net) -> bool {
        let is = |api: ApiKey| frame.api_key() == Some(api.code());
        match self.state {
            State::Unauthenticated => !is(ApiKey::ApiVersions) || super::request::is_expensive(frame),
            State::Exchanging { .. } => true,
            State::Authenticated { expires_at: None } => false,
            State::Authenticated { expires_at: Some(expires_at) } => {
                let now = net.clock.mono();
                now >= expires_at || (is(ApiKey::SaslHandshake) && now >= self.may_reauthenticate_at)
            }
        }
    }

    /// Handles an intercepted frame. If this is cancelled, the connection must be closed.
    pub(super) async fn handle(&mut self, frame: Bytes, net: &Net) -> Outcome {
        let state = std::mem::replace(&mut self.state, State::Unauthenticated);
        if let State::Exchanging { mechanism, session, is_framed: false } = state {
            return self.exchange(mechanism, session, None, frame, net).await;
        }
        let api = frame.first_chunk().and_then(|key| ApiKey::from_code(i16::from_be_bytes(*key)));
        let api = api.map_or("an unknown request", ApiKey::name);
        let request = decode_supported_request(frame, &|_| true, Some(MAX_DECODED_BYTES)).ok();
        match (state, request.map(|DecodedRequest { header, body, .. }| (header, body))) {
            (State::Exchanging { mechanism, session, .. }, Some((header, RequestBody::SaslAuthenticate(body)))) => {
                self.exchange(mechanism, session, Some(header), body.auth_bytes, net).await
            }
            (State::Exchanging { .. }, Some((header, body))) => {
                let response = illegal_sasl_state(&body, header.version);
                let outcome = response.map(|body| Outcome::respond(&header, body)).unwrap_or_default();
                outcome.and_fail(self.audit(net, format!("received {api} instead of SaslAuthenticate")))
            }
            (_, Some((header, RequestBody::SaslHandshake(body)))) => self.handshake(&header, &body.mechanism, net),
            (State::Authenticated { .. }, _) => Outcome::failed("the SASL session expired without re-authentication"),
            (State::Unauthenticated | State::Exchanging { .. }, _) => Outcome::failed(self.audit(
                net,
                format!("received {api} before SASL authentication; check the client's security.protocol"),
            )),
        }
    }

    fn handshake(&mut self, header: &RequestHeader, name: &str, net: &Net) -> Outcome {
        let enabled = self.config().mechanisms();
        let respond = |code: ErrorCode| {
            let mechanisms = enabled.iter().map(|mechanism| mechanism.name().to_owned()).collect();
            Outcome::respond(
                header,
                SaslHandshakeResponse { error_code: code.code(), mechanisms, ..Default::default() },
            )
        };
        let Some(&mechanism) = enabled.iter().find(|mechanism| mechanism.name() == name) else {
            let reason = self.audit(net, format!("the SASL mechanism {name:.32} is not enabled"));
            return respond(ErrorCode::UnsupportedSaslMechanism).and_fail(reason);
        };
        let outcome = respond(ErrorCode::None);
        if let Some((first, _)) = &self.first {
            if *first != mechanism {
                return outcome.and_fail(self.audit(net, "a re-authentication changed the SASL mechanism".into()));
            }
            let now = net.clock.mono();
            self.may_reauthenticate_at = now.plus_ms(MIN_REAUTHENTICATION_INTERVAL_MS);
            self.deadline = Some(now.plus_ms(net.limits.authentication_timeout_ms.into()));
        }
        let session = Box::new(ServerSession::new(mechanism));
        self.state = State::Exchanging { mechanism, session, is_framed: header.version >= 1 };
        outcome
    }

    /// Processes one SASL message. `header` is `None` after SaslHandshake v0, where messages have no request header.
    async fn exchange(
        &mut self,
        mechanism: Mechanism,
        session: Box<ServerSession>,
        header: Option<RequestHeader>,
        message: Bytes,
        net: &Net,
    ) -> Outcome {
        let (session, step) = self.listener.sasl_step(*session, mechanism, message, self.address).await;
        let respond = |message: Vec<u8>, session_lifetime_ms| {
            let Some(header) = &header else { return bare_message(&message) };
            let (auth_bytes, error_message) = (message.into(), None);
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
                let reason = self.audit(net, "a re-authentication changed the principal".into());
                rejection(header.as_ref(), mechanism).and_fail(reason)
            }
            Step::Success(message, identity) => {
                let lifetime_ms = self.begin_session(mechanism, identity, net.clock.now());
                Outcome { authenticated: self.first.clone(), ..respond(message, lifetime_ms.unwrap_or(0)) }
            }
            Step::Failure(_) => rejection(header.as_ref(), mechanism).and_fail("invalid credentials"),
        }
    }

    /// Returns the session's lifetime in ms, if it has one.
    fn begin_session(&mut self, mechanism: Mechanism, identity: Identity, now: Now) -> Option<i64> {
        let remaining_ms = identity.expires_at_ms.map(|at| at.saturating_sub(now.wall.get()));
        // Use at least 1 ms, because clients interpret a lifetime of 0 as a session that never expires.
        let lifetime_ms =
            remaining_ms.into_iter().chain(self.config().max_session_ms(mechanism)).min().map(|ms| ms.max(1));
        self.state = State::Authenticated { expires_at: lifetime_ms.map(|ms| now.mono.plus_ms(ms)) };
        (self.first, self.deadline) = (Some((mechanism, identity.principal)), None);
        lifetime_ms
    }

    /// Writes a failure to the audit log, and returns its reason.
    pub(super) fn audit(&self, net: &Net, reason: String) -> String {
        let user = self.first.as_ref().map(|(_, principal)| principal.name());
        net.security.audit().authentication_failed(&self.listener.name, self.address, user, &reason);
        reason
    }

    fn config(&self) -> &ServerConfig {
        self.listener.sasl().expect("only connections on a SASL listener authenticate")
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
