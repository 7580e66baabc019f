//! The state of a running member that all protocols share: its identity, its partitions, and the
//! evidence that it still owns them.

use std::collections::BTreeMap;
use std::time::Duration;

use protocol::Text;

use crate::checkers::{Check, TenureId};
use crate::group::Context;
use crate::plan::{LEASE, Protocol, Subscription};
use crate::topics::{Partition, Partitions};

/// The broker that a request went to, and the time when it was sent.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Exchange {
    pub(super) broker: i32,
    pub(super) sent_at: Duration,
}

/// A partition that the member believes it owns.
#[derive(Debug)]
struct Holding {
    /// The member's epoch when it received the partition.
    epoch: i32,
    /// `None` if the ownership is not checked.
    tenure: Option<TenureId>,
    proof: Proof,
}

/// The commits that can prove that a tenure continues.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum Proof {
    /// Only a commit at the broker that assigned the partition, which may have been outdated.
    FromBroker(i32),
    FromAnyBroker,
    /// No commit, because the membership may have been interrupted.
    Impossible,
}

/// The member's state at its latest accepted commit.
#[derive(Clone, Copy, Debug)]
struct Confirmation {
    broker: i32,
    epoch: i32,
    lease_end: Duration,
}

#[derive(Debug)]
pub(crate) struct Session {
    pub(crate) member_id: Text,
    pub(super) instance_id: Option<Text>,
    pub(crate) epoch: i32,
    pub(super) protocol: Protocol,
    pub(crate) subscription: Subscription,
    /// The time of the next heartbeat, join or sync request.
    pub(super) heartbeat_at: Duration,
    /// The latest heartbeat, if its response showed that no rebalance timeout is running.
    pub(super) stable_heartbeat: Option<Exchange>,
    /// Earlier epochs of this membership, each with all partitions that the member then owned.
    pub(super) past_assignments: BTreeMap<i32, Partitions>,
    holdings: BTreeMap<Partition, Holding>,
    /// The partitions that the member may keep.
    assigned: Partitions,
    /// The time when the member finishes revoking the other partitions.
    revocation_end: Option<Duration>,
    /// The partitions that all unanswered requests listed as owned, or `None` if there are no such
    /// requests. If one arrives late, the coordinator concludes that the member has released all
    /// other partitions, as Kafka does. Their ownership is therefore not checked.
    unanswered_claims: Option<Partitions>,
    confirmation: Option<Confirmation>,
}

impl Session {
    pub(super) fn new(
        protocol: Protocol,
        instance_id: Option<Text>,
        subscription: Subscription,
    ) -> Self {
        Self {
            member_id: Text::default(),
            instance_id,
            epoch: match protocol {
                Protocol::Classic => -1,
                Protocol::Consumer | Protocol::Streams => 0,
            },
            protocol,
            subscription,
            heartbeat_at: Duration::ZERO,
            stable_heartbeat: None,
            past_assignments: BTreeMap::new(),
            holdings: BTreeMap::new(),
            assigned: Partitions::new(),
            revocation_end: None,
            unanswered_claims: None,
            confirmation: None,
        }
    }

    pub(crate) fn owned_partitions(&self) -> Partitions {
        self.holdings.keys().copied().collect()
    }

    /// Returns the partitions whose ownership is checked, with the epochs at which they arrived.
    pub(super) fn checked_partitions(&self) -> impl Iterator<Item = (Partition, i32)> {
        let holdings = self.holdings.iter();
        let checked = holdings.filter(|(_, it)| it.tenure.is_some());
        checked.map(|(partition, holding)| (*partition, holding.epoch))
    }

    pub(super) fn revocation_end(&self) -> Option<Duration> {
        self.revocation_end
    }

    pub(super) fn has_unanswered_claims(&self) -> bool {
        self.unanswered_claims.is_some()
    }

    pub(super) fn record_unanswered_claim(&mut self, mut claimed: Partitions) {
        if let Some(earlier) = &self.unanswered_claims {
            claimed.retain(|partition| earlier.contains(partition));
        }
        self.unanswered_claims = Some(claimed);
    }

    /// Takes the new partitions of an assignment at once, and starts revoking those that it lacks.
    pub(super) fn apply_assignment(
        &mut self,
        assigned: Partitions,
        broker: i32,
        context: &mut Context<'_>,
    ) {
        for &partition in &assigned {
            let holding = self.holdings.get(&partition);
            if holding.is_none_or(|holding| holding.proof == Proof::Impossible) {
                self.release(partition, context);
                self.acquire(partition, broker, context);
            }
        }
        self.revoke_all_except(assigned, context);
    }

    fn acquire(&mut self, partition: Partition, broker: i32, context: &mut Context<'_>) {
        let shared = &mut *context.shared;
        // The generations of a recreated topic can be distinguished only by their IDs.
        let key = match shared.is_recreated(partition) {
            true => partition.topic_id.map(|_| partition),
            false => Some(partition.without_id()),
        };
        let claims = self.unanswered_claims.as_ref();
        let key = key.filter(|_| claims.is_none_or(|claims| claims.contains(&partition)));
        let tenure = key.map(|key| {
            (shared.ownership).start_tenure(key, &self.member_id, self.protocol, context.now)
        });
        let holding = Holding {
            epoch: self.epoch,
            tenure,
            proof: Proof::FromBroker(broker),
        };
        self.holdings.insert(partition, holding);
    }

    fn release(&mut self, partition: Partition, context: &mut Context<'_>) {
        if let Some(tenure) = self.holdings.remove(&partition).and_then(|it| it.tenure) {
            context.shared.ownership.end_tenure(tenure, context.now);
        }
    }

    pub(super) fn revoke_all_except(&mut self, kept: Partitions, context: &mut Context<'_>) {
        self.assigned = kept;
        if self.revoked_partitions().is_empty() {
            self.revocation_end = None;
        } else if self.revocation_end.is_none() {
            self.revocation_end = Some(self.choose_revocation_end(context));
        }
    }

    fn revoked_partitions(&self) -> Partitions {
        &self.owned_partitions() - &self.assigned
    }

    fn choose_revocation_end(&self, context: &mut Context<'_>) -> Duration {
        if !context.should_inject_fault(15) {
            return context.now;
        }
        if !context.one_in(6) {
            return context.now + context.random_millis(100, 3_500);
        }
        // The revocation exceeds the rebalance timeout. If the coordinator must be waiting for it,
        // it never ends, so that the group converges only if the coordinator fences the member.
        let mut revoked = self.revoked_partitions().into_iter();
        let is_awaited = self.protocol != Protocol::Classic
            && !self.has_unanswered_claims()
            && revoked.all(|partition| !context.shared.is_recreated(partition));
        match is_awaited {
            true => Duration::MAX,
            false => context.now + context.random_millis(5_000, 8_000),
        }
    }

    /// Releases the revoked partitions if their revocation has ended.
    pub(super) fn complete_revocation(&mut self, context: &mut Context<'_>) {
        if self
            .revocation_end
            .take_if(|end| *end <= context.now)
            .is_some()
        {
            for partition in self.revoked_partitions() {
                self.release(partition, context);
            }
            self.heartbeat_at = context.now;
        }
    }

    pub(super) fn release_all(&mut self, context: &mut Context<'_>) {
        for partition in self.owned_partitions() {
            self.release(partition, context);
        }
        self.revoke_all_except(Partitions::new(), context);
        self.stable_heartbeat = None;
        self.past_assignments.clear();
    }

    /// Stops extending the current tenures. A classic member does this when it rejoins, because the
    /// coordinator may have removed it and does not report that in the response.
    pub(super) fn freeze_tenures(&mut self) {
        for holding in self.holdings.values_mut() {
            holding.proof = Proof::Impossible;
        }
        self.past_assignments.clear();
    }

    /// Extends the tenures and checks the epoch after a commit was accepted.
    ///
    /// The commit proves that the membership still existed when it was sent. It also proves that
    /// the broker was the coordinator, so a stable heartbeat there has restarted the member's
    /// timeouts. A later coordinator can only restart them again.
    pub(super) fn confirm(&mut self, commit: Exchange, context: &mut Context<'_>) {
        let heartbeat = self.stable_heartbeat;
        // A late JoinGroup request starts a sync timeout that heartbeats do not reveal.
        let may_have_hidden_timeout =
            self.protocol == Protocol::Classic && self.has_unanswered_claims();
        let lease_end = heartbeat
            .filter(|heartbeat| heartbeat.broker == commit.broker && !may_have_hidden_timeout)
            .map_or(commit.sent_at, |it| commit.sent_at.max(it.sent_at + LEASE));
        for holding in self.holdings.values_mut() {
            holding.proof = match holding.proof {
                Proof::FromBroker(broker) if broker != commit.broker => {
                    holding.tenure = None;
                    continue;
                }
                Proof::Impossible => continue,
                Proof::FromBroker(_) | Proof::FromAnyBroker => Proof::FromAnyBroker,
            };
            if let Some(tenure) = holding.tenure {
                context.shared.ownership.extend_tenure(tenure, lease_end);
            }
        }
        let confirmation = Confirmation {
            broker: commit.broker,
            epoch: self.epoch,
            lease_end,
        };
        let Some(previous) = self.confirmation.replace(confirmation) else {
            return;
        };
        if previous.broker != commit.broker {
            context.shared.report.count(Check::CoordinatorChange);
        }
        // After the lease, the group may have become empty and started again from its first epoch.
        if context.now < previous.lease_end {
            self.check_epoch(previous.epoch, self.epoch, context);
        }
    }

    pub(super) fn check_epoch(&self, previous: i32, current: i32, context: &mut Context<'_>) {
        context.shared.report.count(Check::Epoch);
        if current < previous {
            context.report_violation(format!(
                "member epochs never decrease: {} went from {previous} to {current} at {:?}",
                self.member_id, context.now
            ));
        }
    }
}
