//! Compares the record versions written at each `metadata.version` with the ones that Kafka writes.

use codec::Reader;
use metadata::{MetadataVersion, Record};

const GOLDEN: &str = include_str!("../golden.txt");

fn golden_records() -> impl Iterator<Item = Record> {
    GOLDEN.lines().filter_map(|line| {
        let mut words = line.split(' ');
        let (name, version) = (words.next()?, words.next()?.parse().ok()?);
        let hex = words.next().unwrap_or_default();
        let digit = |index: usize| u8::from_str_radix(&hex[index..index + 2], 16).expect("hex");
        let body: Vec<u8> = (0..hex.len()).step_by(2).map(digit).collect();
        let decoded = (0..100).filter_map(|kind| {
            let mut reader = Reader::trusting(body.clone().into());
            let record = Record::decode_body(&mut reader, kind, version).ok()?;
            (record.name() == name).then_some(record)
        });
        decoded.take(1).next()
    })
}

/// Returns the version in which Kafka's `MetadataVersion` writes a record at `level`, or `None` if
/// the level does not support it.
fn kafka_record_version(record: &Record, level: i16) -> Option<i16> {
    let since = |versions: &[(i16, i16)]| {
        let candidates = versions.iter().rev();
        let mut candidates = candidates.filter(|(from, _)| *from <= level);
        candidates.next().map(|(_, version)| *version)
    };
    match record {
        Record::RegisterBroker(_) => since(&[(7, 1), (8, 2), (17, 3), (30, 4)]),
        Record::BrokerRegistrationChange(_) => since(&[(7, 1), (17, 2), (30, 3)]),
        Record::Partition(_) | Record::PartitionChange(_) => since(&[(7, 0), (17, 1), (23, 2)]),
        Record::ZkMigrationState(_) => since(&[(8, 0)]),
        Record::UserScramCredential(_) | Record::RemoveUserScramCredential(_) => since(&[(11, 0)]),
        Record::BeginTransaction(_) | Record::EndTransaction(_) | Record::AbortTransaction(_) => {
            since(&[(13, 0)])
        }
        Record::DelegationToken(_) | Record::RemoveDelegationToken(_) => since(&[(14, 0)]),
        Record::RegisterController(_) => since(&[(15, 0)]),
        Record::ClearElr(_) => since(&[(23, 0)]),
        Record::UnregisterController(_) => since(&[(33, 0)]),
        _ => since(&[(7, 0)]),
    }
}

#[test]
fn record_version_never_exceeds_what_metadata_version_allows() {
    let mut written = 0;
    for record in golden_records() {
        for level in MetadataVersion::OLDEST.0..=MetadataVersion::LATEST.0 {
            let highest = kafka_record_version(&record, level);
            let Some(allowed) = MetadataVersion(level).restrict(record.clone()) else {
                continue;
            };
            let highest = highest.unwrap_or_else(|| panic!("level {level} has no {record:?}"));
            let bytes = allowed.encode().expect("it fits");
            assert!(i16::from(bytes[2]) <= highest, "level {level}: {allowed:?}");
            assert_eq!(Record::decode(bytes), Ok(allowed));
            written += 1;
        }
    }
    assert!(written > 1_000, "{written}");
}

#[test]
fn latest_metadata_version_allows_all_records() {
    for record in golden_records() {
        assert_eq!(
            MetadataVersion::LATEST.restrict(record.clone()),
            Some(record)
        );
    }
}

#[test]
fn downgrade_across_format_change_is_lossy() {
    for (from, to, is_lossy) in [
        (33, 32, true),
        (32, 31, true),
        (31, 30, false),
        (30, 29, true),
        (29, 23, false),
        (23, 22, true),
        (22, 17, false),
        (30, 30, false),
    ] {
        assert_eq!(
            MetadataVersion(from).is_lossy_downgrade_to(MetadataVersion(to)),
            is_lossy,
            "{from} to {to}"
        );
    }
}
