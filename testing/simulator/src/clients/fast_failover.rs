//! Producers with the fast-failover settings that the manual recommends for franz-go.
//!
//! Metadata is refreshed every 500 ms from the brokers in round-robin order, whether they are
//! healthy or not. A producer resends its batch as soon as it learns of a new leader.

use std::time::Duration;

use bytes::Bytes;
use environment::CallError;
use types::{BrokerId, Instant};

use super::{
    ClientRequest, Context, Failure, PartitionKey, Producer, ProducerSettings, SharedState, Task,
    TaskAction, wire,
};

const METADATA_MAX_AGE: Duration = Duration::from_millis(500);
/// The timeout of connection setup and of Metadata requests.
const SHORT_TIMEOUT: Duration = Duration::from_millis(500);
/// The timeouts of a Produce request: the first applies on the broker, the second on the client.
const BROKER_TIMEOUT_MS: i32 = 8_000;
const CLIENT_TIMEOUT: Duration = Duration::from_millis(8_500);
/// The reconnect backoff. It is longer than the manual recommends, to keep the simulation fast.
const RECONNECT_BACKOFF: Duration = Duration::from_millis(100);

/// The time that one write waited for its acknowledgement, including all retries.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) struct WriteWait {
    pub(crate) since: Instant,
    /// [`Instant::NEVER`] while the write is still waiting.
    pub(crate) until: Instant,
}

/// Refreshes the metadata that all clients share.
#[derive(Default)]
pub(super) struct MetadataRefresher {
    last_broker: i32,
}

impl Task for MetadataRefresher {
    fn next_action(&mut self, context: &mut Context<'_>) -> TaskAction {
        self.last_broker = self.last_broker % context.shared.brokers + 1;
        TaskAction::Send(ClientRequest {
            to: BrokerId(self.last_broker),
            frame: wire::metadata(),
            timeout: SHORT_TIMEOUT,
        })
    }

    fn on_response(
        &mut self,
        context: &mut Context<'_>,
        outcome: Result<Bytes, CallError>,
    ) -> Duration {
        let Ok(leaders) = outcome
            .map_err(Failure::Call)
            .and_then(wire::decode_leaders)
        else {
            return RECONNECT_BACKOFF;
        };
        context.shared.update_leaders(leaders);
        METADATA_MAX_AGE
    }
}

/// Wraps a [`Producer`] to add connection setup and shorter timeouts, and records how long its
/// writes wait.
pub(super) struct FastFailoverProducer {
    producer: Producer,
    partition: PartitionKey,
    /// The leader at the time of the last request.
    leader: Option<BrokerId>,
    /// Whether a working connection to that leader exists.
    is_connected: bool,
}

impl FastFailoverProducer {
    pub(super) fn new(settings: ProducerSettings) -> Self {
        assert_eq!(
            settings.acks, -1,
            "the liveness guarantee requires acks=all"
        );
        Self {
            partition: settings.partition.clone(),
            producer: Producer::new(settings),
            leader: None,
            is_connected: false,
        }
    }

    fn current_leader(&self, shared: &SharedState) -> Option<BrokerId> {
        shared.leader(&self.partition).map(|leader| leader.broker)
    }

    fn waits<'a>(&self, shared: &'a mut SharedState) -> &'a mut Vec<WriteWait> {
        shared
            .write_waits
            .entry(self.partition.clone())
            .or_default()
    }
}

impl Task for FastFailoverProducer {
    fn next_action(&mut self, context: &mut Context<'_>) -> TaskAction {
        let (since, until) = (context.now.instant, Instant::NEVER);
        let waits = self.waits(context.shared);
        if waits.last().is_none_or(|last| last.until != until) {
            waits.push(WriteWait { since, until });
        }
        let Some(to) = self.current_leader(context.shared) else {
            return TaskAction::Wait(RECONNECT_BACKOFF);
        };
        self.is_connected &= self.leader.replace(to) == Some(to);
        if !self.is_connected {
            let (frame, timeout) = (wire::api_versions(), SHORT_TIMEOUT);
            return TaskAction::Send(ClientRequest { to, frame, timeout });
        }
        match (
            self.producer.next_action(context),
            self.producer.pending_batch(),
        ) {
            (TaskAction::Send(_), Some(batch)) => TaskAction::Send(ClientRequest {
                to,
                frame: wire::produce_with_timeout(&self.partition, -1, batch, BROKER_TIMEOUT_MS),
                timeout: CLIENT_TIMEOUT,
            }),
            (action, _) => action,
        }
    }

    fn on_response(
        &mut self,
        context: &mut Context<'_>,
        outcome: Result<Bytes, CallError>,
    ) -> Duration {
        let was_handshake = !std::mem::replace(&mut self.is_connected, outcome.is_ok());
        if was_handshake {
            return outcome.map_or(RECONNECT_BACKOFF, |_| Duration::ZERO);
        }
        let before = context.shared.acknowledged_count;
        let pause = self.producer.on_response(context, outcome);
        if context.shared.acknowledged_count > before
            && let Some(wait) = self.waits(context.shared).last_mut()
        {
            wait.until = context.now.instant;
        }
        pause
    }

    fn abandons_request(&self, shared: &SharedState) -> bool {
        self.current_leader(shared) != self.leader
    }
}
