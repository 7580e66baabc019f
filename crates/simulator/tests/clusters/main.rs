//! Whole clusters in the simulated environment. The tests are one program, so that their common code is compiled once.

mod answers;
mod asking;
mod compacted;
mod deleting;
mod directories;
mod duplicates;
mod failover;
mod follower_reads;
mod forming;
mod groups;
mod histories;
mod in_sync;
mod keeping;
mod lost_metadata;
mod lost_names;
mod old_formats;
mod one_broker;
mod producing;
mod reading;
mod releases;
mod replication;
mod secure;
mod storage_faults;
mod story;
mod unclean;
mod zookeeper;
