//! Who is accountable for a node's resources.

use core::fmt;
use core::net::{IpAddr, Ipv6Addr};

use crate::Principal;

/// A client, as every limit that a node divides fairly counts it: memory, connections and threads.
///
/// `client.id` is no part of it, because a client chooses that freely.
#[derive(Debug, Clone, PartialEq, Eq, Hash)]
pub enum Owner {
    /// An authenticated client, at any address.
    User(Principal),
    /// The anonymous clients at one IPv4 address, or in one IPv6 /64 network.
    Network(IpAddr),
}

impl Owner {
    /// Returns the owner of a client's resources.
    #[must_use]
    pub fn of(principal: &Principal, address: IpAddr) -> Self {
        if *principal == Principal::anonymous() { Self::at(address) } else { Self::User(principal.clone()) }
    }

    /// Returns the owner for an anonymous client. An IPv6 host can use any address of its /64 network.
    #[must_use]
    pub const fn at(address: IpAddr) -> Self {
        Self::Network(match address.to_canonical() {
            IpAddr::V6(address) => IpAddr::V6(Ipv6Addr::from_bits(address.to_bits() & (u128::MAX << 64))),
            address @ IpAddr::V4(_) => address,
        })
    }
}

impl fmt::Display for Owner {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::User(principal) => principal.fmt(f),
            Self::Network(address) => write!(f, "the clients at {address}"),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_ipv6_addresses_are_grouped_by_prefix() {
        for (address, network) in [("2001:db8:0:1:ffff::7", "2001:db8:0:1::"), ("::ffff:10.0.0.1", "10.0.0.1")] {
            assert_eq!(Owner::at(address.parse().unwrap()), Owner::Network(network.parse().unwrap()));
        }
    }
}
