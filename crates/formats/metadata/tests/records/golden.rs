//! Tests that records serialized by Kafka can be decoded and re-encoded byte for byte.

use bytes::Bytes;
use codec::{Reader, Writer};
use metadata::Record;

const GOLDEN: &str = include_str!("../golden.txt");

fn decode_hex(hex: &str) -> Vec<u8> {
    let digit = |index: usize| u8::from_str_radix(&hex[index..index + 2], 16).expect("hex");
    (0..hex.len()).step_by(2).map(digit).collect()
}

/// Finds the type code for a record name by decoding a dummy body as each type.
fn record_type_of(name: &str) -> i16 {
    let has_name = |&kind: &i16| {
        let mut zeros = Reader::trusting(Bytes::from_static(&[0; 256]));
        let non_null = |kind| {
            let mut ones = Reader::trusting(Bytes::from_static(&[1; 256]));
            Record::decode_body(&mut ones, kind, 0)
        };
        let record = Record::decode_body(&mut zeros, kind, 0).or_else(|_| non_null(kind));
        record.is_ok_and(|record| record.name() == name)
    };
    (0..100)
        .find(has_name)
        .unwrap_or_else(|| panic!("no record is called {name}"))
}

#[test]
fn kafka_records_round_trip_byte_for_byte() {
    for line in GOLDEN.lines() {
        let mut words = line.split(' ');
        let (name, version) = (words.next().expect("name"), words.next().expect("version"));
        let golden = decode_hex(words.next().unwrap_or_default());
        let version = version.parse().expect("a number");
        let mut reader = Reader::trusting(golden.clone().into());
        let record = Record::decode_body(&mut reader, record_type_of(name), version).expect(line);
        assert_eq!((record.name(), reader.remaining()), (name, 0), "{line}");
        let mut writer = Writer::new();
        record.encode_body(&mut writer, version).expect(line);
        assert_eq!(
            writer.finish().into_bytes().expect("memory"),
            golden,
            "{line}"
        );
        let framed = record.encode_at(version).expect(line);
        assert_eq!(Record::decode(framed).expect(line), record, "{line}");
    }
}

#[test]
fn corrupt_frames_are_rejected() {
    let framed = Record::NoOp(Default::default())
        .encode()
        .expect("encodes")
        .to_vec();
    assert_eq!(framed, [1, 20, 0, 0]);
    for (corrupt, description) in [
        (vec![], "empty"),
        (vec![2, 20, 0, 0], "frame version"),
        (vec![1, 99, 0, 0], "type"),
        (vec![1, 20, 9, 0], "version"),
        (vec![1, 20, 0, 0, 0], "trailing bytes"),
        (vec![1, 20], "truncated"),
        (vec![1, 0xff, 0xff, 0xff, 0xff, 0x7f, 0, 0], "varint"),
    ] {
        assert!(Record::decode(corrupt.into()).is_err(), "{description}");
    }
}
