//! Name servers, and the name cache of each process.
//!
//! A host never changes its address, so the cache only records whether a name has been resolved.

use std::collections::BTreeMap;
use std::time::Duration;

use types::Instant;

use crate::ProcessId;
use crate::process::NodeId;

/// How the name server of a process responds. The default responds immediately.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub struct NameServer {
    pub delay: Duration,
    pub fails: bool,
}

/// The outcome of name resolution for a connection attempt.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Address {
    /// The result of a current lookup.
    Current,
    /// The result of an earlier lookup.
    Cached,
    /// The lookup failed, so the connection attempt fails too.
    Missing,
}

#[derive(Clone, Copy, Debug)]
struct Lookup {
    started: Instant,
    ends_at: Instant,
    fails: bool,
    /// Whether an earlier lookup of the name succeeded.
    is_cached: bool,
}

#[derive(Debug, Default)]
pub(crate) struct NameResolver {
    servers: BTreeMap<ProcessId, NameServer>,
    /// The latest lookup, by process, process run (start count) and host. A restart empties the
    /// cache.
    lookups: BTreeMap<(ProcessId, u64, String), Lookup>,
}

impl NameResolver {
    pub(crate) fn set_server(&mut self, process: ProcessId, server: NameServer) {
        self.servers.insert(process, server);
    }

    /// Starts a name lookup, or joins the one in flight. Returns the time at which the connection
    /// attempt can continue, and the address that it uses.
    pub(crate) fn resolve(&mut self, now: Instant, node: NodeId, host: &str) -> (Instant, Address) {
        let server = self.servers.get(&node.process).copied().unwrap_or_default();
        let key = (node.process, node.run, host.to_owned());
        let lookup = match self.lookups.get(&key) {
            Some(in_flight) if in_flight.ends_at > now => *in_flight,
            last => Lookup {
                started: now,
                ends_at: now + server.delay,
                fails: server.fails,
                is_cached: last.is_some_and(|last| last.is_cached || !last.fails),
            },
        };
        self.lookups.insert(key, lookup);
        match peers::lookup_grace(lookup.is_cached).map(|grace| lookup.started + grace) {
            Some(limit) if lookup.fails || lookup.ends_at > limit => {
                (lookup.ends_at.min(limit).max(now), Address::Cached)
            }
            None if lookup.fails => (lookup.ends_at, Address::Missing),
            _ => (lookup.ends_at, Address::Current),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const NODE: NodeId = NodeId {
        process: ProcessId(0),
        run: 1,
        node: 0,
    };

    fn at(millis: u64) -> Instant {
        Instant(0) + Duration::from_millis(millis)
    }

    fn server(millis: u64, fails: bool) -> NameServer {
        let delay = Duration::from_millis(millis);
        NameServer { delay, fails }
    }

    #[test]
    fn only_first_connection_attempt_waits_for_slow_name_server() {
        let mut names = NameResolver::default();
        names.set_server(NODE.process, server(5_000, false));
        let mut resolve = |millis| names.resolve(at(millis), NODE, "a");
        assert_eq!(resolve(0), (at(5_000), Address::Current));
        assert_eq!(resolve(1_000), (at(5_000), Address::Current));
        assert_eq!(resolve(6_000), (at(6_100), Address::Cached));
        assert_eq!(resolve(7_000), (at(7_000), Address::Cached));
    }

    #[test]
    fn cached_address_is_used_after_failed_lookup_until_restart() {
        let mut names = NameResolver::default();
        assert_eq!(names.resolve(at(0), NODE, "a"), (at(0), Address::Current));
        names.set_server(NODE.process, server(5, true));
        for millis in [10, 20] {
            let resolved = names.resolve(at(millis), NODE, "a");
            assert_eq!(resolved, (at(millis + 5), Address::Cached));
        }
        assert_eq!(names.resolve(at(30), NODE, "b").1, Address::Missing);
        let restarted = NodeId { run: 2, ..NODE };
        assert_eq!(names.resolve(at(40), restarted, "a").1, Address::Missing);
    }
}
