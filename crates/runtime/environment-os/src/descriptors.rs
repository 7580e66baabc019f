//! Raises the process's file descriptor limit, and reserves some descriptors so that client
//! connections cannot use them all.

use std::os::fd::{AsFd, AsRawFd as _};

use rustix::process::{Resource, Rlimit, getrlimit, setrlimit};

/// The descriptor limit is divided by this number to get the number of descriptors reserved for log
/// files and inter-node connections.
const RESERVE_DIVISOR: u64 = 8;
const RESERVED_DESCRIPTORS_MAX: u64 = 512;

/// Raises the soft limit on open files to the hard limit, as the JVM does at startup. Returns the
/// limit in effect.
pub fn raise_open_files_limit() -> u64 {
    let Rlimit { current, maximum } = getrlimit(Resource::Nofile);
    if current != maximum {
        let raised = Rlimit {
            current: maximum,
            maximum,
        };
        if let Err(error) = setrlimit(Resource::Nofile, raised) {
            tracing::warn!(
                "cannot raise the open file limit above {}: {error}. Set it before starting \
                 Highwater (ulimit -n, LimitNOFILE of systemd)",
                open_files_limit()
            );
        }
    }
    open_files_limit()
}

/// Returns the soft limit on open files.
pub(crate) fn open_files_limit() -> u64 {
    getrlimit(Resource::Nofile).current.unwrap_or(u64::MAX)
}

/// Returns whether a new connection's descriptor is in the reserved range. The kernel always
/// allocates the lowest free number, so this means that all unreserved descriptors are in use.
pub(crate) fn is_reserved(connection: &impl AsFd, privileged: bool) -> bool {
    let number = u64::try_from(connection.as_fd().as_raw_fd()).unwrap_or(0);
    number >= first_reserved(open_files_limit(), privileged)
}

/// Returns the lowest reserved descriptor. Privileged listeners may use half of the reserve.
fn first_reserved(limit: u64, privileged: bool) -> u64 {
    let reserved = (limit / RESERVE_DIVISOR).min(RESERVED_DESCRIPTORS_MAX);
    limit - if privileged { reserved / 2 } else { reserved }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn soft_limit_is_raised_to_hard_limit() {
        let maximum = getrlimit(Resource::Nofile).maximum;
        let lower = maximum.map_or(1000, |maximum| maximum - 1);
        let lowered = Rlimit {
            current: Some(lower),
            maximum,
        };
        setrlimit(Resource::Nofile, lowered).expect("lowered");
        assert_eq!(open_files_limit(), lower);
        assert_eq!(raise_open_files_limit(), maximum.unwrap_or(u64::MAX));
    }

    #[test]
    fn privileged_listeners_may_use_half_of_reserved_descriptors() {
        assert_eq!(first_reserved(1024, false), 896);
        assert_eq!(first_reserved(1024, true), 960);
        assert_eq!(first_reserved(1_000_000, false), 999_488);
        assert_eq!(first_reserved(0, false), 0);
    }
}
