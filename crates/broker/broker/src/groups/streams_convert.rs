//! Conversions of tasks and topologies. Requests, responses and records each have their own
//! generated types with the same fields, so these are macros.

use std::collections::BTreeSet;
use std::sync::Arc;

use codec::Text;
use group_core::streams::TaskId;

pub(super) fn tasks_of<'a>(
    subtopology: &Text,
    partitions: &'a [i32],
) -> impl Iterator<Item = TaskId> + use<'a> {
    let subtopology: Arc<str> = subtopology.as_str().into();
    partitions.iter().map(move |partition| TaskId {
        subtopology: Arc::clone(&subtopology),
        partition: *partition,
    })
}

/// Groups tasks by subtopology.
pub(super) fn by_subtopology(tasks: &BTreeSet<TaskId>) -> Vec<(Text, Vec<i32>)> {
    let tasks: Vec<&TaskId> = tasks.iter().collect();
    let groups = tasks.chunk_by(|left, right| left.subtopology == right.subtopology);
    let groups = groups.map(|it| {
        (
            (*it[0].subtopology).into(),
            it.iter().map(|it| it.partition).collect(),
        )
    });
    groups.collect()
}

/// Converts a list of `TaskIds` to a set of tasks.
macro_rules! from_wire_tasks {
    ($lists:expr) => {
        ($lists.iter())
            .flat_map(|it| {
                $crate::groups::streams_convert::tasks_of(&it.subtopology_id, &it.partitions)
            })
            .collect()
    };
}

/// Converts a set of tasks to a list of the `TaskIds` of a generated module.
macro_rules! to_wire_tasks {
    ($module:ident, $tasks:expr) => {
        ($crate::groups::streams_convert::by_subtopology(&$tasks).into_iter())
            .map(|(subtopology_id, partitions)| $module::TaskIds {
                subtopology_id,
                partitions,
            })
            .collect()
    };
}

/// Converts a list of keys and values to any collection of string pairs.
macro_rules! from_wire_pairs {
    ($pairs:expr) => {
        $pairs
            .iter()
            .map(|it| (it.key.to_string(), it.value.to_string()))
            .collect()
    };
}

macro_rules! to_wire_pairs {
    ($module:ident::$pair:ident, $pairs:expr) => {
        ($pairs.iter())
            .map(|(key, value)| $module::$pair {
                key: key.as_str().into(),
                value: value.as_str().into(),
            })
            .collect()
    };
}

macro_rules! from_wire_topology {
    ($topology:expr) => {{
        use group_core::streams::{CopartitionGroup, InternalTopic, Subtopology, Topology};
        let names = |names: &[codec::Text]| {
            names
                .iter()
                .map(|it| types::TopicName::trusted(it))
                .collect()
        };
        let subtopologies = $topology.subtopologies.iter().map(|it| {
            let [changelog_topics, repartition_sources] =
                [&it.state_changelog_topics, &it.repartition_source_topics].map(|topics| {
                    let topics = topics.iter().map(|it| InternalTopic {
                        name: types::TopicName::trusted(&it.name),
                        partitions: it.partitions,
                        replication_factor: it.replication_factor,
                        configs: $crate::groups::streams_convert::from_wire_pairs!(
                            it.topic_configs
                        ),
                    });
                    topics.collect()
                });
            let groups = it.copartition_groups.iter().map(|it| CopartitionGroup {
                source_topics: it.source_topics.clone(),
                source_patterns: it.source_topic_regex.clone(),
                repartition_sources: it.repartition_source_topics.clone(),
            });
            Subtopology {
                id: it.subtopology_id.as_str().into(),
                source_topics: names(&it.source_topics),
                source_patterns: it
                    .source_topic_regex
                    .iter()
                    .map(ToString::to_string)
                    .collect(),
                changelog_topics,
                repartition_sinks: names(&it.repartition_sink_topics),
                repartition_sources,
                copartition_groups: groups.collect(),
            }
        });
        let mut subtopologies: Vec<Subtopology> = subtopologies.collect();
        subtopologies.sort_by(|left, right| left.id.cmp(&right.id));
        std::sync::Arc::new(Topology {
            epoch: $topology.epoch,
            subtopologies,
        })
    }};
}

pub(super) use {
    from_wire_pairs, from_wire_tasks, from_wire_topology, to_wire_pairs, to_wire_tasks,
};
