//! The clients of one run. They execute steps against one cluster and track state from the
//! responses.

use std::collections::BTreeMap;
use std::net::SocketAddr;

use kafka_protocol::messages::metadata_request::MetadataRequestTopic;
use kafka_protocol::messages::{
    ApiKey, ApiVersionsRequest, MetadataRequest, RequestKind, ResponseKind, TopicName,
};

use super::connection::RawConnection;
use super::context::{RunContext, TOPIC_COUNT};
use super::normalization::normalize;
use super::requests::{encode_frame, request};
use super::response::{Exchange, RequestOutcome, decode, to_tree, update_context};
use super::spec::{Corruption, RequestSpec, Step};
use crate::Failure;

/// Placeholder for a response to a corrupted request that cannot be decoded.
const UNDECODABLE_RESPONSE: &str = "an answer of another version";

/// The clients' connections, keyed by client number and broker index, and their shared context.
pub(crate) struct Clients {
    pub(super) brokers: Vec<SocketAddr>,
    connections: BTreeMap<(u8, usize), RawConnection>,
    pub(super) context: RunContext,
}

impl Clients {
    /// Creates clients that start every resource name with `prefix` and use `now` as the current
    /// time.
    #[must_use]
    pub(crate) fn new(brokers: &[SocketAddr], prefix: &str, now: i64) -> Self {
        let ports = brokers.iter().map(SocketAddr::port).collect();
        Self {
            brokers: brokers.to_vec(),
            connections: BTreeMap::new(),
            context: RunContext::new(prefix, now, ports),
        }
    }

    /// Drops all connections, because a broker may close some when its thread pools are resized.
    pub(crate) fn reconnect(&mut self) {
        self.connections.clear();
    }

    #[must_use]
    pub(crate) fn context(&self) -> &RunContext {
        &self.context
    }

    /// Executes one step, or several pipelined requests. Fails if a request cannot be encoded or
    /// the broker is unreachable.
    pub(crate) fn execute(&mut self, steps: &[&Step]) -> Result<Vec<Exchange>, Failure> {
        match steps {
            [Step::Join(join)] => self.join(join),
            [Step::Member(action)] => self.execute_member_action(action),
            [Step::Compact(seed)] => self.compact(*seed),
            [
                Step::Corrupted {
                    broker,
                    version,
                    spec: request_spec,
                    corruption,
                },
            ] => self.send_corrupted(
                broker % self.brokers.len(),
                *version,
                request_spec,
                *corruption,
            ),
            [Step::Send { client, broker, .. }, ..] => {
                let requests = steps.iter().filter_map(|step| match step {
                    Step::Send {
                        version,
                        spec: request_spec,
                        ..
                    } => Some((*version, request_spec)),
                    Step::Join(_) | Step::Member(_) | Step::Compact(_) | Step::Corrupted { .. } => {
                        None
                    }
                });
                let requests: Vec<(i16, &RequestSpec)> = requests.collect();
                self.send(*client, broker % self.brokers.len(), &requests)
            }
            _ => Ok(Vec::new()),
        }
    }

    /// Takes the client's connection to `broker` from the pool, or opens a new one.
    pub(super) fn take_connection(
        &mut self,
        client: u8,
        broker: usize,
    ) -> Result<RawConnection, Failure> {
        match self.connections.remove(&(client, broker)) {
            Some(connection) => Ok(connection),
            None => RawConnection::open(self.brokers[broker]),
        }
    }

    pub(super) fn release_connection(
        &mut self,
        client: u8,
        broker: usize,
        connection: RawConnection,
    ) {
        self.connections.insert((client, broker), connection);
    }

    /// Sends all requests, then reads all responses.
    fn send(
        &mut self,
        client: u8,
        broker: usize,
        specs: &[(i16, &RequestSpec)],
    ) -> Result<Vec<Exchange>, Failure> {
        let mut connection = self.take_connection(client, broker)?;
        for (version, request_spec) in specs {
            let request = request(request_spec, *version, client, &self.context)?;
            connection.send_request(request_spec.key(), *version, &request)?;
        }
        let mut is_open = true;
        let mut exchanges = Vec::new();
        for (version, request_spec) in specs
            .iter()
            .filter(|(_, request_spec)| request_spec.expects_response())
        {
            let result = self.read_response(&mut connection, client, *version, request_spec);
            is_open &= !matches!(result, RequestOutcome::Closed | RequestOutcome::TimedOut);
            let mut exchange = Exchange::new(request_spec.key(), *version, result);
            if request_spec.queries_max_timestamp(&self.context.truncated_partitions) {
                exchange.request.insert_str(0, "newest-");
            }
            exchanges.push(exchange);
        }
        // A broker reports a failed `acks=0` produce by closing the connection, so probe for that.
        if is_open && exchanges.len() < specs.len() {
            let probe = RequestKind::ApiVersions(ApiVersionsRequest::default());
            if connection.call(ApiKey::ApiVersions, 0, &probe).is_err() {
                exchanges.push(Exchange::new(ApiKey::Produce, -1, RequestOutcome::Closed));
                is_open = false;
            }
        }
        if is_open {
            self.release_connection(client, broker, connection);
        }
        Ok(exchanges)
    }

    /// Sends a corrupted frame on a new connection.
    fn send_corrupted(
        &mut self,
        broker: usize,
        version: i16,
        spec: &RequestSpec,
        corruption: Corruption,
    ) -> Result<Vec<Exchange>, Failure> {
        let request = request(spec, version, 0, &self.context)?;
        let mut frame = encode_frame(spec.key(), version, 1, &request)?.to_vec();
        corruption.apply(&mut frame);
        let mut connection = RawConnection::open(self.brokers[broker])?;
        connection.send_frame(&frame);
        let outcome = match (
            connection.receive(),
            corruption.response_version(spec.key(), version),
        ) {
            (Err(result), _) => result,
            // Decoding with the wrong version could allocate an unbounded amount of memory.
            (Ok(_), None) => RequestOutcome::Unreadable(UNDECODABLE_RESPONSE.to_owned()),
            (Ok(frame), Some(version)) => match decode(spec.key(), version, frame) {
                Ok(response) => {
                    RequestOutcome::Message(normalize(to_tree(response), &self.context))
                }
                // The decoding error depends on cluster-specific IDs, so it is not compared.
                Err(_) => RequestOutcome::Unreadable(UNDECODABLE_RESPONSE.to_owned()),
            },
        };
        Ok(vec![Exchange {
            request: format!("damaged-{:?} v{version}", spec.key()),
            outcome,
        }])
    }

    fn read_response(
        &mut self,
        connection: &mut RawConnection,
        client: u8,
        version: i16,
        spec: &RequestSpec,
    ) -> RequestOutcome {
        let frame = match connection.receive() {
            Ok(frame) => frame,
            Err(result) => return result,
        };
        match decode(spec.key(), version, frame) {
            Ok(response) => {
                // A transaction coordinator may assign any producer ID, so record it before
                // normalizing the response.
                let is_transaction = matches!(spec, RequestSpec::Transaction(_));
                if is_transaction {
                    update_context(&mut self.context, client, spec, &response);
                }
                let result =
                    RequestOutcome::Message(normalize(to_tree(response.clone()), &self.context));
                if !is_transaction {
                    update_context(&mut self.context, client, spec, &response);
                }
                result
            }
            Err(reason) => RequestOutcome::Unreadable(reason),
        }
    }

    /// Fetches the IDs of this run's existing topics from the first broker.
    pub(crate) fn refresh_topic_ids(&mut self) -> Result<(), Failure> {
        let names = (0..TOPIC_COUNT).map(|number| {
            MetadataRequestTopic::default().with_name(Some(TopicName(self.context.topic(number))))
        });
        let request = MetadataRequest::default()
            .with_topics(Some(names.collect()))
            .with_allow_auto_topic_creation(false);
        let mut connection = self.take_connection(0, 0)?;
        let response = connection.call(ApiKey::Metadata, 12, &RequestKind::Metadata(request))?;
        self.release_connection(0, 0, connection);
        let ResponseKind::Metadata(response) = response else {
            return Err("no metadata".to_owned());
        };
        for topic in response.topics.iter().filter(|topic| topic.error_code == 0) {
            let matches_topic =
                |number: &u8| topic.name == Some(TopicName(self.context.topic(*number)));
            if let Some(number) = (0..TOPIC_COUNT).find(matches_topic) {
                self.context
                    .topics
                    .insert(number, topic.topic_id.to_string());
            }
        }
        Ok(())
    }
}
