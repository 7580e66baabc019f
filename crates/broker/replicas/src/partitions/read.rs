//! Reading from a hosted partition: fencing, what may be seen, and the range of the log that holds it.

use std::sync::Arc;

use codec::Records;
use log_state::{AbortedTransaction, EpochEnd};
use partition_log::{LogError, ReadRequest as LogRead};
use replica_core::{
    BrokerView, Consequences, DivergingEpoch, EpochCheck, FollowerFetch, Isolation,
    ReplicaSelector, Role,
};
use types::{BrokerId, LeaderEpoch, Now, Offset};

use super::{HostedPartition, PartitionState};
use crate::runtime::context::Effects;
use crate::waiting::{FetchSession, SessionKey};

/// Who reads.
#[derive(Clone, Copy, Debug)]
pub enum Reader {
    /// A follower, with its position.
    Follower(FollowerFetch),
    /// A client.
    Consumer(Consumer),
}

/// How a client reads.
#[derive(Clone, Copy, Debug)]
pub struct Consumer {
    /// Up to which offset it may read.
    pub isolation: Isolation,
    /// Whether a follower may serve it (KIP-392).
    pub from_follower: bool,
    /// Whether it is a broker that repairs its own log, and verifies what it gets.
    pub is_repair: bool,
}

/// What is asked of one partition.
#[derive(Clone, Copy, Debug)]
pub struct ReadRequest {
    /// Who reads.
    pub reader: Reader,
    /// From where.
    pub offset: Offset,
    /// How much at most.
    pub max_bytes: usize,
    /// Deliver one batch even if it is larger than `max_bytes`.
    pub at_least_one: bool,
    /// The epoch that the reader takes for the present one.
    pub current_leader_epoch: LeaderEpoch,
    /// The epoch of the last record that it has.
    pub last_fetched_epoch: LeaderEpoch,
}

/// What was found.
#[derive(Debug)]
pub struct ReadOutcome {
    /// Ranges of files.
    pub records: Records,
    /// Where the log of the reader differs; then there are no records.
    pub diverging: Option<DivergingEpoch>,
    /// First offset that is not known to be committed.
    pub high_watermark: Offset,
    /// First offset of the oldest open transaction, or the high watermark.
    pub last_stable: Offset,
    /// Who is to be asked instead.
    pub preferred: Option<BrokerId>,
    /// The first offset of the log.
    pub log_start: Offset,
    /// Aborted transactions among the records.
    pub aborted: Vec<AbortedTransaction>,
    /// The limits of the request let the answer have no more records, however many there are.
    pub cut: bool,
}

/// Why nothing may be read.
#[derive(Debug)]
pub enum ReadFailure {
    /// Another replica leads.
    NotLeader,
    /// The reader knows an older epoch.
    FencedLeaderEpoch,
    /// The reader knows a newer epoch.
    UnknownLeaderEpoch,
    /// The offset is outside of the log, or above what a new leader may show yet.
    OutOfRange {
        /// The first offset of the log.
        log_start: Offset,
    },
    /// The log cannot be read.
    Log(LogError),
}

impl HostedPartition {
    /// Reads, and has `watch` marked by every later change. A follower's position is noted on the way. A consumer that is
    /// `near` a replica that has what it asks for is sent there.
    pub fn read(
        self: &Arc<Self>,
        now: Now,
        request: &ReadRequest,
        near: Option<&dyn ReplicaSelector>,
        watch: Option<(&Arc<FetchSession>, &SessionKey)>,
        brokers: &dyn BrokerView,
        effects: &mut Effects,
    ) -> Result<ReadOutcome, ReadFailure> {
        self.change(now, effects, |hosted| {
            if let Some((session, key)) = watch {
                hosted.watch(session, key);
            }
            let mut consequences = Consequences::default();
            let outcome = hosted.read(now, request, near, brokers, &mut consequences);
            (outcome, consequences)
        })
    }
}

impl PartitionState {
    /// Compares the epoch that a request carries with the one known here.
    pub fn check_epoch(&self, requested: LeaderEpoch) -> Result<(), ReadFailure> {
        // As in Kafka, any number below zero stands for none.
        match self.replica.check_epoch(requested.max(LeaderEpoch::NONE)) {
            EpochCheck::Current => Ok(()),
            EpochCheck::RequesterBehind => Err(ReadFailure::FencedLeaderEpoch),
            EpochCheck::RequesterAhead => Err(ReadFailure::UnknownLeaderEpoch),
        }
    }

    fn read(
        &mut self,
        now: Now,
        request: &ReadRequest,
        near: Option<&dyn ReplicaSelector>,
        brokers: &dyn BrokerView,
        consequences: &mut Consequences,
    ) -> Result<ReadOutcome, ReadFailure> {
        self.check_epoch(request.current_leader_epoch)?;
        let leads = matches!(self.replica.role(), Role::Leader(_));
        let from_follower = matches!(request.reader, Reader::Consumer(c) if c.from_follower);
        // As in Kafka, a consumer that may read from a follower may read from one whose leader is gone: what it knows to be committed.
        if self.retired || (!leads && !from_follower) {
            return Err(ReadFailure::NotLeader);
        }
        let offsets = self.replica.offsets();
        if let Some(records) = self.previous_records(request)? {
            return Ok(self.outcome(records, None, Vec::new()));
        }
        if let Some(diverging) = self.diverging(request)? {
            return Ok(self.outcome(Records::default(), Some(diverging), Vec::new()));
        }
        let isolation = match request.reader {
            Reader::Follower(_) => Isolation::Replica,
            Reader::Consumer(consumer) => consumer.isolation,
        };
        let first_unstable = self.first_unstable();
        let end = self.replica.readable_end(isolation, first_unstable);
        let log_start = offsets.log_start;
        // What was committed under the last leader may lie above this one's watermark for a moment: such a reader waits.
        let log_end = offsets.log_end;
        if request.offset < log_start || request.offset > log_end {
            return Err(ReadFailure::OutOfRange { log_start });
        }
        if let Some(near) = near
            && let Some(preferred) = self.replica.preferred_reader(request.offset, near)
        {
            let outcome = self.outcome(Records::default(), None, Vec::new());
            return Ok(ReadOutcome {
                preferred: Some(preferred),
                ..outcome
            });
        }
        let readable = request.offset < end;
        // An empty response would keep the consumer here while records are committed elsewhere.
        // A follower only sends back consumers that were sent to it because of their rack.
        let is_redirectable =
            matches!(request.reader, Reader::Consumer(_)) && (leads || near.is_some());
        if !readable && is_redirectable && self.replica.may_be_stale() {
            return Err(ReadFailure::NotLeader);
        }
        let (records, aborted, cut) = match readable {
            true => self.records(request, end, isolation)?,
            false => Default::default(),
        };
        if let Reader::Follower(fetch) = &request.reader {
            *consequences = self
                .replica
                .on_follower_fetch(now.instant, fetch, brokers)
                .ok_or(ReadFailure::NotLeader)?;
        }
        Ok(ReadOutcome {
            cut,
            ..self.outcome(records, None, aborted)
        })
    }

    /// Returns the records from before a copy of this log, if a repair requests them.
    fn previous_records(&self, request: &ReadRequest) -> Result<Option<Records>, ReadFailure> {
        if !matches!(request.reader, Reader::Consumer(c) if c.is_repair) {
            return Ok(None);
        }
        let read = self
            .log
            .read_previous(request.offset, request.max_bytes as u64);
        let records = read.map_err(ReadFailure::Log)?;
        Ok((!records.is_empty()).then_some(records))
    }

    /// Whole batches from where the request begins, the aborted transactions in them for who has to know, and whether they are
    /// all that the request's limit allows.
    fn records(
        &mut self,
        request: &ReadRequest,
        end: Offset,
        isolation: Isolation,
    ) -> Result<(Records, Vec<AbortedTransaction>, bool), ReadFailure> {
        let read = self.log.read(&LogRead {
            from: request.offset,
            up_to: end,
            bytes_max: request.max_bytes as u64,
            at_least_one: request.at_least_one,
        });
        let read = read.map_err(ReadFailure::Log)?;
        let records = read.records;
        let cut = !read.reached_end || records.len() >= request.max_bytes as u64;
        let mut aborted = Vec::new();
        if isolation == Isolation::ReadCommitted && !records.is_empty() {
            let found = self.log.aborted_in(request.offset..read.next_offset);
            aborted = found.map_err(ReadFailure::Log)?;
        }
        Ok((records, aborted, cut))
    }

    fn outcome(
        &mut self,
        records: Records,
        diverging: Option<DivergingEpoch>,
        aborted: Vec<AbortedTransaction>,
    ) -> ReadOutcome {
        let offsets = self.replica.offsets();
        ReadOutcome {
            records,
            diverging,
            high_watermark: offsets.high_watermark,
            last_stable: self.last_stable_offset(),
            preferred: None,
            log_start: offsets.log_start,
            aborted,
            cut: false,
        }
    }

    /// Whether the reader's last epoch ends elsewhere here (KIP-320, KIP-595): then it gets no records, but where to cut.
    fn diverging(&mut self, request: &ReadRequest) -> Result<Option<DivergingEpoch>, ReadFailure> {
        if request.last_fetched_epoch == LeaderEpoch::NONE {
            return Ok(None);
        }
        let offsets = self.replica.offsets();
        let out_of_range = || ReadFailure::OutOfRange {
            log_start: offsets.log_start,
        };
        let EpochEnd { epoch, end_offset } = self
            .log
            .end_of_epoch(request.last_fetched_epoch)
            .map_err(ReadFailure::Log)?
            .ok_or_else(out_of_range)?;
        if request.offset < offsets.log_start {
            return Err(out_of_range());
        }
        let diverges = epoch < request.last_fetched_epoch || end_offset < request.offset;
        Ok(diverges.then_some(DivergingEpoch { epoch, end_offset }))
    }
}
