//! The API routes that read topics, settings and reassignments.

use client::Resource;
use schemars::JsonSchema;
use serde::Deserialize;
use views::configs::{self, DescribeOptions, SettingList};
use views::partition_names::all_partitions;
use views::reassignment::{self, ReassignmentProgress};
use views::topics::{self, PartitionFilter, TopicDescription, TopicSummary};

use super::TopicName;
use super::settings::broker_resource;
use crate::context::Context;
use crate::error::Error;
use crate::routes::Routes;

pub(super) fn register(routes: &mut Routes) {
    routes.api("topics", "List topics", list);
    routes.api("topics/describe", "Describe topic partitions", describe);
    routes.api("topics/settings", "Describe topic settings", topic_settings);
    routes.api(
        "brokers/settings",
        "Describe broker settings",
        broker_settings,
    );
    routes.api("reassignments", "List ongoing reassignments", reassignments);
}

#[derive(Default, Deserialize, JsonSchema)]
#[serde(default)]
struct TopicListQuery {
    /// Includes internal topics.
    internal: bool,
}

fn list(context: &Context, query: TopicListQuery) -> Result<Vec<TopicSummary>, Error> {
    let mut topics = context.run(topics::list)?;
    topics.retain(|topic| query.internal || !topic.state.internal);
    Ok(topics)
}

#[derive(Default, Deserialize, JsonSchema)]
#[serde(default)]
struct TopicDescribeQuery {
    /// Defaults to all topics.
    topic: Option<TopicName>,
    /// Selects partitions without a leader.
    unavailable: bool,
    /// Selects partitions whose ISR is smaller than the replication factor.
    under_replicated: bool,
    /// Selects partitions whose ISR is smaller than `min.insync.replicas`.
    under_min_isr: bool,
    /// Selects partitions whose ISR size equals `min.insync.replicas`.
    at_min_isr: bool,
}

fn describe(context: &Context, query: TopicDescribeQuery) -> Result<Vec<TopicDescription>, Error> {
    let filter = PartitionFilter {
        unavailable: query.unavailable,
        under_replicated: query.under_replicated,
        under_min_isr: query.under_min_isr,
        at_min_isr: query.at_min_isr,
    };
    let names = query.topic.map(|name| vec![name.0]);
    context.run(|cluster| topics::describe(cluster, names.as_deref(), filter))
}

#[derive(Deserialize, JsonSchema)]
struct TopicSettingsQuery {
    topic: TopicName,
    /// Includes settings that have their default value.
    #[serde(default)]
    all: bool,
    /// Includes each setting's documentation.
    #[serde(default)]
    explain: bool,
}

fn topic_settings(context: &Context, query: TopicSettingsQuery) -> Result<SettingList, Error> {
    let options = DescribeOptions {
        include_defaults: query.all,
        documentation: query.explain,
    };
    context.run(|cluster| configs::describe(cluster, &Resource::Topic(query.topic.0), options))
}

#[derive(Default, Deserialize, JsonSchema)]
#[serde(default)]
struct BrokerSettingsQuery {
    /// The broker ID. Omit it for the cluster-wide settings.
    broker: Option<i32>,
    /// Includes settings that have their default value.
    all: bool,
    /// Includes each setting's documentation.
    explain: bool,
}

fn broker_settings(context: &Context, query: BrokerSettingsQuery) -> Result<SettingList, Error> {
    let options = DescribeOptions {
        include_defaults: query.all,
        documentation: query.explain,
    };
    context.run(|cluster| configs::describe(cluster, &broker_resource(query.broker), options))
}

#[derive(Deserialize, JsonSchema)]
struct ReassignmentsQuery {
    /// Defaults to all topics.
    topic: Option<TopicName>,
}

fn reassignments(
    context: &Context,
    query: ReassignmentsQuery,
) -> Result<Vec<ReassignmentProgress>, Error> {
    context.run(|cluster| {
        let topic = query
            .topic
            .map(|name| topics::find(cluster, &name.0))
            .transpose()?;
        let selected = topic.map(|topic| all_partitions(&topic).collect());
        reassignment::list(cluster, selected.as_ref())
    })
}
