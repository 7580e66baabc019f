//! Tracks corrupt ranges of a log. They are recorded in the `damaged-ranges` file and left in place
//! for repair instead of being truncated.

use std::ops::Range;

use types::Offset;

use crate::directory::read_if_present;
use crate::error::{Doing, LogError};
use crate::log::PartitionLog;
use crate::names::DAMAGED_RANGES;

/// A range of offsets that cannot be read, and its location on disk.
#[derive(Clone, PartialEq, Eq, Debug)]
// RENAME Damage CorruptRange
pub(crate) struct Damage {
    pub(crate) offsets: Range<Offset>,
    /// Base offset of the containing segment.
    pub(crate) segment: Offset,
    /// Byte range in the segment file. Empty if the data is missing.
    pub(crate) bytes: Range<u64>,
}

impl Damage {
    pub(crate) fn error(&self) -> LogError {
        LogError::Damaged {
            offsets: self.offsets.clone(),
            reason: "they were written correctly once, so another replica may still have them"
                .into(),
        }
    }
}

impl PartitionLog {
    /// Returns the first corrupt range in `segment` at or after `position`.
    // RENAME damage_from next_corrupt_range
    pub(crate) fn damage_from(&self, segment: Offset, position: u64) -> Option<&Damage> {
        self.damaged.iter().find(|damage| {
            damage.segment == segment && damage.bytes.end.max(damage.bytes.start + 1) > position
        })
    }

    /// Returns the corrupt range that contains `offset`.
    // RENAME damage_at corrupt_range_at
    pub(crate) fn damage_at(&self, offset: Offset) -> Option<&Damage> {
        self.damaged
            .iter()
            .find(|damage| damage.offsets.contains(&offset))
    }

    /// Drops corrupt ranges that were truncated or are below the log start offset.
    // RENAME trim_damage trim_corrupt_ranges
    pub(crate) fn trim_damage(&mut self) -> Result<(), LogError> {
        let (start, end) = (self.log_start, self.log_end);
        let before = self.damaged.clone();
        self.open_at_damage.clear();
        self.damaged
            .retain(|damage| damage.offsets.end > start && damage.offsets.start < end);
        for damage in &mut self.damaged {
            damage.offsets.end = damage.offsets.end.min(end);
        }
        if self.damaged == before {
            Ok(())
        } else {
            self.save_damage()
        }
    }

    /// Writes one line per range: start offset, end offset, segment, start position and end
    /// position.
    // RENAME save_damage save_corrupt_ranges
    pub(crate) fn save_damage(&self) -> Result<(), LogError> {
        if self.damaged.is_empty() {
            return self.files.remove(DAMAGED_RANGES);
        }
        let mut text = String::from("0\n");
        for Damage {
            offsets,
            segment,
            bytes,
        } in &self.damaged
        {
            let line = format!(
                "{} {} {segment} {} {}\n",
                offsets.start, offsets.end, bytes.start, bytes.end
            );
            text.push_str(&line);
        }
        let path = self.files.path(DAMAGED_RANGES);
        let written = self.files.disk().write_atomically(&path, text.as_bytes());
        written.doing(|| format!("writing {}", path.display()))
    }

    // RENAME load_damage load_corrupt_ranges
    pub(crate) fn load_damage(&mut self) -> Result<(), LogError> {
        let content = read_if_present(self.files.disk(), &self.files.path(DAMAGED_RANGES))?
            .unwrap_or_default();
        let content = String::from_utf8_lossy(&content);
        self.damaged = content.lines().skip(1).filter_map(parse).collect();
        Ok(())
    }
}

fn parse(line: &str) -> Option<Damage> {
    let mut words = line.split_whitespace();
    let mut offset = || words.next()?.parse().ok();
    let offsets = Offset(offset()?)..Offset(offset()?);
    let segment = Offset(offset()?);
    let mut byte = || words.next()?.parse().ok();
    Some(Damage {
        offsets,
        segment,
        bytes: byte()?..byte()?,
    })
}
