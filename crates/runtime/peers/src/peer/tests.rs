//! One connection, with a node at its other end that answers by hand.

use metadata::Level;
use protocol::messages::api_versions::ApiVersionsResponse;
use protocol::messages::api_versions::response::ApiVersion;
use protocol::messages::broker_heartbeat::BrokerHeartbeatRequest;
use protocol::{ApiKey, ErrorCode, decode_request_header, encode_response};

use super::*;

const NOW: Instant = Instant(1_000_000_000);
const HEARTBEAT: i16 = ApiKey::BrokerHeartbeat as i16;

fn there() -> Endpoint {
    Endpoint {
        host: "b".into(),
        port: 9,
    }
}

fn peer(limits: Limits, known: &KnownVersions) -> Peer {
    Peer::new(Arc::new(limits), there(), known.clone(), NOW)
}

fn asking(id: u64, question: Arc<dyn Question>, deadline: Instant) -> Call {
    Call {
        id: CallId(id),
        peer: BrokerId(2),
        endpoint: there(),
        role: environment::Role::Broker,
        lane: environment::Lane::Client(0),
        question,
        deadline,
    }
}

/// A call whose frame is encoded already, in several pieces.
fn call(id: u64, correlation_id: i32, deadline: Instant) -> Call {
    let mut head = vec![0, 18, 0, 4];
    head.extend(correlation_id.to_be_bytes());
    let pieces = vec![
        Piece::Bytes(head[..3].to_vec().into()),
        Piece::Bytes(head[3..].to_vec().into()),
    ];
    asking(id, Arc::new(Frame { pieces }), deadline)
}

/// A call that is sent in a version that both nodes have.
fn heartbeat(id: u64, level: Option<Level>) -> Call {
    let question = crate::question(BrokerHeartbeatRequest::default(), "test", level);
    asking(id, question, NOW + Duration::from_secs(5))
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

fn up() -> Peer {
    let mut peer = peer(Limits::default(), &KnownVersions::default());
    peer.call(NOW, call(1, 11, NOW + Duration::from_secs(5)));
    assert_eq!(peer.want(NOW), Want::Dial);
    assert_eq!(peer.want(NOW), Want::Wait);
    peer.on_connected(NOW, None);
    peer.call(NOW, call(2, 12, NOW + Duration::from_secs(3)));
    assert_eq!(peer.writer().len(), 24);
    peer
}

/// The requests that wait to be sent, as they were sent: API, version and correlation id.
fn sent(peer: &mut Peer) -> Vec<(ApiKey, i16, i32)> {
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
        let some = all.len().min(space.remaining_mut());
        space.put_slice(&all[..some]);
        all.drain(..some);
        while let Some(frame) = reader.next_frame().expect("whole") {
            let (header, _) = decode_request_header(frame).expect("a request");
            let api = ApiKey::from_code(header.api_key).expect("known");
            requests.push((api, header.api_version, header.correlation_id));
        }
    }
    requests
}

/// The answer of a node that has heartbeats up to a version.
fn versions(correlation_id: i32, highest: i16) -> Vec<u8> {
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

fn connected(known: &KnownVersions, first: Call) -> Peer {
    let mut peer = peer(Limits::default(), known);
    peer.call(NOW, first);
    assert_eq!(peer.want(NOW), Want::Dial);
    peer.on_connected(NOW, None);
    peer
}

#[test]
fn a_request_waits_for_the_versions_and_is_sent_in_the_highest_that_both_have() {
    let known = KnownVersions::default();
    let mut peer = connected(&known, heartbeat(1, None));
    assert_eq!(sent(&mut peer), [(ApiKey::ApiVersions, 3, 1)]);
    peer.call(NOW, heartbeat(2, None));
    peer.feed(NOW, &versions(1, 1));
    let sent_now = sent(&mut peer);
    let sent_now: Vec<_> = sent_now
        .iter()
        .map(|(api, version, _)| (*api, *version))
        .collect();
    assert_eq!(sent_now, [(ApiKey::BrokerHeartbeat, 1); 2]);
}

#[test]
fn a_new_connection_to_a_known_node_does_not_wait_for_versions() {
    let known = KnownVersions::default();
    let mut first = connected(&known, heartbeat(1, None));
    first.feed(NOW, &versions(1, 1));
    let mut second = connected(&known, heartbeat(1, None));
    let expected = [(ApiKey::ApiVersions, 3, 1), (ApiKey::BrokerHeartbeat, 1, 2)];
    assert_eq!(sent(&mut second), expected);
}

#[test]
fn nor_does_the_first_one_where_the_cluster_s_level_guarantees_a_version() {
    let mut peer = connected(&KnownVersions::default(), heartbeat(1, Some(Level(29))));
    let expected = [(ApiKey::ApiVersions, 3, 1), (ApiKey::BrokerHeartbeat, 1, 2)];
    assert_eq!(sent(&mut peer), expected);
}

#[test]
fn a_request_that_a_downgraded_node_cannot_read_is_sent_again_in_an_older_version() {
    let known = KnownVersions::default();
    let mut before = connected(&known, heartbeat(1, None));
    before.feed(NOW, &versions(1, 2));
    let mut peer = connected(&known, heartbeat(7, None));
    let expected = [(ApiKey::ApiVersions, 3, 1), (ApiKey::BrokerHeartbeat, 2, 2)];
    assert_eq!(sent(&mut peer), expected);
    peer.feed(NOW, &versions(1, 1));
    assert_eq!(peer.want(NOW), Want::Hang);
    peer.on_disconnected();
    assert_eq!(outcomes(&mut peer), []);
    assert_eq!(peer.want(NOW + Duration::from_secs(1)), Want::Dial);
    peer.on_connected(NOW, None);
    let again: Vec<_> = sent(&mut peer)
        .iter()
        .map(|(api, version, _)| (*api, *version))
        .collect();
    assert_eq!(
        again,
        [(ApiKey::ApiVersions, 3), (ApiKey::BrokerHeartbeat, 1)]
    );
}

#[test]
fn nodes_without_a_common_version_are_reported_so() {
    let mut peer = connected(&KnownVersions::default(), heartbeat(1, None));
    peer.feed(NOW, &versions(1, -1));
    assert_eq!(outcomes(&mut peer), [(1, Err(CallError::Unsupported))]);
}

#[test]
fn a_connection_that_ends_before_the_versions_are_known_ends_what_waited() {
    let mut peer = connected(&KnownVersions::default(), heartbeat(1, None));
    peer.on_disconnected();
    assert_eq!(outcomes(&mut peer), [(1, Err(CallError::Disconnected))]);
}

#[test]
fn responses_find_their_calls_however_they_arrive() {
    let mut peer = up();
    let stream = [response(11), response(12)].concat();
    for byte in stream {
        peer.feed(NOW, &[byte]);
    }
    assert_eq!(outcomes(&mut peer), [(1, Ok(6)), (2, Ok(6))]);
}

#[test]
fn a_response_out_of_step_breaks_the_connection() {
    let mut peer = up();
    peer.feed(NOW, &[response(11), response(99), response(12)].concat());
    assert_eq!(
        outcomes(&mut peer),
        [(1, Ok(6)), (2, Err(CallError::Disconnected))]
    );
    assert_eq!(peer.want(NOW), Want::Hang);
    assert_eq!(peer.want(NOW), Want::Wait);
}

#[test]
fn a_call_that_is_late_breaks_the_connection_too() {
    let mut peer = up();
    assert_eq!(peer.deadline(), NOW + Duration::from_secs(3));
    peer.on_deadline(NOW + Duration::from_secs(3));
    assert_eq!(
        outcomes(&mut peer),
        [
            (2, Err(CallError::TimedOut)),
            (1, Err(CallError::Disconnected))
        ]
    );
    assert_eq!(peer.want(NOW), Want::Hang);
}

#[test]
fn a_refused_dial_ends_what_waited_and_the_next_call_dials_again() {
    let mut peer = peer(Limits::default(), &KnownVersions::default());
    let deadline = NOW + Duration::from_secs(5);
    peer.call(NOW, call(1, 1, deadline));
    peer.call(NOW, call(2, 2, NOW));
    assert_eq!(peer.want(NOW), Want::Dial);
    peer.on_deadline(NOW);
    peer.on_dial_failed(&CallError::Refused);
    assert_eq!(
        outcomes(&mut peer),
        [(2, Err(CallError::TimedOut)), (1, Err(CallError::Refused))]
    );
    peer.call(NOW, call(3, 3, deadline));
    assert_eq!(peer.want(NOW), Want::Wait);
    assert_eq!(peer.want(peer.deadline()), Want::Dial);
}

#[test]
fn a_dial_that_takes_too_long_is_given_up() {
    let limits = Limits {
        dial_max: Duration::from_secs(1),
        ..Limits::default()
    };
    let mut peer = peer(limits, &KnownVersions::default());
    peer.call(NOW, call(1, 1, NOW + Duration::from_secs(5)));
    assert_eq!(peer.want(NOW), Want::Dial);
    assert_eq!(peer.deadline(), NOW + Duration::from_secs(1));
    peer.on_deadline(NOW + Duration::from_secs(1));
    assert_eq!(outcomes(&mut peer), [(1, Err(CallError::Disconnected))]);
    assert_eq!(peer.want(NOW), Want::Hang);
}

#[test]
fn an_ended_connection_ends_its_calls_and_an_idle_one_is_hung_up() {
    let mut peer = up();
    peer.on_disconnected();
    assert_eq!(
        outcomes(&mut peer),
        [
            (1, Err(CallError::Disconnected)),
            (2, Err(CallError::Disconnected))
        ]
    );
    let mut peer = up();
    peer.feed(NOW, &[response(11), response(12)].concat());
    let idle = peer.deadline();
    assert_eq!(idle, NOW + Duration::from_secs(540));
    peer.on_deadline(idle);
    assert_eq!(outcomes(&mut peer).len(), 2);
    assert_eq!(peer.want(idle), Want::Hang);
    assert!(peer.is_forgettable(idle));
}

fn framed<M: codec::Message>(api: ApiKey, correlation_id: i32, response: &M) -> Vec<u8> {
    let frame = encode_response(api, 1, correlation_id, response);
    let frame = frame.expect("short").into_bytes().expect("memory");
    let len = u32::try_from(frame.len()).expect("short");
    [&len.to_be_bytes()[..], &frame].concat()
}

/// A login of which the other node has agreed to the mechanism. The correlation id of what it is asked now.
fn logging_in() -> (Peer, i32) {
    use protocol::messages::sasl_handshake::SaslHandshakeResponse;
    let mut peer = peer(Limits::default(), &KnownVersions::default());
    peer.call(NOW, call(1, 11, NOW + Duration::from_secs(5)));
    assert_eq!(peer.want(NOW), Want::Dial);
    let credentials = authentication::Credentials {
        mechanism: authentication::Mechanism::Plain,
        user: "node".into(),
        password: authentication::Secret("secret".into()),
        is_token: false,
    };
    peer.on_connected(NOW, Some(Attempt::new(&credentials, String::new())));
    let [(ApiKey::SaslHandshake, 1, id)] = sent(&mut peer)[..] else {
        panic!("a call overtakes the login");
    };
    let agrees = framed(ApiKey::SaslHandshake, id, &SaslHandshakeResponse::default());
    peer.feed(NOW, &agrees);
    let [(ApiKey::SaslAuthenticate, 1, id)] = sent(&mut peer)[..] else {
        panic!("no password");
    };
    (peer, id)
}

#[test]
fn calls_wait_for_the_login_which_is_renewed_in_time() {
    use protocol::messages::sasl_authenticate::SaslAuthenticateResponse;
    let (mut peer, id) = logging_in();
    let lets_in = SaslAuthenticateResponse {
        session_lifetime_ms: 100_000,
        ..SaslAuthenticateResponse::default()
    };
    peer.feed(NOW, &framed(ApiKey::SaslAuthenticate, id, &lets_in));
    assert_eq!(peer.writer().len(), 12, "the call that waited");
    peer.feed(NOW, &response(11));
    assert_eq!(outcomes(&mut peer), [(1, Ok(6))]);
    let later = NOW + Duration::from_secs(84);
    assert_eq!(peer.want(later), Want::Wait);
    let due = NOW + Duration::from_secs(85);
    assert_eq!(peer.deadline(), due);
    peer.on_disconnected();
    assert!(peer.deadline() > due, "nothing is due without a connection");
}

#[test]
fn a_refused_login_ends_the_calls_and_says_why() {
    use protocol::messages::sasl_authenticate::SaslAuthenticateResponse;
    let (mut peer, id) = logging_in();
    let refuses = SaslAuthenticateResponse {
        error_code: ErrorCode::SaslAuthenticationFailed.code(),
        error_message: Some("wrong".into()),
        ..SaslAuthenticateResponse::default()
    };
    peer.feed(NOW, &framed(ApiKey::SaslAuthenticate, id, &refuses));
    assert_eq!(outcomes(&mut peer), [(1, Err(CallError::Disconnected))]);
    assert_eq!(peer.take_refusal().as_deref(), Some("it says \"wrong\""));
    assert_eq!(peer.want(NOW), Want::Hang);
}

const SECOND: Duration = Duration::from_secs(1);
const LARGE_BYTES: usize = 80 << 10;

/// Sends a call with a timeout of one second, and delivers a large response at `bytes_per_step` every 500 ms.
fn receive_slowly(lane: Lane, bytes_per_step: usize) -> (Peer, Instant) {
    let call = Call {
        lane,
        ..call(1, 11, NOW + SECOND)
    };
    let mut peer = connected(&KnownVersions::default(), call);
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
fn trickling_response_times_out_and_the_next_call_dials_again() {
    let (mut peer, now) = receive_slowly(Lane::Fetch, 100);
    assert_eq!(now, NOW + SECOND);
    assert_eq!(outcomes(&mut peer), [(1, Err(CallError::TimedOut))]);
    assert_eq!(peer.want(now), Want::Hang);
    peer.call(now, call(2, 12, now + SECOND));
    assert_eq!(peer.want(now), Want::Dial);
}

#[test]
fn transfers_do_not_extend_a_control_call() {
    let (mut peer, now) = receive_slowly(Lane::Control, 10 << 10);
    assert_eq!(now, NOW + SECOND);
    assert_eq!(outcomes(&mut peer), [(1, Err(CallError::TimedOut))]);
}

#[test]
fn sending_a_large_request_extends_only_its_own_timeout() {
    let large = |id| {
        let frame = Frame::from(Bytes::from(vec![0; LARGE_BYTES]));
        asking(id, Arc::new(frame), NOW + SECOND * 5)
    };
    let mut peer = connected(&KnownVersions::default(), large(1));
    peer.on_written(NOW + SECOND, peer.writer().len());
    assert_eq!(peer.deadline(), NOW + SECOND * 6);

    let mut peer = connected(&KnownVersions::default(), call(1, 11, NOW + SECOND * 2));
    peer.call(NOW, large(2));
    peer.on_written(NOW + SECOND, peer.writer().len());
    assert_eq!(peer.deadline(), NOW + SECOND * 2);
}

#[test]
fn connection_setup_does_not_use_up_the_timeout_of_a_request() {
    let mut peer = peer(Limits::default(), &KnownVersions::default());
    peer.call(NOW, heartbeat(1, None));
    assert_eq!(peer.want(NOW), Want::Dial);
    peer.on_connected(NOW + SECOND * 4, None);
    assert_eq!(peer.deadline(), NOW + SECOND * 9);
    peer.feed(NOW + SECOND * 8, &versions(1, 1));
    assert_eq!(peer.deadline(), NOW + SECOND * 13);
}

#[test]
fn dial_outlives_its_call_and_serves_the_next_one() {
    let mut peer = peer(Limits::default(), &KnownVersions::default());
    peer.call(NOW, call(1, 11, NOW + SECOND));
    assert_eq!(peer.want(NOW), Want::Dial);
    peer.on_deadline(NOW + SECOND);
    assert_eq!(outcomes(&mut peer), [(1, Err(CallError::TimedOut))]);
    assert_eq!(peer.want(NOW + SECOND), Want::Wait);
    let later = NOW + SECOND * 5;
    peer.on_connected(later, None);
    peer.call(later, call(2, 12, later + SECOND));
    peer.feed(later, &response(12));
    assert_eq!(outcomes(&mut peer), [(2, Ok(6))]);
}
