//! Tests [`Connection`] by feeding it raw bytes.

use std::io::IoSlice;

use codec::Frame;
use codec::framing::Outgoing;
use protocol::ApiKey;

use super::*;
use crate::traffic::TrafficClass;

const NOW: Instant = Instant(1_000_000_000);

fn connection(limits: Limits, budget: &Arc<Budget>) -> Connection {
    let info = ConnectionInfo::anonymous(ConnectionId(1), "L".into(), false, "h".into());
    Connection::new(info, Arc::new(limits), budget.clone(), NOW)
}

fn large_budget() -> Arc<Budget> {
    Arc::new(Budget::new(1 << 30))
}

/// Returns a frame of zeros, which the connection classifies as a Produce request.
fn request(len: usize) -> Vec<u8> {
    let mut bytes = u32::try_from(len).expect("small").to_be_bytes().to_vec();
    bytes.resize(4 + len, 0);
    bytes
}

fn request_of(api: ApiKey) -> Vec<u8> {
    let mut bytes = request(9);
    bytes[4..6].copy_from_slice(&api.code().to_be_bytes());
    bytes
}

/// Feeds as many bytes as the connection accepts and collects the started requests. Returns the
/// number of bytes accepted.
fn feed(connection: &mut Connection, mut bytes: &[u8], requests: &mut Vec<u64>) -> usize {
    let before = bytes.len();
    loop {
        let taken = connection.feed(NOW, bytes);
        bytes = &bytes[taken..];
        while let Some((id, _)) = connection.next_request() {
            requests.push(id.sequence);
        }
        if taken == 0 || bytes.is_empty() {
            return before - bytes.len();
        }
    }
}

fn reply(text: &'static str) -> Reply {
    Reply::Now(Frame::from(Bytes::from_static(text.as_bytes())))
}

fn drain_writer(connection: &mut Connection) -> Vec<u8> {
    let mut all = Vec::new();
    loop {
        let mut slices = [IoSlice::new(&[]); 3];
        let Outgoing::Memory { slices: filled, .. } = connection.writer().front(&mut slices) else {
            return all;
        };
        let chunk: Vec<u8> = slices[..filled]
            .iter()
            .flat_map(|slice| slice.to_vec())
            .collect();
        connection.on_written(NOW, chunk.len() as u64);
        all.extend(chunk);
    }
}

#[test]
fn responses_are_sent_in_request_order() {
    let budget = large_budget();
    let mut connection = connection(Limits::default(), &budget);
    let mut requests = Vec::new();
    feed(&mut connection, &request(9).repeat(4), &mut requests);
    assert_eq!(requests, [0, 1, 2, 3]);
    connection.complete(3, reply("d"));
    connection.complete(1, Reply::Never);
    connection.complete(2, Reply::Later);
    connection.complete(7, reply("x"));
    assert!(connection.writer().is_empty());
    connection.complete(0, reply("a"));
    connection.complete(0, reply("again"));
    assert_eq!(drain_writer(&mut connection), b"\0\0\0\x01a");
    connection.complete(2, reply("c"));
    assert_eq!(drain_writer(&mut connection), b"\0\0\0\x01c\0\0\0\x01d");
    assert!(connection.is_drained());
    assert_eq!(budget.used_bytes(), 0);
}

#[test]
fn only_responses_before_close_reply_are_sent() {
    let mut connection = connection(Limits::default(), &large_budget());
    feed(&mut connection, &request(9).repeat(3), &mut Vec::new());
    connection.complete(1, Reply::Close("no".into()));
    connection.complete(2, reply("c"));
    assert_eq!(connection.closing(), None);
    connection.complete(0, reply("a"));
    assert_eq!(connection.closing(), Some(&CloseReason::Node("no".into())));
    assert_eq!(drain_writer(&mut connection), b"\0\0\0\x01a");
}

#[test]
fn request_waits_for_earlier_requests_of_other_apis() {
    let budget = large_budget();
    let mut connection = connection(Limits::default(), &budget);
    let apis = [
        ApiKey::Produce,
        ApiKey::Produce,
        ApiKey::ListOffsets,
        ApiKey::Produce,
    ];
    let mut requests = Vec::new();
    let bytes = apis.map(request_of).concat();
    feed(&mut connection, &bytes, &mut requests);
    assert_eq!(requests, [0, 1]);
    assert!(
        connection.read_buffer().is_none(),
        "no more is read meanwhile"
    );
    connection.complete(1, reply("b"));
    assert!(connection.next_request().is_none(), "one is in flight");
    connection.complete(0, reply("a"));
    let (next, frame) = connection.next_request().expect("its turn");
    assert_eq!((next.sequence, frame.len()), (2, 9));
    assert!(connection.next_request().is_none());
    connection.complete(2, reply("c"));
    assert_eq!(
        connection.next_request().map(|(id, _)| id.sequence),
        Some(3)
    );
    connection.complete(3, Reply::Never);
    assert_eq!(
        drain_writer(&mut connection),
        b"\0\0\0\x01a\0\0\0\x01b\0\0\0\x01c"
    );
    assert!(connection.is_drained());
    assert_eq!(budget.used_bytes(), 0);
}

#[test]
fn dropping_connection_releases_memory_of_queued_request() {
    let budget = large_budget();
    let mut connection = connection(Limits::default(), &budget);
    let bytes = [request_of(ApiKey::JoinGroup), request(50_000)].concat();
    feed(&mut connection, &bytes, &mut Vec::new());
    assert_eq!(budget.used_bytes(), bytes.len() as u64);
    drop(connection);
    assert_eq!(budget.used_bytes(), 0);
}

#[test]
fn close_reason_identifies_non_kafka_protocol() {
    let unlimited = Limits {
        request_bytes_max: usize::MAX,
        ..Limits::default()
    };
    for (first, expected) in [
        (&b"\x16\x03\x01\x02\0\x01\0"[..], "TLS"),
        (
            b"GET /metrics HTTP/1.1\r\n\r\n",
            "highwater.metrics.listener",
        ),
        (b"POST / HTTP/1.1\r\n", "HTTP"),
        (b"PRI * HTTP/2.0\r\n", "HTTP"),
        (b"PROXY TCP4 10.0.0.1 10.0.0.2 5 9092\r\n", "PROXY"),
        (b"\r\n\r\n\0\r\nQUIT\n", "PROXY"),
    ] {
        for limits in [Limits::default(), unlimited.clone()] {
            let mut connection = connection(limits, &large_budget());
            feed(&mut connection, first, &mut Vec::new());
            let reason = connection.closing().expect("closed").to_string();
            assert!(reason.contains(expected), "{reason}");
            assert!(!reason.contains("socket.request.max.bytes"), "{reason}");
        }
    }
}

#[test]
fn unauthenticated_client_has_size_and_time_limits() {
    let budget = large_budget();
    let info = || ConnectionInfo {
        authentication: AuthenticationState::Pending,
        ..ConnectionInfo::anonymous(ConnectionId(1), "L".into(), false, "h".into())
    };
    let limits = Arc::new(Limits {
        unauthenticated_bytes_max: 1000,
        ..Limits::default()
    });
    let begin = || Connection::new(info(), Arc::clone(&limits), budget.clone(), NOW);
    let mut large = begin();
    feed(&mut large, &request(1001), &mut Vec::new());
    let reason = large.closing().expect("closed").to_string();
    assert!(reason.contains("sasl.server.max.receive.size"), "{reason}");

    let mut silent = begin();
    assert_eq!(silent.deadline(), NOW + AUTHENTICATION_TIMEOUT);
    silent.on_deadline(NOW + AUTHENTICATION_TIMEOUT);
    assert_eq!(silent.closing(), Some(&CloseReason::AuthenticationTimeout));

    let mut rejected = begin();
    feed(&mut rejected, &request(9).repeat(2), &mut Vec::new());
    let frame = Frame::from(Bytes::from_static(b"no"));
    rejected.complete(0, Reply::AuthenticationFailed(frame, "wrong".into()));
    assert!(rejected.next_request().is_none() && rejected.writer().is_empty());
    rejected.on_deadline(rejected.deadline());
    assert_eq!(drain_writer(&mut rejected), b"\0\0\0\x02no");
    assert_eq!(rejected.closing(), Some(&CloseReason::Node("wrong".into())));

    let mut authenticated = begin();
    let mut requests = Vec::new();
    feed(&mut authenticated, &request(9), &mut requests);
    let frame = Frame::from(Bytes::from_static(b"ok"));
    let alice = Arc::new(types::Principal::user("alice"));
    let login = AuthenticationState::Authenticated {
        mechanism: "PLAIN",
        until: Instant::NEVER,
    };
    authenticated.complete(0, Reply::Authenticated(frame, alice.clone(), login));
    assert_eq!(
        (
            &authenticated.info().principal,
            authenticated.info().authentication
        ),
        (&alice, login)
    );
    feed(&mut authenticated, &request(1001), &mut requests);
    assert_eq!(requests, [0, 1]);
    assert!(authenticated.deadline() > NOW + AUTHENTICATION_TIMEOUT);
}

#[test]
fn invalid_length_closes_connection_with_reason() {
    for (length, expected) in [
        (-1_i32, "below zero"),
        (0, "is zero"),
        (i32::MAX, "socket.request.max.bytes"),
    ] {
        let mut connection = connection(Limits::default(), &large_budget());
        let mut bytes = request(9);
        bytes.extend(length.to_be_bytes());
        let mut requests = Vec::new();
        feed(&mut connection, &bytes, &mut requests);
        assert_eq!(requests, [0]);
        let reason = connection.closing().expect("closed").to_string();
        assert!(reason.contains(expected), "{reason}");
        assert!(connection.read_buffer().is_none());
    }
}

#[test]
fn reading_pauses_on_too_many_requests_or_unread_responses() {
    let limits = Limits {
        pipelined_requests_max: 2,
        outgoing_bytes_max: 10,
        ..Limits::default()
    };
    let mut connection = connection(limits, &large_budget());
    let mut requests = Vec::new();
    feed(&mut connection, &request(9).repeat(3), &mut requests);
    assert_eq!(requests, [0, 1]);
    assert!(connection.read_buffer().is_none());
    connection.complete(0, reply("0123456789"));
    assert!(
        connection.next_request().is_none(),
        "its replies wait to be read"
    );
    drain_writer(&mut connection);
    assert_eq!(
        connection.next_request().map(|(id, _)| id.sequence),
        Some(2)
    );
}

#[test]
fn exhausted_budget_admits_small_requests_and_one_large_request() {
    let budget = Arc::new(Budget::new(100_000));
    let mut first = connection(Limits::default(), &budget);
    let mut requests = Vec::new();
    feed(&mut first, &request(120_000), &mut requests);
    assert_eq!(requests, [0]);
    assert!(budget.is_exhausted());

    let mut second = connection(Limits::default(), &budget);
    let large = request(120_000);
    let taken = feed(&mut second, &large, &mut requests);
    assert_eq!(taken, large.len(), "the overdraft covers one request");
    let mut third = connection(Limits::default(), &budget);
    let taken = feed(&mut third, &large, &mut requests);
    assert_eq!(taken, SMALL_REQUEST_BYTES_MAX, "the second must wait");
    assert!(third.waits_for_memory());
    let mut fourth = connection(Limits::default(), &budget);
    requests.clear();
    feed(&mut fourth, &request(100), &mut requests);
    assert_eq!(requests, [0]);

    second.complete(0, Reply::Never);
    assert!(!third.waits_for_memory() || third.read_buffer().is_some());
    feed(&mut third, &large[taken..], &mut requests);
    assert_eq!(requests, [0, 0]);
    drop((first, second, third, fourth));
    assert_eq!(budget.used_bytes(), 0);
    assert!(budget.has_overdraft(TrafficClass::Client));
}

#[test]
fn inactive_connection_is_closed_unless_response_is_pending() {
    let limits = Limits {
        idle_timeout: Duration::from_secs(60),
        ..Limits::default()
    };
    let budget = Arc::new(Budget::new(50_000));
    let mut idle = connection(limits.clone(), &budget);
    let mut awaiting_response = connection(limits.clone(), &budget);
    feed(&mut awaiting_response, &request(9), &mut Vec::new());
    let mut stalled = connection(limits, &budget);
    feed(&mut stalled, &request(100_000)[..80_000], &mut Vec::new());

    let later = stalled.deadline();
    assert_eq!(later, NOW + STALL_TIMEOUT);
    for connection in [&mut idle, &mut awaiting_response, &mut stalled] {
        connection.on_deadline(later);
    }
    assert_eq!(stalled.closing(), Some(&CloseReason::Stalled));
    assert_eq!(idle.closing(), None);
    let later = idle.deadline();
    idle.on_deadline(later);
    awaiting_response.on_deadline(later);
    assert_eq!(
        idle.closing(),
        Some(&CloseReason::Idle(Duration::from_secs(60)))
    );
    assert_eq!(awaiting_response.closing(), None);
    assert!(awaiting_response.deadline() > later);
}

#[test]
fn throttled_connection_is_muted() {
    let mut connection = connection(Limits::default(), &large_budget());
    let mut requests = Vec::new();
    feed(&mut connection, &request(9), &mut requests);
    let time = Duration::from_secs(2);
    let Reply::Now(response) = reply("a") else {
        panic!("expected a response");
    };
    connection.complete(0, Reply::Throttled(Some(response), time));
    assert_eq!(
        drain_writer(&mut connection),
        b"\0\0\0\x01a",
        "the response is sent immediately"
    );
    assert_eq!(feed(&mut connection, &request(9), &mut requests), 0);
    // The throttle time starts at the next `on_deadline`.
    assert!(connection.deadline() <= NOW);
    connection.on_deadline(NOW);
    assert_eq!(connection.deadline(), NOW + time);
    connection.on_deadline(NOW + time / 2);
    assert!(connection.is_throttled());
    connection.on_deadline(NOW + time);
    assert!(!connection.is_throttled());
    feed(&mut connection, &request(9), &mut requests);
    assert_eq!(requests, [0, 1]);
    connection.complete(1, Reply::Throttled(None, time));
    assert!(connection.writer().is_empty() && connection.is_throttled());
}

const LARGE_REQUEST_BYTES: usize = 120_000;

fn large_request_of(api: ApiKey) -> Vec<u8> {
    let mut bytes = request(LARGE_REQUEST_BYTES);
    bytes[4..6].copy_from_slice(&api.code().to_be_bytes());
    bytes
}

/// Sends a large request on a new connection. Returns the connection and whether the request was
/// read.
fn send_large(budget: &Arc<Budget>, api: ApiKey, privileged: bool) -> (Connection, bool) {
    let info = ConnectionInfo::anonymous(ConnectionId(1), "L".into(), privileged, "h".into());
    let mut connection = Connection::new(info, Arc::default(), budget.clone(), NOW);
    let mut requests = Vec::new();
    feed(&mut connection, &large_request_of(api), &mut requests);
    (connection, !requests.is_empty())
}

/// Returns an exhausted budget, and the connections whose pending requests hold its memory and the
/// client overdraft.
fn exhausted_budget() -> (Arc<Budget>, Vec<Connection>) {
    let budget = Arc::new(Budget::new(5 * LARGE_REQUEST_BYTES as u64));
    let producers = (0..6).map(|_| send_large(&budget, ApiKey::Produce, true).0);
    let producers = producers.collect();
    assert!(budget.is_exhausted() && !budget.has_overdraft(TrafficClass::Client));
    (budget, producers)
}

#[test]
fn only_inter_broker_requests_are_read_when_clients_hold_all_memory() {
    let (budget, _producers) = exhausted_budget();
    for (api, privileged, is_read) in [
        (ApiKey::Fetch, true, true),
        (ApiKey::AlterPartition, true, true),
        (ApiKey::WriteTxnMarkers, true, true),
        (ApiKey::Fetch, false, false),
        (ApiKey::Produce, true, false),
        (ApiKey::Envelope, true, false),
    ] {
        let (connection, was_read) = send_large(&budget, api, privileged);
        assert_eq!(was_read, is_read, "{api}, privileged: {privileged}");
        assert!(connection.waits_for_memory(), "{api}");
    }
}

#[test]
fn memory_reserved_for_inter_broker_requests_is_bounded() {
    let (budget, _producers) = exhausted_budget();
    let mut followers: Vec<_> = (0..3)
        .map(|_| send_large(&budget, ApiKey::Fetch, true))
        .collect();
    let were_read: Vec<bool> = followers.iter().map(|(_, was_read)| *was_read).collect();
    assert_eq!(were_read, [true, true, false]);
    followers[0].0.complete(0, Reply::Never);
    assert!(!followers[2].0.waits_for_memory());
}

#[test]
fn only_one_pipelined_request_may_exceed_memory_limit() {
    let budget = Arc::new(Budget::new(1));
    let mut connection = connection(Limits::default(), &budget);
    let mut requests = Vec::new();
    feed(
        &mut connection,
        &request(LARGE_REQUEST_BYTES).repeat(3),
        &mut requests,
    );
    assert_eq!(requests, [0]);
}

#[test]
fn delayed_request_releases_memory_once_its_buffer_is_dropped() {
    let (budget, mut producers) = exhausted_budget();
    for producer in &mut producers {
        producer.complete(0, Reply::Parked { held_bytes: 100 });
        assert!(!producer.is_drained());
    }
    assert_eq!(budget.used_bytes(), 600);
    assert!(budget.has_overdraft(TrafficClass::Client));
    for producer in &mut producers {
        producer.complete(0, reply("a"));
        producer.complete(0, Reply::Parked { held_bytes: 100 });
        assert_eq!(drain_writer(producer), b"\0\0\0\x01a");
    }
    assert_eq!(budget.used_bytes(), 0);
}

#[test]
fn client_that_waits_for_memory_is_not_closed_as_stalled() {
    let budget = Arc::new(Budget::new(50_000));
    let mut waiting = connection(Limits::default(), &budget);
    let bytes = request(LARGE_REQUEST_BYTES);
    feed(&mut waiting, &bytes[..40_000], &mut Vec::new());
    let _producer = send_large(&budget, ApiKey::Produce, false);
    assert_eq!(feed(&mut waiting, &bytes[40_000..], &mut Vec::new()), 0);
    waiting.on_deadline(NOW + STALL_TIMEOUT);
    assert_eq!(waiting.closing(), None);
}
