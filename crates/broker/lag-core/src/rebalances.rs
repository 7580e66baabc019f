//! The recent rebalances of a group and their causes.

use std::collections::VecDeque;
use std::time::Duration;

use types::Timestamp;

use crate::fields::{FieldWriter, Fields, time_between, truncate_name};

/// Number of rebalances that a group remembers.
const HISTORY_LEN_MAX: usize = 32;

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum RebalanceCause {
    MemberJoined,
    /// An existing member joined again with an unchanged subscription.
    MemberRejoined,
    /// A member left, or an administrator removed it. Clients also leave when they exceed
    /// `max.poll.interval.ms`.
    MemberLeft,
    SessionExpired,
    /// A member was removed because it did not complete its part of a rebalance in time.
    RebalanceTimeout,
    SubscriptionChanged,
    /// The subscribed topics, their partitions or their racks changed.
    MetadataChanged,
    /// Any other cause, including one that only a later release knows.
    Other,
}

impl RebalanceCause {
    const ALL: [Self; 8] = [
        Self::MemberJoined,
        Self::MemberRejoined,
        Self::MemberLeft,
        Self::SessionExpired,
        Self::RebalanceTimeout,
        Self::SubscriptionChanged,
        Self::MetadataChanged,
        Self::Other,
    ];

    /// Returns the name that is used on the wire.
    #[must_use]
    pub fn name(self) -> &'static str {
        match self {
            Self::MemberJoined => "member_joined",
            Self::MemberRejoined => "member_rejoined",
            Self::MemberLeft => "member_left",
            Self::SessionExpired => "session_expired",
            Self::RebalanceTimeout => "rebalance_timeout",
            Self::SubscriptionChanged => "subscription_changed",
            Self::MetadataChanged => "metadata_changed",
            Self::Other => "other",
        }
    }
}

/// The member that caused a rebalance.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct RebalanceMember {
    pub id: String,
    pub client_id: String,
    pub host: String,
}

impl RebalanceMember {
    /// Truncates names that are unreasonably long.
    #[must_use]
    pub fn new(id: &str, client_id: &str, host: &str) -> Self {
        Self {
            id: truncate_name(id).to_owned(),
            client_id: truncate_name(client_id).to_owned(),
            host: truncate_name(host).to_owned(),
        }
    }
}

#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Rebalance {
    pub age: Duration,
    pub cause: RebalanceCause,
    pub member: Option<RebalanceMember>,
}

impl Rebalance {
    #[must_use]
    pub fn encode(&self) -> String {
        let writer = FieldWriter::default()
            .duration("age.ms", self.age)
            .field("cause", self.cause.name());
        let Some(member) = &self.member else {
            return writer.finish();
        };
        writer
            .text("member", &member.id)
            .text("client", &member.client_id)
            .text("host", &member.host)
            .finish()
    }

    #[must_use]
    pub fn decode(value: &str) -> Option<Self> {
        let fields = Fields::parse(value);
        let name = fields.get("cause")?;
        let mut causes = RebalanceCause::ALL.into_iter();
        let cause = causes.find(|cause| cause.name() == name);
        Some(Self {
            age: fields.duration("age.ms")?,
            cause: cause.unwrap_or(RebalanceCause::Other),
            member: fields.text("member").map(|id| RebalanceMember {
                id,
                client_id: fields.text("client").unwrap_or_default(),
                host: fields.text("host").unwrap_or_default(),
            }),
        })
    }
}

/// The latest rebalances of one group.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct RebalanceHistory {
    events: VecDeque<(Timestamp, RebalanceCause, Option<RebalanceMember>)>,
}

impl RebalanceHistory {
    pub fn record(
        &mut self,
        at: Timestamp,
        cause: RebalanceCause,
        member: Option<RebalanceMember>,
    ) {
        if self.events.len() == HISTORY_LEN_MAX {
            self.events.pop_front();
        }
        self.events.push_back((at, cause, member));
    }

    /// Returns the rebalances, oldest first.
    #[must_use]
    pub fn report(&self, now: Timestamp) -> Vec<Rebalance> {
        let rebalances = self.events.iter().map(|(at, cause, member)| Rebalance {
            age: time_between(*at, now),
            cause: *cause,
            member: member.clone(),
        });
        rebalances.collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn history_keeps_only_latest_rebalances() {
        let mut history = RebalanceHistory::default();
        for at in 1..=100 {
            history.record(Timestamp(at), RebalanceCause::MetadataChanged, None);
        }
        let report = history.report(Timestamp(100));
        let ages: Vec<u128> = report.iter().map(|event| event.age.as_millis()).collect();
        assert_eq!(ages, (0..32).rev().collect::<Vec<_>>());
    }

    #[test]
    fn every_cause_survives_encoding() {
        for cause in RebalanceCause::ALL {
            for member in [None, Some(RebalanceMember::new("a b", "", "/::1"))] {
                let age = Duration::from_millis(7);
                let rebalance = Rebalance { age, cause, member };
                assert_eq!(Rebalance::decode(&rebalance.encode()), Some(rebalance));
            }
        }
    }

    #[test]
    fn unknown_cause_is_decoded_as_other() {
        let rebalance = Rebalance::decode("age.ms=1 cause=added_later").unwrap();
        assert_eq!(rebalance.cause, RebalanceCause::Other);
    }
}
