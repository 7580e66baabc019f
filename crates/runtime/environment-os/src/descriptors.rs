//! The file descriptors of this process: how many it may have, and how many of them connections leave to files.

use std::os::fd::{AsFd, AsRawFd as _};

use rustix::process::{Resource, Rlimit, getrlimit, setrlimit};

/// The part of all descriptors that clients leave to logs and to connections between nodes.
const RESERVED_SHARE: u64 = 8;
/// The most that are reserved.
const RESERVED_MAX: u64 = 512;

/// Raises the soft limit of open files to the hard limit, as a Java process does at its start. Returns the limit that holds.
pub fn raise_open_files_limit() -> u64 {
    let Rlimit { current, maximum } = getrlimit(Resource::Nofile);
    if current != maximum {
        let raised = Rlimit {
            current: maximum,
            maximum,
        };
        if let Err(error) = setrlimit(Resource::Nofile, raised) {
            tracing::warn!(
                "the limit of open files stays at {}, because it cannot be raised: {error}. Set it before the start (ulimit -n, \
                 LimitNOFILE of systemd)",
                limit()
            );
        }
    }
    limit()
}

/// How many descriptors this process may have.
pub(crate) fn limit() -> u64 {
    getrlimit(Resource::Nofile).current.unwrap_or(u64::MAX)
}

/// Whether a new connection has a descriptor that is reserved. The system gives out the lowest number that is free, so all lower
/// ones were in use.
pub(crate) fn is_reserved(connection: &impl AsFd, privileged: bool) -> bool {
    let number = u64::try_from(connection.as_fd().as_raw_fd()).unwrap_or(0);
    number >= first_reserved(limit(), privileged)
}

/// Brokers and controllers may use half of what clients may not.
fn first_reserved(limit: u64, privileged: bool) -> u64 {
    let reserved = (limit / RESERVED_SHARE).min(RESERVED_MAX);
    limit - if privileged { reserved / 2 } else { reserved }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_soft_limit_is_raised_to_the_hard_one() {
        let maximum = getrlimit(Resource::Nofile).maximum;
        let lower = maximum.map_or(1000, |maximum| maximum - 1);
        let lowered = Rlimit {
            current: Some(lower),
            maximum,
        };
        setrlimit(Resource::Nofile, lowered).expect("lowered");
        assert_eq!(limit(), lower);
        assert_eq!(raise_open_files_limit(), maximum.unwrap_or(u64::MAX));
    }

    #[test]
    fn clients_leave_an_eighth_of_the_descriptors_and_nodes_a_sixteenth() {
        assert_eq!(first_reserved(1024, false), 896);
        assert_eq!(first_reserved(1024, true), 960);
        assert_eq!(first_reserved(1_000_000, false), 999_488);
        assert_eq!(first_reserved(0, false), 0);
    }
}
