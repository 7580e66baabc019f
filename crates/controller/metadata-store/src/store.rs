//! The [`Store`] trait, and the events that a store reports to the controller.

use std::collections::BTreeMap;
use std::fmt::Debug;
use std::io;
use std::sync::Arc;

use bytes::Bytes;
use codec::Records;
use environment::{CallError, CallId, JobId, Output, Response, ZookeeperEvent};
use metadata::{ConfigResource, Position, Record};
use quorum_core::{FetchPlan, LogPosition};
use types::{BrokerId, ControllerEpoch, DirectoryId, Instant, Now, Offset, Timestamp, TopicId};

use crate::SessionEpoch;

/// Identifies a commit. The controller chooses the value.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub struct Ticket(pub u64);

/// An atomically committed batch of the metadata log.
#[derive(Clone, PartialEq, Debug)]
pub struct CommittedBatch {
    /// Offset of the first record. Offsets within a batch are contiguous.
    pub base_offset: Offset,
    pub last_offset: Offset,
    /// Epoch of the controller that wrote the batch.
    pub epoch: ControllerEpoch,
    /// Wall-clock time at which that controller wrote the batch.
    pub written_at: Timestamp,
    /// Empty for a control batch, which still occupies offsets.
    pub records: Vec<Record>,
}

/// An event reported by a store.
///
/// Events arrive in order but may be delayed, and `LeadershipLost` can arrive long after the fact.
/// Correctness therefore relies on the epoch that fences each commit, never on timely notification.
#[derive(Clone, PartialEq, Debug)]
pub enum StoreEvent {
    /// This node is now the active controller. All previously committed records have been reported.
    Elected {
        /// Greater than all earlier epochs.
        epoch: ControllerEpoch,
    },
    /// This node is no longer the active controller of `epoch`.
    LeadershipLost {
        epoch: ControllerEpoch,
    },
    /// All records of a commit are committed and have been reported as [`StoreEvent::Batch`].
    Committed {
        ticket: Ticket,
        /// Offset of the commit's last record.
        last_offset: Offset,
    },
    /// Only a prefix of the records, possibly empty, is committed and has been reported. The rest
    /// will never be committed.
    PartiallyCommitted {
        ticket: Ticket,
        /// Number of committed records.
        records: usize,
    },
    /// The outcome of a commit cannot be determined. Treat its records as committed only if they
    /// are reported as [`StoreEvent::Batch`].
    OutcomeUnknown {
        ticket: Ticket,
    },
    /// A broker's session with the store has started or ended. Only stores that track sessions
    /// report this.
    Session {
        broker: BrokerId,
        /// Whether the session is alive.
        up: bool,
    },
    /// Replaces the controller's state with a snapshot of everything committed up to `last_offset`.
    Snapshot {
        /// Offset of the last record that the snapshot covers.
        last_offset: Offset,
        /// Epoch of the record at `last_offset`.
        epoch: ControllerEpoch,
        records: Vec<Record>,
    },
    Batch(CommittedBatch),
    /// The epoch or its active controller has changed. `leader` is `None` if unknown.
    LeaderChanged {
        epoch: ControllerEpoch,
        leader: Option<BrokerId>,
    },
    /// The controller must decide on this request, and then call [`Store::on_request_decided`].
    ExternalRequest(ExternalRequest),
}

/// A change that another program has requested by writing to the store.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct ExternalRequest {
    /// The znode that was written.
    pub path: String,
    pub change: RequestedChange,
}

#[derive(Clone, PartialEq, Eq, Debug)]
pub enum RequestedChange {
    AlterConfig {
        resource: ConfigResource,
        /// The new value of each changed key. `None` deletes it.
        values: BTreeMap<Arc<str>, Option<Arc<str>>>,
    },
    DeleteTopic(TopicId),
}

/// Events and outputs produced by a call to a store.
#[derive(Debug, Default)]
pub struct Effects {
    /// Events for the controller, in order.
    pub events: Vec<StoreEvent>,
    /// I/O requests for the node's driver.
    pub outputs: Vec<Output>,
}

/// A request to read the metadata log.
#[derive(Clone, Debug)]
pub struct LogFetch {
    pub request: quorum_core::FetchRequest,
    /// Maximum number of bytes to return. The first batch is returned even if it is larger.
    pub bytes_max: u64,
    /// The encoded epoch history of a controller that fetches, or nothing.
    pub history: Bytes,
    /// The directory that the metadata has for the fetcher, if it is a voter of a static quorum.
    pub recorded_directory: Option<DirectoryId>,
}

/// The response to a [`LogFetch`].
#[derive(Clone, Debug)]
pub struct FetchedLog {
    /// Whether the fetcher can read, must truncate, needs a snapshot or is rejected.
    pub outcome: FetchPlan,
    /// Epoch of the responding node.
    pub epoch: ControllerEpoch,
    /// Active controller of that epoch, if known.
    pub leader: Option<BrokerId>,
    /// Records below this offset are committed.
    pub high_watermark: Option<Offset>,
    pub log_start_offset: Offset,
    /// Complete batches. Empty if no records are available yet.
    pub records: Records,
    /// The responder's encoded epoch history, if the request had one.
    pub history: Bytes,
}

/// Replication progress of a node that fetches the metadata log.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct TrackedReplica {
    pub replica: BrokerId,
    /// The replica's log end offset, if known.
    pub log_end_offset: Option<Offset>,
    /// Time of the replica's last fetch.
    pub last_fetch: Option<Instant>,
    /// Time at which the replica was last fully caught up.
    pub last_caught_up: Option<Instant>,
}

/// Elects the active controller and commits metadata records.
///
/// Methods return without waiting for a commit or an election. Results appear in the [`Effects`] of
/// the same call or a later one.
pub trait Store: Send + Debug {
    /// Makes this node a candidate for active controller until [`Store::resign`] is called.
    fn campaign(&mut self, now: Now, effects: &mut Effects);

    /// Commits records under an epoch in which this node was elected.
    ///
    /// Exactly one of `Committed`, `PartiallyCommitted` or `OutcomeUnknown` reports the result.
    /// Nothing is committed under a stale epoch. The caller may retry a rejected commit at once, so
    /// a store that is about to report `LeadershipLost` withholds the result until then.
    fn commit(
        &mut self,
        now: Now,
        epoch: ControllerEpoch,
        ticket: Ticket,
        records: Vec<Record>,
        effects: &mut Effects,
    );

    /// Resigns as the active controller, if this node still leads `epoch`.
    fn resign(&mut self, now: Now, epoch: ControllerEpoch, effects: &mut Effects);

    /// Returns the offset that the first record of the next commit would get.
    fn next_offset(&self) -> Offset;

    /// Reads the metadata log for a broker or controller.
    fn fetch(&mut self, now: Now, fetch: &LogFetch, effects: &mut Effects) -> FetchedLog;

    /// Re-evaluates a delayed fetch. Unlike [`Store::fetch`], this does not count as a sign that
    /// the fetcher is alive.
    fn retry_fetch(&mut self, now: Now, fetch: &LogFetch, effects: &mut Effects) -> FetchedLog;

    /// Saves a snapshot of all committed records up to and including `last`, and deletes the log
    /// that it covers where possible.
    ///
    /// A disk-based store deletes the log only after a job has flushed the snapshot, and ignores
    /// further calls until then. An I/O error loses no data.
    fn save_snapshot(
        &mut self,
        now: Now,
        last: LogPosition,
        written_at: Timestamp,
        records: &mut dyn Iterator<Item = Record>,
        effects: &mut Effects,
    ) -> io::Result<()>;

    /// Returns the size in bytes of the log after the latest snapshot.
    fn bytes_since_snapshot(&self) -> u64;

    /// Returns whether a snapshot is needed regardless of the log size, to replace corrupt data on
    /// disk.
    fn needs_snapshot(&self) -> bool {
        false
    }

    /// Handles the completion of a flush or another job requested in [`Effects::outputs`]. Returns
    /// whether the job belongs to this store.
    fn on_job_completed(
        &mut self,
        _now: Now,
        _job: JobId,
        _result: &io::Result<()>,
        _effects: &mut Effects,
    ) -> bool {
        false
    }

    /// Handles the completion of a call to another node. Returns whether the call belongs to this
    /// store.
    fn on_call_completed(
        &mut self,
        _now: Now,
        _call: CallId,
        _result: &Result<Response, CallError>,
        _effects: &mut Effects,
    ) -> bool {
        false
    }

    /// Handles an event from the ZooKeeper client. Only the ZooKeeper store receives these.
    fn on_zookeeper_event(&mut self, _now: Now, _event: ZookeeperEvent, _effects: &mut Effects) {}

    /// Returns the reason why `records` cannot be stored, if that is known before the commit. For
    /// example, ACLs, users and quotas must fit Kafka 3's znode layout.
    fn rejection_reason(&self, _records: &[Record]) -> Option<String> {
        None
    }

    /// Completes the [`ExternalRequest`] for `path`. The store undoes whatever the other program
    /// has written and the controller has not committed.
    fn on_request_decided(&mut self, _now: Now, _path: String) {}

    /// Returns the source of the epoch that `broker` would get if it registered now.
    fn session_epoch(&self, _broker: BrokerId) -> SessionEpoch {
        SessionEpoch::Offset
    }

    /// Returns where the log of an earlier controller ended, if each one serves a log of its own.
    fn previous_log_end(&self) -> Option<Position> {
        None
    }

    /// Runs the timers that have expired.
    fn tick(&mut self, now: Now, effects: &mut Effects);

    /// Returns the latest time at which [`Store::tick`] must be called.
    fn next_deadline(&self) -> Instant;
}
