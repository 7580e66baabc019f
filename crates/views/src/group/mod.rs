//! Consumer groups: their members and lag, the cause of the lag, offset resets and deletion.

mod delete;
mod describe;
mod explain;
mod figures;
mod list;
mod reset;

pub use delete::{DeletedGroups, GroupLoss, preview_deletion};
pub use describe::{GroupDescription, GroupMemberView, GroupPartition, describe};
pub use explain::{GroupExplanation, GroupSample, LagFinding, LaggingPartition};
pub use figures::{LagFigures, UNKNOWN};
pub use list::{GroupList, GroupSummary, measure_lag};
pub use reset::{OffsetChange, ResetPlan, ResetRequest, ResetScope, ResetTarget, plan_reset};

use crate::failure::REJECTED;
use crate::{Failure, humanize};

/// Returns the failure for a change that requires an empty group.
fn active_group_error(group: &str, members: usize, consequence: &str) -> Failure {
    let members = humanize::count(members, "active member");
    Failure::new(
        REJECTED,
        format!("group {group:?} has {members}, so {consequence}"),
        "Stop the group's consumers first; `highwater group describe` shows them.",
    )
}
