//! Corrects metadata whose znodes another program has replaced or deleted.
//!
//! This is usually a restore of a part of the tree, which the metadata's history does not reveal.

use std::collections::BTreeSet;

use environment::Write;
use metadata::{
    ConfigResource, ConfigResourceType, Image, Record, UNACCEPTED_ROLLBACK, missing_topics_record,
    unused_leader_epoch,
};
use types::{BrokerId, LeaderEpoch, PartitionIndex, Timestamp, TopicId};

use super::{WritePlan, content, paths};

/// The parts of a tree that are readable, but not as a controller left them.
#[derive(Debug, Default)]
pub(crate) struct Damage {
    /// Partitions whose leader, epochs and ISR may be outdated.
    pub(super) replaced_states: BTreeSet<(TopicId, PartitionIndex)>,
    /// Topics whose ID and assignment may be outdated.
    pub(super) outdated_topics: Vec<TopicId>,
    /// The number of topics that are gone, although no controller has deleted them.
    pub(super) missing_topics: usize,
    pub(super) lost_configs: Vec<ConfigResource>,
    /// Whether settings were written on which no controller has decided.
    pub(super) has_foreign_settings: bool,
}

/// Groups of records, each of which must be written atomically.
pub(crate) struct Corrections {
    /// These report the rollback, so they must precede any write that removes the evidence.
    pub(crate) settings: Vec<Vec<Record>>,
    pub(crate) states: Vec<Vec<Record>>,
}

impl Damage {
    /// Forgets the topics of `served`, whose znodes have been compared with it or rewritten.
    pub(crate) fn forget_topics_of(&mut self, served: &Image) {
        let is_unknown = |id| served.topics().by_id(id).is_none();
        self.replaced_states.retain(|(id, _)| is_unknown(*id));
        self.outdated_topics.retain(|id| is_unknown(*id));
    }

    /// Returns the writes that store the assignments of the outdated topics in `image`.
    pub(crate) fn assignment_writes(&self, image: &Image) -> Vec<WritePlan> {
        let topics = (self.outdated_topics.iter()).filter_map(|id| image.topics().by_id(*id));
        let writes = topics.map(|topic| Write::Set {
            path: paths::topic(topic.name.as_str()),
            data: content::encode_topic(topic, &[]),
            version: None,
        });
        Vec::from_iter(writes.map(|write| vec![write].into()))
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.replaced_states.is_empty()
            && self.missing_topics == 0
            && self.lost_configs.is_empty()
            && !self.has_foreign_settings
    }

    pub(crate) fn has_outdated_topics(&self) -> bool {
        !self.outdated_topics.is_empty()
    }

    pub(crate) fn has_replaced_states(&self) -> bool {
        !self.replaced_states.is_empty()
    }

    pub(super) fn has_replaced_partition(&self, topic: TopicId) -> bool {
        let mut later = self.replaced_states.range((topic, PartitionIndex(0))..);
        later.next().is_some_and(|(id, _)| *id == topic)
    }

    /// Logs the damage, and returns the records that keep it from destroying data. The `rewritten`
    /// partitions have their correct state again.
    pub(crate) fn corrections(
        self,
        rewritten: &BTreeSet<(TopicId, PartitionIndex)>,
        image: &Image,
        now: Timestamp,
    ) -> Corrections {
        // The defaults come first, because the rollback is stored in their znode.
        let configs = self.lost_configs.iter().rev();
        let mut settings = Vec::from_iter(configs.map(|it| reset_settings(it, image)));
        let (epoch, states) = self.leaderless_states(image, now).unzip();
        let states = states.unwrap_or_default();
        let outcome = "each gets a leader once its replicas have compared their logs";
        log_replacement(self.replaced_states.iter(), image, outcome);
        let outcome = "this controller has undone that";
        log_replacement(rewritten.iter(), image, outcome);
        if self.has_foreign_settings {
            tracing::error!(
                "another program has written settings in ZooKeeper that no controller has \
                 accepted. Check the retention of all topics, and then run `highwater cluster \
                 accept-history`"
            );
        }
        if self.missing_topics > 0 {
            tracing::error!(
                topics = self.missing_topics,
                "another program has removed the znodes of topics from ZooKeeper. The brokers \
                 keep their logs. Restore those znodes if you need the topics. No topic can be \
                 created until you run `highwater cluster accept-history`"
            );
        }
        let may_lack_partitions = self.missing_topics > 0 || !states.is_empty();
        // Other znodes may have been restored along with the rewritten ones.
        let is_rollback = !self.is_empty() || !rewritten.is_empty();
        if settings.is_empty() && is_rollback {
            settings.push(Vec::new());
        }
        if let Some(first) = settings.first_mut() {
            let time = Some(now.0.to_string());
            first.push(ConfigResource::all_brokers().record(UNACCEPTED_ROLLBACK, time));
            first.extend(epoch.map(|it| image.partial_rollback_record(it, now)));
            first.extend((self.missing_topics > 0).then(missing_topics_record));
            // Any transaction may have written to a lost partition.
            if may_lack_partitions {
                first.extend(image.producer_fencing_records(now));
            }
        }
        Corrections { settings, states }
    }

    /// Returns the leader epoch to which the replaced partitions skip, and a record for each that
    /// makes its replicas compare their logs. Returns `None` if there are no such partitions.
    fn leaderless_states(
        &self,
        image: &Image,
        now: Timestamp,
    ) -> Option<(LeaderEpoch, Vec<Vec<Record>>)> {
        let replaced = self.replaced_states.iter();
        let replaced = replaced.filter_map(|&key| Some((key, image.partition(key.0, key.1)?)));
        let known = replaced.clone().map(|(_, it)| it.leader_epoch).max()?;
        // An earlier correction may have raised the replaced epochs above the clock.
        let epoch = unused_leader_epoch(known.max(image.highest_skipped_epoch()), now);
        let records = replaced.filter_map(|(key, partition)| {
            // Without a last leader, the comparison waits for all replicas.
            partition.replacement_record(key, |after| {
                (after.leader, after.leader_epoch) = (BrokerId::NONE, epoch);
                after.in_sync.clear();
                after.eligible_leaders.clear();
                after.last_known_eligible_leaders.clear();
            })
        });
        Some((epoch, records.map(|it| vec![it]).collect()))
    }
}

fn log_replacement<'a>(
    mut partitions: impl ExactSizeIterator<Item = &'a (TopicId, PartitionIndex)>,
    image: &Image,
    outcome: &str,
) {
    let count = partitions.len();
    if let Some(&(id, index)) = partitions.next()
        && let Some(topic) = image.topics().by_id(id)
    {
        tracing::error!(
            partitions = count,
            first = %format_args!("{}-{index}", topic.name),
            "another program has replaced the state of partitions in ZooKeeper: {outcome}"
        );
    }
}

/// Returns the records that leave only an unlimited retention. The lost settings may have enabled
/// compaction, or a longer retention. The operator may overlook that when accepting the rollback.
fn reset_settings(resource: &ConfigResource, image: &Image) -> Vec<Record> {
    let prefix = match resource.resource_type {
        ConfigResourceType::TOPIC => "",
        _ => "log.",
    };
    tracing::error!(
        path = paths::config(resource),
        "a znode with settings is missing, empty or that of another topic, so \
         {prefix}retention.ms and {prefix}retention.bytes are now unlimited: set them and the \
         others again with `highwater config set`, and then run `highwater cluster accept-history`"
    );
    let keys = ["retention.ms", "retention.bytes"].map(|name| format!("{prefix}{name}"));
    let unlimited = keys.map(|key| resource.record(&key, Some("-1".to_owned())));
    let current = image.config(resource).into_iter().flatten();
    let removals = current.map(|(key, _)| resource.record(key, None));
    removals.chain(unlimited).collect()
}
