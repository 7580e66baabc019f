//! Groups of all types: the handlers of the group and offset APIs, and the records of
//! `__consumer_offsets`. The group state machine is in `group-core`.

mod cluster_snapshot;
pub(crate) mod consumer_group_describe;
pub(crate) mod consumer_group_heartbeat;
pub(crate) mod convert;
pub(crate) mod delete_groups;
pub(crate) mod deletion_audit;
pub(crate) mod describe_groups;
pub(crate) mod heartbeat;
pub(crate) mod jobs;
pub(crate) mod join_group;
pub(crate) mod leave_group;
pub(crate) mod list_groups;
pub(crate) mod offset_commit;
pub(crate) mod offset_delete;
pub(crate) mod offset_fetch;
pub(crate) mod offset_limits;
mod pattern;
mod regex_resolution;
pub(crate) mod share_group_describe;
pub(crate) mod share_group_heartbeat;
pub(crate) mod storage;
mod streams_convert;
pub(crate) mod streams_group_describe;
pub(crate) mod streams_group_heartbeat;
pub(crate) mod sync_group;

use group_core::Groups;

use crate::coordinator::CoordinatorRuntime;

/// The group coordinators of all `__consumer_offsets` partitions that this broker leads.
pub(crate) type GroupCoordinator = CoordinatorRuntime<Groups>;
