//! Patches `throttle_time_ms` in a response that is already encoded.

use codec::{Frame, Piece};

use crate::ApiKey;

/// The position of `throttle_time_ms` in a response body.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum FieldPosition {
    /// At this byte offset.
    At(usize),
    /// The last field.
    Last,
}

/// Returns the position of `throttle_time_ms`, or `None` if the response has no such field or the
/// field lies between variable-length fields.
fn field_position(api: ApiKey, version: i16) -> Option<FieldPosition> {
    let since = match api {
        ApiKey::Produce
        | ApiKey::ApiVersions
        | ApiKey::SaslHandshake
        | ApiKey::SaslAuthenticate
        | ApiKey::WriteTxnMarkers
        | ApiKey::DescribeQuorum
        | ApiKey::Vote
        | ApiKey::BeginQuorumEpoch
        | ApiKey::EndQuorumEpoch
        | ApiKey::Envelope
        | ApiKey::InitializeShareGroupState
        | ApiKey::ReadShareGroupState
        | ApiKey::WriteShareGroupState
        | ApiKey::DeleteShareGroupState
        | ApiKey::ReadShareGroupStateSummary => return None,
        ApiKey::Metadata | ApiKey::OffsetCommit | ApiKey::OffsetFetch => 3,
        ApiKey::CreateTopics
        | ApiKey::JoinGroup
        | ApiKey::ListOffsets
        | ApiKey::OffsetForLeaderEpoch => 2,
        ApiKey::DeleteTopics
        | ApiKey::DescribeGroups
        | ApiKey::Fetch
        | ApiKey::FindCoordinator
        | ApiKey::Heartbeat
        | ApiKey::LeaveGroup
        | ApiKey::ListGroups
        | ApiKey::SyncGroup => 1,
        _ => 0,
    };
    let position = match api {
        ApiKey::CreateDelegationToken | ApiKey::DescribeDelegationToken => FieldPosition::Last,
        ApiKey::RenewDelegationToken | ApiKey::ExpireDelegationToken => FieldPosition::At(10),
        ApiKey::OffsetDelete => FieldPosition::At(2),
        _ => FieldPosition::At(0),
    };
    (version >= since).then_some(position)
}

/// Raises the throttle time of an encoded response to at least `milliseconds`. Returns the
/// resulting throttle time.
pub fn raise_throttle_time(frame: &mut Frame, api: ApiKey, version: i16, milliseconds: i32) -> i32 {
    let tags = usize::from(api.response_header_version(version) >= 1);
    let position = field_position(api, version);
    let (Some(position), Some(Piece::Bytes(bytes))) = (position, frame.pieces.first_mut()) else {
        return milliseconds;
    };
    let at = match position {
        FieldPosition::At(preceding_bytes) => 4 + tags + preceding_bytes,
        FieldPosition::Last => bytes.len().saturating_sub(4 + tags),
    };
    let current = bytes.get(at..).and_then(|rest| rest.first_chunk());
    let Some(current) = current.copied().map(i32::from_be_bytes) else {
        return milliseconds;
    };
    if current < milliseconds {
        let mut changed = bytes.to_vec();
        changed.splice(at..at + 4, milliseconds.to_be_bytes());
        *bytes = changed.into();
    }
    current.max(milliseconds)
}

#[cfg(test)]
mod tests {
    use std::fs;
    use std::path::Path;

    use super::*;
    use crate::messages::metadata::MetadataResponse;
    use crate::{encode_response, messages::renew_delegation_token::RenewDelegationTokenResponse};

    /// Returns the first version with a throttle time, the types of the preceding fields, and
    /// whether it is the last field. Returns `None` if the schema has no such field.
    fn throttle_field_in_schema(text: &str) -> Option<(i16, Vec<&str>, bool)> {
        let mut fields = text
            .lines()
            .skip_while(|line| !line.starts_with("response"));
        let mut before = Vec::new();
        fields.next()?;
        let is_outer = |line: &&str| line.starts_with("  ") && !line.starts_with("   ");
        let fields: Vec<&str> = fields.filter(is_outer).collect();
        for (index, field) in fields.iter().enumerate() {
            let mut words = field.split_whitespace();
            let (name, kind, versions) = (words.next()?, words.next()?, words.next()?);
            if name == "ThrottleTimeMs" {
                let since = versions.trim_end_matches('+').parse().ok()?;
                return Some((since, before, index + 1 == fields.len()));
            }
            before.push(kind);
        }
        None
    }

    #[test]
    #[expect(clippy::disallowed_methods, reason = "the test reads the schemas")]
    fn throttle_time_position_matches_schemas() {
        let dir = Path::new(env!("CARGO_MANIFEST_DIR")).join("schemas/messages");
        let mut checked = 0;
        for entry in fs::read_dir(dir).expect("schemas") {
            let text = fs::read_to_string(entry.expect("a file").path()).expect("a schema");
            let key = text
                .split("key=")
                .nth(1)
                .and_then(|rest| rest.split(' ').next());
            let Some(api) = key.and_then(|key| ApiKey::from_code(key.parse().ok()?)) else {
                continue;
            };
            let Some((since, before, is_last)) = throttle_field_in_schema(&text) else {
                assert_eq!(field_position(api, i16::MAX), None, "{api}");
                continue;
            };
            let sizes = before.iter().map(|kind| match *kind {
                "int16" => Some(2),
                "int64" => Some(8),
                _ => None,
            });
            let expected = match sizes.sum::<Option<usize>>() {
                Some(bytes) => Some(FieldPosition::At(bytes)),
                None => is_last.then_some(FieldPosition::Last),
            };
            assert_eq!(field_position(api, i16::MAX), expected, "{api}");
            if expected.is_some() && since > 0 {
                assert_eq!(field_position(api, since - 1), None, "{api}");
                assert_eq!(field_position(api, since), expected, "{api}");
            }
            checked += 1;
        }
        assert!(checked > 60, "{checked}");
    }

    #[test]
    fn throttle_time_is_raised_but_never_lowered() {
        let mut response = MetadataResponse {
            throttle_time_ms: 7,
            ..MetadataResponse::default()
        };
        let encode = |response: &MetadataResponse| {
            let frame = encode_response(ApiKey::Metadata, 12, 1, response).expect("encoded");
            frame.into_bytes().expect("in memory")
        };
        let mut frame = Frame::from(encode(&response));
        let mut raise = |time| raise_throttle_time(&mut frame, ApiKey::Metadata, 12, time);
        assert_eq!((raise(0), raise(5), raise(9), raise(0)), (7, 7, 9, 9));
        response.throttle_time_ms = 9;
        assert_eq!(frame.into_bytes().expect("in memory"), encode(&response));

        let response = RenewDelegationTokenResponse::default();
        let key = ApiKey::RenewDelegationToken;
        let mut frame = encode_response(key, 2, 1, &response).expect("encoded");
        assert_eq!(raise_throttle_time(&mut frame, key, 2, 3), 3);
        let bytes = frame.into_bytes().expect("in memory");
        assert_eq!(bytes[15..19], 3_i32.to_be_bytes());
    }
}
