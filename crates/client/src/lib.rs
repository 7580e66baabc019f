//! A small blocking Kafka client for administration, producing and consuming.
//!
//! [`Cluster`] owns the broker connections and the cached metadata, and has one method for each
//! administrative operation. [`Producer`], [`Fetcher`] and [`Membership`] build on it. Most
//! operations send one request at a time from the calling thread.
//!
//! The client uses the same protocol crates as the broker, and works with Kafka 3.0 and later.

mod acls;
mod admin;
mod authorized_operations;
mod balancer;
mod broker_settings;
mod certificates;
mod cluster;
mod configs;
mod connection;
mod delete_records;
mod directory_moves;
mod disk_usage;
mod error;
mod failover;
mod features;
mod fetcher;
mod group;
mod group_admin;
mod group_description;
mod health;
mod hidden_topics;
mod high_watermarks;
mod inspection;
pub mod lag;
mod log_statistics;
mod losses;
mod nodes;
mod parallel;
mod partitions;
mod probe;
mod problems;
mod producer;
mod quorum;
mod quotas;
mod share_admin;
mod share_consumer;
mod stop_check;
mod stream;
mod streams_description;
mod tiering;
mod timeline;
mod tokens;
mod topic_reader;
mod transactions;
mod users;

pub use admin::{
    ChangeMode, CreatedTopic, IsolationLevel, NewTopic, OffsetSpec, PartitionState, TopicOffsets,
    TopicPartitions, TopicState,
};
pub use authorized_operations::{AclOperation, AuthorizedOperations};
pub use broker_settings::BrokerSettings;
pub use cluster::{Broker, Cluster, Options};
pub use configs::{ConfigChange, ConfigEntry, ConfigSynonym, Resource};
pub use delete_records::DeletionResults;
pub use disk_usage::{DirectoryUsage, DiskUsage, ReplicaSize};
pub use error::ClientError;
pub use features::{ClusterFeatures, FeatureDirection};
pub use fetcher::{AbortedFilter, FetchedRecord, Fetcher, PositionReset};
pub use group::Membership;
pub use group_admin::{GroupListing, ListedGroup};
pub use group_description::{GroupMember, GroupState, GroupType};
pub use health::{FailureTolerance, PartitionHealth};
pub use inspection::{BrokerReport, BrokerReports, ElectionConditions, KeptRecords};
pub use log_statistics::LogSizes;
pub use losses::Loss;
pub use nodes::{LogDirectoryState, RegisteredBroker, StoredReplica};
pub use partitions::{Election, PartitionName, PartitionResults, Reassignment};
pub use probe::{EpochEnd, ReplicaLog};
pub use problems::ReplicaProblem;
pub use producer::{DeliveryStats, NewRecord, Producer, ProducerOptions};
pub use quorum::{Quorum, QuorumReplica};
pub use quotas::{EntityPart, Quota, QuotaChange};
pub use share_consumer::ShareConsumer;
pub use stop_check::{StopCheckError, StopReport};
pub use tiering::TopicTiers;
pub use tokens::DelegationToken;
pub use topic_reader::{
    FetchedBatches, PartitionFetch, READER_BATCH_BYTES_MAX, READER_FETCH_BYTES_MAX,
    ResultsByPartition, TopicReader,
};
pub use transactions::{ReadableOffsets, TransactionState};
pub use users::{SaltedPassword, UserCredential};
