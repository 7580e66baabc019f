//! A cache of downloads that stays within a memory limit.
//!
//! Memory is reserved before a download starts. An entry cannot be evicted for a short time after
//! it has arrived or was used, so that many readers take turns instead of evicting each other's
//! data before anyone has read it.

use std::collections::BTreeMap;
use std::time::Duration;

use types::Instant;

/// How long a download waits for its first reader.
const UNREAD_PROTECTION: Duration = Duration::from_secs(2);
/// How long an entry waits for its reader's next request.
pub const READ_PROTECTION: Duration = Duration::from_millis(100);
/// How long a failure is reported before the download is tried again.
const FAILURE_LIFETIME: Duration = Duration::from_secs(1);
/// The least that an entry counts. It limits the number of entries.
const ENTRY_BYTES_MIN: u64 = 32 << 10;

#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Lookup<V, E> {
    Absent,
    Loading,
    Ready(V),
    Failed(E),
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Priority {
    /// A reader is waiting.
    Demand,
    /// Must leave a quarter of the cache to waiting readers.
    Prefetch,
}

#[derive(Debug)]
struct Entry<V, E> {
    /// `None` while the download is in progress.
    result: Option<Result<V, E>>,
    bytes: u64,
    protected_until: Instant,
}

impl<V, E> Entry<V, E> {
    fn is_evictable(&self, now: Instant) -> bool {
        self.result.is_some() && self.protected_until <= now
    }
}

#[derive(Debug)]
pub struct Cache<K, V, E> {
    capacity: u64,
    used: u64,
    loading: usize,
    entries: BTreeMap<K, Entry<V, E>>,
}

impl<K: Ord + Copy, V: Clone, E: Clone> Cache<K, V, E> {
    #[must_use]
    pub fn new(capacity: u64) -> Self {
        Self {
            capacity,
            used: 0,
            loading: 0,
            entries: BTreeMap::new(),
        }
    }

    #[must_use]
    pub fn capacity(&self) -> u64 {
        self.capacity
    }

    /// Returns the memory of all entries, including the reservations of downloads.
    #[must_use]
    pub fn used_bytes(&self) -> u64 {
        self.used
    }

    /// Returns the number of downloads in progress.
    #[must_use]
    pub fn loading_count(&self) -> usize {
        self.loading
    }

    /// Looks up an entry. A lookup for [`Priority::Demand`] counts as a use.
    pub fn get(&mut self, key: K, priority: Priority, now: Instant) -> Lookup<V, E> {
        let Some(entry) = self.entries.get_mut(&key) else {
            return Lookup::Absent;
        };
        match &entry.result {
            None => Lookup::Loading,
            Some(Ok(value)) => {
                if priority == Priority::Demand {
                    entry.protected_until = now + READ_PROTECTION;
                }
                Lookup::Ready(value.clone())
            }
            Some(Err(error)) if now < entry.protected_until => Lookup::Failed(error.clone()),
            Some(Err(_)) => {
                self.remove(key);
                Lookup::Absent
            }
        }
    }

    /// Reserves memory for the download of an absent entry, evicting the least recently used ones.
    /// Returns `false` if there is no room yet.
    pub fn reserve(&mut self, key: K, bytes: u64, priority: Priority, now: Instant) -> bool {
        let bytes = bytes.max(ENTRY_BYTES_MIN);
        let limit = match priority {
            Priority::Demand => self.capacity,
            Priority::Prefetch => self.capacity / 4 * 3,
        };
        let protected = self.entries.values().filter(|it| !it.is_evictable(now));
        if protected.map(|it| it.bytes).sum::<u64>() + bytes > limit {
            return false;
        }
        while self.used + bytes > self.capacity {
            let evictable = self.entries.iter().filter(|(_, it)| it.is_evictable(now));
            let Some((&oldest, _)) = evictable.min_by_key(|(_, it)| it.protected_until) else {
                unreachable!("the protected entries leave enough room");
            };
            self.remove(oldest);
        }
        let entry = Entry {
            result: None,
            bytes,
            protected_until: now,
        };
        assert!(
            self.entries.insert(key, entry).is_none(),
            "the entry exists"
        );
        self.used += bytes;
        self.loading += 1;
        true
    }

    /// Ends a download. A value comes with its size, and the rest of the reservation is released.
    pub fn complete(&mut self, key: K, result: Result<(V, u64), E>, now: Instant) {
        let Some(entry) = self.entries.get_mut(&key).filter(|it| it.result.is_none()) else {
            unreachable!("no download is in progress");
        };
        let (bytes, protection) = match &result {
            Ok((_, bytes)) => (*bytes, UNREAD_PROTECTION),
            Err(_) => (0, FAILURE_LIFETIME),
        };
        let bytes = bytes.clamp(ENTRY_BYTES_MIN, entry.bytes);
        self.used -= entry.bytes - bytes;
        self.loading -= 1;
        *entry = Entry {
            result: Some(result.map(|(value, _)| value)),
            bytes,
            protected_until: now + protection,
        };
    }

    /// Removes the downloaded entries for which `is_unwanted` returns true. It receives the key,
    /// and roughly the time of the last use.
    pub fn discard(&mut self, is_unwanted: impl Fn(K, Instant) -> bool) {
        self.entries.retain(|key, entry| {
            let is_kept = entry.result.is_none() || !is_unwanted(*key, entry.protected_until);
            self.used -= if is_kept { 0 } else { entry.bytes };
            is_kept
        });
    }

    fn remove(&mut self, key: K) {
        self.used -= self.entries.remove(&key).map_or(0, |entry| entry.bytes);
    }
}
