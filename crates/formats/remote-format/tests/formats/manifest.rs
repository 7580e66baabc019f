//! Tests manifests and chunks.

use base64ct::{Base64, Encoding};
use bytes::Bytes;
use remote_format::SegmentMetadata;
use remote_format::manifest::{Chunk, IndexKind, IndexSizes, Manifest, ManifestError};
use types::{BrokerId, Timestamp};

use crate::{partition, segment};

const PLAIN: &str = concat!(
    r#"{"version":"1","chunkIndex":{"type":"fixed","originalChunkSize":4194304,"#,
    r#""originalFileSize":100500,"transformedChunkSize":4194304,"#,
    r#""finalTransformedChunkSize":100500},"segmentIndexes":{"offset":{"position":0,"size":8},"#,
    r#""timestamp":{"position":8,"size":12},"producerSnapshot":{"position":20,"size":10},"#,
    r#""leaderEpoch":{"position":30,"size":5},"transaction":null},"compression":false,"#,
    r#""remoteLogSegmentMetadata":{"remoteLogSegmentId":{"topicIdPartition":"#,
    r#"{"topicId":"lZ6vvmajTWKDBUTV6SQAtQ","topicPartition":{"topic":"topic1","partition":42}},"#,
    r#""id":"adh9f8BMS4anaUnD8KWfWg"},"startOffset":0,"endOffset":1000,"#,
    r#""maxTimestampMs":1000000000,"brokerId":2,"eventTimestampMs":2000000000,"#,
    r#""segmentLeaderEpochs":{"0":100,"1":200,"2":300}}}"#
);

fn plain(size: u64, transaction: Option<u64>) -> Manifest {
    let sizes = IndexSizes {
        offset: 8,
        time: 12,
        producer_snapshot: 10,
        leader_epoch: 5,
        transaction,
    };
    let segment = SegmentMetadata { size, ..segment() };
    let time = Timestamp(2_000_000_000);
    Manifest::plain(&partition(), &segment, BrokerId(2), time, sizes)
}

fn compressed(chunk_size: u64, file_size: u64, sizes: &str) -> Result<Manifest, ManifestError> {
    let (_, indexes) = PLAIN.split_once(r#""segmentIndexes""#).expect("present");
    let text = format!(
        r#"{{"version":"1","chunkIndex":{{"type":"variable","originalChunkSize":{chunk_size},
        "originalFileSize":{file_size},"transformedChunks":"{sizes}"}},"segmentIndexes"{indexes}"#
    );
    Manifest::parse(text.replace("false", "true").as_bytes())
}

fn compress(bytes: &[u8]) -> Vec<u8> {
    zstd::bulk::compress(bytes, 3).expect("compressible")
}

fn single_chunk(stored_size: u32) -> String {
    Base64::encode_string(&compress(&[1, stored_size].map(u32::to_be_bytes).concat()))
}

#[test]
fn plain_manifest_has_exactly_the_fields_of_aiven_plugin() {
    assert_eq!(plain(100_500, None).to_bytes(), PLAIN);
}

#[test]
fn parsed_manifest_locates_indexes() {
    let manifest = Manifest::parse(&plain(100_500, Some(34)).to_bytes()).unwrap();
    assert_eq!(manifest.index_range(IndexKind::Time), Some(8..20));
    assert_eq!(manifest.index_range(IndexKind::Transaction), Some(35..69));
    assert_eq!(manifest.indexes_end(), 69);
    let manifest = Manifest::parse(PLAIN.as_bytes()).unwrap();
    assert_eq!(manifest.index_range(IndexKind::Transaction), None);
    assert_eq!(manifest.indexes_end(), 35);
}

#[test]
fn plain_chunks_cover_segment_of_any_size() {
    const CHUNK: u64 = 4 << 20;
    for size in [0, 1, CHUNK - 1, CHUNK, CHUNK + 1, 3 * CHUNK] {
        let manifest = Manifest::parse(&plain(size, None).to_bytes()).unwrap();
        let mut position = 0;
        while position < size {
            let chunk = manifest.chunk_at(position);
            assert_eq!(chunk.original, position..size.min(position + CHUNK));
            assert_eq!(chunk.stored, chunk.original);
            position = chunk.original.end;
        }
        assert_eq!(manifest.chunk_at(u64::MAX).stored, size..size);
    }
}

#[test]
fn variable_chunk_index_of_aiven_plugin_is_decoded() {
    // The plugin's encoding of the sizes 10, 20 and 30.
    let manifest = compressed(100, 250, "KLUv/SAPeQAAAAAAAwAAAAoBAAoAAAAe").unwrap();
    assert!(manifest.is_compressed());
    for (position, original, stored) in [
        (99, 0..100, 0..10),
        (100, 100..200, 10..30),
        (249, 200..250, 30..60),
    ] {
        assert_eq!(manifest.chunk_at(position), Chunk { original, stored });
    }
    assert!(compressed(100, 350, "KLUv/SAPeQAAAAAAAwAAAAoBAAoAAAAe").is_err());
}

#[test]
fn chunk_must_decompress_to_its_original_size() {
    let manifest = compressed(4096, 1000, &single_chunk(20)).unwrap();
    let chunk = manifest.chunk_at(0);
    let decode = |size| manifest.decode_chunk(&chunk, compress(&vec![7; size]).into());
    assert_eq!(decode(1000), Ok(Bytes::from(vec![7; 1000])));
    assert_eq!(decode(999), Err(ManifestError::CorruptChunk(0)));
    assert_eq!(decode(1 << 20), Err(ManifestError::CorruptChunk(0)));
}

#[test]
fn oversized_compressed_chunk_is_rejected() {
    let error = compressed(1 << 30, 1 << 30, &single_chunk(20)).unwrap_err();
    assert_eq!(error, ManifestError::ChunkTooLarge(1 << 30));
    assert!(compressed(4096, 1000, &single_chunk(1 << 30)).is_err());
}

#[test]
fn unreadable_manifest_is_rejected_with_reason() {
    for (from, to, reason) in [
        ("false,", r#"false,"encryption":{"aad":""},"#, "encrypted"),
        (r#""version":"1""#, r#""version":"2""#, "only version 1"),
        ("ChunkSize\":4194304", "ChunkSize\":0", "is zero"),
        ("100500}", "7}", "do not add up"),
        (r#""size":8"#, r#""size":-8"#, "malformed"),
    ] {
        let error = Manifest::parse(PLAIN.replace(from, to).as_bytes()).unwrap_err();
        assert!(error.to_string().contains(reason), "{error}");
    }
}
