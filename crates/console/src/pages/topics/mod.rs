//! Topics, their partitions and reassignments, and topic and broker settings.

mod api;
mod cancel;
mod change_settings;
mod create;
mod delete;
mod list;
mod liveness;
mod partitions;
mod reassign;
mod settings;
mod topic;

use std::time::Duration;

use client::TopicState;
use serde::Deserialize;

use crate::context::Context;
use crate::error::Error;
use crate::fields::{Fields, parse_ids, url};
use crate::names::TopicName;
use crate::routes::Routes;

const REFRESH_INTERVAL: Duration = Duration::from_secs(2);
const METADATA_AGE_MAX: Duration = Duration::from_secs(1);
/// Maximum age of sizes, offsets and settings.
const DETAILS_AGE_MAX: Duration = Duration::from_secs(5);
/// Maximum number of rows in a preview.
const PREVIEW_ROWS_MAX: usize = 100;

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

fn join_ids(ids: &[i32], separator: &str) -> String {
    let ids: Vec<String> = ids.iter().map(ToString::to_string).collect();
    ids.join(separator)
}
