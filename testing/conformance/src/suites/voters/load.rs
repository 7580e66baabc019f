//! A producer that writes with `acks=all` while the controllers change.

use types::Offset;

use crate::Failure;
use crate::clients::partition;
use crate::clients::producer::PacedProducer;
use crate::harness::cluster::{Cluster, NewTopic};
use crate::tools::GoClient;

const TOPIC: &str = "orders";
const RECORD_INTERVAL_US: &str = "10000";

#[derive(Debug)]
pub(in crate::suites) struct Load(PacedProducer);

impl Load {
    pub(in crate::suites) fn start(cluster: &Cluster, go: &GoClient) -> Result<Self, Failure> {
        let topic = NewTopic::with_assignment(TOPIC, &[&cluster.brokers()]);
        (cluster.admin()).create_topic(&topic.with_config("min.insync.replicas", "2"))?;
        let run = go.run().args(["ride", &cluster.bootstrap(), TOPIC]);
        let run = run.args([RECORD_INTERVAL_US, "patient", "produce"]);
        let mut producer = PacedProducer::start(run, &cluster.dir().join("producer.log"))?;
        producer.wait_for_acks(5)?;
        Ok(Self(producer))
    }

    /// Stops the producer. Checks that no write failed, and that each record is in the topic once.
    pub(in crate::suites) fn finish(mut self, cluster: &mut Cluster) -> Result<(), Failure> {
        self.0.wait_for_acks(5)?;
        let log = self.0.finish()?;
        log.check_no_errors()?;
        let leader = cluster.admin().partition(TOPIC)?.leader;
        let mut sequences = Vec::new();
        partition::read(
            &cluster.node(leader)?.bootstrap(),
            TOPIC,
            Offset(0),
            |record| {
                let value = record.value.unwrap_or_default();
                sequences.extend(String::from_utf8_lossy(&value).parse::<u64>());
            },
        )?;
        log.check_exactly_once(&sequences)
    }
}
