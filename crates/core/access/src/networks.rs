//! The addresses that a port without authentication serves.

use alloc::vec::Vec;
use core::net::{IpAddr, Ipv4Addr, Ipv6Addr};

use ipnet::IpNet;

/// The ranges that the internet does not route. Containers, pods and VPNs get their addresses from them.
const PRIVATE: [IpNet; 11] = [
    v4([127, 0, 0, 0], 8),
    // RFC 1918.
    v4([10, 0, 0, 0], 8),
    v4([172, 16, 0, 0], 12),
    v4([192, 168, 0, 0], 16),
    // RFC 6598, which Tailscale and some Kubernetes services use.
    v4([100, 64, 0, 0], 10),
    // RFC 3927: link-local.
    v4([169, 254, 0, 0], 16),
    // RFC 2544 and RFC 1112 reserve these, and some container networks use them.
    v4([198, 18, 0, 0], 15),
    v4([240, 0, 0, 0], 4),
    IpNet::new_assert(IpAddr::V6(Ipv6Addr::LOCALHOST), 128),
    // RFC 4193 and RFC 4291: unique local and link-local.
    v6(0xfc00, 7),
    v6(0xfe80, 10),
];

const fn v4(octets: [u8; 4], prefix_bits: u8) -> IpNet {
    IpNet::new_assert(IpAddr::V4(Ipv4Addr::from_octets(octets)), prefix_bits)
}

const fn v6(first_segment: u16, prefix_bits: u8) -> IpNet {
    IpNet::new_assert(IpAddr::V6(Ipv6Addr::new(first_segment, 0, 0, 0, 0, 0, 0, 0)), prefix_bits)
}

/// The private ranges, and those in `ottla.trusted.networks`.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct TrustedNetworks {
    added: Vec<IpNet>,
}

impl TrustedNetworks {
    /// Why a client is not served, and what to do about it.
    pub const REFUSAL: &str = "this port has no authentication, so it serves only private addresses; secure the node, \
                               or add the client's network to ottla.trusted.networks";

    /// Parses addresses, and networks in CIDR notation.
    ///
    /// # Errors
    /// Returns the first entry that is neither.
    pub fn parse<'a>(entries: impl IntoIterator<Item = &'a str>) -> Result<Self, &'a str> {
        let parse = |entry: &'a str| match entry.parse::<IpAddr>() {
            Ok(address) => Ok(IpNet::from(address.to_canonical())),
            Err(_) => entry.parse().map_err(|_| entry),
        };
        Ok(Self { added: entries.into_iter().map(parse).collect::<Result<_, _>>()? })
    }

    /// Returns whether a connection from `peer` to the address `local` is trusted.
    #[must_use]
    pub fn admits(&self, peer: IpAddr, local: IpAddr) -> bool {
        let peer = peer.to_canonical();
        let is_own_machine = peer == local.to_canonical();
        is_own_machine || PRIVATE.iter().chain(&self.added).any(|network| network.contains(&peer))
    }

    /// Returns whether every address of IPv4 or of IPv6 is trusted.
    #[must_use]
    pub fn has_everyone(&self) -> bool {
        self.added.iter().any(|network| network.prefix_len() == 0)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const LOCAL: &str = "198.51.100.1";

    fn admits(entries: &[&str], peer: &str) -> bool {
        let networks = TrustedNetworks::parse(entries.iter().copied()).unwrap();
        networks.admits(peer.parse().unwrap(), LOCAL.parse().unwrap())
    }

    #[test]
    fn this_machine_containers_and_vpns_are_trusted() {
        let own = ["127.0.0.2", "::1", LOCAL, "::ffff:198.51.100.1"];
        let private = ["172.17.0.1", "10.244.1.7", "::ffff:192.168.1.2", "100.101.102.103", "fd7a:115c::1", "fe80::1"];
        for peer in own.into_iter().chain(private) {
            assert!(admits(&[], peer), "{peer}");
        }
    }

    #[test]
    fn a_public_address_has_to_be_listed() {
        for peer in ["198.51.100.2", "172.32.0.1", "100.128.0.1", "::ffff:203.0.113.9", "2001:db8::1"] {
            assert!(!admits(&[], peer), "{peer}");
            assert!(admits(&[peer], peer), "{peer}");
            assert!(admits(&["0.0.0.0/0", "::/0"], peer), "{peer}");
        }

        assert!(admits(&["203.0.113.5/24"], "::ffff:203.0.113.9"));
        assert!(!admits(&["203.0.113.0/24"], "203.0.114.9"));
    }

    #[test]
    fn an_invalid_entry_is_named() {
        for entry in ["*", "example.com", "10.0.0.0/33", "10.0.0.1:9092", "10.0"] {
            assert_eq!(TrustedNetworks::parse(["::/0", entry]), Err(entry));
        }
    }
}
