//! The classic rebalance protocol: members join, the leader computes the assignment, and the
//! generation lasts until membership changes.

mod group;
mod join;
mod member;
mod rebalance;
mod subscription;
mod sync;
mod timers;

use coordinator_core::{Step, Ticket};

use crate::{Answer, GroupError, GroupMetadata, GroupSettings, Groups, JoinRefused, MemberId};

pub(crate) use group::Group;
pub use group::GroupState;
pub(crate) use sync::nobody_left;
pub(crate) use timers::{Timer, Timers};

/// Mutable access to one group and the shared state that an operation on it needs.
pub(crate) struct GroupStep<'a, 'b> {
    pub(crate) settings: &'a GroupSettings,
    pub(crate) group: &'a mut Group,
    pub(crate) timers: &'a mut Timers,
    pub(crate) step: &'a mut Step<'b, Groups>,
}

impl GroupStep<'_, '_> {
    /// Handles a committed group record, which holds new assignments or a static member's new ID.
    // RENAME committed on_committed
    pub(crate) fn committed(&mut self, generation: &GroupMetadata) {
        self.assigned(generation);
        for member in &generation.members {
            self.replaced(&member.member);
        }
    }

    /// Handles a group record that could not be committed.
    // RENAME not_committed on_write_failed
    pub(crate) fn not_committed(&mut self, generation: &GroupMetadata, error: GroupError) {
        self.not_assigned(generation.generation, error);
        for member in &generation.members {
            self.not_replaced(&member.member, error);
        }
    }

    // RENAME refuse_join reject_join
    fn refuse_join(&mut self, ticket: Ticket, member: MemberId, error: GroupError) {
        refuse_join(self.step, ticket, member, error);
    }
}

// RENAME refuse_join reject_join
pub(crate) fn refuse_join(
    step: &mut Step<'_, Groups>,
    ticket: Ticket,
    member: MemberId,
    error: GroupError,
) {
    step.answer_now(ticket, Answer::Join(Err(JoinRefused { member, error })));
}
