//! Serves the client requests that need a plan: status queries, and changes that start a drain or
//! make a request. They are held outside the job queue while the planner runs.

use std::time::Duration;

use balancer_core::{Activity, Status};
use controller_core::{
    BalancerRejection, BalancerSnapshot, adds_balancer_work, check_balancer_work,
};
use metadata::Image;
use settings::{BalancerConfig, BalancerMode};
use types::Instant;

use super::Balancer;
use super::planning::Verdict;
use crate::driver::StoreDriver;
use crate::job::Job;

/// Maximum wait for a new plan. It is short because the broker's other forwarded requests share the
/// connection.
const STATUS_WAIT_MAX: Duration = Duration::from_secs(1);
/// Maximum age of a status that is returned if the new plan takes longer than that.
const STATUS_AGE_MAX: Duration = Duration::from_secs(30);
/// Maximum number of obstacles reported for an ended request, to bound the size of the status.
const UNMET_OBSTACLES_MAX: usize = 8;
/// Maximum wait for a check on the offload thread, and the time for which its result is valid.
const CHECK_WAIT_MAX: Duration = Duration::from_secs(10);

#[derive(Debug)]
pub(super) struct HeldRequest {
    job: Box<dyn Job>,
    /// The settings to check, or `None` for a status query.
    pub(super) proposed: Option<BalancerConfig>,
    pub(super) deadline: Instant,
}

impl Balancer {
    /// Holds a status query until the next plan. Returns the job if the status is up to date.
    pub(crate) fn hold_query(&mut self, job: Box<dyn Job>, now: Instant) -> Option<Box<dyn Job>> {
        let age_max = self.config.interval.min(STATUS_AGE_MAX);
        let plan = self.current_plan();
        let is_recent = plan.is_some_and(|it| it.has_advice && now.since(it.planned_at) < age_max);
        let is_unchanged = !self.is_dirty && self.running.is_none() && now < self.plan_at;
        if self.config.mode == BalancerMode::Off || (is_recent && is_unchanged) {
            return Some(job);
        }
        self.wants_advice = true;
        self.held.push(HeldRequest {
            job,
            proposed: None,
            deadline: now + STATUS_WAIT_MAX,
        });
        None
    }

    /// Holds a change of settings until it has been checked. Returns the job if that is not needed.
    pub(crate) fn hold_change(
        &mut self,
        job: Box<dyn Job>,
        proposed: BalancerConfig,
        now: Instant,
    ) -> Option<Box<dyn Job>> {
        if proposed.mode == BalancerMode::Off || !adds_balancer_work(&self.config, &proposed) {
            return Some(job);
        }
        self.held.push(HeldRequest {
            job,
            proposed: Some(proposed),
            deadline: now + CHECK_WAIT_MAX,
        });
        None
    }

    pub(super) fn next_check(&self) -> Option<&BalancerConfig> {
        self.held.iter().find_map(|it| it.proposed.as_ref())
    }

    pub(super) fn release_requests(
        &mut self,
        driver: &mut StoreDriver,
        now: Instant,
        is_ready: impl Fn(&HeldRequest) -> bool,
    ) {
        for held in self.held.extract_if(.., |it| is_ready(it)) {
            driver.push(held.job, now);
        }
    }

    pub(super) fn on_checked(&mut self, verdict: Verdict, driver: &mut StoreDriver, now: Instant) {
        let proposed = Some(&verdict.proposed);
        self.release_requests(driver, now, |it| it.proposed.as_ref() == proposed);
        let verdicts = &mut self.verdicts;
        verdicts.retain(|(_, at)| now.since(*at) < CHECK_WAIT_MAX);
        verdicts.push((verdict, now));
    }

    pub(super) fn proposal_snapshot(
        &self,
        image: &Image,
        proposed: &BalancerConfig,
        now: Instant,
    ) -> BalancerSnapshot {
        let mut snapshot = self.snapshot(image, now);
        snapshot.config = proposed.clone();
        snapshot
    }

    /// Returns the settings that result from changing the cluster defaults to those in `lookup`.
    pub(crate) fn proposed_config<'a>(
        &self,
        lookup: impl Fn(&str) -> Option<&'a str>,
    ) -> BalancerConfig {
        self.file_config.with_overrides(lookup)
    }

    /// Checks a change of the settings in `image`. The result normally comes from the offload
    /// thread. The planner runs here only if the change raced with another one or with an election.
    pub(crate) fn check_change(
        &self,
        image: &Image,
        proposed: &BalancerConfig,
        now: Instant,
    ) -> Result<(), BalancerRejection> {
        let current = self.config_in(image);
        if !adds_balancer_work(&current, proposed) {
            return Ok(());
        }
        let known = self.verdicts.iter().rev().find(|(it, at)| {
            it.current == current && it.proposed == *proposed && now.since(*at) < CHECK_WAIT_MAX
        });
        if let Some((verdict, _)) = known {
            return verdict.result.clone();
        }
        let snapshot = self.proposal_snapshot(image, proposed, now);
        check_balancer_work(&current, &snapshot)
    }

    /// Returns the status for the settings in `image`.
    pub(crate) fn status(&self, image: &Image, now: Instant) -> Status {
        let config = self.config_in(image);
        let plan = self.last_plan.as_ref();
        let plan =
            plan.filter(|it| it.config == config && now.since(it.planned_at) < STATUS_AGE_MAX);
        let without_plan = || Status {
            mode: config.mode.name().to_owned(),
            request: config.request.as_ref().map(|it| it.name().to_owned()),
            activity: match config.mode {
                BalancerMode::Off => Activity::Off,
                _ => Activity::Starting,
            },
            ..Status::default()
        };
        let plan = plan.filter(|_| config.mode != BalancerMode::Off);
        Status {
            unmet_request: self
                .unmet_request
                .iter()
                .take(UNMET_OBSTACLES_MAX)
                .cloned()
                .collect(),
            ..plan.map_or_else(without_plan, |it| it.status.clone())
        }
    }
}
