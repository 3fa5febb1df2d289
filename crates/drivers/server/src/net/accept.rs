//! Accepts connections.

use std::collections::HashMap;
use std::io;
use std::net::SocketAddr;
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::{Duration, Instant};

use ottla_access::quota::TokenBucket;
use ottla_access::{Principal, TrustedNetworks};
use ottla_engine::Mono;
use ottla_engine::api::ListenerType;
use ottla_engine::config::{ConnectionLimits, NodeConfig};
use ottla_engine::input::Origin;
use parking_lot::Mutex;
use tokio::net::{TcpListener, TcpStream};

use super::Net;
use super::connection::Connection;
use super::open_connections::{AcceptError, Registration};
use super::transport::Transport;
use crate::limits::fairness::accept_batch;
use crate::security::Settings;

/// The delay after a persistent accept error, such as running out of file descriptors.
const ACCEPT_BACKOFF: Duration = Duration::from_millis(100);
/// The minimum interval between warnings about the connection limit.
const WARNING_INTERVAL: Duration = Duration::from_secs(60);

/// Enforces `max.connection.creation.rate`, for each listener and across the client listeners (KIP-612).
#[derive(Debug)]
pub(super) struct AcceptRate {
    burst_seconds: f64,
    /// By listener. `None` is the bucket that the client listeners share.
    buckets: Mutex<HashMap<Option<Arc<str>>, TokenBucket>>,
    /// The listener that is exempt from the shared limit: the inter-broker listener, unless it is the only broker
    /// listener.
    exempt: Option<String>,
}

impl AcceptRate {
    pub(super) fn of(config: &NodeConfig) -> Self {
        let has_several = config.listeners.iter().filter(|listener| !listener.is_controller).count() > 1;
        Self {
            burst_seconds: config.security.quota_burst_seconds.into(),
            buckets: Mutex::default(),
            exempt: has_several.then(|| config.replication.listener.clone()),
        }
    }

    /// Counts a connection, and returns how long the listener must wait before it accepts another, in ms.
    fn count(&self, limits: &ConnectionLimits, listener_type: ListenerType, listener: &Arc<str>, now: Mono) -> u32 {
        let is_shared = listener_type == ListenerType::Broker && self.exempt.as_deref() != Some(listener);
        let own_rate = limits.listeners.get(&**listener).and_then(|it| it.max_creation_rate);
        let node_rate = if is_shared { limits.node.max_creation_rate } else { None };
        let rates = [(Some(Arc::clone(listener)), own_rate), (None, node_rate)];

        let delay_ms = |(key, rate): (_, Option<u32>)| {
            let per_second = rate?.max(1).into();
            let tokens =
                self.buckets.lock().entry(key).or_default().take(1.0, per_second, self.burst_seconds, now.as_micros());
            Some(TokenBucket::delay_ms(tokens, per_second))
        };
        rates.into_iter().filter_map(delay_ms).max().unwrap_or(0)
    }
}

/// Accepts connections until the node stops.
pub(super) async fn accept(net: Arc<Net>, listener_type: ListenerType, listener: Arc<str>, socket: TcpListener) {
    if socket.local_addr().is_ok_and(|address| !address.ip().is_loopback()) {
        net.reachable_listeners.lock().insert(Arc::clone(&listener));
    }

    let mut warned_at = None::<Instant>;
    let mut accepted = 0_u64;
    loop {
        let closed = net.connections.closed.notified();
        if net.connections.open() >= net.max_connections()
            && warned_at.is_none_or(|at| at.elapsed() >= WARNING_INTERVAL)
        {
            warned_at = Some(Instant::now());
            tracing::warn!(
                listener = &*listener,
                connections = net.connections.open(),
                "the connection limit is reached, so the clients with the most connections lose some; raise \
                 max.connections, the memory or the open file limit (ulimit -n)"
            );
        }

        if net.connections.is_full(listener_type) {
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

        let settings = net.security.settings();
        if let Err(AcceptError::Stopping) = spawn_connection(&net, &settings, listener_type, &listener, stream, address)
        {
            return;
        }

        let limits = &settings.config.connection_limits;
        if let delay_ms @ 1.. = net.accept_rate.count(limits, listener_type, &listener, net.clock.mono()) {
            net.admission.quotas.throttled_connections.fetch_add(1, Ordering::Relaxed);
            tokio::time::sleep(Duration::from_millis(delay_ms.into())).await;
        }

        // A displaced connection frees its descriptor only when its task runs.
        accepted += 1;

        if accepted.is_multiple_of(accept_batch(net.limits.node_descriptors)) {
            tokio::task::yield_now().await;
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
    settings: &Settings,
    listener_type: ListenerType,
    listener: &Arc<str>,
    stream: TcpStream,
    address: SocketAddr,
) -> Result<(), AcceptError> {
    let Ok(local_address) = prepare(net, &stream) else {
        // The client has already closed the connection.
        return Ok(());
    };

    let name: Arc<str> = Arc::from(address.to_string());
    if !settings.admits(&net.security.listener(listener), address.ip(), local_address.ip()) {
        net.closed_connections.record(net.clock.mono(), &name, TrustedNetworks::REFUSAL);
        return Ok(());
    }

    let origin = |connection| Origin {
        connection,
        listener: Arc::clone(listener),
        dialled: (Arc::from(local_address.ip().to_string()), local_address.port()),
        peer: Arc::clone(&name),
        address: address.ip(),
        principal: Principal::anonymous(),
    };

    let ip = address.ip().to_canonical();
    let limits = &settings.config.connection_limits;
    let max_per_ip = settings.max_per_ip.get(&ip).copied().unwrap_or(limits.max_per_ip);
    let registration = match net.connections.accept((ip, max_per_ip), listener_type, limits, origin) {
        Ok(registration) => registration,
        Err(error) => {
            if error == AcceptError::PerIpLimitReached {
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
        drop(tokio::time::timeout(delay, peer.finished()).await);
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
            net.security.audit().authentication_abandoned(
                security.name(),
                address,
                None,
                "the TLS handshake timed out",
            );

            return None;
        };

        let (stream, principal) = accepted.ok()?;
        if let Some(chain) = stream.get_ref().1.peer_certificates() {
            peer.login.certificates.get_or_init(|| chain.to_vec());
        }

        (Transport::tls(stream), principal)
    } else {
        let (transport, write_half) = Transport::plaintext(socket);
        peer.outbox.open(write_half);
        (transport, Principal::anonymous())
    };

    let mut connection = Box::new(Connection::new(net, transport, registration));
    if security.sasl().is_some() {
        connection.require_authentication(deadline);
    } else {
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
