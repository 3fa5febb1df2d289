//! The hosts that an ACL applies to.

use core::net::IpAddr;

use super::WILDCARD;

/// The parsed `host` of an ACL.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum HostPattern {
    /// `*`.
    Any,
    /// An IP address, or a range in CIDR notation (KIP-1276).
    Range {
        /// Any address in the range.
        address: IpAddr,
        /// The number of leading bits that must match.
        prefix_bits: u32,
    },
    /// Any other text, such as a host name. As in Kafka, names are never resolved, so it matches no client.
    Unmatchable,
}

impl HostPattern {
    /// Parses an ACL's host.
    #[must_use]
    pub fn parse(host: &str) -> Self {
        if host == WILDCARD {
            return Self::Any;
        }

        let (address, prefix) = host.split_once('/').map_or((host, None), |(address, bits)| (address, Some(bits)));
        let Ok(address) = address.parse::<IpAddr>() else { return Self::Unmatchable };
        let all_bits = bits(address).1;
        let prefix_bits = match prefix.map_or(Ok(all_bits), str::parse) {
            Ok(prefix_bits) if prefix_bits <= all_bits => prefix_bits,
            Ok(_) | Err(_) => return Self::Unmatchable,
        };

        // A client's IPv4 address is never mapped into IPv6, as `::ffff:10.0.0.1` is.
        let canonical = address.to_canonical();
        match prefix_bits.checked_sub(all_bits - bits(canonical).1) {
            Some(prefix_bits) => Self::Range { address: canonical, prefix_bits },
            None => Self::Range { address, prefix_bits },
        }
    }

    /// Returns whether a client at `client` matches.
    #[must_use]
    pub fn matches(self, client: IpAddr) -> bool {
        let Self::Range { address, prefix_bits } = self else { return self == Self::Any };
        let (range, range_bits) = bits(address);
        let (client, client_bits) = bits(client.to_canonical());
        range_bits == client_bits && (range ^ client).checked_shr(range_bits - prefix_bits).unwrap_or(0) == 0
    }
}

/// Returns an address as a number, and its length in bits.
fn bits(address: IpAddr) -> (u128, u32) {
    match address {
        IpAddr::V4(address) => (address.to_bits().into(), 32),
        IpAddr::V6(address) => (address.to_bits(), 128),
    }
}
