//! Runs the clients of a [`Workload`] as simulated clients.

use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use bytes::Bytes;
use environment::CallError;
use group_workload::{Destination, Group, GroupPlan, RequestFailure, Step, Workload};
use metadata::Image;
use types::{BrokerId, Instant};

use super::{ClientRequest, Clients, Context, Task, TaskAction};

/// The request timeout, which must be longer than a classic rebalance.
const REQUEST_TIMEOUT: Duration = Duration::from_secs(7);

/// A running group. Clones refer to the same group.
#[derive(Debug)]
pub struct GroupHandle<W: ?Sized = Group>(Arc<Mutex<W>>);

impl<W: ?Sized> Clone for GroupHandle<W> {
    fn clone(&self) -> Self {
        Self(Arc::clone(&self.0))
    }
}

impl<W: Workload + ?Sized> GroupHandle<W> {
    pub fn lock(&self) -> MutexGuard<'_, W> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Ends the client faults and protocol changes.
    pub fn settle(&self, now: Instant) {
        self.lock().settle(elapsed_time(now));
    }
}

impl<W: Workload + 'static> GroupHandle<W> {
    pub(crate) fn to_workload(&self) -> GroupHandle<dyn Workload> {
        GroupHandle(self.0.clone())
    }
}

impl GroupHandle {
    /// Copies the state of the named topics from `image` to the members' metadata.
    pub fn update_topics(&self, image: &Image, names: &[&'static str]) {
        let mut group = self.lock();
        for &name in names {
            match image.topic(name) {
                Some(topic) => group.set_topic(name, topic.id, topic.partitions.len() as i32),
                None => group.remove_topic(name),
            }
        }
    }
}

impl Clients {
    /// Adds one client for each member of a group.
    pub fn start_group_members(&self, plan: GroupPlan) -> GroupHandle {
        self.start_group_workload(Group::new(plan))
    }

    pub(crate) fn start_group_workload<W: Workload + 'static>(
        &self,
        workload: W,
    ) -> GroupHandle<W> {
        let client_count = workload.client_count();
        let group = GroupHandle(Arc::new(Mutex::new(workload)));
        for index in 0..client_count {
            let group = group.to_workload();
            self.add_task(Box::new(MemberTask { group, index }));
        }
        group
    }
}

fn elapsed_time(now: Instant) -> Duration {
    now.since(Instant(0))
}

struct MemberTask {
    group: GroupHandle<dyn Workload>,
    index: usize,
}

impl Task for MemberTask {
    fn next_action(&mut self, context: &mut Context<'_>) -> TaskAction {
        let now = elapsed_time(context.now.instant);
        let random = &mut |end| context.random.below(end);
        let (destination, frame) = match self.group.lock().next_step(self.index, now, random) {
            Step::Wait(pause) => return TaskAction::Wait(pause),
            Step::Send(destination, frame) => (destination, frame),
        };
        TaskAction::Send(ClientRequest {
            to: match destination {
                Destination::AnyBroker => context.shared.random_broker(context.random),
                Destination::Broker(id) => BrokerId(id),
            },
            frame,
            timeout: REQUEST_TIMEOUT,
        })
    }

    fn on_response(
        &mut self,
        context: &mut Context<'_>,
        outcome: Result<Bytes, CallError>,
    ) -> Duration {
        let response = outcome.map_err(|error| match error {
            CallError::Refused | CallError::Unsupported => RequestFailure::NotSent,
            CallError::Disconnected | CallError::TimedOut => RequestFailure::Unanswered,
        });
        let now = elapsed_time(context.now.instant);
        let random = &mut |end| context.random.below(end);
        (self.group.lock()).on_response(self.index, response, now, random);
        Duration::from_millis(1)
    }
}
