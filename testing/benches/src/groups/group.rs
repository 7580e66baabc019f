//! Runs the members of one consumer group, each on its own thread and connection, and observes
//! their progress.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::sync::mpsc::{self, Sender};
use std::thread::{self, JoinHandle};
use std::time::Instant;

use codec::Text;
use conformance::Failure;
use conformance::clients::wire::Connection;
use conformance::harness::cluster::until;
use protocol::ErrorCode;
use protocol::messages::consumer_group_describe::{ConsumerGroupDescribeRequest, DescribedGroup};

use super::STEP_TIMEOUT;
use super::member::{GroupConfig, Member, MemberStatus, SharedStatus};
use crate::requests::open_connections;

const DESCRIBE_VERSION: i16 = 0;
const MEMBER_STACK_BYTES: usize = 256 << 10;

/// Members that are connected to the coordinator but have not joined yet. Connecting is kept out of
/// the measurement, because a full accept queue would add TCP retransmission delays to it.
pub(super) struct ConnectedMembers {
    config: Arc<GroupConfig>,
    partition_count: usize,
    members: Vec<Member>,
}

impl ConnectedMembers {
    /// Connects members that subscribe to `topics`, given as names and partition counts.
    pub(super) fn connect(
        bootstrap: &str,
        group_id: &str,
        topics: &[(String, i32)],
        member_count: usize,
    ) -> Result<Self, Failure> {
        let config = Arc::new(GroupConfig {
            group_id: Text::from(group_id),
            topics: topics.iter().map(|(name, _)| Text::from(&**name)).collect(),
            brokers: bootstrap.split(',').map(str::to_owned).collect(),
        });
        // The coordinator reports that the group does not exist only after it has loaded its state.
        until(
            STEP_TIMEOUT,
            "the coordinator is ready",
            || match describe_group(&config)?.error_code {
                code if code == ErrorCode::GroupIdNotFound.code() => Ok(Some(())),
                code => Err(format!("ConsumerGroupDescribe returned error code {code}")),
            },
        )?;
        let coordinator = until(STEP_TIMEOUT, "the coordinator is known", || {
            config.find_coordinator(0).map(Some)
        })?;
        let members = open_connections(&coordinator, member_count)?
            .into_iter()
            .enumerate()
            .map(|(number, connection)| Member::new(Arc::clone(&config), number, connection))
            .collect();
        Ok(Self {
            config,
            partition_count: topics.iter().map(|&(_, count)| count as usize).sum(),
            members,
        })
    }

    pub(super) fn join(self) -> Result<RunningGroup, Failure> {
        let mut members = Vec::new();
        for member in self.members {
            let (stop, stop_receiver) = mpsc::channel();
            let status = member.status();
            let thread = thread::Builder::new()
                .stack_size(MEMBER_STACK_BYTES)
                .spawn(move || member.run(&stop_receiver))
                .map_err(|error| format!("cannot start a member's thread: {error}"))?;
            members.push(RunningMember {
                status,
                stop,
                thread,
            });
        }
        Ok(RunningGroup {
            config: self.config,
            partition_count: self.partition_count,
            members,
        })
    }
}

struct RunningMember {
    status: SharedStatus,
    /// Dropping the sender makes the member leave.
    stop: Sender<()>,
    thread: JoinHandle<Result<(), Failure>>,
}

pub(super) struct RunningGroup {
    config: Arc<GroupConfig>,
    partition_count: usize,
    members: Vec<RunningMember>,
}

/// The state in which all members have acknowledged a complete, balanced assignment.
pub(super) struct StableAssignment {
    pub(super) epoch: i32,
    /// When the last member reached this state.
    pub(super) reached_at: Instant,
}

impl RunningGroup {
    /// Returns one value from the status of each member.
    pub(super) fn read_statuses<T>(&self, read: impl Fn(&MemberStatus) -> T) -> Vec<T> {
        let statuses = self.members.iter().map(|member| &member.status);
        statuses.map(|status| read(&status.lock())).collect()
    }

    /// Waits until `probe` returns a value. Fails early if a member fails.
    pub(super) fn wait_until<T>(
        &mut self,
        condition: &str,
        probe: impl Fn(&Self) -> Option<T>,
    ) -> Result<T, Failure> {
        until(STEP_TIMEOUT, condition, || {
            match self
                .members
                .iter()
                .position(|member| member.thread.is_finished())
            {
                Some(position) => {
                    let member = self.members.swap_remove(position);
                    Ok(join_thread(member.thread).err().map(Err))
                }
                None => Ok(probe(self).map(Ok)),
            }
        })?
    }

    /// Waits for a stable assignment. This reads only the members' state, so that the measurement
    /// adds no work to the broker.
    pub(super) fn wait_until_stable(&mut self) -> Result<StableAssignment, Failure> {
        self.wait_until("the assignment is stable", Self::find_stable_assignment)
    }

    fn find_stable_assignment(&self) -> Option<StableAssignment> {
        let epoch = self.members.first()?.status.lock().epoch;
        let min_load = self.partition_count / self.members.len();
        let mut owned = BTreeSet::new();
        let mut reached_at = None;
        for member in &self.members {
            let status = member.status.lock();
            let load: usize = status.assignment.values().map(Vec::len).sum();
            // An unbalanced assignment predates the last join, so another one will follow.
            if status.epoch != epoch || !(min_load..=min_load + 1).contains(&load) {
                return None;
            }
            for (&topic, partitions) in &status.assignment {
                if !partitions.iter().all(|&index| owned.insert((topic, index))) {
                    return None;
                }
            }
            reached_at = reached_at.max(Some(status.settled_at?));
        }
        let reached_at = reached_at.filter(|_| owned.len() == self.partition_count)?;
        Some(StableAssignment { epoch, reached_at })
    }

    /// Returns whether the coordinator describes the group as stable, with all members at `epoch`.
    pub(super) fn is_described_as_stable(&self, epoch: i32) -> Result<bool, Failure> {
        let group = describe_group(&self.config)?;
        if group.error_code != 0 {
            return Err(format!(
                "ConsumerGroupDescribe failed with error {}",
                group.error_code
            ));
        }
        Ok(&*group.group_state == "Stable"
            && group.group_epoch == epoch
            && group.assignment_epoch == epoch
            && group.members.len() == self.members.len()
            && group
                .members
                .iter()
                .all(|member| member.member_epoch == epoch))
    }

    /// Makes all members leave, and waits until they have.
    pub(super) fn leave(self) -> Result<(), Failure> {
        let mut threads = Vec::new();
        for member in self.members {
            drop(member.stop);
            threads.push(member.thread);
        }
        threads.into_iter().try_for_each(join_thread)
    }
}

fn join_thread(thread: JoinHandle<Result<(), Failure>>) -> Result<(), Failure> {
    thread.join().map_err(|_| "a member panicked")?
}

fn describe_group(config: &GroupConfig) -> Result<DescribedGroup, Failure> {
    // One of the brokers may have been killed.
    let coordinator = config
        .find_coordinator(0)
        .or_else(|_| config.find_coordinator(1))?;
    let request = ConsumerGroupDescribeRequest {
        group_ids: vec![config.group_id.clone()],
        include_authorized_operations: false,
    };
    let mut response = Connection::open(&coordinator)?.call(DESCRIBE_VERSION, &request)?;
    response
        .groups
        .pop()
        .ok_or_else(|| "ConsumerGroupDescribe returned no group".to_owned())
}
