//! Round-trip tests of batches that Kafka wrote (`testing/conformance/golden/GoldenRecords.java`).

use std::path::Path;

use bytes::Bytes;
use records::{
    AppendLimits, Batch, BatchBuilder, Compression, EndTransactionMarker, TimestampType,
};
use types::{LeaderEpoch, Offset, ProducerEpoch, ProducerId, Timestamp};

const BASE_TIMESTAMP: i64 = 1_700_000_000_000;

fn read_golden_file(name: &str) -> Bytes {
    let path = Path::new(env!("CARGO_MANIFEST_DIR"))
        .join("tests/golden")
        .join(name);
    std::fs::read(&path)
        .unwrap_or_else(|error| panic!("{}: {error}", path.display()))
        .into()
}

fn single_batch(records: &Bytes) -> Batch {
    let mut batches = Batch::split(records.clone());
    let batch = batches.next().expect("one batch").expect("a whole batch");
    assert!(batches.next().is_none());
    batch.verify_crc().expect("the checksum");
    batch
}

/// Appends the same records as the Java program.
fn append_sample_records(builder: &mut BatchBuilder, count: usize) {
    for n in 0..count {
        let key = format!("key-{n}");
        let value = format!("value {n} ").repeat(1 + n % 20);
        let header_value = format!("of {n}");
        let headers: [(&[u8], Option<&[u8]>); 2] = [
            (b"header-0", Some(header_value.as_bytes())),
            (b"header-1", None),
        ];
        let time = BASE_TIMESTAMP + (i64::try_from(n).expect("small") * 7919) % 1000 - 500;
        builder.append(
            Timestamp(time),
            (n % 3 != 0).then_some(key.as_bytes()),
            (n % 5 != 0).then_some(value.as_bytes()),
            &headers[..n % 3],
        );
    }
}

fn builder(compression: Compression) -> BatchBuilder {
    BatchBuilder::new(Offset(42))
        .leader_epoch(LeaderEpoch(5))
        .producer(ProducerId(4000), ProducerEpoch(3), 17)
        .compression(compression)
}

#[test]
fn kafka_batches_decode_to_expected_records_for_every_codec() {
    for codec in Compression::ALL {
        for count in [1, 200] {
            let kafka_batch =
                single_batch(&read_golden_file(&format!("{}-{count}.bin", codec.name())));
            let mut ours = builder(codec);
            append_sample_records(&mut ours, count);
            let ours = single_batch(&ours.build());
            let header = kafka_batch.header();
            assert_eq!(header.compression(), Ok(codec));
            assert_eq!(header.base_offset, Offset(42));
            assert_eq!(
                header.last_sequence(),
                17 + i32::try_from(count).expect("small") - 1
            );
            let read = |batch: &Batch| -> Vec<_> {
                batch
                    .records(1 << 20)
                    .expect("inflates")
                    .map(|record| record.expect("whole"))
                    .collect()
            };
            assert_eq!(read(&kafka_batch), read(&ours), "{} {count}", codec.name());
            assert_eq!(header.max_timestamp, ours.header().max_timestamp);
            if codec == Compression::None {
                assert_eq!(kafka_batch.bytes(), ours.bytes());
            }
            let from_client = single_batch(
                &kafka_batch
                    .with_header(kafka_batch.header_for_append(Offset(0), LeaderEpoch(-1)))
                    .bytes()
                    .clone(),
            );
            let validated =
                from_client.validate_for_append(&AppendLimits::at(Timestamp(BASE_TIMESTAMP)));
            assert_eq!(
                validated.expect("valid").max_timestamp,
                header.max_timestamp
            );
        }
    }
}

#[test]
fn log_append_time_batch_matches_kafka_byte_for_byte() {
    let kafka_batch = single_batch(&read_golden_file("append-time-4.bin"));
    assert_eq!(
        kafka_batch.header().timestamp_type(),
        TimestampType::LogAppendTime
    );
    for record in kafka_batch.records(1 << 20).expect("plain") {
        assert_eq!(
            record.expect("whole").timestamp,
            Timestamp(BASE_TIMESTAMP + 9)
        );
    }
    let header = kafka_batch.header_with_timestamp(
        Offset(42),
        LeaderEpoch(5),
        TimestampType::CreateTime,
        Timestamp(BASE_TIMESTAMP),
    );
    let created = single_batch(kafka_batch.with_header(header).bytes());
    let header = created.header_with_timestamp(
        Offset(42),
        LeaderEpoch(5),
        TimestampType::LogAppendTime,
        Timestamp(BASE_TIMESTAMP + 9),
    );
    assert_eq!(created.with_header(header).bytes(), kafka_batch.bytes());
    assert_eq!(created.header().timestamp_type(), TimestampType::CreateTime);
}

#[test]
fn transaction_markers_match_kafka_byte_for_byte() {
    for (name, committed, coordinator_epoch) in [("commit.bin", true, 11), ("abort.bin", false, 12)]
    {
        let marker = EndTransactionMarker {
            committed,
            coordinator_epoch,
        };
        let kafka_batch = single_batch(&read_golden_file(name));
        assert!(kafka_batch.header().is_control() && kafka_batch.header().is_transactional());
        let record = kafka_batch
            .records(1000)
            .expect("plain")
            .next()
            .expect("one")
            .expect("whole");
        let (key, value) = (record.key.expect("a key"), record.value.expect("a value"));
        assert_eq!(EndTransactionMarker::parse(&key, &value), Some(marker));
        let ours = marker.to_batch(
            Offset(42),
            Timestamp(BASE_TIMESTAMP),
            ProducerId(4000),
            ProducerEpoch(3),
        );
        let ours = single_batch(&ours);
        let placed = ours.with_header(ours.header_for_append(Offset(42), LeaderEpoch(5)));
        assert_eq!(placed.bytes(), kafka_batch.bytes(), "{name}");
    }
}
