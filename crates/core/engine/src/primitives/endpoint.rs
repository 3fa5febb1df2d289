//! Network addresses.

use alloc::format;
use alloc::string::String;
use core::fmt;

/// Where a node listens for other nodes.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Endpoint {
    /// The host.
    pub host: String,
    /// The port.
    pub port: u16,
}

impl fmt::Display for Endpoint {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&host_with_port(&self.host, self.port))
    }
}

/// Formats `host:port`, with brackets around an IPv6 address.
#[must_use]
pub fn host_with_port(host: &str, port: u16) -> String {
    if host.contains(':') { format!("[{host}]:{port}") } else { format!("{host}:{port}") }
}
