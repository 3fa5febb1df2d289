//! Determines the address at which other nodes can reach this machine.

use std::io;
use std::net::{IpAddr, Ipv4Addr, SocketAddr, UdpSocket};

use dns_lookup::AddrInfoHints;
use ottla_collections::OrdSet;
use ottla_engine::config::NodeConfig;
use ottla_engine::peer::Endpoint;

/// A reserved documentation address (RFC 5737). It is never assigned, so the route to it is the default route.
const DEFAULT_ROUTE_PROBE: SocketAddr = SocketAddr::new(IpAddr::V4(Ipv4Addr::new(192, 0, 2, 1)), 9);

/// Returns the host names and IP addresses that a node's certificate needs: loopback, this machine's name and routable
/// addresses, and every host that the node binds or advertises. A lookup that fails adds nothing.
pub async fn own_names(config: &NodeConfig) -> OrdSet<String> {
    let mut names = OrdSet::from(["localhost", "127.0.0.1", "::1"].map(str::to_owned));
    names.extend(host_name().ok());

    let controllers: Vec<_> = config.quorum.endpoints().cloned().collect();
    let routable = [own_address(&controllers).await.ok().flatten(), route_to(DEFAULT_ROUTE_PROBE)];
    names.extend(routable.into_iter().flatten().map(|ip| ip.to_string()));

    for (host, _) in config.listeners.iter().filter_map(|listener| listener.advertised.as_ref()) {
        names.extend(if host.is_empty() { canonical_host_name().await.ok() } else { Some(host.clone()) });
    }

    let http = config.http_listener.iter().chain(&config.registry.listener).map(|(host, _)| host);
    let mut bound: OrdSet<String> = config.listeners.iter().map(|it| &it.host).chain(http).cloned().collect();
    bound.retain(|host| !host.is_empty() && !host.parse().is_ok_and(|ip: IpAddr| ip.is_unspecified()));

    for host in bound {
        // Include the host's IP addresses too, because the ready file and the banner show those instead of its name.
        let addresses = tokio::net::lookup_host((host.as_str(), 0)).await.into_iter().flatten();
        names.extend(addresses.map(|address| address.ip().to_string()));
        names.insert(host);
    }

    names
}

/// Finds the first of `peers` that has a non-loopback route, and returns the source address of that route. If there is
/// no such peer, uses the default route instead. Without one, takes the address of any interface. Returns `None` if
/// the machine has only loopback.
///
/// # Errors
/// No address was found, and the name of a peer did not resolve. A later attempt may succeed.
pub(crate) async fn own_address(peers: &[Endpoint]) -> io::Result<Option<IpAddr>> {
    let mut unresolved = None;
    for peer in peers {
        match tokio::net::lookup_host((peer.host.as_str(), peer.port)).await {
            Ok(mut addresses) => {
                // `route_to` ignores loopback routes. They are common, because the peers may include this node itself.
                if let Some(own) = addresses.find_map(route_to) {
                    return Ok(Some(own));
                }
            }
            Err(error) => unresolved = Some(io::Error::other(format!("cannot resolve {}: {error}", peer.host))),
        }
    }

    match (route_to(DEFAULT_ROUTE_PROBE), unresolved) {
        (None, Some(error)) => Err(error),
        (own, _) => Ok(own.or_else(interface_address)),
    }
}

/// Returns the address of a network interface, preferably an IPv4 one.
fn interface_address() -> Option<IpAddr> {
    let interfaces = if_addrs::get_if_addrs().ok()?;
    let usable = interfaces.iter().filter(|it| it.is_oper_up() && !it.is_loopback() && !it.is_link_local());
    usable.map(if_addrs::Interface::ip).min_by_key(IpAddr::is_ipv6)
}

/// This machine's host name, without a DNS lookup.
pub(crate) fn host_name() -> io::Result<String> {
    dns_lookup::get_hostname()
}

/// Returns this machine's fully qualified name, as `hostname --fqdn` prints it, or the plain host name if the lookup
/// fails. The difference matters in Kubernetes, where other pods can resolve only the fully qualified name.
pub(crate) async fn canonical_host_name() -> io::Result<String> {
    let lookup = || {
        let name = host_name()?;
        let hints = AddrInfoHints { flags: libc::AI_CANONNAME, ..AddrInfoHints::default() };
        let found = dns_lookup::getaddrinfo(Some(&name), None, Some(hints));
        let canonical = found.ok().and_then(|found| found.flatten().find_map(|address| address.canonname));
        if canonical.is_none() {
            tracing::warn!(
                name,
                "Cannot resolve this machine's host name; if clients cannot resolve it either, set advertised.listeners"
            );
        }

        Ok(canonical.unwrap_or(name))
    };
    tokio::task::spawn_blocking(lookup).await?
}

/// Returns whether a connection to `host` would reach a socket of this machine that is bound to one of `bound`.
///
/// # Errors
/// The name does not resolve.
pub(crate) async fn reaches_any(host: &str, bound: &[IpAddr]) -> io::Result<bool> {
    let has_wildcard = bound.iter().any(IpAddr::is_unspecified);
    let mut addresses = tokio::net::lookup_host((host, 0)).await?.map(|address| address.ip());
    Ok(addresses.any(|ip| (has_wildcard || bound.contains(&ip)) && is_local(ip)))
}

/// Returns whether this machine has the address. Binding it is no proof, because with `ip_nonlocal_bind`, Linux binds
/// any address. No packets are sent.
fn is_local(ip: IpAddr) -> bool {
    let target = SocketAddr::new(ip, DEFAULT_ROUTE_PROBE.port());
    if ip.is_ipv6() {
        return ip.is_loopback() || ip.is_unspecified() || route_to(target) == Some(ip);
    }
    // The route to a secondary IPv4 address has the primary one as its source. But only a local source has any route.
    UdpSocket::bind((ip, 0)).is_ok_and(|socket| socket.connect(target).is_ok())
}

/// Returns the source address that the OS would use to reach `other`, or `None` if there is no route or that address is
/// a loopback address. No packets are sent.
fn route_to(other: SocketAddr) -> Option<IpAddr> {
    let any: SocketAddr = if other.is_ipv6() { "[::]:0".parse().ok()? } else { "0.0.0.0:0".parse().ok()? };
    let socket = UdpSocket::bind(any).ok()?;
    socket.connect(other).ok()?;
    let own = socket.local_addr().ok()?.ip();
    (!own.is_loopback() && !own.is_unspecified()).then_some(own)
}
