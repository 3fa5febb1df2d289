//! Binds a port on all addresses of a host.

use std::io::{self, ErrorKind};
use std::net::{Ipv4Addr, Ipv6Addr, SocketAddr};

use ottla_collections::Order as _;
use rustix::io::Errno;
use tokio::net::{TcpListener, TcpSocket};

use crate::lifecycle::retry::Retry;

/// The number of ephemeral ports to try. A port that is free on one address may be in use on another.
const MAX_EPHEMERAL_PORT_ATTEMPTS: usize = 32;

/// Binding a port failed, for example because it is in use or the process lacks permission.
#[derive(Debug, thiserror::Error)]
#[error("cannot listen for {what} on {address}: {error}")]
pub struct ListenError {
    /// A listener's name, `HTTP`, or `the schema registry`.
    pub what: String,
    /// The host and port.
    pub address: String,
    /// The OS error.
    pub error: io::Error,
}

/// Sockets that listen on the same port.
#[derive(Debug)]
pub(crate) struct Bound {
    pub(crate) sockets: Vec<TcpListener>,
    /// The bound address of each socket, with the actual port. Never empty.
    pub(crate) addresses: Vec<SocketAddr>,
}

impl Bound {
    /// Returns the port that all of the sockets share.
    pub(crate) fn port(&self) -> u16 {
        self.addresses.first().map_or(0, SocketAddr::port)
    }
}

/// Listens on every local address that `host` resolves to. Port 0 selects an ephemeral port.
///
/// Retries while `host` is a name that does not resolve to this machine: a container's DNS record can be missing or
/// stale for some time after the container starts.
///
/// # Errors
/// [`ListenError`], labelled with `what`.
pub(crate) async fn bind(what: &str, host: &str, port: u16, backlog: u32) -> Result<Bound, ListenError> {
    let is_name = !matches!(host, "" | "localhost") && !host.contains(':') && host.parse::<Ipv4Addr>().is_err();
    let mut retry = Retry::default();
    loop {
        let (error, is_dns_error) = match resolve(host).await.map(|addresses| bind_all(&addresses, port, backlog)) {
            Ok(Ok(bound)) => return Ok(bound),
            Ok(Err(error)) if is_address_unavailable(&error) => (error, true),
            Ok(Err(error)) => (error, false),
            Err(error) => (error, true),
        };

        let address = ottla_engine::config::host_with_port(host, port);
        let error = ListenError { what: what.to_owned(), address, error };
        if !(is_name && is_dns_error) {
            return Err(error);
        }

        retry.back_off(format!("{error}. Check that {host} resolves to this machine")).await;
    }
}

/// Resolves `host`. Returns socket addresses with port 0 rather than IP addresses, because only socket addresses carry
/// the IPv6 scope id that binding needs.
async fn resolve(host: &str) -> io::Result<Vec<SocketAddr>> {
    let both = |v4: Ipv4Addr, v6: Ipv6Addr| Ok(vec![SocketAddr::from((v4, 0)), SocketAddr::from((v6, 0))]);
    match host {
        // Java, and therefore Kafka, treats either wildcard as all IPv4 and IPv6 addresses.
        "" | "0.0.0.0" | "::" => both(Ipv4Addr::UNSPECIFIED, Ipv6Addr::UNSPECIFIED),
        // Bind both loopback addresses. Clients may try either first, and `/etc/hosts` may list only one (RFC 6761,
        // 6.3).
        "localhost" => both(Ipv4Addr::LOCALHOST, Ipv6Addr::LOCALHOST),
        _ => {
            let mut addresses: Vec<SocketAddr> = tokio::net::lookup_host((host, 0)).await?.collect();
            addresses.order();
            addresses.dedup();
            Ok(addresses)
        }
    }
}

fn bind_all(addresses: &[SocketAddr], port: u16, backlog: u32) -> io::Result<Bound> {
    let mut tried = 1;
    loop {
        match try_bind_all(addresses, port, backlog) {
            Err(error) if port == 0 && error.kind() == ErrorKind::AddrInUse && tried < MAX_EPHEMERAL_PORT_ATTEMPTS => {
                tried += 1
            }
            other => return other,
        }
    }
}

fn try_bind_all(addresses: &[SocketAddr], mut port: u16, backlog: u32) -> io::Result<Bound> {
    let mut bound = Bound { sockets: Vec::new(), addresses: Vec::new() };
    let mut unavailable = io::Error::new(ErrorKind::NotFound, "the host has no address");
    for mut address in addresses.iter().copied() {
        address.set_port(port);
        match listen(address, backlog).and_then(|socket| Ok((socket.local_addr()?, socket))) {
            Ok((address, socket)) => {
                port = address.port();
                bound.addresses.push(address);
                bound.sockets.push(socket);
            }
            // Skip an address that is not available here. Either the system has no IPv6, or the name also resolves to
            // other machines.
            Err(error) if is_address_unavailable(&error) => unavailable = error,
            Err(error) => return Err(error),
        }
    }

    if bound.sockets.is_empty() { Err(unavailable) } else { Ok(bound) }
}

fn is_address_unavailable(error: &io::Error) -> bool {
    error.kind() == ErrorKind::AddrNotAvailable || Errno::from_io_error(error) == Some(Errno::AFNOSUPPORT)
}

/// Keeps other sockets from taking an address, while connections to it are refused.
pub(crate) fn reserve(address: SocketAddr) -> io::Result<TcpSocket> {
    let socket = bound_socket(address)?;
    // Sockets that allow reuse can share an address until one of them listens.
    socket.set_reuseaddr(false)?;
    Ok(socket)
}

fn listen(address: SocketAddr, backlog: u32) -> io::Result<TcpListener> {
    bound_socket(address)?.listen(backlog.max(1))
}

fn bound_socket(address: SocketAddr) -> io::Result<TcpSocket> {
    let socket = if address.is_ipv6() { TcpSocket::new_v6()? } else { TcpSocket::new_v4()? };
    socket.set_reuseaddr(true)?;

    if address.is_ipv6() {
        // IPv4 is bound by a separate socket.
        rustix::net::sockopt::set_ipv6_v6only(&socket, true)?;
    }

    socket.bind(address)?;
    Ok(socket)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn localhost_and_wildcards_bind_ipv4_and_ipv6() {
        for (host, ips) in [
            ("localhost", ["127.0.0.1", "::1"]),
            ("", ["0.0.0.0", "::"]),
            ("0.0.0.0", ["0.0.0.0", "::"]),
            ("::", ["0.0.0.0", "::"]),
        ] {
            let bound = bind("a test", host, 0, 1).await.unwrap();
            let port = bound.addresses[0].port();
            // The test machine may support only one address family.
            let has = |ip: &&str| std::net::TcpListener::bind((*ip, 0)).is_ok();
            let expected: Vec<SocketAddr> =
                ips.iter().filter(|ip| has(ip)).map(|ip| SocketAddr::new(ip.parse().unwrap(), port)).collect();
            assert_eq!(bound.addresses, expected, "{host:?}");
        }
    }

    #[tokio::test]
    async fn binding_a_remote_address_fails_without_retries() {
        let error = bind("a test", "192.0.2.1", 0, 1).await.unwrap_err();
        assert_eq!(error.error.kind(), ErrorKind::AddrNotAvailable);
    }

    #[tokio::test]
    async fn port_in_use_on_one_address_fails_the_bind() {
        let other = std::net::TcpListener::bind("127.0.0.1:0").unwrap();
        let port = other.local_addr().unwrap().port();
        for host in ["localhost", "", "127.0.0.1"] {
            let error = bind("a test", host, port, 1).await.unwrap_err();
            assert_eq!(error.error.kind(), ErrorKind::AddrInUse, "{host}");
            assert!(error.to_string().contains(&format!("{host}:{port}")), "{error}");
        }
    }
}
