//! The classic protocol: members join, the leader assigns, and a generation lasts until somebody comes or goes.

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

/// One group at one moment, with what a change of it may touch beside it.
pub(crate) struct GroupStep<'a, 'b> {
    pub(crate) settings: &'a GroupSettings,
    pub(crate) group: &'a mut Group,
    pub(crate) timers: &'a mut Timers,
    pub(crate) step: &'a mut Step<'b, Groups>,
}

impl GroupStep<'_, '_> {
    /// A generation is committed with what its members are assigned, or with the new id of a static member.
    pub(crate) fn committed(&mut self, generation: &GroupMetadata) {
        self.assigned(generation);
        for member in &generation.members {
            self.replaced(&member.member);
        }
    }

    /// What [`GroupStep::committed`] would have done cannot be done.
    pub(crate) fn not_committed(&mut self, generation: &GroupMetadata, error: GroupError) {
        self.not_assigned(generation.generation, error);
        for member in &generation.members {
            self.not_replaced(&member.member, error);
        }
    }

    fn refuse_join(&mut self, ticket: Ticket, member: MemberId, error: GroupError) {
        refuse_join(self.step, ticket, member, error);
    }
}

pub(crate) fn refuse_join(
    step: &mut Step<'_, Groups>,
    ticket: Ticket,
    member: MemberId,
    error: GroupError,
) {
    step.answer_now(ticket, Answer::Join(Err(JoinRefused { member, error })));
}
