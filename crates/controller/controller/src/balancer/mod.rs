//! The balancer of the active controller: decides when to plan, and commits the planned steps.
//!
//! At most one plan is being computed or committed at a time, so each plan sees the steps of the
//! previous one. Without work, that is in mode `off`, or in `advise` without a drain, a request
//! or an unfinished move, the balancer has no timers and sends nothing. It then plans only to
//! answer a status query.

mod observe;
mod planning;
mod polling;
mod reporting;
mod requests;

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use balancer_core::{Activity, Obstacle, ObstacleKind, Reason, Status, Step};
use controller_core::{
    BalancerHistory, BalancerSnapshot, Connectivity, PartitionId, live_balancer_config,
};
use environment::{CallError, CallId, JobId, Output, Response};
use metadata::Image;
use settings::{BalancerConfig, BalancerMode, BrokerConfig};
use types::Instant;

use crate::driver::StoreDriver;
use crate::handlers::internal::BalancerSteps;
use planning::{PlanResult, PlanningJob, Task, TaskResult, Verdict};
use polling::SizePoller;
use requests::HeldRequest;

/// First ID of planning jobs, far above the IDs of the store's and the broker's jobs.
pub(crate) const FIRST_JOB_ID: u64 = 1 << 61;
/// Bounds of the pause between two plans.
const PAUSE_MIN: Duration = Duration::from_millis(200);
const PAUSE_MAX: Duration = Duration::from_secs(5);
/// Pause per step, which limits leader changes to 100 per second.
const PAUSE_PER_STEP: Duration = Duration::from_millis(10);
const POLL_PERIOD_MIN: Duration = Duration::from_secs(1);

/// The outcome of the latest plan.
#[derive(Debug)]
struct LastPlan {
    planned_at: Instant,
    config: BalancerConfig,
    status: Status,
    has_advice: bool,
}

#[derive(Debug)]
pub(crate) struct Balancer {
    node: Option<Arc<BrokerConfig>>,
    /// The settings that apply unless the cluster has its own. The mode is `off` or `advise`; see
    /// [`controller_core::initial_mode_record`].
    file_config: BalancerConfig,
    /// The settings in the committed image.
    config: BalancerConfig,
    history: BalancerHistory,
    /// Whether a move that the balancer started was unfinished at the last check. It may have to be
    /// cancelled, even if its drain or request has ended.
    has_own_moves: bool,
    poller: SizePoller,
    last_plan: Option<LastPlan>,
    /// Whether the planner's input has changed since the latest plan was started.
    is_dirty: bool,
    /// When to plan, even if the interval has not passed.
    plan_at: Instant,
    /// The end of the pause after the latest plan.
    paused_until: Instant,
    running: Option<(JobId, Arc<PlanningJob>)>,
    job_count: u64,
    /// The steps that are being committed. They identify the balancer's own records on replay.
    pending_steps: Option<BTreeMap<PartitionId, Step>>,
    held: Vec<HeldRequest>,
    wants_advice: bool,
    /// Recent results of checks, with the time at which each was completed.
    verdicts: Vec<(Verdict, Instant)>,
    /// The obstacles that ended the last request.
    unmet_request: Vec<Obstacle>,
    logged_obstacles: Vec<Obstacle>,
    started_moves: BTreeMap<Reason, u64>,
}

impl Balancer {
    pub(crate) fn new(node: Option<Arc<BrokerConfig>>) -> Self {
        let file_config = node.as_ref().map(|node| node.balancer.clone());
        let mut file_config = file_config.unwrap_or_default();
        file_config.mode = file_config.mode.min(BalancerMode::Advise);
        Self {
            node,
            config: file_config.clone(),
            file_config,
            history: BalancerHistory::new(Instant(0)),
            has_own_moves: false,
            poller: SizePoller::default(),
            last_plan: None,
            is_dirty: true,
            plan_at: Instant(0),
            paused_until: Instant(0),
            running: None,
            job_count: 0,
            pending_steps: None,
            held: Vec::new(),
            wants_advice: false,
            verdicts: Vec::new(),
            unmet_request: Vec::new(),
            logged_obstacles: Vec::new(),
            started_moves: BTreeMap::new(),
        }
    }

    pub(crate) fn activate(&mut self, image: &Image, now: Instant) {
        self.config = self.config_in(image);
        self.history = BalancerHistory::new(now);
    }

    /// Discards all state except the counters. Held requests return to the job queue.
    pub(crate) fn deactivate(&mut self, driver: &mut StoreDriver, now: Instant) {
        self.release_requests(driver, now, |_| true);
        self.poller.stop();
        *self = Self {
            poller: std::mem::take(&mut self.poller),
            job_count: self.job_count,
            started_moves: std::mem::take(&mut self.started_moves),
            ..Self::new(self.node.take())
        };
    }

    pub(crate) fn config_in(&self, image: &Image) -> BalancerConfig {
        live_balancer_config(image, &self.file_config)
    }

    /// Returns whether the settings allow the balancer to move anything.
    fn has_work(&self) -> bool {
        let config = &self.config;
        match config.mode {
            BalancerMode::Off => false,
            BalancerMode::Advise => {
                config.request.is_some() || !config.drain_brokers.is_empty() || self.has_own_moves
            }
            BalancerMode::Repair | BalancerMode::Full => true,
        }
    }

    /// Returns the latest plan if it was made with the current settings.
    fn current_plan(&self) -> Option<&LastPlan> {
        self.last_plan
            .as_ref()
            .filter(|it| it.config == self.config)
    }

    fn activity(&self) -> Activity {
        let plan = self.current_plan();
        plan.map_or(Activity::Starting, |it| it.status.activity)
    }

    /// Returns whether the latest plan has started moves or found ongoing ones.
    fn has_unfinished_moves(&self) -> bool {
        let has_moves = |plan: &LastPlan| plan.status.ongoing_moves > 0;
        self.activity() == Activity::Moving || self.current_plan().is_some_and(has_moves)
    }

    fn needs_sizes(&self) -> bool {
        let is_drained = |it: &LastPlan| it.status.drains.iter().all(|it| it.replicas == 0);
        let only_drains = self.config.mode == BalancerMode::Advise && self.config.request.is_none();
        let is_done =
            only_drains && !self.has_own_moves && self.current_plan().is_some_and(is_drained);
        (self.has_work() && !is_done) || self.next_check().is_some()
    }

    fn poll_period(&self) -> Duration {
        let period = match self.activity() {
            Activity::Moving => self.config.interval / 3,
            _ => self.config.interval * 2,
        };
        period.max(POLL_PERIOD_MIN)
    }

    fn is_busy(&self) -> bool {
        self.running.is_some()
            || self.pending_steps.is_some()
            || self.poller.is_awaiting_first_reports()
    }

    /// Returns when the next plan is due. Nothing is planned while the input stays the same.
    fn next_plan_at(&self) -> Instant {
        let due = match &self.last_plan {
            _ if self.wants_advice => Instant(0),
            _ if !self.has_work() => Instant::NEVER,
            Some(last) if self.is_dirty => self.plan_at.min(last.planned_at + self.config.interval),
            _ => self.plan_at,
        };
        due.max(self.paused_until)
    }

    fn plan_soon(&mut self) {
        self.is_dirty = true;
        self.plan_at = Instant(0);
    }

    pub(crate) fn next_deadline(&self) -> Instant {
        let plan_at = match self.is_busy() {
            true => Instant::NEVER,
            false => self.next_plan_at(),
        };
        let held = self.held.iter().map(|it| it.deadline);
        let poll_at = self.poller.next_deadline(self.poll_period());
        held.fold(plan_at.min(poll_at), Instant::min)
    }

    /// Sends the polls that are due, and starts a check or a plan if one is due.
    pub(crate) fn run_due_tasks(
        &mut self,
        image: &Image,
        connectivity: impl FnOnce() -> Connectivity,
        driver: &mut StoreDriver,
        now: Instant,
        outputs: &mut Vec<Output>,
    ) {
        self.release_requests(driver, now, |it| it.deadline <= now);
        if self.needs_sizes() {
            let timing = (now, self.poll_period());
            self.poller
                .poll(image, self.node.as_deref(), timing, outputs);
        } else {
            self.poller.stop();
        }
        if self.is_busy() {
            return;
        }
        let job = if let Some(proposed) = self.next_check() {
            let current = self.config.clone();
            let snapshot = self.proposal_snapshot(image, proposed, now);
            PlanningJob::new(snapshot, Task::Check { current })
        } else if self.next_plan_at() <= now {
            self.begin_plan(image, connectivity(), now)
        } else {
            return;
        };
        let (id, job) = (JobId(FIRST_JOB_ID + self.job_count), Arc::new(job));
        self.job_count += 1;
        outputs.push(Output::Run(id, job.clone()));
        self.running = Some((id, job));
    }

    fn begin_plan(
        &mut self,
        image: &Image,
        connectivity: Connectivity,
        now: Instant,
    ) -> PlanningJob {
        self.is_dirty = false;
        self.plan_at = self.history.expire_moves(image, now);
        self.has_own_moves = self.history.has_own_moves(image);
        let task = Task::Plan {
            with_advice: std::mem::take(&mut self.wants_advice),
            size_obstacles: self.poller.obstacles(),
        };
        // A recent report is usually left over from a restart, and must not end a request.
        let snapshot = BalancerSnapshot {
            connectivity: connectivity.without_recent_reports(),
            ..self.snapshot(image, now)
        };
        PlanningJob::new(snapshot, task)
    }

    fn snapshot(&self, image: &Image, now: Instant) -> BalancerSnapshot {
        BalancerSnapshot {
            image: image.clone(),
            config: self.config.clone(),
            history: self.history.clone(),
            sizes: self.poller.sizes.clone(),
            connectivity: Connectivity::default(),
            now,
        }
    }

    pub(crate) fn on_call_completed(&mut self, call: CallId, result: &Result<Response, CallError>) {
        if call < CallId(polling::FIRST_CALL_ID) {
            return;
        }
        // During moves and other copies, every report also updates the progress.
        self.is_dirty |= self.poller.on_result(call, result)
            || self.has_unfinished_moves()
            || !self.history.copy_progress.is_empty();
    }

    pub(crate) fn on_job_completed(&mut self, id: JobId, driver: &mut StoreDriver, now: Instant) {
        let Some((_, job)) = self.running.take_if(|(running, _)| *running == id) else {
            return;
        };
        match job.take_result() {
            TaskResult::Planned(result) => self.on_planned(*result, driver, now),
            TaskResult::Checked(verdict) => self.on_checked(*verdict, driver, now),
        }
    }

    fn on_planned(&mut self, result: PlanResult, driver: &mut StoreDriver, now: Instant) {
        let (planned_at, steps, status) = (result.planned_at, result.steps, result.status);
        let history = &mut self.history;
        history.observe_failed_directories(&result.failed_directories, planned_at);
        history.copy_progress = result.copy_progress;
        self.plan_at = self
            .plan_at
            .min(history.next_timer(&self.config, planned_at));
        // Planning takes at most a quarter of one CPU.
        let pause = (now.since(planned_at) * 3).clamp(PAUSE_MIN, PAUSE_MAX);
        let step_count = u32::try_from(steps.steps.len()).unwrap_or(u32::MAX);
        self.paused_until = now + pause.max(PAUSE_PER_STEP * step_count);
        if steps.ends_request {
            let permanent = status.obstacles.iter().filter(|it| !it.kind.is_temporary());
            self.unmet_request = permanent.cloned().collect();
        }
        // No record or report announces the end of this obstacle, so plan again periodically.
        self.is_dirty |= status
            .obstacles
            .iter()
            .any(|it| it.kind == ObstacleKind::LeaderUnreachable);
        self.log_obstacles(&status.obstacles);
        self.last_plan = Some(LastPlan {
            planned_at,
            config: steps.config.clone(),
            status,
            has_advice: result.has_advice,
        });
        if !self.wants_advice {
            self.release_requests(driver, now, |it| it.proposed.is_none());
        }
        if self.has_work() && (!steps.steps.is_empty() || steps.ends_request) {
            let by_id = steps.steps.iter().filter_map(|step| {
                let topic = steps.image.topic(step.partition.topic.as_str())?;
                Some(((topic.id, step.partition.partition), step.clone()))
            });
            self.pending_steps = Some(by_id.collect());
            driver.push(Box::new(BalancerSteps(steps)), now);
        }
    }

    /// Called once the pending steps have been committed or dropped. Replaying a step triggers the
    /// next plan at once. Dropped steps are retried after a delay.
    pub(crate) fn on_steps_decided(&mut self, now: Instant) {
        self.pending_steps = None;
        self.is_dirty = true;
        self.plan_at = self.plan_at.min(now + PAUSE_MAX);
    }
}
