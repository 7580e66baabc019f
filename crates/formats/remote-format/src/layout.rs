//! The keys of a segment's objects: `TOPIC-TOPIC_ID/PARTITION/START_OFFSET-SEGMENT_ID.SUFFIX`.
//!
//! Keys do not include the configured prefix, which the store's driver adds.

use types::{Offset, Uuid};

use crate::catalogue::RemotePartition;

/// The start offset is padded with zeros to this width, so that keys sort by offset.
const OFFSET_DIGITS: usize = 20;

/// One of the three objects of a remote segment.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub enum ObjectKind {
    Log,
    Indexes,
    Manifest,
}

impl ObjectKind {
    /// All kinds, in upload order.
    pub const ALL: [Self; 3] = [Self::Log, Self::Indexes, Self::Manifest];

    fn suffix(self) -> &'static str {
        match self {
            Self::Log => "log",
            Self::Indexes => "indexes",
            Self::Manifest => "rsm-manifest",
        }
    }
}

/// Returns the common prefix of a partition's keys. It ends with `/`.
pub fn partition_directory(partition: &RemotePartition) -> String {
    let (topic, index) = (&partition.topic, partition.partition.0);
    format!("{topic}-{}/{index}/", partition.topic_id)
}

/// Returns the key of one of a segment's objects.
pub fn object_key(
    partition: &RemotePartition,
    start_offset: Offset,
    segment_id: Uuid,
    kind: ObjectKind,
) -> String {
    partition_directory(partition) + &file_name(start_offset, segment_id, kind)
}

fn file_name(start_offset: Offset, segment_id: Uuid, kind: ObjectKind) -> String {
    let (offset, suffix) = (start_offset.0, kind.suffix());
    format!("{offset:0OFFSET_DIGITS$}-{segment_id}.{suffix}")
}

/// Parses the part of a key that follows the partition's directory, into the start offset, the
/// segment ID and the kind. Returns `None` for any name that [`object_key`] would not produce.
pub fn parse_file_name(name: &str) -> Option<(Offset, Uuid, ObjectKind)> {
    let (offset, rest) = name.split_once('-')?;
    let (id, suffix) = rest.split_once('.')?;
    let kind = ObjectKind::ALL
        .into_iter()
        .find(|it| it.suffix() == suffix)?;
    let (offset, id) = (Offset(offset.parse().ok()?), id.parse().ok()?);
    (file_name(offset, id, kind) == name).then_some((offset, id, kind))
}
