//! Tests of consumer groups (KIP-848).

mod clients;
mod fixture;
mod heartbeat;
mod history;
mod jobs;
mod migration;
mod offsets;
mod storage;
