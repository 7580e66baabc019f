//! Checks `read_committed` fetches from a topic whose retention deletes records of open
//! transactions. Their remaining records must stay hidden unless they commit.

use std::collections::BTreeMap;
use std::ops::Range;
use std::time::Duration;

use bytes::Bytes;
use environment::CallError;
use history::Value;
use types::{BrokerId, LeaderEpoch};

use super::consumer::{Content, FetchedData};
use super::{TransactionStatus, wire};
use crate::clients::wire::{decode_list_offsets, list_earliest_offset};
use crate::clients::{ClientRequest, Clients, Context, Failure, SharedState, Task, TaskAction};

/// The topic whose retention time is shorter than its transactions. It has one partition.
pub const EXPIRING_TOPIC: &str = "expiring";

const SCAN_INTERVAL: Duration = Duration::from_millis(400);
const REQUEST_TIMEOUT: Duration = Duration::from_secs(2);

#[derive(Debug, Default)]
pub(crate) struct ExpiringHistory {
    /// The offsets from the first to the last acknowledged record of each transaction.
    offsets: BTreeMap<Value, Range<i64>>,
    /// Number of fetches from a log that had only the later records of an open transaction.
    partial_deletion_count: u64,
}

impl ExpiringHistory {
    pub(super) fn record_write(&mut self, transaction: Value, offsets: Range<i64>) {
        let end = offsets.end;
        self.offsets.entry(transaction).or_insert(offsets).end = end;
    }
}

impl Clients {
    pub(crate) fn start_expiring_reader(&self) {
        self.add_task(Box::new(ExpiringReader::default()));
    }

    pub(crate) fn partial_deletion_count(&self) -> u64 {
        self.state().shared.expiring.partial_deletion_count
    }
}

/// Repeatedly reads a random replica, starting at the leader's log start offset.
#[derive(Default)]
struct ExpiringReader {
    /// The broker and the next offset of the current scan.
    position: Option<(BrokerId, i64)>,
}

fn check_fetch(shared: &mut SharedState, broker: BrokerId, fetched: &FetchedData) {
    for entry in &fetched.entries {
        let Content::Record {
            value: Some(value),
            is_delivered,
            ..
        } = entry.content
        else {
            continue;
        };
        let status = shared.table.status(value);
        let problem = match status {
            TransactionStatus::Open | TransactionStatus::Aborted if is_delivered => "delivered",
            TransactionStatus::Committed if !is_delivered => "hid",
            _ => continue,
        };
        shared.report_violation(format!(
            "read_committed: broker {broker} {problem} offset {} of {EXPIRING_TOPIC}-0, but \
             transaction {value:?} is {status:?}; the log starts at {}",
            entry.offset, fetched.log_start
        ));
    }
    let is_partly_deleted = shared.expiring.offsets.iter().any(|(value, offsets)| {
        shared.table.status(*value) == TransactionStatus::Open
            && (offsets.start + 1..offsets.end).contains(&fetched.log_start)
    });
    shared.expiring.partial_deletion_count += u64::from(is_partly_deleted);
}

impl Task for ExpiringReader {
    fn next_action(&mut self, context: &mut Context<'_>) -> TaskAction {
        if context.shared.is_stopping {
            return TaskAction::Done;
        }
        let partition = (EXPIRING_TOPIC.into(), 0);
        let (to, frame) = if let Some((broker, offset)) = self.position {
            (
                broker,
                wire::fetch((EXPIRING_TOPIC, 0), offset, LeaderEpoch::NONE.0, 0),
            )
        } else if let Some(leader) = context.shared.leader(&partition) {
            (
                leader.broker,
                list_earliest_offset(context.shared, &partition, leader.epoch),
            )
        } else {
            context.shared.needs_metadata = true;
            return TaskAction::Wait(SCAN_INTERVAL);
        };
        TaskAction::Send(ClientRequest {
            to,
            frame,
            timeout: REQUEST_TIMEOUT,
        })
    }

    fn on_response(
        &mut self,
        context: &mut Context<'_>,
        outcome: Result<Bytes, CallError>,
    ) -> Duration {
        let response = outcome.map_err(Failure::Call);
        if let Some((broker, offset)) = self.position.take() {
            // Errors are expected: the broker may be down, or not have the offset.
            if let Ok(fetched) = response.and_then(|it| wire::decode_fetch(it, offset)) {
                check_fetch(context.shared, broker, &fetched);
                let next = fetched.end.filter(|end| *end < fetched.last_stable);
                self.position = next.map(|offset| (broker, offset));
            }
        } else {
            match response.and_then(decode_list_offsets) {
                Ok(start) => {
                    self.position = Some((context.shared.random_broker(context.random), start))
                }
                Err(failure) => context.shared.record_failure("expiring reader", &failure),
            }
        }
        self.position.map_or(SCAN_INTERVAL, |_| Duration::ZERO)
    }
}
