//! Tests reading a segment from intact and corrupt objects, with and without Highwater's trailer.

use std::collections::BTreeMap;
use std::sync::Arc;

use bytes::Bytes;
use log_state::{AbortedTransaction, Producers};
use records::BatchBuilder;
use remote_format::SegmentMetadata;
use remote_format::manifest::Manifest;
use types::{BrokerId, LeaderEpoch, Offset, ProducerId, Timestamp};

use super::{lineage, partition, segment};
use crate::{
    BatchCursor, BlockChecksums, CorruptObject, CursorError, IndexContent, SegmentIndexes,
};

const START: i64 = 100;
const END: i64 = 136;
const ABORTED: AbortedTransaction = AbortedTransaction {
    producer_id: ProducerId(1),
    first_offset: Offset(90),
    last_offset: Offset(110),
    last_stable_offset: Offset(111),
};

#[derive(Clone)]
struct Objects {
    metadata: Arc<SegmentMetadata>,
    manifest: Arc<Manifest>,
    indexes: Vec<u8>,
    log: Vec<u8>,
}

/// Builds batches of three records, each with ten times its offset as the timestamp. Every fourth
/// batch is indexed. Blocks are so small that batches and headers span several.
fn objects(has_trailer: bool) -> Objects {
    let (mut log, mut offset_index, mut time_index) = (Vec::new(), Vec::new(), Vec::new());
    for (number, base) in (START..END).step_by(3).enumerate() {
        if number % 4 == 3 {
            let relative = u32::try_from(base + 2 - START)
                .expect("small")
                .to_be_bytes();
            let position = u32::try_from(log.len()).expect("small").to_be_bytes();
            offset_index.extend([relative, position].concat());
            time_index.extend([&(10 * (base + 2)).to_be_bytes()[..], &relative].concat());
        }
        let mut batch = BatchBuilder::new(Offset(base)).leader_epoch(LeaderEpoch(0));
        for offset in base..base + 3 {
            batch.append(
                Timestamp(10 * offset),
                None,
                Some(&offset.to_be_bytes()),
                &[],
            );
        }
        log.extend(batch.build());
    }
    let metadata = SegmentMetadata {
        size: log.len() as u64,
        ..segment(1, &[(0, START)], END)
    };
    let mut blocks = BlockChecksums::new(50);
    log.chunks(33).for_each(|it| blocks.update(it));
    let content = IndexContent {
        offset_index: &offset_index,
        time_index: &time_index,
        producers: &Producers::new(),
        epochs: &lineage(&[(0, 0)], 0, END).epochs,
        aborted: &[ABORTED],
        blocks,
    };
    let (manifest, indexes) = content.build(&partition(), &metadata, BrokerId(1), Timestamp(0));
    assert!(indexes.len() as u64 <= SegmentIndexes::size_max(&manifest));
    let mut indexes = indexes.to_vec();
    if !has_trailer {
        indexes.truncate(usize::try_from(manifest.indexes_end()).expect("small"));
    }
    let (metadata, manifest) = (Arc::new(metadata), Arc::new(manifest));
    Objects {
        metadata,
        manifest,
        indexes,
        log,
    }
}

impl Objects {
    fn parse(&self) -> Result<SegmentIndexes, CorruptObject> {
        let object = Bytes::from(self.indexes.clone());
        SegmentIndexes::parse(
            Arc::clone(&self.metadata),
            Arc::clone(&self.manifest),
            object,
        )
    }

    /// Returns the offsets of the records from `from` on, up to the end or the first error. Each
    /// must have the value that was written at its offset.
    fn read(&self, from: i64) -> (Vec<i64>, Result<(), CorruptObject>) {
        let mut offsets = Vec::new();
        let result = self
            .parse()
            .and_then(|it| self.read_into(&it, from, &mut offsets));
        (offsets, result)
    }

    fn read_into(
        &self,
        indexes: &SegmentIndexes,
        from: i64,
        offsets: &mut Vec<i64>,
    ) -> Result<(), CorruptObject> {
        let mut cursor = BatchCursor::new(indexes, Offset(from));
        let mut blocks: BTreeMap<u64, Bytes> = BTreeMap::new();
        loop {
            match cursor.next(indexes, u64::MAX, &mut |it| blocks.get(&it).cloned()) {
                Ok(None) => return Ok(()),
                Ok(Some(batch)) => {
                    let records = batch.records(1 << 20).expect("verified").flatten();
                    for record in records.filter(|it| it.offset.0 >= from) {
                        assert_eq!(
                            record.value.as_deref(),
                            Some(&record.offset.0.to_be_bytes()[..])
                        );
                        offsets.push(record.offset.0);
                    }
                }
                Err(CursorError::Corrupt(reason)) => return Err(reason),
                Err(CursorError::Missing(bytes)) => {
                    for block in bytes.map(|it| indexes.block_at(it)) {
                        let [start, end] = [block.stored.start, block.stored.end]
                            .map(|it| usize::try_from(it).expect("small"));
                        let stored = Bytes::copy_from_slice(&self.log[start..end]);
                        blocks.insert(block.original.start, indexes.decode_block(&block, stored)?);
                    }
                }
            }
        }
    }
}

#[test]
fn reads_from_every_offset() {
    for objects in [objects(true), objects(false)] {
        for from in START..END {
            assert_eq!(objects.read(from), ((from..END).collect(), Ok(())));
        }
        let indexes = objects.parse().expect("intact");
        assert_eq!(indexes.aborted_transactions(), Ok(vec![ABORTED]));
        assert_eq!(indexes.stable_end(), Offset(END));
        let floors = [1000, 1110, 1111, 1350].map(|it| indexes.floor_offset(Timestamp(it)).0);
        assert_eq!(floors, [START, START, 111, 123]);
    }
}

#[test]
fn trailer_detects_every_corrupt_byte() {
    let intact = objects(true);
    for position in 0..intact.log.len() + intact.indexes.len() {
        let mut corrupt = intact.clone();
        let mut bytes = corrupt.log.iter_mut().chain(&mut corrupt.indexes);
        *bytes.nth(position).expect("in range") ^= 4;
        assert!(corrupt.read(START).1.is_err(), "byte {position}");
    }
}

#[test]
fn corruption_without_a_trailer_never_skips_or_changes_records() {
    let intact = objects(false);
    for position in 0..intact.log.len() + intact.indexes.len() {
        for (bit, from) in [(1, START), (4, 112), (128, 113), (2, 124)] {
            let mut corrupt = intact.clone();
            let mut bytes = corrupt.log.iter_mut().chain(&mut corrupt.indexes);
            *bytes.nth(position).expect("in range") ^= bit;
            let (offsets, result) = corrupt.read(from);
            let expected: Vec<i64> = (from..END).collect();
            assert!(
                expected.starts_with(&offsets),
                "byte {position} from {from}"
            );
            assert!(
                result.is_err() || offsets == expected,
                "byte {position} from {from}"
            );
        }
    }
}
