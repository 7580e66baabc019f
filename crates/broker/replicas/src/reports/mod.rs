//! State that a broker reports to the controller: directory assignments, replicas that must not
//! lead, log end offsets and unreachable leaders.

pub(crate) mod branches;
pub(crate) mod closed_listeners;
pub mod directory_assignments;
pub mod leader_probes;
pub mod log_reports;
pub(crate) mod withdrawals;
