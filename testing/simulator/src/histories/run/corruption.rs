//! Injects silent disk corruption.
//!
//! Only flushed and committed data is corrupted, on one node at a time, and only while all other
//! replicas are in sync and intact. The cluster must detect and repair the corruption without
//! losing records. The checkers keep seeing the original bytes until the range is overwritten or
//! truncated, so a replica fails the checks only if it discards the range instead of repairing it.
//!
//! A batch's base offset and leader epoch are never corrupted. The CRC does not cover them, so
//! consumers could receive wrong values until the scrubber detects the corruption.

use std::ops::Range;
use std::path::{Path, PathBuf};

use environment::Disk;
use environment_sim::{DiskCorruption, SimDisk};
use records::{BatchHeader, HEADER_LEN};
use types::{Instant, TopicPartition};

use super::Run;
use crate::checkers::is_being_copied;
use crate::clients::{LocalCorruption, TABLE_PARTITIONS, TABLE_TOPIC};
use crate::histories::fault::TransientDiskFault;

const RECOVERY_POINTS: &str = "/data/recovery-point-offset-checkpoint";
const SECTOR_BYTES: u64 = 512;
/// Maximum number of sectors in one write.
const SECTORS_MAX: u64 = 8;
/// The byte ranges of the base offset and the leader epoch within a batch.
const BASE_OFFSET_BYTES: Range<u64> = 0..8;
const LEADER_EPOCH_BYTES: Range<u64> = 12..16;

/// The flushed and committed part of a segment.
struct DurableSegment {
    partition: TopicPartition,
    /// The offset below which the log is durable.
    end_offset: i64,
    path: PathBuf,
    /// The byte range of each batch.
    batches: Vec<Range<u64>>,
}

impl DurableSegment {
    fn end(&self) -> u64 {
        self.batches.last().map_or(0, |batch| batch.end)
    }

    /// Returns how many of the `len` bytes at `start` may be corrupted. The range is shortened if
    /// it would end inside a batch's base offset, length or leader epoch.
    fn clamp_length(&self, start: u64, len: u64) -> u64 {
        let end = (start + len).min(self.end());
        let is_split = |batch: &&Range<u64>| {
            (1..=LEADER_EPOCH_BYTES.end).contains(&end.saturating_sub(batch.start))
        };
        let split_batch = self.batches.iter().find(is_split);
        split_batch
            .map_or(end, |batch| batch.start)
            .saturating_sub(start)
    }
}

/// Returns whether a path is a segment of a log that is still in use.
fn is_live_segment(path: &str) -> bool {
    path.ends_with(".log") && !path.contains("-delete") && !path.contains("-stray")
}

pub(super) fn batch_ranges_below(bytes: &[u8], end: i64) -> Vec<Range<u64>> {
    let mut ranges = Vec::new();
    let mut at = 0;
    while let Some(rest) = bytes.get(at..).filter(|rest| rest.len() >= HEADER_LEN) {
        let Ok(header) = BatchHeader::parse(rest) else {
            break;
        };
        let size = header.size_in_bytes();
        if header.next_offset().0 > end || size > rest.len() || size < HEADER_LEN {
            break;
        }
        ranges.push(at as u64..(at + size) as u64);
        at += size;
    }
    ranges
}

fn read_recovery_points(disk: &SimDisk) -> Vec<(String, i64)> {
    let read = |bytes: &[u8]| String::from_utf8_lossy(bytes).into_owned();
    let text = disk.inspect(Path::new(RECOVERY_POINTS), read);
    let text = text.unwrap_or_default();
    let line = |line: &str| {
        let mut words = line.split(' ');
        let (topic, partition) = (words.next()?, words.next()?);
        let offset = words.next()?.parse().ok()?;
        Some((format!("{topic}-{partition}"), offset))
    };
    text.lines().filter_map(line).collect()
}

impl Run {
    pub(super) fn is_corrupt(&self, member: usize) -> bool {
        let disk = self.cluster.simulation.disk(self.cluster.process(member));
        disk.corrupted_files()
            .iter()
            .any(|(path, _)| is_live_segment(path))
    }

    /// Returns whether a node has no corrupt file and is not rebuilding a replica of the table
    /// topic.
    pub(super) fn is_intact(&self, member: usize) -> bool {
        let disk = self.cluster.simulation.disk(self.cluster.process(member));
        let is_copied = |partition| is_being_copied(disk, &format!("{TABLE_TOPIC}-{partition}"));
        !self.is_corrupt(member) && !(0..TABLE_PARTITIONS).any(is_copied)
    }

    pub(super) fn is_other_node_corrupt(&self, member: usize) -> bool {
        (0..self.plan.nodes).any(|other| other != member && !self.is_intact(other))
    }

    /// Describes each file that is still corrupt.
    pub(super) fn corrupt_files(&self) -> Vec<String> {
        let lines = (0..self.plan.nodes).flat_map(|member| {
            let disk = self.cluster.simulation.disk(self.cluster.process(member));
            let corrupted = disk.corrupted_files().into_iter();
            let live = corrupted.filter(|(path, _)| is_live_segment(path));
            live.map(move |(path, position)| {
                format!("n{}: {path} is corrupt at byte {position}", member + 1)
            })
        });
        lines.collect()
    }

    /// Returns whether a node's disk may be corrupted now. All other replicas must be in sync and
    /// intact.
    pub(super) fn may_corrupt(&mut self, member: usize) -> bool {
        self.clear_recovered_losses();
        !self.plan.allows_unclean_election
            && self.data_losses.is_empty()
            && !self.is_other_node_corrupt(member)
            && self.is_fully_in_sync()
    }

    /// Returns the flushed and committed parts of a node's segments, for the topics in the plan.
    fn durable_segments(&self, member: usize) -> Vec<DurableSegment> {
        let disk = self.cluster.simulation.disk(self.cluster.process(member));
        let replicas = self.cluster.broker(member);
        let replicas = replicas.map(|it| it.replica_views()).unwrap_or_default();
        let mut segments = Vec::new();
        for (name, recovery_point) in read_recovery_points(disk) {
            let view = replicas.iter().find(|view| view.name.to_string() == name);
            let is_planned = view.is_some_and(|view| {
                let topics = &mut self.plan.topics.iter();
                topics.any(|topic| topic.name == view.name.topic.as_str())
            });
            let Some(view) = view.filter(|_| is_planned) else {
                continue;
            };
            let end = recovery_point.min(view.high_watermark.0);
            let directory = Path::new("/data").join(&name);
            for entry in disk.list(&directory).unwrap_or_default() {
                let path = directory.join(&entry.name);
                if !is_live_segment(&path.to_string_lossy()) {
                    continue;
                }
                let batches = disk.inspect(&path, |bytes| batch_ranges_below(bytes, end));
                let batches = batches.unwrap_or_default();
                if !batches.is_empty() {
                    segments.push(DurableSegment {
                        partition: view.name.clone(),
                        end_offset: end,
                        path,
                        batches,
                    });
                }
            }
        }
        segments
    }

    pub(super) fn inject_corruption(&mut self, member: usize, fault: TransientDiskFault) -> bool {
        if !self.may_corrupt(member) {
            return false;
        }
        let segments = self.durable_segments(member);
        let Some(index) = self.random_index(segments.len()) else {
            return false;
        };
        let segment = &segments[index];
        let corruption = match fault {
            TransientDiskFault::BitFlip => self.random_bit_flip(segment),
            TransientDiskFault::LostWrite => {
                self.random_sectors(segment).map(DiskCorruption::LostWrite)
            }
            _ => self.random_misdirected_write(segment),
        };
        let Some(corruption) = corruption else {
            return false;
        };
        self.expect_corrupt_reads(member, segment);
        let process = self.cluster.process(member);
        self.note(format!(
            "n{}: {} has {corruption:?}",
            member + 1,
            segment.path.display()
        ));
        let result = self
            .cluster
            .simulation
            .corrupt_file(process, &segment.path, &corruption);
        result.is_ok() && self.is_corrupt(member)
    }

    fn expect_corrupt_reads(&self, member: usize, segment: &DurableSegment) {
        let (view, name) = (self.view(), &segment.partition);
        let node = &view.nodes[member];
        self.clients.note_local_corruption(LocalCorruption {
            broker: node.id,
            partition: (name.topic.as_str().into(), name.partition.0),
            offsets: node.local_start(name)..segment.end_offset,
            until: Instant::NEVER,
        });
    }

    pub(super) fn track_repairs(&self) {
        self.clients.note_repairs(self.now(), |broker| {
            usize::try_from(broker.0 - 1).is_ok_and(|member| !self.is_corrupt(member))
        });
    }

    pub(super) fn random_index(&mut self, count: usize) -> Option<usize> {
        let index = usize::try_from(self.random.below(count as u64)).ok()?;
        (index < count).then_some(index)
    }

    fn random_bit_flip(&mut self, segment: &DurableSegment) -> Option<DiskCorruption> {
        let batch = segment.batches[self.random_index(segment.batches.len())?].clone();
        let within = self.random.below(batch.end - batch.start);
        let is_covered =
            !BASE_OFFSET_BYTES.contains(&within) && !LEADER_EPOCH_BYTES.contains(&within);
        let bit = u8::try_from(self.random.below(8)).ok()?;
        is_covered.then_some(DiskCorruption::BitFlip {
            position: batch.start + within,
            bit,
        })
    }

    /// Returns a random range of sectors.
    fn random_sectors(&mut self, segment: &DurableSegment) -> Option<Range<u64>> {
        let start = self.random.below(segment.end()) / SECTOR_BYTES * SECTOR_BYTES;
        let len = segment.clamp_length(start, SECTOR_BYTES * (1 + self.random.below(SECTORS_MAX)));
        (len > 0).then_some(start..start + len)
    }

    fn random_misdirected_write(&mut self, segment: &DurableSegment) -> Option<DiskCorruption> {
        let (range, destination) = (self.random_sectors(segment)?, self.random_sectors(segment)?);
        let len = (range.end - range.start).min(destination.end - destination.start);
        let len = segment.clamp_length(range.start, segment.clamp_length(destination.start, len));
        let is_disjoint = range.start.abs_diff(destination.start) >= len;
        (len > 0 && is_disjoint && segment.clamp_length(destination.start, len) == len).then(|| {
            DiskCorruption::Misdirected {
                range: range.start..range.start + len,
                to: destination.start,
            }
        })
    }
}
