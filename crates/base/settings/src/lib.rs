//! Parses and validates Kafka's broker, topic and group settings.
//!
//! The `table` module defines every setting: its type, default, valid range, and whether Highwater
//! supports, ignores or rejects it. Validation, DescribeConfigs responses and `docs/CONFIG.md` are
//! all derived from that table. [`BrokerConfig`] and [`TopicConfig`] hold the typed values.
//!
//! A topic override takes precedence over a dynamic broker setting, then a dynamic cluster default,
//! the properties file, and finally the built-in default. This crate performs no I/O: files and
//! environment variables are read through [`HostEnvironment`].

#![deny(clippy::disallowed_methods, clippy::disallowed_types)]

mod authorization_server;
mod balancer;
mod broker;
mod cleaner;
mod consistency;
mod console;
mod consumer_groups;
mod cordon;
mod delegation_tokens;
mod derived_defaults;
mod describe;
mod differences;
mod empty;
mod error;
mod group_overrides;
mod group_values;
mod jaas;
mod jvm;
mod listener_prefix;
mod listener_reader;
mod listeners;
mod markdown;
mod migration;
mod node_listeners;
mod object_store;
mod properties;
mod providers;
mod quorum;
mod quotas;
mod raw_settings;
mod read;
mod remote_topic;
mod retention_defaults;
mod sasl;
mod secrets;
mod sections;
mod setting;
mod share_groups;
mod state_topics;
mod streams_groups;
mod table;
mod tiering;
mod tiering_rules;
mod tls;
mod tokens;
mod topic;
mod transactions;
mod unknown;
mod validate;
mod zookeeper;
mod zookeeper_tls;

pub use authentication::Secret;
pub use authorization_server::{AuthorizationServer, TokenEndpoint};
pub use balancer::{BalancerConfig, BalancerMode, BalancerRequest};
pub use broker::dynamic_security::{
    ListenerSettings, SecurityValues, applies_to_listener, is_security_password, security_setting,
};
pub use broker::password_encoder::PasswordEncoderConfig;
pub use broker::{
    BrokerConfig, ConfigReport, GroupConfig, LogConfig, NetworkConfig, OffsetsConfig, QuorumConfig,
    ReplicaConfig,
};
pub use cleaner::CleanerConfig;
pub use console::ConsoleConfig;
pub use consumer_groups::{ConsumerGroupConfig, EffectiveGroupConfig, MigrationPolicy};
pub use delegation_tokens::DelegationTokensConfig;
pub use describe::{
    Lookup, SettingDescription, Source, Synonym, describe_broker, describe_broker_default,
    describe_group, describe_topic, ignored_reason,
};
pub use differences::{Difference, non_default_settings, non_kafka_defaults};
pub use error::{ConfigError, Warning};
pub use group_overrides::GroupLimits;
pub use jaas::{JaasFile, LoginModule};
pub use jvm::{AppliedJvmOptions, apply_jvm_options, resolve_client};
pub use listeners::{Listener, SecurityProtocol, format_address, split_address};
pub use markdown::markdown;
pub use object_store::{AccessKey, ObjectStoreConfig, S3Bucket, StoreBackend, StoreCredentials};
pub use properties::{Properties, PropertiesError};
pub use providers::{HostEnvironment, resolve};
pub use quorum::{Roles, Voter};
pub use quotas::{QuotaConfig, QuotaWindows};
pub use remote_topic::{RemoteTopicSettings, RestoreSource};
pub use retention_defaults::{DEFAULT_POLICY_KEY, RETENTION_DEFAULT_KEYS, RetentionDefaults};
pub use sasl::{SaslConfig, SaslUses};
pub use secrets::{HIDDEN, embedded_keys, hide_secret, may_hold_secret};
pub use setting::{Check, Importance, Kind, Scope, Setting, Treatment, UpdateMode};
pub use share_groups::{DeliveryConfig, OffsetReset, ShareGroupConfig};
pub use state_topics::StateTopicConfig;
pub use streams_groups::{EffectiveStreamsConfig, StreamsGroupConfig};
pub use table::{
    broker_setting, broker_settings, find_broker_setting, group_setting, group_settings,
    topic_setting, topic_settings,
};
pub use tiering::TieringSettings;
pub use tiering_rules::{local_retention_errors, validate_topic_tiering};
pub use tls::{AllowedChanges, ClientAuth, KeySource, TlsConfig, TlsUses, TrustSource};
pub use tokens::{KeysEndpoint, SigningKeys, TokenConfig};
pub use topic::{CleanupPolicy, Compression, TimestampType, TopicConfig};
pub use transactions::TransactionsConfig;
pub use validate::{
    DynamicScope, corrected_topic_value, raised_topic_minimum, validate_broker_dynamic,
    validate_topic, validate_topic_overrides,
};
pub use zookeeper::{ZookeeperConfig, ZookeeperLogin};
pub use zookeeper_tls::ZookeeperTls;

#[cfg(test)]
mod tests;
