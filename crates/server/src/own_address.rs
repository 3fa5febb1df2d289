//! This machine's own address, as other nodes see it.

use std::io;
use std::net::{IpAddr, SocketAddr};

use dns_lookup::AddrInfoHints;
use ottla_engine::peer::Endpoint;
use tokio::net::UdpSocket;

/// An address that is never in use (RFC 5737): the way to it is the way to the rest of the world.
const ANYWHERE: (&str, u16) = ("192.0.2.1", 9);

/// The address from which this machine reaches another node; if that is on this machine too, or unknown, the address from which it reaches the rest
/// of the world. `None`: this machine is alone.
pub(crate) async fn own_address(other: Option<&Endpoint>) -> Option<IpAddr> {
    let towards_other = match other {
        Some(other) => route_to((other.host.as_str(), other.port)).await,
        None => None,
    };
    match towards_other {
        Some(ip) => Some(ip),
        None => route_to(ANYWHERE).await,
    }
}

/// This machine's host name, without a DNS lookup.
pub(crate) fn host_name() -> io::Result<String> {
    dns_lookup::get_hostname()
}

/// This machine's fully qualified name, as `hostname --fqdn` prints it, or the plain host name if the lookup
/// fails. The difference matters in Kubernetes, where other pods can resolve only the former.
pub(crate) async fn canonical_host_name() -> io::Result<String> {
    let lookup = || {
        let name = host_name()?;
        let hints = AddrInfoHints { flags: libc::AI_CANONNAME, ..AddrInfoHints::default() };
        let found = dns_lookup::getaddrinfo(Some(&name), None, Some(hints));
        let canonical = found.ok().and_then(|found| found.flatten().find_map(|address| address.canonname));
        if canonical.is_none() {
            tracing::warn!(name, "Cannot resolve this machine's host name; set advertised.listeners if clients cannot");
        }
        Ok(canonical.unwrap_or(name))
    };
    tokio::task::spawn_blocking(lookup).await?
}

/// Whether a name or an address is one of this machine's. What cannot be looked up is not.
pub(crate) async fn is_this_machine(host: &str) -> bool {
    let Ok(addresses) = tokio::net::lookup_host((host, 0)).await else { return false };
    // The system lets nobody listen at the address of another machine.
    addresses.into_iter().any(|address| std::net::UdpSocket::bind(address).is_ok())
}

/// The address of this machine from which packets to another one leave. Nothing is sent.
async fn route_to(address: (&str, u16)) -> Option<IpAddr> {
    let other = tokio::net::lookup_host(address).await.ok()?.next()?;
    let any: SocketAddr = if other.is_ipv6() { "[::]:0".parse().ok()? } else { "0.0.0.0:0".parse().ok()? };
    let socket = UdpSocket::bind(any).await.ok()?;
    socket.connect(other).await.ok()?;
    let own = socket.local_addr().ok()?.ip();
    (!own.is_loopback() && !own.is_unspecified()).then_some(own)
}
