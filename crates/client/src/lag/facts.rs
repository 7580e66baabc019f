//! Gathers the evidence from which a group's backlog is diagnosed.

use std::collections::{BTreeMap, BTreeSet};
use std::time::{Duration, SystemTime, UNIX_EPOCH};

use lag_core::{PARTIAL_LIST, REBALANCES_KEY, Rebalance, THROTTLED_KEY, ThrottledClient};
use protocol::ErrorCode;
use types::Offset;

use super::figures::{GroupLag, PartitionLag};
use super::queries::ResourceType;
use crate::{ClientError, Cluster, EntityPart, GroupState, PartitionName, Quota, TransactionState};

/// How long to wait for a coordinator before its absence is reported as the cause.
const COORDINATOR_WAIT: Duration = Duration::from_secs(3);
/// Maximum number of offsets between a blocked consumer's committed offset and the last stable
/// offset, if the leader does not report the first unread offset. Some clients do not commit the
/// markers of transactions that have ended.
const MARKER_GAP_MAX: i64 = 8;

/// A consumer whose fetches a broker has throttled.
#[derive(Clone, Debug)]
pub struct Throttling {
    pub broker: i32,
    pub client: ThrottledClient,
    /// The quota that applies, or `None` if the user may not describe quotas.
    pub quota: Option<Quota>,
}

/// The open transaction at the last stable offset of a partition.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct BlockingTransaction {
    pub id: String,
    pub open_for: Duration,
    pub timeout: Duration,
}

/// Everything that [`diagnose`](super::diagnose) knows about a group.
#[derive(Clone, Debug, Default)]
pub struct GroupFacts {
    pub name: String,
    /// `None` if the group has no coordinator.
    pub group: Option<GroupState>,
    pub lag: GroupLag,
    /// The recent rebalances, oldest first. `None` if the coordinator does not report them.
    pub rebalances: Option<Vec<Rebalance>>,
    /// `None` if a leader of the group's partitions does not report throttling.
    pub throttling: Option<Vec<Throttling>>,
    /// Whether `throttling` may lack clients that the user has no permission to see.
    pub is_throttling_partial: bool,
    /// The transactions that the group has read up to, as far as the user may describe them.
    pub transactions: BTreeMap<PartitionName, BlockingTransaction>,
    /// Whether members joined or left between two samples.
    pub has_membership_changed: bool,
}

/// Returns whether the group has read everything before an open transaction, and nothing of it.
pub(super) fn is_at_open_transaction(partition: &PartitionLag) -> bool {
    let (Some(status), Some(committed)) = (partition.status(), partition.committed) else {
        return false;
    };
    let gap = status.last_stable - Offset(committed);
    let has_read_stable_records = match status.first_unread_offset {
        Some(offset) => offset >= status.last_stable,
        None => gap <= MARKER_GAP_MAX,
    };
    status.last_stable < status.high_watermark && gap >= 0 && has_read_stable_records
}

impl Cluster {
    /// Gathers the facts about a group. Fails if the group does not exist or is denied.
    pub fn group_facts(&mut self, name: &str) -> Result<GroupFacts, ClientError> {
        let mut facts = GroupFacts {
            name: name.to_owned(),
            ..GroupFacts::default()
        };
        let coordinator = self.coordinator_within(name, COORDINATOR_WAIT);
        let group = match coordinator.and_then(|_| self.describe_group(name)) {
            Err(error) if error.code() == Some(ErrorCode::CoordinatorNotAvailable) => {
                return Ok(facts);
            }
            result => result?,
        };
        // In this order, a member's final commit never appears younger than its departure.
        facts.rebalances = self.query_rebalances(name, group.coordinator);
        facts.lag = self.group_lag(name, &group)?;
        if let Some((throttling, is_partial)) = self.query_throttling(&group, &facts.lag) {
            facts.throttling = Some(throttling);
            facts.is_throttling_partial = is_partial;
        }
        facts.transactions = self.find_blocking_transactions(&facts.lag);
        facts.group = Some(group);
        Ok(facts)
    }

    fn query_rebalances(&mut self, name: &str, coordinator: i32) -> Option<Vec<Rebalance>> {
        let keys = [(name, REBALANCES_KEY.to_owned())];
        let results = self.query_lag_keys(coordinator, ResourceType::Group, &keys);
        results
            .ok()?
            .decode(name, REBALANCES_KEY, Rebalance::decode)
    }

    /// Returns the throttled clients that share a client ID with a member, and whether a broker has
    /// withheld those of other users.
    fn query_throttling(
        &mut self,
        group: &GroupState,
        lag: &GroupLag,
    ) -> Option<(Vec<Throttling>, bool)> {
        let logs = lag.partitions.iter().flat_map(|partition| &partition.log);
        let leaders: BTreeSet<i32> = logs.map(|log| log.leader).collect();
        let members = group.members.iter();
        let client_ids: BTreeSet<&str> = members.map(|member| member.client_id.as_str()).collect();
        let mut throttled = Vec::new();
        let mut is_partial = false;
        for broker in leaders {
            let name = broker.to_string();
            let keys = [(name.as_str(), THROTTLED_KEY.to_owned())];
            let results = self
                .query_lag_keys(broker, ResourceType::Broker, &keys)
                .ok()?;
            is_partial |= results.contains(&name, THROTTLED_KEY, PARTIAL_LIST);
            let mut clients = results.decode(&name, THROTTLED_KEY, ThrottledClient::decode)?;
            clients.retain(|client| client_ids.contains(client.client_id.as_str()));
            throttled.extend(clients.into_iter().map(|client| (broker, client)));
        }
        let quotas = match throttled.is_empty() {
            true => Vec::new(),
            false => self.quotas().unwrap_or_default(),
        };
        let throttling = throttled.into_iter().map(|(broker, client)| Throttling {
            broker,
            quota: find_applicable_quota(&quotas, &client).cloned(),
            client,
        });
        Some((throttling.collect(), is_partial))
    }

    fn find_blocking_transactions(
        &mut self,
        lag: &GroupLag,
    ) -> BTreeMap<PartitionName, BlockingTransaction> {
        let mut blocking = BTreeMap::new();
        if !lag.partitions.iter().any(is_at_open_transaction) {
            return blocking;
        }
        let mut open = self.transactions(true).unwrap_or_default();
        open.sort_by_key(|transaction| transaction.started_ms);
        for partition in lag
            .partitions
            .iter()
            .filter(|lag| is_at_open_transaction(lag))
        {
            let mut candidates = open.iter();
            let found = candidates.find(|transaction| self.may_block(transaction, partition));
            if let Some(transaction) = found.and_then(convert_transaction) {
                blocking.insert(partition.name.clone(), transaction);
            }
        }
        blocking
    }

    /// Returns whether a transaction starts at the last stable offset. If the user may not read the
    /// topic, which DescribeProducers requires, any transaction on the partition qualifies.
    fn may_block(&mut self, transaction: &TransactionState, partition: &PartitionLag) -> bool {
        let name = &partition.name;
        if !transaction.partitions.contains(name) {
            return false;
        }
        match self.transaction_start(&name.topic, name.index, transaction.producer_id) {
            Ok(start) => start == partition.status().map(|status| status.last_stable.0),
            Err(error) => error.is_denied(),
        }
    }
}

fn convert_transaction(transaction: &TransactionState) -> Option<BlockingTransaction> {
    let started = Duration::from_millis(u64::try_from(transaction.started_ms?).ok()?);
    let now = SystemTime::now().duration_since(UNIX_EPOCH).ok()?;
    Some(BlockingTransaction {
        id: transaction.id.clone(),
        open_for: now.saturating_sub(started),
        timeout: Duration::from_millis(u64::try_from(transaction.timeout_ms).ok()?),
    })
}

/// Returns the quota that takes precedence for a client: the one with the most specific user, and
/// among those the one with the most specific client ID.
fn find_applicable_quota<'a>(quotas: &'a [Quota], client: &ThrottledClient) -> Option<&'a Quota> {
    let rank_part = |entity: &[EntityPart], entity_type: &str, name: &str| {
        let part = entity.iter().find(|part| part.entity_type == entity_type);
        match part.map(|part| part.name.as_deref()) {
            Some(Some(configured)) => (configured == name).then_some(2),
            Some(None) => Some(1),
            None => Some(0),
        }
    };
    let candidates = quotas
        .iter()
        .filter(|quota| quota.key == client.quota.name());
    let ranked = candidates.filter_map(|quota| {
        let user_rank = rank_part(&quota.entity, "user", &client.user)?;
        let client_rank = rank_part(&quota.entity, "client-id", &client.client_id)?;
        Some(((user_rank, client_rank), quota))
    });
    ranked.max_by_key(|(rank, _)| *rank).map(|(_, quota)| quota)
}

#[cfg(test)]
mod tests {
    use lag_core::ThrottleQuota;

    use super::*;

    #[test]
    fn quotas_apply_in_kafkas_order_of_precedence() {
        let entities: [&[(&str, Option<&str>)]; 7] = [
            &[("user", Some("alice")), ("client-id", Some("app"))],
            &[("user", Some("alice")), ("client-id", None)],
            &[("user", Some("alice"))],
            &[("user", None), ("client-id", Some("app"))],
            &[("client-id", Some("app"))],
            &[("client-id", None)],
            &[("user", Some("bob"))],
        ];
        let quotas = entities.map(|parts| {
            let entity = parts.iter().map(|(entity_type, name)| EntityPart {
                entity_type: (*entity_type).to_owned(),
                name: name.map(str::to_owned),
            });
            Quota {
                entity: entity.collect(),
                key: "consumer_byte_rate".to_owned(),
                value: 1.0,
            }
        });
        let client = ThrottledClient {
            user: "alice".to_owned(),
            client_id: "app".to_owned(),
            host: "10.0.0.1".to_owned(),
            topic: "orders".to_owned(),
            quota: ThrottleQuota::FetchBytes,
            age: Duration::ZERO,
            throttle_time: Duration::ZERO,
        };
        for first in 0..6 {
            let applicable = find_applicable_quota(&quotas[first..], &client).unwrap();
            assert_eq!(applicable.entity, quotas[first].entity);
        }
        assert!(find_applicable_quota(&quotas[6..], &client).is_none());
    }
}
