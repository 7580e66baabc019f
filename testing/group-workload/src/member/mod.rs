//! A member across its restarts, and the faults that interrupt it.

mod assignor;
mod classic;
mod commits;
mod consumer;
mod process;
mod session;
mod streams;

use std::time::Duration;

use bytes::Bytes;

use crate::group::{Context, SharedState};
use crate::wire::{RequestFailure, Step};
use commits::Commit;
use process::{Outcome, Process};
use session::Session;

#[derive(Debug)]
pub(crate) struct Member {
    /// The index of the member's plan.
    index: usize,
    process: Option<Process>,
    /// The end of the current pause, backoff or downtime.
    resume_at: Duration,
    start_count: u32,
    /// The suffix of the instance ID.
    instance_number: u32,
    /// A stale commit to send in the name of the previous process.
    predecessor_commit: Option<Commit>,
}

impl Member {
    pub(crate) fn new(index: usize) -> Self {
        Self {
            index,
            process: None,
            resume_at: Duration::ZERO,
            start_count: 0,
            instance_number: 0,
            predecessor_commit: None,
        }
    }

    pub(crate) fn session(&self) -> Option<&Session> {
        self.process.as_ref().map(|process| &process.session)
    }

    /// Returns the session if it uses its final protocol, and its latest heartbeat was stable and
    /// sent after `since`.
    pub(crate) fn stable_session(&self, shared: &SharedState, since: Duration) -> Option<&Session> {
        let session = self.session()?;
        let is_final = session.protocol == shared.planned_protocol(self.index, since);
        (is_final && session.stable_heartbeat?.sent_at >= since).then_some(session)
    }

    pub(crate) fn next_step(&mut self, context: &mut Context<'_>) -> Step {
        if context.now < self.resume_at {
            return Step::Wait(self.resume_at - context.now);
        }
        let Some(process) = &mut self.process else {
            self.start_process(context);
            return self.next_step(context);
        };
        match process.next_step(context) {
            Step::Wait(pause) => self.inject_fault(context).unwrap_or(Step::Wait(pause)),
            request => request,
        }
    }

    fn start_process(&mut self, context: &mut Context<'_>) {
        let (index, plan) = (self.index, context.shared.plan.members[self.index].clone());
        self.start_count += 1;
        let instance_id = format!("instance-{index}-{}", self.instance_number);
        let member_id = format!("{}-{index}-{}", context.shared.plan.name, self.start_count);
        let subscription = context.choose(plan.subscriptions.iter().copied());
        let session = Session::new(
            context.shared.planned_protocol(index, context.now),
            plan.is_static.then(|| instance_id.into()),
            subscription.expect("the plan has a subscription"),
        );
        let commit = self.predecessor_commit.take();
        self.process = Some(Process::new(session, member_id, &plan, commit, context));
    }

    /// Sometimes interrupts an idle process. Returns the step that replaces its wait.
    fn inject_fault(&mut self, context: &mut Context<'_>) -> Option<Step> {
        let process = self.process.as_mut()?;
        let session = &mut process.session;
        if session.protocol != context.shared.planned_protocol(self.index, context.now)
            || context.should_inject_fault(1)
        {
            tracing::debug!("{} shuts down", session.member_id);
            if let Some(request) = process.start_leaving(context) {
                return Some(request);
            }
            self.stop_process(2_000, context);
        } else if context.should_inject_fault(1) {
            tracing::debug!("{} crashes", session.member_id);
            self.stop_process(8_000, context);
        } else if context.should_inject_fault(1) {
            tracing::debug!("{} pauses", session.member_id);
            self.resume_at = context.now + context.random_millis(1_000, 9_000);
        } else {
            if context.should_inject_fault(2) {
                let subscriptions = context.shared.plan.members[self.index]
                    .subscriptions
                    .clone();
                session.subscription = context.choose(subscriptions)?;
            }
            return None;
        }
        Some(Step::Wait(self.resume_at - context.now))
    }

    fn stop_process(&mut self, downtime_ms_max: u64, context: &mut Context<'_>) {
        if let Some(mut process) = self.process.take() {
            process.session.release_all(context);
        }
        self.resume_at = context.now + context.random_millis(100, downtime_ms_max);
    }

    pub(crate) fn on_response(
        &mut self,
        response: Result<Bytes, RequestFailure>,
        context: &mut Context<'_>,
    ) {
        let process = self.process.as_mut().expect("a request is in flight");
        let outcome = match response {
            Ok(response) => process.on_response(response, context),
            Err(failure) => process.on_failure(failure, context),
        };
        match outcome {
            Outcome::Continue => return,
            Outcome::RetryAfterBackoff => {
                self.resume_at = context.now + context.random_millis(50, 400);
                return;
            }
            Outcome::Exit => {}
            Outcome::Left(commit) => self.predecessor_commit = Some(commit),
            Outcome::AbandonInstanceId => self.instance_number += 1,
        }
        self.stop_process(2_000, context);
    }
}
