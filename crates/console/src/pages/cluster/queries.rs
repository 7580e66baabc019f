//! The cached queries behind the start page.
//!
//! The placement is cheap and is refreshed several times a second. The overview queries every
//! broker and can take seconds if one hangs, so the placement never waits for it.
//!
//! In a large cluster, both cost the brokers enough to delay producers. While such a cluster is
//! healthy, only its brokers are polled frequently, and a change in them triggers the full queries.

use std::sync::Arc;
use std::time::Duration;

use client::Cluster;
use views::Failure;
use views::cluster::map::Placement;
use views::cluster::{ClusterDescription, ClusterHealth, ClusterStatus};

use crate::account::SAMPLE_INTERVAL;
use crate::context::Context;
use crate::error::Error;
use crate::pages::permissions::ignore_age;

const KEY: &str = "cluster";
const PLACEMENT_AGE: Duration = Duration::from_millis(150);
/// The placement of a large cluster is refreshed less often, because its metadata is expensive.
const LARGE_PLACEMENT_AGE: Duration = Duration::from_millis(400);
const SETTLED_PLACEMENT_AGE: Duration = Duration::from_secs(5);
const SETTLED_OVERVIEW_AGE: Duration = Duration::from_secs(30);
const LARGE_USAGE_INTERVAL: Duration = Duration::from_secs(30);
const RESPONSIVENESS_AGE: Duration = Duration::from_secs(2);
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
    let max_age = match context
        .account()
        .cache
        .peek::<Placement>(KEY)
        .filter(|it| is_large(it))
    {
        Some(previous) if is_settled(context, &previous) => SETTLED_PLACEMENT_AGE,
        Some(_) => LARGE_PLACEMENT_AGE,
        None => PLACEMENT_AGE,
    };
    context.cached(KEY, max_age, move |cluster| {
        Placement::query_one_broker(cluster, overview.as_ref().map(|it| &it.status))
    })
}

pub(crate) fn overview(context: &Context, placement: &Placement) -> Result<Arc<Overview>, Error> {
    let max_age = match context.account().cache.peek::<Overview>(KEY) {
        Some(previous) if placement.matches(&previous.status) => {
            let is_settled = is_large(placement)
                && previous.health.healthy
                && unresponsive_brokers(context).is_ok_and(|it| it.is_empty());
            if is_settled {
                SETTLED_OVERVIEW_AGE
            } else {
                OVERVIEW_AGE
            }
        }
        _ => OUTDATED_OVERVIEW_AGE,
    };
    context.cached(KEY, max_age, Overview::query)
}

fn is_large(placement: &Placement) -> bool {
    placement
        .partitions()
        .nth(LARGE_CLUSTER_PARTITIONS)
        .is_some()
}

/// Returns whether `previous` was healthy, and no broker has been fenced or added since.
fn is_settled(context: &Context, previous: &Placement) -> bool {
    let query = |cluster: &mut Cluster| Ok(cluster.registered_brokers()?);
    !previous.is_degraded()
        && context
            .cached(KEY, PLACEMENT_AGE, query)
            .is_ok_and(|it| *it == previous.brokers)
}

/// Returns the brokers that do not respond although they are not fenced.
pub(crate) fn unresponsive_brokers(context: &Context) -> Result<Arc<Vec<i32>>, Error> {
    context.cached("unresponsive-brokers", RESPONSIVENESS_AGE, |cluster| {
        Ok(cluster.unresponsive_brokers()?)
    })
}

/// Returns the interval for queries of the size or end offset of every partition.
pub(super) fn usage_interval(placement: &Placement) -> Duration {
    if is_large(placement) {
        LARGE_USAGE_INTERVAL
    } else {
        SAMPLE_INTERVAL
    }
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
