//! Sets up connections to brokers.
//!
//! Every outgoing connection of a client or of an Ottla node is opened by a [`Connector`], and is used only as a
//! [`Stream`] of bytes. Encryption and authentication therefore belong here and nowhere else.

mod connector;
mod error;
pub mod http;
mod login;
pub(crate) mod sasl;
mod stream;

use std::io;
use std::net::SocketAddr;
use std::time::Duration;

use futures_util::stream::{FuturesUnordered, StreamExt as _};
use ottla_client_core::Address;
use ottla_tls::ClientTls;
use tokio::net::{TcpStream, lookup_host};
use tokio::time::timeout;
use tokio_rustls::TlsConnector;

pub use self::connector::Connector;
pub(crate) use self::error::FromCause;
pub use self::error::{ConnectionError, ConnectionFailure, SecurityConfigError};
pub use self::stream::Stream;

/// How long to wait for a connection attempt before also trying the host's next IP address (RFC 8305).
const ATTEMPT_DELAY: Duration = Duration::from_millis(250);

/// Resolves the host name, connects to the first of its IP addresses that accepts, and performs the TLS handshake.
async fn open(address: &Address, tls: Option<&ClientTls>) -> Result<Stream, ConnectionError> {
    let failed = |cause| ConnectionError::with_cause(address.clone(), ConnectionFailure::Resolve, cause);
    let candidates: Vec<_> = lookup_host((address.host.as_str(), address.port)).await.map_err(failed)?.collect();
    open_resolved(address, &candidates, tls).await
}

async fn open_resolved(
    address: &Address,
    candidates: &[SocketAddr],
    tls: Option<&ClientTls>,
) -> Result<Stream, ConnectionError> {
    let failed = |failure| move |cause| ConnectionError::with_cause(address.clone(), failure, cause);
    let socket = connect_to_any(candidates).await.map_err(failed(ConnectionFailure::Connect))?;
    let Some(tls) = tls else { return Ok(Stream::plaintext(socket)) };

    let name =
        ottla_tls::server_name(&address.host).map_err(io::Error::other).map_err(failed(ConnectionFailure::Tls))?;

    // Boxed, because the state of a TLS connection is large and every caller's future would include it.
    let handshake = Box::pin(TlsConnector::from(tls.config()).connect(name, socket));
    handshake.await.map(Stream::tls).map_err(|cause| ConnectionError::tls(address.clone(), cause))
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

#[cfg(test)]
mod tests {
    use tokio::net::{TcpListener, TcpSocket};

    use super::*;

    #[tokio::test]
    async fn address_that_drops_packets_does_not_hide_the_next() {
        // Simulate an unresponsive address: a listener whose backlog is full ignores further connection attempts.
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
