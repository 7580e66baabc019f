//! Disk failures with the real binary and real files: a full file system, and lost metadata.

mod full;
mod lost;

use records::BatchBuilder;
use types::{Offset, Timestamp};

use crate::Failure;
use crate::clients::partition;
use crate::clients::producer::now_ms;
use crate::clients::wire::Connection;
use crate::harness::brokers::{Broker, BrokerKind};
use crate::harness::cluster::Admin;
use crate::report::Outcome;

/// Runs all disk checks against standalone brokers.
#[must_use]
pub fn suite(kind: &BrokerKind) -> Vec<Outcome> {
    let mut outcomes = full::suite(kind);
    outcomes.extend(lost::suite(kind));
    outcomes
}

fn admin(broker: &Broker) -> Admin {
    Admin::from_addresses(broker.addresses())
}

/// Produces one record and returns the error code.
fn produce(broker: &Broker, topic: &str, value: &[u8]) -> Result<i16, Failure> {
    let mut batch = BatchBuilder::new(Offset(0));
    batch.append(Timestamp(now_ms()), None, Some(value), &[]);
    let mut connection = Connection::open(&broker.bootstrap())?;
    partition::produce(&mut connection, topic, batch.build())
}

/// Reads partition 0 up to the high watermark and returns the record count. Fails on a CRC error or
/// an offset gap.
fn read_all(broker: &Broker, topic: &str) -> Result<i64, Failure> {
    // A restarted broker may respond before it is elected again.
    admin(broker).wait_until_served(topic, 1)?;
    let mut offsets = Vec::new();
    let Offset(end) = partition::read(&broker.bootstrap(), topic, Offset(0), |record| {
        offsets.push(record.offset.0);
    })?;
    match offsets.iter().copied().eq(0..end) {
        true => Ok(end),
        false => Err(format!("{topic}: expected 0..{end}, found {offsets:?}")),
    }
}
