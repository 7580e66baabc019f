//! Detects a dead broker before its session expires: its heartbeat connection has closed and its
//! registered endpoint refuses connections.
//!
//! Probes are sent in rounds. A broker is proven dead only if every probe of a round is refused.
//! The probes are spread over time so that a listener restart is not mistaken for a crash. Any
//! other result leaves the broker to its session timeout. Unless a heartbeat arrives, a few more
//! rounds follow, because a dying process may still accept connections after it has closed the
//! existing ones.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use environment::{Call, CallError, CallId, Endpoint, Lane, Output, Response};
use protocol::encode_request;
use protocol::messages::api_versions::ApiVersionsRequest;
use types::{BrokerEpoch, BrokerId, Instant};

/// Time of each probe, relative to the start of the round.
const PROBE_SCHEDULE: [Duration; 6] = [
    Duration::ZERO,
    Duration::from_millis(2),
    Duration::from_millis(5),
    Duration::from_millis(10),
    Duration::from_millis(20),
    Duration::from_millis(50),
];
/// Timeout of a single probe.
const PROBE_TIMEOUT: Duration = Duration::from_millis(200);
/// Maximum number of retries per round for connections that are closed without a response.
const DISCONNECT_RETRIES_MAX: u32 = 10;
const CLOSED_RETRY_BACKOFF: Duration = Duration::from_millis(5);
/// Delay between an inconclusive round and the next.
const ROUND_BACKOFF: Duration = Duration::from_millis(100);
/// Maximum number of probe rounds per broker. An inconclusive round can last `PROBE_TIMEOUT`.
const ROUNDS_MAX: u32 = 10;
/// First call ID for probes, far above the store's IDs, which start at zero.
const FIRST_CALL_ID: u64 = 1 << 62;

#[derive(Clone, Debug)]
struct Probe {
    epoch: BrokerEpoch,
    endpoint: Endpoint,
    round_start: Instant,
    refusal_count: usize,
    disconnect_count: u32,
    rounds: u32,
    next_at: Instant,
    in_flight: Option<CallId>,
}

impl Probe {
    /// Schedules a new round to start at `at`.
    fn begin_round(&mut self, at: Instant) {
        self.round_start = at;
        self.next_at = at;
        self.refusal_count = 0;
        self.disconnect_count = 0;
    }

    fn is_between_rounds(&self) -> bool {
        self.in_flight.is_none() && self.refusal_count == 0 && self.disconnect_count == 0
    }
}

/// The brokers that are being probed.
#[derive(Debug, Default)]
pub(crate) struct RefusalProbes {
    probes: BTreeMap<BrokerId, Probe>,
    calls: BTreeMap<CallId, BrokerId>,
    next_call: u64,
    /// The brokers that are proven dead, but not yet fenced.
    dead: BTreeMap<BrokerId, BrokerEpoch>,
}

impl RefusalProbes {
    /// Starts probing a broker unless a round is in progress. A broker that is between rounds
    /// starts over.
    pub(crate) fn begin(
        &mut self,
        broker: BrokerId,
        epoch: BrokerEpoch,
        endpoint: Endpoint,
        now: Instant,
    ) {
        let probe = Probe {
            epoch,
            endpoint,
            round_start: now,
            refusal_count: 0,
            disconnect_count: 0,
            rounds: 1,
            next_at: now,
            in_flight: None,
        };
        match self.probes.get(&broker) {
            Some(existing) if existing.epoch == epoch && !existing.is_between_rounds() => {}
            _ => {
                self.probes.insert(broker, probe);
            }
        }
    }

    /// Stops probing a broker that is alive or no longer of interest.
    pub(crate) fn cancel(&mut self, broker: BrokerId) {
        self.probes.remove(&broker);
        self.dead.remove(&broker);
    }

    pub(crate) fn cancel_all(&mut self) {
        self.probes.clear();
        self.dead.clear();
    }

    pub(crate) fn is_dead(&self, broker: BrokerId) -> bool {
        self.dead.contains_key(&broker)
    }

    pub(crate) fn take_dead(&mut self) -> BTreeMap<BrokerId, BrokerEpoch> {
        std::mem::take(&mut self.dead)
    }

    /// Sends the probes that are due.
    pub(crate) fn send_due_probes(&mut self, now: Instant, outputs: &mut Vec<Output>) {
        for (&broker, probe) in &mut self.probes {
            if probe.in_flight.is_some() || probe.next_at > now {
                continue;
            }
            let id = CallId(FIRST_CALL_ID + self.next_call);
            let correlation = i32::try_from(self.next_call & 0x7fff_ffff).unwrap_or(0);
            self.next_call += 1;
            let request = ApiVersionsRequest::default();
            let Ok(frame) = encode_request(0, correlation, Some("controller"), &request) else {
                continue;
            };
            probe.in_flight = Some(id);
            self.calls.insert(id, broker);
            outputs.push(Output::Call(Call {
                id,
                peer: broker,
                endpoint: probe.endpoint.clone(),
                role: environment::Role::Broker,
                lane: Lane::Probe,
                request: Arc::new(frame),
                deadline: now + PROBE_TIMEOUT,
            }));
        }
    }

    pub(crate) fn probe_target(&self, call: CallId) -> Option<(BrokerId, BrokerEpoch)> {
        let broker = self.calls.get(&call)?;
        let probe = self.probes.get(broker)?;
        (probe.in_flight == Some(call)).then_some((*broker, probe.epoch))
    }

    /// Handles the result of a probe. Returns the broker and its epoch if it is now proven dead.
    pub(crate) fn on_probe_result(
        &mut self,
        call: CallId,
        result: &Result<Response, CallError>,
        now: Instant,
    ) -> Option<(BrokerId, BrokerEpoch)> {
        let broker = self.calls.remove(&call)?;
        let probe = self
            .probes
            .get_mut(&broker)
            .filter(|probe| probe.in_flight == Some(call))?;
        probe.in_flight = None;
        match result {
            Err(CallError::Refused) => {
                probe.refusal_count += 1;
                match PROBE_SCHEDULE.get(probe.refusal_count) {
                    Some(after) => probe.next_at = (probe.round_start + *after).max(now),
                    None => {
                        let epoch = probe.epoch;
                        self.probes.remove(&broker);
                        self.dead.insert(broker, epoch);
                        return Some((broker, epoch));
                    }
                }
            }
            Err(CallError::Disconnected) if probe.disconnect_count < DISCONNECT_RETRIES_MAX => {
                probe.disconnect_count += 1;
                probe.next_at = now + CLOSED_RETRY_BACKOFF;
            }
            Ok(_) | Err(CallError::Disconnected | CallError::TimedOut | CallError::Unsupported) => {
                if probe.rounds == ROUNDS_MAX {
                    self.probes.remove(&broker);
                } else {
                    probe.rounds += 1;
                    probe.begin_round(now + ROUND_BACKOFF);
                }
            }
        }
        None
    }

    pub(crate) fn next_deadline(&self) -> Instant {
        let waiting = self
            .probes
            .values()
            .filter(|probe| probe.in_flight.is_none());
        waiting
            .map(|probe| probe.next_at)
            .min()
            .unwrap_or(Instant::NEVER)
    }
}

#[cfg(test)]
mod tests {
    use bytes::Bytes;

    use super::*;

    const BROKER: BrokerId = BrokerId(4);
    const EPOCH: BrokerEpoch = BrokerEpoch(9);

    fn response() -> Response {
        Response {
            version: 0,
            frame: Bytes::new(),
        }
    }

    struct Fixture {
        probes: RefusalProbes,
        now: Instant,
    }

    impl Fixture {
        fn begin() -> Self {
            let mut probes = RefusalProbes::default();
            let endpoint = Endpoint {
                host: "localhost".to_owned(),
                port: 9092,
            };
            probes.begin(BROKER, EPOCH, endpoint, Instant(0));
            Self {
                probes,
                now: Instant(0),
            }
        }

        /// Sends the next probe and completes it with `result`. Returns when it was sent and
        /// whether it proved the broker dead.
        fn complete_probe(&mut self, result: Result<Response, CallError>) -> (Duration, bool) {
            self.now = self.now.max(self.probes.next_deadline());
            let mut outputs = Vec::new();
            self.probes.send_due_probes(self.now, &mut outputs);
            let [Output::Call(call)] = outputs.as_slice() else {
                panic!("one probe: {outputs:?}")
            };
            let at = self.now.since(Instant(0));
            (
                at,
                self.probes.on_probe_result(call.id, &result, self.now) == Some((BROKER, EPOCH)),
            )
        }
    }

    #[test]
    fn broker_is_proven_dead_after_six_refused_probes() {
        let mut fixture = Fixture::begin();
        let results: Vec<_> = (0..6)
            .map(|_| fixture.complete_probe(Err(CallError::Refused)))
            .collect();
        let at: Vec<_> = results.iter().map(|(at, _)| at.as_millis()).collect();
        assert_eq!(at, [0, 2, 5, 10, 20, 50]);
        let proved: Vec<_> = results.iter().map(|(_, proved)| *proved).collect();
        assert_eq!(proved, [false, false, false, false, false, true]);
        assert_eq!(fixture.probes.next_deadline(), Instant::NEVER);
    }

    #[test]
    fn probing_stops_after_max_inconclusive_rounds() {
        for result in [Ok(response()), Err(CallError::TimedOut)] {
            let mut fixture = Fixture::begin();
            for _ in 0..ROUNDS_MAX {
                assert!(!fixture.complete_probe(Err(CallError::Refused)).1);
                assert!(!fixture.complete_probe(result.clone()).1);
            }
            assert_eq!(fixture.probes.next_deadline(), Instant::NEVER);
        }
    }

    #[test]
    fn broker_is_proven_dead_only_when_every_probe_in_a_round_is_refused() {
        let mut fixture = Fixture::begin();
        for _ in 0..5 {
            assert!(!fixture.complete_probe(Err(CallError::Refused)).1);
        }
        // Every probe of a round must be refused.
        assert!(!fixture.complete_probe(Err(CallError::TimedOut)).1);
        let results: Vec<_> = (0..6)
            .map(|_| fixture.complete_probe(Err(CallError::Refused)))
            .collect();
        let at: Vec<_> = results.iter().map(|(at, _)| at.as_millis()).collect();
        assert_eq!(at, [150, 152, 155, 160, 170, 200]);
        let proved: Vec<_> = results.iter().map(|(_, proved)| *proved).collect();
        assert_eq!(proved, [false, false, false, false, false, true]);
    }

    #[test]
    fn new_probe_request_starts_round_without_backoff() {
        let mut fixture = Fixture::begin();
        assert!(!fixture.complete_probe(Ok(response())).1);
        assert_eq!(fixture.probes.next_deadline(), Instant(0) + ROUND_BACKOFF);
        let endpoint = Endpoint {
            host: "localhost".to_owned(),
            port: 9092,
        };
        let now = Instant(0) + Duration::from_millis(30);
        fixture.probes.begin(BROKER, EPOCH, endpoint, now);
        assert_eq!(fixture.probes.next_deadline(), now);
    }

    #[test]
    fn closed_connection_is_retried_up_to_limit() {
        let mut fixture = Fixture::begin();
        for _ in 0..ROUNDS_MAX {
            for _ in 0..=DISCONNECT_RETRIES_MAX {
                assert!(!fixture.complete_probe(Err(CallError::Disconnected)).1);
            }
        }
        assert_eq!(fixture.probes.next_deadline(), Instant::NEVER);
    }
}
