//! Tests a long-lived client against mock brokers.

use std::collections::{BTreeMap, BTreeSet};
use std::io::{self, Read as _, Write as _};
use std::net::{Shutdown, TcpListener, TcpStream};
use std::sync::{Arc, Mutex, MutexGuard};
use std::thread;

use protocol::messages::api_versions::{ApiVersion, ApiVersionsResponse};
use protocol::messages::describe_configs::{
    DescribeConfigsResourceResult, DescribeConfigsResponse, DescribeConfigsResult,
};
use protocol::messages::metadata::{MetadataResponse, MetadataResponseBroker};
use protocol::{ApiKey, decode_request_header, encode_response};
use timeline_core::{Journal, Message, SyncStatus, TIMELINE_KEY};

use super::*;
use crate::Options;

#[derive(Default)]
struct State {
    ports: BTreeMap<i32, u16>,
    hung: BTreeSet<i32>,
    accepted: Vec<TcpStream>,
}

#[derive(Clone, Default)]
struct MockBrokers(Arc<Mutex<State>>);

impl MockBrokers {
    /// Starts brokers 1 and 2, and returns a client that is connected to broker 1.
    fn start(timeout: Duration) -> (Self, Cluster) {
        let brokers = Self::default();
        brokers.add(1);
        let bootstrap = format!("127.0.0.1:{}", brokers.add(2));
        let options = Options {
            bootstrap,
            cluster_id: Default::default(),
            client_id: "test".to_owned(),
            timeout,
            tls_config: None,
            sasl_credentials: None,
        };
        let mut cluster = Cluster::connect(options).unwrap();
        cluster.connection(1).unwrap();
        (brokers, cluster)
    }

    fn state(&self) -> MutexGuard<'_, State> {
        self.0.lock().unwrap()
    }

    fn add(&self, id: i32) -> u16 {
        let listener = TcpListener::bind("127.0.0.1:0").unwrap();
        let port = listener.local_addr().unwrap().port();
        self.state().ports.insert(id, port);
        let brokers = self.clone();
        thread::spawn(move || {
            for stream in listener.incoming().flatten() {
                let brokers = brokers.clone();
                brokers.state().accepted.push(stream.try_clone().unwrap());
                thread::spawn(move || brokers.serve(id, stream));
            }
        });
        port
    }

    fn serve(&self, id: i32, mut stream: TcpStream) -> io::Result<()> {
        loop {
            let mut length = [0; 4];
            stream.read_exact(&mut length)?;
            let mut frame = vec![0; u32::from_be_bytes(length) as usize];
            stream.read_exact(&mut frame)?;
            if self.state().hung.contains(&id) {
                continue;
            }
            let (header, _) = decode_request_header(frame.into()).unwrap();
            let (version, correlation_id) = (header.api_version, header.correlation_id);
            let api = ApiKey::from_code(header.api_key).unwrap();
            let frame = match api {
                ApiKey::ApiVersions => encode_response(api, version, correlation_id, &versions()),
                ApiKey::DescribeConfigs => {
                    encode_response(api, version, correlation_id, &timeline(id))
                }
                _ => encode_response(api, version, correlation_id, &self.metadata()),
            };
            let body = frame.unwrap().into_bytes()?;
            stream.write_all(&[&(body.len() as u32).to_be_bytes()[..], &body].concat())?;
        }
    }

    fn metadata(&self) -> MetadataResponse {
        let broker = |(&node_id, &port): (&i32, &u16)| MetadataResponseBroker {
            node_id,
            host: "127.0.0.1".into(),
            port: port.into(),
            ..Default::default()
        };
        MetadataResponse {
            brokers: self.state().ports.iter().map(broker).collect(),
            ..Default::default()
        }
    }
}

/// Returns an empty timeline. Broker 1 cannot reach the controller.
fn timeline(broker: i32) -> DescribeConfigsResponse {
    let status = match broker {
        1 => SyncStatus::Unreachable,
        _ => SyncStatus::Current,
    };
    let message = Message {
        status,
        ..Message::default()
    };
    let config = |value: String| DescribeConfigsResourceResult {
        name: TIMELINE_KEY.into(),
        value: Some(value.into()),
        ..Default::default()
    };
    DescribeConfigsResponse {
        results: vec![DescribeConfigsResult {
            configs: message.encode().into_iter().map(config).collect(),
            ..Default::default()
        }],
        ..Default::default()
    }
}

fn versions() -> ApiVersionsResponse {
    let metadata = ApiVersion {
        api_key: ApiKey::Metadata.code(),
        min_version: 0,
        max_version: 12,
    };
    let configs = ApiVersion {
        api_key: ApiKey::DescribeConfigs.code(),
        min_version: 1,
        max_version: 4,
    };
    ApiVersionsResponse {
        api_keys: vec![metadata, configs],
        ..Default::default()
    }
}

const LONG_TIMEOUT: Duration = Duration::from_secs(3600);

#[test]
fn connection_closed_by_broker_is_reopened_before_next_request() {
    let (brokers, mut cluster) = MockBrokers::start(LONG_TIMEOUT);
    let accepted = brokers.state().accepted.pop().unwrap();
    accepted.shutdown(Shutdown::Both).unwrap();
    while !cluster.connections[&1].is_stale() {
        thread::yield_now();
    }
    let response = cluster.call(1, &broker_list_request(), i16::MAX).unwrap();
    assert_eq!(response.brokers.len(), 2);
}

#[test]
fn revalidation_leaves_hung_broker_without_waiting_for_timeout() {
    let (brokers, mut cluster) = MockBrokers::start(LONG_TIMEOUT);
    brokers.state().hung.insert(1);
    cluster.revalidate().unwrap();
    assert_eq!(cluster.any_broker().unwrap(), 2);
}

#[test]
fn broker_that_timed_out_is_tried_last() {
    let (brokers, mut cluster) = MockBrokers::start(Duration::from_secs(2));
    brokers.state().hung.insert(1);
    assert!(matches!(
        cluster.refresh_brokers(),
        Err(ClientError::TimedOut { .. })
    ));
    assert_eq!(cluster.brokers_by_preference()[0].id, 2);
}

#[test]
fn revalidation_falls_back_to_bootstrap_address_and_finds_new_brokers() {
    let (brokers, mut cluster) = MockBrokers::start(LONG_TIMEOUT);
    let mut live_brokers = || {
        cluster.revalidate().unwrap();
        cluster.brokers().map(|it| it.id).collect::<Vec<_>>()
    };
    brokers.state().ports.remove(&2);
    assert_eq!(live_brokers(), [1]);
    brokers.add(3);
    brokers.state().hung.insert(1);
    assert_eq!(live_brokers(), [1, 3]);
}

#[test]
fn fenced_broker_is_avoided_although_it_responds() {
    let (_brokers, mut cluster) = MockBrokers::start(LONG_TIMEOUT);
    cluster.avoid_brokers(&[1]).unwrap();
    assert_eq!(cluster.brokers_by_preference()[0].id, 2);
}

#[test]
fn parallel_queries_reuse_connections() {
    let (brokers, mut cluster) = MockBrokers::start(LONG_TIMEOUT);
    for _ in 0..3 {
        let results =
            cluster.query_in_parallel(&[1, 2], |_, it| it.call(&broker_list_request(), i16::MAX));
        assert!(results.values().all(Result::is_ok));
    }
    // The bootstrap connection, and one for each broker.
    assert_eq!(brokers.state().accepted.len(), 3);
}

#[test]
fn timeline_reader_leaves_broker_that_cannot_reach_controller() {
    let (_brokers, mut cluster) = MockBrokers::start(LONG_TIMEOUT);
    assert_eq!(cluster.any_broker().unwrap(), 1);
    let status = cluster.update_timeline(&mut Journal::default()).unwrap();
    assert_eq!(status, Some(SyncStatus::Current));
    assert_eq!(cluster.any_broker().unwrap(), 2);
}
