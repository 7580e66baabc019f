//! Builds and reads the manifest and the `.indexes` object of a remote segment.

use std::sync::Arc;

use bytes::Bytes;
use log_state::{AbortedTransaction, LeaderEpochs, Producers, decode_transaction_index};
use remote_format::manifest::{Chunk, IndexKind, IndexSizes, Manifest};
use remote_format::{RemotePartition, SegmentMetadata};
use types::{BrokerId, Offset, Timestamp};

use crate::trailer::{BLOCK_BYTES, BlockChecksums, Trailer};

/// An object whose content is invalid, and the reason.
#[derive(Clone, PartialEq, Eq, Debug, thiserror::Error)]
#[error("{0}")]
pub struct CorruptObject(pub String);

impl CorruptObject {
    pub fn from_error(error: impl std::fmt::Display) -> Self {
        Self(error.to_string())
    }
}

/// What is stored beside the records of a segment.
#[derive(Debug)]
pub struct IndexContent<'a> {
    pub offset_index: &'a [u8],
    pub time_index: &'a [u8],
    /// The producer state at the end of the segment.
    pub producers: &'a Producers,
    /// The epochs from the log start offset to the end of the segment.
    pub epochs: &'a LeaderEpochs,
    pub aborted: &'a [AbortedTransaction],
    pub blocks: BlockChecksums,
}

impl IndexContent<'_> {
    /// Returns the manifest and the `.indexes` object.
    #[must_use]
    pub fn build(
        self,
        partition: &RemotePartition,
        segment: &SegmentMetadata,
        broker: BrokerId,
        time: Timestamp,
    ) -> (Manifest, Bytes) {
        let (snapshot, epochs) = (self.producers.encode_snapshot(), self.epochs.encode());
        let aborted: Vec<u8> = self.aborted.iter().flat_map(|it| it.encode()).collect();
        let parts = [
            self.offset_index,
            self.time_index,
            &snapshot,
            epochs.as_bytes(),
            &aborted,
        ];
        let [
            offset,
            time_bytes,
            producer_snapshot,
            leader_epoch,
            transaction,
        ] = parts.map(|it| it.len() as u64);
        let sizes = IndexSizes {
            offset,
            time: time_bytes,
            producer_snapshot,
            leader_epoch,
            transaction: (transaction > 0).then_some(transaction),
        };
        let manifest = Manifest::plain(partition, segment, broker, time, sizes);
        let mut object = parts.concat();
        let trailer = Trailer {
            blocks: self.blocks,
            windows: self.producers.encode_windows().into(),
        };
        trailer.append_to(&mut object, &manifest);
        (manifest, object.into())
    }
}

/// The downloaded indexes of a segment. Those that Kafka uploaded have no checksums.
#[derive(Debug)]
pub struct SegmentIndexes {
    pub(crate) segment: Arc<SegmentMetadata>,
    manifest: Arc<Manifest>,
    object: Bytes,
    trailer: Option<Trailer>,
    stable_end: Offset,
}

impl SegmentIndexes {
    /// Returns how many bytes of the `.indexes` object to request. The object may be shorter.
    #[must_use]
    pub fn size_max(manifest: &Manifest) -> u64 {
        manifest.indexes_end() + Trailer::size_max(manifest)
    }

    pub fn parse(
        segment: Arc<SegmentMetadata>,
        manifest: Arc<Manifest>,
        object: Bytes,
    ) -> Result<Self, CorruptObject> {
        if manifest.original_size() != segment.size {
            return Err(CorruptObject(format!(
                "the manifest describes {} bytes, but the catalogue {}",
                manifest.original_size(),
                segment.size
            )));
        }
        let trailer = Trailer::parse(&object, &manifest)?;
        let mut indexes = Self {
            stable_end: Offset::ZERO,
            segment,
            manifest,
            object,
            trailer,
        };
        if let Ok(producers) =
            Producers::decode_snapshot(indexes.index(IndexKind::ProducerSnapshot))
        {
            let oldest = producers.oldest_transaction().map(|(first, _)| first);
            indexes.stable_end = oldest.unwrap_or(indexes.segment.end_offset.next());
        }
        Ok(indexes)
    }

    #[must_use]
    pub fn segment(&self) -> &Arc<SegmentMetadata> {
        &self.segment
    }

    /// Returns the size that the `.log` object must have.
    #[must_use]
    pub fn stored_size(&self) -> u64 {
        self.manifest.stored_size()
    }

    /// Returns the offset below which all transactions have ended by the end of this segment. It is
    /// zero if the producer snapshot is missing.
    #[must_use]
    pub fn stable_end(&self) -> Offset {
        self.stable_end
    }

    fn index(&self, kind: IndexKind) -> &[u8] {
        let range = self.manifest.index_range(kind).unwrap_or_default();
        let [start, end] = [range.start, range.end].map(|it| usize::try_from(it).unwrap_or(0));
        self.object.get(start..end).unwrap_or_default()
    }

    pub(crate) fn has_checksums(&self) -> bool {
        self.trailer.is_some()
    }

    /// Returns the last entry of the offset index below `offset`: a position, and the highest
    /// offset that the batch there can end with.
    pub(crate) fn entry_below(&self, offset: Offset) -> Option<(u64, Offset)> {
        let decode = |entry: &[u8; 8]| {
            let entry = u64::from_be_bytes(*entry);
            let relative = (entry >> 32).cast_signed();
            (entry & 0xffff_ffff, self.segment.start_offset + relative)
        };
        let (entries, _) = self.index(IndexKind::Offset).as_chunks();
        let count = entries.partition_point(|entry| decode(entry).1 < offset);
        let entry = entries[..count].last().map(decode);
        entry.filter(|(_, last)| *last < offset)
    }

    /// Returns an offset below which all records are older than `timestamp`.
    #[must_use]
    pub fn floor_offset(&self, timestamp: Timestamp) -> Offset {
        let decode = |entry: &[u8; 12]| {
            let [time @ .., a, b, c, d] = *entry;
            (i64::from_be_bytes(time), u32::from_be_bytes([a, b, c, d]))
        };
        let base = self.segment.start_offset;
        let (entries, _) = self.index(IndexKind::Time).as_chunks();
        let first_match = entries.iter().map(decode).find(|it| it.0 >= timestamp.0);
        // An entry is added with the first offset entry after the maximum has risen, so the maximum
        // was still too low at the offset entry before it.
        let before = first_match.and_then(|it| self.entry_below(base + i64::from(it.1)));
        before.map_or(base, |(_, offset)| offset)
    }

    /// Returns the transactions whose abort marker is in this segment.
    pub fn aborted_transactions(&self) -> Result<Vec<AbortedTransaction>, CorruptObject> {
        decode_transaction_index(self.index(IndexKind::Transaction))
            .ok_or_else(|| CorruptObject("the transaction index is malformed".into()))
    }

    /// Returns the leader epochs up to the end of the segment.
    pub fn epochs(&self) -> Result<LeaderEpochs, CorruptObject> {
        let text = String::from_utf8_lossy(self.index(IndexKind::LeaderEpoch));
        let epochs = LeaderEpochs::decode(&text);
        let mut epochs =
            epochs.map_err(|it| CorruptObject(format!("in the leader epochs, {it}")))?;
        epochs.truncate_from_end(self.segment.end_offset.next());
        Ok(epochs)
    }

    /// Returns the producer state at the end of the segment.
    pub fn producers(&self) -> Result<Producers, CorruptObject> {
        let corrupt = |error| CorruptObject(format!("in the producer snapshot, {error}"));
        let mut producers = match self.index(IndexKind::ProducerSnapshot) {
            [] => Producers::new(),
            snapshot => Producers::decode_snapshot(snapshot).map_err(corrupt)?,
        };
        if let Some(trailer) = &self.trailer {
            producers
                .restore_windows(&trailer.windows)
                .map_err(corrupt)?;
        }
        Ok(producers)
    }

    /// Returns the block that contains a position of the segment.
    #[must_use]
    pub fn block_at(&self, position: u64) -> Chunk {
        if self.manifest.is_compressed() {
            return self.manifest.chunk_at(position);
        }
        let size = u64::from(
            self.trailer
                .as_ref()
                .map_or(BLOCK_BYTES, |it| it.blocks.block_bytes),
        );
        let start = position - position % size;
        let range = start..(start + size).min(self.segment.size);
        Chunk {
            original: range.clone(),
            stored: range,
        }
    }

    /// Verifies a downloaded block, and returns the segment's bytes in it.
    pub fn decode_block(&self, block: &Chunk, stored: Bytes) -> Result<Bytes, CorruptObject> {
        let corrupt =
            |what| CorruptObject(format!("the block at byte {} {what}", block.stored.start));
        if stored.len() as u64 != block.stored.end - block.stored.start {
            return Err(corrupt("is incomplete"));
        }
        if self.manifest.is_compressed() {
            let decoded = self.manifest.decode_chunk(block, stored);
            return decoded.map_err(CorruptObject::from_error);
        }
        if let Some(Trailer { blocks, .. }) = &self.trailer {
            let index = usize::try_from(block.stored.start / u64::from(blocks.block_bytes));
            let expected = index.ok().and_then(|index| blocks.checksums.get(index));
            if expected != Some(&crc32c::crc32c(&stored)) {
                return Err(corrupt("fails its checksum"));
            }
        }
        Ok(stored)
    }
}
