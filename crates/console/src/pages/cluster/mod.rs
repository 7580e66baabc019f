//! The start page with the partition map, and the page that explains a partition.

mod charts;
mod health;
mod map;
mod nodes;
mod partition;
mod queries;

use std::time::Duration;

use maud::html;
use views::cluster::{ClusterHealth, ClusterStatus};
use views::{humanize, sizes};

use self::map::MapQuery;
pub(super) use self::partition::partition_link;
use self::queries::Overview;
pub(super) use self::queries::{overview, placement, unresponsive_brokers};
use crate::context::Context;
use crate::error::Error;
use crate::routes::{NoQuery, Routes};
use crate::ui::{self, Page, Section};

const REFRESH: Duration = Duration::from_secs(1);

pub(super) fn register(routes: &mut Routes) {
    routes.page("", page);
    routes.fragment("cluster-map", map::fragment);
    routes.page("partition", partition::page);
    routes.api(
        "cluster",
        "Describe the brokers and controllers",
        |context, NoQuery {}| Ok(context.run(Overview::query)?.description),
    );
    routes.api(
        "cluster/health",
        "Check the cluster's health",
        |context, NoQuery {}| Ok(ClusterHealth::new(&context.run(ClusterStatus::collect)?)),
    );
    routes.api(
        "cluster/sizes",
        "List the log directories and their disk use",
        |context, NoQuery {}| context.run(sizes::directory_sizes),
    );
    routes.api("cluster/map", "Get a page of the partition map", map::api);
    routes.api("partition", "Explain a partition's state", partition::api);
}

fn page(context: &Context, query: MapQuery) -> Result<Page, Error> {
    let placement = placement(context)?;
    let overview = overview(context, &placement);
    let description = overview.as_ref().ok().map(|it| &it.description);
    let body = html! {
        (health::render(context, overview.as_deref(), &placement))
        @if overview.as_ref().is_ok_and(|it| it.has_no_controller()) {
            .notice.warning {
                "Without an active controller, the map and the broker list show the last known "
                "state. Brokers that appear live may be down."
            }
        }
        (map::card(&placement, &query))
        .columns {
            (charts::throughput(context, &placement))
            (charts::disk_use(context, &placement))
        }
        @if let Some(description) = description {
            .columns.nodes { (nodes::brokers(description)) (nodes::controllers(description)) }
        }
        (super::timeline::recent_events(context))
        (nodes::disks(context, &placement))
    };
    let subtitle = html! {
        (humanize::count(placement.topics.len(), "topic")) " · "
        (humanize::count(placement.partitions().count(), "partition"))
    };
    let page = Page::new(Section::Cluster, "Cluster", body).subtitle(subtitle);
    Ok(page
        .command(ui::command("cluster health", &[], &[]))
        .refresh(REFRESH))
}
