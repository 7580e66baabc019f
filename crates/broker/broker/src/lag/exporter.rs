//! Keeps the lag metrics of the groups that this broker coordinates up to date.
//!
//! A scrape only renders the latest snapshot. While scrapes keep arriving, a refresh periodically
//! reads the committed offsets and asks the leaders about them, one request per leader at a time.
//! Its steps run on offload threads, because they take time in proportion to the number of groups.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use environment::Lane;
use group_core::GroupId;
use metadata::Image;
use metrics::Exposition;
use protocol::ErrorCode;
use protocol::messages::describe_configs::{DescribeConfigsRequest, DescribeConfigsResponse};
use replicas::runtime::calls::{CallIds, Calls};
use replicas::runtime::context::Context;
use replicas::runtime::shared::Shared;
use replicas::runtime::sync::Mutex;
use replicas::{Replicas, locked};
use types::{BrokerEpoch, BrokerId, Instant};

use super::refresh::Refresh;
use super::share_progress::ShareProgress;
use super::snapshot::Snapshot;
use crate::groups::GroupCoordinator;
use crate::groups::offset_limits::OffsetLimits;
use crate::share::Shares;
use crate::share::offsets::start_offsets::StartOffsets;

const REFRESH_INTERVAL_MIN: Duration = Duration::from_secs(15);
/// The interval grows with the number of queries, which bounds the CPU time of refreshes.
const REFRESH_INTERVAL_PER_QUERY: Duration = Duration::from_micros(750);
/// Time without scrapes after which refreshes stop. Prometheus's series go stale after as long.
const SCRAPE_TIMEOUT: Duration = Duration::from_secs(300);
const REQUEST_TIMEOUT: Duration = Duration::from_secs(10);
/// Time for which a broker that denied a query is not asked again, unless it restarts. Kafka and
/// earlier releases require `DescribeConfigs`, and write every denial to their audit log.
const DENIAL_BACKOFF: Duration = Duration::from_secs(600);

pub(crate) struct LagExporter {
    shared: Arc<Shared>,
    replicas: Arc<Replicas>,
    groups: Arc<GroupCoordinator>,
    limits: Arc<OffsetLimits>,
    shares: Arc<Shares>,
    pub(crate) calls: Calls<Arc<Self>>,
    /// A leaf lock, held only briefly.
    state: Mutex<ExporterState>,
    /// The running refresh. A leaf lock that only offload threads take.
    running: Mutex<Option<RunningRefresh>>,
    /// A leaf lock that only offload threads take.
    share_progress: Mutex<ShareProgress>,
}

#[derive(Default)]
struct ExporterState {
    /// Whether a scrape has happened since the last tick. A scrape does not know the time.
    was_scraped: bool,
    refresh_until: Instant,
    /// [`Instant::NEVER`] while a refresh is running.
    next_refresh: Instant,
    snapshot: Option<Arc<Snapshot>>,
    /// The brokers that have denied a query, with their epoch and the end of the backoff.
    denials: BTreeMap<BrokerId, (BrokerEpoch, Instant)>,
}

struct RunningRefresh {
    refresh: Refresh,
    pending_leaders: usize,
    next_refresh: Instant,
}

impl LagExporter {
    pub(crate) fn new(
        shared: &Arc<Shared>,
        replicas: &Arc<Replicas>,
        groups: &Arc<GroupCoordinator>,
        limits: &Arc<OffsetLimits>,
        shares: &Arc<Shares>,
        calls: &CallIds,
    ) -> Arc<Self> {
        Arc::new(Self {
            shared: Arc::clone(shared),
            replicas: Arc::clone(replicas),
            groups: Arc::clone(groups),
            limits: Arc::clone(limits),
            calls: Calls::new(calls.clone(), Arc::clone(shared)),
            state: Mutex::default(),
            running: Mutex::default(),
            share_progress: Mutex::default(),
            shares: Arc::clone(shares),
        })
    }

    pub(crate) fn expose(&self, text: &mut Exposition) {
        let mut state = locked(&self.state);
        state.was_scraped = true;
        let snapshot = state.snapshot.clone();
        drop(state);
        if let Some(snapshot) = snapshot {
            snapshot.expose(text);
        }
    }

    /// Starts a refresh if one is due.
    pub(crate) fn tick(self: &Arc<Self>, cx: &mut Context<'_>) {
        let now = cx.now.instant;
        let mut state = locked(&self.state);
        if std::mem::take(&mut state.was_scraped) {
            state.refresh_until = now + SCRAPE_TIMEOUT;
        }
        if now >= state.refresh_until {
            state.snapshot = None;
        } else if now >= state.next_refresh {
            state.next_refresh = Instant::NEVER;
            drop(state);
            let exporter = Arc::downgrade(self);
            self.offload(cx, |this, cx| {
                this.shares.read_start_offsets(cx, move |cx, share_groups| {
                    if let Some(this) = exporter.upgrade() {
                        this.offload(cx, |this, cx| this.start_refresh(cx, share_groups));
                    }
                });
            });
        }
    }

    fn offload(
        self: &Arc<Self>,
        cx: &mut Context<'_>,
        task: impl FnOnce(&Self, &mut Context<'_>) + Send + 'static,
    ) {
        // `Replicas` stores the task, so a strong reference would form a cycle.
        let exporter = Arc::downgrade(self);
        self.replicas.offload(cx, move |_, cx| {
            if let Some(exporter) = exporter.upgrade() {
                task(&exporter, cx);
            }
        });
    }

    fn start_refresh(&self, cx: &mut Context<'_>, share_groups: Vec<(GroupId, StartOffsets)>) {
        let mut progress = locked(&self.share_progress).update(share_groups, cx.now.wall);
        // The groups of a partition that is still loading appear in a later refresh.
        let _ = self.groups.read_all(|groups| {
            progress.extend(
                groups
                    .groups_with_offsets()
                    .map(|group| (group.clone(), self.limits.progress(groups, group, cx.now))),
            );
        });
        self.limits.send_lookups(cx);
        let refresh = Refresh::new(progress);
        let image = self.shared.image.load_full();
        let mut requests = refresh.requests(&image);
        requests.retain(|leader, _| !self.is_backing_off(&image, *leader, cx.now.instant));
        let query_count = u32::try_from(refresh.query_count()).unwrap_or(u32::MAX);
        let interval = REFRESH_INTERVAL_MIN.max(REFRESH_INTERVAL_PER_QUERY * query_count);
        *locked(&self.running) = Some(RunningRefresh {
            refresh,
            pending_leaders: requests.len(),
            next_refresh: cx.now.instant + interval,
        });
        self.publish_if_complete();
        for (leader, requests) in requests {
            self.send_next_request(cx, leader, requests);
        }
    }

    fn is_backing_off(&self, image: &Image, leader: BrokerId, now: Instant) -> bool {
        let denials = &mut locked(&self.state).denials;
        denials.retain(|id, (epoch, until)| {
            now < *until && image.broker(*id).is_some_and(|it| it.epoch == *epoch)
        });
        denials.contains_key(&leader)
    }

    fn send_next_request(
        &self,
        cx: &mut Context<'_>,
        leader: BrokerId,
        mut requests: Vec<DescribeConfigsRequest>,
    ) {
        let (shared, image) = (&self.shared, self.shared.image.load());
        let target = shared.broker_target(&image, leader, Lane::ConsumerLag, REQUEST_TIMEOUT);
        let (Some(target), Some(request)) = (target, requests.pop()) else {
            return self.finish_leader();
        };
        self.calls
            .send(cx, target, request, move |this, cx, result| {
                this.offload(cx, move |this, cx| match result {
                    Ok(response) if is_denied(&response) => this.on_denied(leader, cx.now.instant),
                    Ok(response) => {
                        if let Some(running) = &mut *locked(&this.running) {
                            running.refresh.add_response(&response);
                        }
                        this.send_next_request(cx, leader, requests);
                    }
                    Err(_) => this.finish_leader(),
                });
            });
    }

    fn on_denied(&self, leader: BrokerId, now: Instant) {
        if let Some(broker) = self.shared.image.load().broker(leader) {
            let denial = (broker.epoch, now + DENIAL_BACKOFF);
            locked(&self.state).denials.insert(leader, denial);
        }
        tracing::warn!(broker = %leader,
            "a broker denied a query for consumer lag, so its partitions are missing from the lag \
             metrics: upgrade that broker, or allow this broker ClusterAction on the cluster");
        self.finish_leader();
    }

    fn finish_leader(&self) {
        if let Some(running) = &mut *locked(&self.running) {
            running.pending_leaders -= 1;
        }
        self.publish_if_complete();
    }

    fn publish_if_complete(&self) {
        let complete = locked(&self.running).take_if(|running| running.pending_leaders == 0);
        if let Some(complete) = complete {
            let snapshot = Arc::new(complete.refresh.finish());
            let mut state = locked(&self.state);
            state.snapshot = Some(snapshot);
            state.next_refresh = complete.next_refresh;
        }
    }
}

fn is_denied(response: &DescribeConfigsResponse) -> bool {
    let denied = ErrorCode::TopicAuthorizationFailed.code();
    response.results.iter().all(|it| it.error_code == denied)
}
