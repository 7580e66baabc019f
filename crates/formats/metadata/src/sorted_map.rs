//! A copy-on-write sorted map whose clones share unchanged entries.
//!
//! Entries are stored in chunks of at most [`CHUNK_ENTRIES_MAX`]. Cloning increments one reference
//! count. The first change to a clone copies the list of chunk pointers and the affected chunk;
//! later changes to that chunk happen in place. [`SortedMap::differences`] skips shared chunks, so
//! comparing an image with its successor visits only the changed ones.

use std::borrow::Borrow;
use std::fmt;
use std::sync::Arc;

/// Maximum number of entries per chunk. A larger chunk is split in two.
const CHUNK_ENTRIES_MAX: usize = 64;
/// Adjacent chunks are merged if they hold at most this many entries together.
const CHUNK_MERGE_THRESHOLD: usize = CHUNK_ENTRIES_MAX / 2;

type Chunk<K, V> = Arc<Vec<(K, V)>>;

/// A sorted map that is cheap to clone and to modify after cloning. Values are cloned with their
/// chunk, so large values should be wrapped in an `Arc`.
pub struct SortedMap<K, V> {
    /// Non-empty sorted chunks, in ascending key order and without overlap.
    chunks: Arc<Vec<Chunk<K, V>>>,
    len: usize,
}

impl<K, V> Clone for SortedMap<K, V> {
    fn clone(&self) -> Self {
        Self {
            chunks: Arc::clone(&self.chunks),
            len: self.len,
        }
    }
}

impl<K, V> Default for SortedMap<K, V> {
    fn default() -> Self {
        Self {
            chunks: Arc::new(Vec::new()),
            len: 0,
        }
    }
}

impl<K, V> SortedMap<K, V> {
    #[must_use]
    pub fn len(&self) -> usize {
        self.len
    }

    #[must_use]
    pub fn is_empty(&self) -> bool {
        self.len == 0
    }

    /// Iterates over the entries in key order.
    pub fn iter(&self) -> impl Iterator<Item = (&K, &V)> + Clone {
        self.chunks
            .iter()
            .flat_map(|chunk| chunk.iter())
            .map(|(key, value)| (key, value))
    }

    /// Iterates over the keys in ascending order.
    pub fn keys(&self) -> impl Iterator<Item = &K> + Clone {
        self.iter().map(|(key, _)| key)
    }

    /// Iterates over the values in key order.
    pub fn values(&self) -> impl Iterator<Item = &V> + Clone {
        self.iter().map(|(_, value)| value)
    }

    /// Returns whether both maps share the same storage. Maps that do not may still be equal.
    #[must_use]
    pub fn ptr_eq(&self, other: &Self) -> bool {
        Arc::ptr_eq(&self.chunks, &other.chunks)
    }
}

impl<K: Ord + Clone, V: Clone> SortedMap<K, V> {
    #[must_use]
    pub fn get<Q: Ord + ?Sized>(&self, key: &Q) -> Option<&V>
    where
        K: Borrow<Q>,
    {
        let chunk = self.chunks.get(self.chunk_index(key))?;
        let index = chunk
            .binary_search_by(|(entry_key, _)| entry_key.borrow().cmp(key))
            .ok()?;
        chunk.get(index).map(|(_, value)| value)
    }

    #[must_use]
    pub fn contains_key<Q: Ord + ?Sized>(&self, key: &Q) -> bool
    where
        K: Borrow<Q>,
    {
        self.get(key).is_some()
    }

    /// Returns a mutable reference to the value for `key`. Clones of the map are not affected.
    pub fn get_mut<Q: Ord + ?Sized>(&mut self, key: &Q) -> Option<&mut V>
    where
        K: Borrow<Q>,
    {
        let at = self.chunk_index(key);
        let index = self
            .chunks
            .get(at)?
            .binary_search_by(|(entry_key, _)| entry_key.borrow().cmp(key))
            .ok()?;
        let chunk = Arc::make_mut(Arc::make_mut(&mut self.chunks).get_mut(at)?);
        chunk.get_mut(index).map(|(_, value)| value)
    }

    /// Inserts an entry and returns the previous value for `key`, if any.
    pub fn insert(&mut self, key: K, value: V) -> Option<V> {
        let at = self.chunk_index(&key);
        let chunks = Arc::make_mut(&mut self.chunks);
        let Some(chunk) = chunks.get_mut(at) else {
            // The key is greater than all others. Append it to the last chunk if there is room.
            self.len += 1;
            match chunks.last_mut() {
                Some(last) if last.len() < CHUNK_ENTRIES_MAX => {
                    Arc::make_mut(last).push((key, value))
                }
                _ => chunks.push(Arc::new(vec![(key, value)])),
            }
            return None;
        };
        let chunk = Arc::make_mut(chunk);
        match chunk.binary_search_by(|(entry_key, _)| entry_key.cmp(&key)) {
            Ok(index) => chunk
                .get_mut(index)
                .map(|(_, old)| std::mem::replace(old, value)),
            Err(index) => {
                chunk.insert(index, (key, value));
                if chunk.len() > CHUNK_ENTRIES_MAX {
                    let upper = chunk.split_off(chunk.len() / 2);
                    chunks.insert(at + 1, Arc::new(upper));
                }
                self.len += 1;
                None
            }
        }
    }

    pub fn remove<Q: Ord + ?Sized>(&mut self, key: &Q) -> Option<V>
    where
        K: Borrow<Q>,
    {
        let at = self.chunk_index(key);
        let index = self
            .chunks
            .get(at)?
            .binary_search_by(|(entry_key, _)| entry_key.borrow().cmp(key))
            .ok()?;
        let chunks = Arc::make_mut(&mut self.chunks);
        let chunk = Arc::make_mut(chunks.get_mut(at)?);
        let (_, value) = chunk.remove(index);
        let left = chunk.len();
        self.len -= 1;
        if left == 0 {
            chunks.remove(at);
        } else if let Some(next) = chunks.get(at + 1)
            && left + next.len() <= CHUNK_MERGE_THRESHOLD
        {
            let next = chunks.remove(at + 1);
            if let Some(chunk) = chunks.get_mut(at) {
                Arc::make_mut(chunk).extend(next.iter().cloned());
            }
        }
        Some(value)
    }

    /// Returns the entry with the greatest key less than or equal to `key`.
    #[must_use]
    pub fn floor_entry<Q: Ord + ?Sized>(&self, key: &Q) -> Option<(&K, &V)>
    where
        K: Borrow<Q>,
    {
        let at = self.chunk_index(key);
        let below =
            |chunk: &Chunk<K, V>| chunk.partition_point(|(entry_key, _)| entry_key.borrow() <= key);
        let within = self.chunks.get(at).and_then(|chunk| {
            let index = below(chunk).checked_sub(1)?;
            chunk.get(index)
        });
        let entry = within.or_else(|| self.chunks.get(at.checked_sub(1)?)?.last());
        entry.map(|(key, value)| (key, value))
    }

    /// Iterates in key order over the entries with keys greater than or equal to `key`.
    pub fn iter_from<'a, Q: Ord + ?Sized>(
        &'a self,
        key: &Q,
    ) -> impl Iterator<Item = (&'a K, &'a V)> + use<'a, K, V, Q>
    where
        K: Borrow<Q>,
    {
        let at = self.chunk_index(key);
        let skipped = self.chunks.get(at).map_or(0, |chunk| {
            chunk.partition_point(|(entry_key, _)| entry_key.borrow() < key)
        });
        self.chunks
            .iter()
            .skip(at)
            .flat_map(|chunk| chunk.iter())
            .skip(skipped)
            .map(|(key, value)| (key, value))
    }

    /// Returns the changes from `before` to `self` as `(key, old value, new value)`, in key order.
    /// At least one of the values is present. Shared chunks are skipped, and other entries are
    /// compared with `equal`.
    pub fn differences<'a>(
        &'a self,
        before: &'a Self,
        equal: impl Fn(&V, &V) -> bool,
    ) -> Vec<(&'a K, Option<&'a V>, Option<&'a V>)> {
        let mut changes = Vec::new();
        if self.ptr_eq(before) {
            return changes;
        }
        let (old, new) = (
            unshared_entries(before, self),
            unshared_entries(self, before),
        );
        let (mut old, mut new) = (old.into_iter().peekable(), new.into_iter().peekable());
        loop {
            let order = match (old.peek(), new.peek()) {
                (None, None) => return changes,
                (Some(_), None) => std::cmp::Ordering::Less,
                (None, Some(_)) => std::cmp::Ordering::Greater,
                (Some((left, _)), Some((right, _))) => left.cmp(right),
            };
            let left = if order.is_le() { old.next() } else { None };
            let right = if order.is_ge() { new.next() } else { None };
            match (left, right) {
                (Some((_, old_value)), Some((_, new_value))) if equal(old_value, new_value) => {}
                (Some((key, old_value)), new_value) => changes.push((
                    key,
                    Some(old_value),
                    new_value.map(|(_, new_value)| new_value),
                )),
                (None, Some((key, new_value))) => changes.push((key, None, Some(new_value))),
                (None, None) => return changes,
            }
        }
    }

    /// Returns the index of the first chunk whose last key is greater than or equal to `key`.
    fn chunk_index<Q: Ord + ?Sized>(&self, key: &Q) -> usize
    where
        K: Borrow<Q>,
    {
        self.chunks
            .partition_point(|chunk| chunk.last().is_some_and(|(last, _)| last.borrow() < key))
    }
}

/// Returns the entries of `map` in chunks that it does not share with `other`.
fn unshared_entries<'a, K: Ord, V>(
    map: &'a SortedMap<K, V>,
    other: &SortedMap<K, V>,
) -> Vec<(&'a K, &'a V)> {
    let mut shared: Vec<*const Vec<(K, V)>> = other.chunks.iter().map(Arc::as_ptr).collect();
    shared.sort_unstable();
    map.chunks
        .iter()
        .filter(|chunk| shared.binary_search(&Arc::as_ptr(chunk)).is_err())
        .flat_map(|chunk| chunk.iter())
        .map(|(key, value)| (key, value))
        .collect()
}

impl<K: PartialEq, V: PartialEq> PartialEq for SortedMap<K, V> {
    fn eq(&self, other: &Self) -> bool {
        self.ptr_eq(other) || (self.len == other.len && self.iter().eq(other.iter()))
    }
}

impl<K: Eq, V: Eq> Eq for SortedMap<K, V> {}

impl<K: fmt::Debug, V: fmt::Debug> fmt::Debug for SortedMap<K, V> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_map().entries(self.iter()).finish()
    }
}

impl<K: Ord + Clone, V: Clone> FromIterator<(K, V)> for SortedMap<K, V> {
    fn from_iter<I: IntoIterator<Item = (K, V)>>(entries: I) -> Self {
        let mut map = Self::default();
        for (key, value) in entries {
            map.insert(key, value);
        }
        map
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;

    use super::*;

    /// A linear congruential generator, which is random enough for these tests.
    fn next_random(seed: &mut u64) -> u64 {
        *seed = seed
            .wrapping_mul(6_364_136_223_846_793_005)
            .wrapping_add(1_442_695_040_888_963_407);
        *seed >> 33
    }

    #[test]
    fn map_and_its_clones_behave_like_btree_map() {
        let mut seed = 7;
        let mut map = SortedMap::<u64, u64>::default();
        let mut model = BTreeMap::new();
        let mut snapshots = Vec::new();
        for step in 0..20_000_u64 {
            let key = next_random(&mut seed) % 700;
            if next_random(&mut seed) % 5 < 2 {
                assert_eq!(map.remove(&key), model.remove(&key));
            } else {
                assert_eq!(map.insert(key, step), model.insert(key, step));
            }
            assert_eq!(map.get(&key), model.get(&key));
            assert_eq!(map.len(), model.len());
            if step % 500 == 0 {
                assert!(map.iter().eq(model.iter()));
                assert!(map.iter_from(&key).eq(model.range(key..)));
                assert_eq!(map.floor_entry(&key), model.range(..=key).next_back());
                snapshots.push((map.clone(), model.clone()));
            }
        }
        for (map, model) in snapshots {
            assert!(map.iter().eq(model.iter()));
        }
    }

    #[test]
    fn differences_match_full_comparison() {
        let mut seed = 11;
        let mut map: SortedMap<u64, u64> = (0..2_000).map(|key| (key * 2, key)).collect();
        for _ in 0..200 {
            let before = map.clone();
            for _ in 0..next_random(&mut seed) % 20 {
                let key = next_random(&mut seed) % 4_000;
                if next_random(&mut seed).is_multiple_of(3) {
                    map.remove(&key);
                } else {
                    map.insert(key, next_random(&mut seed) % 3);
                }
            }
            let expected: Vec<_> = (0..4_000)
                .filter(|key| before.get(key) != map.get(key))
                .map(|key| (key, before.get(&key).copied(), map.get(&key).copied()))
                .collect();
            let actual: Vec<_> = map
                .differences(&before, |old_value, new_value| old_value == new_value)
                .into_iter()
                .map(|(key, old_value, new_value)| (*key, old_value.copied(), new_value.copied()))
                .collect();
            assert_eq!(actual, expected);
        }
    }

    #[test]
    fn modifying_clone_copies_only_one_chunk() {
        let map: SortedMap<u32, u32> = (0..10_000).map(|key| (key, key)).collect();
        let mut changed = map.clone();
        changed.insert(5_000, 1);
        let shared = map
            .chunks
            .iter()
            .zip(changed.chunks.iter())
            .filter(|(a, b)| Arc::ptr_eq(a, b))
            .count();
        assert_eq!(shared, map.chunks.len() - 1);
    }
}
