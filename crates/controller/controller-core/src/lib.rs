//! The controller's decision logic for brokers, topics, partitions and configurations.
//!
//! Each `decide_*` function takes a [`Cluster`] (the metadata image and the controller's settings),
//! a request and any other inputs it needs, and returns a [`Decision`]: the records to append and
//! the response to send. These functions change nothing themselves. A decision takes effect only
//! when its records are committed and replayed.
//!
//! This crate has no access to clocks or randomness (IDs and seeds are arguments), wire types or
//! error codes. Broker sessions and heartbeats are tracked by the `controller` crate, which passes
//! in the liveness information that a decision needs.

#![deny(clippy::disallowed_methods, clippy::disallowed_types)]

mod activation;
mod balancer;
mod brokers;
mod clocks;
mod configs;
mod decision;
mod delegation_tokens;
mod features;
mod partitions;
mod policy;
mod producer_ids;
mod scram;
mod tiering;
mod topics;

pub use activation::decide_activation;
pub use balancer::admission::{BalancerRejection, adds_balancer_work, check_balancer_work};
pub use balancer::history::BalancerHistory;
pub use balancer::progress::CopyProgress;
pub use balancer::sizes::{ReplicaSize, SizeReport, Sizes};
pub use balancer::snapshot::BalancerSnapshot;
pub use balancer::steps::{PlannedSteps, decide_balancer_steps};
pub use balancer::{PartitionId, final_replicas, initial_mode_record, live_balancer_config};
pub use balancer_core::STATUS_KEY as BALANCER_STATUS_KEY;
pub use brokers::controllers::{
    ControllerRegistrationRequest, UnregisterControllerError, decide_register_controller,
    decide_unregister_controller,
};
pub use brokers::directories::{
    AssignDirectoryError, DirectoryAssignment, decide_assign_replicas_to_directories,
};
pub use brokers::fence::{FenceOutcome, decide_fence};
pub use brokers::heartbeat::{
    BrokerState, Heartbeat, HeartbeatOutcome, Liveness, decide_heartbeat,
};
pub use brokers::register::{
    BrokerRegistrationRequest, RegisteredProcess, RegistrationContext, RegistrationError,
    RegistrationOutcome, StoredRuns, decide_register_broker,
};
pub use brokers::retention::decide_agreed_retention;
pub use brokers::unregister::{UnknownBroker, decide_unregister_broker};
pub use brokers::{StaleBrokerEpoch, check_broker_epoch};
pub use clocks::{ClusterTime, compare_clocks};
pub use configs::{
    AlterConfigError, AlterConfigResults, AlterOptions, ConfigAlteration, ConfigOperation,
    NewValues, VALUE_BYTES_MAX, decide_alter_configs, decide_incremental_alter_configs,
    incremental_values, needs_broker_validation, replacing_values,
};
pub use decision::Decision;
pub use delegation_tokens::{
    DelegationTokenError, NewDelegationToken, decide_create_delegation_token,
    decide_expire_delegation_token, decide_remove_expired_delegation_tokens,
    decide_renew_delegation_token, is_expired,
};
pub use features::{
    FeatureUpdate, UpdateFeaturesError, UpgradeType, decide_update_features, supported_features,
};
pub use partitions::comparison::LogReport;
pub use partitions::connectivity::{
    Connectivity, ConnectivityChanges, Suspicion, decide_unreachable_leaders, needs_silent_brokers,
};
pub use partitions::elect::{
    ElectLeaderError, ElectionTarget, ElectionType, PartitionsToElect, decide_elect_leaders,
};
pub use partitions::isr::{AlterPartitionError, IsrProposal, decide_alter_partitions};
pub use partitions::reassignment::{
    OngoingReassignment, ReassignError, ReassignResults, ReassignmentTarget,
    decide_alter_reassignments, list_reassignments,
};
pub use partitions::recall::RemovedLogList;
pub use partitions::recovery::{REPORT_TIMEOUT, Recoveries, decide_recoveries};
pub use partitions::sweep::{
    SweepOutcome, decide_leaders_for_leaderless, decide_preferred_leaders,
};
pub use policy::{Cluster, ClusterSettings};
pub use producer_ids::{AllocateProducerIdsError, ProducerIdBlock, decide_allocate_producer_ids};
pub use scram::{
    AlterScramError, AlterScramResults, SaltedPassword, ScramAlteration,
    decide_alter_scram_credentials,
};
pub use tiering::TieringError;
pub use topics::create::{
    CreateTopicError, CreateTopicResults, CreatedTopic, NewTopic, PARTITIONS_PER_REQUEST_MAX,
    decide_create_topics,
};
pub use topics::create_partitions::{
    CreatePartitionsError, NewPartitions, decide_create_partitions,
};
pub use topics::delete::{DeleteTopicError, decide_delete_topics};
pub use topics::place::PlacementError;
pub use topics::{AssignmentError, random_topic_id};
