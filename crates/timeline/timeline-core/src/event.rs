//! Events, their kinds and their causes.

/// Defines an enum whose variants have stable names. Unrecognized names parse as `Unknown`.
macro_rules! named_enum {
    ($(#[$doc:meta])* $name:ident { $($(#[$note:meta])* $variant:ident = $text:literal,)* }) => {
        $(#[$doc])*
        #[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug, Default)]
        pub enum $name {
            $($(#[$note])* $variant,)*
            #[default]
            Unknown,
        }

        impl $name {
            /// Returns the name used in files, requests and JSON.
            #[must_use]
            pub fn name(self) -> &'static str {
                match self {
                    $(Self::$variant => $text,)*
                    Self::Unknown => "unknown",
                }
            }

            pub(crate) fn parse(text: &str) -> Self {
                match text {
                    $($text => Self::$variant,)*
                    _ => Self::Unknown,
                }
            }
        }
    };
}
pub(crate) use named_enum;

named_enum! {
    /// The type of an event, most significant first.
    Kind {
        DataLoss = "data_loss",
        BrokerUnregistered = "broker_unregistered",
        BrokerFenced = "broker_fenced",
        BrokerStopping = "broker_stopping",
        BrokerUnfenced = "broker_unfenced",
        BrokerRegistered = "broker_registered",
        ControllerElected = "controller_elected",
        ControllerResigned = "controller_resigned",
        Disk = "disk",
        /// Partitions changed, but the state of no broker did.
        Partitions = "partitions",
        /// A broker's reason for requesting a change, for which Kafka's requests have no field.
        Explanation = "explanation",
        /// Events are missing.
        Gap = "gap",
    }
}

impl Kind {
    /// Returns whether the event changes a broker's registration.
    #[must_use]
    pub fn changes_broker(self) -> bool {
        (Self::BrokerUnregistered..=Self::BrokerRegistered).contains(&self)
    }

    #[must_use]
    pub fn changes_controller(self) -> bool {
        matches!(self, Self::ControllerElected | Self::ControllerResigned)
    }
}

named_enum! {
    /// The reason for an event.
    Cause {
        ConnectionRefused = "connection_refused",
        SessionExpired = "session_expired",
        ZookeeperSessionEnded = "zookeeper_session_ended",
        ControlledShutdown = "controlled_shutdown",
        FenceRequested = "fence_requested",
        StaleMetadata = "stale_metadata",
        FirstRegistration = "first_registration",
        Restart = "restart",
        /// A restart after which the broker may lack records that it had acknowledged.
        UncleanRestart = "unclean_restart",
        /// A restart of a broker that was neither fenced nor in controlled shutdown.
        UncontrolledRestart = "uncontrolled_restart",
        /// A restart without a log directory of the previous registration.
        DirectoryMissing = "directory_missing",
        /// The same process registered with a new ZooKeeper session.
        NewSession = "new_session",
        BrokerReady = "broker_ready",
        /// An AlterPartition request. Grouping replaces it with the leader's reason, if known.
        LeaderRequest = "leader_request",
        FollowerLagged = "follower_lagged",
        FollowerStoppedFetching = "follower_stopped_fetching",
        FollowerCaughtUp = "follower_caught_up",
        LeaderUnreachable = "leader_unreachable",
        /// An AssignReplicasToDirs request. Grouping replaces it with the broker's reason, if
        /// known.
        DirectoryReport = "directory_report",
        DiskFailed = "disk_failed",
        DiskFull = "disk_full",
        DiskSlow = "disk_slow",
        DiskHung = "disk_hung",
        DiskRecovered = "disk_recovered",
        CorruptLog = "corrupt_log",
        LogRepaired = "log_repaired",
        IncompleteLog = "incomplete_log",
        FilesReplaced = "files_replaced",
        NoFileDescriptors = "no_file_descriptors",
        ListenerClosed = "listener_closed",
        PreferredLeader = "preferred_leader",
        LeaderlessCheck = "leaderless_check",
        UncleanRecovery = "unclean_recovery",
        UncleanElection = "unclean_election",
        Operator = "operator",
        OperatorElection = "operator_election",
        OperatorReassignment = "operator_reassignment",
        Balancer = "balancer",
        ReassignmentCompleted = "reassignment_completed",
        Startup = "startup",
        ControllerResigned = "controller_resigned",
        ControllerUnreachable = "controller_unreachable",
        ControllerIsolated = "controller_isolated",
        ControllerZnodeDeleted = "controller_znode_deleted",
        LeadershipLost = "leadership_lost",
        EventsLost = "events_lost",
        ControllerUnsupported = "controller_unsupported",
    }
}

named_enum! {
    /// The set of replicas from which a leader was elected.
    Election {
        Isr = "isr",
        Elr = "elr",
        Unclean = "unclean",
    }
}

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug, Default)]
pub struct EventId {
    /// The node that recorded the event.
    pub node: i32,
    /// A random number that identifies one start of the node.
    pub start: u64,
    pub sequence: u32,
}

impl EventId {
    pub(crate) fn with_sequence(self, sequence: u32) -> Self {
        Self { sequence, ..self }
    }

    pub(crate) fn has_same_source(self, other: Self) -> bool {
        (self.node, self.start) == (other.node, other.start)
    }
}

/// A range of the metadata log. A position is a controller epoch and an offset.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct LogSpan {
    pub after: (i32, i64),
    pub through: (i32, i64),
}

impl LogSpan {
    pub(crate) fn overlaps(self, other: Self) -> bool {
        self.after < other.through && other.after < self.through
    }
}

#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug, Default)]
pub struct PartitionState {
    pub leader: Option<i32>,
    /// The ISR, in ascending order.
    pub isr: Vec<i32>,
    pub replicas: Vec<i32>,
    pub is_reassigning: bool,
}

/// Partitions of one topic that an event affected in the same way.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug, Default)]
pub struct Change {
    pub topic: String,
    pub partitions: Vec<i32>,
    /// The partition epoch before the change.
    pub epoch: i32,
    /// Both states are empty in events that change no metadata.
    pub before: PartitionState,
    pub after: PartitionState,
    /// `None` if no leader was elected.
    pub election: Option<Election>,
    pub detail: String,
}

impl Change {
    /// Creates a change that only identifies a partition.
    #[must_use]
    pub fn of(topic: &str, partition: i32) -> Self {
        Self {
            topic: topic.to_owned(),
            partitions: vec![partition],
            ..Self::default()
        }
    }

    #[must_use]
    pub fn left_isr(&self) -> Vec<i32> {
        difference(&self.before.isr, &self.after.isr)
    }

    #[must_use]
    pub fn joined_isr(&self) -> Vec<i32> {
        difference(&self.after.isr, &self.before.isr)
    }

    #[must_use]
    pub fn is_reassignment(&self) -> bool {
        self.before.replicas != self.after.replicas
            || self.before.is_reassigning != self.after.is_reassigning
    }
}

fn difference(all: &[i32], excluded: &[i32]) -> Vec<i32> {
    all.iter()
        .copied()
        .filter(|id| !excluded.contains(id))
        .collect()
}

#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct Event {
    /// Assigned when the event is encoded.
    pub id: EventId,
    /// Unix time on the recording node, in milliseconds.
    pub at_ms: i64,
    pub kind: Kind,
    pub cause: Cause,
    /// The nodes that the cause refers to. For a controller election, the previous controller.
    pub nodes: Vec<i32>,
    /// The metadata records that the event describes or, for a gap, that no event describes.
    pub span: Option<LogSpan>,
    /// The controller epoch that ended with a resignation or an election.
    pub ended_epoch: Option<i32>,
    /// Number of changed partitions that exceeded the size limit and are not listed.
    pub omitted_partitions: usize,
    /// Free text. It must not contain topic names, because topic ACLs do not hide it.
    pub detail: String,
    pub changes: Vec<Change>,
}

impl Event {
    #[must_use]
    pub fn new(at_ms: i64, kind: Kind, cause: Cause, nodes: Vec<i32>) -> Self {
        Self {
            at_ms,
            kind,
            cause,
            nodes,
            ..Self::default()
        }
    }
}
