//! Proof that a broker is dead, sooner than its session ends: its connection is gone and nobody listens where it registered.
//!
//! Only refused probes prove anything, all of them, spread over some time: a process that restarts its listener, or one that is
//! slow, unreachable or answers with anything at all, is left to its session. But it is probed again for a while as long as it
//! gives no sign of life: the listener of a process that is being killed may outlive its connections, and accept in silence.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use environment::{Call, CallError, CallId, Endpoint, Lane, Output, Response};
use protocol::encode_request;
use protocol::messages::api_versions::ApiVersionsRequest;
use types::{BrokerEpoch, BrokerId, Instant};

/// When the probes are made, from the first on.
const PROBES_AT: [Duration; 6] = [
    Duration::ZERO,
    Duration::from_millis(2),
    Duration::from_millis(5),
    Duration::from_millis(10),
    Duration::from_millis(20),
    Duration::from_millis(50),
];
/// How long the other side may take for anything but a refusal.
const PATIENCE: Duration = Duration::from_millis(200);
/// An accepted connection that is closed without an answer is tried again this often.
const CLOSED_MAX: u32 = 10;
const CLOSED_AGAIN_AFTER: Duration = Duration::from_millis(5);
/// After probes that proved nothing, the next round of them begins so much later.
const NEXT_ROUND_AFTER: Duration = Duration::from_millis(100);
/// So many rounds, of which each may last as long as the patience.
const ROUNDS_MAX: u32 = 10;
/// The store counts its calls from zero; these are far above.
const FIRST_CALL: u64 = 1 << 62;

#[derive(Clone, Debug)]
struct Probe {
    epoch: BrokerEpoch,
    endpoint: Endpoint,
    began: Instant,
    refused: usize,
    closed: u32,
    rounds: u32,
    next_at: Instant,
    under_way: Option<CallId>,
}

impl Probe {
    /// The first probe of a round is made then.
    fn begin_round(&mut self, at: Instant) {
        self.began = at;
        self.next_at = at;
        self.refused = 0;
        self.closed = 0;
    }

    fn is_between_rounds(&self) -> bool {
        self.under_way.is_none() && self.refused == 0 && self.closed == 0
    }
}

/// Which brokers are being probed.
#[derive(Debug, Default)]
pub(crate) struct RefusalProbes {
    probes: BTreeMap<BrokerId, Probe>,
    calls: BTreeMap<CallId, BrokerId>,
    next_call: u64,
    /// The leader of the quorum whose silence has begun an election, if it was proved dead before somebody won.
    fallen_leader: Option<(BrokerId, BrokerEpoch)>,
}

impl RefusalProbes {
    /// Begins to probe, unless that is being done. What waits for its next round begins again.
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
            began: now,
            refused: 0,
            closed: 0,
            rounds: 1,
            next_at: now,
            under_way: None,
        };
        match self.probes.get(&broker) {
            Some(known) if known.epoch == epoch && !known.is_between_rounds() => {}
            _ => {
                self.probes.insert(broker, probe);
            }
        }
    }

    /// The broker has given a sign of life, or nothing has to be proved of it any more.
    pub(crate) fn cancel(&mut self, broker: BrokerId) {
        self.probes.remove(&broker);
    }

    pub(crate) fn cancel_all(&mut self) {
        self.probes.clear();
        self.fallen_leader = None;
    }

    /// A proof that came before there was a controller to act on it.
    pub(crate) fn keep_for_the_next_controller(&mut self, broker: BrokerId, epoch: BrokerEpoch) {
        self.fallen_leader = Some((broker, epoch));
    }

    /// The proof that was kept.
    pub(crate) fn take_kept(&mut self) -> Option<(BrokerId, BrokerEpoch)> {
        self.fallen_leader.take()
    }

    /// Makes the probes that are due.
    pub(crate) fn probe(&mut self, now: Instant, outputs: &mut Vec<Output>) {
        for (&broker, probe) in &mut self.probes {
            if probe.under_way.is_some() || probe.next_at > now {
                continue;
            }
            let id = CallId(FIRST_CALL + self.next_call);
            let correlation = i32::try_from(self.next_call & 0x7fff_ffff).unwrap_or(0);
            self.next_call += 1;
            let request = ApiVersionsRequest::default();
            let Ok(frame) = encode_request(0, correlation, Some("controller"), &request) else {
                continue;
            };
            probe.under_way = Some(id);
            self.calls.insert(id, broker);
            outputs.push(Output::Call(Call {
                id,
                peer: broker,
                endpoint: probe.endpoint.clone(),
                role: environment::Role::Broker,
                lane: Lane::Probe,
                question: Arc::new(frame),
                deadline: now + PATIENCE,
            }));
        }
    }

    /// The broker that a call probes, and its registration.
    pub(crate) fn probed(&self, call: CallId) -> Option<(BrokerId, BrokerEpoch)> {
        let broker = self.calls.get(&call)?;
        let probe = self.probes.get(broker)?;
        (probe.under_way == Some(call)).then_some((*broker, probe.epoch))
    }

    /// Takes in how a probe ended; the broker and its registration, if it is dead.
    pub(crate) fn on_called(
        &mut self,
        call: CallId,
        result: &Result<Response, CallError>,
        now: Instant,
    ) -> Option<(BrokerId, BrokerEpoch)> {
        let broker = self.calls.remove(&call)?;
        let probe = self
            .probes
            .get_mut(&broker)
            .filter(|probe| probe.under_way == Some(call))?;
        probe.under_way = None;
        match result {
            Err(CallError::Refused) => {
                probe.refused += 1;
                match PROBES_AT.get(probe.refused) {
                    Some(after) => probe.next_at = (probe.began + *after).max(now),
                    None => {
                        let epoch = probe.epoch;
                        self.probes.remove(&broker);
                        return Some((broker, epoch));
                    }
                }
            }
            Err(CallError::Disconnected) if probe.closed < CLOSED_MAX => {
                probe.closed += 1;
                probe.next_at = now + CLOSED_AGAIN_AFTER;
            }
            Ok(_) | Err(CallError::Disconnected | CallError::TimedOut | CallError::Unsupported) => {
                if probe.rounds == ROUNDS_MAX {
                    self.probes.remove(&broker);
                } else {
                    probe.rounds += 1;
                    probe.begin_round(now + NEXT_ROUND_AFTER);
                }
            }
        }
        None
    }

    pub(crate) fn next_deadline(&self) -> Instant {
        let waiting = self
            .probes
            .values()
            .filter(|probe| probe.under_way.is_none());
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

    fn answer() -> Response {
        Response {
            version: 0,
            frame: Bytes::new(),
        }
    }

    struct Dialling {
        probes: RefusalProbes,
        now: Instant,
    }

    impl Dialling {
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

        /// Waits for the next probe and lets it end so; when it was made, and what it proved.
        fn ends(&mut self, result: Result<Response, CallError>) -> (Duration, bool) {
            self.now = self.now.max(self.probes.next_deadline());
            let mut outputs = Vec::new();
            self.probes.probe(self.now, &mut outputs);
            let [Output::Call(call)] = outputs.as_slice() else {
                panic!("one probe: {outputs:?}")
            };
            let at = self.now.since(Instant(0));
            (
                at,
                self.probes.on_called(call.id, &result, self.now) == Some((BROKER, EPOCH)),
            )
        }
    }

    #[test]
    fn six_refused_dials_over_fifty_milliseconds_prove_death() {
        let mut probing = Dialling::begin();
        let ends: Vec<_> = (0..6)
            .map(|_| probing.ends(Err(CallError::Refused)))
            .collect();
        let at: Vec<_> = ends.iter().map(|(at, _)| at.as_millis()).collect();
        assert_eq!(at, [0, 2, 5, 10, 20, 50]);
        let proved: Vec<_> = ends.iter().map(|(_, proved)| *proved).collect();
        assert_eq!(proved, [false, false, false, false, false, true]);
        assert_eq!(probing.probes.next_deadline(), Instant::NEVER);
    }

    #[test]
    fn an_answer_or_silence_proves_nothing_and_after_a_while_it_is_left_alone() {
        for end in [Ok(answer()), Err(CallError::TimedOut)] {
            let mut probing = Dialling::begin();
            for _ in 0..ROUNDS_MAX {
                assert!(!probing.ends(Err(CallError::Refused)).1);
                assert!(!probing.ends(end.clone()).1);
            }
            assert_eq!(probing.probes.next_deadline(), Instant::NEVER);
        }
    }

    #[test]
    fn a_process_whose_end_accepts_in_silence_first_is_proved_dead_by_the_next_round() {
        let mut probing = Dialling::begin();
        for _ in 0..5 {
            assert!(!probing.ends(Err(CallError::Refused)).1);
        }
        // All of a round has to be refused.
        assert!(!probing.ends(Err(CallError::TimedOut)).1);
        let ends: Vec<_> = (0..6)
            .map(|_| probing.ends(Err(CallError::Refused)))
            .collect();
        let at: Vec<_> = ends.iter().map(|(at, _)| at.as_millis()).collect();
        assert_eq!(at, [150, 152, 155, 160, 170, 200]);
        let proved: Vec<_> = ends.iter().map(|(_, proved)| *proved).collect();
        assert_eq!(proved, [false, false, false, false, false, true]);
    }

    #[test]
    fn a_reason_to_dial_does_not_wait_for_the_next_round() {
        let mut probing = Dialling::begin();
        assert!(!probing.ends(Ok(answer())).1);
        assert_eq!(
            probing.probes.next_deadline(),
            Instant(0) + NEXT_ROUND_AFTER
        );
        let endpoint = Endpoint {
            host: "localhost".to_owned(),
            port: 9092,
        };
        let now = Instant(0) + Duration::from_millis(30);
        probing.probes.begin(BROKER, EPOCH, endpoint, now);
        assert_eq!(probing.probes.next_deadline(), now);
    }

    #[test]
    fn a_connection_that_is_accepted_and_closed_is_tried_again_but_not_for_ever() {
        let mut probing = Dialling::begin();
        for _ in 0..ROUNDS_MAX {
            for _ in 0..=CLOSED_MAX {
                assert!(!probing.ends(Err(CallError::Disconnected)).1);
            }
        }
        assert_eq!(probing.probes.next_deadline(), Instant::NEVER);
    }
}
