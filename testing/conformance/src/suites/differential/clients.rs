//! The clients of one run. They execute steps against one cluster and track state from the
//! responses.

use std::collections::BTreeMap;
use std::net::SocketAddr;

use kafka_protocol::messages::metadata_request::MetadataRequestTopic;
use kafka_protocol::messages::{
    ApiKey, ApiVersionsRequest, MetadataRequest, RequestKind, ResponseKind, TopicName,
};

use super::answer::{Answer, Said, decode, learn, tree};
use super::ask::{Ask, Damage, Step};
use super::known::{Known, TOPICS};
use super::link::Link;
use super::normal::normal;
use super::requests::{frame, request};
use crate::Failure;

/// Placeholder for a response to a corrupted request that cannot be decoded.
const OTHER_VERSION: &str = "an answer of another version";

/// Connections by client and broker, and the context that the clients share.
pub(crate) struct Clients {
    pub(super) brokers: Vec<SocketAddr>,
    // RENAME links connections
    links: BTreeMap<(u8, usize), Link>,
    // RENAME known context
    pub(super) known: Known,
}

impl Clients {
    /// Creates clients that start every resource name with `prefix` and use `now` as the current
    /// time.
    #[must_use]
    pub(crate) fn new(brokers: &[SocketAddr], prefix: &str, now: i64) -> Self {
        let ports = brokers.iter().map(SocketAddr::port).collect();
        Self {
            brokers: brokers.to_vec(),
            links: BTreeMap::new(),
            known: Known::new(prefix, now, ports),
        }
    }

    /// Drops all connections, because a broker may close some when its thread pools are resized.
    pub(crate) fn reconnect(&mut self) {
        self.links.clear();
    }

    #[must_use]
    // RENAME known context
    pub(crate) fn known(&self) -> &Known {
        &self.known
    }

    /// Executes one step, or several pipelined requests. Fails if a request cannot be encoded or
    /// the broker is unreachable.
    // RENAME take execute
    pub(crate) fn take(&mut self, steps: &[&Step]) -> Result<Vec<Said>, Failure> {
        match steps {
            [Step::Join(join)] => self.join(join),
            [Step::Compact(seed)] => self.compact(*seed),
            [
                Step::Damaged {
                    broker,
                    version,
                    ask,
                    damage,
                },
            ] => self.damaged(broker % self.brokers.len(), *version, ask, *damage),
            [Step::Send { client, broker, .. }, ..] => {
                let asks = steps.iter().filter_map(|step| match step {
                    Step::Send { version, ask, .. } => Some((*version, ask)),
                    Step::Join(_) | Step::Compact(_) | Step::Damaged { .. } => None,
                });
                let asks: Vec<(i16, &Ask)> = asks.collect();
                self.send(*client, broker % self.brokers.len(), &asks)
            }
            _ => Ok(Vec::new()),
        }
    }

    /// Takes the client's connection to `broker` from the pool, or opens a new one.
    // RENAME link take_connection
    pub(super) fn link(&mut self, client: u8, broker: usize) -> Result<Link, Failure> {
        match self.links.remove(&(client, broker)) {
            Some(link) => Ok(link),
            None => Link::open(self.brokers[broker]),
        }
    }

    /// Returns an open connection to the pool.
    // RENAME keep release_connection
    // RENAME link connection
    pub(super) fn keep(&mut self, client: u8, broker: usize, link: Link) {
        self.links.insert((client, broker), link);
    }

    /// Sends all requests, then reads all responses.
    fn send(
        &mut self,
        client: u8,
        broker: usize,
        // RENAME asks specs
        asks: &[(i16, &Ask)],
    ) -> Result<Vec<Said>, Failure> {
        // RENAME link connection
        let mut link = self.link(client, broker)?;
        for (version, ask) in asks {
            let request = request(ask, *version, client, &self.known)?;
            link.ask(ask.key(), *version, &request)?;
        }
        let mut is_open = true;
        // RENAME said exchanges
        let mut said = Vec::new();
        for (version, ask) in asks.iter().filter(|(_, ask)| ask.is_answered()) {
            let answer = self.answer(&mut link, client, *version, ask);
            is_open &= !matches!(answer, Answer::Closed | Answer::Silence);
            let mut answered = Said::new(ask.key(), *version, answer);
            if ask.wants_newest_of(&self.known.deleted) {
                answered.request.insert_str(0, "newest-");
            }
            said.push(answered);
        }
        // A broker reports a failed `acks=0` produce by closing the connection, so probe for that.
        if is_open && said.len() < asks.len() {
            let alive = RequestKind::ApiVersions(ApiVersionsRequest::default());
            if link.call(ApiKey::ApiVersions, 0, &alive).is_err() {
                said.push(Said::new(ApiKey::Produce, -1, Answer::Closed));
                is_open = false;
            }
        }
        if is_open {
            self.keep(client, broker, link);
        }
        Ok(said)
    }

    /// Sends a corrupted frame on a new connection.
    // RENAME damaged send_corrupted
    fn damaged(
        &mut self,
        broker: usize,
        version: i16,
        // RENAME ask spec
        ask: &Ask,
        damage: Damage,
    ) -> Result<Vec<Said>, Failure> {
        let request = request(ask, version, 0, &self.known)?;
        let mut frame = frame(ask.key(), version, 1, &request)?.to_vec();
        damage.apply(&mut frame);
        // RENAME link connection
        let mut link = Link::open(self.brokers[broker])?;
        link.give(&frame);
        let answer = match (link.receive(), damage.version(ask.key(), version)) {
            (Err(answer), _) => answer,
            // Decoding with the wrong version could allocate an unbounded amount of memory.
            (Ok(_), None) => Answer::Unreadable(OTHER_VERSION.to_owned()),
            (Ok(frame), Some(version)) => match decode(ask.key(), version, frame) {
                Ok(response) => Answer::Message(normal(tree(response), &self.known)),
                // The decoding error depends on cluster-specific IDs, so it is not compared.
                Err(_) => Answer::Unreadable(OTHER_VERSION.to_owned()),
            },
        };
        Ok(vec![Said {
            request: format!("damaged-{:?} v{version}", ask.key()),
            answer,
        }])
    }

    // RENAME answer read_response
    // RENAME ask spec
    // RENAME link connection
    fn answer(&mut self, link: &mut Link, client: u8, version: i16, ask: &Ask) -> Answer {
        let frame = match link.receive() {
            Ok(frame) => frame,
            Err(answer) => return answer,
        };
        match decode(ask.key(), version, frame) {
            Ok(response) => {
                // A transaction coordinator may assign any producer ID, so record it before
                // normalizing the response.
                let is_transaction = matches!(ask, Ask::Transaction(_));
                if is_transaction {
                    learn(&mut self.known, client, ask, &response);
                }
                let answer = Answer::Message(normal(tree(response.clone()), &self.known));
                if !is_transaction {
                    learn(&mut self.known, client, ask, &response);
                }
                answer
            }
            Err(why) => Answer::Unreadable(why),
        }
    }

    /// Fetches the IDs of this run's existing topics from the first broker.
    // RENAME learn_topics refresh_topic_ids
    pub(crate) fn learn_topics(&mut self) -> Result<(), Failure> {
        let names = (0..TOPICS).map(|number| {
            MetadataRequestTopic::default().with_name(Some(TopicName(self.known.topic(number))))
        });
        let request = MetadataRequest::default()
            .with_topics(Some(names.collect()))
            .with_allow_auto_topic_creation(false);
        // RENAME link connection
        let mut link = self.link(0, 0)?;
        let response = link.call(ApiKey::Metadata, 12, &RequestKind::Metadata(request))?;
        self.keep(0, 0, link);
        let ResponseKind::Metadata(response) = response else {
            return Err("no metadata".to_owned());
        };
        for topic in response.topics.iter().filter(|topic| topic.error_code == 0) {
            let is_it = |number: &u8| topic.name == Some(TopicName(self.known.topic(*number)));
            if let Some(number) = (0..TOPICS).find(is_it) {
                self.known.topics.insert(number, topic.topic_id.to_string());
            }
        }
        Ok(())
    }
}
