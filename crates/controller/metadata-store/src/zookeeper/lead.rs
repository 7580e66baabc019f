//! State of the ZooKeeper store on the active controller.
//!
//! Commits are queued and then split into writes that fit ZooKeeper's size limit. Each write is
//! planned against an image that includes all writes sent before it, so several can be in flight at
//! once.

use std::collections::{BTreeMap, BTreeSet, VecDeque};

use environment::{EnsembleError, Write};
use metadata::{Image, Record, Topic, replay};
use types::{ControllerEpoch, Now, Offset, Timestamp, TopicId};

use super::notifications::OldNotifications;
use super::served::ServedLog;
use super::znodes::shared::{AclIds, Shared, SharedNode, differences, is_shared, refusal};
use super::znodes::{
    Change, Known, Needed, Picture, Planned, cleanup, content, missing_partitions,
    move_from_earlier_place, needed, paths, writes,
};
use crate::{Effects, StoreEvent, Ticket};

/// Maximum size of a write: half of ZooKeeper's default limit (`jute.maxbuffer`).
const WRITE_BYTES_MAX: usize = 512 << 10;
/// Maximum size of a write that cannot be split further. Larger changes cannot be stored.
const RECORD_BYTES_MAX: usize = 1_000_000;
/// Maximum size of a topic's assignment znode. The limit leaves room for the rest of a write that
/// changes one partition.
pub const TOPIC_BYTES_MAX: usize = 990_000;
const _: () = assert!(TOPIC_BYTES_MAX + 4_096 < RECORD_BYTES_MAX);
/// Estimated size of one znode operation, excluding its path and data.
// RENAME CHANGE_BYTES OPERATION_OVERHEAD_BYTES
const CHANGE_BYTES: usize = 48;
/// Maximum number of records per write.
const RECORDS_MAX: usize = 2_000;
/// Maximum number of deletions per write when a deleted topic is cleaned up.
// RENAME CLEANUP_CHANGES CLEANUP_DELETIONS_MAX
const CLEANUP_CHANGES: usize = 1_000;

/// Returns the offset at which the log of the given epoch starts.
pub(super) fn log_start(epoch: ControllerEpoch) -> Offset {
    Offset(i64::from(epoch.0) << 32)
}

/// One controller epoch, with the znode versions that fence its writes.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) struct Term {
    pub(super) epoch: ControllerEpoch,
    /// Version of `/controller_epoch` that every write checks.
    pub(super) epoch_version: i32,
    /// Version of `/highwater/commit` that the next write expects.
    pub(super) commit_version: i32,
}

/// A commit that has not completed yet.
#[derive(Debug)]
// RENAME Commit PendingCommit
struct Commit {
    ticket: Ticket,
    /// Records that have not been sent yet.
    records: VecDeque<Record>,
    /// Number of records that are committed and reported.
    reported: usize,
    /// Number of records in flight.
    sent: usize,
    /// Whether some records were dropped because they cannot be written.
    // RENAME is_broken has_dropped_records
    is_broken: bool,
    /// Whether the committed part assigns partitions that this controller or the next has yet to
    /// create.
    is_unfinished: bool,
}

/// The source of the change that a write records.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Origin {
    Controller,
    /// An external tool made the change, so the records belong to no commit.
    External,
}

/// An atomic ZooKeeper write that has been sent but not acknowledged.
#[derive(Clone, Debug)]
// RENAME Flying InFlightWrite
pub(super) struct Flying {
    pub(super) sequence: u64,
    pub(super) base_offset: Offset,
    pub(super) written_at: Timestamp,
    /// Empty for a cleanup write.
    pub(super) records: Vec<Record>,
    pub(super) origin: Origin,
    /// Parent znodes to create first, if they do not exist.
    // RENAME folders parents
    pub(super) folders: Vec<String>,
    pub(super) writes: Vec<Write>,
    /// See [`WritePlan::incomplete_topic`].
    // RENAME assigned incomplete_topic
    pub(super) assigned: Option<TopicId>,
}

#[derive(Debug)]
// RENAME Lead LeaderState
pub(super) struct Lead {
    pub(super) term: Term,
    pub(super) log: ServedLog,
    /// The metadata image after all writes sent so far.
    pub(super) image: Image,
    // RENAME known existing_paths
    known: Known,
    /// The ACL, user and quota znodes after all writes sent so far.
    pub(super) shared: Shared,
    acl_ids: AclIds,
    /// Shared znodes changed by an external tool. `None` marks a deleted znode.
    // RENAME outside external_changes
    outside: BTreeMap<String, Option<SharedNode>>,
    pub(super) old_notifications: OldNotifications,
    commits: VecDeque<Commit>,
    /// Outcomes of commits that could not be written, waiting to be reported.
    // RENAME broken failed_commit_events
    pub(super) broken: Vec<StoreEvent>,
    /// Writes without records, which are sent first. They remove the remains of deleted topics and
    /// create partitions that a previous controller only assigned.
    cleanups: VecDeque<Planned>,
    /// See [`WritePlan::incomplete_topic`].
    // RENAME assigned incomplete_topic
    assigned: Option<TopicId>,
    // RENAME flight in_flight
    pub(super) flight: VecDeque<Flying>,
    next_sequence: u64,
    /// Offset of the first unsent record.
    // RENAME planned next_send_offset
    planned: Offset,
    /// Offset that the first record of the next commit gets.
    pub(super) next_offset: Offset,
    /// Whether sending has stopped. The node steps down once no write is in flight.
    // RENAME ending is_stepping_down
    pub(super) ending: bool,
    /// Whether to delete `/controller` when stepping down.
    // RENAME resigns is_resigning
    pub(super) resigns: bool,
    /// Whether the connection was lost, leaving the outcome of the in-flight writes unknown.
    pub(super) is_in_doubt: bool,
}

impl Lead {
    pub(super) fn new(
        term: Term,
        image: Image,
        picture: &Picture,
        now: Now,
        records: &[Record],
    ) -> Self {
        let start = log_start(term.epoch);
        let below_topics = format!("{}/", paths::TOPICS);
        let found = picture
            .keys()
            .filter(|path| !path.starts_with(&below_topics));
        let mut known: Known = found.cloned().collect();
        // The other initial znodes are in the cache, unless they have been deleted.
        let unread = paths::FOUNDATIONS
            .into_iter()
            .filter(|path| needed(path) == Needed::Nothing);
        known.extend(unread.map(str::to_owned));
        let all: BTreeSet<String> = picture.keys().cloned().collect();
        let below_deletions = format!("{}/", paths::DELETIONS);
        let marked = picture
            .keys()
            .filter_map(|path| path.strip_prefix(&below_deletions));
        let mut cleanups: VecDeque<Planned> = VecDeque::new();
        for topic in marked {
            cleanups.extend(in_parts(cleanup(topic, &all)));
        }
        let missing = missing_partitions(&image, picture, term.epoch);
        cleanups.extend(missing.into_iter().map(Planned::from));
        let mut shared = Shared::of_picture(picture);
        cleanups.extend(move_from_earlier_place(picture, &image, &mut shared));
        Self {
            shared,
            acl_ids: AclIds::after(term.epoch, &image),
            outside: BTreeMap::new(),
            old_notifications: OldNotifications::new(now.instant),
            log: ServedLog::new(start, term.epoch, now.wall, records),
            term,
            image,
            known,
            commits: VecDeque::new(),
            broken: Vec::new(),
            cleanups,
            assigned: None,
            flight: VecDeque::new(),
            next_sequence: 1,
            planned: start,
            next_offset: start,
            ending: false,
            resigns: false,
            is_in_doubt: false,
        }
    }

    // RENAME push queue_commit
    pub(super) fn push(&mut self, ticket: Ticket, records: Vec<Record>, effects: &mut Effects) {
        if records.is_empty() {
            let last_offset = Offset(self.next_offset.0 - 1);
            effects.events.push(StoreEvent::Committed {
                ticket,
                last_offset,
            });
            return;
        }
        self.next_offset = self.next_offset + i64::try_from(records.len()).unwrap_or(i64::MAX);
        self.commits.push_back(Commit {
            ticket,
            records: records.into(),
            reported: 0,
            sent: 0,
            is_broken: false,
            is_unfinished: false,
        });
    }

    /// Plans the next write, if any. It contains as many queued records as fit, in order.
    // RENAME plan plan_next_write
    pub(super) fn plan(&mut self, now: Now) -> Option<Flying> {
        if let Some(planned) = self.cleanups.pop_front() {
            return Some(self.fly(now, Vec::new(), planned, Origin::Controller));
        }
        let mut commits = self.commits.iter();
        let Some(index) = commits.position(|commit| !commit.records.is_empty()) else {
            return self.plan_outside(now);
        };
        let commit = self.commits.get_mut(index)?;
        let waiting = commit.records.make_contiguous();
        let least = cut(waiting, 1);
        let mut count = cut(waiting, waiting.len().min(RECORDS_MAX));
        loop {
            let (records, later) = waiting.split_at_checked(count)?;
            let part = Part {
                records,
                later,
                assigned: self.assigned,
                is_least: count == least,
            };
            let base = Before {
                image: &self.image,
                known: &self.known,
                shared: &self.shared,
                offset: self.planned,
                epoch: self.term.epoch,
            };
            match base.fit(&part) {
                Ok((image, planned)) => {
                    let records: Vec<Record> = commit.records.drain(..count).collect();
                    commit.sent += count;
                    self.take_in(image, &planned);
                    return Some(self.fly(now, records, planned, Origin::Controller));
                }
                Err(_) if count > least => count = cut(waiting, count / 2),
                Err(reason) => {
                    tracing::error!(
                        "cannot write a change of the cluster's metadata to ZooKeeper: {reason}"
                    );
                    self.drop_rest(index);
                    return self.plan(now);
                }
            }
        }
    }

    /// Returns the reason why `records` cannot be stored, if any.
    // RENAME refusal rejection_reason
    pub(super) fn refusal(&self, records: &[Record]) -> Option<String> {
        refusal(records, &self.image, &self.shared)
    }

    /// Records the current content of a shared znode. `None` means that it does not exist.
    // RENAME see observe_shared_znode
    pub(super) fn see(&mut self, path: String, found: Option<SharedNode>) {
        let is_it = |write: &Write| write.path() == path;
        let mut flight = self.flight.iter();
        // If an in-flight write touches the znode, it is read again after that write.
        if !flight.any(|sent| sent.writes.iter().any(is_it)) {
            self.outside.insert(path, found);
        }
    }

    /// Returns the path of the shared znode that caused a write to be rejected, if any.
    // RENAME changed_by_others conflicting_shared_path
    pub(super) fn changed_by_others(&self, sequence: u64, error: &EnsembleError) -> Option<&str> {
        let EnsembleError::Refused { index, .. } = error else {
            return None;
        };
        let mut flight = self.flight.iter();
        let refused = flight.find(|sent| sent.sequence == sequence)?;
        let path = refused.writes.get(*index)?.path();
        is_shared(path).then_some(path)
    }

    /// Converts external changes into records. They go after all queued commits, because the
    /// controller relies on the offsets that it expects for those.
    // RENAME plan_outside plan_external_changes
    fn plan_outside(&mut self, now: Now) -> Option<Flying> {
        let mut records = Vec::new();
        for (path, found) in std::mem::take(&mut self.outside) {
            if self.shared.get(&path) == found.as_ref() {
                continue;
            }
            let data = found.as_ref().map(|node| &*node.data).unwrap_or_default();
            let kept = self.image.security_and_quotas();
            match differences(&path, data, kept, &mut self.acl_ids) {
                Ok(more) => records.extend(more),
                Err(error) => tracing::error!(
                    "{error}. Another program has changed it; until it is repaired, its previous content stays in effect and cannot be changed"
                ),
            }
            self.shared.set(path, found);
        }
        if records.is_empty() {
            return None;
        }
        match replay(&self.image, self.planned, self.term.epoch, &records) {
            Ok((image, _)) => self.image = image,
            Err(error) => {
                tracing::error!("cannot apply an external ZooKeeper change: {error}");
                return None;
            }
        }
        self.next_offset = self.next_offset + i64::try_from(records.len()).unwrap_or(i64::MAX);
        Some(self.fly(now, records, Planned::default(), Origin::External))
    }

    /// Drops the records of a commit that cannot be written. The controller must not retry the
    /// operation, so the outcome is reported as unknown.
    // RENAME drop_rest drop_unsent_records
    fn drop_rest(&mut self, index: usize) {
        let Some(commit) = self.commits.get_mut(index) else {
            return;
        };
        let dropped = std::mem::take(&mut commit.records).len();
        self.next_offset = Offset(self.next_offset.0 - i64::try_from(dropped).unwrap_or(0));
        commit.is_broken = true;
        if commit.sent == 0 {
            let ticket = commit.ticket;
            self.commits.remove(index);
            self.broken.push(StoreEvent::Unknown { ticket });
        }
    }

    // RENAME take_in apply_plan
    fn take_in(&mut self, image: Image, planned: &Planned) {
        for topic in &planned.marked {
            if let Some(last) = self.image.topic(topic) {
                let parts = parts(last, &self.known);
                self.cleanups.extend(in_parts(cleanup(topic, &parts)));
            }
        }
        let gone =
            |path: &String| planned.removed.contains(path) || is_below(path, &planned.marked);
        if !planned.removed.is_empty() || !planned.marked.is_empty() {
            self.known.retain(|path| !gone(path));
        }
        let marks: BTreeSet<_> = planned
            .marked
            .iter()
            .map(|topic| paths::deletion(topic))
            .collect();
        self.known.extend(planned.made.difference(&marks).cloned());
        self.known.extend(planned.folders.iter().cloned());
        self.shared.apply(&planned.shared);
        self.image = image;
        self.assigned = planned.assigned;
    }

    // RENAME fly begin_write
    fn fly(
        &mut self,
        now: Now,
        records: Vec<Record>,
        mut planned: Planned,
        origin: Origin,
    ) -> Flying {
        let sequence = self.next_sequence;
        self.next_sequence += 1;
        let mut writes = vec![
            Write::Check {
                path: paths::CONTROLLER_EPOCH.to_owned(),
                version: self.term.epoch_version,
            },
            Write::Set {
                path: paths::COMMIT.to_owned(),
                data: content::commit(self.term.epoch, sequence),
                version: Some(self.term.commit_version),
            },
        ];
        self.term.commit_version += 1;
        writes.append(&mut planned.writes);
        let base_offset = self.planned;
        self.planned = self.planned + i64::try_from(records.len()).unwrap_or(i64::MAX);
        let sent = Flying {
            sequence,
            base_offset,
            written_at: now.wall,
            records,
            origin,
            folders: planned.folders,
            writes,
            assigned: planned.assigned,
        };
        self.flight.push_back(sent.clone());
        sent
    }

    /// Records that `count` more records of the oldest commit are committed, ending at
    /// `last_offset`. Returns the commit's outcome if it is now complete.
    // RENAME reported advance_commit
    pub(super) fn reported(
        &mut self,
        count: usize,
        last_offset: Offset,
        is_unfinished: bool,
    ) -> Option<StoreEvent> {
        let commit = self.commits.front_mut()?;
        commit.is_unfinished = is_unfinished;
        commit.reported += count;
        commit.sent -= count;
        if commit.sent == 0 && commit.records.is_empty() {
            let Commit {
                ticket, is_broken, ..
            } = self.commits.pop_front()?;
            return Some(match is_broken {
                true => StoreEvent::Unknown { ticket },
                false => StoreEvent::Committed {
                    ticket,
                    last_offset,
                },
            });
        }
        None
    }

    /// Reports the outcome of every pending commit. It is unknown if records are in flight, or if
    /// the next controller will finish the commit.
    // RENAME end_commits abort_commits
    pub(super) fn end_commits(self, effects: &mut Effects) {
        for commit in self.commits {
            let ticket = commit.ticket;
            effects.events.push(match commit.sent {
                0 if !commit.is_unfinished => StoreEvent::Cut {
                    ticket,
                    records: commit.reported,
                },
                _ => StoreEvent::Unknown { ticket },
            });
        }
    }

    /// Forgets the in-flight writes, which are known to have failed.
    // RENAME ground discard_in_flight
    pub(super) fn ground(&mut self) {
        self.flight.clear();
        for commit in &mut self.commits {
            commit.sent = 0;
        }
    }
}

// RENAME is_below belongs_to_topics
fn is_below(path: &str, topics: &[String]) -> bool {
    let roots = [paths::TOPIC_EXTRAS, paths::TOPIC_CONFIGS];
    topics.iter().any(|topic| {
        roots.iter().any(|root| {
            let rest = path
                .strip_prefix(root)
                .and_then(|rest| rest.strip_prefix('/'));
            let rest = rest.and_then(|rest| rest.strip_prefix(topic.as_str()));
            rest.is_some_and(|rest| rest.is_empty() || rest.starts_with('/'))
        })
    })
}

/// Returns the paths of a topic's existing znodes.
// RENAME parts topic_paths
fn parts(topic: &Topic, known: &Known) -> BTreeSet<String> {
    let name = topic.name.as_str();
    let mut parts: BTreeSet<_> = known
        .iter()
        .filter(|path| is_below(path, &[name.to_owned()]))
        .cloned()
        .collect();
    parts.insert(paths::topic(name));
    parts.insert(paths::partitions(name));
    for &index in topic.partitions.keys() {
        parts.insert(paths::partition(name, index));
        parts.insert(paths::state(name, index));
    }
    parts
}

// RENAME in_parts split_cleanup
fn in_parts(writes: Vec<Write>) -> Vec<Planned> {
    let parts = writes.chunks(CLEANUP_CHANGES);
    parts.map(|part| part.to_vec().into()).collect()
}

/// Records of a commit that go into one write.
// RENAME Part Chunk
struct Part<'a> {
    records: &'a [Record],
    // RENAME later remaining
    later: &'a [Record],
    // RENAME assigned incomplete_topic
    assigned: Option<TopicId>,
    /// Whether the chunk cannot be split further.
    // RENAME is_least is_minimal
    is_least: bool,
}

/// Returns the index near `most` at which to split `records`. A topic is never separated from its
/// configuration.
// RENAME cut split_index
fn cut(records: &[Record], most: usize) -> usize {
    let is_config = |record: &&Record| matches!(record, Record::Config(_));
    let is_topic = |index: usize| matches!(records.get(index), Some(Record::Topic(_)));
    let configs = records.iter().skip(1).take_while(is_config).count();
    let least = if is_topic(0) { 1 + configs } else { 1 };
    let before = records.get(..most).unwrap_or(records);
    let back = before.iter().rev().take_while(is_config).count();
    let splits = records.get(most).as_ref().is_some_and(is_config);
    match before.len().checked_sub(back + 1) {
        Some(topic) if splits && is_topic(topic) => topic.max(least),
        _ => before.len().max(least),
    }
}

/// The state against which a write is planned.
// RENAME Before PlanningState
struct Before<'a> {
    image: &'a Image,
    // RENAME known existing_paths
    known: &'a Known,
    shared: &'a Shared,
    offset: Offset,
    epoch: ControllerEpoch,
}

impl Before<'_> {
    /// Returns the resulting image and the plan for a chunk. Fails if the chunk does not fit into
    /// one write.
    // RENAME fit plan_chunk
    fn fit(&self, part: &Part<'_>) -> Result<(Image, Planned), String> {
        let (records, epoch) = (part.records, self.epoch);
        let replayed = replay(self.image, self.offset, epoch, records);
        let (after, delta) = replayed.map_err(|error| error.to_string())?;
        let change = Change {
            before: self.image,
            after: &after,
            delta: &delta,
            records,
            later: part.later,
            assigned: part.assigned,
            epoch,
            shared: self.shared,
        };
        let planned = writes(&change, self.known)?;
        if !planned.marked.is_empty() && records.len() > 1 {
            return Err("a large topic needs a separate write to be deleted".to_owned());
        }
        let bytes: usize = planned.writes.iter().map(size).sum();
        let limit = if part.is_least {
            RECORD_BYTES_MAX
        } else {
            WRITE_BYTES_MAX
        };
        if bytes > limit {
            return Err(format!(
                "{bytes} bytes exceed ZooKeeper's limit of {limit} bytes for one write (jute.maxbuffer)"
            ));
        }
        Ok((after, planned))
    }
}

// RENAME size estimated_size
fn size(write: &Write) -> usize {
    let data = match write {
        Write::Create { data, .. }
        | Write::CreateNumbered { data, .. }
        | Write::Set { data, .. } => data.len(),
        Write::Delete { .. } | Write::Check { .. } => 0,
    };
    CHANGE_BYTES + write.path().len() + data
}
