//! Accepts connections.

use std::io;
use std::net::SocketAddr;
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::{Duration, Instant};

use ottla_access::Principal;
use ottla_access::quota::TokenBucket;
use ottla_engine::api::ListenerType;
use ottla_engine::config::NodeConfig;
use ottla_engine::input::Origin;
use parking_lot::Mutex;
use tokio::net::{TcpListener, TcpStream};

use super::Net;
use super::connection::Connection;
use super::open_connections::{AdmitError, Registration};
use super::transport::Transport;

/// The delay after a persistent accept error, such as running out of file descriptors.
const ACCEPT_BACKOFF: Duration = Duration::from_millis(100);
/// The minimum interval between warnings about the connection limit.
const WARNING_INTERVAL: Duration = Duration::from_secs(60);

/// Enforces `max.connection.creation.rate` across the client listeners (KIP-612).
#[derive(Debug)]
pub(super) struct AcceptRate {
    per_second: f64,
    burst_seconds: f64,
    bucket: Mutex<TokenBucket>,
    /// The listener that is exempt from the rate limit: the inter-broker listener, unless it is the only broker
    /// listener.
    exempt: Option<String>,
}

impl AcceptRate {
    /// Returns `None` if the rate is unlimited.
    pub(super) fn of(config: &NodeConfig) -> Option<Self> {
        let has_several = config.listeners.iter().filter(|listener| !listener.is_controller).count() > 1;
        Some(Self {
            per_second: config.security.max_connection_creation_rate?.max(1).into(),
            burst_seconds: config.security.quota_burst_seconds.into(),
            bucket: Mutex::default(),
            exempt: has_several.then(|| config.replication.listener.clone()),
        })
    }

    /// Counts a connection, and waits until the listener may accept another.
    async fn pace(&self, net: &Net, listener: &str) {
        if self.exempt.as_deref() == Some(listener) {
            return;
        }
        let tokens = self.bucket.lock().take(1.0, self.per_second, self.burst_seconds, net.clock.mono().as_micros());
        if let delay_ms @ 1.. = TokenBucket::delay_ms(tokens, self.per_second) {
            net.admission.quotas.throttled_connections.fetch_add(1, Ordering::Relaxed);
            tokio::time::sleep(Duration::from_millis(delay_ms.into())).await;
        }
    }
}

/// Accepts connections until the node stops.
pub(super) async fn accept(net: Arc<Net>, listener_type: ListenerType, listener: Arc<str>, socket: TcpListener) {
    let mut warned_at: Option<Instant> = None;
    loop {
        let closed = net.connections.closed.notified();
        if net.connections.is_full_for_clients() && warned_at.is_none_or(|at| at.elapsed() >= WARNING_INTERVAL) {
            warned_at = Some(Instant::now());
            tracing::warn!(
                listener = &*listener,
                connections = net.connections.open(),
                "the connection limit is reached, so new clients are not served; raise max.connections or the open \
                 file limit (ulimit -n), and restart the node"
            );
        }
        if net.connections.is_full(listener_type, &listener) {
            closed.await;
            continue;
        }
        let (stream, address) = match socket.accept().await {
            Ok(accepted) => accepted,
            Err(error) => {
                if !is_per_connection_error(&error) {
                    tracing::error!(listener = &*listener, %error, "cannot accept connections; retrying");
                    tokio::time::sleep(ACCEPT_BACKOFF).await;
                }
                continue;
            }
        };
        if let Err(AdmitError::Stopping) = spawn_connection(&net, listener_type, &listener, stream, address) {
            return;
        }
        if let Some(rate) = net.accept_rate.as_ref().filter(|_| listener_type == ListenerType::Broker) {
            rate.pace(&net, &listener).await;
        }
    }
}

/// Whether the error affects only one pending connection, so that the listener can continue without backing off.
fn is_per_connection_error(error: &io::Error) -> bool {
    matches!(
        error.kind(),
        io::ErrorKind::ConnectionAborted | io::ErrorKind::ConnectionReset | io::ErrorKind::Interrupted
    )
}

fn spawn_connection(
    net: &Arc<Net>,
    listener_type: ListenerType,
    listener: &Arc<str>,
    stream: TcpStream,
    address: SocketAddr,
) -> Result<(), AdmitError> {
    let Ok(local_address) = prepare(net, &stream) else {
        // The client has already closed the connection.
        return Ok(());
    };
    let name: Arc<str> = Arc::from(address.to_string());
    let origin = |connection| Origin {
        connection,
        listener: Arc::clone(listener),
        dialled: (Arc::from(local_address.ip().to_string()), local_address.port()),
        peer: Arc::clone(&name),
        address: address.ip(),
        principal: Principal::anonymous(),
    };
    let registration = match net.connections.admit(address.ip(), listener_type, listener, origin) {
        Ok(registration) => registration,
        Err(error) => {
            if error == AdmitError::PerIpLimitReached {
                net.closed_connections.record(net.clock.mono(), &name, "max.connections.per.ip is reached");
            }
            return Err(error);
        }
    };
    let net = Arc::clone(net);
    tokio::spawn(async move {
        // Boxed, so that an established connection does not keep the memory for a handshake.
        if let Some(connection) = Box::pin(establish(net, stream, registration)).await {
            connection.serve().await;
        }
    });
    Ok(())
}

/// Applies the address's connection rate quota, and performs the TLS handshake. Returns `None` if either fails.
async fn establish(net: Arc<Net>, socket: TcpStream, registration: Registration) -> Option<Box<Connection>> {
    let peer = &registration.peer;
    let address = peer.origin.address;
    if peer.listener_type == ListenerType::Broker
        && let Err(delay) = net.admission.quotas.admit_connection(address, net.clock.mono())
    {
        net.closed_connections.record(net.clock.mono(), &peer.origin.peer, "the connection rate quota is exceeded");
        tokio::time::sleep(delay).await;
        return None;
    }
    let deadline = net.clock.mono().plus_ms(net.limits.authentication_timeout_ms.into());
    let security = net.security.listener(&peer.origin.listener);
    let (transport, principal) = if let Some(tls) = security.tls() {
        let handshake = tokio::select! {
            handshake = tokio::time::timeout_at(net.clock.instant(deadline), tls.accept(socket, address)) => handshake,
            () = peer.finished() => return None,
        };
        let Ok(accepted) = handshake else {
            net.security.audit().authentication_failed(&security.name, address, None, "the TLS handshake timed out");
            return None;
        };
        accepted.map(|(stream, principal)| (Transport::tls(stream), Some(principal))).ok()?
    } else {
        let (transport, write_half) = Transport::plaintext(socket);
        peer.outbox.open(write_half);
        (transport, None)
    };
    let mut connection = Box::new(Connection::new(net, transport, registration));
    if security.sasl().is_some() {
        connection.require_authentication(deadline);
    } else if let Some(principal) = principal {
        connection.set_principal(principal);
    }
    Some(connection)
}

/// Sets the socket's options. Returns the address that the client connected to.
fn prepare(net: &Net, stream: &TcpStream) -> io::Result<SocketAddr> {
    stream.set_nodelay(true)?;
    if let Some(bytes) = net.limits.send_buffer_bytes {
        rustix::net::sockopt::set_socket_send_buffer_size(stream, bytes as usize)?;
    }
    if let Some(bytes) = net.limits.receive_buffer_bytes {
        rustix::net::sockopt::set_socket_recv_buffer_size(stream, bytes as usize)?;
    }
    stream.local_addr()
}
