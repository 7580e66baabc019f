//! Framed metadata log records.

use std::sync::OnceLock;

use bytes::Bytes;
use codec::Reader;
use metadata::Record;

use super::{Target, parse_golden_file};
use crate::mutation::{Random, mutate};

pub(super) const RECORDS: Target = Target {
    name: "metadata-records",
    about: "records of the metadata log",
    generate,
    parse,
    // These records come from the local disk or a controller, so they are decoded as trusted input.
    alloc_per_input_byte: 64,
    base_alloc_bytes: 256 << 10,
};

/// Returns valid records that Kafka serialized, each wrapped in a record frame.
fn valid_records() -> &'static [Vec<u8>] {
    static VALID: OnceLock<Vec<Vec<u8>>> = OnceLock::new();
    VALID.get_or_init(|| {
        let lines = parse_golden_file(include_str!(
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

fn generate(random: &mut Random) -> Vec<u8> {
    let mut bytes = random.choose(valid_records()).clone();
    mutate(random, &mut bytes);
    bytes
}

fn parse(input: &Bytes) -> bool {
    let Ok(record) = Record::decode(input.clone()) else {
        return false;
    };
    let round_trip = record.encode().map(Record::decode);
    assert!(
        matches!(round_trip, Ok(Ok(_))),
        "{} does not survive a round trip",
        record.name()
    );
    true
}
