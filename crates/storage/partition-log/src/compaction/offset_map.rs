//! Maps each key to its latest offset. To bound memory, it stores 128-bit hashes instead of keys.

use std::hash::Hasher as _;
use std::hint::black_box;
use std::ops::ControlFlow;

use records::Batch;
use siphasher::sip128::{Hasher128 as _, SipHasher13};
use types::Offset;

use super::cleaning::INFLATED_BYTES_MAX;

/// The two halves of the hash, and the offset plus one. An empty slot is all zeros.
type Slot = [u64; 3];

const SLOT_BYTES: u64 = size_of::<Slot>() as u64;
/// Maximum size of the map, which in Kafka is limited by the size of a Java array.
const BYTES_MAX: u64 = i32::MAX as u64;
/// Minimum number of slots for prefetching. Smaller maps fit into the CPU cache.
const PREFETCH_SLOTS_MIN: usize = 20_000;
/// Maximum number of keys prefetched per batch.
const PREFETCH_KEYS_MAX: usize = 2048;

/// A fixed-size hash table with linear probing. A slot takes 24 bytes, as in Kafka, so the same
/// settings allow the same number of keys.
pub(super) struct OffsetMap {
    slots: Vec<Slot>,
    hash_key: [u8; 16],
    len: usize,
    len_max: usize,
    latest_offset: Option<Offset>,
}

impl std::fmt::Debug for OffsetMap {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("OffsetMap")
            .field("len", &self.len)
            .field("len_max", &self.len_max)
            .field("latest", &self.latest_offset)
            .finish_non_exhaustive()
    }
}

impl OffsetMap {
    /// Creates a map of at most `bytes_max` bytes that fills up to `load_factor`. `offsets` is the
    /// number of offsets to clean; a short range allocates fewer slots.
    pub(super) fn new(bytes_max: u64, load_factor: f64, offsets: u64, hash_key: [u8; 16]) -> Self {
        let slots = bytes_max.min(BYTES_MAX) / SLOT_BYTES;
        let len_max = (slots as f64 * load_factor) as u64;
        let len_max = len_max.clamp(1, slots.max(1));
        let needed = offsets.saturating_add(offsets / 4).min(slots).max(1);
        // One extra slot always stays empty, so that probing terminates.
        let count = usize::try_from(needed + 1).unwrap_or(usize::MAX);
        Self {
            slots: vec![[0; 3]; count],
            hash_key,
            len: 0,
            len_max: usize::try_from(len_max).unwrap_or(usize::MAX),
            latest_offset: None,
        }
    }

    /// Returns the first slot to probe for `key`, and the key's hash.
    fn hash(&self, key: &[u8]) -> (usize, [u64; 2]) {
        let mut hasher = SipHasher13::new_with_key(&self.hash_key);
        hasher.write(key);
        let hash = hasher.finish128();
        let hash = [hash.h1, hash.h2];
        let count = self.slots.len();
        // The upper half of the product spreads hashes evenly over any number of slots.
        let index = (u128::from(hash[0]) * count as u128) >> 64;
        (usize::try_from(index).unwrap_or(0), hash)
    }

    /// Loads the slots for a batch's keys into the CPU cache. A tight loop lets the CPU handle the
    /// cache misses in parallel instead of one per lookup. Compressed batches are skipped to avoid
    /// decompressing them twice.
    pub(super) fn prefetch(&self, batch: &Batch) {
        if self.slots.len() < PREFETCH_SLOTS_MIN || batch.header().is_compressed() {
            return;
        }
        let mut indexes = Vec::with_capacity(PREFETCH_KEYS_MAX);
        // The caller reads the same records, and reports those that are malformed.
        let _ = batch.for_each_key(INFLATED_BYTES_MAX, |record| {
            indexes.extend(record.key.map(|key| self.hash(key).0));
            match indexes.len() {
                PREFETCH_KEYS_MAX => ControlFlow::Break(()),
                _ => ControlFlow::Continue(()),
            }
        });
        let load = |slot_index: usize| self.slots.get(slot_index).map_or(0, |slot| slot[0]);
        black_box(indexes.iter().fold(0, |all, slot_index| {
            all ^ load(*slot_index) ^ load(slot_index + 2)
        }));
    }

    /// Returns the slot that holds `key` or would receive it, and the key's hash.
    fn find(&self, key: &[u8]) -> (usize, [u64; 2]) {
        let (mut slot_index, hash) = self.hash(key);
        let count = self.slots.len();
        while let Some([one, two, offset]) = self.slots.get(slot_index) {
            if *offset == 0 || [*one, *two] == hash {
                break;
            }
            slot_index = if slot_index + 1 == count {
                0
            } else {
                slot_index + 1
            };
        }
        (slot_index, hash)
    }

    /// Stores the offset for `key`. Returns `false` and stores nothing if the map is full.
    pub(super) fn put(&mut self, key: &[u8], offset: Offset) -> bool {
        // As in Kafka, a full map rejects even keys that it already contains.
        if self.len >= self.len_max {
            return false;
        }
        let (slot_index, hash) = self.find(key);
        if let Some(slot) = self.slots.get_mut(slot_index) {
            self.len += usize::from(slot[2] == 0);
            *slot = [hash[0], hash[1], offset.next().0.unsigned_abs()];
        }
        self.latest_offset = Some(offset);
        true
    }

    pub(super) fn get(&self, key: &[u8]) -> Option<Offset> {
        let slot = self.slots.get(self.find(key).0)?;
        let offset = i64::try_from(slot[2]).ok()?.checked_sub(1)?;
        (offset >= 0).then_some(Offset(offset))
    }

    /// Records that all offsets up to and including `offset` have been mapped.
    pub(super) fn update_latest_offset(&mut self, offset: Offset) {
        self.latest_offset = self.latest_offset.max(Some(offset));
    }

    /// Returns the last mapped offset, if any.
    pub(super) fn latest_offset(&self) -> Option<Offset> {
        self.latest_offset
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;

    use super::*;

    #[test]
    fn map_returns_latest_offset_of_each_key() {
        let mut map = OffsetMap::new(1 << 20, 0.9, 5000, [7; 16]);
        let mut expected = BTreeMap::new();
        for offset in 0..5000_i64 {
            let key = (offset * offset % 1777).to_be_bytes();
            assert!(map.put(&key, Offset(offset)));
            expected.insert(key, Offset(offset));
        }
        assert_eq!(map.len, expected.len());
        for number in 0..3000_i64 {
            let key = number.to_be_bytes();
            assert_eq!(map.get(&key), expected.get(&key).copied());
        }
        assert_eq!(map.latest_offset(), Some(Offset(4999)));
    }

    #[test]
    fn full_map_rejects_puts_and_keeps_existing_keys() {
        for load_factor in [0.5, 1.0, 7.0] {
            let mut map = OffsetMap::new(24 * 100, load_factor, 1 << 40, [1; 16]);
            let accepted = (0..200_i64).take_while(|it| map.put(&it.to_be_bytes(), Offset(*it)));
            let accepted = i64::try_from(accepted.count()).expect("small");
            assert_eq!(accepted, if load_factor < 1.0 { 50 } else { 100 });
            assert_eq!(map.latest_offset(), Some(Offset(accepted - 1)));
            for number in 0..200_i64 {
                let found = map.get(&number.to_be_bytes());
                assert_eq!(found, (number < accepted).then_some(Offset(number)));
            }
        }
    }

    #[test]
    fn map_for_short_log_allocates_few_slots() {
        let map = OffsetMap::new(128 << 20, 0.9, 1000, [0; 16]);
        assert!(map.slots.len() < 1300);
        assert_eq!(map.len_max, 5_033_164);
    }
}
