//! Validates a topology, and derives its tasks and the partition counts of its internal topics.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use types::TopicName;

use super::{Status, StatusCode, TaskId};
use crate::ClusterView;
use crate::managed::MemberError;

/// Deriving partition counts takes quadratic time in the worst case.
const SUBTOPOLOGIES_MAX: usize = 2000;
/// Maximum number of tasks in a topology. The assignor allocates memory for each.
const TASKS_MAX: i64 = 100_000;
/// Maximum number of topics that a status names.
const NAMED_TOPICS_MAX: usize = 3;

#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct Topology {
    pub epoch: i32,
    /// Sorted by ID.
    pub subtopologies: Vec<Subtopology>,
}

#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct Subtopology {
    pub id: Arc<str>,
    pub source_topics: Vec<TopicName>,
    pub source_patterns: Vec<String>,
    pub changelog_topics: Vec<InternalTopic>,
    pub repartition_sinks: Vec<TopicName>,
    pub repartition_sources: Vec<InternalTopic>,
    pub copartition_groups: Vec<CopartitionGroup>,
}

#[derive(Clone, PartialEq, Eq, Debug)]
pub struct InternalTopic {
    pub name: TopicName,
    /// Zero if it follows from the input topics.
    pub partitions: i32,
    /// Zero or -1 for the cluster's default.
    pub replication_factor: i16,
    pub configs: Vec<(String, String)>,
}

/// Inputs of a subtopology that must have the same number of partitions, by their indexes.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct CopartitionGroup {
    pub source_topics: Vec<i16>,
    pub source_patterns: Vec<i16>,
    pub repartition_sources: Vec<i16>,
}

/// A topology applied to the topics of the cluster.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct Layout {
    /// The partition count of each topic. Empty if the source topics are missing or do not fit.
    pub partition_counts: BTreeMap<TopicName, i32>,
    /// The number of tasks of each subtopology. Empty unless all topics are in place.
    pub(super) task_counts: BTreeMap<Arc<str>, i32>,
    /// Why no tasks can be assigned.
    pub(super) obstacle: Option<Status>,
    pub(super) missing_topics: Vec<InternalTopic>,
}

type Counts = BTreeMap<TopicName, i32>;

impl Layout {
    fn blocked(code: StatusCode, detail: String) -> Self {
        Self {
            obstacle: Some(Status { code, detail }),
            ..Self::default()
        }
    }

    fn check_task_count(&self) -> Result<(), MemberError> {
        let tasks: i64 = self.task_counts.values().copied().map(i64::from).sum();
        if tasks > TASKS_MAX {
            return Err(MemberError::InvalidTopology(format!(
                "The topology needs {tasks} tasks, but the limit is {TASKS_MAX}; split the \
                 application, or set group.protocol=classic"
            )));
        }
        Ok(())
    }

    pub(super) fn has_task(&self, task: &TaskId) -> bool {
        let count = self.task_counts.get(&task.subtopology);
        count.is_some_and(|count| (0..*count).contains(&task.partition))
    }
}

impl Subtopology {
    /// Returns the source and repartition topics that the subtopology reads.
    pub(super) fn inputs(&self) -> impl Iterator<Item = &TopicName> {
        let repartitioned = self.repartition_sources.iter().map(|it| &it.name);
        self.source_topics.iter().chain(repartitioned)
    }

    fn internal_topics(&self) -> impl Iterator<Item = &InternalTopic> {
        self.repartition_sources
            .iter()
            .chain(&self.changelog_topics)
    }

    fn widest_input(&self, counts: &Counts) -> Option<i32> {
        self.inputs().filter_map(|it| counts.get(it).copied()).max()
    }

    /// Returns the source and repartition topics of a group, or `None` if an index is invalid.
    fn resolve(&self, group: &CopartitionGroup) -> Option<(Vec<&TopicName>, Vec<&InternalTopic>)> {
        fn select<'a, T>(all: &'a [T], indexes: &[i16]) -> Option<Vec<&'a T>> {
            indexes
                .iter()
                .map(|it| all.get(usize::try_from(*it).ok()?))
                .collect()
        }
        let sources = select(&self.source_topics, &group.source_topics)?;
        Some((
            sources,
            select(&self.repartition_sources, &group.repartition_sources)?,
        ))
    }

    fn find_defect(&self) -> Option<String> {
        let id = &self.id;
        if let Some(topic) = self.changelog_topics.iter().find(|it| it.partitions != 0) {
            let (name, count) = (&topic.name, topic.partitions);
            Some(format!(
                "The partition count of changelog topic {name} must be 0, not {count}"
            ))
        } else if let Some(topic) = self.repartition_sources.iter().find(|it| it.partitions < 0) {
            Some(format!(
                "The partition count of topic {} is negative",
                topic.name
            ))
        } else if self
            .copartition_groups
            .iter()
            .any(|it| self.resolve(it).is_none())
        {
            Some(format!(
                "A copartition group of subtopology {id:?} refers to a missing topic"
            ))
        } else {
            None
        }
    }
}

impl Topology {
    /// Returns every topic that the topology names.
    pub fn topics(&self) -> impl Iterator<Item = &TopicName> {
        self.subtopologies.iter().flat_map(|it| {
            let changelogs = it.changelog_topics.iter().map(|it| &it.name);
            it.inputs().chain(changelogs).chain(&it.repartition_sinks)
        })
    }

    pub(super) fn metadata_hash(&self, cluster: &dyn ClusterView) -> i64 {
        let topics = self.subtopologies.iter().flat_map(|it| {
            it.inputs()
                .chain(it.changelog_topics.iter().map(|it| &it.name))
        });
        cluster.metadata_hash(&mut topics.collect::<BTreeSet<_>>().into_iter())
    }

    pub(super) fn subtopology(&self, id: &str) -> Option<&Subtopology> {
        let index = self.subtopologies.binary_search_by(|it| (*it.id).cmp(id));
        index.ok().map(|index| &self.subtopologies[index])
    }

    pub(crate) fn validate(&self) -> Result<(), MemberError> {
        let all = &self.subtopologies;
        if all.iter().any(|it| !it.source_patterns.is_empty()) {
            return Err(MemberError::InvalidRequest(
                "Streams groups do not support source topic patterns; name the topics, or set \
                 group.protocol=classic"
                    .to_owned(),
            ));
        }
        let defect = if self.epoch < 0 {
            Some(format!(
                "The topology epoch must be at least 0, not {}",
                self.epoch
            ))
        } else if all.len() > SUBTOPOLOGIES_MAX {
            Some(format!(
                "The topology has {} subtopologies, but the limit is {SUBTOPOLOGIES_MAX}; split \
                 the application, or set group.protocol=classic",
                all.len()
            ))
        } else if let Some(pair) = all.windows(2).find(|pair| pair[0].id == pair[1].id) {
            Some(format!("Two subtopologies have the ID {:?}", pair[0].id))
        } else {
            all.iter().find_map(Subtopology::find_defect)
        };
        defect.map_or(Ok(()), |it| Err(MemberError::InvalidTopology(it)))
    }

    pub(crate) fn layout(&self, cluster: &dyn ClusterView) -> Result<Layout, MemberError> {
        let actual = |name: &TopicName| i32::try_from(cluster.partition_count(name)).unwrap_or(0);
        let sources = self.subtopologies.iter().flat_map(|it| &it.source_topics);
        let mut counts: Counts = sources.map(|it| (it.clone(), actual(it))).collect();
        let missing: Vec<_> = counts.keys().filter(|it| counts[*it] == 0).collect();
        if !missing.is_empty() {
            let detail = format!("Source topics {} are missing.", summarize(&missing));
            return Ok(Layout::blocked(StatusCode::MissingSourceTopics, detail));
        }
        self.count_repartition_topics(&mut counts)?;
        if let Err(detail) = self.enforce_copartitioning(&mut counts) {
            return Ok(Layout::blocked(
                StatusCode::IncorrectlyPartitionedTopics,
                detail,
            ));
        }
        let mut layout = Layout::default();
        let mut missing = BTreeMap::new();
        for subtopology in &self.subtopologies {
            let tasks = subtopology.widest_input(&counts).ok_or_else(|| {
                MemberError::InvalidTopology(format!(
                    "Subtopology {:?} has no source topic",
                    subtopology.id
                ))
            })?;
            layout
                .task_counts
                .insert(Arc::clone(&subtopology.id), tasks);
            counts.extend(
                subtopology
                    .changelog_topics
                    .iter()
                    .map(|it| (it.name.clone(), tasks)),
            );
            for topic in subtopology.internal_topics() {
                let (name, partitions) = (&topic.name, counts[&topic.name]);
                match actual(name) {
                    0 => drop(missing.insert(
                        name,
                        InternalTopic {
                            partitions,
                            ..topic.clone()
                        },
                    )),
                    found if found == partitions => {}
                    found => {
                        let detail = format!(
                            "Internal topic {name} has {found} partitions, but needs {partitions}. \
                             Reset the application with kafka-streams-application-reset."
                        );
                        return Ok(Layout::blocked(
                            StatusCode::IncorrectlyPartitionedTopics,
                            detail,
                        ));
                    }
                }
            }
        }
        if !missing.is_empty() {
            let names: Vec<_> = missing.keys().copied().collect();
            let detail = format!("Internal topics are missing: {}", summarize(&names));
            layout = Layout::blocked(StatusCode::MissingInternalTopics, detail);
            layout.missing_topics = missing.into_values().collect();
        }
        layout.partition_counts = counts;
        layout.check_task_count()?;
        Ok(layout)
    }

    /// Returns the subtopologies in the order of a Java `HashMap` keyed by their IDs. The derived
    /// partition counts depend on the order, and must equal Kafka's for an application to migrate.
    fn in_kafka_order(&self) -> Vec<&Subtopology> {
        let buckets = (self.subtopologies.len() * 4)
            .div_ceil(3)
            .next_power_of_two()
            .max(16);
        let mut ordered: Vec<&Subtopology> = self.subtopologies.iter().collect();
        ordered.sort_by_cached_key(|it| {
            let hash = coordinator_core::java_hash_code(&it.id).cast_unsigned();
            (hash ^ (hash >> 16)) as usize % buckets
        });
        ordered
    }

    /// Gives each repartition topic without a fixed count as many partitions as its writer has
    /// tasks.
    fn count_repartition_topics(&self, counts: &mut Counts) -> Result<(), MemberError> {
        let repartitioned = || {
            self.subtopologies
                .iter()
                .flat_map(|it| &it.repartition_sources)
        };
        let fixed = repartitioned().filter(|it| it.partitions > 0);
        counts.extend(fixed.map(|it| (it.name.clone(), it.partitions)));
        let mut pending = self.in_kafka_order();
        loop {
            let pending_before = pending.len();
            pending.retain(|writer| {
                let count = writer.widest_input(counts);
                for (sink, count) in writer
                    .repartition_sinks
                    .iter()
                    .filter_map(|it| Some((it, count?)))
                {
                    counts.entry(sink.clone()).or_insert(count);
                }
                count.is_none()
            });
            if pending.len() == pending_before {
                break;
            }
        }
        match repartitioned().find(|it| !counts.contains_key(&it.name)) {
            Some(topic) => Err(MemberError::InvalidTopology(format!(
                "The partition count of repartition topic {} cannot be derived, because no \
                 subtopology with a source topic writes to it",
                topic.name
            ))),
            None => Ok(()),
        }
    }

    /// Adjusts the repartition topics to the topics that they are joined with.
    fn enforce_copartitioning(&self, counts: &mut Counts) -> Result<(), String> {
        let groups = self.in_kafka_order().into_iter().flat_map(|subtopology| {
            subtopology
                .copartition_groups
                .iter()
                .filter_map(|it| subtopology.resolve(it))
        });
        for (sources, repartitioned) in groups {
            let fixed = repartitioned
                .iter()
                .filter(|it| it.partitions > 0)
                .map(|it| &it.name);
            let fixed: Vec<&TopicName> = sources.into_iter().chain(fixed).collect();
            if let Some(other) = fixed.iter().find(|it| counts[**it] != counts[fixed[0]]) {
                let (first, other) = (fixed[0], *other);
                return Err(format!(
                    "Topics {first} and {other} are joined, but have {} and {} partitions. \
                     Repartition one of them.",
                    counts[first], counts[other]
                ));
            }
            let widest = repartitioned.iter().map(|it| counts[&it.name]).max();
            if let Some(count) = fixed.first().map(|it| counts[*it]).or(widest) {
                counts.extend(repartitioned.iter().map(|it| (it.name.clone(), count)));
            }
        }
        Ok(())
    }
}

fn summarize(topics: &[&TopicName]) -> String {
    let named: Vec<&str> = topics
        .iter()
        .take(NAMED_TOPICS_MAX)
        .map(|it| it.as_str())
        .collect();
    match topics.len() - named.len() {
        0 => named.join(", "),
        more => format!("{} and {more} more", named.join(", ")),
    }
}
