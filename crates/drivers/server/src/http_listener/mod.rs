//! An HTTP listener that stays within its share of the file descriptors.

mod allowed_hosts;
mod strangers;

use std::io::{self, IoSlice};
use std::net::IpAddr;
use std::pin::{Pin, pin};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::task::{Context, Poll};
use std::time::Duration;

use axum::Router;
use axum::http::Request;
use axum::serve::Listener;
use hyper::body::Incoming;
use hyper::server::conn::http1;
use hyper::service::{Service as _, service_fn};
use hyper_util::rt::TokioIo;
use hyper_util::service::TowerToHyperService;
use ottla_access::Principal;
use tokio::io::{AsyncRead, AsyncWrite, ReadBuf};
use tokio::net::{TcpListener, TcpStream};
use tokio::sync::{OwnedSemaphorePermit, Semaphore};
use tokio::time::{Instant, Sleep, sleep, timeout, timeout_at};
use tracing::Instrument as _;

use self::strangers::{PeerSlot, Strangers};
use crate::security::http::{HttpPort, Peer};

pub use allowed_hosts::AllowedHosts;

/// How long a connection that never authenticated gets to complete its last request.
const CLOSE_TIMEOUT: Duration = Duration::from_secs(2);

/// The limits of one HTTP port.
#[derive(Debug, Clone, Copy)]
pub(crate) struct ConnectionLimits {
    pub(crate) max_connections: usize,
    /// A connection that transfers nothing for this long is closed, unless it has been upgraded to a WebSocket.
    pub(crate) idle_timeout: Option<Duration>,
}

/// Serves `router` on all `sockets` until the runtime shuts down. Each request has its [`Peer`] as an extension.
pub(crate) fn serve_router(
    sockets: Vec<TcpListener>,
    security: &Arc<HttpPort>,
    router: &Router,
    limits: ConnectionLimits,
) {
    let server = Arc::new(Server {
        // `with_state` builds the routes once, rather than for each request.
        router: router.clone().with_state(()),
        security: Arc::clone(security),
        permits: Arc::new(Semaphore::new(limits.max_connections)),
        strangers: Strangers::default(),
        idle_timeout: limits.idle_timeout,
    });
    for socket in sockets {
        tokio::spawn(Arc::clone(&server).accept(socket).in_current_span());
    }
}

/// What the sockets of one port share.
struct Server {
    router: Router,
    security: Arc<HttpPort>,
    permits: Arc<Semaphore>,
    /// The connections that may not have authenticated yet. Empty unless the port is secured.
    strangers: Strangers,
    idle_timeout: Option<Duration>,
}

impl Server {
    /// Serves a connection only when a permit is free. While one accepted connection waits for a permit, further
    /// connections wait in the listen queue. A secured port frees a permit by closing an unauthenticated connection.
    async fn accept(self: Arc<Self>, mut socket: TcpListener) {
        loop {
            // Accept before taking a permit. The listeners on all HTTP addresses share the permits, so an idle listener
            // that held one could starve the others.
            let (stream, address) = Listener::accept(&mut socket).await;
            if self.permits.available_permits() == 0 {
                self.strangers.evict();
            }
            let permit = Arc::clone(&self.permits).acquire_owned().await.expect("the semaphore is never closed");
            // Disable Nagle's algorithm, so that small responses are not delayed. A failure only costs latency, so it
            // is ignored.
            drop(stream.set_nodelay(true));
            let (address, slot) = (address.ip().to_canonical(), PeerSlot::default());
            let connection = Arc::clone(&self).handshake(stream, address, Arc::clone(&slot), permit);
            let task = tokio::spawn(connection.in_current_span());
            if self.security.is_secured() {
                self.strangers.add(address, slot, task.abort_handle());
            }
        }
    }

    async fn handshake(
        self: Arc<Self>,
        stream: TcpStream,
        address: IpAddr,
        slot: PeerSlot,
        permit: OwnedSemaphorePermit,
    ) {
        let deadline = Instant::now() + self.security.authentication_timeout();
        let peer =
            |principal| Arc::clone(slot.get_or_init(|| Peer::new(Arc::clone(&self.security), address, principal)));
        let Some(tls) = self.security.listener.tls() else {
            return Box::pin(self.serve(stream, peer(Principal::anonymous()), deadline, permit)).await;
        };
        if let Ok(Ok((stream, principal))) = timeout_at(deadline, tls.accept(stream, address)).await {
            Box::pin(self.serve(stream, peer(principal), deadline, permit)).await;
        }
    }

    /// On a port that requires authentication, closes the connection unless it has authenticated by `deadline`. A
    /// per-request timeout would not be enough, because anyone can keep a connection busy with health probes.
    async fn serve<S>(&self, stream: S, peer: Arc<Peer>, deadline: Instant, permit: OwnedSemaphorePermit)
    where
        S: AsyncRead + AsyncWrite + Unpin + Send + 'static,
    {
        let idle = self.idle_timeout.map(|timeout| (timeout, Box::pin(sleep(timeout))));
        let is_upgraded = Arc::<AtomicBool>::default();
        let io = TokioIo::new(Connection { stream, idle, is_upgraded: Arc::clone(&is_upgraded), _permit: permit });
        let (router, sender) = (TowerToHyperService::new(self.router.clone()), Arc::clone(&peer));
        let service = service_fn(move |mut request: Request<Incoming>| {
            request.extensions_mut().insert(Arc::clone(&sender));
            router.call(request)
        });
        let mut connection = pin!(http1::Builder::new().serve_connection(io, service).with_upgrades());
        // Ignore connection errors: they mean only that the client disconnected or did not send HTTP.
        if timeout_at(deadline, connection.as_mut()).await.is_err() {
            if self.security.requires_authentication() && !peer.has_authenticated() {
                connection.as_mut().graceful_shutdown();
                drop(timeout(CLOSE_TIMEOUT, connection).await);
            } else {
                drop(connection.await);
            }
        }
        // If the stream is still open, it was upgraded to a WebSocket, so disable its idle timeout.
        is_upgraded.store(true, Ordering::Relaxed);
    }
}

/// A connection that returns its permit when it closes.
#[derive(Debug)]
struct Connection<S> {
    stream: S,
    /// The idle timeout and its timer.
    idle: Option<(Duration, Pin<Box<Sleep>>)>,
    /// Disables the idle timeout, because a WebSocket handler has its own timeout.
    is_upgraded: Arc<AtomicBool>,
    _permit: OwnedSemaphorePermit,
}

impl<S: Unpin> Connection<S> {
    /// Polls a read or a write, which fails if the connection has been idle for too long.
    fn poll_transfer<T>(
        &mut self,
        cx: &mut Context<'_>,
        transfer: impl FnOnce(Pin<&mut S>, &mut Context<'_>) -> Poll<io::Result<T>>,
    ) -> Poll<io::Result<T>> {
        let result = transfer(Pin::new(&mut self.stream), cx);
        let idle = self.idle.as_mut().filter(|_| !self.is_upgraded.load(Ordering::Relaxed));
        let Some((timeout, timer)) = idle else { return result };
        if result.is_pending() {
            return timer.as_mut().poll(cx).map(|()| Err(io::ErrorKind::TimedOut.into()));
        }
        timer.as_mut().reset(Instant::now() + *timeout);
        result
    }

    /// Polls a flush or a shutdown, which under TLS can wait for the client. Completing one does not count as activity.
    fn poll_close_or_flush(
        &mut self,
        cx: &mut Context<'_>,
        operation: impl FnOnce(Pin<&mut S>, &mut Context<'_>) -> Poll<io::Result<()>>,
    ) -> Poll<io::Result<()>> {
        let result = operation(Pin::new(&mut self.stream), cx);
        if result.is_pending() { self.poll_transfer(cx, |_, _| Poll::Pending) } else { result }
    }
}

impl<S: AsyncRead + Unpin> AsyncRead for Connection<S> {
    fn poll_read(mut self: Pin<&mut Self>, cx: &mut Context<'_>, buffer: &mut ReadBuf<'_>) -> Poll<io::Result<()>> {
        self.poll_transfer(cx, |stream, cx| stream.poll_read(cx, buffer))
    }
}

impl<S: AsyncWrite + Unpin> AsyncWrite for Connection<S> {
    fn poll_write(mut self: Pin<&mut Self>, cx: &mut Context<'_>, bytes: &[u8]) -> Poll<io::Result<usize>> {
        self.poll_transfer(cx, |stream, cx| stream.poll_write(cx, bytes))
    }

    fn poll_write_vectored(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        slices: &[IoSlice<'_>],
    ) -> Poll<io::Result<usize>> {
        self.poll_transfer(cx, |stream, cx| stream.poll_write_vectored(cx, slices))
    }

    fn is_write_vectored(&self) -> bool {
        self.stream.is_write_vectored()
    }

    fn poll_flush(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        self.poll_close_or_flush(cx, |stream, cx| stream.poll_flush(cx))
    }

    fn poll_shutdown(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        self.poll_close_or_flush(cx, |stream, cx| stream.poll_shutdown(cx))
    }
}

#[cfg(test)]
mod tests {
    use ottla_engine::config::NodeConfig;
    use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};

    use super::*;
    use crate::driver::Clock;
    use crate::security::Security;

    fn port(properties: &[(&str, &str)]) -> Arc<HttpPort> {
        let properties = properties.iter().map(|(key, value)| ((*key).into(), (*value).into())).collect();
        let mut config = NodeConfig::from_properties(properties).unwrap();
        config.http_listener = Some(("127.0.0.1".to_owned(), 0));
        Security::start(&mut config, Clock::start()).unwrap().http.clone().unwrap()
    }

    #[tokio::test]
    async fn connection_that_never_authenticates_is_closed() {
        let port = port(&[
            ("ottla.http.security.protocol", "SASL_PLAINTEXT"),
            ("sasl.enabled.mechanisms", "SCRAM-SHA-256"),
            ("ottla.authentication.timeout.ms", "100"),
        ]);
        let socket = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let mut client = TcpStream::connect(socket.local_addr().unwrap()).await.unwrap();
        client.write_all(b"GET / HTTP/1.1\r\nHost: a\r\n\r\n").await.unwrap();
        serve_router(vec![socket], &port, &Router::new(), ConnectionLimits { max_connections: 1, idle_timeout: None });
        let closed = timeout(Duration::from_secs(60), client.read_to_end(&mut Vec::new())).await;
        assert!(closed.is_ok());
    }

    #[tokio::test]
    async fn idle_connection_is_closed_and_frees_its_permit() {
        let socket = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let address = socket.local_addr().unwrap();
        let limits = ConnectionLimits { max_connections: 1, idle_timeout: Some(Duration::from_millis(50)) };
        let mut idle = TcpStream::connect(address).await.unwrap();
        let mut waiting = TcpStream::connect(address).await.unwrap();
        waiting.write_all(b"GET / HTTP/1.0\r\n\r\n").await.unwrap();
        serve_router(vec![socket], &port(&[]), &Router::new(), limits);
        assert_eq!(idle.read(&mut [0]).await.unwrap(), 0);
        let mut response = String::new();
        waiting.read_to_string(&mut response).await.unwrap();
        assert!(response.contains("404"), "{response}");
    }

    #[tokio::test]
    async fn unauthenticated_connections_cannot_lock_others_out_of_a_secured_port() {
        let port = port(&[
            ("ottla.http.security.protocol", "SASL_PLAINTEXT"),
            ("sasl.enabled.mechanisms", "SCRAM-SHA-256"),
            ("ottla.authentication.timeout.ms", "600000"),
        ]);
        let socket = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let address = socket.local_addr().unwrap();
        let _strangers = [TcpStream::connect(address).await.unwrap(), TcpStream::connect(address).await.unwrap()];
        let mut probe = TcpStream::connect(address).await.unwrap();
        probe.write_all(b"GET / HTTP/1.0\r\n\r\n").await.unwrap();
        serve_router(vec![socket], &port, &Router::new(), ConnectionLimits { max_connections: 2, idle_timeout: None });
        assert_eq!(timeout(Duration::from_secs(60), probe.read_u8()).await.unwrap().unwrap(), b'H');
    }
}
