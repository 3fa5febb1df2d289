//! Sets up connections to brokers.
//!
//! Every outgoing connection of a client or of an Ottla node is opened by [`connect`], and is used only as a [`Stream`]
//! of bytes. Encryption and authentication therefore belong here and nowhere else.

mod error;

use std::io::{self, IoSlice};
use std::net::SocketAddr;
use std::pin::Pin;
use std::task::{Context, Poll};
use std::time::Duration;

use futures_util::stream::{FuturesUnordered, StreamExt as _};
use ottla_client_core::Address;
use tokio::io::{AsyncRead, AsyncWrite, ReadBuf};
use tokio::net::{TcpStream, lookup_host};
use tokio::time::timeout;

pub use self::error::{ConnectionError, ConnectionFailure};

/// How long to wait for a connection attempt before also trying the host's next IP address (RFC 8305).
const ATTEMPT_DELAY: Duration = Duration::from_millis(250);

/// Resolves the host name, and connects to the first of its IP addresses that accepts. The caller sets the timeout.
///
/// # Errors
/// [`ConnectionFailure::Resolve`] or [`ConnectionFailure::Connect`].
pub async fn connect(address: &Address) -> Result<Stream, ConnectionError> {
    let failed = |failure| move |cause| ConnectionError::with_cause(address.clone(), failure, cause);
    let resolved = lookup_host((address.host.as_str(), address.port)).await;
    let candidates: Vec<_> = resolved.map_err(failed(ConnectionFailure::Resolve))?.collect();
    connect_to_any(&candidates).await.map(Stream).map_err(failed(ConnectionFailure::Connect))
}

async fn connect_to_any(candidates: &[SocketAddr]) -> io::Result<TcpStream> {
    let mut candidates = candidates.iter().copied();
    let mut attempts = FuturesUnordered::new();
    let mut last_error = io::Error::new(io::ErrorKind::NotFound, "the host name has no IP address");
    let socket = loop {
        attempts.extend(candidates.next().map(TcpStream::connect));
        match timeout(ATTEMPT_DELAY, attempts.next()).await {
            Ok(Some(Ok(socket))) => break socket,
            Ok(Some(Err(error))) => last_error = error,
            Ok(None) => return Err(last_error),
            Err(_) => {}
        }
    };
    // Requests are batched before they are written, so Nagle's algorithm would only add latency.
    socket.set_nodelay(true)?;
    Ok(socket)
}

/// A connection that is ready for Kafka requests. Flush it after writing.
#[derive(Debug)]
pub struct Stream(TcpStream);

impl Stream {
    /// Returns the address of this end.
    ///
    /// # Errors
    /// Fails if the connection has broken.
    pub fn local_addr(&self) -> io::Result<SocketAddr> {
        self.0.local_addr()
    }

    /// Returns the address of the broker's end.
    ///
    /// # Errors
    /// Fails if the connection has broken.
    pub fn peer_addr(&self) -> io::Result<SocketAddr> {
        self.0.peer_addr()
    }

    fn socket(self: Pin<&mut Self>) -> Pin<&mut TcpStream> {
        Pin::new(&mut self.get_mut().0)
    }
}

impl AsyncRead for Stream {
    fn poll_read(self: Pin<&mut Self>, cx: &mut Context<'_>, buffer: &mut ReadBuf<'_>) -> Poll<io::Result<()>> {
        self.socket().poll_read(cx, buffer)
    }
}

impl AsyncWrite for Stream {
    fn poll_write(self: Pin<&mut Self>, cx: &mut Context<'_>, bytes: &[u8]) -> Poll<io::Result<usize>> {
        self.socket().poll_write(cx, bytes)
    }

    fn poll_write_vectored(
        self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        slices: &[IoSlice<'_>],
    ) -> Poll<io::Result<usize>> {
        self.socket().poll_write_vectored(cx, slices)
    }

    fn is_write_vectored(&self) -> bool {
        self.0.is_write_vectored()
    }

    fn poll_flush(self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        self.socket().poll_flush(cx)
    }

    fn poll_shutdown(self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        self.socket().poll_shutdown(cx)
    }
}

#[cfg(test)]
mod tests {
    use tokio::net::{TcpListener, TcpSocket};

    use super::*;

    #[tokio::test]
    async fn address_that_drops_packets_does_not_hide_the_next() {
        // A listener with a full backlog ignores further attempts.
        let socket = TcpSocket::new_v4().unwrap();
        socket.bind(([127, 0, 0, 1], 0).into()).unwrap();
        let full = socket.listen(1).unwrap();
        let silent = full.local_addr().unwrap();
        let mut backlog = Vec::new();
        while let Ok(Ok(socket)) = timeout(ATTEMPT_DELAY, TcpStream::connect(silent)).await {
            backlog.push(socket);
        }
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let working = listener.local_addr().unwrap();
        let socket = timeout(Duration::from_secs(30), connect_to_any(&[silent, working])).await.unwrap().unwrap();
        assert_eq!(socket.peer_addr().unwrap(), working);
    }
}
