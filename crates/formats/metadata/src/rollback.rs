//! Keeps leader epochs and producer IDs from repeating after the metadata has lost changes.
//!
//! The lost changes are unknown, so both numbers continue from the clock, which is ahead of any
//! count. A fixed gap would repeat them if one backup were restored twice.

use types::{BrokerId, LeaderEpoch, PartitionIndex, ProducerId, Timestamp, TopicId};

use crate::history::parse_rollback;
use crate::internal_topics::TRANSACTION_STATE;
use crate::records::ProducerIdsRecord;
use crate::{ConfigResource, Image, LeaderRecoveryState, PartitionRegistration, Record};

/// The cluster-wide setting that holds the time of a rollback until the operator accepts it.
pub const UNACCEPTED_ROLLBACK: &str = "highwater.unaccepted.rollback";
/// The cluster-wide setting with the time at which the operator accepted empty or older logs.
pub const ACCEPTED_LOGS_SETTING: &str = "highwater.logs.accepted";
/// The cluster-wide setting with the time at which the operator accepted the loss of offsets.
pub const ACCEPTED_GAPS_SETTING: &str = "highwater.gaps.accepted";
/// The cluster-wide setting with the time at which the operator took the store over.
pub const TAKEOVER_SETTING: &str = "highwater.remote.takeover";
/// The cluster-wide setting that lets a takeover claim a store without the cluster's objects.
pub const TAKEOVER_ACCEPTS_LOSS_SETTING: &str = "highwater.remote.takeover.accepts.loss";

/// The next producer ID at the time of the latest rollback.
const PRODUCER_ID_KEY: &str = "highwater.history.rollback.producer.id";
/// With a topic's name appended, the next producer ID when a rollback last affected that topic.
const TOPIC_KEY_PREFIX: &str = "highwater.history.rollback.topic.";
const TOPICS_LISTED_MAX: usize = 100;
/// The latest rollbacks as `NUMBER:TIME:DECLARED_AT`, separated by spaces.
const RECENT_KEY: &str = "highwater.history.rollbacks";
/// The latest rollbacks that raised the epochs of only some partitions, in the same form.
const PARTIAL_KEY: &str = "highwater.history.partial.rollbacks";
/// Present from the time at which topics were found missing until the rollback is accepted.
const MISSING_TOPICS_KEY: &str = "highwater.history.missing.topics";
const ROLLBACKS_KEPT: usize = 20;

/// The start of 2025 in Unix seconds.
const EPOCH_CLOCK_START: i64 = 1_735_689_600;
/// The number of leader epochs that are skipped even if the clock is behind.
const EPOCH_GAP_MIN: i32 = 1_000;
/// The highest number of a rollback, which leaves a quarter of the leader epochs.
pub(crate) const ROLLBACK_MAX: LeaderEpoch = LeaderEpoch(3 << 29);

/// Returns the seconds since 2025. The cap leaves half of the epochs if the clock is wrong.
pub(crate) fn leader_epoch_floor(now: Timestamp) -> LeaderEpoch {
    let seconds = (now.0 / 1_000 - EPOCH_CLOCK_START).clamp(0, 1 << 30);
    LeaderEpoch(i32::try_from(seconds).expect("the value is clamped"))
}

/// Returns a leader epoch above those that lost changes may have used after `known`.
#[must_use]
pub fn unused_leader_epoch(known: LeaderEpoch, now: Timestamp) -> LeaderEpoch {
    leader_epoch_floor(now).max(LeaderEpoch(known.0.saturating_add(EPOCH_GAP_MIN)))
}

/// Returns the record that makes [`Image::has_missing_topics`] true for an unaccepted rollback.
#[must_use]
pub fn missing_topics_record() -> Record {
    ConfigResource::internal().record(MISSING_TOPICS_KEY, Some(true.to_string()))
}

/// A restore of the metadata, as the controller records it.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub struct Rollback {
    /// The lowest leader epoch of the records that are written after it.
    pub number: LeaderEpoch,
    pub time: Timestamp,
    /// When the operator declared the restore, by a broker's clock, or `NONE`.
    pub declared_at: Timestamp,
}

impl Rollback {
    /// Creates the successor of the rollback with the number `latest`.
    #[must_use]
    pub fn after(latest: LeaderEpoch, now: Timestamp) -> Self {
        Self {
            number: unused_leader_epoch(latest, now).min(ROLLBACK_MAX),
            time: now,
            declared_at: Timestamp::NONE,
        }
    }

    fn parse(text: &str) -> Option<Self> {
        let mut fields = text.split(':');
        Some(Self {
            number: parse_rollback(fields.next()?)?,
            time: Timestamp(fields.next()?.parse().ok()?),
            declared_at: Timestamp(fields.next()?.parse().ok()?),
        })
    }

    fn encode(&self) -> String {
        format!("{}:{}:{}", self.number, self.time.0, self.declared_at.0)
    }

    /// Returns the record that adds this rollback to the list under `key`.
    fn append_to(self, image: &Image, key: &str) -> Record {
        let entries = Vec::from_iter(image.rollback_list(key).chain([self]).map(|it| it.encode()));
        let kept = &entries[entries.len().saturating_sub(ROLLBACKS_KEPT)..];
        ConfigResource::internal().record(key, Some(kept.join(" ")))
    }

    /// Returns the epoch with which a partition continues.
    #[must_use]
    pub fn next_leader_epoch(self, current: LeaderEpoch) -> LeaderEpoch {
        unused_leader_epoch(current, self.time).max(self.number)
    }

    /// Returns the records that complete the rollback. They must follow those of the partitions,
    /// so that the rollback is detected again if only some were committed.
    #[must_use]
    pub fn records(self, image: &Image, broker: BrokerId) -> Vec<Record> {
        let (bound, [producer_ids, bound_record]) = image.producer_bound(broker, self.time);
        let topics = image.restored_topic_records(broker, self.declared_at, bound);
        let last = [
            producer_ids,
            // A backup of the setting must not take the store from the original cluster.
            ConfigResource::all_brokers().record(TAKEOVER_SETTING, None),
            bound_record,
            ConfigResource::all_brokers()
                .record(UNACCEPTED_ROLLBACK, Some(self.time.0.to_string())),
            self.append_to(image, RECENT_KEY),
        ];
        topics.into_iter().chain(last).collect()
    }
}

fn topic_bound_records(mut names: Vec<&str>, bound: ProducerId) -> Vec<Record> {
    if names.len() > TOPICS_LISTED_MAX {
        names = vec![TRANSACTION_STATE];
    }
    let keys = names.iter().map(|name| format!("{TOPIC_KEY_PREFIX}{name}"));
    keys.map(|key| ConfigResource::internal().record(&key, Some(bound.0.to_string())))
        .collect()
}

impl Image {
    /// Returns the value of [`ACCEPTED_GAPS_SETTING`].
    #[must_use]
    pub fn loss_accepted_at(&self) -> Option<Timestamp> {
        let config = self.config(&ConfigResource::all_brokers())?;
        config
            .get(ACCEPTED_GAPS_SETTING)?
            .parse()
            .ok()
            .map(Timestamp)
    }

    /// Returns the records that keep producer IDs below `bound` from committing in the topics that
    /// the restore of `broker` may have affected. Every transaction uses [`TRANSACTION_STATE`], so
    /// that stands for all topics.
    ///
    /// A broker that keeps running through a declared restore was not restored, so the partitions
    /// that it leads have lost nothing.
    #[must_use]
    pub fn restored_topic_records(
        &self,
        broker: BrokerId,
        declared_at: Timestamp,
        bound: ProducerId,
    ) -> Vec<Record> {
        let affected = self.topics().iter().filter(|topic| {
            topic
                .partitions
                .values()
                .any(|it| !it.has_leader() || it.leader == broker)
        });
        let names = match declared_at {
            Timestamp::NONE => vec![TRANSACTION_STATE],
            _ => Vec::from_iter(affected.map(|it| it.name.as_str())),
        };
        topic_bound_records(names, bound)
    }

    /// Returns the records that keep all existing producers from committing a transaction.
    #[must_use]
    pub fn producer_fencing_records(&self, now: Timestamp) -> Vec<Record> {
        let (bound, last) = self.producer_bound(BrokerId::NONE, now);
        let mut records = topic_bound_records(vec![TRANSACTION_STATE], bound);
        records.extend(last);
        records
    }

    /// Returns an ID above those of all existing producers, and the records that store it.
    fn producer_bound(&self, broker: BrokerId, now: Timestamp) -> (ProducerId, [Record; 2]) {
        // The next controller may be one that does not use the clock.
        let next_producer_id = self.unused_producer_id(now).0.saturating_add(1);
        let producer_ids = ProducerIdsRecord {
            broker_id: broker.0,
            next_producer_id,
            ..ProducerIdsRecord::default()
        };
        let value = Some(next_producer_id.to_string());
        let bound = ConfigResource::internal().record(PRODUCER_ID_KEY, value);
        (ProducerId(next_producer_id), [producer_ids.into(), bound])
    }

    /// Returns the first ID of the next block, which is at least the Unix time in microseconds. The
    /// cap keeps IDs exact in JSON and JavaScript if the clock is wrong.
    #[must_use]
    pub fn unused_producer_id(&self, now: Timestamp) -> ProducerId {
        let floor = now.0.saturating_mul(1_000).min(1 << 52);
        self.next_producer_id().max(ProducerId(floor))
    }

    /// Returns whether settings may be outdated and topics missing, because the operator has not
    /// checked them since a rollback. Nothing that depends on them may destroy data meanwhile.
    #[must_use]
    pub fn has_unaccepted_rollback(&self) -> bool {
        let config = self.config(&ConfigResource::all_brokers());
        config.is_some_and(|it| it.contains_key(UNACCEPTED_ROLLBACK))
    }

    /// Returns whether the unaccepted rollback has removed topics, which the operator may restore.
    /// Their names are unknown.
    #[must_use]
    pub fn has_missing_topics(&self) -> bool {
        self.has_unaccepted_rollback() && self.internal_value(MISSING_TOPICS_KEY).is_some()
    }

    /// Returns the record that allows topics to be created again, if topics are missing and
    /// `records` accept the rollback.
    #[must_use]
    pub fn acceptance_record(&self, records: &[Record]) -> Option<Record> {
        let acceptance = ConfigResource::all_brokers().record(UNACCEPTED_ROLLBACK, None);
        (self.has_missing_topics() && records.contains(&acceptance))
            .then(|| ConfigResource::internal().record(MISSING_TOPICS_KEY, None))
    }

    /// Returns the latest rollbacks, oldest first.
    #[must_use]
    pub fn recent_rollbacks(&self) -> Vec<Rollback> {
        self.rollbacks().collect()
    }

    /// Returns the number of the latest rollback, or 0. It raised all leader epochs to at least
    /// this value.
    #[must_use]
    pub fn last_rollback(&self) -> LeaderEpoch {
        let latest = self.rollbacks().next_back();
        latest.map_or(LeaderEpoch(0), |it| it.number)
    }

    /// Returns the highest leader epoch to which partitions have skipped after any restore, or 0.
    #[must_use]
    pub fn highest_skipped_epoch(&self) -> LeaderEpoch {
        let partial = self.rollback_list(PARTIAL_KEY).map(|it| it.number);
        partial.fold(self.last_rollback(), Ord::max)
    }

    /// Returns the record of a rollback in which only some partitions skip to `epoch`.
    #[must_use]
    pub fn partial_rollback_record(&self, epoch: LeaderEpoch, now: Timestamp) -> Record {
        let rollback = Rollback {
            number: epoch.min(ROLLBACK_MAX),
            time: now,
            declared_at: Timestamp::NONE,
        };
        rollback.append_to(self, PARTIAL_KEY)
    }

    /// Returns the latest rollbacks that may have affected `partition`. A partial one counts if the
    /// partition's epoch has reached its number.
    pub fn rollbacks_of(
        &self,
        partition: &PartitionRegistration,
    ) -> impl Iterator<Item = Rollback> {
        let partial = self.rollback_list(PARTIAL_KEY);
        let reached = partial.filter(|it| it.number <= partition.leader_epoch);
        self.rollbacks().chain(reached)
    }

    /// Returns the number of the latest rollback that an operator has declared, or 0.
    pub(crate) fn last_declared_rollback(&self) -> LeaderEpoch {
        let latest = self
            .rollbacks()
            .rfind(|it| it.declared_at != Timestamp::NONE);
        latest.map_or(LeaderEpoch(0), |it| it.number)
    }

    /// Returns whether `number` is 0, a rollback of this history, or older than the kept ones.
    pub(crate) fn may_know_rollback(&self, number: LeaderEpoch) -> bool {
        number == LeaderEpoch(0) || {
            let kept = self.recent_rollbacks();
            kept.iter().any(|it| it.number == number)
                || kept.len() == ROLLBACKS_KEPT && number < kept[0].number
        }
    }

    /// Returns the time of the latest rollback, or `NONE`.
    #[must_use]
    pub fn last_rollback_time(&self) -> Timestamp {
        self.rollbacks()
            .next_back()
            .map_or(Timestamp::NONE, |it| it.time)
    }

    /// Returns the time of the latest rollback, or of its declaration if a broker's clock has dated
    /// that later. Declared restores up to this time belong to that rollback.
    #[must_use]
    pub fn last_restore_time(&self) -> Timestamp {
        let latest = self.rollbacks().next_back();
        latest.map_or(Timestamp::NONE, |it| it.time.max(it.declared_at))
    }

    fn rollbacks(&self) -> impl DoubleEndedIterator<Item = Rollback> {
        self.rollback_list(RECENT_KEY)
    }

    fn rollback_list(&self, key: &str) -> impl DoubleEndedIterator<Item = Rollback> {
        let entries = self.internal_value(key).unwrap_or_default();
        entries.split(' ').filter_map(Rollback::parse)
    }

    /// Returns the topics that may have lost records in a restore since `producer` got its ID.
    #[must_use]
    pub fn topics_restored_since(&self, producer: ProducerId) -> Vec<String> {
        let is_older = (ProducerId(0)..self.first_producer_id_after_rollback()).contains(&producer);
        let config = self
            .config(&ConfigResource::internal())
            .filter(|_| is_older);
        let topics = config
            .into_iter()
            .flat_map(|it| it.iter())
            .filter_map(|(key, value)| {
                let name = key.strip_prefix(TOPIC_KEY_PREFIX)?;
                (producer < ProducerId(value.parse().ok()?)).then(|| name.to_owned())
            });
        topics.collect()
    }

    /// Returns a bound that the producer IDs from before the latest rollback do not reach.
    #[must_use]
    pub fn first_producer_id_after_rollback(&self) -> ProducerId {
        let stored = self.internal_value(PRODUCER_ID_KEY);
        ProducerId(stored.and_then(|it| it.parse().ok()).unwrap_or(0))
    }
}

impl PartitionRegistration {
    /// Returns a record that replaces the partition with the result of `change`. Unlike a change
    /// record, it can skip leader epochs. Returns `None` if nothing changes, or nothing can.
    #[must_use]
    pub fn replacement_record(
        &self,
        (topic, index): (TopicId, PartitionIndex),
        change: impl FnOnce(&mut Self),
    ) -> Option<Record> {
        let mut after = Some(self).filter(|it| !it.has_exhausted_epoch())?.clone();
        change(&mut after);
        (after != *self).then(|| {
            after.partition_epoch = self.partition_epoch.next();
            after.to_record(topic, index).into()
        })
    }

    /// Removes the leader, and keeps all complete replicas as candidates. The caller must raise the
    /// epochs.
    pub fn remove_leader(&mut self, is_elr_enabled: bool) {
        if self.has_leader() && is_elr_enabled {
            self.last_known_eligible_leaders = vec![self.leader];
            self.eligible_leaders.append(&mut self.in_sync);
        }
        self.leader = BrokerId::NONE;
    }

    /// Changes the partition to [have no complete replica](Self::has_no_complete_replica). The
    /// caller must raise the epochs.
    pub fn require_log_comparison(&mut self, is_elr_enabled: bool) {
        if self.has_no_complete_replica() {
            return;
        }
        let last_leader = Vec::from_iter(self.last_leader());
        self.leader = BrokerId::NONE;
        self.eligible_leaders.clear();
        if is_elr_enabled {
            self.in_sync.clear();
            self.last_known_eligible_leaders = last_leader;
        } else {
            self.in_sync = last_leader;
            self.leader_recovery_state = LeaderRecoveryState::Recovering;
        }
    }
}
