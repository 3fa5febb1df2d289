//! An HTTP listener that stays within its share of the file descriptors.

mod browser_guard;
mod connections;

use std::net::IpAddr;
use std::pin::pin;
use std::sync::Arc;
use std::time::Duration;

use axum::Router;
use axum::body::Body;
use axum::http::{Request, StatusCode};
use axum::middleware::{Next, from_fn};
use axum::response::{IntoResponse as _, Response};
use axum::serve::Listener;
use futures_util::FutureExt as _;
use hyper::body::Incoming;
use hyper::server::conn::http1;
use hyper::service::{Service as _, service_fn};
use hyper_util::rt::TokioIo;
use hyper_util::service::TowerToHyperService;
use ottla_access::{Owner, Principal, TrustedNetworks};
use tokio::io::{AsyncRead, AsyncWrite};
use tokio::net::TcpListener;
use tokio::time::{Instant, timeout, timeout_at};
use tracing::Instrument as _;

use self::browser_guard::is_probe;
use self::connections::{Connections, Handle, Socket};
use crate::limits::fairness::accept_batch;
use crate::security::http::{HttpPort, Peer};

pub use browser_guard::BrowserGuard;
pub(crate) use connections::ConnectionLimits;

/// How long a connection that never authenticated gets to complete its last request.
const CLOSE_TIMEOUT: Duration = Duration::from_secs(2);
/// Bounds the headers that a connection can make the node buffer. It fits the largest bearer token.
const MAX_BUFFER_BYTES: usize = 80 * 1024;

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
        untrusted_router: router.clone().layer(from_fn(serve_only_probes)).with_state(()),
        security: Arc::clone(security),
        connections: Connections::new(limits),
        accept_batch: accept_batch(limits.max_connections),
    });

    for socket in sockets {
        tokio::spawn(Arc::clone(&server).accept(socket).in_current_span());
    }
}

/// The probes of a load balancer can come from any address, and reveal only whether the node is ready.
async fn serve_only_probes(request: Request<Body>, next: Next) -> Response {
    if is_probe(request.uri().path()) {
        return next.run(request).await;
    }
    (StatusCode::FORBIDDEN, format!("{}\n", TrustedNetworks::REFUSAL)).into_response()
}

/// An extension of a response. The connection closes instead of sending that response.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Disconnect;

/// What the sockets of one port share.
struct Server {
    router: Router,
    /// For the addresses that the port does not admit.
    untrusted_router: Router,
    security: Arc<HttpPort>,
    connections: Arc<Connections>,
    accept_batch: u64,
}

impl Server {
    async fn accept(self: Arc<Self>, mut socket: TcpListener) {
        for accepted in 1..=u64::MAX {
            let (stream, address) = Listener::accept(&mut socket).await;
            // Disable Nagle's algorithm, so that small responses are not delayed. A failure only costs latency, so it
            // is ignored.
            drop(stream.set_nodelay(true));

            let address = address.ip().to_canonical();
            let is_admitted = stream.local_addr().is_ok_and(|local| self.security.admits(address, local.ip()));
            let router = if is_admitted { self.router.clone() } else { self.untrusted_router.clone() };

            let socket = self.connections.add(stream, Owner::at(address));
            let handle = socket.handle.clone();
            let task = tokio::spawn(Arc::clone(&self).handshake(socket, address, router).in_current_span());
            handle.set_task(task.abort_handle());

            // Let the connections read their requests before a long queue of newer ones can evict them.
            if accepted.is_multiple_of(self.accept_batch) {
                tokio::task::yield_now().await;
            }
        }
    }

    async fn handshake(self: Arc<Self>, socket: Socket, address: IpAddr, router: Router) {
        let deadline = Instant::now() + self.security.authentication_timeout();
        let handle = socket.handle.clone();
        let peer = |principal| Peer::new(Arc::clone(&self.security), address, principal, Box::new(handle.clone()));
        let listener = self.security.listener();
        let Some(tls) = listener.tls() else {
            return Box::pin(self.serve(socket, router, peer(Principal::anonymous()), deadline, &handle)).await;
        };

        if let Ok(Ok((stream, principal))) = timeout_at(deadline, tls.accept(socket, address)).await {
            Box::pin(self.serve(stream, router, peer(principal), deadline, &handle)).await;
        }
    }

    /// On a port that requires authentication, closes the connection unless it has authenticated by `deadline`. A
    /// per-request timeout would not be enough, because anyone can keep a connection busy with health probes.
    async fn serve<S>(&self, stream: S, router: Router, peer: Arc<Peer>, deadline: Instant, handle: &Handle)
    where
        S: AsyncRead + AsyncWrite + Unpin + Send + 'static,
    {
        let router = TowerToHyperService::new(router);
        let sender = Arc::clone(&peer);
        let used = handle.clone();
        let service = service_fn(move |mut request: Request<Incoming>| {
            used.touch(None);
            request.extensions_mut().insert(Arc::clone(&sender));

            router.call(request).map(|Ok(response)| match response.extensions().get::<Disconnect>() {
                Some(Disconnect) => Err("the handler has closed the connection"),
                None => Ok(response),
            })
        });

        let connection =
            http1::Builder::new().max_buf_size(MAX_BUFFER_BYTES).serve_connection(TokioIo::new(stream), service);
        let mut connection = pin!(connection.with_upgrades());

        // Ignore connection errors: they mean only that the client disconnected or did not send HTTP.
        let run = async {
            if timeout_at(deadline, connection.as_mut()).await.is_ok() {
                return;
            }

            if self.security.requires_authentication() && !peer.has_authenticated() {
                connection.as_mut().graceful_shutdown();
                drop(timeout(CLOSE_TIMEOUT, connection).await);
            } else {
                drop(connection.await);
            }
        };
        peer.run_in_turns(run).await;

        // If the stream is still open, it was upgraded to a WebSocket.
        handle.mark_upgraded();
    }
}

#[cfg(test)]
mod tests {
    use ottla_engine::config::NodeConfig;
    use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
    use tokio::net::TcpStream;

    use super::*;
    use crate::driver::Clock;
    use crate::security::Security;

    const LONG: Duration = Duration::from_secs(600);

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
        serve_router(vec![socket], &port, &Router::new(), ConnectionLimits { max_connections: 1, idle_timeout: LONG });
        let closed = timeout(Duration::from_secs(60), client.read_to_end(&mut Vec::new())).await;
        assert!(closed.is_ok());
    }

    #[tokio::test]
    async fn idle_connection_is_closed() {
        let socket = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let mut idle = TcpStream::connect(socket.local_addr().unwrap()).await.unwrap();
        let limits = ConnectionLimits { max_connections: 1, idle_timeout: Duration::from_millis(50) };
        serve_router(vec![socket], &port(&[]), &Router::new(), limits);
        assert_eq!(idle.read(&mut [0]).await.unwrap(), 0);
    }

    #[tokio::test]
    async fn idle_connections_cannot_lock_others_out_of_an_open_port() {
        let socket = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let address = socket.local_addr().unwrap();
        let _idle = [TcpStream::connect(address).await.unwrap(), TcpStream::connect(address).await.unwrap()];
        let mut probe = TcpStream::connect(address).await.unwrap();
        probe.write_all(b"GET / HTTP/1.0\r\n\r\n").await.unwrap();
        serve_router(
            vec![socket],
            &port(&[]),
            &Router::new(),
            ConnectionLimits { max_connections: 2, idle_timeout: LONG },
        );
        assert_eq!(timeout(Duration::from_secs(60), probe.read_u8()).await.unwrap().unwrap(), b'H');
    }
}
