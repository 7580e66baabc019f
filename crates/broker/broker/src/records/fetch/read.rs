//! Reads the partitions of a fetch session, within the limits of the request.

use std::cell::Cell;
use std::sync::Arc;

use authorizer_core::Requester;
use metadata::{Image, Topic};
use protocol::ErrorCode;
use protocol::messages::fetch::LeaderIdAndEpoch;
use replica_core::ReplicaSelector;
use replicas::partitions::{HostedPartition, ReadFailure, ReadOutcome, ReadRequest};
use replicas::runtime::context::Context;
use replicas::runtime::shared::{ImageView, Shared};
use replicas::waiting::{FetchSession, ParkedFetch, SessionKey, SessionPartition, TopicRef};
use types::{BrokerId, LeaderEpoch};

use super::partition_read::PartitionRead;
use super::throttle::FollowerThrottle;
use super::watermark::PendingUpdate;
use super::wire::{ReadLimit, read_request};
use super::{FetchHandler, open_files};
use crate::api::access::{Access, Operation, Resource};
use crate::api::error_map;

/// The result of one pass over a session's partitions.
#[derive(Default)]
pub(super) struct SessionRead {
    pub(super) partitions: Vec<PartitionRead>,
    pub(super) bytes: u64,
    /// Whether the response must be sent immediately, regardless of `min_bytes`.
    pub(super) must_respond_now: bool,
    /// Whether the records of a partition are being downloaded from remote storage.
    pub(super) is_downloading: bool,
    /// The most urgent offset that a follower has not been sent yet.
    pub(super) update: Option<PendingUpdate>,
}

impl SessionRead {
    /// Returns whether there is nothing to send before a download has finished.
    pub(super) fn awaits_download(&self) -> bool {
        self.is_downloading && self.bytes == 0 && !self.must_respond_now
    }

    /// Makes the next pass read the partitions again whose results are not sent.
    pub(super) fn keep_unreported(&self, session: &FetchSession) {
        let is_unreported = |it: &&PartitionRead| it.has_records() || it.has_update;
        for partition in self.partitions.iter().filter(is_unreported) {
            session.keep_dirty(&partition.key);
        }
    }
}

/// The inputs that are the same for all partitions of one read.
pub(super) struct ReadPass<'a> {
    pub(super) image: &'a Image,
    pub(super) session: &'a Arc<FetchSession>,
    pub(super) fetch: &'a ParkedFetch,
    /// How many more bytes of remote records the response may carry.
    remote_bytes_left: &'a Cell<u64>,
}

/// Selects the brokers that are in a consumer's rack and reachable on its listener.
struct ClientLocation<'a> {
    image: &'a Image,
    rack: &'a str,
    listener: &'a str,
}

impl ReplicaSelector for ClientLocation<'_> {
    fn contains(&self, broker: BrokerId) -> bool {
        self.image.broker(broker).is_some_and(|broker| {
            let same_rack = broker.rack.as_deref() == Some(self.rack);
            same_rack && !broker.fenced && broker.endpoint(self.listener).is_some()
        })
    }
}

impl FetchHandler {
    /// Reads the dirty partitions, or all partitions for a full fetch, within the request's size
    /// limits.
    pub(super) fn read_session(
        &self,
        cx: &mut Context<'_>,
        session: &Arc<FetchSession>,
        fetch: &ParkedFetch,
    ) -> SessionRead {
        let image = self.shared.image.load();
        let pass = ReadPass {
            image: &image,
            session,
            fetch,
            remote_bytes_left: &Cell::new(self.replicas.remote_response_bytes_max()),
        };
        let mut session_read = SessionRead::default();
        let mut files = open_files::FileBudget::new(&self.shared, &self.replicas);
        for (key, requested) in session.take_dirty(fetch.is_full_fetch) {
            let remaining = fetch.max_bytes.saturating_sub(session_read.bytes);
            let limit = ReadLimit {
                max_bytes: remaining.min(files.bytes_max()),
                min_one_batch: session_read.bytes == 0,
            };
            let mut partition_read = self.read_partition(cx, &pass, key, &requested, limit);
            if let Some(records) = &mut partition_read.data.records {
                files.charge(records);
                session_read.bytes += records.len();
            }
            session_read.must_respond_now |= partition_read.requires_action();
            // The size limit was reached, so waiting cannot add records from this partition.
            session_read.must_respond_now |= partition_read.has_more;
            session_read.is_downloading |= partition_read.is_downloading;
            if fetch.replica.is_some() {
                let update = PendingUpdate::find(&requested, &partition_read);
                session_read.update = session_read.update.max(update);
            }
            session_read.partitions.push(partition_read);
        }
        session_read
    }

    fn read_partition(
        &self,
        cx: &mut Context<'_>,
        pass: &ReadPass<'_>,
        key: SessionKey,
        requested: &SessionPartition,
        limit: ReadLimit,
    ) -> PartitionRead {
        let ReadPass {
            image,
            session,
            fetch,
            ..
        } = *pass;
        let topic = match find_topic(&self.shared, image, fetch, &key.topic) {
            Ok(topic) => topic,
            Err(error) => return PartitionRead::failed(key, error),
        };
        let Some(hosted) = self.replicas.partitions.get(topic.id, key.partition) else {
            return self.not_hosted_result(topic, key);
        };
        let watch = (requested.watched_serial != hosted.serial).then_some((session, &key));
        if watch.is_some() {
            session.watch(&key, hosted.serial);
        }
        let throttle = self.follower_throttle(cx, pass, (topic, &hosted), requested.fetch_offset);
        let is_throttled = throttle == FollowerThrottle::Blocked;
        let request = read_request(fetch, requested, throttle.restrict(limit));
        let selector = fetch.rack.as_deref().map(|rack| ClientLocation {
            image,
            rack,
            listener: &fetch.listener,
        });
        let selector = selector.as_ref().map(|it| it as &dyn ReplicaSelector);
        let counters = Some(Arc::clone(hosted.counters()));
        let view = ImageView(image);
        let read = hosted.read(cx.now, &request, selector, watch, &view, &mut cx.effects);
        let mut partition_read =
            match read.and_then(|it| self.add_remote(cx, pass, &hosted, &request, it)) {
                Ok(outcome) => PartitionRead::read(key, requested, outcome, fetch.isolation),
                Err(failure) => {
                    if let ReadFailure::Log(error) = &failure {
                        cx.effects.note_log_error(&hosted, error);
                    }
                    let mut partition_read =
                        PartitionRead::failed(key, error_map::read_error(&failure));
                    partition_read.data.aborted_transactions = None;
                    if let ReadFailure::ImportedGap { end } = failure {
                        // No other error sets this field. A separate field would enlarge every
                        // response in memory.
                        partition_read.data.log_start_offset = end.0;
                    }
                    if let ReadFailure::OutOfRange {
                        starts_after_purge, ..
                    } = failure
                    {
                        partition_read.data.starts_after_purge =
                            starts_after_purge && fetch.replica.is_some();
                    }
                    add_leader_hint(&self.shared, topic.id, partition_read)
                }
            };
        partition_read.data.lacks_records =
            request.reader.is_repair() && hosted.has_missing_records();
        if fetch.replica.is_some() {
            partition_read.add_placeholders(&hosted);
        }
        self.record_replicated_bytes(&hosted, &partition_read, fetch, throttle, cx.now.instant);
        PartitionRead {
            counters,
            is_throttled,
            has_more: partition_read.has_more && !is_throttled,
            ..partition_read
        }
    }

    /// Completes a read that starts below the local start offset. [`ReadOutcome::remote`] remains
    /// set while the records are being downloaded.
    fn add_remote(
        &self,
        cx: &mut Context<'_>,
        pass: &ReadPass<'_>,
        hosted: &Arc<HostedPartition>,
        request: &ReadRequest,
        mut outcome: ReadOutcome,
    ) -> Result<ReadOutcome, ReadFailure> {
        let Some(remote) = &mut outcome.remote else {
            return Ok(outcome);
        };
        let bytes_left = pass.remote_bytes_left.get();
        remote.max_bytes = remote.max_bytes.min(bytes_left);
        let Some(found) = self.replicas.read_remote(cx, hosted, remote)? else {
            return Ok(outcome);
        };
        (pass.remote_bytes_left).set(bytes_left.saturating_sub(found.records.len()));
        if found.records.is_empty() && found.next_offset >= remote.lineage.local_start {
            // Compaction has removed all remaining remote records.
            let request = ReadRequest {
                offset: found.next_offset,
                last_fetched_epoch: LeaderEpoch::NONE,
                ..*request
            };
            return hosted.read(
                cx.now,
                &request,
                None,
                None,
                &ImageView(pass.image),
                &mut cx.effects,
            );
        }
        Ok(ReadOutcome {
            records: found.records,
            aborted: found.aborted,
            reached_limit: true,
            remote: None,
            ..outcome
        })
    }

    /// Returns the error result for a partition that has no replica on this broker.
    fn not_hosted_result(&self, topic: &Topic, key: SessionKey) -> PartitionRead {
        let error = if topic.partition(key.partition).is_some() {
            self.replicas.not_hosted_error(topic.id, key.partition)
        } else {
            ErrorCode::UnknownTopicOrPartition
        };
        add_leader_hint(&self.shared, topic.id, PartitionRead::failed(key, error))
    }
}

/// Looks up a topic and authorizes the read. A follower needs ClusterAction, which grants access to
/// all topics.
pub(super) fn find_topic<'a>(
    shared: &'a Shared,
    image: &'a Image,
    fetch: &'a ParkedFetch,
    topic_ref: &TopicRef,
) -> Result<&'a Arc<Topic>, ErrorCode> {
    let mut access = Access::from_config(&shared.config, &fetch.requester, image);
    if fetch.replica.is_some() {
        let checked = access.check(Operation::ClusterAction, Resource::CLUSTER);
        checked.map_err(|_| ErrorCode::TopicAuthorizationFailed)?;
        access = Access::from_config(&shared.config, &Requester::Trusted, image);
    }
    match topic_ref {
        TopicRef::Id(id) => access.topics().by_id(*id, Operation::Read),
        TopicRef::Name(name) => access.topics().by_name(name.as_str(), Operation::Read),
    }
}

/// Adds the current leader to a NOT_LEADER_OR_FOLLOWER or FENCED_LEADER_EPOCH error (KIP-951).
/// Reloads the image, because the one from the start of the read may still name this broker.
fn add_leader_hint(
    shared: &Shared,
    topic: types::TopicId,
    mut partition_read: PartitionRead,
) -> PartitionRead {
    let redirect_errors = [
        ErrorCode::NotLeaderOrFollower.code(),
        ErrorCode::FencedLeaderEpoch.code(),
    ];
    // librdkafka can crash on a hint that names no broker.
    if redirect_errors.contains(&partition_read.data.error_code)
        && let Some(registered) = shared
            .image
            .load()
            .partition(topic, partition_read.key.partition)
        && registered.has_leader()
    {
        partition_read.data.current_leader = LeaderIdAndEpoch {
            leader_id: registered.leader.0,
            leader_epoch: registered.leader_epoch.0,
        };
    }
    partition_read
}
