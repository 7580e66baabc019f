//! The position of a search between pages, encoded as varints in URL-safe Base64.

use std::collections::BTreeMap;
use std::ops::Range;

use base64ct::{Base64UrlUnpadded, Encoding as _};

use super::decode::read_unsigned;
use super::search::MERGED_PARTITIONS_MAX;

#[derive(PartialEq, Eq, Debug)]
pub(super) struct Cursor {
    /// Unix time of the first page in milliseconds, to which a relative start position refers.
    pub(super) started_ms: i64,
    /// The partitions that the search has not reached.
    pub(super) upcoming: Range<i32>,
    /// The boundary between read and unread offsets in each unfinished partition. It is `None` if
    /// the partition has been unavailable so far.
    pub(super) positions: BTreeMap<i32, Option<i64>>,
}

impl Cursor {
    /// Encodes the cursor with a checksum that also covers `scope`, which identifies the search.
    pub(super) fn encode(&self, scope: &str) -> String {
        let mut bytes = Vec::new();
        write_unsigned(&mut bytes, self.started_ms);
        write_unsigned(&mut bytes, self.upcoming.start.into());
        let mut previous = 0;
        for (&partition, position) in &self.positions {
            write_unsigned(&mut bytes, (partition - previous).into());
            write_unsigned(&mut bytes, position.map_or(0, |it| it.saturating_add(1)));
            previous = partition;
        }
        bytes.extend(checksum(scope, &bytes));
        Base64UrlUnpadded::encode_string(&bytes)
    }

    /// Returns `None` if the cursor is malformed, or belongs to another scope or other partitions.
    pub(super) fn decode(text: &str, scope: &str, partitions: Range<i32>) -> Option<Self> {
        let bytes = Base64UrlUnpadded::decode_vec(text).ok()?;
        let (mut rest, _) = bytes
            .split_last_chunk()
            .filter(|(body, sum)| checksum(scope, body) == **sum)?;
        let read = |rest: &mut &[u8]| i64::try_from(read_unsigned(rest)?).ok();
        let started_ms = read(&mut rest)?;
        let next = i32::try_from(read(&mut rest)?).ok()?;
        let (mut positions, mut partition) = (BTreeMap::new(), 0_i32);
        while !rest.is_empty() && positions.len() < MERGED_PARTITIONS_MAX {
            partition = partition.checked_add(i32::try_from(read(&mut rest)?).ok()?)?;
            positions.insert(partition, Some(read(&mut rest)? - 1).filter(|it| *it >= 0));
        }
        let is_valid = rest.is_empty()
            && (partitions.start..=partitions.end).contains(&next)
            && positions
                .keys()
                .all(|it| (partitions.start..next).contains(it));
        is_valid.then_some(Self {
            started_ms,
            upcoming: next..partitions.end,
            positions,
        })
    }
}

fn write_unsigned(out: &mut Vec<u8>, value: i64) {
    let mut rest = value.cast_unsigned();
    while rest > 0x7f {
        out.push((rest & 0x7f) as u8 | 0x80);
        rest >>= 7;
    }
    out.push(rest as u8);
}

/// Computes FNV-1a. It only detects mistakes; a forged cursor grants no access.
fn checksum(scope: &str, body: &[u8]) -> [u8; 4] {
    let step = |hash: u32, &byte: &u8| (hash ^ u32::from(byte)).wrapping_mul(0x0100_0193);
    scope
        .as_bytes()
        .iter()
        .chain(body)
        .fold(0x811c_9dc5, step)
        .to_be_bytes()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn full_cursor_round_trips_in_2_kb_and_detects_truncation() {
        let positions = (0..)
            .step_by(50)
            .map(|it| (it, (it > 0).then_some(4_000_000_000_000)));
        let cursor = Cursor {
            started_ms: 1_769_850_000_000,
            upcoming: 10_000..20_000,
            positions: positions.take(MERGED_PARTITIONS_MAX).collect(),
        };
        let text = cursor.encode("a");
        assert!(text.len() < 2000, "{}", text.len());
        assert_eq!(Cursor::decode(&text, "a", 0..20_000), Some(cursor));
        assert_eq!(Cursor::decode(&text, "b", 0..20_000), None);
        assert_eq!(Cursor::decode(&text, "a", 0..100), None);
        for length in (0..text.len()).step_by(7) {
            assert_eq!(Cursor::decode(&text[..length], "a", 0..20_000), None);
        }
    }
}
