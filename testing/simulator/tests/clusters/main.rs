//! Tests of whole clusters in the simulator. They form one binary, so that shared code is compiled
//! once.

// RENAME answers unsupported_requests
mod answers;
mod availability;
mod blocked_threads;
mod compacted;
mod coordinator_links;
mod corrupt_leader;
mod test_client;
// RENAME deleting topic_deletion
mod deleting;
// RENAME directories log_directories
mod directories;
mod disk_handover;
// RENAME duplicates duplicate_broker_id
mod duplicates;
mod dynamic_security;
mod failover;
mod follower_reads;
// RENAME forming bootstrap
mod forming;
mod groups;
mod health;
mod histories;
// RENAME in_sync isr
mod in_sync;
mod isolation;
// RENAME keeping disk_space
mod keeping;
mod lost_files;
mod lost_metadata;
// RENAME lost_names topic_recreation
mod lost_names;
mod node_user;
mod old_formats;
mod one_broker;
mod one_partition;
mod producing;
// RENAME reading client_requests
mod reading;
// RENAME releases rolling_upgrade
mod releases;
mod replication;
// RENAME secure scram
mod secure;
mod stepping_down;
mod storage_faults;
// RENAME story workload_fixture
mod story;
// RENAME unclean unclean_election
mod unclean;
mod unclean_recovery;
mod zookeeper;
