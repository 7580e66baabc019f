//! What an active controller's store holds: the image after all that it has asked to commit, and what is under way.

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

/// Most bytes of one write: half of what a ZooKeeper server takes by default (`jute.maxbuffer`).
const WRITE_BYTES_MAX: usize = 512 << 10;
/// A single record beyond this cannot be written at all.
const RECORD_BYTES_MAX: usize = 1_000_000;
/// Most bytes of a topic's assignment, which is one znode: what else the write of one partition holds fits beside it.
pub const TOPIC_BYTES_MAX: usize = 990_000;
const _: () = assert!(TOPIC_BYTES_MAX + 4_096 < RECORD_BYTES_MAX);
/// What one change costs beside its path and content.
const CHANGE_BYTES: usize = 48;
/// Most records of one write.
const RECORDS_MAX: usize = 2_000;
/// Changes of one write that clears away what is left of a removed topic.
const CLEANUP_CHANGES: usize = 1_000;

/// Where the log of a controller begins.
pub(super) fn log_start(epoch: ControllerEpoch) -> Offset {
    Offset(i64::from(epoch.0) << 32)
}

/// One controllership.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) struct Term {
    pub(super) epoch: ControllerEpoch,
    /// The version of `/controller_epoch` that every write checks.
    pub(super) epoch_version: i32,
    /// The version of the last commit's znode: each commit expects the one before it.
    pub(super) commit_version: i32,
}

/// Records that the controller asked to commit.
#[derive(Debug)]
struct Commit {
    ticket: Ticket,
    /// Not sent yet.
    records: VecDeque<Record>,
    /// Committed and reported.
    reported: usize,
    /// Sent, and not answered.
    sent: usize,
    /// Some of it cannot be written.
    is_broken: bool,
    /// What is committed names partitions that are created later, by this controller or by the next one.
    is_unfinished: bool,
}

/// One write under way.
#[derive(Clone, Debug)]
pub(super) struct Flying {
    pub(super) sequence: u64,
    pub(super) base_offset: Offset,
    pub(super) written_at: Timestamp,
    /// None for a write that only clears away.
    pub(super) records: Vec<Record>,
    /// Whether another program has made the change that the records tell: no commit waits for them.
    pub(super) is_from_outside: bool,
    /// Folders that are created before, unless they exist.
    pub(super) folders: Vec<String>,
    pub(super) writes: Vec<Write>,
    /// See [`Planned::assigned`].
    pub(super) assigned: Option<TopicId>,
}

#[derive(Debug)]
pub(super) struct Lead {
    pub(super) term: Term,
    pub(super) log: ServedLog,
    /// After everything that is sent.
    pub(super) image: Image,
    known: Known,
    /// ACLs, users and quotas as their znodes are after everything that is sent.
    pub(super) shared: Shared,
    acl_ids: AclIds,
    /// Shared znodes that another program has changed; none for those that it has deleted.
    outside: BTreeMap<String, Option<SharedNode>>,
    pub(super) old_notifications: OldNotifications,
    commits: VecDeque<Commit>,
    /// Ends of commits of which nothing could be written.
    pub(super) broken: Vec<StoreEvent>,
    /// Writes without records, which go before anything else: they delete what is left of removed topics, and create partitions
    /// that an earlier controller has only assigned.
    cleanups: VecDeque<Planned>,
    /// See [`Planned::assigned`].
    assigned: Option<TopicId>,
    pub(super) flight: VecDeque<Flying>,
    next_sequence: u64,
    /// Of the first record that is not sent.
    planned: Offset,
    /// Of the first record that was not asked for.
    pub(super) next_offset: Offset,
    /// Nothing more is sent: the controllership ends when everything is answered.
    pub(super) ending: bool,
    /// `/controller` is given back at the end.
    pub(super) resigns: bool,
    /// The connection ended: what is in flight may have been committed or not.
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
        // The picture shows the others, where nobody has removed them.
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

    /// The next write to send, if there is any: records in their order, as many as fit, cut between two of them.
    pub(super) fn plan(&mut self, now: Now) -> Option<Flying> {
        if let Some(planned) = self.cleanups.pop_front() {
            return Some(self.fly(now, Vec::new(), planned, false));
        }
        let mut commits = self.commits.iter();
        let Some(place) = commits.position(|commit| !commit.records.is_empty()) else {
            return self.plan_outside(now);
        };
        let commit = self.commits.get_mut(place)?;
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
                    return Some(self.fly(now, records, planned, false));
                }
                Err(_) if count > least => count = cut(waiting, count / 2),
                Err(why) => {
                    tracing::error!(
                        "cannot write a change of the cluster's metadata to ZooKeeper: {why}"
                    );
                    self.drop_rest(place);
                    return self.plan(now);
                }
            }
        }
    }

    /// Why records cannot be kept, if so.
    pub(super) fn refusal(&self, records: &[Record]) -> Option<String> {
        refusal(records, &self.image, &self.shared)
    }

    /// A shared znode as the ensemble has it; none where it does not exist.
    pub(super) fn see(&mut self, path: String, found: Option<SharedNode>) {
        let is_it = |write: &Write| write.path() == path;
        let mut flight = self.flight.iter();
        // The znode is read again when the write under way is made.
        if !flight.any(|flying| flying.writes.iter().any(is_it)) {
            self.outside.insert(path, found);
        }
    }

    /// The shared znode because of which a write was refused.
    pub(super) fn changed_by_others(&self, sequence: u64, error: &EnsembleError) -> Option<&str> {
        let EnsembleError::Refused { index, .. } = error else {
            return None;
        };
        let mut flight = self.flight.iter();
        let refused = flight.find(|flying| flying.sequence == sequence)?;
        let path = refused.writes.get(*index)?.path();
        is_shared(path).then_some(path)
    }

    /// Tells in records what another program has changed. They come after everything that was asked for: the controller has decided
    /// that by the offsets that it expects.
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
                    "{error}. Another program has changed it; until it is repaired, what it said before holds and cannot be changed"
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
                tracing::error!("cannot take in what another program has changed: {error}");
                return None;
            }
        }
        self.next_offset = self.next_offset + i64::try_from(records.len()).unwrap_or(i64::MAX);
        Some(self.fly(now, records, Planned::default(), true))
    }

    /// The rest of a commit cannot be written. It must not be decided again, so clients learn that the outcome is unknown.
    fn drop_rest(&mut self, place: usize) {
        let Some(commit) = self.commits.get_mut(place) else {
            return;
        };
        let dropped = std::mem::take(&mut commit.records).len();
        self.next_offset = Offset(self.next_offset.0 - i64::try_from(dropped).unwrap_or(0));
        commit.is_broken = true;
        if commit.sent == 0 {
            let ticket = commit.ticket;
            self.commits.remove(place);
            self.broken.push(StoreEvent::Unknown { ticket });
        }
    }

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

    fn fly(
        &mut self,
        now: Now,
        records: Vec<Record>,
        mut planned: Planned,
        is_from_outside: bool,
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
        let flying = Flying {
            sequence,
            base_offset,
            written_at: now.wall,
            records,
            is_from_outside,
            folders: planned.folders,
            writes,
            assigned: planned.assigned,
        };
        self.flight.push_back(flying.clone());
        flying
    }

    /// So many records more of the oldest commit are committed and reported, the last of them at this offset; its end, if it has come.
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

    /// Tells the end of every commit that is under way: of those that are in flight nobody knows, and an unfinished one is
    /// finished by the next controller.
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

    /// What is in flight was not committed, and never will be.
    pub(super) fn ground(&mut self) {
        self.flight.clear();
        for commit in &mut self.commits {
            commit.sent = 0;
        }
    }
}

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

/// The znodes that exist of a topic.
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

fn in_parts(writes: Vec<Write>) -> Vec<Planned> {
    let parts = writes.chunks(CLEANUP_CHANGES);
    parts.map(|part| part.to_vec().into()).collect()
}

/// Records that are written together, of those that a commit has left.
struct Part<'a> {
    records: &'a [Record],
    later: &'a [Record],
    assigned: Option<TopicId>,
    /// They cannot be cut further.
    is_least: bool,
}

/// Where to cut records so that about `most` are before: a topic is written together with its configuration.
fn cut(records: &[Record], most: usize) -> usize {
    let is_config = |record: &&Record| matches!(record, Record::Config(_));
    let is_topic = |place: usize| matches!(records.get(place), Some(Record::Topic(_)));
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

/// What is there before some records are written.
struct Before<'a> {
    image: &'a Image,
    known: &'a Known,
    shared: &'a Shared,
    offset: Offset,
    epoch: ControllerEpoch,
}

impl Before<'_> {
    /// What some records write, if they fit into one write.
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

fn size(write: &Write) -> usize {
    let data = match write {
        Write::Create { data, .. }
        | Write::CreateNumbered { data, .. }
        | Write::Set { data, .. } => data.len(),
        Write::Delete { .. } | Write::Check { .. } => 0,
    };
    CHANGE_BYTES + write.path().len() + data
}
