//! Tests that a throttled client gets its response immediately and is served again after the
//! throttle time.

use std::io::{Read, Write};
use std::net::TcpStream;
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use codec::Frame;
use environment::{ConnectionInfo, Event, Node, Output, Reply, RequestId};
use environment_os::{
    BoundListener, Driver, DriverSettings, HostedNodeSpec, ListenerSpec, NodeCredentials, NodeTls,
    OsClock,
};
use types::Now;

/// Echoes every request and briefly throttles the client.
struct ThrottlingNode;

impl Node for ThrottlingNode {
    fn handle(
        &self,
        _: Now,
        _: &ConnectionInfo,
        _: RequestId,
        request: Bytes,
        _: &mut Vec<Output>,
    ) -> Reply {
        let response = Frame::from(request);
        Reply::Throttled(Some(response), Duration::from_millis(20))
    }

    fn on(&self, _: Now, event: Event, out: &mut Vec<Output>) {
        if let Event::Stop = event {
            out.push(Output::Stopped);
        }
    }

    fn tick(&self, _: Now, _: &mut Vec<Output>) {}
}

fn round_trip(stream: &mut TcpStream) {
    let request = [0, 0, 0, 9, 0, 0, 0, 2, 0, 0, 0, 0, 1];
    stream.write_all(&request).expect("sent");
    let mut response = [0; 13];
    stream.read_exact(&mut response).expect("a response");
    assert_eq!(response, request);
}

#[test]
fn throttled_client_is_served_again() {
    let spec = ListenerSpec {
        name: "CLIENTS".into(),
        host: "127.0.0.1".into(),
        port: 0,
        privileged: false,
        tls: None,
        has_sasl: false,
        name_rules: Arc::default(),
    };
    let bound = BoundListener::bind(spec).expect("bound");
    let address = bound.address();
    let hosted = HostedNodeSpec {
        name: "throttles",
        node: Arc::new(ThrottlingNode),
        initial_outputs: Vec::new(),
        listeners: vec![bound],
        uses_control_thread: false,
        tls: NodeTls::default(),
        credentials: Arc::new(NodeCredentials::default),
    };
    let driver = Driver::start(vec![hosted], OsClock::new(), DriverSettings::default());
    let driver = driver.expect("started");
    let mut stream = TcpStream::connect(address).expect("connected");
    let limit = Some(Duration::from_secs(30));
    stream.set_read_timeout(limit).expect("a limit");
    for _ in 0..5 {
        round_trip(&mut stream);
    }
    assert!(driver.stop(Duration::from_secs(30)));
}
