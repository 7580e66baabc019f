//! Duties of the active controller: activation, periodic work, probing and the follow-ups of
//! committed decisions.

use std::sync::Arc;
use std::time::Duration;

use controller_core::{Recoveries, RegistrationError};
use environment::{CallError, CallId, Endpoint, Response};
use metadata::BrokerRegistration;
use metadata_store::Effects;
use protocol::ErrorCode;
use protocol::messages::broker_heartbeat::BrokerHeartbeatRequest;
use timeline_core::Cause;
use types::{BrokerId, ControllerEpoch, Instant, Now, Offset, Timestamp};

use super::{State, authorizer};
use crate::handlers::internal::{
    Activation, Fencing, RemoveExpiredTokens, RetentionAgreement, SelfRegistration,
    SweepPartitions, UnreachableLeaders,
};
use crate::job::{DecisionInputs, FollowUp, Sweep, current_connectivity};
use crate::sessions::BrokerReport;

/// How long a request waits for an election before it fails with `NOT_CONTROLLER`.
pub(super) const ELECTION_WAIT_MAX: Duration = Duration::from_secs(2);

impl State {
    pub(super) fn become_active(&mut self, now: Now, epoch: ControllerEpoch) {
        tracing::info!("became the active controller (controller epoch {epoch})");
        self.record_election(now, epoch);
        self.active_epoch = Some(epoch);
        // A store need not begin an epoch with a record.
        if self.epoch_start.epoch < epoch {
            self.epoch_start = metadata::Position {
                epoch,
                offset: self.image.position().offset.next(),
            };
        }
        self.leader = (epoch, Some(self.settings.node_id));
        self.cluster_settings.cluster_id = self.cluster_id().unwrap_or_default();
        self.sessions.reset_sessions(&self.image, now.instant);
        self.isolation.awaits_first_contact = true;
        self.balancer.activate(&self.image, now.instant);
        self.next_recovery_check = now.instant;
        self.next_leaderless_sweep = now.instant + self.settings.leaderless_check_interval;
        self.next_preferred_sweep = match self.settings.leader_imbalance_check_interval {
            Some(interval) => now.instant + interval,
            None => Instant::NEVER,
        };
        self.next_token_check = self.token_check_after(now.instant);
        // Probe unfenced brokers now: a dead one has no connection whose close triggers a probe.
        let brokers = self.image.brokers().values();
        let unfenced: Vec<_> = brokers.filter(|it| !it.fenced).map(|it| it.id).collect();
        self.fence_dead_brokers(now);
        for broker in unfenced {
            self.probe_if_disconnected(now, broker);
        }
        let self_registration =
            SelfRegistration::of(&self.settings, self.endpoint_of(self.settings.node_id));
        self.driver
            .push_first(Box::new(self_registration), now.instant);
        self.driver.push_first(
            Box::new(Activation {
                records_term: self.records_terms,
            }),
            now.instant,
        );
    }

    pub(super) fn become_standby(&mut self, now: Now, effects: &mut Effects) {
        tracing::info!("this node is no longer the active controller");
        self.active_epoch = None;
        self.sessions.clear();
        self.isolation.is_fencing_postponed = false;
        self.recoveries = Recoveries::default();
        self.release_elections(now.instant);
        self.probes.cancel_all();
        self.next_leaderless_sweep = Instant::NEVER;
        self.next_preferred_sweep = Instant::NEVER;
        self.next_token_check = Instant::NEVER;
        self.balancer.deactivate(&mut self.driver, now.instant);
        self.driver.reject_all(ErrorCode::NotController, effects);
    }

    pub(crate) fn apply_follow_ups(&mut self, now: Now, follow_ups: Vec<(FollowUp, Offset)>) {
        for (follow_up, last_offset) in follow_ups {
            match follow_up {
                FollowUp::Nothing => {}
                FollowUp::Registered(broker) => {
                    if let Some(registered) = self.image.broker(broker) {
                        self.sessions
                            .on_registered(broker, registered.epoch, now.instant);
                    }
                }
                FollowUp::RegistrationRejected(broker, error) => {
                    self.on_registration_rejected(now, broker, error);
                }
                FollowUp::ShutdownApproved(broker) => self.sessions.on_shutdown_approved(broker),
                FollowUp::LeadershipTransferred(broker) => {
                    self.sessions.set_shutdown_offset(broker, last_offset)
                }
                FollowUp::Fenced(brokers) => {
                    for broker in brokers {
                        tracing::warn!(
                            name: "a session ends",
                            "fenced broker {broker}, because its session ended: electing other \
                             leaders for its partitions"
                        );
                        self.sessions.on_fenced(broker);
                        self.probes.cancel(broker);
                    }
                    self.isolation.resign_check_at = Some(now.instant);
                }
                FollowUp::ContinueSweep(sweep) => {
                    self.driver
                        .push(Box::new(SweepPartitions(sweep)), now.instant);
                }
                FollowUp::BalancerStepsDecided => self.balancer.on_steps_decided(now.instant),
                FollowUp::ExternalRequestDecided { path, error } => {
                    match error {
                        None => tracing::info!(path, "applied another program's change of a znode"),
                        Some(error) => tracing::error!(
                            "rejected another program's change of the znode {path}: {error}"
                        ),
                    }
                    self.store.as_store_mut().on_request_decided(now, path);
                }
                FollowUp::Activated => {
                    self.term_epoch = self.active_epoch;
                    self.balancer.warn_if_file_mode_is_ignored();
                    let sweep = SweepPartitions(Sweep::Leaderless);
                    self.driver.push(Box::new(sweep), now.instant);
                }
            }
        }
    }

    pub(super) fn run_due_tasks(&mut self, now: Now, effects: &mut Effects) {
        self.probes
            .send_due_probes(now.instant, &mut effects.outputs);
        if self.active_epoch.is_none() {
            let cutoff = now.instant - ELECTION_WAIT_MAX;
            self.driver
                .reject_older_than(cutoff, ErrorCode::NotController, effects);
            return;
        }
        self.resign_if_never_reached(now, effects);
        self.fence_expired_brokers(now, effects);
        self.resign_if_fencing_blocks_writes(now, effects);
        if self.next_leaderless_sweep <= now.instant {
            self.next_leaderless_sweep = now.instant + self.settings.leaderless_check_interval;
            self.driver
                .push(Box::new(SweepPartitions(Sweep::Leaderless)), now.instant);
            self.next_recovery_check = now.instant;
        }
        self.check_recoveries_if_due(now.instant);
        let (driver, outputs) = (&mut self.driver, &mut effects.outputs);
        let (sessions, node) = (&self.sessions, self.settings.node.as_deref());
        let connectivity = || current_connectivity(sessions, node, now.instant);
        self.balancer
            .run_due_tasks(&self.image, connectivity, driver, now.instant, outputs);
        if self.next_token_check <= now.instant {
            self.next_token_check = self.token_check_after(now.instant);
            self.driver.push(Box::new(RemoveExpiredTokens), now.instant);
        }
        if self.next_preferred_sweep <= now.instant {
            let interval = self.settings.leader_imbalance_check_interval;
            self.next_preferred_sweep =
                interval.map_or(Instant::NEVER, |interval| now.instant + interval);
            self.driver
                .push(Box::new(SweepPartitions(Sweep::Preferred)), now.instant);
        }
    }

    /// Returns when to next remove expired delegation tokens, or `NEVER` if tokens are disabled.
    fn token_check_after(&self, now: Instant) -> Instant {
        let node = self.settings.node.as_deref();
        let tokens = node.and_then(|node| node.delegation_tokens.as_ref());
        tokens.map_or(Instant::NEVER, |it| now + it.expiry_check_interval)
    }

    pub(super) fn process_jobs(&mut self, now: Now, effects: &mut Effects) {
        let Some(epoch) = self.active_epoch else {
            return;
        };
        self.mutations.update(&self.image);
        let quota = &mut self.mutations.quota;
        let inputs = DecisionInputs {
            image: &self.image,
            settings: &self.cluster_settings,
            node: self.settings.node.as_deref(),
            sessions: &self.sessions,
            recoveries: &self.recoveries,
            epoch_start: self.epoch_start,
            balancer: &self.balancer,
            authorizer: authorizer(&self.settings),
            entropy: &*self.entropy,
            now,
            node_id: self.settings.node_id,
        };
        let follow_ups = self.driver.process_queue(
            now,
            epoch,
            self.store.as_store_mut(),
            inputs,
            quota,
            effects,
        );
        self.apply_follow_ups(now, follow_ups);
    }

    pub(super) fn probe_if_disconnected(&mut self, now: Now, broker: BrokerId) {
        if self.active_epoch.is_some() && self.sessions.may_probe(broker, now.instant) {
            self.probe_broker(now, broker);
        }
    }

    /// Probes the previous quorum leader when an election starts. If its endpoint refuses
    /// connections, the next leader fences that node's broker in its first commit. Unlike other
    /// probes, this one does not wait for a heartbeat connection to close.
    pub(super) fn probe_previous_leader(&mut self, now: Now, leader: Option<BrokerId>) {
        match (self.leader.1, leader) {
            (Some(previous), None) => self.probe_broker(now, previous),
            (_, Some(leader)) if leader != self.settings.node_id => self.probes.cancel_all(),
            _ => {}
        }
    }

    fn probe_broker(&mut self, now: Now, broker: BrokerId) {
        let may_probe = self.settings.fence_on_refused && broker != self.settings.node_id;
        let registered = self.image.broker(broker);
        // A fenced broker is also probed while it has a session, because its next incarnation
        // cannot register until that session ends.
        let needs_probe =
            |broker: &&Arc<BrokerRegistration>| !broker.fenced || self.active_epoch.is_some();
        let Some(registered) = registered.filter(needs_probe).filter(|_| may_probe) else {
            return;
        };
        let Some(listener) = registered.endpoints.first() else {
            return;
        };
        let endpoint = Endpoint {
            host: listener.host.to_string(),
            port: listener.port,
        };
        self.probes
            .begin(broker, registered.epoch, endpoint, now.instant);
    }

    pub(super) fn on_probe_result(
        &mut self,
        now: Now,
        call: CallId,
        result: &Result<Response, CallError>,
        effects: &mut Effects,
    ) {
        if matches!(result, Err(CallError::Refused))
            && let Some((broker, epoch)) = self.probes.probe_target(call)
        {
            self.sessions.on_probe_refused(broker, epoch);
        }
        match self.probes.on_probe_result(call, result, now.instant) {
            Some((broker, epoch)) if self.active_epoch.is_none() => {
                self.take_over(now, broker, epoch, effects);
            }
            Some(_) if !self.may_all_brokers_have_failed() => self.fence_dead_brokers(now),
            _ => {}
        }
    }

    /// Returns whether this may be a cold start in which some brokers are not yet known to be dead.
    /// Fencing the others would leave the ISRs to them, although they may have lost more records.
    fn may_all_brokers_have_failed(&self) -> bool {
        let unconfirmed = self.sessions.unconfirmed_brokers(&self.image);
        let unfenced = self.image.brokers().values().filter(|it| !it.fenced);
        !self.has_followed
            && unconfirmed.len() == unfenced.count()
            && (unconfirmed.iter()).any(|id| !self.probes.is_dead(*id))
    }

    fn fence_dead_brokers(&mut self, now: Now) {
        let mut brokers = Vec::new();
        for (broker, epoch) in self.probes.take_dead() {
            let is_unfenced = self.image.broker(broker).is_some_and(|it| !it.fenced);
            if is_unfenced && self.sessions.mark_dead(broker, epoch) {
                tracing::warn!(
                    name: "a refused connection proves a death",
                    "broker {broker} is not running: its connection ended and its listener refuses \
                     connections. Fencing it"
                );
                brokers.push(broker);
            }
        }
        if !brokers.is_empty() {
            let fencing = Fencing(brokers, Cause::ConnectionRefused);
            self.driver.push(Box::new(fencing), now.instant);
        }
    }

    /// Handles a rejected registration, such as a duplicate ID or an incompatible broker. The
    /// broker retries indefinitely, so the warning is rate-limited.
    fn on_registration_rejected(&mut self, now: Now, broker: BrokerId, error: RegistrationError) {
        if error == RegistrationError::UnconfirmedBrokers {
            // Fencing may be postponed until some broker sends a heartbeat, which this one cannot.
            return self.fence_expired_now(now);
        }
        if matches!(error, RegistrationError::DuplicateBrokerRegistration(_)) {
            self.probe_if_disconnected(now, broker);
        }
        if self
            .registration_rejections
            .should_log(broker, &error, now.instant)
        {
            tracing::warn!("rejected the registration of broker {broker}: {error}");
        }
    }

    /// Stores what a heartbeat reports, and queues the decisions that may follow from it.
    pub(crate) fn store_broker_report(&mut self, now: Now, heartbeat: &BrokerHeartbeatRequest) {
        let broker = BrokerId(heartbeat.broker_id);
        let reported = heartbeat.unreachable_brokers.iter().copied().map(BrokerId);
        let registered = reported.filter(|&id| id != broker && self.image.broker(id).is_some());
        let interval_ms = u64::try_from(heartbeat.heartbeat_interval_ms).ok();
        let report = BrokerReport {
            unreachable: registered.collect(),
            heartbeat_interval: interval_ms.filter(|ms| *ms > 0).map(Duration::from_millis),
            is_metadata_stalled: heartbeat.metadata_stalled,
            yields_to_elr: heartbeat.yields_to_elr,
            static_min_isr: Some(heartbeat.static_min_isr).filter(|it| *it > 0),
            retention_defaults: heartbeat.retention_defaults.as_str().to_owned(),
            clock: Some(Timestamp(heartbeat.clock_ms)).filter(|it| it.0 >= 0),
        };
        self.sessions.set_report(broker, report, now.instant);
        if heartbeat.retention_defaults.as_str() != self.image.agreed_retention()
            && RetentionAgreement::record(&self.image, &self.sessions).is_some()
        {
            self.driver.push(Box::new(RetentionAgreement), now.instant);
        }
        if let Some(store) = self.store.embedded() {
            store.add_controllers_to_check(heartbeat.controllers.iter().map(|it| {
                let (host, port) = (it.host.as_str().to_owned(), it.port);
                (BrokerId(it.node_id), environment::Endpoint { host, port })
            }));
        }
        if !heartbeat.unreachable_brokers.is_empty() {
            self.driver
                .push(Box::new(UnreachableLeaders(broker)), now.instant);
        }
    }

    /// Stops probing a broker that has sent a heartbeat, and fences those that it has outlived.
    pub(crate) fn on_heartbeat(&mut self, now: Now, broker: BrokerId) {
        self.probes.cancel(broker);
        self.fence_dead_brokers(now);
    }
}
