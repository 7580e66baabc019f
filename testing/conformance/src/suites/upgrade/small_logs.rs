//! Downgrades a broker that has closed its small logs without indexes and producer snapshots.

use std::time::Duration;

use records::BatchBuilder;
use types::{Offset, ProducerEpoch, ProducerId, Timestamp};

use crate::Failure;
use crate::clients::partition::{produce, read};
use crate::clients::producer::now_ms;
use crate::clients::wire::Connection;
use crate::harness::brokers::BrokerKind;
use crate::harness::cluster::{Cluster, Layout, NewTopic, until};
use crate::report::Outcome;

/// Enough logs for the broker to close them in bulk.
const TOPIC_COUNT: usize = 120;
const TIMEOUT: Duration = Duration::from_secs(60);

fn topic_names() -> impl Iterator<Item = String> {
    (0..TOPIC_COUNT).map(|number| format!("small-{number}"))
}

/// Writes to every log with the current release, then with the earlier one, then with the current
/// one again.
#[must_use]
pub fn run(earlier: &BrokerKind, current: &BrokerKind) -> Outcome {
    let name = "upgrade: small logs keep their records and producers through a downgrade";
    Outcome::of(name, downgrade_and_upgrade(earlier, current))
}

fn downgrade_and_upgrade(earlier: &BrokerKind, current: &BrokerKind) -> Result<(), Failure> {
    let mut cluster = Cluster::start(earlier, &Layout::combined(1))?;
    for name in topic_names() {
        let topic = NewTopic::auto_assigned(&name, 1, 1).with_config("retention.ms", "-1");
        cluster.admin().create_topic(&topic)?;
    }
    let producer = ProducerId(cluster.admin().allocate_producer_id()?);
    for (round, kind) in (0..).zip([current, current, earlier, current]) {
        let node = cluster.node(0)?;
        node.stop()?;
        let index = (node.partition_dir("small-0", 0)).join("00000000000000000000.index");
        if round == 2 && index.exists() {
            return Err("the logs were not closed in bulk".to_owned());
        }
        node.set_kind(kind.clone());
        node.start()?;
        for name in topic_names() {
            write_and_read(&node.bootstrap(), &name, producer, round)
                .map_err(|reason| format!("round {round}, {name}: {reason}"))?;
        }
    }
    Ok(())
}

/// Retries the previous round's batch, appends a new one, and checks that the log has each batch
/// exactly once.
fn write_and_read(
    address: &str,
    topic: &str,
    producer: ProducerId,
    round: i32,
) -> Result<(), Failure> {
    for sequence in (round - 1).max(0)..=round {
        let batch = BatchBuilder::new(Offset::ZERO);
        let mut batch = batch.producer(producer, ProducerEpoch(0), sequence);
        batch.append(
            Timestamp(now_ms()),
            None,
            Some(&sequence.to_be_bytes()),
            &[],
        );
        let batch = batch.build();
        until(TIMEOUT, "the batch is acknowledged", || {
            match produce(&mut Connection::open(address)?, topic, batch.clone())? {
                0 => Ok(Some(())),
                error => Err(format!("error {error}")),
            }
        })?;
    }
    let mut values = Vec::new();
    read(address, topic, Offset::ZERO, |it| values.extend(it.value))?;
    let expected: Vec<_> = (0..=round).map(|it| it.to_be_bytes().to_vec()).collect();
    match values == expected {
        true => Ok(()),
        false => Err(format!("the log has {values:?}")),
    }
}
