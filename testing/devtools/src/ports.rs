//! Allocates ports for brokers and helper processes.
//!
//! The ports are below the ephemeral range, so that an outgoing connection cannot take the port of
//! a broker that is temporarily down.

use std::net::{Ipv4Addr, SocketAddr, TcpListener};
use std::ops::Range;
use std::sync::atomic::{AtomicU32, Ordering};

use crate::Failure;

/// Default port range. `HIGHWATER_PORTS=FIRST-LAST` overrides it.
const PORTS: Range<u32> = 10_000..32_768;
pub const VARIABLE: &str = "HIGHWATER_PORTS";
/// Multiplied by the PID to choose the first port, so that concurrent test processes start at
/// different ports.
const PID_STRIDE: u32 = 61;

/// Returns a loopback address with a free port. Successive calls cycle through the range.
pub fn free_address() -> Result<SocketAddr, Failure> {
    static PORTS_TRIED: AtomicU32 = AtomicU32::new(0);
    let ports = range()?;
    let count = ports.end - ports.start;
    let first = std::process::id().wrapping_mul(PID_STRIDE);
    for _ in 0..count {
        let number = first.wrapping_add(PORTS_TRIED.fetch_add(1, Ordering::Relaxed));
        let port =
            u16::try_from(ports.start + number % count).map_err(|error| error.to_string())?;
        let address = SocketAddr::from((Ipv4Addr::LOCALHOST, port));
        if TcpListener::bind(address).is_ok() {
            return Ok(address);
        }
    }
    Err(format!(
        "all ports of {ports:?} are in use: set {VARIABLE}=FIRST-LAST to use others"
    ))
}

/// Returns the ports that this process may use.
pub fn range() -> Result<Range<u32>, Failure> {
    std::env::var(VARIABLE).map_or(Ok(PORTS), |text| parse_range(&text))
}

/// Divides the ports among concurrent processes. Returns a value of [`VARIABLE`] for each.
pub fn split(ports: Range<u32>, parts: usize) -> Vec<String> {
    let start = |part| ports.start as usize + ports.len() * part / parts;
    (0..parts)
        .map(|part| format!("{}-{}", start(part), start(part + 1) - 1))
        .collect()
}

fn parse_range(text: &str) -> Result<Range<u32>, Failure> {
    let parse = |text: &str| text.trim().parse::<u16>().ok().map(u32::from);
    let ends = text.split_once('-');
    let ends = ends.and_then(|(first, last)| Some((parse(first)?, parse(last)?)));
    match ends {
        Some((first, last)) if first <= last => Ok(first..last + 1),
        _ => Err(format!(
            "{VARIABLE} is {text:?}: it has to be FIRST-LAST, such as 20000-20999"
        )),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn ports_are_distinct_and_below_ephemeral_range() {
        let (one, other) = (free_address(), free_address());
        let (one, other) = (one.expect("a port"), other.expect("a port"));
        assert_ne!(one, other);
        assert!(one.port() < 32_768);
    }

    #[test]
    fn split_ranges_do_not_overlap() {
        assert_eq!(split(100..201, 2), ["100-149", "150-200"]);
    }

    #[test]
    fn port_range_includes_its_upper_bound() {
        assert_eq!(parse_range("20000-20999"), Ok(20_000..21_000));
        assert!(
            parse_range("20000").is_err()
                && parse_range("7-3").is_err()
                && parse_range("1-70000").is_err()
        );
    }
}
