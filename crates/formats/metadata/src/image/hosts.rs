//! The host field of an ACL: an IP address, a CIDR range or `*`.

use core::net::{IpAddr, Ipv4Addr, Ipv6Addr};
use std::sync::Arc;

/// The client hosts to which an ACL applies.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum HostPattern {
    /// The wildcard `*`.
    All,
    Address(IpAddr),
    Range(AddressRange),
    /// Any other string, which is compared literally with the client's host.
    Text(Arc<str>),
}

/// A range of IP addresses in CIDR notation.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct AddressRange {
    address: IpAddr,
    prefix_len: u8,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug, thiserror::Error)]
pub enum ParseRangeError {
    /// The part before the slash is not an IP address.
    #[error("expected an address before the slash, such as 10.1.0.0/16")]
    InvalidAddress,
    /// The prefix length is missing, not a number or too large.
    #[error("expected a number of bits after the slash: up to 32 for IPv4, up to 128 for IPv6")]
    InvalidPrefixLength,
}

impl HostPattern {
    /// Parses the host of an ACL. A malformed range matches no IP address.
    #[must_use]
    pub fn parse(text: &str) -> Self {
        if text == "*" {
            return Self::All;
        }
        if let Ok(range) = text.parse() {
            return Self::Range(range);
        }
        match text.parse::<IpAddr>() {
            Ok(address) => Self::Address(address.to_canonical()),
            Err(_) => Self::Text(text.into()),
        }
    }

    /// Returns whether the pattern matches a client's host.
    #[must_use]
    pub fn contains(&self, host: &str) -> bool {
        let address = || host.parse::<IpAddr>().ok().map(|it| it.to_canonical());
        match self {
            Self::All => true,
            Self::Address(pattern) => address().as_ref() == Some(pattern),
            Self::Range(range) => address().is_some_and(|address| range.contains(address)),
            Self::Text(pattern) => **pattern == *host,
        }
    }
}

impl AddressRange {
    /// Returns whether the range contains `address`. As in Kafka, no range contains 0.0.0.0.
    #[must_use]
    pub fn contains(self, address: IpAddr) -> bool {
        match (self.address, address) {
            (IpAddr::V4(network), IpAddr::V4(other)) => {
                let differing = network.to_bits() ^ other.to_bits();
                let mask = u32::MAX
                    .checked_shl(32 - u32::from(self.prefix_len))
                    .unwrap_or(0);
                differing & mask == 0 && !other.is_unspecified()
            }
            (IpAddr::V6(network), IpAddr::V6(other)) => {
                let differing = network.to_bits() ^ other.to_bits();
                let mask = u128::MAX
                    .checked_shl(128 - u32::from(self.prefix_len))
                    .unwrap_or(0);
                differing & mask == 0
            }
            _ => false,
        }
    }
}

impl std::str::FromStr for AddressRange {
    type Err = ParseRangeError;

    fn from_str(text: &str) -> Result<Self, ParseRangeError> {
        let (address, bits) = text
            .split_once('/')
            .ok_or(ParseRangeError::InvalidPrefixLength)?;
        let (address, max_bits) = match address.contains(':') {
            true => (parse_ipv6(address).map(IpAddr::V6), 128),
            false => (parse_ipv4(address).map(IpAddr::V4), 32),
        };
        let address = address.ok_or(ParseRangeError::InvalidAddress)?;
        let bits = bits.parse().ok().filter(|bits| *bits <= max_bits);
        Ok(Self {
            address,
            prefix_len: bits.ok_or(ParseRangeError::InvalidPrefixLength)?,
        })
    }
}

/// Parses an IPv4 address. Like Kafka, and unlike the standard library, this accepts leading zeros
/// and reads them as decimal.
fn parse_ipv4(text: &str) -> Option<Ipv4Addr> {
    let mut octets = [0; 4];
    let mut parts = text.split('.');
    for octet in &mut octets {
        let part = parts.next().filter(|part| part.len() <= 3)?;
        let is_number = part.bytes().all(|digit| digit.is_ascii_digit());
        *octet = part.parse().ok().filter(|_| is_number)?;
    }
    parts.next().is_none().then_some(octets.into())
}

/// Parses an IPv6 address, rejecting IPv4-mapped addresses.
fn parse_ipv6(text: &str) -> Option<Ipv6Addr> {
    let address: Ipv6Addr = text.parse().ok()?;
    address.to_ipv4_mapped().is_none().then_some(address)
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The expected results come from Kafka 4.4.0.
    #[test]
    fn cidr_ranges_are_parsed_like_kafka() {
        let cases = [
            ("10.0.0.0/8", true, true, false),
            ("10.1.2.3/8", true, true, false),
            ("10.0.0.0/0", true, true, false),
            ("10.0.0.0/08", true, true, false),
            ("010.0.0.0/8", true, true, false),
            ("10.0.0.1/32", true, false, false),
            ("10.0.0.0/31", true, false, false),
            ("::1/128", true, false, true),
            ("::/0", true, false, true),
            ("2001:db8::/32", true, false, false),
            ("10.0.0.0/33", false, false, false),
            ("300.1.1.1/8", false, false, false),
            ("10.0.0/8", false, false, false),
            ("10.0.0.0/", false, false, false),
            ("/8", false, false, false),
            ("host/8", false, false, false),
            ("::ffff:10.0.0.0/104", false, false, false),
            ("2001:db8::/129", false, false, false),
            ("2001:db8::/-1", false, false, false),
        ];
        for (text, is_range, has_v4, has_v6) in cases {
            assert_eq!(text.parse::<AddressRange>().is_ok(), is_range, "{text}");
            let hosts = HostPattern::parse(text);
            assert_eq!(hosts.contains("10.255.255.255"), has_v4, "{text}");
            assert_eq!(hosts.contains("::1"), has_v6, "{text}");
            assert!(!hosts.contains("0.0.0.0"), "{text}");
        }
    }

    #[test]
    fn equivalent_address_notations_match() {
        assert!(HostPattern::parse("::1").contains("0:0:0:0:0:0:0:1"));
        assert!(HostPattern::parse("127.0.0.1").contains("::ffff:127.0.0.1"));
        assert!(!HostPattern::parse("127.0.0.1").contains("127.0.0.2"));
        assert!(HostPattern::parse("*").contains("anywhere"));
        assert!(HostPattern::parse("client-1").contains("client-1"));
    }
}
