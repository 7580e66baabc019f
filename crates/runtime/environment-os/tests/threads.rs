//! Tests which threads the driver uses to deliver events to a node.

use std::sync::Arc;
use std::sync::mpsc::{Receiver, Sender, channel};
use std::time::Duration;

use bytes::Bytes;
use codec::Frame;
use environment::{
    Call, CallId, ConnectionInfo, Endpoint, Event, JobId, Lane, Node, Output, Reply, RequestId,
    Role,
};
use environment_os::{
    BoundListener, Driver, DriverSettings, HostedNodeSpec, NodeCredentials, NodeTls, OsClock,
};
use types::{BrokerId, Now};

const TIMEOUT: Duration = Duration::from_secs(30);

/// Echoes requests, and reports the name of the thread that delivers each completion.
struct ThreadReporter(Sender<String>);

impl Node for ThreadReporter {
    fn handle(
        &self,
        _: Now,
        _: &ConnectionInfo,
        _: RequestId,
        request: Bytes,
        _: &mut Vec<Output>,
    ) -> Reply {
        Reply::Now(Frame::from(request))
    }

    fn on(&self, _: Now, event: Event, out: &mut Vec<Output>) {
        match event {
            Event::CallCompleted(..) | Event::JobCompleted(..) => {
                let name = std::thread::current().name().map(str::to_owned);
                self.0.send(name.unwrap_or_default()).expect("a receiver");
            }
            Event::Stop => out.push(Output::Stopped),
            Event::Disconnected(_) | Event::StoreCompleted(..) | Event::Zookeeper(_) => {}
        }
    }

    fn tick(&self, _: Now, _: &mut Vec<Output>) {}
}

fn in_memory_endpoint() -> Endpoint {
    Endpoint {
        host: "in-memory".to_owned(),
        port: 1,
    }
}

fn start_driver() -> (Driver, Receiver<String>) {
    let (sender, threads) = channel();
    let hosted = HostedNodeSpec {
        name: "reporter",
        node: Arc::new(ThreadReporter(sender)),
        initial_outputs: Vec::new(),
        listeners: vec![BoundListener::in_memory(
            "PLAINTEXT".into(),
            in_memory_endpoint(),
        )],
        uses_control_thread: false,
        tls: NodeTls::default(),
        credentials: Arc::new(NodeCredentials::default),
    };
    let driver = Driver::start(vec![hosted], OsClock::new(), DriverSettings::default());
    (driver.expect("started"), threads)
}

#[test]
fn only_control_lanes_use_the_control_thread() {
    let (driver, threads) = start_driver();
    for (lane, expected) in [
        (Lane::Control, "control"),
        (Lane::ControllerRegistration, "control"),
        (Lane::Probe, "control"),
        (Lane::Metadata, "data"),
        (Lane::Forward, "data"),
        (Lane::Fetch, "data"),
        (Lane::FetchFlushed, "data"),
        (Lane::Repair, "data"),
        (Lane::Markers, "data"),
        (Lane::Transactions, "data"),
    ] {
        let call = Call {
            id: CallId(0),
            peer: BrokerId(1),
            endpoint: in_memory_endpoint(),
            role: Role::Broker,
            lane,
            request: Arc::new(Frame::from(Bytes::from_static(&[0; 8]))),
            deadline: driver.now().instant + TIMEOUT,
        };
        driver.execute(0, vec![Output::Call(call)]);
        let thread = threads.recv_timeout(TIMEOUT).expect("a completion");
        assert_eq!(thread, expected, "{lane:?}");
    }
    assert!(driver.stop(TIMEOUT));
}

#[test]
fn deferred_work_resumes_on_the_background_thread() {
    let (driver, threads) = start_driver();
    driver.execute(0, vec![Output::Defer(JobId(0))]);
    let thread = threads.recv_timeout(TIMEOUT).expect("a completion");
    assert_eq!(thread, "background");
    assert!(driver.stop(TIMEOUT));
}
