//! Partition state changes: ISR, ELR, leader election and reassignment.

pub(crate) mod change;
pub(crate) mod comparison;
pub(crate) mod connectivity;
pub(crate) mod elect;
pub(crate) mod election;
mod epoch_ahead;
pub(crate) mod invariants;
pub(crate) mod isr;
pub(crate) mod leadership;
pub(crate) mod min_isr;
pub(crate) mod reassignment;
pub(crate) mod recall;
pub(crate) mod recovery;
pub(crate) mod rewind;
pub(crate) mod rollback;
pub(crate) mod sweep;
