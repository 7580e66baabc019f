//! Lanes: classes of outgoing calls, each with its own connection to a peer.

/// Selects the connection that a [`Call`](crate::Call) uses and the thread that handles its
/// response.
///
/// Calls on one lane to one peer share a connection and arrive in order. A slow response delays
/// only its own lane. In ZooKeeper mode a broker and a controller share their connections, so the
/// lanes of both are defined here.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub enum Lane {
    /// Short requests, such as heartbeats, ISR changes and quorum votes.
    Control,
    /// Long polls of the metadata log.
    Metadata,
    /// Admin requests that a broker forwards to the controller.
    Forward,
    /// Follower fetches (long polls).
    Fetch,
    /// Follower fetches (long polls) for partitions whose records count as replicated only after a
    /// flush.
    FetchFlushed,
    /// Follower fetches for partitions whose local replica is out of the ISR.
    CatchUp,
    /// Fetches that replace corrupt records.
    Repair,
    /// WriteTxnMarkers requests, which wait for replication.
    Markers,
    /// Requests from a partition leader to a transaction coordinator.
    Transactions,
    /// Requests to a share coordinator, which wait for replication.
    ShareState,
    /// Requests of share groups to partition leaders: dead letters, and end offsets for lag.
    ShareRecords,
    /// Queries from a group coordinator to a partition leader, which may wait for its disk.
    ConsumerLag,
    /// The balancer's DescribeLogDirs requests, which may wait for the broker's disks.
    LogDirs,
    /// Requests that compare the dynamic settings of brokers while no controller responds.
    Settings,
    /// Exchanges of timeline events with a controller.
    Timeline,
    /// A controller's registration with the active controller.
    ControllerRegistration,
    /// Requests about a change of the controller quorum's voters, which wait for its commit.
    Voters,
    /// Probes that check whether a broker process is running.
    Probe,
    /// Probes that check whether a follower can reach its leader.
    LeaderProbe,
    /// Requests of tiered storage: for `__remote_log_metadata`, and of followers to their leaders.
    Tiering,
    /// One of the connections of a client.
    Client(u8),
}

impl Lane {
    /// Returns whether responses are handled on the control thread, where a slow disk cannot delay
    /// them. Their handlers must not append to a log.
    #[must_use]
    pub const fn uses_control_thread(self) -> bool {
        match self {
            Self::Control
            | Self::ControllerRegistration
            | Self::Voters
            | Self::Probe
            | Self::LeaderProbe => true,
            Self::Metadata
            | Self::Forward
            | Self::Fetch
            | Self::FetchFlushed
            | Self::CatchUp
            | Self::Repair
            | Self::Settings
            | Self::Markers
            | Self::ShareState
            | Self::ShareRecords
            | Self::Transactions
            | Self::ConsumerLag
            | Self::LogDirs
            | Self::Timeline
            | Self::Tiering
            | Self::Client(_) => false,
        }
    }
}
