//! The encoding of an [`EpochHistory`], in quorum messages and in its file.

use bytes::{Buf as _, BufMut as _, Bytes};
use quorum_core::{EpochHistory, EpochMarker, EpochSpan};
use types::{BrokerId, LeaderEpoch, Offset};

const VERSION: u8 = 0;
const HAS_MARKER: u8 = 1;
const IS_FORCED: u8 = 2;
/// Maximum size of an encoded history. The longest one that a controller keeps takes 25 kB.
const BYTES_MAX: usize = 32 << 10;

/// Encodes a node's history, with its oldest epoch and at most `latest_epochs` others.
pub(crate) fn encode_history(
    node: BrokerId,
    history: &EpochHistory,
    latest_epochs: usize,
) -> Bytes {
    let mut out = vec![VERSION];
    out.put_i32(node.0);
    out.put_i64(history.committed().offset.0);
    let spans = history.spans();
    let skipped = spans.len().saturating_sub(latest_epochs).max(1);
    for span in spans.iter().take(1).chain(spans.iter().skip(skipped)) {
        out.put_i32(span.epoch.0);
        out.put_i64(span.start.0);
        out.put_i64(span.end.0);
        out.put_u8(match span.marker {
            None => 0,
            Some(marker) if marker.is_forced => HAS_MARKER | IS_FORCED,
            Some(_) => HAS_MARKER,
        });
        out.put_u32(span.marker.map_or(0, |it| it.checksum));
    }
    out.into()
}

/// Returns the node and its history, or `None` if `bytes` is empty, malformed or too new.
pub(crate) fn decode_history(mut bytes: &[u8]) -> Option<(BrokerId, EpochHistory)> {
    if bytes.len() > BYTES_MAX || bytes.try_get_u8().ok()? != VERSION {
        return None;
    }
    let node = BrokerId(bytes.try_get_i32().ok()?);
    let committed = Offset(bytes.try_get_i64().ok()?);
    let mut history = EpochHistory::default();
    let mut previous_end = Offset::ZERO;
    while !bytes.is_empty() {
        let epoch = LeaderEpoch(bytes.try_get_i32().ok()?);
        let start = Offset(bytes.try_get_i64().ok()?);
        let end = Offset(bytes.try_get_i64().ok()?);
        let (flags, checksum) = (bytes.try_get_u8().ok()?, bytes.try_get_u32().ok()?);
        if start < previous_end || end <= start {
            return None;
        }
        previous_end = end;
        let is_forced = flags & IS_FORCED != 0;
        let marker = (flags & HAS_MARKER != 0).then_some(EpochMarker {
            checksum,
            is_forced,
        });
        history.append(EpochSpan {
            epoch,
            start,
            end,
            marker,
        });
    }
    history.commit(committed);
    Some((node, history))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn encoding_keeps_oldest_and_latest_epochs() {
        let (node, mut history) = (BrokerId(7), EpochHistory::default());
        for number in 0..2_000 {
            let marker = EpochMarker {
                checksum: 9,
                is_forced: number % 3 == 1,
            };
            history.append(EpochSpan {
                epoch: LeaderEpoch(number),
                start: Offset(number.into()),
                end: Offset(number.into()).next(),
                marker: (number % 3 > 0).then_some(marker),
            });
        }
        history.commit(Offset(1_999));
        let all = encode_history(node, &history, usize::MAX);
        assert_eq!(decode_history(&all), Some((node, history.clone())));
        assert_eq!(decode_history(&all[..all.len() - 1]), None);
        let (_, short) = decode_history(&encode_history(node, &history, 2)).expect("valid");
        let epochs = Vec::from_iter(short.spans().iter().map(|it| it.epoch.0));
        assert_eq!(epochs, [0, 1_998, 1_999]);
        assert_eq!(short.find_conflict(&history), None);
    }
}
