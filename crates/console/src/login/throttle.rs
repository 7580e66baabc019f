//! Slows down password guessing, by address and by user name.

use std::collections::HashMap;
use std::net::IpAddr;
use std::time::{Duration, Instant};

use axum::http::StatusCode;

use super::fingerprint;
use super::verifier::Proof;
use crate::error::Error;

/// Failures of one user from one address before delays begin.
const FREE_FAILURES: u32 = 5;
/// The same for an address or a user alone. It is higher because it can affect other people.
const FREE_SHARED_FAILURES: u32 = 30;
const DELAY_MAX: Duration = Duration::from_secs(30);
/// The time without failures after which a count is reset.
const RESET_AFTER: Duration = Duration::from_secs(5 * 60);
const ENTRIES_MAX: usize = 4096;

#[derive(Clone, PartialEq, Eq, Hash)]
enum Key {
    Proof(IpAddr, Vec<u8>),
    Pair(IpAddr, Vec<u8>),
    Address(IpAddr),
    User(Vec<u8>),
}

struct Failures {
    count: u32,
    blocked_until: Instant,
}

#[derive(Default)]
pub(super) struct Throttle(HashMap<Key, Failures>);

impl Throttle {
    pub(super) fn check(&self, address: IpAddr, proof: &Proof, now: Instant) -> Result<(), Error> {
        let entries = keys(address, proof)
            .into_iter()
            .filter_map(|key| self.0.get(&key));
        match entries.map(|it| it.blocked_until).max() {
            Some(end) if end > now => Err(Error::new(
                StatusCode::TOO_MANY_REQUESTS,
                "there have been too many failed logins for this user or address",
                format!("Try again in {} s.", (end - now).as_secs() + 1),
            )),
            _ => Ok(()),
        }
    }

    pub(super) fn record_failure(&mut self, address: IpAddr, proof: &Proof, now: Instant) {
        self.0.retain(|_, it| now < it.blocked_until + RESET_AFTER);
        if self.0.len() >= ENTRIES_MAX {
            let lowest = self.0.values().map(|it| it.count).min();
            self.0.retain(|_, it| Some(it.count) != lowest);
        }
        let is_repeated = self.0.contains_key(&Key::Proof(address, proof.key()));
        for key in keys(address, proof) {
            let free = match key {
                Key::Proof(..) | Key::Pair(..) => FREE_FAILURES,
                // Repeating rejected credentials is not guessing, and must not delay other people.
                _ if is_repeated => continue,
                Key::Address(_) | Key::User(_) => FREE_SHARED_FAILURES,
            };
            let count = self.0.get(&key).map_or(0, |it| it.count).saturating_add(1);
            let seconds = count
                .checked_sub(free)
                .map_or(0, |excess| 2_u64.saturating_pow(excess));
            let blocked_until = now + Duration::from_secs(seconds).min(DELAY_MAX);
            self.0.insert(
                key,
                Failures {
                    count,
                    blocked_until,
                },
            );
        }
    }
}

fn keys(address: IpAddr, proof: &Proof) -> Vec<Key> {
    let mut keys = vec![Key::Proof(address, proof.key()), Key::Address(address)];
    // Tokens have no user name.
    if !proof.user.is_empty() {
        let user = fingerprint(&proof.user);
        keys.extend([Key::User(user.clone()), Key::Pair(address, user)]);
    }
    keys
}

#[cfg(test)]
mod tests {
    use super::*;

    fn proof(user: &str) -> Proof {
        Proof::new(user, "wrong")
    }

    fn address(number: u32) -> IpAddr {
        IpAddr::from(number.to_be_bytes())
    }

    #[test]
    fn few_failures_delay_only_the_same_user_at_the_same_address() {
        let (mut throttle, now) = (Throttle::default(), Instant::now());
        for _ in 0..FREE_FAILURES {
            throttle.check(address(1), &proof("a"), now).unwrap();
            throttle.record_failure(address(1), &proof("a"), now);
        }
        assert!(throttle.check(address(1), &proof("a"), now).is_err());
        assert!(
            throttle
                .check(address(1), &proof("a"), now + DELAY_MAX)
                .is_ok()
        );
        assert!(throttle.check(address(1), &proof("b"), now).is_ok());
        assert!(throttle.check(address(2), &proof("a"), now).is_ok());
    }

    #[test]
    fn changing_the_user_or_the_address_does_not_avoid_the_delay() {
        let (mut throttle, now) = (Throttle::default(), Instant::now());
        for number in 1..=FREE_SHARED_FAILURES {
            throttle.record_failure(address(0), &proof(&number.to_string()), now);
            throttle.record_failure(address(number), &proof("a"), now);
        }
        assert!(throttle.check(address(0), &proof("b"), now).is_err());
        assert!(throttle.check(address(99), &proof("a"), now).is_err());
    }
}
