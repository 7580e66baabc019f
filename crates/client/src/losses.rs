//! Parses a broker's history of log truncations that discarded records. Each line describes one
//! truncation as space-separated `key=value` pairs.

use std::collections::BTreeMap;

/// A truncation in which a replica discarded records that its new leader did not have.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Loss {
    /// The time of the truncation, in Unix milliseconds.
    pub at: i64,
    pub leader: i32,
    /// The epoch in which `leader` was elected.
    pub leader_epoch: i32,
    pub first_offset: i64,
    pub last_offset: i64,
    /// Offsets below this one were known to be committed.
    pub committed_below: i64,
    pub records: u64,
    pub bytes: u64,
    /// Timestamps of the first and last discarded record, in Unix milliseconds.
    pub first_timestamp: i64,
    pub last_timestamp: i64,
    /// Whether an unclean election is known to be the cause.
    pub unclean: bool,
}

impl Loss {
    /// Parses a broker's history, oldest entry first. Malformed lines are skipped.
    pub fn parse_all(lines: &str) -> Vec<Self> {
        lines.lines().filter_map(Self::parse).collect()
    }

    fn parse(line: &str) -> Option<Self> {
        let fields = line.split(' ').filter_map(|word| word.split_once('='));
        let fields: BTreeMap<&str, &str> = fields.collect();
        let number = |key: &str| fields.get(key)?.parse::<i64>().ok();
        let count = |key: &str| fields.get(key)?.parse::<u64>().ok();
        Some(Self {
            at: number("at.ms")?,
            leader: fields.get("leader")?.parse().ok()?,
            leader_epoch: fields.get("leader.epoch")?.parse().ok()?,
            first_offset: number("first.offset")?,
            last_offset: number("last.offset")?,
            committed_below: number("committed.below")?,
            records: count("records")?,
            bytes: count("bytes")?,
            first_timestamp: number("first.timestamp")?,
            last_timestamp: number("last.timestamp")?,
            unclean: *fields.get("unclean.election")? == "true",
        })
    }

    /// Returns the number of discarded offsets that were known to be committed.
    pub fn committed_count(&self) -> i64 {
        let end = self.committed_below.min(self.last_offset.saturating_add(1));
        end.saturating_sub(self.first_offset).max(0)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// A line in the broker's format.
    const LINE: &str = "at.ms=1000 partition=orders-3 topic.id=AAAAAAAAAAAAAAAAAAAAAQ leader=2 \
                        leader.epoch=7 first.offset=50 last.offset=99 committed.below=90 \
                        records=50 bytes=3400 first.timestamp=0 last.timestamp=999 \
                        unclean.election=true";

    #[test]
    fn broker_line_is_parsed() {
        let parsed = Loss::parse_all(LINE);
        let expected = Loss {
            at: 1000,
            leader: 2,
            leader_epoch: 7,
            first_offset: 50,
            last_offset: 99,
            committed_below: 90,
            records: 50,
            bytes: 3400,
            first_timestamp: 0,
            last_timestamp: 999,
            unclean: true,
        };
        assert_eq!(parsed, [expected]);
        assert_eq!(parsed[0].committed_count(), 40);
    }

    #[test]
    fn malformed_lines_are_skipped() {
        let incomplete = LINE.replace("records=50 ", "");
        let overlong = LINE.replace("last.offset=99", "last.offset=9223372036854775807");
        let parsed = Loss::parse_all(&format!("{incomplete}\n\nnonsense\n{overlong}"));
        assert_eq!(parsed.len(), 1);
        assert_eq!(parsed[0].committed_count(), 40);
    }
}
