//! Runs the planner on an offload thread, so that it never delays heartbeats or elections.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::{fmt, io};

use balancer_core::{Activity, Goals, Obstacle, ObstacleKind, Status, Step};
use controller_core::{
    BalancerRejection, BalancerSnapshot, CopyProgress, PlannedSteps, check_balancer_work,
};
use environment::File;
use fail_stop::Mutex;
use settings::BalancerConfig;
use types::{BrokerId, DirectoryId, Instant};

pub(super) enum Task {
    Plan {
        /// Whether to also count the moves that mode `full` would make.
        with_advice: bool,
        /// The obstacles that explain missing sizes. They replace those of the planner.
        size_obstacles: Vec<Obstacle>,
    },
    /// Checks the snapshot's settings, which are proposed to replace `current`.
    Check { current: BalancerConfig },
}

pub(super) enum TaskResult {
    Planned(Box<PlanResult>),
    Checked(Box<Verdict>),
}

pub(super) struct PlanResult {
    pub(super) planned_at: Instant,
    pub(super) steps: PlannedSteps,
    pub(super) status: Status,
    pub(super) has_advice: bool,
    pub(super) failed_directories: BTreeSet<(BrokerId, DirectoryId)>,
    pub(super) copy_progress: CopyProgress,
}

/// The result of checking a change of settings.
#[derive(Debug)]
pub(super) struct Verdict {
    pub(super) current: BalancerConfig,
    pub(super) proposed: BalancerConfig,
    pub(super) result: Result<(), BalancerRejection>,
}

pub(super) struct PlanningJob {
    snapshot: BalancerSnapshot,
    task: Task,
    result: Mutex<Option<TaskResult>>,
}

impl PlanningJob {
    pub(super) fn new(snapshot: BalancerSnapshot, task: Task) -> Self {
        Self {
            snapshot,
            task,
            result: Mutex::new(None),
        }
    }

    /// Returns the result of a completed job.
    pub(super) fn take_result(&self) -> TaskResult {
        self.result.lock().take().expect("the job has completed")
    }

    fn verdict(
        &self,
        current: &BalancerConfig,
        result: Result<(), BalancerRejection>,
    ) -> TaskResult {
        TaskResult::Checked(Box::new(Verdict {
            current: current.clone(),
            proposed: self.snapshot.config.clone(),
            result,
        }))
    }

    fn plan_result(&self, steps: Vec<Step>, mut status: Status, has_advice: bool) -> PlanResult {
        let (snapshot, config) = (&self.snapshot, &self.snapshot.config);
        status.request = config.request.as_ref().map(|it| it.name().to_owned());
        let progress = &snapshot.history.copy_progress;
        PlanResult {
            planned_at: snapshot.now,
            steps: PlannedSteps {
                image: snapshot.image.clone(),
                config: config.clone(),
                steps,
                ends_request: false,
            },
            status,
            has_advice,
            failed_directories: snapshot.failed_directories(),
            copy_progress: progress.updated(&snapshot.image, &snapshot.sizes, snapshot.now),
        }
    }

    fn plan(&self, with_advice: bool, size_obstacles: &[Obstacle]) -> PlanResult {
        let (snapshot, config) = (&self.snapshot, &self.snapshot.config);
        let mut plan = snapshot.plan();
        // Missing sizes do not keep the balancer from becoming idle.
        let obstacles = &mut plan.obstacles;
        obstacles.retain(|it| it.kind != ObstacleKind::SizesUnknown);
        let mut status = Status::new(config.mode.name(), &plan);
        status.obstacles.extend_from_slice(size_obstacles);
        let needs_advice = snapshot.goals() != Goals::All;
        if with_advice && needs_advice {
            let advice = snapshot.advise();
            status.advised_moves = advice.moves.len() as u64;
            status.advised_bytes = advice.bytes();
        }
        let is_done = matches!(status.activity, Activity::Idle | Activity::Blocked);
        let mut result = self.plan_result(plan.steps, status, with_advice || !needs_advice);
        result.steps.ends_request = config.request.is_some() && is_done;
        result
    }
}

impl environment::Job for PlanningJob {
    fn file(&self) -> Option<&Arc<dyn File>> {
        None
    }

    fn run(&self) -> io::Result<()> {
        let result = match &self.task {
            Task::Plan {
                with_advice,
                size_obstacles,
            } => TaskResult::Planned(Box::new(self.plan(*with_advice, size_obstacles))),
            Task::Check { current } => {
                self.verdict(current, check_balancer_work(current, &self.snapshot))
            }
        };
        *self.result.lock() = Some(result);
        Ok(())
    }
}

impl fmt::Debug for PlanningJob {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let position = self.snapshot.image.position();
        f.debug_tuple("PlanningJob").field(&position).finish()
    }
}
