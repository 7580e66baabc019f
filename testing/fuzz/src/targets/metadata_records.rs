//! Framed metadata log records.

use std::sync::OnceLock;

use bytes::Bytes;
use codec::Reader;
use metadata::Record;

use super::{Target, golden};
use crate::damage::{Random, damage};

pub(super) const RECORDS: Target = Target {
    name: "metadata-records",
    about: "records of the metadata log",
    make,
    read,
    // These records come from the local disk or a controller, so they are decoded as trusted input.
    bytes_per_byte: 64,
    bytes_beside: 256 << 10,
};

/// Returns valid records that Kafka serialized, with frames added.
// RENAME whole valid_records
fn whole() -> &'static [Vec<u8>] {
    static VALID: OnceLock<Vec<Vec<u8>>> = OnceLock::new();
    VALID.get_or_init(|| {
        let lines = golden(include_str!(
            "../../../../crates/formats/metadata/tests/golden.txt"
        ));
        let framed = lines.into_iter().filter_map(|(name, version, body)| {
            let decoded = (0..64).find_map(|kind| {
                let mut reader = Reader::trusting(Bytes::from(body.clone()));
                let record = Record::decode_body(&mut reader, kind, version).ok()?;
                (record.name() == name).then_some(record)
            });
            Some(decoded?.encode_at(version).ok()?.to_vec())
        });
        framed.collect()
    })
}

// RENAME make generate
fn make(random: &mut Random) -> Vec<u8> {
    let mut bytes = random.one_of(whole()).clone();
    damage(random, &mut bytes);
    bytes
}

// RENAME read parse
fn read(input: &Bytes) -> bool {
    let Ok(record) = Record::decode(input.clone()) else {
        return false;
    };
    let again = record.encode().map(Record::decode);
    assert!(
        matches!(again, Ok(Ok(_))),
        "{} does not survive a round trip",
        record.name()
    );
    true
}
