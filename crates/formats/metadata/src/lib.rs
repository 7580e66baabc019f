//! KRaft metadata records, and the metadata image that results from replaying them.
//!
//! An [`Image`] is the state of the cluster at one offset of the metadata log. It is immutable and
//! cheap to clone. [`replay`] applies [`Record`]s to an image, and returns the next image and a
//! [`Delta`] that describes the changes. Replay is the only way to change metadata, so all nodes
//! that replay the same log reach the same state. [`Image::records`] and [`Image::from_snapshot`]
//! convert an image to a snapshot and back.
//!
//! The crate is deterministic: it uses no clock, randomness or I/O, and iterates in sorted order.

#![deny(clippy::disallowed_methods, clippy::disallowed_types)]

mod agreed_retention;
mod delta;
mod directory_history;
mod features;
mod framing;
mod history;
mod image;
pub mod internal_topics;
mod level;
mod lineage;
mod node_features;
#[allow(
    unused_imports,
    unused_variables,
    unused_mut,
    clippy::all,
    reason = "all generated messages share one set of imports and arguments"
)]
#[allow(clippy::too_many_lines, reason = "generated code")]
pub mod records;
mod replay;
mod rewind;
mod rollback;
mod snapshot;
mod sorted_map;
mod unsupported;

pub use agreed_retention::{AGREED_RETENTION_KEY, RETENTION_PAUSED};
pub use delta::{BrokerChange, Delta, PartitionChange, RemovalCause, TopicChange, TopicRemoval};
pub use directory_history::{DirectoryAge, DirectoryHistory};
pub use features::{
    ConsumerProtocolUnavailable, GROUP_VERSION, KRAFT_VERSION, SHARE_VERSION, STREAMS_VERSION,
    TRANSACTION_VERSION, supported_features,
};
pub use history::{COMPARES_LOGS_KEY, HistoryStamp, StampCheck, Term};
pub use image::access::{AccessControl, AccessControlEntry, EntriesByPrincipal};
pub use image::brokers::{
    BrokerRegistration, ControllerRegistration, Endpoint, FeatureRange, INCOMPLETE_DIRECTORY,
    LOST_DIRECTORY, MIGRATING_DIRECTORY, SecurityProtocol, UNASSIGNED_DIRECTORY, blocks_leadership,
};
pub use image::configs::{Config, ConfigResource, ConfigResourceType};
pub use image::hosts::{AddressRange, HostPattern, ParseRangeError};
pub use image::migration::MigrationState;
pub use image::security::{QuotaEntity, SecurityAndQuotas};
pub use image::topics::{LeaderRecoveryState, PartitionRegistration, Topic, Topics};
pub use image::{
    ELIGIBLE_LEADER_REPLICAS_VERSION, Image, METADATA_VERSION, PRODUCER_ID_BLOCK_SIZE, Position,
};
pub use level::MetadataVersion;
pub use lineage::{Lineage, Run};
pub use node_features::{NODE_FEATURES_KEY, NodeFeatures, NodeRole};
pub use records::Record;
pub use replay::{ReplayError, ReplayErrorKind, replay};
pub use rewind::Rewind;
pub use rollback::{
    ACCEPTED_GAPS_SETTING, ACCEPTED_LOGS_SETTING, Rollback, TAKEOVER_ACCEPTS_LOSS_SETTING,
    TAKEOVER_SETTING, UNACCEPTED_ROLLBACK, missing_topics_record, unused_leader_epoch,
};
pub use sorted_map::SortedMap;
pub use unsupported::UnsupportedLevels;
