//! Who a transactional producer is, and which version of transactions it speaks.

use std::borrow::Borrow;
use std::fmt;
use std::sync::Arc;

use types::{ProducerEpoch, ProducerId};

/// A producer's `transactional.id`.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct TransactionalId(Arc<str>);

impl TransactionalId {
    /// The id with this text.
    #[must_use]
    pub fn new(text: &str) -> Self {
        Self(text.into())
    }

    /// The text.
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

/// A producer id and its epoch: a newer epoch fences a producer that has an older one.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Producer {
    /// The producer id.
    pub id: ProducerId,
    /// Its epoch.
    pub epoch: ProducerEpoch,
}

impl Producer {
    /// No producer.
    pub const NONE: Self = Self {
        id: ProducerId::NONE,
        epoch: ProducerEpoch::NONE,
    };

    /// Whether the id has no epoch left that a client may get: the highest is kept for fencing.
    #[must_use]
    pub fn is_exhausted(self) -> bool {
        self.epoch.0 >= i16::MAX - 1
    }
}

/// Where producer ids come from that nobody has.
pub trait ProducerIds: fmt::Debug + Send {
    /// The next one; none while the broker has none left.
    fn next(&mut self) -> Option<ProducerId>;
}

/// A level of `transaction.version`: of the cluster, or of what a client speaks.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug, Default)]
pub struct TransactionVersion(pub i16);

impl TransactionVersion {
    /// Clients name each partition before they write to it, and keep their epoch.
    pub const FIRST: Self = Self(0);
    /// Records have tagged fields.
    pub const TAGGED: Self = Self(1);
    /// The epoch rises with each transaction (KIP-890).
    pub const RISING_EPOCH: Self = Self(2);

    /// Whether the epoch rises with each transaction.
    #[must_use]
    pub fn raises_epoch(self) -> bool {
        self >= Self::RISING_EPOCH
    }
}
