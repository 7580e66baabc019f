//! Topics, their partitions and reassignments, and topic and broker settings.

mod api;
mod cancel;
mod change_settings;
mod create;
mod delete;
mod list;
mod partitions;
mod reassign;
mod settings;
mod topic;

use std::time::Duration;

use client::{AuthorizedOperations, TopicState};
use maud::Markup;
use schemars::JsonSchema;
use serde::Deserialize;
use views::topics::TopicSummary;

use crate::context::Context;
use crate::error::Error;
use crate::fields::{Fields, url};
use crate::routes::Routes;
use crate::ui::{self, Tone};

const REFRESH_INTERVAL: Duration = Duration::from_secs(2);
const METADATA_AGE_MAX: Duration = Duration::from_secs(1);
/// Maximum age of sizes, offsets, settings and authorized operations.
const DETAILS_AGE_MAX: Duration = Duration::from_secs(5);
/// Maximum number of rows in a preview.
const PREVIEW_ROWS_MAX: usize = 100;
const NAME_BYTES_MAX: usize = 249;

pub(super) fn register(routes: &mut Routes) {
    routes.page("topics", list::page);
    routes.page("topic", topic::page);
    routes.page("broker", settings::broker_page);
    api::register(routes);
    routes.change::<create::CreateTopic>();
    routes.change::<create::AddPartitions>();
    routes.change::<delete::DeleteTopic>();
    routes.change::<change_settings::ChangeTopicSettings>();
    routes.change::<change_settings::ChangeBrokerSettings>();
    routes.change::<reassign::ReassignPartitions>();
    routes.change::<cancel::CancelReassignment>();
}

/// A topic name of at most 249 bytes.
#[derive(Clone, Deserialize, JsonSchema)]
#[serde(try_from = "String")]
#[schemars(inline)]
struct TopicName(String);

impl TryFrom<String> for TopicName {
    type Error = String;

    fn try_from(name: String) -> Result<Self, String> {
        match name.len() {
            1..=NAME_BYTES_MAX => Ok(Self(name)),
            length => Err(format!(
                "a topic name must have 1 to {NAME_BYTES_MAX} bytes, not {length}"
            )),
        }
    }
}

#[derive(Deserialize)]
struct TopicQuery {
    topic: TopicName,
}

/// Returns the current state of the topic that a form is about.
fn form_topic(context: &Context, fields: &Fields) -> Result<TopicState, Error> {
    let TopicQuery { topic } = fields.parse()?;
    context.run(|cluster| Ok(views::topics::find_detailed(cluster, &topic.0)?))
}

fn topic_url(page: &str, topic: &str) -> String {
    url(page, &[("topic", &topic)])
}

/// Returns the empty set while the operations are unknown.
fn cluster_operations(context: &Context) -> AuthorizedOperations {
    let operations = context.cached("topics/cluster-operations", DETAILS_AGE_MAX, |cluster| {
        Ok(cluster.cluster_operations()?)
    });
    operations.map(|it| *it).unwrap_or_default()
}

fn health_badge(topic: &TopicSummary) -> Markup {
    let tone = match (topic.leaderless, topic.under_replicated) {
        (0, 0) => Tone::Good,
        (0, _) => Tone::Warning,
        _ => Tone::Bad,
    };
    ui::badge(tone, &topic.health)
}

fn join_ids(ids: &[i32], separator: &str) -> String {
    let ids: Vec<String> = ids.iter().map(ToString::to_string).collect();
    ids.join(separator)
}

/// Parses the numbers in a form field, which are separated by commas or spaces.
fn parse_ids(field: &str, text: &str) -> Result<Vec<i32>, Error> {
    let parse = |word: &str| {
        word.parse().map_err(|_| {
            let message = format!("invalid value \"{word:.100}\" for {field}");
            Error::invalid(message, "Enter numbers separated by commas.")
        })
    };
    text.split([',', ' '])
        .filter(|word| !word.is_empty())
        .map(parse)
        .collect()
}
