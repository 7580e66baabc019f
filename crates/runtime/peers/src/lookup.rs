//! The policy for name lookups, shared by the real and the simulated dialer.

use std::time::Duration;

/// How long a lookup may take before the cached addresses are used.
const LOOKUP_GRACE: Duration = Duration::from_millis(100);

/// Returns how long a dial waits for a lookup before it falls back to the cached addresses, which
/// it also does if the lookup fails. Returns `None` if nothing is cached, so the dial must wait for
/// the lookup.
#[must_use]
pub fn lookup_grace(has_cached_addresses: bool) -> Option<Duration> {
    has_cached_addresses.then_some(LOOKUP_GRACE)
}
