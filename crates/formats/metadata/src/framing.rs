//! Selects the version in which a record is written to the metadata log.

use bytes::Bytes;
use codec::EncodeError;

use crate::records::Record;

impl Record {
    /// Encodes the record in the lowest version that can represent it, so that every node that
    /// supports the cluster's `metadata.version` can read it. Use
    /// [`crate::MetadataVersion::restrict`] first to remove newer fields.
    ///
    /// Fails if a string is too long for the format.
    pub fn encode(&self) -> Result<Bytes, EncodeError> {
        self.encode_at(self.lowest_version())
    }

    fn lowest_version(&self) -> i16 {
        match self {
            Self::RegisterBroker(record) => match record {
                _ if record.cordoned_log_dirs.is_some() => 4,
                _ if !record.log_dirs.is_empty() => 3,
                _ if record.is_migrating_zk_broker => 2,
                _ => i16::from(record.in_controlled_shutdown),
            },
            Self::BrokerRegistrationChange(record) => match record {
                _ if record.cordoned_log_dirs.is_some() => 3,
                _ if !record.log_dirs.is_empty() => 2,
                _ => i16::from(record.in_controlled_shutdown != 0),
            },
            Self::Partition(record) => {
                match record.eligible_leader_replicas.is_some() || record.last_known_elr.is_some() {
                    true => 2,
                    false => i16::from(!record.directories.is_empty()),
                }
            }
            Self::PartitionChange(record) => {
                match record.eligible_leader_replicas.is_some() || record.last_known_elr.is_some() {
                    true => 2,
                    false => i16::from(record.directories.is_some()),
                }
            }
            _ => 0,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::records::FeatureLevelRecord;

    #[test]
    fn record_framing_matches_kafka() {
        let record: Record = FeatureLevelRecord {
            name: "metadata.version".into(),
            feature_level: 30,
        }
        .into();
        let mut expected = vec![1, 12, 0, 17];
        expected.extend_from_slice(b"metadata.version\x00\x1e\x00");
        let bytes = record.encode().expect("short");
        assert_eq!(bytes, expected);
        assert_eq!(Record::decode(bytes), Ok(record));
    }
}
