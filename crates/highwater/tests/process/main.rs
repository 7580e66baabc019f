//! Tests that run the `highwater` binary as a user would.

#![allow(clippy::too_many_lines, reason = "tests")]

mod balancer;
mod console;
mod consumer_groups;
mod container_variables;
mod deployments;
mod dynamic_security;
mod effects;
mod failed_logins;
mod health;
mod maintenance;
mod nodes;
mod open_files;
#[cfg(debug_assertions)]
mod panics;
mod permissions;
mod polling;
mod record_commands;
mod refused_starts;
mod routine_tasks;
mod running;
mod sasl;
mod strays;
mod tls;
mod version;
