//! One type for plaintext and TLS connections.

use std::io::{self, IoSlice};
use std::net::SocketAddr;
use std::pin::Pin;
use std::task::{Context, Poll};

use bytes::Bytes;
use ottla_client_core::Address;
use tokio::io::{AsyncRead, AsyncReadExt as _, AsyncWrite, AsyncWriteExt as _, ReadBuf};
use tokio::net::TcpStream;
use tokio_rustls::client::TlsStream;

use super::error::FromCause as _;
use super::sasl::{Exchange, Progress, Session};
use super::{ConnectionError, ConnectionFailure};

/// The size limit of a response before authentication, which is the default of Kafka's `sasl.server.max.receive.size`.
/// The first four bytes of a TLS alert or of any text exceed it when read as a length prefix.
const RESPONSE_BYTES_MAX: usize = 512 * 1024;

/// A connection that is ready for Kafka requests. Flush it after writing.
#[derive(Debug)]
pub struct Stream {
    socket: Socket,
    /// `None` without SASL.
    pub(crate) session: Option<Box<Session>>,
}

#[derive(Debug)]
enum Socket {
    Plaintext(TcpStream),
    Tls(Box<TlsStream<TcpStream>>),
}

macro_rules! delegate {
    ($stream:ident.$method:ident($($argument:expr),*)) => {
        match &mut $stream.get_mut().socket {
            Socket::Plaintext(socket) => Pin::new(socket).$method($($argument),*),
            Socket::Tls(socket) => Pin::new(socket).$method($($argument),*),
        }
    };
}

impl Stream {
    pub(super) const fn plaintext(socket: TcpStream) -> Self {
        Self { socket: Socket::Plaintext(socket), session: None }
    }

    pub(super) fn tls(socket: TlsStream<TcpStream>) -> Self {
        Self { socket: Socket::Tls(Box::new(socket)), session: None }
    }

    /// Returns the address of this end.
    ///
    /// # Errors
    /// Fails if the connection has broken.
    pub fn local_addr(&self) -> io::Result<SocketAddr> {
        self.tcp().local_addr()
    }

    /// Returns the address of the broker's end.
    ///
    /// # Errors
    /// Fails if the connection has broken.
    pub fn peer_addr(&self) -> io::Result<SocketAddr> {
        self.tcp().peer_addr()
    }

    /// Returns the broker's certificate in DER, or `None` without TLS.
    #[must_use]
    pub fn peer_certificate(&self) -> Option<&[u8]> {
        let Socket::Tls(socket) = &self.socket else { return None };
        Some(socket.get_ref().1.peer_certificates()?.first()?)
    }

    /// Authenticates again if the SASL session is about to expire or has expired (KIP-368). Call it before writing a
    /// request, and only while no request is in flight. The caller sets the timeout.
    ///
    /// # Errors
    /// Fails if the broker rejects the credentials or the connection breaks. After an error or a cancellation, the
    /// connection must be closed.
    pub async fn reauthenticate_if_due(&mut self) -> Result<(), ConnectionError> {
        match self.session.take_if(|session| session.is_due()) {
            // Boxed, because re-authentication is rare and its state would otherwise enlarge every caller's future.
            Some(session) => Box::pin(self.authenticate(&session)).await,
            None => Ok(()),
        }
    }

    pub(super) async fn authenticate(&mut self, session: &Session) -> Result<(), ConnectionError> {
        let mut exchange = Exchange::new(session.clone());
        let mut request = exchange.handshake_request()?;
        loop {
            request = match exchange.handle_response(self.round_trip(&session.address, &request).await?)? {
                Progress::Send(request) => request,
                Progress::NeedsToken => exchange.first_request(session.clone().token().await?.as_ref())?,
                Progress::Authenticated(session) => {
                    self.session = Some(Box::new(session));
                    return Ok(());
                }
            };
        }
    }

    /// Writes a request, and returns the next response without its length prefix. Reads nothing beyond that response.
    pub(super) async fn round_trip(&mut self, address: &Address, request: &[u8]) -> Result<Bytes, ConnectionError> {
        let broken = |cause: io::Error| {
            if cause.kind() == io::ErrorKind::UnexpectedEof {
                ConnectionError::new(address.clone(), ConnectionFailure::Lost)
            } else {
                ConnectionError::broken(address.clone(), cause)
            }
        };
        self.write_all(request).await.map_err(broken)?;
        self.flush().await.map_err(broken)?;

        let length = usize::try_from(self.read_i32().await.map_err(broken)?).ok();
        let Some(length) = length.filter(|length| *length <= RESPONSE_BYTES_MAX) else {
            return Err(ConnectionError::new(address.clone(), ConnectionFailure::NotKafka));
        };

        let mut response = vec![0; length];
        self.read_exact(&mut response).await.map_err(broken)?;
        Ok(response.into())
    }

    fn tcp(&self) -> &TcpStream {
        match &self.socket {
            Socket::Plaintext(socket) => socket,
            Socket::Tls(socket) => socket.get_ref().0,
        }
    }
}

impl AsyncRead for Stream {
    fn poll_read(self: Pin<&mut Self>, cx: &mut Context<'_>, buffer: &mut ReadBuf<'_>) -> Poll<io::Result<()>> {
        // Treat EOF without a TLS `close_notify` as a normal close, because many peers omit it. Kafka frames are
        // length-prefixed, so a truncated response is still detected.
        let is_eof = |error: &io::Error| error.kind() == io::ErrorKind::UnexpectedEof;
        let poll = delegate!(self.poll_read(cx, buffer));
        poll.map(|result| if result.as_ref().is_err_and(is_eof) { Ok(()) } else { result })
    }
}

impl AsyncWrite for Stream {
    fn poll_write(self: Pin<&mut Self>, cx: &mut Context<'_>, bytes: &[u8]) -> Poll<io::Result<usize>> {
        delegate!(self.poll_write(cx, bytes))
    }

    fn poll_write_vectored(
        self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        slices: &[IoSlice<'_>],
    ) -> Poll<io::Result<usize>> {
        delegate!(self.poll_write_vectored(cx, slices))
    }

    fn is_write_vectored(&self) -> bool {
        true
    }

    fn poll_flush(self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        delegate!(self.poll_flush(cx))
    }

    fn poll_shutdown(self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        delegate!(self.poll_shutdown(cx))
    }
}
