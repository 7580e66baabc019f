//! The test suites. [`crate::cli`] has a command for each.

pub mod budgets;
pub mod chaos;
pub mod checks;
pub mod cluster_input;
pub mod differential;
pub mod disks;
pub mod failover;
pub mod interop;
pub mod main_job;
pub mod mission;
pub mod packages;
pub mod permissions;
pub mod procedures;
pub mod programs;
pub mod quotas;
pub mod real_data;
pub mod released;
pub mod riders;
pub mod smoke;
pub mod soak;
pub mod takeover;
pub mod third_party;
pub mod upgrade;
pub mod znodes;
