//! Long-lasting faults, which stay in effect until the end of their `Episode` (a group of faults).

use std::num::NonZeroU32;
use std::time::Duration;

use environment_sim::{Crash, DiskOperation, NameServer};

use super::fault::Target;

/// The traffic that a fault drops, from the point of view of the affected node.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Flow {
    Both,
    /// The packets that the target receives.
    Received,
    /// The packets that the target sends.
    Sent,
    /// Connections that other processes open to the target.
    IncomingConnections,
    /// The connections that the target opens.
    OutgoingConnections,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum LastingDiskFault {
    /// No space is left.
    Full,
    /// Every operation of this kind on a partition's files fails.
    Errors(DiskOperation),
    /// Every flush takes this long.
    SlowFlushes(Duration),
    /// Flushes do not return.
    HungFlushes,
}

/// A long-lasting fault. Writes must resume while it is still in effect.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum LastingFault {
    /// The process or its machine is down.
    Crash(Target, Crash),
    /// The process is stopped, as by SIGSTOP.
    Pause(Target),
    /// A node loses its links to all other nodes, to ZooKeeper and to the client.
    Isolate(Target, Flow),
    /// A node loses its links to all other nodes, but still reaches ZooKeeper and the client.
    CutFromPeers(Target, Flow),
    /// The first node loses its link to the second.
    CutLink(Target, Target, Flow),
    /// A node loses its link to ZooKeeper.
    CutFromZookeeper(Target),
    /// A node's open connections silently drop all data. New connections work.
    SilentConnections(Target),
    /// A node's links to the other nodes carry this many bytes per second in each direction.
    SlowLinks(Target, NonZeroU32),
    /// DNS lookups are slow or fail on all nodes.
    NameServer(NameServer),
    Disk(Target, LastingDiskFault),
}

impl LastingFault {
    /// The counter names of these faults in the run statistics.
    pub(crate) const CLASSES: [&str; 13] = [
        "lasting: crash",
        "lasting: pause",
        "lasting: isolated",
        "lasting: cut from peers",
        "lasting: link cut",
        "lasting: cut from ZooKeeper",
        "lasting: silent connections",
        "lasting: slow links",
        "lasting: name server",
        "lasting: full disk",
        "lasting: disk errors",
        "lasting: slow disk",
        "lasting: hung disk",
    ];

    pub(super) fn class(self) -> &'static str {
        let [
            crash,
            pause,
            isolated,
            peers,
            link,
            zookeeper,
            silent,
            slow,
            names,
            full,
            errors,
            slow_disk,
            hung_disk,
        ] = Self::CLASSES;
        match self {
            Self::Crash(..) => crash,
            Self::Pause(_) => pause,
            Self::Isolate(..) => isolated,
            Self::CutFromPeers(..) => peers,
            Self::CutLink(..) => link,
            Self::CutFromZookeeper(_) => zookeeper,
            Self::SilentConnections(_) => silent,
            Self::SlowLinks(..) => slow,
            Self::NameServer(_) => names,
            Self::Disk(_, LastingDiskFault::Full) => full,
            Self::Disk(_, LastingDiskFault::Errors(_)) => errors,
            Self::Disk(_, LastingDiskFault::SlowFlushes(_)) => slow_disk,
            Self::Disk(_, LastingDiskFault::HungFlushes) => hung_disk,
        }
    }
}
