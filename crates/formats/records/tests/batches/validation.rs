//! Tests that validation rejects invalid batches and never panics.

use bytes::Bytes;
use proptest::prelude::*;
use records::{
    AppendLimits, Batch, BatchBuilder, BatchError, BatchErrorKind, Compression, HEADER_LEN,
    RejectedRecord, RejectionReason, TimestampType, Validated, Validation,
};
use types::{LeaderEpoch, Offset, ProducerEpoch, ProducerId, Timestamp};

const NOW: Timestamp = Timestamp(1_700_000_000_000);

fn build(codec: Compression, count: usize) -> Bytes {
    let mut builder = BatchBuilder::new(Offset(0)).compression(codec);
    for n in 0..count {
        builder.append(
            NOW,
            Some(b"k"),
            Some(format!("value {n}").as_bytes()),
            &[(b"h", None)],
        );
    }
    builder.build()
}

/// Overwrites bytes at `at` and recomputes the checksum.
fn patched(bytes: &Bytes, at: usize, with: &[u8]) -> Bytes {
    let mut bytes = bytes.to_vec();
    bytes[at..at + with.len()].copy_from_slice(with);
    with_valid_length_and_crc(bytes)
}

fn with_valid_length_and_crc(mut bytes: Vec<u8>) -> Bytes {
    let length = i32::try_from(bytes.len() - 12).expect("small");
    bytes[8..12].copy_from_slice(&length.to_be_bytes());
    let crc = crc32c::crc32c(&bytes[21..]);
    bytes[17..21].copy_from_slice(&crc.to_be_bytes());
    bytes.into()
}

fn validate_with(bytes: &Bytes, limits: &AppendLimits) -> Result<Validated, BatchError> {
    Batch::split(bytes.clone())
        .next()
        .expect("bytes")?
        .validate_for_append(limits)
}

fn validate(bytes: &Bytes) -> Result<Validated, BatchError> {
    validate_with(bytes, &AppendLimits::at(NOW))
}

#[test]
fn checksum_mismatch_is_reported_as_corrupt() {
    let mut bytes = build(Compression::None, 3).to_vec();
    bytes[70] ^= 1;
    let error = validate(&bytes.into()).expect_err("damaged");
    assert_eq!(error.kind(), BatchErrorKind::Corrupt);
}

#[test]
fn invalid_header_fields_are_rejected() {
    let good = build(Compression::None, 3);
    assert!(validate(&good).is_ok());
    let producer = patched(&good, 43, &7_i64.to_be_bytes());
    let cases = [
        (
            patched(&good, 0, &9_i64.to_be_bytes()),
            BatchError::BaseOffsetNotZero(9),
        ),
        (
            patched(&good, 57, &0_i32.to_be_bytes()),
            BatchError::BadRecordCount(0),
        ),
        (
            patched(&good, 57, &(-3_i32).to_be_bytes()),
            BatchError::BadRecordCount(-3),
        ),
        (
            patched(&good, 23, &(-1_i32).to_be_bytes()),
            BatchError::BadOffsetRange {
                last_offset_delta: -1,
                record_count: 3,
            },
        ),
        (
            patched(&good, 23, &i32::MAX.to_be_bytes()),
            BatchError::BadOffsetRange {
                last_offset_delta: i32::MAX,
                record_count: 3,
            },
        ),
        (
            patched(&good, 21, &0x20_i16.to_be_bytes()),
            BatchError::ControlFromClient,
        ),
        (
            patched(&good, 21, &5_i16.to_be_bytes()),
            BatchError::UnknownCompression(5),
        ),
        (producer, BatchError::BadSequence(-1)),
    ];
    for (bytes, error) in cases {
        assert_eq!(validate(&bytes), Err(error));
    }
}

#[test]
fn malformed_records_are_rejected_for_every_codec() {
    for codec in Compression::ALL {
        let plain = build(Compression::None, 3);
        // Bytes 2 and 3 of the first record are its timestamp delta and offset delta.
        let with_body = |body: Vec<u8>, count: i32| {
            let compressed: Vec<u8> = match codec {
                Compression::None => body,
                _ => compress_body(codec, &body),
            };
            let mut bytes = build(codec, 1).to_vec();
            bytes.truncate(HEADER_LEN);
            bytes[23..27].copy_from_slice(&(count - 1).to_be_bytes());
            bytes[57..61].copy_from_slice(&count.to_be_bytes());
            bytes.extend(compressed);
            with_valid_length_and_crc(bytes)
        };
        let body = plain[HEADER_LEN..].to_vec();
        assert!(
            validate(&with_body(body.clone(), 3)).is_ok(),
            "{}",
            codec.name()
        );
        let mut wrong_delta = body.clone();
        wrong_delta[3] = 4;
        assert_eq!(
            validate(&with_body(wrong_delta, 3)),
            Err(BatchError::OffsetDeltaMismatch {
                index: 0,
                offset_delta: 2
            })
        );
        let fewer = validate(&with_body(body.clone(), 2)).expect_err("a record too many");
        let more = validate(&with_body(body.clone(), 4)).expect_err("a record too few");
        assert!(
            matches!(fewer, BatchError::RecordCountMismatch { .. }),
            "{fewer}"
        );
        assert!(
            matches!(more, BatchError::RecordCountMismatch { .. }),
            "{more}"
        );
        let mut long = body.clone();
        long[0] = 0x7e;
        let long = validate(&with_body(long, 3)).expect_err("wrong record length");
        assert!(
            matches!(long, BatchError::BadRecord { index: 0, .. }),
            "{long}"
        );
    }
}

/// Compresses the bytes that follow a batch header.
fn compress_body(codec: Compression, body: &[u8]) -> Vec<u8> {
    use std::io::Write;
    match codec {
        Compression::None => body.to_vec(),
        Compression::Gzip => {
            let mut out = flate2::write::GzEncoder::new(Vec::new(), flate2::Compression::fast());
            out.write_all(body).expect("memory");
            out.finish().expect("memory")
        }
        Compression::Snappy => snap::raw::Encoder::new()
            .compress_vec(body)
            .expect("memory"),
        Compression::Lz4 => {
            let mut out = lz4_flex::frame::FrameEncoder::new(Vec::new());
            out.write_all(body).expect("memory");
            out.finish().expect("memory")
        }
        Compression::Zstd => zstd::bulk::compress(body, 1).expect("memory"),
    }
}

#[test]
fn decompression_bomb_stops_at_limit() {
    let limits = AppendLimits {
        inflated_bytes_max: 1 << 20,
        ..AppendLimits::at(NOW)
    };
    for codec in [
        Compression::Gzip,
        Compression::Lz4,
        Compression::Zstd,
        Compression::Snappy,
    ] {
        let mut builder = BatchBuilder::new(Offset(0)).compression(codec);
        builder.append(NOW, None, Some(&vec![0; 16 << 20]), &[]);
        let error = Err(BatchError::InflatedTooLarge { bytes_max: 1 << 20 });
        assert_eq!(
            validate_with(&builder.build(), &limits),
            error,
            "{}",
            codec.name()
        );
    }
}

#[test]
fn compressed_record_above_topic_limit_is_rejected() {
    let limits = |inflated_record_bytes_max| AppendLimits {
        inflated_record_bytes_max,
        ..AppendLimits::at(NOW)
    };
    for value_len in [1_000, 500_000] {
        for codec in Compression::ALL {
            let mut builder = BatchBuilder::new(Offset(0)).compression(codec);
            builder.append(NOW, None, Some(b"small"), &[]);
            builder.append(NOW, None, Some(&vec![0; value_len]), &[]);
            let batch = builder.build();
            let bytes_max = u32::try_from(value_len).expect("small");
            let result = validate_with(&batch, &limits(bytes_max));
            if codec == Compression::None {
                assert!(
                    result.is_ok(),
                    "max.message.bytes is the limit of plain records"
                );
                continue;
            }
            let error = result.expect_err("larger than its value");
            assert_eq!(error.kind(), BatchErrorKind::Invalid);
            let BatchError::RecordTooLarge {
                index: 1, bytes, ..
            } = error
            else {
                panic!("{error}")
            };
            assert!(validate_with(&batch, &limits(bytes)).is_ok());
        }
    }
}

fn rejected_indexes(error: &BatchError) -> Vec<i32> {
    let rejected = error.rejected_records().iter();
    rejected.map(|record| record.index).collect()
}

#[test]
fn error_lists_every_rejected_record() {
    let compacted = AppendLimits {
        keys_required: true,
        ..AppendLimits::at(NOW)
    };
    for codec in Compression::ALL {
        let mut builder = BatchBuilder::new(Offset(0)).compression(codec);
        for key in [Some(&b"a"[..]), None, Some(b"c"), None, None] {
            builder.append(NOW, key, Some(b"value"), &[]);
        }
        let error = validate_with(&builder.build(), &compacted).expect_err("without keys");
        assert_eq!(error.kind(), BatchErrorKind::Invalid);
        assert_eq!(rejected_indexes(&error), [1, 3, 4], "{}", codec.name());

        let mut builder = BatchBuilder::new(Offset(0)).compression(codec);
        let late = Timestamp(NOW.0 + 3_600_001);
        for (time, key) in [(NOW, None), (late, Some(&b"b"[..])), (NOW, Some(b"c"))] {
            builder.append(time, key, None, &[]);
        }
        let error = validate_with(&builder.build(), &compacted).expect_err("one is late");
        assert_eq!(error.kind(), BatchErrorKind::InvalidTimestamp);
        assert_eq!(rejected_indexes(&error), [0, 1], "{}", codec.name());
    }
}

#[test]
fn number_of_reported_records_is_bounded_by_batch_size() {
    let mut builder = BatchBuilder::new(Offset(0)).compression(Compression::Zstd);
    for _ in 0..100_000 {
        builder.append(NOW, None, None, &[]);
    }
    let bytes = builder.build();
    let compacted = AppendLimits {
        keys_required: true,
        ..AppendLimits::at(NOW)
    };
    let error = validate_with(&bytes, &compacted).expect_err("without keys");
    let reported = rejected_indexes(&error).len();
    assert!((1000..1000 + bytes.len()).contains(&reported), "{reported}");
}

#[test]
fn lz4_with_linked_blocks_is_rejected_only_on_append() {
    let plain = build(Compression::None, 3);
    let with_blocks = |mode| {
        use std::io::Write;
        let info = lz4_flex::frame::FrameInfo::new().block_mode(mode);
        let mut out = lz4_flex::frame::FrameEncoder::with_frame_info(info, Vec::new());
        out.write_all(&plain[HEADER_LEN..]).expect("memory");
        let mut bytes = build(Compression::Lz4, 3)[..HEADER_LEN].to_vec();
        bytes.extend(out.finish().expect("memory"));
        with_valid_length_and_crc(bytes)
    };
    let independent = with_blocks(lz4_flex::frame::BlockMode::Independent);
    assert!(validate(&independent).is_ok());
    let linked = with_blocks(lz4_flex::frame::BlockMode::Linked);
    let error = validate(&linked).expect_err("linked blocks");
    assert_eq!(error.kind(), BatchErrorKind::Invalid);
    assert!(error.to_string().contains("linked blocks"), "{error}");
    // Batches that an earlier version stored must remain readable.
    let stored = Batch::parse_first(&linked).expect("whole");
    assert_eq!(stored.records(1 << 20).expect("inflates").count(), 3);
}

#[test]
fn topic_limits_on_keys_timestamps_and_size_are_enforced() {
    let limits = AppendLimits::at(NOW);
    let mut builder = BatchBuilder::new(Offset(0));
    builder.append(NOW, Some(b"k"), None, &[]);
    builder.append(Timestamp(NOW.0 + 3_600_001), None, None, &[]);
    let bytes = builder.build();
    let late = validate_with(&bytes, &limits).expect_err("in the future");
    assert_eq!(
        (late.kind(), rejected_indexes(&late)),
        (BatchErrorKind::InvalidTimestamp, vec![1])
    );
    let compacted = AppendLimits {
        keys_required: true,
        timestamp_after_ms_max: i64::MAX,
        ..limits
    };
    assert_eq!(
        validate_with(&bytes, &compacted),
        Err(BatchError::RecordsRejected(vec![RejectedRecord {
            index: 1,
            reason: RejectionReason::MissingKey
        }]))
    );
    let small = AppendLimits {
        batch_bytes_max: bytes.len() - 1,
        ..limits
    };
    let error = validate_with(&bytes, &small).expect_err("too large");
    assert_eq!(error.kind(), BatchErrorKind::TooLarge);
    let stamped = AppendLimits {
        timestamp_type: TimestampType::LogAppendTime,
        ..limits
    };
    let validated = validate_with(&bytes, &stamped).expect("the time does not matter");
    assert_eq!(
        validated,
        Validated {
            max_timestamp: NOW,
            timestamp_type: TimestampType::LogAppendTime
        }
    );
}

#[test]
fn client_log_append_time_is_treated_as_create_time() {
    let bytes = patched(&build(Compression::None, 3), 21, &0x08_i16.to_be_bytes());
    let validated = validate(&bytes).expect("the time is in range");
    assert_eq!(
        (validated.max_timestamp, validated.timestamp_type),
        (NOW, TimestampType::CreateTime)
    );
    let limits = AppendLimits {
        timestamp_type: TimestampType::LogAppendTime,
        ..AppendLimits::at(NOW)
    };
    assert_eq!(
        validate_with(&bytes, &limits),
        Err(BatchError::LogAppendTimeFromClient)
    );
}

#[test]
fn wrong_max_timestamp_is_corrected_by_record_validation() {
    let bytes = patched(&build(Compression::Zstd, 3), 35, &1_i64.to_be_bytes());
    assert_eq!(
        validate(&bytes).map(|validated| validated.max_timestamp),
        Ok(NOW)
    );
    let limits = AppendLimits {
        validation: Validation::HeaderOnly,
        ..AppendLimits::at(NOW)
    };
    let trusted = validate_with(&bytes, &limits).map(|validated| validated.max_timestamp);
    assert_eq!(trusted, Ok(Timestamp(1)));
}

#[test]
fn checksum_stays_valid_after_setting_timestamp() {
    for codec in Compression::ALL {
        let batch = Batch::parse_first(&build(codec, 50)).expect("whole");
        let (at, epoch) = (Offset(1000), LeaderEpoch(9));
        let header =
            batch.header_with_timestamp(at, epoch, TimestampType::LogAppendTime, Timestamp(5));
        let stamped = batch.with_header(header);
        stamped.verify_crc().expect("carried over");
        assert_eq!(stamped.header().next_offset(), Offset(1050));
        assert_eq!(
            batch.header_with_timestamp(at, epoch, TimestampType::CreateTime, NOW),
            batch.header_for_append(at, epoch)
        );
    }
}

#[test]
fn buffer_is_split_into_batches() {
    let two = [build(Compression::None, 2), build(Compression::Gzip, 3)].concat();
    let counts = |batches: records::Batches| -> Vec<Option<i32>> {
        batches
            .map(|batch| batch.ok().map(|batch| batch.header().record_count))
            .collect()
    };
    assert_eq!(counts(Batch::split(two.clone().into())), [Some(2), Some(3)]);
    for length in 1..two.len() {
        let part: Bytes = two[..length].to_vec().into();
        let complete_batches = usize::from(length >= build(Compression::None, 2).len());
        assert_eq!(
            counts(Batch::split_lenient(part.clone())).len(),
            complete_batches,
            "{length}"
        );
        assert!(Batch::split(part).filter_map(Result::err).count() <= 1);
    }
}

proptest! {
    #![proptest_config(ProptestConfig { cases: 2000, failure_persistence: None,
        ..ProptestConfig::default() })]

    #[test]
    fn appended_records_round_trip(
        records in prop::collection::vec((any::<i64>(), prop::option::of(".{0,40}"),
            prop::option::of(".{0,300}")), 1..20),
        codec in 0_u8..5,
        base in 0_i64..i64::MAX / 2,
        producer in any::<(i64, i16)>(),
    ) {
        let codec = Compression::from_id(codec).expect("known");
        let mut builder = BatchBuilder::new(Offset(base)).compression(codec)
            .producer(ProducerId(producer.0), ProducerEpoch(producer.1), 0);
        for (time, key, value) in &records {
            let header: [(&[u8], Option<&[u8]>); 1] = [(b"name",
                value.as_deref().map(str::as_bytes))];
            builder.append(Timestamp(*time), key.as_deref().map(str::as_bytes),
                value.as_deref().map(str::as_bytes), &header);
        }
        let batch = Batch::parse_first(&builder.build()).expect("whole");
        prop_assert!(batch.verify_crc().is_ok());
        let read = batch.records(1 << 20).expect("valid compression");
        let read: Vec<_> = read.map(|record| record.expect("a valid record")).collect();
        prop_assert_eq!(read.len(), records.len());
        for (place, (record, (time, key, value))) in read.iter().zip(&records).enumerate() {
            prop_assert_eq!(record.offset, Offset(base + i64::try_from(place).expect("small")));
            prop_assert_eq!(record.timestamp, Timestamp(*time));
            prop_assert_eq!(record.key.as_deref(), key.as_deref().map(str::as_bytes));
            prop_assert_eq!(record.value.as_deref(), value.as_deref().map(str::as_bytes));
            prop_assert_eq!(record.headers[0].value.as_deref(),
                value.as_deref().map(str::as_bytes));
        }
    }

    #[test]
    fn mutated_batch_that_passes_validation_is_readable(
        codec in 0_u8..5,
        damage in prop::collection::vec((21_usize..160, any::<u8>()), 1..4),
    ) {
        let codec = Compression::from_id(codec).expect("known");
        let mut bytes = build(codec, 5).to_vec();
        for (at, value) in damage {
            let len = bytes.len();
            bytes[21 + (at - 21) % (len - 21)] = value;
        }
        let bytes = with_valid_length_and_crc(bytes);
        let batch = Batch::parse_first(&bytes).expect("the length is right");
        let limits = AppendLimits { timestamp_after_ms_max: i64::MAX, inflated_bytes_max: 1 << 20,
            ..AppendLimits::at(NOW) };
        let valid = batch.validate_for_append(&limits).is_ok();
        let reads = batch.records(1 << 20).and_then(|records| records.collect::<Result<Vec<_>,
            _>>());
        prop_assert!(!valid || reads.is_ok(), "validates but does not read: {:?}", reads);
    }
}
