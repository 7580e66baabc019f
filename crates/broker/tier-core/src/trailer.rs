//! The trailer that Highwater appends to a segment's `.indexes` object. Kafka ignores it.
//!
//! | Field | Size |
//! |---|---|
//! | `HWT` and the version, 1 | 4 |
//! | The size of a block of the `.log` object | 4 |
//! | The CRC-32C of each block | 4 each |
//! | The content of a `.window` file | the rest |
//! | The CRC-32C of the manifest's sizes and ranges, and of the object up to here | 4 |

use bytes::Bytes;
use remote_format::manifest::{IndexKind, Manifest};

use crate::indexes::CorruptObject;

/// The unit in which a segment is downloaded, verified and cached.
pub const BLOCK_BYTES: u32 = 4 << 20;
const MAGIC: &[u8; 4] = b"HWT\x01";

/// The checksums of a segment's blocks.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct BlockChecksums {
    pub(crate) block_bytes: u32,
    pub(crate) checksums: Vec<u32>,
    /// The space left in the last block, while the checksums are being computed.
    remaining: usize,
}

impl BlockChecksums {
    #[must_use]
    pub fn new(block_bytes: u32) -> Self {
        assert!(
            (1..=BLOCK_BYTES).contains(&block_bytes),
            "invalid block size"
        );
        Self {
            block_bytes,
            checksums: Vec::new(),
            remaining: 0,
        }
    }

    /// Adds the next bytes of the segment.
    pub fn update(&mut self, mut bytes: &[u8]) {
        while !bytes.is_empty() {
            let checksum = match self.remaining {
                0 => {
                    self.remaining = self.block_bytes as usize;
                    0
                }
                _ => self.checksums.pop().unwrap_or(0),
            };
            let (part, rest) = bytes.split_at(self.remaining.min(bytes.len()));
            self.checksums.push(crc32c::crc32c_append(checksum, part));
            self.remaining -= part.len();
            bytes = rest;
        }
    }
}

#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) struct Trailer {
    pub(crate) blocks: BlockChecksums,
    pub(crate) windows: Bytes,
}

impl Trailer {
    /// Returns an upper bound of the trailer's size, unless its blocks are unusually small.
    pub(crate) fn size_max(manifest: &Manifest) -> u64 {
        let snapshot = manifest.index_range(IndexKind::ProducerSnapshot);
        let snapshot_bytes = snapshot.map_or(0, |range| range.end - range.start);
        // A producer takes 46 bytes in the snapshot, and at most 136 in the window.
        4096 + 4 * manifest.original_size().div_ceil(BLOCK_BYTES.into()) + 3 * snapshot_bytes
    }

    pub(crate) fn append_to(&self, object: &mut Vec<u8>, manifest: &Manifest) {
        object.extend_from_slice(MAGIC);
        object.extend_from_slice(&self.blocks.block_bytes.to_be_bytes());
        object.extend(self.blocks.checksums.iter().flat_map(|it| it.to_be_bytes()));
        object.extend_from_slice(&self.windows);
        object.extend_from_slice(&checksum(object, manifest).to_be_bytes());
    }

    /// Verifies a whole `.indexes` object. Returns `None` if it has no trailer.
    pub(crate) fn parse(
        object: &Bytes,
        manifest: &Manifest,
    ) -> Result<Option<Self>, CorruptObject> {
        let start = usize::try_from(manifest.indexes_end()).unwrap_or(usize::MAX);
        if object.len() == start {
            return Ok(None);
        }
        let corrupt = || CorruptObject("the indexes are incomplete or fail their checksum".into());
        let (content, stored) = object.split_last_chunk().ok_or_else(corrupt)?;
        let fields = content.get(start..).and_then(|it| it.strip_prefix(MAGIC));
        let fields = fields.filter(|_| checksum(content, manifest) == u32::from_be_bytes(*stored));
        let (block_bytes, rest) = fields
            .and_then(<[u8]>::split_first_chunk)
            .ok_or_else(corrupt)?;
        let block_bytes = u32::from_be_bytes(*block_bytes);
        if !(1..=BLOCK_BYTES).contains(&block_bytes) {
            return Err(corrupt());
        }
        let count = manifest.original_size().div_ceil(block_bytes.into());
        let size = usize::try_from(4 * count).unwrap_or(usize::MAX);
        let (checksums, windows) = rest.split_at_checked(size).ok_or_else(corrupt)?;
        let checksums = checksums.as_chunks().0.iter();
        let blocks = BlockChecksums {
            checksums: checksums.map(|it| u32::from_be_bytes(*it)).collect(),
            ..BlockChecksums::new(block_bytes)
        };
        let windows = object.slice_ref(windows);
        Ok(Some(Self { blocks, windows }))
    }
}

fn checksum(content: &[u8], manifest: &Manifest) -> u32 {
    let kinds = [
        IndexKind::Offset,
        IndexKind::Time,
        IndexKind::ProducerSnapshot,
        IndexKind::LeaderEpoch,
        IndexKind::Transaction,
    ];
    let ranges = kinds
        .into_iter()
        .filter_map(|kind| manifest.index_range(kind));
    let numbers = ranges
        .flat_map(|it| [it.start, it.end])
        .chain([manifest.original_size()]);
    let layout: Vec<u8> = numbers.flat_map(u64::to_be_bytes).collect();
    crc32c::crc32c_append(crc32c::crc32c(&layout), content)
}
