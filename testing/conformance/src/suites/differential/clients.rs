//! The clients of one run: they send the steps and remember what the answers taught them.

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

/// What is said of an answer that cannot be read.
const OTHER_VERSION: &str = "an answer of another version";

/// Their connections and what they know.
pub(crate) struct Clients {
    pub(super) brokers: Vec<SocketAddr>,
    links: BTreeMap<(u8, usize), Link>,
    pub(super) known: Known,
}

impl Clients {
    /// Clients that know nothing yet. `prefix` begins the names of what they create, `now` is their time.
    #[must_use]
    pub(crate) fn new(brokers: &[SocketAddr], prefix: &str, now: i64) -> Self {
        let ports = brokers.iter().map(SocketAddr::port).collect();
        Self {
            brokers: brokers.to_vec(),
            links: BTreeMap::new(),
            known: Known::new(prefix, now, ports),
        }
    }

    /// Ends all connections: brokers that change their threads may end some too.
    pub(crate) fn reconnect(&mut self) {
        self.links.clear();
    }

    /// What they know.
    #[must_use]
    pub(crate) fn known(&self) -> &Known {
        &self.known
    }

    /// Takes steps: one, or several requests that are sent at once.
    ///
    /// # Errors
    /// A request cannot be encoded, or nobody listens.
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

    /// A client's connection to a broker.
    pub(super) fn link(&mut self, client: u8, broker: usize) -> Result<Link, Failure> {
        match self.links.remove(&(client, broker)) {
            Some(link) => Ok(link),
            None => Link::open(self.brokers[broker]),
        }
    }

    /// Keeps a connection that is still open.
    pub(super) fn keep(&mut self, client: u8, broker: usize, link: Link) {
        self.links.insert((client, broker), link);
    }

    /// Sends all requests, then reads all answers.
    fn send(
        &mut self,
        client: u8,
        broker: usize,
        asks: &[(i16, &Ask)],
    ) -> Result<Vec<Said>, Failure> {
        let mut link = self.link(client, broker)?;
        for (version, ask) in asks {
            let request = request(ask, *version, client, &self.known)?;
            link.ask(ask.key(), *version, &request)?;
        }
        let mut is_open = true;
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
        // A broker that refuses what it need not answer ends the connection.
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

    /// Sends a frame with something wrong in it.
    fn damaged(
        &mut self,
        broker: usize,
        version: i16,
        ask: &Ask,
        damage: Damage,
    ) -> Result<Vec<Said>, Failure> {
        let request = request(ask, version, 0, &self.known)?;
        let mut frame = frame(ask.key(), version, 1, &request)?.to_vec();
        damage.apply(&mut frame);
        let mut link = Link::open(self.brokers[broker])?;
        link.give(&frame);
        let answer = match (link.receive(), damage.version(ask.key(), version)) {
            (Err(answer), _) => answer,
            // To read it as another version may take any amount of memory.
            (Ok(_), None) => Answer::Unreadable(OTHER_VERSION.to_owned()),
            (Ok(frame), Some(version)) => match decode(ask.key(), version, frame) {
                Ok(response) => Answer::Message(normal(tree(response), &self.known)),
                // What is wrong with it depends on the ids in it.
                Err(_) => Answer::Unreadable(OTHER_VERSION.to_owned()),
            },
        };
        Ok(vec![Said {
            request: format!("damaged-{:?} v{version}", ask.key()),
            answer,
        }])
    }

    fn answer(&mut self, link: &mut Link, client: u8, version: i16, ask: &Ask) -> Answer {
        let frame = match link.receive() {
            Ok(frame) => frame,
            Err(answer) => return answer,
        };
        match decode(ask.key(), version, frame) {
            Ok(response) => {
                // A coordinator gives out any producer id: it is known by the time that it is compared.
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

    /// Learns the ids of the topics that exist now.
    ///
    /// # Errors
    /// The first broker does not answer.
    pub(crate) fn learn_topics(&mut self) -> Result<(), Failure> {
        let names = (0..TOPICS).map(|number| {
            MetadataRequestTopic::default().with_name(Some(TopicName(self.known.topic(number))))
        });
        let request = MetadataRequest::default()
            .with_topics(Some(names.collect()))
            .with_allow_auto_topic_creation(false);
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
