//! File and directory names, which follow Kafka's conventions.

use std::path::{Path, PathBuf};

use types::{Offset, PartitionIndex, TopicName, TopicPartition};

use crate::compaction::{marker, purge};
use crate::{active_marker, start_marker};

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub(crate) enum FileKind {
    /// Record batches.
    Log,
    /// Maps offsets to file positions.
    OffsetIndex,
    /// Maps timestamps to offsets.
    TimeIndex,
    /// Aborted transactions.
    TransactionIndex,
    /// Producer state as of the base offset.
    Snapshot,
    /// Recent producer batches that the snapshot omits. Kafka ignores this file.
    Window,
}

impl FileKind {
    pub(crate) const INDEXES: [Self; 3] =
        [Self::OffsetIndex, Self::TimeIndex, Self::TransactionIndex];
    pub(crate) const ALL: [Self; 6] = [
        Self::Log,
        Self::OffsetIndex,
        Self::TimeIndex,
        Self::TransactionIndex,
        Self::Snapshot,
        Self::Window,
    ];

    pub(crate) fn suffix(self) -> &'static str {
        match self {
            Self::Log => "log",
            Self::OffsetIndex => "index",
            Self::TimeIndex => "timeindex",
            Self::TransactionIndex => "txnindex",
            Self::Snapshot => "snapshot",
            Self::Window => "window",
        }
    }

    fn from_suffix(suffix: &str) -> Option<Self> {
        Self::ALL.into_iter().find(|kind| kind.suffix() == suffix)
    }
}

/// Suffix of a file that is removed after `file.delete.delay.ms`.
pub(crate) const DELETED_SUFFIX: &str = ".deleted";
/// Suffix of a file that compaction is still writing.
pub(crate) const CLEANED_SUFFIX: &str = ".cleaned";
/// Suffix of a compacted file that is about to replace the old segments.
pub(crate) const SWAP_SUFFIX: &str = ".swap";
/// Suffix of a segment's file that is kept while its log is copied again. Kafka ignores it.
pub(crate) const PREVIOUS_SUFFIX: &str = ".previous";
/// Suffix of a file that is written and then renamed over the original.
pub(crate) const TEMPORARY_SUFFIX: &str = ".tmp";
/// Lists the partition's leader epochs and their start offsets.
pub(crate) const LEADER_EPOCHS_FILE: &str = "leader-epoch-checkpoint";
/// Contains the topic ID.
pub(crate) const PARTITION_METADATA: &str = "partition.metadata";
/// Lists the known corrupt ranges. Kafka ignores it.
pub(crate) const CORRUPT_RANGES_FILE: &str = "damaged-ranges";
/// Lists the gaps that reads skip, although their records may return. Kafka ignores it.
pub(crate) const SKIPPED_GAPS_FILE: &str = "skipped-gaps";
/// Has the entries of former transaction indexes while the log is corrupt. Kafka ignores it.
pub(crate) const FORMER_ABORTS_FILE: &str = "former-aborts";
/// Lists the offsets of the placeholders. Kafka ignores it.
pub(crate) const PLACEHOLDERS_FILE: &str = "placeholders";
/// Lists the base offsets of the segments. The suffix makes Kafka remove it.
pub(crate) const SEGMENT_LIST_FILE: &str = "segment-list.deleted";
/// A copy of the segment list from before the log became corrupt.
pub(crate) const INTACT_LIST_FILE: &str = "intact-list.deleted";
/// Lists the deleted segments that were followed by a compaction gap. Kafka ignores it.
pub(crate) const GAP_LIST_FILE: &str = "deleted-gaps";
/// Marker file that exists while a log is copied from its leader again. Kafka ignores it.
pub(crate) const INCOMPLETE_MARKER: &str = "incomplete-copy";
/// Marker file that shows that the start offset of a compacted log was advanced deliberately. Kafka
/// ignores it.
pub(crate) const START_ADVANCED_MARKER: &str = "log-start-advanced";
/// Marks the log of a topic that is no longer compacted. Kafka ignores it.
pub(crate) const FORMER_COMPACTION_MARKER: &str = "formerly-compacted";
/// Marks a log whose size must be compared with its leader's. Kafka ignores it.
pub(crate) const COMPARISON_FILE: &str = "leader-comparison";
/// Marks a log that has not been opened since an unclean shutdown.
pub(crate) const NEEDS_RECOVERY_MARKER: &str = "needs-recovery";
/// Marks a log whose files an operator has changed, until it is recovered. The records that
/// recovery sets aside then do not expire, even if a machine crash could explain them.
pub(crate) const CHANGED_FILES_MARKER: &str = "changed-files";
/// Marker file that shows that the records before the first segment are in remote storage, even if
/// the topic's settings no longer say so. Kafka ignores it.
pub(crate) const REMOTE_RECORDS_MARKER: &str = "remote-records";
/// Lists the remote segments that are copies of the log's records. Kafka ignores it.
pub(crate) const REMOTE_SEGMENTS_FILE: &str = "remote-segments";
/// Marker file that is created when segment files are found to be lost. It is removed once their
/// records are restored or known to be unrecoverable.
pub(crate) const LOST_FILES_MARKER: &str = "lost-files";
/// Exists beside that marker while a compacted segment may have keys that were deleted.
pub(crate) const OLDER_SEGMENT_MARKER: &str = "older-segment";
/// Exists until a log has been emptied for a copy.
pub(crate) const EMPTYING_MARKER: &str = "emptying-log.deleted";
/// Describes the log from before an unfinished copy.
pub(crate) const PREVIOUS_LOG_FILE: &str = "previous-log.deleted";
/// The name of that file while the previous log replaces the copy.
pub(crate) const RESTORING_LOG_FILE: &str = "restoring-log.deleted";
/// The files that are in use despite their suffix. It makes Kafka and earlier releases remove them,
/// which would otherwise leave them outdated.
pub(crate) const FILES_THAT_KAFKA_REMOVES: [&str; 5] = [
    SEGMENT_LIST_FILE,
    INTACT_LIST_FILE,
    EMPTYING_MARKER,
    PREVIOUS_LOG_FILE,
    RESTORING_LOG_FILE,
];

/// Returns whether a file has the records of a log or describes them, unlike one that identifies
/// the directory or awaits its removal.
pub(crate) fn describes_records(name: &str) -> bool {
    const FILES: [&str; 14] = [
        LEADER_EPOCHS_FILE,
        CORRUPT_RANGES_FILE,
        SKIPPED_GAPS_FILE,
        PLACEHOLDERS_FILE,
        FORMER_ABORTS_FILE,
        SEGMENT_LIST_FILE,
        INTACT_LIST_FILE,
        GAP_LIST_FILE,
        FORMER_COMPACTION_MARKER,
        COMPARISON_FILE,
        REMOTE_RECORDS_MARKER,
        REMOTE_SEGMENTS_FILE,
        LOST_FILES_MARKER,
        OLDER_SEGMENT_MARKER,
    ];
    let is_marker = describes_start(name)
        || name.starts_with(active_marker::PREFIX)
        || name.starts_with(marker::PREFIX);
    FILES.contains(&name)
        || parse_file_name(name).is_some()
        || is_marker && !name.contains(['/', ' ', '\n'])
}

/// Returns whether a file is a marker that explains the log start offset.
pub(crate) fn describes_start(name: &str) -> bool {
    name == START_ADVANCED_MARKER
        || name.ends_with(start_marker::SUFFIX)
        || name.starts_with(purge::PREFIX)
}

pub(crate) fn file_name(base: Offset, kind: FileKind) -> String {
    format!("{:020}.{}", base.0, kind.suffix())
}

/// Parses the name of a segment file into its base offset and kind.
pub(crate) fn parse_file_name(name: &str) -> Option<(Offset, FileKind)> {
    let (base, suffix) = name.split_once('.')?;
    let digits = base.len() == 20 && base.bytes().all(|digit| digit.is_ascii_digit());
    let base = if digits {
        base.parse().ok()?
    } else {
        return None;
    };
    Some((Offset(base), FileKind::from_suffix(suffix)?))
}

/// Returns the base offset in the name of a `.log` file.
pub(crate) fn parse_segment(name: &str) -> Option<Offset> {
    parse_file_name(name).and_then(|(base, kind)| (kind == FileKind::Log).then_some(base))
}

/// The kind of a partition directory, as indicated by its suffix.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum DirectoryKind {
    /// The log of a partition.
    Log,
    /// A deleted log that awaits removal.
    Delete,
    /// The log of a partition that is not assigned to this node.
    Stray,
    /// An unfinished copy that will replace the log in another log directory.
    Future,
}

pub(crate) fn parse_directory_name(name: &str) -> Option<(TopicPartition, DirectoryKind)> {
    let marked = [
        ("-delete", DirectoryKind::Delete),
        ("-stray", DirectoryKind::Stray),
        ("-future", DirectoryKind::Future),
    ];
    for (suffix, kind) in marked {
        if let Some(rest) = name.strip_suffix(suffix) {
            // A topic name may contain the suffix too, so also require the unique ID of 32
            // hexadecimal digits.
            let Some((partition, unique)) = rest.rsplit_once('.') else {
                continue;
            };
            if unique.len() == 32 && unique.bytes().all(|digit| digit.is_ascii_hexdigit()) {
                return Some((parse_partition(partition)?, kind));
            }
        }
    }
    Some((parse_partition(name)?, DirectoryKind::Log))
}

fn parse_partition(name: &str) -> Option<TopicPartition> {
    let (topic, partition) = name.rsplit_once('-')?;
    let is_numeric = !partition.is_empty() && partition.bytes().all(|digit| digit.is_ascii_digit());
    let partition = if is_numeric {
        partition.parse().ok()?
    } else {
        return None;
    };
    Some(TopicPartition {
        topic: TopicName::new(topic).ok()?,
        partition: PartitionIndex(partition),
    })
}

/// Returns the directory name with the suffix for `kind`. Like Kafka, shortens the topic name to
/// keep the result within 255 characters.
pub(crate) fn marked_directory_name(
    partition: &TopicPartition,
    unique: &str,
    kind: DirectoryKind,
) -> String {
    const NAME_LENGTH_MAX: usize = 255;
    let suffix = match kind {
        DirectoryKind::Log => return partition.to_string(),
        DirectoryKind::Delete => "-delete",
        DirectoryKind::Stray => "-stray",
        DirectoryKind::Future => "-future",
    };
    let tail = format!("-{}.{unique}{suffix}", partition.partition);
    let topic: String = partition
        .topic
        .as_str()
        .chars()
        .take(NAME_LENGTH_MAX.saturating_sub(tail.len()))
        .collect();
    format!("{topic}{tail}")
}

pub(crate) fn file_path(directory: &Path, base: Offset, kind: FileKind) -> PathBuf {
    directory.join(file_name(base, kind))
}

/// Parses the name of a metadata snapshot, which is `OFFSET-EPOCH.checkpoint`.
pub(crate) fn parse_metadata_snapshot_end(name: &str) -> Option<Offset> {
    let (offset, _) = name.strip_suffix(".checkpoint")?.split_once('-')?;
    offset.parse().ok().map(Offset)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn segment_file_names_round_trip() {
        assert_eq!(
            file_name(Offset(42), FileKind::TimeIndex),
            "00000000000000000042.timeindex"
        );
        for kind in FileKind::ALL {
            assert_eq!(
                parse_file_name(&file_name(Offset(7), kind)),
                Some((Offset(7), kind))
            );
        }
        for other in [
            "00000000000000000042.log.deleted",
            "42.log",
            "leader-epoch-checkpoint",
            ".log",
        ] {
            assert_eq!(parse_file_name(other), None, "{other}");
        }
    }

    #[test]
    fn directory_names_round_trip_for_every_kind() {
        let unique = "0123456789abcdef0123456789abcdef";
        let partition = parse_partition("a-b.c-12").expect("a partition");
        assert_eq!(partition.topic.as_str(), "a-b.c");
        for kind in [
            DirectoryKind::Log,
            DirectoryKind::Delete,
            DirectoryKind::Stray,
            DirectoryKind::Future,
        ] {
            let name = marked_directory_name(&partition, unique, kind);
            assert_eq!(
                parse_directory_name(&name),
                Some((partition.clone(), kind)),
                "{name}"
            );
        }
        for other in ["a", "a-", "-1", "a-1.kafka", "a-+1", "lost+found"] {
            assert_eq!(parse_directory_name(other), None, "{other}");
        }
    }

    #[test]
    fn long_topic_name_is_shortened_to_fit_directory_name() {
        let partition = parse_partition(&format!("{}-7", "t".repeat(249))).expect("a partition");
        let name = marked_directory_name(&partition, &"0".repeat(32), DirectoryKind::Delete);
        assert_eq!(name.len(), 255);
        assert_eq!(
            parse_directory_name(&name).map(|(_, kind)| kind),
            Some(DirectoryKind::Delete)
        );
    }
}
