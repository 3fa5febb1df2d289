//! The addresses at which clients on this machine reach the nodes of this process.

use std::net::SocketAddr;

use ottla_access::SecurityProtocol;
use ottla_server::{Addresses, local_address};

/// Returns the URL of the node's HTTP endpoint.
pub(crate) fn http(node: &Addresses) -> Option<String> {
    Some(url(node.http_protocol, *node.http.first()?))
}

/// Returns the URL of the first schema registry.
pub(crate) fn registry(nodes: &[&Addresses]) -> Option<String> {
    nodes.iter().find_map(|node| Some(url(node.registry_protocol, *node.registry.first()?)))
}

fn url(protocol: SecurityProtocol, address: SocketAddr) -> String {
    let scheme = if protocol.uses_tls() { "https" } else { "http" };
    format!("{scheme}://{}", local_address(address))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn url_has_the_scheme_of_the_protocol_and_loopback_for_a_wildcard() {
        assert_eq!(url(SecurityProtocol::SaslSsl, "0.0.0.0:9080".parse().unwrap()), "https://127.0.0.1:9080");
        assert_eq!(url(SecurityProtocol::SaslPlaintext, "10.0.0.7:80".parse().unwrap()), "http://10.0.0.7:80");
    }
}
