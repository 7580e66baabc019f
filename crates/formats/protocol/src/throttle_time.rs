//! Where responses say for how long their client is throttled.

use codec::{Frame, Piece};

use crate::ApiKey;

/// Where `throttle_time_ms` is in the body of a response.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum Place {
    /// Behind so many bytes.
    Behind(usize),
    /// It is the last field.
    Last,
}

/// None where a response has no throttle time, or has it between fields of any length.
fn place(api: ApiKey, version: i16) -> Option<Place> {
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
    let place = match api {
        ApiKey::CreateDelegationToken | ApiKey::DescribeDelegationToken => Place::Last,
        ApiKey::RenewDelegationToken | ApiKey::ExpireDelegationToken => Place::Behind(10),
        ApiKey::OffsetDelete => Place::Behind(2),
        _ => Place::Behind(0),
    };
    (version >= since).then_some(place)
}

/// Has an encoded response say at least so many milliseconds. Returns for how many its client is throttled then.
pub fn raise_throttle_time(frame: &mut Frame, api: ApiKey, version: i16, milliseconds: i32) -> i32 {
    let tags = usize::from(api.response_header_version(version) >= 1);
    let place = place(api, version);
    let (Some(place), Some(Piece::Bytes(bytes))) = (place, frame.pieces.first_mut()) else {
        return milliseconds;
    };
    let at = match place {
        Place::Behind(others) => 4 + tags + others,
        Place::Last => bytes.len().saturating_sub(4 + tags),
    };
    let known = bytes.get(at..).and_then(|rest| rest.first_chunk());
    let Some(known) = known.copied().map(i32::from_be_bytes) else {
        return milliseconds;
    };
    if known < milliseconds {
        let mut changed = bytes.to_vec();
        changed.splice(at..at + 4, milliseconds.to_be_bytes());
        *bytes = changed.into();
    }
    known.max(milliseconds)
}

#[cfg(test)]
mod tests {
    use std::fs;
    use std::path::Path;

    use super::*;
    use crate::messages::metadata::MetadataResponse;
    use crate::{encode_response, messages::renew_delegation_token::RenewDelegationTokenResponse};

    /// The first version that has the field, and the types of the fields before it. None without such a field.
    fn in_schema(text: &str) -> Option<(i16, Vec<&str>, bool)> {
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
    fn the_field_is_where_the_schemas_have_it() {
        let folder = Path::new(env!("CARGO_MANIFEST_DIR")).join("schemas/messages");
        let mut checked = 0;
        for entry in fs::read_dir(folder).expect("schemas") {
            let text = fs::read_to_string(entry.expect("a file").path()).expect("a schema");
            let key = text
                .split("key=")
                .nth(1)
                .and_then(|rest| rest.split(' ').next());
            let Some(api) = key.and_then(|key| ApiKey::from_code(key.parse().ok()?)) else {
                continue;
            };
            let Some((since, before, is_last)) = in_schema(&text) else {
                assert_eq!(place(api, i16::MAX), None, "{api}");
                continue;
            };
            let sizes = before.iter().map(|kind| match *kind {
                "int16" => Some(2),
                "int64" => Some(8),
                _ => None,
            });
            let expected = match sizes.sum::<Option<usize>>() {
                Some(bytes) => Some(Place::Behind(bytes)),
                None => is_last.then_some(Place::Last),
            };
            assert_eq!(place(api, i16::MAX), expected, "{api}");
            if expected.is_some() && since > 0 {
                assert_eq!(place(api, since - 1), None, "{api}");
                assert_eq!(place(api, since), expected, "{api}");
            }
            checked += 1;
        }
        assert!(checked > 60, "{checked}");
    }

    #[test]
    fn a_response_says_the_longer_time() {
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
