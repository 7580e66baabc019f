//! Finds the leaders that this broker cannot reach. Heartbeats report them to the controller.
//!
//! A missing fetch response is not enough evidence: the response may be large, or this broker may
//! be waiting for its own disk. A silent leader is therefore probed with ApiVersions on a separate
//! connection. Probing continues after the leader has lost its partitions, so that the controller
//! does not give them back while the fault lasts.

use std::collections::{BTreeMap, BTreeSet};

use environment::{CallError, Lane};
use protocol::messages::api_versions::ApiVersionsRequest;
use types::{BrokerId, Instant};

use crate::Replicas;
use crate::locked;
use crate::runtime::context::Context;
use crate::runtime::sync::Mutex;

/// The state of the probes. A leaf lock.
#[derive(Debug, Default)]
pub struct LeaderProbes {
    state: Mutex<State>,
}

#[derive(Debug, Default)]
struct State {
    /// Leaders that have responded to a fetch since the last periodic check.
    responded: BTreeSet<BrokerId>,
    silent_leaders: BTreeMap<BrokerId, SilentLeader>,
}

#[derive(Debug, Default)]
struct SilentLeader {
    /// Set by the first periodic check that finds the probe failed or still in flight.
    is_unreachable: bool,
    is_probe_in_flight: bool,
    next_probe_at: Instant,
}

impl LeaderProbes {
    /// Returns the brokers that respond to neither fetches nor probes.
    pub fn unreachable(&self) -> Vec<BrokerId> {
        let state = locked(&self.state);
        let unreachable = state
            .silent_leaders
            .iter()
            .filter(|(_, it)| it.is_unreachable);
        unreachable.map(|(id, _)| *id).collect()
    }

    pub(crate) fn note_fetch_response(&self, leader: BrokerId) {
        let mut state = locked(&self.state);
        state.responded.insert(leader);
        state.silent_leaders.remove(&leader);
    }
}

impl Replicas {
    /// Probes the leaders that have not responded to a fetch since the last call.
    pub(crate) fn probe_silent_leaders(&self, cx: &mut Context<'_>) {
        let image = self.shared.image.load();
        let leaders = self.fetcher.leaders();
        let mut state = locked(&self.leader_probes.state);
        let responded = std::mem::take(&mut state.responded);
        let suspects = &mut state.silent_leaders;
        for (id, suspect) in suspects.iter_mut() {
            if !std::mem::replace(&mut suspect.is_unreachable, true) {
                tracing::warn!(
                    name: "a leader is unreachable",
                    "broker {id} responds to neither fetches nor probes: reporting it to the \
                     controller. Check the link to that broker"
                );
            }
        }
        for leader in leaders.into_iter().filter(|id| !responded.contains(id)) {
            suspects.entry(leader).or_default();
        }
        suspects.retain(|id, _| image.broker(*id).is_some_and(|broker| !broker.fenced));
        let suspects: Vec<BrokerId> = suspects.keys().copied().collect();
        drop(state);
        for leader in suspects {
            self.probe_if_due(cx, leader);
        }
    }

    fn probe_if_due(&self, cx: &mut Context<'_>, leader: BrokerId) {
        let (config, image) = (&self.shared.config, self.shared.image.load());
        // Time out before a broker session would, so that the leader is soon reported as reachable
        // again when the network recovers.
        let timeout = config.session_timeout * 2 / 3;
        let Some(to) = self
            .shared
            .broker_target(&image, leader, Lane::LeaderProbe, timeout)
        else {
            return;
        };
        match locked(&self.leader_probes.state)
            .silent_leaders
            .get_mut(&leader)
        {
            Some(suspect)
                if !suspect.is_probe_in_flight && suspect.next_probe_at <= cx.now.instant =>
            {
                suspect.is_probe_in_flight = true;
                suspect.next_probe_at = cx.now.instant + config.replica.fetch_backoff;
            }
            _ => return,
        }
        let request = ApiVersionsRequest {
            client_software_name: "highwater".into(),
            client_software_version: env!("CARGO_PKG_VERSION").into(),
            ..ApiVersionsRequest::default()
        };
        self.calls
            .send(cx, to, request, move |replicas, cx, response| {
                replicas.on_probe_ended(cx, leader, response.err().as_ref());
            });
    }

    fn on_probe_ended(&self, cx: &mut Context<'_>, leader: BrokerId, error: Option<&CallError>) {
        let mut state = locked(&self.leader_probes.state);
        if error.is_none() {
            state.silent_leaders.remove(&leader);
        } else if let Some(suspect) = state.silent_leaders.get_mut(&leader) {
            suspect.is_probe_in_flight = false;
        }
        drop(state);
        // Other errors occur immediately, so the probe is retried only at the next periodic check.
        if matches!(error, Some(CallError::TimedOut)) {
            self.probe_if_due(cx, leader);
        }
    }
}
