//! The test suites. [`crate::cli`] has a command for each.

pub mod balancer;
pub mod budgets;
pub mod checks;
pub mod cluster_input;
pub mod differential;
pub mod disks;
pub mod faults;
pub mod interop;
pub mod kubernetes;
pub mod lag;
pub mod migration;
pub mod packages;
pub mod permissions;
pub mod procedures;
pub mod programs;
pub mod quotas;
pub mod released;
pub mod rolling;
pub mod smoke;
pub mod soak;
pub mod takeover;
pub mod third_party;
pub mod tiering;
pub mod upgrade;
pub mod voters;
pub mod znodes;
