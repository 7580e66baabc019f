//! Tests a [`Peer`] by feeding it hand-built responses.

use metadata::MetadataVersion;
use protocol::messages::api_versions::ApiVersionsResponse;
use protocol::messages::api_versions::response::ApiVersion;
use protocol::messages::broker_heartbeat::BrokerHeartbeatRequest;
use protocol::{ApiKey, ErrorCode, decode_request_header, encode_response};

use super::*;

const NOW: Instant = Instant(1_000_000_000);
const HEARTBEAT: i16 = ApiKey::BrokerHeartbeat as i16;

fn peer_endpoint() -> Endpoint {
    Endpoint {
        host: "b".into(),
        port: 9,
    }
}

fn peer(limits: Limits, cache: &VersionCache) -> Peer {
    Peer::new(Arc::new(limits), peer_endpoint(), cache.clone(), NOW)
}

fn call_with_request(id: u64, request: Arc<dyn OutgoingRequest>, deadline: Instant) -> Call {
    Call {
        id: CallId(id),
        peer: BrokerId(2),
        endpoint: peer_endpoint(),
        role: environment::Role::Broker,
        lane: environment::Lane::Client(0),
        request,
        deadline,
    }
}

/// Returns a call whose frame is already encoded and split into two pieces.
fn call(id: u64, correlation_id: i32, deadline: Instant) -> Call {
    let mut head = vec![0, 18, 0, 4];
    head.extend(correlation_id.to_be_bytes());
    let pieces = vec![
        Piece::Bytes(head[..3].to_vec().into()),
        Piece::Bytes(head[3..].to_vec().into()),
    ];
    call_with_request(id, Arc::new(Frame { pieces }), deadline)
}

/// Returns a call whose version is negotiated.
fn heartbeat_call(id: u64, level: Option<MetadataVersion>) -> Call {
    let request = crate::negotiated_request(BrokerHeartbeatRequest::default(), "test", level);
    call_with_request(id, request, NOW + Duration::from_secs(5))
}

fn response(correlation_id: i32) -> Vec<u8> {
    let mut bytes = vec![0, 0, 0, 6];
    bytes.extend(correlation_id.to_be_bytes());
    bytes.extend(b"ok");
    bytes
}

fn outcomes(peer: &mut Peer) -> Vec<(u64, Result<usize, CallError>)> {
    std::iter::from_fn(|| peer.next_outcome())
        .map(|(id, outcome)| (id.0, outcome.map(|response| response.frame.len())))
        .collect()
}

fn peer_with_two_calls() -> Peer {
    let mut peer = peer(Limits::default(), &VersionCache::default());
    peer.call(NOW, call(1, 11, NOW + Duration::from_secs(5)));
    assert_eq!(peer.next_action(NOW), PeerAction::Dial);
    assert_eq!(peer.next_action(NOW), PeerAction::Wait);
    peer.on_connected(NOW, None);
    peer.call(NOW, call(2, 12, NOW + Duration::from_secs(3)));
    assert_eq!(peer.writer().len(), 24);
    peer
}

/// Drains the writer and returns the API key, version and correlation ID of each request.
fn drain_requests(peer: &mut Peer) -> Vec<(ApiKey, i16, i32)> {
    let mut all = Vec::new();
    while !peer.writer().is_empty() {
        let mut slices = [std::io::IoSlice::new(&[]); 64];
        let codec::framing::Outgoing::Memory { slices: filled, .. } =
            peer.writer().front(&mut slices)
        else {
            panic!("requests are in memory");
        };
        let bytes: Vec<u8> = slices
            .iter()
            .take(filled)
            .flat_map(|it| it.to_vec())
            .collect();
        peer.on_written(NOW, bytes.len() as u64);
        all.extend(bytes);
    }
    let mut reader = FrameReader::new(1 << 20);
    let mut requests = Vec::new();
    while !all.is_empty() {
        let mut space = reader.read_buffer(None);
        let chunk = all.len().min(space.remaining_mut());
        space.put_slice(&all[..chunk]);
        all.drain(..chunk);
        while let Some(frame) = reader.next_frame().expect("whole") {
            let (header, _) = decode_request_header(frame).expect("a request");
            let api = ApiKey::from_code(header.api_key).expect("known");
            requests.push((api, header.api_version, header.correlation_id));
        }
    }
    requests
}

/// Returns an ApiVersions response that supports BrokerHeartbeat up to version `highest`.
fn versions_response(correlation_id: i32, highest: i16) -> Vec<u8> {
    let heartbeat = ApiVersion {
        api_key: HEARTBEAT,
        min_version: 0,
        max_version: highest,
    };
    let response = ApiVersionsResponse {
        error_code: ErrorCode::None.code(),
        api_keys: vec![heartbeat],
        ..ApiVersionsResponse::default()
    };
    let frame = encode_response(ApiKey::ApiVersions, 3, correlation_id, &response);
    let frame = frame.expect("short").into_bytes().expect("memory");
    let len = u32::try_from(frame.len()).expect("short");
    [&len.to_be_bytes()[..], &frame].concat()
}

fn connected_peer(cache: &VersionCache, first: Call) -> Peer {
    let mut peer = peer(Limits::default(), cache);
    peer.call(NOW, first);
    assert_eq!(peer.next_action(NOW), PeerAction::Dial);
    peer.on_connected(NOW, None);
    peer
}

#[test]
fn request_uses_highest_version_supported_by_both_sides() {
    let cache = VersionCache::default();
    let mut peer = connected_peer(&cache, heartbeat_call(1, None));
    assert_eq!(drain_requests(&mut peer), [(ApiKey::ApiVersions, 3, 1)]);
    peer.call(NOW, heartbeat_call(2, None));
    peer.feed(NOW, &versions_response(1, 1));
    let sent_now = drain_requests(&mut peer);
    let sent_now: Vec<_> = sent_now
        .iter()
        .map(|(api, version, _)| (*api, *version))
        .collect();
    assert_eq!(sent_now, [(ApiKey::BrokerHeartbeat, 1); 2]);
}

#[test]
fn new_connection_uses_cached_versions() {
    let cache = VersionCache::default();
    let mut first = connected_peer(&cache, heartbeat_call(1, None));
    first.feed(NOW, &versions_response(1, 1));
    let mut second = connected_peer(&cache, heartbeat_call(1, None));
    let expected = [(ApiKey::ApiVersions, 3, 1), (ApiKey::BrokerHeartbeat, 1, 2)];
    assert_eq!(drain_requests(&mut second), expected);
}

#[test]
fn first_request_uses_api_version_guaranteed_by_metadata_version() {
    let mut peer = connected_peer(
        &VersionCache::default(),
        heartbeat_call(1, Some(MetadataVersion(29))),
    );
    let expected = [(ApiKey::ApiVersions, 3, 1), (ApiKey::BrokerHeartbeat, 1, 2)];
    assert_eq!(drain_requests(&mut peer), expected);
}

#[test]
fn request_to_downgraded_peer_is_retried_in_older_version() {
    let cache = VersionCache::default();
    let mut before = connected_peer(&cache, heartbeat_call(1, None));
    before.feed(NOW, &versions_response(1, 2));
    let mut peer = connected_peer(&cache, heartbeat_call(7, None));
    let expected = [(ApiKey::ApiVersions, 3, 1), (ApiKey::BrokerHeartbeat, 2, 2)];
    assert_eq!(drain_requests(&mut peer), expected);
    peer.feed(NOW, &versions_response(1, 1));
    assert_eq!(peer.next_action(NOW), PeerAction::Close);
    peer.on_disconnected();
    assert_eq!(outcomes(&mut peer), []);
    assert_eq!(
        peer.next_action(NOW + Duration::from_secs(1)),
        PeerAction::Dial
    );
    peer.on_connected(NOW, None);
    let retried: Vec<_> = drain_requests(&mut peer)
        .iter()
        .map(|(api, version, _)| (*api, *version))
        .collect();
    assert_eq!(
        retried,
        [(ApiKey::ApiVersions, 3), (ApiKey::BrokerHeartbeat, 1)]
    );
}

#[test]
fn call_without_common_version_fails_as_unsupported() {
    let mut peer = connected_peer(&VersionCache::default(), heartbeat_call(1, None));
    peer.feed(NOW, &versions_response(1, -1));
    assert_eq!(outcomes(&mut peer), [(1, Err(CallError::Unsupported))]);
}

#[test]
fn disconnect_fails_calls_waiting_for_api_versions() {
    let mut peer = connected_peer(&VersionCache::default(), heartbeat_call(1, None));
    peer.on_disconnected();
    assert_eq!(outcomes(&mut peer), [(1, Err(CallError::Disconnected))]);
}

#[test]
fn fragmented_responses_are_matched_to_their_calls() {
    let mut peer = peer_with_two_calls();
    let stream = [response(11), response(12)].concat();
    for byte in stream {
        peer.feed(NOW, &[byte]);
    }
    assert_eq!(outcomes(&mut peer), [(1, Ok(6)), (2, Ok(6))]);
}

#[test]
fn unexpected_correlation_id_closes_connection() {
    let mut peer = peer_with_two_calls();
    peer.feed(NOW, &[response(11), response(99), response(12)].concat());
    assert_eq!(
        outcomes(&mut peer),
        [(1, Ok(6)), (2, Err(CallError::Disconnected))]
    );
    assert_eq!(peer.next_action(NOW), PeerAction::Close);
    assert_eq!(peer.next_action(NOW), PeerAction::Wait);
}

#[test]
fn call_timeout_closes_connection() {
    let mut peer = peer_with_two_calls();
    assert_eq!(peer.deadline(), NOW + Duration::from_secs(3));
    peer.on_deadline(NOW + Duration::from_secs(3));
    assert_eq!(
        outcomes(&mut peer),
        [
            (2, Err(CallError::TimedOut)),
            (1, Err(CallError::Disconnected))
        ]
    );
    assert_eq!(peer.next_action(NOW), PeerAction::Close);
}

#[test]
fn refused_connection_fails_queued_calls() {
    let mut peer = peer(Limits::default(), &VersionCache::default());
    let deadline = NOW + Duration::from_secs(5);
    peer.call(NOW, call(1, 1, deadline));
    peer.call(NOW, call(2, 2, NOW));
    assert_eq!(peer.next_action(NOW), PeerAction::Dial);
    peer.on_deadline(NOW);
    peer.on_dial_failed(&CallError::Refused);
    assert_eq!(
        outcomes(&mut peer),
        [(2, Err(CallError::TimedOut)), (1, Err(CallError::Refused))]
    );
    peer.call(NOW, call(3, 3, deadline));
    assert_eq!(peer.next_action(NOW), PeerAction::Wait);
    assert_eq!(peer.next_action(peer.deadline()), PeerAction::Dial);
}

#[test]
fn dial_is_abandoned_after_timeout() {
    let limits = Limits {
        dial_timeout: Duration::from_secs(1),
        ..Limits::default()
    };
    let mut peer = peer(limits, &VersionCache::default());
    peer.call(NOW, call(1, 1, NOW + Duration::from_secs(5)));
    assert_eq!(peer.next_action(NOW), PeerAction::Dial);
    assert_eq!(peer.deadline(), NOW + Duration::from_secs(1));
    peer.on_deadline(NOW + Duration::from_secs(1));
    assert_eq!(outcomes(&mut peer), [(1, Err(CallError::Disconnected))]);
    assert_eq!(peer.next_action(NOW), PeerAction::Close);
}

#[test]
fn connection_ends_on_disconnect_or_idle_timeout() {
    let mut peer = peer_with_two_calls();
    peer.on_disconnected();
    assert_eq!(
        outcomes(&mut peer),
        [
            (1, Err(CallError::Disconnected)),
            (2, Err(CallError::Disconnected))
        ]
    );
    let mut peer = peer_with_two_calls();
    peer.feed(NOW, &[response(11), response(12)].concat());
    let idle = peer.deadline();
    assert_eq!(idle, NOW + Duration::from_secs(540));
    peer.on_deadline(idle);
    assert_eq!(outcomes(&mut peer).len(), 2);
    assert_eq!(peer.next_action(idle), PeerAction::Close);
    assert!(peer.is_expired(idle));
}

fn encode_response_frame<M: codec::Message>(
    api: ApiKey,
    correlation_id: i32,
    response: &M,
) -> Vec<u8> {
    let frame = encode_response(api, 1, correlation_id, response);
    let frame = frame.expect("short").into_bytes().expect("memory");
    let len = u32::try_from(frame.len()).expect("short");
    [&len.to_be_bytes()[..], &frame].concat()
}

/// Returns a peer that has completed the SASL handshake, and the correlation ID of its
/// SaslAuthenticate request.
fn authenticating_peer() -> (Peer, i32) {
    use protocol::messages::sasl_handshake::SaslHandshakeResponse;
    let mut peer = peer(Limits::default(), &VersionCache::default());
    peer.call(NOW, call(1, 11, NOW + Duration::from_secs(5)));
    assert_eq!(peer.next_action(NOW), PeerAction::Dial);
    let credentials = authentication::Credentials {
        mechanism: authentication::Mechanism::Plain,
        user: "node".into(),
        password: authentication::Secret("secret".into()),
        is_token: false,
    };
    peer.on_connected(NOW, Some(SaslClient::new(&credentials, String::new())));
    let [(ApiKey::SaslHandshake, 1, id)] = drain_requests(&mut peer)[..] else {
        panic!("a call was sent before authentication");
    };
    let handshake_response =
        encode_response_frame(ApiKey::SaslHandshake, id, &SaslHandshakeResponse::default());
    peer.feed(NOW, &handshake_response);
    let [(ApiKey::SaslAuthenticate, 1, id)] = drain_requests(&mut peer)[..] else {
        panic!("expected a SaslAuthenticate request");
    };
    (peer, id)
}

#[test]
fn calls_wait_for_authentication() {
    use protocol::messages::sasl_authenticate::SaslAuthenticateResponse;
    let (mut peer, id) = authenticating_peer();
    let success = SaslAuthenticateResponse {
        session_lifetime_ms: 100_000,
        ..SaslAuthenticateResponse::default()
    };
    peer.feed(
        NOW,
        &encode_response_frame(ApiKey::SaslAuthenticate, id, &success),
    );
    assert_eq!(peer.writer().len(), 12, "the call that waited");
    peer.feed(NOW, &response(11));
    assert_eq!(outcomes(&mut peer), [(1, Ok(6))]);
    let later = NOW + Duration::from_secs(84);
    assert_eq!(peer.next_action(later), PeerAction::Wait);
    let due = NOW + Duration::from_secs(85);
    assert_eq!(peer.deadline(), due);
    peer.on_disconnected();
    assert!(peer.deadline() > due, "nothing is due without a connection");
}

#[test]
fn failed_authentication_fails_queued_calls() {
    use protocol::messages::sasl_authenticate::SaslAuthenticateResponse;
    let (mut peer, id) = authenticating_peer();
    let failure = SaslAuthenticateResponse {
        error_code: ErrorCode::SaslAuthenticationFailed.code(),
        error_message: Some("wrong".into()),
        ..SaslAuthenticateResponse::default()
    };
    peer.feed(
        NOW,
        &encode_response_frame(ApiKey::SaslAuthenticate, id, &failure),
    );
    assert_eq!(outcomes(&mut peer), [(1, Err(CallError::Disconnected))]);
    assert_eq!(
        peer.take_authentication_error().as_deref(),
        Some("it says \"wrong\"")
    );
    assert_eq!(peer.next_action(NOW), PeerAction::Close);
}

const SECOND: Duration = Duration::from_secs(1);
const LARGE_BYTES: usize = 80 << 10;

/// Sends a call with a timeout of one second, and delivers a large response at `bytes_per_step`
/// every 500 ms.
fn receive_slowly(lane: Lane, bytes_per_step: usize) -> (Peer, Instant) {
    let call = Call {
        lane,
        ..call(1, 11, NOW + SECOND)
    };
    let mut peer = connected_peer(&VersionCache::default(), call);
    let length = u32::try_from(LARGE_BYTES).expect("small");
    let mut response = [length.to_be_bytes(), 11_u32.to_be_bytes()].concat();
    response.resize(4 + LARGE_BYTES, 0);
    let mut now = NOW;
    for part in response.chunks(bytes_per_step) {
        now = now + SECOND / 2;
        peer.on_deadline(now);
        if peer.state != State::Up {
            break;
        }
        peer.feed(now, part);
    }
    (peer, now)
}

#[test]
fn large_response_that_keeps_arriving_does_not_time_out() {
    for lane in [Lane::Fetch, Lane::Metadata] {
        let (mut peer, _) = receive_slowly(lane, 10 << 10);
        assert_eq!(outcomes(&mut peer), [(1, Ok(LARGE_BYTES))]);
    }
}

#[test]
fn very_slow_response_times_out() {
    let (mut peer, now) = receive_slowly(Lane::Fetch, 100);
    assert_eq!(now, NOW + SECOND);
    assert_eq!(outcomes(&mut peer), [(1, Err(CallError::TimedOut))]);
    assert_eq!(peer.next_action(now), PeerAction::Close);
    peer.call(now, call(2, 12, now + SECOND));
    assert_eq!(peer.next_action(now), PeerAction::Dial);
}

#[test]
fn transfer_progress_does_not_extend_control_call_timeout() {
    let (mut peer, now) = receive_slowly(Lane::Control, 10 << 10);
    assert_eq!(now, NOW + SECOND);
    assert_eq!(outcomes(&mut peer), [(1, Err(CallError::TimedOut))]);
}

#[test]
fn sending_a_large_request_extends_only_its_own_timeout() {
    let large = |id| {
        let frame = Frame::from(Bytes::from(vec![0; LARGE_BYTES]));
        call_with_request(id, Arc::new(frame), NOW + SECOND * 5)
    };
    let mut peer = connected_peer(&VersionCache::default(), large(1));
    peer.on_written(NOW + SECOND, peer.writer().len());
    assert_eq!(peer.deadline(), NOW + SECOND * 6);

    let mut peer = connected_peer(&VersionCache::default(), call(1, 11, NOW + SECOND * 2));
    peer.call(NOW, large(2));
    peer.on_written(NOW + SECOND, peer.writer().len());
    assert_eq!(peer.deadline(), NOW + SECOND * 2);
}

#[test]
fn request_timeout_restarts_after_connection_setup() {
    let mut peer = peer(Limits::default(), &VersionCache::default());
    peer.call(NOW, heartbeat_call(1, None));
    assert_eq!(peer.next_action(NOW), PeerAction::Dial);
    peer.on_connected(NOW + SECOND * 4, None);
    assert_eq!(peer.deadline(), NOW + SECOND * 9);
    peer.feed(NOW + SECOND * 8, &versions_response(1, 1));
    assert_eq!(peer.deadline(), NOW + SECOND * 13);
}

#[test]
fn connection_attempt_continues_after_call_times_out() {
    let mut peer = peer(Limits::default(), &VersionCache::default());
    peer.call(NOW, call(1, 11, NOW + SECOND));
    assert_eq!(peer.next_action(NOW), PeerAction::Dial);
    peer.on_deadline(NOW + SECOND);
    assert_eq!(outcomes(&mut peer), [(1, Err(CallError::TimedOut))]);
    assert_eq!(peer.next_action(NOW + SECOND), PeerAction::Wait);
    let later = NOW + SECOND * 5;
    peer.on_connected(later, None);
    peer.call(later, call(2, 12, later + SECOND));
    peer.feed(later, &response(12));
    assert_eq!(outcomes(&mut peer), [(2, Ok(6))]);
}
