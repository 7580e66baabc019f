//! The cached queries behind the start page.
//!
//! The placement is cheap and is refreshed several times a second. The overview queries every
//! broker and can take seconds if one hangs, so the placement never waits for it.

use std::sync::Arc;
use std::time::Duration;

use client::Cluster;
use views::Failure;
use views::cluster::map::Placement;
use views::cluster::{ClusterDescription, ClusterHealth, ClusterStatus};

use crate::context::Context;
use crate::error::Error;
use crate::pages::permissions::ignore_age;

const KEY: &str = "cluster";
const PLACEMENT_AGE: Duration = Duration::from_millis(150);
/// The placement of a large cluster is refreshed less often, because its metadata is expensive.
const LARGE_PLACEMENT_AGE: Duration = Duration::from_millis(400);
const LARGE_CLUSTER_PARTITIONS: usize = 2000;
const OVERVIEW_AGE: Duration = Duration::from_secs(5);
/// Maximum age of an overview once the placement has changed.
const OUTDATED_OVERVIEW_AGE: Duration = Duration::from_millis(800);
const HIDDEN_TOPICS_AGE: Duration = Duration::from_secs(60);

pub(crate) struct Overview {
    status: ClusterStatus,
    pub(super) health: ClusterHealth,
    pub(crate) description: ClusterDescription,
}

impl Overview {
    pub(super) fn query(cluster: &mut Cluster) -> Result<Self, Failure> {
        let status = ClusterStatus::collect(cluster)?;
        Ok(Self {
            health: ClusterHealth::new(&status),
            // The console connects only to brokers, so it does not probe ZooKeeper.
            description: ClusterDescription::query(cluster, &status, |_, _| None),
            status,
        })
    }

    /// Returns whether no controller is active. The metadata then does not reflect new failures.
    pub(super) fn has_no_controller(&self) -> bool {
        matches!(self.description.controller, Some(..0))
    }

    /// Returns whether a failure has occurred that this overview may not include.
    pub(super) fn predates_failure(&self, placement: &Placement) -> bool {
        self.health.healthy && placement.is_degraded() && !placement.matches(&self.status)
    }
}

pub(crate) fn placement(context: &Context) -> Result<Arc<Placement>, Error> {
    let overview = context.account().cache.peek::<Overview>(KEY);
    let max_age = match overview.as_ref().map(|it| it.health.counts.partitions) {
        Some(LARGE_CLUSTER_PARTITIONS..) => LARGE_PLACEMENT_AGE,
        _ => PLACEMENT_AGE,
    };
    context.cached(KEY, max_age, move |cluster| {
        Placement::query_one_broker(cluster, overview.as_ref().map(|it| &it.status))
    })
}

pub(crate) fn overview(context: &Context, placement: &Placement) -> Result<Arc<Overview>, Error> {
    let max_age = match context.account().cache.peek::<Overview>(KEY) {
        Some(previous) if placement.matches(&previous.status) => OVERVIEW_AGE,
        _ => OUTDATED_OVERVIEW_AGE,
    };
    context.cached(KEY, max_age, Overview::query)
}

/// Returns `false` only if the user is known to see all topics.
pub(super) fn may_have_hidden_topics(context: &Context) -> bool {
    let query = |cluster: &mut Cluster| {
        let (topics, members) = (cluster.topics(None)?, cluster.registered_brokers()?);
        let unfenced: Vec<i32> = members
            .iter()
            .filter(|it| !it.fenced)
            .map(|it| it.broker.id)
            .collect();
        let usage = cluster.disk_usage(&unfenced);
        Ok(usage.values().all(Result::is_ok) && cluster.count_hidden_topics(&usage, &topics)? == 0)
    };
    let sees_all = ignore_age(context, || {
        context.cached("sees-all-topics", HIDDEN_TOPICS_AGE, query)
    });
    !sees_all.is_ok_and(|it| *it)
}
