//! Hosts of access control entries: an address, a range of addresses in CIDR notation, or `*`.

use core::net::{IpAddr, Ipv4Addr, Ipv6Addr};
use std::fmt;
use std::sync::Arc;

/// From where an access control entry holds.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Hosts {
    /// From everywhere.
    All,
    /// From one address.
    Address(IpAddr),
    /// From a range of addresses.
    Range(AddressRange),
    /// From a client that has this text for an address.
    Text(Arc<str>),
}

/// Addresses that begin with the same bits.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct AddressRange {
    address: IpAddr,
    bits: u8,
}

/// Why a text is no range of addresses.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum NotARange {
    /// What is before the slash is no address.
    Address,
    /// What is behind the slash is no number of bits, or more than the address has.
    Bits,
}

impl fmt::Display for NotARange {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::Address => "expected an address before the slash, such as 10.1.0.0/16",
            Self::Bits => {
                "expected a number of bits behind the slash: up to 32 for IPv4, up to 128 for IPv6"
            }
        })
    }
}

impl std::error::Error for NotARange {}

impl Hosts {
    /// What the host of an entry means. A range that is none means no host.
    #[must_use]
    pub fn of(text: &str) -> Self {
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

    /// Whether the entry holds for a client.
    #[must_use]
    pub fn contains(&self, host: &str) -> bool {
        let address = || host.parse::<IpAddr>().ok().map(|it| it.to_canonical());
        match self {
            Self::All => true,
            Self::Address(own) => address().as_ref() == Some(own),
            Self::Range(range) => address().is_some_and(|address| range.contains(address)),
            Self::Text(own) => **own == *host,
        }
    }
}

impl AddressRange {
    /// Whether an address is one of the range. As in Kafka, 0.0.0.0 is in none.
    #[must_use]
    pub fn contains(self, address: IpAddr) -> bool {
        match (self.address, address) {
            (IpAddr::V4(own), IpAddr::V4(other)) => {
                let differing = own.to_bits() ^ other.to_bits();
                let kept = u32::MAX.checked_shl(32 - u32::from(self.bits)).unwrap_or(0);
                differing & kept == 0 && !other.is_unspecified()
            }
            (IpAddr::V6(own), IpAddr::V6(other)) => {
                let differing = own.to_bits() ^ other.to_bits();
                let kept = u128::MAX
                    .checked_shl(128 - u32::from(self.bits))
                    .unwrap_or(0);
                differing & kept == 0
            }
            _ => false,
        }
    }
}

impl std::str::FromStr for AddressRange {
    type Err = NotARange;

    fn from_str(text: &str) -> Result<Self, NotARange> {
        let (address, bits) = text.split_once('/').ok_or(NotARange::Bits)?;
        let (address, most) = match address.contains(':') {
            true => (v6(address).map(IpAddr::V6), 128),
            false => (v4(address).map(IpAddr::V4), 32),
        };
        let address = address.ok_or(NotARange::Address)?;
        let bits = bits.parse().ok().filter(|bits| *bits <= most);
        Ok(Self {
            address,
            bits: bits.ok_or(NotARange::Bits)?,
        })
    }
}

/// Kafka reads numbers with leading zeros, which the standard library refuses, as decimal.
fn v4(text: &str) -> Option<Ipv4Addr> {
    let mut octets = [0; 4];
    let mut parts = text.split('.');
    for octet in &mut octets {
        let part = parts.next().filter(|part| part.len() <= 3)?;
        let is_number = part.bytes().all(|digit| digit.is_ascii_digit());
        *octet = part.parse().ok().filter(|_| is_number)?;
    }
    parts.next().is_none().then_some(octets.into())
}

/// An address of version 4 in the form of version 6 is none of version 6.
fn v6(text: &str) -> Option<Ipv6Addr> {
    let address: Ipv6Addr = text.parse().ok()?;
    address.to_ipv4_mapped().is_none().then_some(address)
}

#[cfg(test)]
mod tests {
    use super::*;

    /// What Kafka 4.4.0 answered for each.
    #[test]
    fn ranges_are_read_as_kafka_reads_them() {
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
            let hosts = Hosts::of(text);
            assert_eq!(hosts.contains("10.255.255.255"), has_v4, "{text}");
            assert_eq!(hosts.contains("::1"), has_v6, "{text}");
            assert!(!hosts.contains("0.0.0.0"), "{text}");
        }
    }

    #[test]
    fn an_address_is_the_same_however_it_is_written() {
        assert!(Hosts::of("::1").contains("0:0:0:0:0:0:0:1"));
        assert!(Hosts::of("127.0.0.1").contains("::ffff:127.0.0.1"));
        assert!(!Hosts::of("127.0.0.1").contains("127.0.0.2"));
        assert!(Hosts::of("*").contains("anywhere"));
        assert!(Hosts::of("client-1").contains("client-1"));
    }
}
