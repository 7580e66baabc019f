//! Metadata records: one module per record type, and the [`Record`] enum.

pub mod abort_transaction;
pub mod access_control_entry;
pub mod begin_transaction;
pub mod broker_registration_change;
pub mod clear_elr;
pub mod client_quota;
pub mod config;
pub mod delegation_token;
pub mod end_transaction;
pub mod feature_level;
pub mod fence_broker;
pub mod no_op;
pub mod partition;
pub mod partition_change;
pub mod producer_ids;
pub mod register_broker;
pub mod register_controller;
pub mod remove_access_control_entry;
pub mod remove_delegation_token;
pub mod remove_topic;
pub mod remove_user_scram_credential;
pub mod topic;
pub mod unfence_broker;
pub mod unregister_broker;
pub mod unregister_controller;
pub mod user_scram_credential;
pub mod zk_migration_state;
pub use abort_transaction::AbortTransactionRecord;
pub use access_control_entry::AccessControlEntryRecord;
pub use begin_transaction::BeginTransactionRecord;
pub use broker_registration_change::BrokerRegistrationChangeRecord;
use bytes::Bytes;
pub use clear_elr::ClearElrRecord;
pub use client_quota::{ClientQuotaRecord, EntityData};
use codec::{DecodeError, EncodeError, Message, Problem, Reader, Writer};
pub use config::ConfigRecord;
pub use delegation_token::DelegationTokenRecord;
pub use end_transaction::EndTransactionRecord;
pub use feature_level::FeatureLevelRecord;
pub use fence_broker::FenceBrokerRecord;
pub use no_op::NoOpRecord;
pub use partition::{PartitionRecord, RecordedBranch};
pub use partition_change::PartitionChangeRecord;
pub use producer_ids::ProducerIdsRecord;
pub use register_broker::{BrokerEndpoint, BrokerFeature, RegisterBrokerRecord};
pub use register_controller::{ControllerEndpoint, ControllerFeature, RegisterControllerRecord};
pub use remove_access_control_entry::RemoveAccessControlEntryRecord;
pub use remove_delegation_token::RemoveDelegationTokenRecord;
pub use remove_topic::RemoveTopicRecord;
pub use remove_user_scram_credential::RemoveUserScramCredentialRecord;
pub use topic::TopicRecord;
pub use unfence_broker::UnfenceBrokerRecord;
pub use unregister_broker::UnregisterBrokerRecord;
pub use unregister_controller::UnregisterControllerRecord;
pub use user_scram_credential::UserScramCredentialRecord;
pub use zk_migration_state::ZkMigrationStateRecord;

/// A record of the metadata log.
#[derive(Clone, Debug, PartialEq)]
pub enum Record {
    /// Record 0.
    RegisterBroker(RegisterBrokerRecord),
    /// Record 1.
    UnregisterBroker(UnregisterBrokerRecord),
    /// Record 2.
    Topic(TopicRecord),
    /// Record 3.
    Partition(PartitionRecord),
    /// Record 4.
    Config(ConfigRecord),
    /// Record 5.
    PartitionChange(PartitionChangeRecord),
    /// Record 7.
    FenceBroker(FenceBrokerRecord),
    /// Record 8.
    UnfenceBroker(UnfenceBrokerRecord),
    /// Record 9.
    RemoveTopic(RemoveTopicRecord),
    /// Record 10.
    DelegationToken(DelegationTokenRecord),
    /// Record 11.
    UserScramCredential(UserScramCredentialRecord),
    /// Record 12.
    FeatureLevel(FeatureLevelRecord),
    /// Record 14.
    ClientQuota(ClientQuotaRecord),
    /// Record 15.
    ProducerIds(ProducerIdsRecord),
    /// Record 17.
    BrokerRegistrationChange(BrokerRegistrationChangeRecord),
    /// Record 18.
    AccessControlEntry(AccessControlEntryRecord),
    /// Record 19.
    RemoveAccessControlEntry(RemoveAccessControlEntryRecord),
    /// Record 20.
    NoOp(NoOpRecord),
    /// Record 21.
    ZkMigrationState(ZkMigrationStateRecord),
    /// Record 22.
    RemoveUserScramCredential(RemoveUserScramCredentialRecord),
    /// Record 23.
    BeginTransaction(BeginTransactionRecord),
    /// Record 24.
    EndTransaction(EndTransactionRecord),
    /// Record 25.
    AbortTransaction(AbortTransactionRecord),
    /// Record 26.
    RemoveDelegationToken(RemoveDelegationTokenRecord),
    /// Record 27.
    RegisterController(RegisterControllerRecord),
    /// Record 28.
    ClearElr(ClearElrRecord),
    /// Record 29.
    UnregisterController(UnregisterControllerRecord),
}

impl Record {
    /// Returns the numeric record type.
    #[must_use]
    pub fn kind(&self) -> i16 {
        match self {
            Self::RegisterBroker(_) => 0,
            Self::UnregisterBroker(_) => 1,
            Self::Topic(_) => 2,
            Self::Partition(_) => 3,
            Self::Config(_) => 4,
            Self::PartitionChange(_) => 5,
            Self::FenceBroker(_) => 7,
            Self::UnfenceBroker(_) => 8,
            Self::RemoveTopic(_) => 9,
            Self::DelegationToken(_) => 10,
            Self::UserScramCredential(_) => 11,
            Self::FeatureLevel(_) => 12,
            Self::ClientQuota(_) => 14,
            Self::ProducerIds(_) => 15,
            Self::BrokerRegistrationChange(_) => 17,
            Self::AccessControlEntry(_) => 18,
            Self::RemoveAccessControlEntry(_) => 19,
            Self::NoOp(_) => 20,
            Self::ZkMigrationState(_) => 21,
            Self::RemoveUserScramCredential(_) => 22,
            Self::BeginTransaction(_) => 23,
            Self::EndTransaction(_) => 24,
            Self::AbortTransaction(_) => 25,
            Self::RemoveDelegationToken(_) => 26,
            Self::RegisterController(_) => 27,
            Self::ClearElr(_) => 28,
            Self::UnregisterController(_) => 29,
        }
    }

    /// Returns Kafka's name for the record type.
    #[must_use]
    pub fn name(&self) -> &'static str {
        match self {
            Self::RegisterBroker(_) => "RegisterBrokerRecord",
            Self::UnregisterBroker(_) => "UnregisterBrokerRecord",
            Self::Topic(_) => "TopicRecord",
            Self::Partition(_) => "PartitionRecord",
            Self::Config(_) => "ConfigRecord",
            Self::PartitionChange(_) => "PartitionChangeRecord",
            Self::FenceBroker(_) => "FenceBrokerRecord",
            Self::UnfenceBroker(_) => "UnfenceBrokerRecord",
            Self::RemoveTopic(_) => "RemoveTopicRecord",
            Self::DelegationToken(_) => "DelegationTokenRecord",
            Self::UserScramCredential(_) => "UserScramCredentialRecord",
            Self::FeatureLevel(_) => "FeatureLevelRecord",
            Self::ClientQuota(_) => "ClientQuotaRecord",
            Self::ProducerIds(_) => "ProducerIdsRecord",
            Self::BrokerRegistrationChange(_) => "BrokerRegistrationChangeRecord",
            Self::AccessControlEntry(_) => "AccessControlEntryRecord",
            Self::RemoveAccessControlEntry(_) => "RemoveAccessControlEntryRecord",
            Self::NoOp(_) => "NoOpRecord",
            Self::ZkMigrationState(_) => "ZkMigrationStateRecord",
            Self::RemoveUserScramCredential(_) => "RemoveUserScramCredentialRecord",
            Self::BeginTransaction(_) => "BeginTransactionRecord",
            Self::EndTransaction(_) => "EndTransactionRecord",
            Self::AbortTransaction(_) => "AbortTransactionRecord",
            Self::RemoveDelegationToken(_) => "RemoveDelegationTokenRecord",
            Self::RegisterController(_) => "RegisterControllerRecord",
            Self::ClearElr(_) => "ClearElrRecord",
            Self::UnregisterController(_) => "UnregisterControllerRecord",
        }
    }

    /// Returns the highest version of a record type, or `None` if the type is unknown.
    #[must_use]
    pub fn highest_version(kind: i16) -> Option<i16> {
        Some(match kind {
            0 => RegisterBrokerRecord::HIGHEST_VERSION,
            1 => UnregisterBrokerRecord::HIGHEST_VERSION,
            2 => TopicRecord::HIGHEST_VERSION,
            3 => PartitionRecord::HIGHEST_VERSION,
            4 => ConfigRecord::HIGHEST_VERSION,
            5 => PartitionChangeRecord::HIGHEST_VERSION,
            7 => FenceBrokerRecord::HIGHEST_VERSION,
            8 => UnfenceBrokerRecord::HIGHEST_VERSION,
            9 => RemoveTopicRecord::HIGHEST_VERSION,
            10 => DelegationTokenRecord::HIGHEST_VERSION,
            11 => UserScramCredentialRecord::HIGHEST_VERSION,
            12 => FeatureLevelRecord::HIGHEST_VERSION,
            14 => ClientQuotaRecord::HIGHEST_VERSION,
            15 => ProducerIdsRecord::HIGHEST_VERSION,
            17 => BrokerRegistrationChangeRecord::HIGHEST_VERSION,
            18 => AccessControlEntryRecord::HIGHEST_VERSION,
            19 => RemoveAccessControlEntryRecord::HIGHEST_VERSION,
            20 => NoOpRecord::HIGHEST_VERSION,
            21 => ZkMigrationStateRecord::HIGHEST_VERSION,
            22 => RemoveUserScramCredentialRecord::HIGHEST_VERSION,
            23 => BeginTransactionRecord::HIGHEST_VERSION,
            24 => EndTransactionRecord::HIGHEST_VERSION,
            25 => AbortTransactionRecord::HIGHEST_VERSION,
            26 => RemoveDelegationTokenRecord::HIGHEST_VERSION,
            27 => RegisterControllerRecord::HIGHEST_VERSION,
            28 => ClearElrRecord::HIGHEST_VERSION,
            29 => UnregisterControllerRecord::HIGHEST_VERSION,
            _ => return None,
        })
    }

    /// Decodes a record body. Fails if it is corrupt or has an unknown type or version.
    pub fn decode_body(reader: &mut Reader, kind: i16, version: i16) -> Result<Self, DecodeError> {
        Ok(match kind {
            0 => Self::RegisterBroker(Message::decode(reader, version)?),
            1 => Self::UnregisterBroker(Message::decode(reader, version)?),
            2 => Self::Topic(Message::decode(reader, version)?),
            3 => Self::Partition(Message::decode(reader, version)?),
            4 => Self::Config(Message::decode(reader, version)?),
            5 => Self::PartitionChange(Message::decode(reader, version)?),
            7 => Self::FenceBroker(Message::decode(reader, version)?),
            8 => Self::UnfenceBroker(Message::decode(reader, version)?),
            9 => Self::RemoveTopic(Message::decode(reader, version)?),
            10 => Self::DelegationToken(Message::decode(reader, version)?),
            11 => Self::UserScramCredential(Message::decode(reader, version)?),
            12 => Self::FeatureLevel(Message::decode(reader, version)?),
            14 => Self::ClientQuota(Message::decode(reader, version)?),
            15 => Self::ProducerIds(Message::decode(reader, version)?),
            17 => Self::BrokerRegistrationChange(Message::decode(reader, version)?),
            18 => Self::AccessControlEntry(Message::decode(reader, version)?),
            19 => Self::RemoveAccessControlEntry(Message::decode(reader, version)?),
            20 => Self::NoOp(Message::decode(reader, version)?),
            21 => Self::ZkMigrationState(Message::decode(reader, version)?),
            22 => Self::RemoveUserScramCredential(Message::decode(reader, version)?),
            23 => Self::BeginTransaction(Message::decode(reader, version)?),
            24 => Self::EndTransaction(Message::decode(reader, version)?),
            25 => Self::AbortTransaction(Message::decode(reader, version)?),
            26 => Self::RemoveDelegationToken(Message::decode(reader, version)?),
            27 => Self::RegisterController(Message::decode(reader, version)?),
            28 => Self::ClearElr(Message::decode(reader, version)?),
            29 => Self::UnregisterController(Message::decode(reader, version)?),
            _ => return Err(reader.error("metadata record type", Problem::Unknown(kind.into()))),
        })
    }

    /// Encodes the record body. Fails if `version` cannot represent it.
    pub fn encode_body(&self, writer: &mut Writer, version: i16) -> Result<(), EncodeError> {
        match self {
            Self::RegisterBroker(record) => record.encode(writer, version),
            Self::UnregisterBroker(record) => record.encode(writer, version),
            Self::Topic(record) => record.encode(writer, version),
            Self::Partition(record) => record.encode(writer, version),
            Self::Config(record) => record.encode(writer, version),
            Self::PartitionChange(record) => record.encode(writer, version),
            Self::FenceBroker(record) => record.encode(writer, version),
            Self::UnfenceBroker(record) => record.encode(writer, version),
            Self::RemoveTopic(record) => record.encode(writer, version),
            Self::DelegationToken(record) => record.encode(writer, version),
            Self::UserScramCredential(record) => record.encode(writer, version),
            Self::FeatureLevel(record) => record.encode(writer, version),
            Self::ClientQuota(record) => record.encode(writer, version),
            Self::ProducerIds(record) => record.encode(writer, version),
            Self::BrokerRegistrationChange(record) => record.encode(writer, version),
            Self::AccessControlEntry(record) => record.encode(writer, version),
            Self::RemoveAccessControlEntry(record) => record.encode(writer, version),
            Self::NoOp(record) => record.encode(writer, version),
            Self::ZkMigrationState(record) => record.encode(writer, version),
            Self::RemoveUserScramCredential(record) => record.encode(writer, version),
            Self::BeginTransaction(record) => record.encode(writer, version),
            Self::EndTransaction(record) => record.encode(writer, version),
            Self::AbortTransaction(record) => record.encode(writer, version),
            Self::RemoveDelegationToken(record) => record.encode(writer, version),
            Self::RegisterController(record) => record.encode(writer, version),
            Self::ClearElr(record) => record.encode(writer, version),
            Self::UnregisterController(record) => record.encode(writer, version),
        }
    }

    /// Encodes the record as it is stored in the metadata log. Fails if a field is set that
    /// `version` does not have, or if a string is too long.
    pub fn encode_at(&self, version: i16) -> Result<Bytes, EncodeError> {
        let mut writer = Writer::with_capacity(128);
        writer.uvarint(1);
        writer.uvarint(self.kind().cast_unsigned().into());
        writer.uvarint(version.cast_unsigned().into());
        self.encode_body(&mut writer, version)?;
        Ok(writer.finish().into_bytes().expect("a record in memory"))
    }

    /// Decodes a record of the metadata log. Fails if it is corrupt, has trailing bytes, or has an
    /// unknown frame version, type or version.
    pub fn decode(bytes: Bytes) -> Result<Self, DecodeError> {
        let mut reader = Reader::trusting(bytes);
        let mut prefix = |field| {
            let value = reader.uvarint(field)?;
            i16::try_from(value).map_err(|_| reader.error(field, Problem::Unknown(value.into())))
        };
        let frame = prefix("metadata record frame version")?;
        let kind = prefix("metadata record type")?;
        let version = prefix("metadata record version")?;
        if frame != 1 {
            return Err(reader.error(
                "metadata record frame version",
                Problem::Unknown(frame.into()),
            ));
        }
        let record = Self::decode_body(&mut reader, kind, version)?;
        if reader.remaining() > 0 {
            return Err(reader.error(record.name(), Problem::LeftOver(reader.remaining())));
        }
        Ok(record)
    }
}

/// Implements the conversion from a record struct to its [`Record`] variant.
macro_rules! impl_from {
    ($variant:ident, $record:ident) => {
        impl From<$record> for Record {
            fn from(record: $record) -> Self {
                Self::$variant(record)
            }
        }
    };
}

impl_from!(RegisterBroker, RegisterBrokerRecord);
impl_from!(UnregisterBroker, UnregisterBrokerRecord);
impl_from!(Topic, TopicRecord);
impl_from!(Partition, PartitionRecord);
impl_from!(Config, ConfigRecord);
impl_from!(PartitionChange, PartitionChangeRecord);
impl_from!(FenceBroker, FenceBrokerRecord);
impl_from!(UnfenceBroker, UnfenceBrokerRecord);
impl_from!(RemoveTopic, RemoveTopicRecord);
impl_from!(DelegationToken, DelegationTokenRecord);
impl_from!(UserScramCredential, UserScramCredentialRecord);
impl_from!(FeatureLevel, FeatureLevelRecord);
impl_from!(ClientQuota, ClientQuotaRecord);
impl_from!(ProducerIds, ProducerIdsRecord);
impl_from!(BrokerRegistrationChange, BrokerRegistrationChangeRecord);
impl_from!(AccessControlEntry, AccessControlEntryRecord);
impl_from!(RemoveAccessControlEntry, RemoveAccessControlEntryRecord);
impl_from!(NoOp, NoOpRecord);
impl_from!(ZkMigrationState, ZkMigrationStateRecord);
impl_from!(RemoveUserScramCredential, RemoveUserScramCredentialRecord);
impl_from!(BeginTransaction, BeginTransactionRecord);
impl_from!(EndTransaction, EndTransactionRecord);
impl_from!(AbortTransaction, AbortTransactionRecord);
impl_from!(RemoveDelegationToken, RemoveDelegationTokenRecord);
impl_from!(RegisterController, RegisterControllerRecord);
impl_from!(ClearElr, ClearElrRecord);
impl_from!(UnregisterController, UnregisterControllerRecord);
