//! Runs a SASL exchange on a connection that has other requests in flight (KIP-368).

use std::pin::Pin;
use std::task::{Context, Poll, ready};

use bytes::Bytes;
use ottla_sasl::client::AccessToken;

use crate::transport::ConnectionError;
use crate::transport::sasl::{Exchange, Progress, Session};

type Result<T> = std::result::Result<T, ConnectionError>;

pub(super) struct Reauthentication {
    exchange: Exchange,
    /// `None` while a request is in flight.
    next: Option<Next>,
}

/// The source of the next request.
enum Next {
    Handshake,
    Token(Pin<Box<dyn Future<Output = Result<Option<AccessToken>>> + Send>>),
    Request(Bytes),
}

impl Reauthentication {
    pub(super) fn start(session: &Session) -> Self {
        Self { exchange: Exchange::new(session.clone()), next: Some(Next::Handshake) }
    }

    /// Returns the next request to write. Poll it again after every response.
    pub(super) fn poll_request(&mut self, cx: &mut Context<'_>) -> Poll<Result<Bytes>> {
        let request = match &mut self.next {
            None => return Poll::Pending,
            Some(Next::Handshake) => self.exchange.handshake_request(),
            Some(Next::Token(token)) => {
                ready!(token.as_mut().poll(cx)).and_then(|token| self.exchange.first_request(token.as_ref()))
            }
            Some(Next::Request(request)) => Ok(request.clone()),
        };

        self.next = None;
        Poll::Ready(request)
    }

    /// Returns the new session once the exchange has finished.
    pub(super) fn handle_response(&mut self, frame: Bytes) -> Result<Option<Session>> {
        self.next = Some(match self.exchange.handle_response(frame)? {
            Progress::Send(request) => Next::Request(request),
            Progress::NeedsToken => Next::Token(Box::pin(self.exchange.session().clone().token())),
            Progress::Authenticated(session) => return Ok(Some(session)),
        });

        Ok(None)
    }
}
