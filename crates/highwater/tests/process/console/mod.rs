//! Tests the web console and the HTTP API against running clusters.

mod harness;

mod broker_listener;
mod cluster;
mod commands;
mod defences;
mod groups;
mod matrix;
mod previews;
mod records;
mod restrictions;
mod security;
mod timeline;
mod topics;
mod validation;
