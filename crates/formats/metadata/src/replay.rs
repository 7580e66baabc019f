//! Applies metadata records to an image. Brokers, standby controllers and the active controller all
//! use this code.

mod apply;

use std::sync::Arc;

use types::{BrokerEpoch, BrokerId, ControllerEpoch, Offset, PartitionIndex, TopicId};

use crate::delta::Delta;
use crate::image::{Image, OpenTransaction, Position};
use crate::records::Record;
use apply::ImageBuilder;

/// A record contradicts the image that it is applied to. The log or the image is corrupt, so replay
/// must stop.
#[derive(Clone, PartialEq, Eq, Debug, thiserror::Error)]
#[error("the metadata record at offset {offset} cannot be replayed: {problem}")]
pub struct ReplayError {
    /// Offset of the record.
    pub offset: Offset,
    pub problem: ReplayErrorKind,
}

/// The reason why a record cannot be replayed.
#[derive(Clone, PartialEq, Eq, Debug, thiserror::Error)]
pub enum ReplayErrorKind {
    /// The image already includes the record's offset.
    #[error("offset {} was already replayed", .0.offset)]
    AlreadyReplayed(Position),
    /// No topic has this ID.
    #[error("no topic has the id {0}")]
    UnknownTopic(TopicId),
    /// No topic has this name.
    #[error("no topic is called {0}")]
    UnknownTopicName(String),
    /// The name or ID of a new topic is already in use.
    #[error("topic {0} or its id exists already")]
    TopicExists(String),
    /// The record changes a partition that does not exist.
    #[error("topic {0} has no partition {1}")]
    UnknownPartition(TopicId, PartitionIndex),
    /// The numbers of directories and replicas differ.
    #[error("partition {1} of topic {0} has a different number of directories and replicas")]
    DirectoriesDoNotMatchReplicas(TopicId, PartitionIndex),
    #[error("an epoch of partition {1} of topic {0} has reached its maximum")]
    EpochExhausted(TopicId, PartitionIndex),
    /// A field contains an undefined value.
    #[error("{value} is not a valid value of {field}")]
    UnknownValue { field: &'static str, value: i64 },
    /// The broker is not registered.
    #[error("broker {0} is not registered")]
    UnknownBroker(BrokerId),
    /// The record refers to a different registration of the broker.
    #[error(
        "it has epoch {record} of broker {broker}, which is registered with epoch {registered}"
    )]
    BrokerEpochMismatch {
        broker: BrokerId,
        /// Broker epoch in the record.
        record: BrokerEpoch,
        /// Epoch of the current registration.
        registered: BrokerEpoch,
    },
    /// A transaction begins while the one that started at this offset is still open.
    #[error("it begins a transaction within the one that began at offset {0}")]
    NestedTransaction(Offset),
    /// The record ends a transaction, but none is open.
    #[error("it ends a transaction, but none is open")]
    NoTransaction,
}

/// Applies `records`, starting at `offset`, and returns the new image and the delta. `image` is not
/// modified.
///
/// The records of a transaction (KIP-868) become visible together, in the delta that contains its
/// end marker. An abort discards them.
///
/// Fails without applying any of the records if one contradicts the image.
pub fn replay(
    image: &Image,
    offset: Offset,
    epoch: ControllerEpoch,
    records: &[Record],
) -> Result<(Image, Delta), ReplayError> {
    let is_replayed = match image.open_transaction() {
        Some(_) => false,
        None => offset <= image.position().offset,
    };
    if is_replayed {
        return Err(ReplayError {
            offset,
            problem: ReplayErrorKind::AlreadyReplayed(image.position()),
        });
    }
    let mut successor = ImageBuilder::new(image);
    let mut transaction = image.transaction.as_deref().cloned();
    let mut at = offset;
    for record in records {
        let problem = |problem| ReplayError {
            offset: at,
            problem,
        };
        match (record, &mut transaction) {
            (Record::BeginTransaction(_), Some(open)) => {
                return Err(problem(ReplayErrorKind::NestedTransaction(open.started_at)));
            }
            (Record::BeginTransaction(_), None) => {
                transaction = Some(OpenTransaction {
                    started_at: at,
                    records: Vec::new(),
                });
            }
            (Record::EndTransaction(_), open) => {
                let open = open
                    .take()
                    .ok_or(ReplayErrorKind::NoTransaction)
                    .map_err(problem)?;
                for (at, record) in &open.records {
                    successor
                        .apply(*at, record)
                        .map_err(|problem| ReplayError {
                            offset: *at,
                            problem,
                        })?;
                }
                successor.image.position = Position { epoch, offset: at };
            }
            (Record::AbortTransaction(_), open) => {
                open.take()
                    .ok_or(ReplayErrorKind::NoTransaction)
                    .map_err(problem)?;
                successor.image.position = Position { epoch, offset: at };
            }
            (record, Some(open)) => open.records.push((at, record.clone())),
            (record, None) => {
                successor.apply(at, record).map_err(problem)?;
                successor.image.position = Position { epoch, offset: at };
            }
        }
        at = at.next();
    }
    successor.image.transaction = transaction.map(Arc::new);
    Ok((successor.image, successor.delta))
}

impl Image {
    /// Builds an image from the records of a snapshot that ends at `position`. Fails if the records
    /// contradict each other.
    pub fn from_snapshot(
        position: Position,
        records: impl IntoIterator<Item = Record>,
    ) -> Result<Self, ReplayError> {
        let empty = Self::empty();
        let mut successor = ImageBuilder::new(&empty);
        for record in records {
            let offset = position.offset;
            successor
                .apply(offset, &record)
                .map_err(|problem| ReplayError { offset, problem })?;
        }
        successor.image.position = position;
        Ok(successor.image)
    }
}
