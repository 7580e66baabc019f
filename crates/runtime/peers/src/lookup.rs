//! The policy for name lookups, shared by the real and the simulated dialer.

use std::time::Duration;

/// How long a lookup may take before the cached addresses are used.
const LOOKUP_GRACE: Duration = Duration::from_millis(100);

/// Returns how long after the start of a lookup a dial falls back to the cached addresses. It also
/// falls back if the lookup fails. With `None` the dial depends on the result, however long that
/// takes.
#[must_use]
pub fn lookup_grace(has_cached_addresses: bool) -> Option<Duration> {
    has_cached_addresses.then_some(LOOKUP_GRACE)
}
