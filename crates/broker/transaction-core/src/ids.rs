//! Transactional IDs, producer identities and transaction protocol versions.

use std::borrow::Borrow;
use std::fmt;
use std::sync::Arc;

use types::{ProducerEpoch, ProducerId};

/// A producer's `transactional.id`.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct TransactionalId(Arc<str>);

impl TransactionalId {
    #[must_use]
    pub fn new(text: &str) -> Self {
        Self(text.into())
    }

    #[must_use]
    pub fn as_str(&self) -> &str {
        &self.0
    }
}

impl From<&str> for TransactionalId {
    fn from(text: &str) -> Self {
        Self::new(text)
    }
}

impl Borrow<str> for TransactionalId {
    fn borrow(&self) -> &str {
        &self.0
    }
}

impl fmt::Display for TransactionalId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.0)
    }
}

impl fmt::Debug for TransactionalId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        fmt::Debug::fmt(&*self.0, f)
    }
}

/// A producer ID and epoch. A newer epoch fences all older ones.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub struct Producer {
    pub id: ProducerId,
    pub epoch: ProducerEpoch,
}

impl Producer {
    pub const NONE: Self = Self {
        id: ProducerId::NONE,
        epoch: ProducerEpoch::NONE,
    };

    /// Returns whether the ID has no epochs left for clients. The highest epoch is reserved for
    /// fencing.
    #[must_use]
    pub fn is_exhausted(self) -> bool {
        self.epoch.0 >= i16::MAX - 1
    }
}

/// A source of unused producer IDs.
pub trait ProducerIds: fmt::Debug + Send {
    /// Returns the next ID, or `None` if the broker currently has none left.
    fn next(&mut self) -> Option<ProducerId>;
}

/// A `transaction.version` level, of either the cluster or a client.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug, Default)]
pub struct TransactionVersion(pub i16);

impl TransactionVersion {
    /// Clients add each partition explicitly before writing to it, and keep their epoch.
    pub const INITIAL: Self = Self(0);
    /// Transaction log records have tagged fields.
    pub const TAGGED_FIELDS: Self = Self(1);
    /// The epoch is bumped after every transaction (KIP-890).
    pub const EPOCH_BUMP: Self = Self(2);

    #[must_use]
    pub fn bumps_epoch(self) -> bool {
        self >= Self::EPOCH_BUMP
    }
}
