//! Runs the planner on an offload thread, so that it never delays heartbeats or elections.

use std::collections::BTreeSet;
use std::sync::{Arc, Mutex, PoisonError};
use std::{fmt, io};

use balancer_core::{Activity, Goals, Obstacle, ObstacleKind, Status};
use controller_core::{BalancerRejection, BalancerSnapshot, PlannedSteps, check_balancer_work};
use environment::File;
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

    pub(super) fn take_result(&self) -> Option<TaskResult> {
        let mut result = self.result.lock().unwrap_or_else(PoisonError::into_inner);
        result.take()
    }

    fn plan(&self, with_advice: bool, size_obstacles: &[Obstacle]) -> PlanResult {
        let (snapshot, config) = (&self.snapshot, &self.snapshot.config);
        let mut plan = snapshot.plan();
        // Missing sizes do not keep the balancer from becoming idle.
        let obstacles = &mut plan.obstacles;
        obstacles.retain(|it| it.kind != ObstacleKind::SizesUnknown);
        let mut status = Status::new(config.mode.name(), &plan);
        status.obstacles.extend_from_slice(size_obstacles);
        status.request = config.request.as_ref().map(|it| it.name().to_owned());
        let needs_advice = snapshot.goals() != Goals::All;
        if with_advice && needs_advice {
            let advice = snapshot.advise();
            status.advised_moves = advice.moves.len() as u64;
            status.advised_bytes = advice.bytes();
        }
        let is_done = matches!(status.activity, Activity::Idle | Activity::Blocked);
        PlanResult {
            planned_at: snapshot.now,
            steps: PlannedSteps {
                image: snapshot.image.clone(),
                config: config.clone(),
                steps: plan.steps,
                ends_request: config.request.is_some() && is_done,
            },
            status,
            has_advice: with_advice || !needs_advice,
            failed_directories: snapshot.failed_directories(),
        }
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
            Task::Check { current } => TaskResult::Checked(Box::new(Verdict {
                current: current.clone(),
                proposed: self.snapshot.config.clone(),
                result: check_balancer_work(current, &self.snapshot),
            })),
        };
        *self.result.lock().unwrap_or_else(PoisonError::into_inner) = Some(result);
        Ok(())
    }
}

impl fmt::Debug for PlanningJob {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let position = self.snapshot.image.position();
        f.debug_tuple("PlanningJob").field(&position).finish()
    }
}
