//! Tests the driver with a minimal node on real loopback sockets.

use std::any::Any;
use std::io::{Read, Write};
use std::net::{Shutdown, TcpStream};
use std::path::Path;
use std::sync::Arc;
use std::sync::mpsc::{Receiver, Sender, channel};

use bytes::Bytes;
use codec::{External, FileRange, Frame, Piece};
use environment::{
    Call, CallError, CallId, ConnectionId, ConnectionInfo, Disk, Endpoint, File, Job, JobId, Lane,
    OpenMode, Reply, RequestId,
};
use fail_stop::Mutex;
use types::BrokerId;

use super::*;
use crate::{OsDisk, OsFile};

const TIMEOUT: Duration = Duration::from_secs(20);

#[derive(Debug, PartialEq)]
enum NodeEvent {
    Parked(RequestId),
    Disconnected(ConnectionId),
    CallCompleted(CallId, Result<Bytes, CallError>),
    JobCompleted(JobId),
}

/// A node that acts on the first byte after the 8-byte request header: `e` echoes, `p` delays the
/// response ("parks" the request), `r` responds to the parked requests in reverse order, `n` sends
/// no response, `d` panics and `f` sends a file. Anything else closes the connection.
struct TestNode {
    parked: Mutex<Vec<(RequestId, Bytes)>>,
    events: Mutex<Sender<NodeEvent>>,
    file: Arc<dyn File>,
    file_bytes: u64,
}

impl TestNode {
    fn report(&self, event: NodeEvent) {
        let _ = self.events.lock().send(event);
    }
}

impl Node for TestNode {
    fn handle(
        &self,
        _: Now,
        _: &ConnectionInfo,
        id: RequestId,
        request: Bytes,
        out: &mut Vec<Output>,
    ) -> Reply {
        match request.get(8) {
            Some(b'e') => Reply::Now(Frame::from(request)),
            Some(b'p') => {
                self.parked.lock().push((id, request));
                self.report(NodeEvent::Parked(id));
                Reply::Later
            }
            Some(b'r') => {
                for (id, request) in self.parked.lock().drain(..).rev() {
                    out.push(Output::Reply(id, Reply::Now(Frame::from(request))));
                }
                Reply::Now(Frame::from(request))
            }
            Some(b'n') => Reply::Never,
            Some(b'd') => panic!("a defect, on purpose"),
            Some(b'f') => {
                let source = self.file.clone().as_external();
                let range = FileRange {
                    source,
                    position: 0,
                    len: self.file_bytes,
                };
                Reply::Now(Frame {
                    pieces: vec![Piece::Bytes(request), Piece::File(range)],
                })
            }
            _ => Reply::Close("unknown command".into()),
        }
    }

    fn on(&self, _: Now, event: Event, out: &mut Vec<Output>) {
        match event {
            Event::CallCompleted(id, outcome) => {
                self.report(NodeEvent::CallCompleted(
                    id,
                    outcome.map(|response| response.frame),
                ));
            }
            Event::JobCompleted(job, result) => {
                result.expect("done");
                self.report(NodeEvent::JobCompleted(job));
            }
            Event::Disconnected(id) => self.report(NodeEvent::Disconnected(id)),
            Event::StoreCompleted(..) | Event::Zookeeper(_) => {}
            Event::Stop => out.push(Output::Stopped),
        }
    }

    fn tick(&self, now: Now, out: &mut Vec<Output>) {
        out.push(Output::WakeAt(now.instant + Duration::from_millis(1)));
    }
}

struct Fixture {
    driver: Driver,
    port: u16,
    events: Receiver<NodeEvent>,
    file: Arc<dyn File>,
    content: Vec<u8>,
    _dir: tempfile::TempDir,
}

fn start_fixture(settings: DriverSettings) -> Fixture {
    let dir = tempfile::tempdir().expect("a directory");
    let content: Vec<u8> = (0..5_000_000_u32)
        .map(|n| (n.wrapping_mul(2_654_435_761) >> 24) as u8)
        .collect();
    let file = OsDisk
        .open(&dir.path().join(Path::new("f")), OpenMode::Create)
        .expect("made");
    file.write_all_at(&[&content], 0).expect("written");
    file.sync_data().expect("flushed");
    // Reopen the file and evict it from the page cache, so that it must be loaded before it is
    // sent.
    let file = OsDisk
        .open(&dir.path().join("f"), OpenMode::ReadWrite)
        .expect("there");
    let cold = file.as_any().downcast_ref::<OsFile>().expect("a file");
    rustix::fs::fadvise(cold, 0, None, rustix::fs::Advice::DontNeed).expect("advised");
    let spec = ListenerSpec {
        name: "PLAINTEXT".into(),
        host: "127.0.0.1".into(),
        port: 0,
        privileged: false,
        tls: None,
        has_sasl: false,
        name_rules: Arc::default(),
    };
    let mut bound = BoundListener::bind(spec).expect("bound");
    bound.add_alias(Endpoint {
        host: "here".into(),
        port: 1,
    });
    let port = bound.address().port();
    let (sender, events) = channel();
    let node = TestNode {
        parked: Mutex::default(),
        events: Mutex::new(sender),
        file: file.clone(),
        file_bytes: content.len() as u64,
    };
    let hosted = HostedNodeSpec {
        name: "toy",
        node: Arc::new(node),
        initial_outputs: Vec::new(),
        listeners: vec![bound],
        uses_control_thread: false,
        tls: NodeTls::default(),
        credentials: Arc::new(NodeCredentials::default),
    };
    let driver = Driver::start(vec![hosted], OsClock::new(), settings).expect("started");
    Fixture {
        driver,
        port,
        events,
        file,
        content,
        _dir: dir,
    }
}

impl Fixture {
    fn dial(&self) -> TcpStream {
        let stream = TcpStream::connect(("127.0.0.1", self.port)).expect("connected");
        stream.set_read_timeout(Some(TIMEOUT)).expect("set");
        stream
    }

    fn next_event(&self) -> NodeEvent {
        self.events.recv_timeout(TIMEOUT).expect("an event")
    }

    fn call(&self, id: u64, lane: Lane, host: &str, port: u16, request: Vec<u8>) {
        self.call_within(TIMEOUT, id, lane, host, port, request);
    }

    fn call_within(
        &self,
        timeout: Duration,
        id: u64,
        lane: Lane,
        host: &str,
        port: u16,
        request: Vec<u8>,
    ) {
        let call = Call {
            id: CallId(id),
            peer: BrokerId(1),
            endpoint: Endpoint {
                host: host.into(),
                port,
            },
            role: environment::Role::Broker,
            lane,
            request: Arc::new(Frame::from(Bytes::from(request))),
            deadline: self.driver.now().instant + timeout,
        };
        self.driver.execute(0, vec![Output::Call(call)]);
    }
}

fn request(command: u8, tag: u32, len: usize) -> Vec<u8> {
    // Use the Produce API key, so that several requests can be in flight.
    let mut request = vec![0, 0, 0, 2];
    request.extend(tag.to_be_bytes());
    request.push(command);
    request.resize(len.max(9), b'.');
    request
}

fn with_length_prefix(request: &[u8]) -> Vec<u8> {
    [
        &u32::try_from(request.len()).expect("short").to_be_bytes(),
        request,
    ]
    .concat()
}

fn receive(stream: &mut TcpStream) -> Vec<u8> {
    let mut len = [0; 4];
    stream.read_exact(&mut len).expect("a length");
    let mut frame = vec![0; u32::from_be_bytes(len) as usize];
    stream.read_exact(&mut frame).expect("a frame");
    frame
}

fn is_closed(stream: &mut TcpStream) -> bool {
    matches!(stream.read(&mut [0]), Ok(0))
        || stream.take_error().is_ok_and(|error| error.is_some())
        || stream.write(&[0]).is_err()
}

#[test]
fn responses_are_sent_in_request_order() {
    let fixture = start_fixture(DriverSettings::default());
    let mut first = fixture.dial();
    let commands = [
        (b'e', 0, 9),
        (b'p', 1, 100),
        (b'n', 2, 9),
        (b'e', 3, 200_000),
        (b'p', 4, 5000),
        (b'e', 5, 9),
    ];
    for (command, tag, len) in commands {
        first
            .write_all(&with_length_prefix(&request(command, tag, len)))
            .expect("sent");
    }
    assert_eq!(receive(&mut first), request(b'e', 0, 9));
    fixture.next_event();
    fixture.next_event();
    let mut second = fixture.dial();
    second
        .write_all(&with_length_prefix(&request(b'r', 9, 9)))
        .expect("sent");
    assert_eq!(receive(&mut second), request(b'r', 9, 9));
    for (command, tag, len) in commands
        .into_iter()
        .skip(1)
        .filter(|(command, ..)| *command != b'n')
    {
        assert_eq!(receive(&mut first), request(command, tag, len));
    }
    // Release a parked request from its own connection.
    first
        .write_all(&with_length_prefix(&request(b'p', 6, 9)))
        .expect("sent");
    first
        .write_all(&with_length_prefix(&request(b'r', 7, 9)))
        .expect("sent");
    assert_eq!(receive(&mut first), request(b'p', 6, 9));
    assert_eq!(receive(&mut first), request(b'r', 7, 9));
    drop((first, second));
    assert!(fixture.driver.stop(TIMEOUT));
}

#[test]
fn invalid_request_closes_connection_after_earlier_responses() {
    let fixture = start_fixture(DriverSettings::default());
    for bad in [
        (-1_i32).to_be_bytes().to_vec(),
        vec![0; 4],
        i32::MAX.to_be_bytes().to_vec(),
        with_length_prefix(&request(b'?', 0, 9)),
        with_length_prefix(&request(b'd', 0, 9)),
    ] {
        let mut stream = fixture.dial();
        stream
            .write_all(&[with_length_prefix(&request(b'e', 7, 9)), bad].concat())
            .expect("sent");
        assert_eq!(receive(&mut stream), request(b'e', 7, 9));
        assert!(is_closed(&mut stream));
        assert!(matches!(fixture.next_event(), NodeEvent::Disconnected(_)));
    }
}

#[test]
fn slow_clients_do_not_block_other_clients() {
    let fixture = start_fixture(DriverSettings::default());
    let mut half = fixture.dial();
    half.write_all(&with_length_prefix(&request(b'e', 1, 100_000))[..60_000])
        .expect("sent");
    let mut slow = fixture.dial();
    for tag in 0..4 {
        slow.write_all(&with_length_prefix(&request(b'f', tag, 9)))
            .expect("sent");
    }
    let mut quick = fixture.dial();
    quick
        .write_all(&with_length_prefix(&request(b'e', 1, 9)))
        .expect("sent");
    assert_eq!(receive(&mut quick), request(b'e', 1, 9));
    for tag in 0..4 {
        let reply = receive(&mut slow);
        assert_eq!(reply[..9], request(b'f', tag, 9));
        assert!(reply[9..] == fixture.content, "the content of the file");
    }
    half.write_all(&with_length_prefix(&request(b'e', 1, 100_000))[60_000..])
        .expect("sent");
    assert_eq!(receive(&mut half), request(b'e', 1, 100_000));
}

#[test]
fn disconnect_is_detected_while_response_is_pending() {
    let fixture = start_fixture(DriverSettings::default());
    let mut stream = fixture.dial();
    stream
        .write_all(&with_length_prefix(&request(b'p', 1, 9)))
        .expect("sent");
    let NodeEvent::Parked(id) = fixture.next_event() else {
        panic!("expected a parked request")
    };
    stream.shutdown(Shutdown::Both).expect("shut");
    assert_eq!(fixture.next_event(), NodeEvent::Disconnected(id.connection));
}

fn assert_echo(stream: &mut TcpStream) {
    let request = request(b'e', 1, 9);
    stream
        .write_all(&with_length_prefix(&request))
        .expect("sent");
    assert_eq!(receive(stream), request);
}

#[test]
fn connection_above_per_ip_limit_is_closed() {
    let fixture = start_fixture(DriverSettings {
        connections_per_ip_max: 2,
        ..DriverSettings::default()
    });
    let mut streams = [fixture.dial(), fixture.dial()];
    streams.iter_mut().for_each(assert_echo);
    assert!(is_closed(&mut fixture.dial()));
    drop(streams);
    fixture.next_event();
    fixture.next_event();
    assert_echo(&mut fixture.dial());
}

#[test]
fn connection_above_total_limit_waits_for_free_slot() {
    let fixture = start_fixture(DriverSettings {
        connections_max: 2,
        ..DriverSettings::default()
    });
    let mut streams = [fixture.dial(), fixture.dial()];
    streams.iter_mut().for_each(assert_echo);
    let mut third = fixture.dial();
    third
        .write_all(&with_length_prefix(&request(b'p', 3, 9)))
        .expect("sent");
    let [first, mut second] = streams;
    assert_echo(&mut second);
    assert!(
        fixture.events.try_recv().is_err(),
        "the third connection must wait"
    );
    drop(first);
    let mut events = [fixture.next_event(), fixture.next_event()];
    events.sort_by_key(|events| matches!(events, NodeEvent::Parked(_)));
    assert!(matches!(
        events,
        [NodeEvent::Disconnected(_), NodeEvent::Parked(_)]
    ));
}

#[test]
fn lowering_connection_limit_closes_least_recently_used() {
    let fixture = start_fixture(DriverSettings::default());
    let mut streams = [fixture.dial(), fixture.dial(), fixture.dial()];
    streams.iter_mut().for_each(assert_echo);
    assert_echo(&mut streams[0]);
    let limit = Output::LimitConnections {
        total: 2,
        per_ip: usize::MAX,
        per_ip_overrides: [("localhost".to_owned(), 5)].into(),
    };
    fixture.driver.execute(0, vec![limit]);
    assert!(is_closed(&mut streams[1]));
    assert_echo(&mut streams[2]);
    assert_echo(&mut streams[0]);
}

#[test]
fn idle_connection_is_closed() {
    let mut settings = DriverSettings::default();
    settings.connection_limits.idle_timeout = Duration::from_millis(20);
    let fixture = start_fixture(settings);
    let mut stream = fixture.dial();
    assert!(is_closed(&mut stream));
}

#[test]
fn requests_above_memory_limit_eventually_complete() {
    let settings = DriverSettings {
        request_bytes_in_flight_max: 300_000,
        ..DriverSettings::default()
    };
    let fixture = start_fixture(settings);
    let mut streams: Vec<_> = (0..8).map(|_| fixture.dial()).collect();
    let large = with_length_prefix(&request(b'e', 1, 250_000));
    for stream in &mut streams {
        stream.write_all(&large[..200_000]).expect("sent");
    }
    let mut small = fixture.dial();
    small
        .write_all(&with_length_prefix(&request(b'e', 1, 9)))
        .expect("sent");
    assert_eq!(receive(&mut small), request(b'e', 1, 9));
    std::thread::scope(|scope| {
        for stream in &mut streams {
            let rest = &large[200_000..];
            scope.spawn(move || {
                stream.write_all(rest).expect("sent");
                assert_eq!(receive(stream).len(), 250_000);
            });
        }
    });
}

#[test]
fn driver_reports_outcome_of_tcp_and_in_memory_calls() {
    let fixture = start_fixture(DriverSettings::default());
    let mut expected = Vec::new();
    for (id, lane, host, port) in [
        (0, Lane::Fetch, "127.0.0.1", fixture.port),
        (1, Lane::Fetch, "here", 1),
        (2, Lane::Control, "here", 1),
        (3, Lane::Fetch, "localhost", fixture.port),
    ] {
        let len = if id % 2 == 0 { 300_000 } else { 9 };
        // The echo must start with the correlation ID, like a real response.
        let mut request = request(b'e', 0, len);
        request[..4].copy_from_slice(&[0, 0, 0, id]);
        request[4..8].copy_from_slice(&[0, 0, 0, id]);
        fixture.call(u64::from(id), lane, host, port, request.clone());
        assert_eq!(
            fixture.next_event(),
            NodeEvent::CallCompleted(CallId(u64::from(id)), Ok(request.clone().into()))
        );
        expected.push(request);
    }
    // The accepted connection keeps other tests from binding the port of the closed listener.
    let listener = std::net::TcpListener::bind("127.0.0.1:0").expect("bound");
    let free = listener.local_addr().expect("known").port();
    let _client = TcpStream::connect(("127.0.0.1", free)).expect("connected");
    let _accepted = listener.accept().expect("accepted");
    drop(listener);
    fixture.call(9, Lane::Fetch, "127.0.0.1", free, request(b'e', 0, 9));
    assert_eq!(
        fixture.next_event(),
        NodeEvent::CallCompleted(CallId(9), Err(CallError::Refused))
    );
    fixture.call(10, Lane::Forward, "here", 1, request(b'?', 0, 9));
    let mut events = [fixture.next_event(), fixture.next_event()];
    events.sort_by_key(|events| matches!(events, NodeEvent::Disconnected(_)));
    assert_eq!(
        events[0],
        NodeEvent::CallCompleted(CallId(10), Err(CallError::Disconnected))
    );
    fixture
        .driver
        .execute(0, vec![Output::Flush(JobId(4), vec![fixture.file.clone()])]);
    assert_eq!(fixture.next_event(), NodeEvent::JobCompleted(JobId(4)));
    fixture.driver.execute(0, vec![Output::Ready]);
    assert!(fixture.driver.wait_for_ready());
    fixture
        .driver
        .execute(0, vec![Output::Exit("enough".into())]);
    assert_eq!(fixture.driver.wait(), ExitReason::Exit("enough".into()));
    assert!(!fixture.driver.wait_for_ready());
}

#[test]
fn call_without_response_times_out() {
    let caller = start_fixture(DriverSettings::default());
    let callee = start_fixture(DriverSettings::default());
    for (id, lane) in [(10, Lane::Control), (20, Lane::Fetch)] {
        let mut echo_request = request(b'e', 1, 20);
        // The echo must start with the correlation ID, like a real response.
        echo_request.copy_within(4..8, 0);
        caller.call(id, lane, "127.0.0.1", callee.port, echo_request.clone());
        assert_eq!(
            caller.next_event(),
            NodeEvent::CallCompleted(CallId(id), Ok(Bytes::from(echo_request)))
        );
        let timeout = Duration::from_millis(200);
        let parked = request(b'p', 2, 20);
        caller.call_within(timeout, id + 1, lane, "127.0.0.1", callee.port, parked);
        let timed_out = NodeEvent::CallCompleted(CallId(id + 1), Err(CallError::TimedOut));
        assert_eq!(caller.next_event(), timed_out);
    }
}

/// A directory whose flush fails for lack of file descriptors a given number of times.
#[derive(Debug)]
struct FlakyDirectory {
    /// A file on the same disk.
    sibling: Arc<dyn File>,
    /// The errors of the next attempts, in reverse order.
    failures_left: Mutex<Vec<i32>>,
}

impl External for FlakyDirectory {
    fn read_exact_at(&self, _: &mut [u8], _: u64) -> io::Result<()> {
        Err(io::ErrorKind::IsADirectory.into())
    }

    fn as_any(&self) -> &dyn Any {
        self
    }
}

impl File for FlakyDirectory {
    fn len(&self) -> io::Result<u64> {
        Err(io::ErrorKind::IsADirectory.into())
    }

    fn write_all_at(&self, _: &[&[u8]], _: u64) -> io::Result<()> {
        Err(io::ErrorKind::IsADirectory.into())
    }

    fn set_len(&self, _: u64) -> io::Result<()> {
        Err(io::ErrorKind::IsADirectory.into())
    }

    fn reserve(&self, _: u64) -> io::Result<()> {
        Err(io::ErrorKind::IsADirectory.into())
    }

    fn sync_data(&self) -> io::Result<()> {
        let failure = self.failures_left.lock().pop();
        failure.map_or(Ok(()), |code| Err(io::Error::from_raw_os_error(code)))
    }

    fn as_external(self: Arc<Self>) -> Arc<dyn External> {
        self
    }
}

impl Job for FlakyDirectory {
    fn file(&self) -> Option<&Arc<dyn File>> {
        Some(&self.sibling)
    }

    fn run(&self) -> io::Result<()> {
        self.sync_data()
    }
}

#[test]
fn disk_jobs_are_retried_when_out_of_file_descriptors() {
    const ENFILE: i32 = 23;
    const EMFILE: i32 = 24;
    let fixture = start_fixture(DriverSettings::default());
    let directory = Arc::new(FlakyDirectory {
        sibling: fixture.file.clone(),
        failures_left: Mutex::new(vec![EMFILE, ENFILE, EMFILE]),
    });
    let files = vec![fixture.file.clone(), directory.clone() as Arc<dyn File>];
    let flush = Output::Flush(JobId(1), files);
    fixture.driver.execute(0, vec![flush]);
    assert_eq!(fixture.next_event(), NodeEvent::JobCompleted(JobId(1)));
    assert_eq!(*directory.failures_left.lock(), [0; 0]);
    directory.failures_left.lock().push(EMFILE);
    let job = Output::Run(JobId(2), directory.clone());
    fixture.driver.execute(0, vec![job]);
    assert_eq!(fixture.next_event(), NodeEvent::JobCompleted(JobId(2)));
    assert_eq!(*directory.failures_left.lock(), [0; 0]);
}
