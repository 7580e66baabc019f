//! Executes the actions of consumer group members. The group is described after every action, so
//! that a difference in its state appears at the step that caused it.

use std::time::Duration;

use kafka_protocol::messages::consumer_group_describe_response::DescribedGroup;
use kafka_protocol::messages::{
    ApiKey, ConsumerGroupDescribeRequest, ConsumerGroupHeartbeatResponse, DescribeGroupsRequest,
    GroupId, RequestKind, ResponseKind,
};

use super::clients::Clients;
use super::joining::{MEMBER_ID_REQUIRED, SESSION_TIMEOUT_MS, member_from_response};
use super::normalization::normalize;
use super::requests;
use super::response::{Exchange, RequestOutcome, to_tree};
use super::spec::{ClassicJoin, ConsumerHeartbeat, EpochSpec, Join, MemberAction, MemberRef};
use super::tree::Value;
use crate::Failure;
use crate::harness::cluster::until;

const DESCRIBE_VERSION: i16 = 1;
const REGEX_RESOLUTION_TIMEOUT: Duration = Duration::from_secs(15);

impl Clients {
    pub(super) fn execute_member_action(
        &mut self,
        action: &MemberAction,
    ) -> Result<Vec<Exchange>, Failure> {
        let (member, mut exchanges) = match action {
            // An upgrade during a classic rebalance differs by design: Kafka does not finish that
            // rebalance, which can leave partitions without an owner.
            MemberAction::Heartbeat(spec)
                if matches!(spec.epoch, EpochSpec::Join(_))
                    && self.is_classic_rebalance_pending(spec.member.group)? =>
            {
                (spec.member, Vec::new())
            }
            MemberAction::Heartbeat(spec) => (spec.member, vec![self.send_heartbeat(spec)?]),
            MemberAction::ClassicJoin(join) => (join.member, self.join_classic_member(join)?),
        };
        let described = Value::from_debug(&self.describe_consumer_group(member.group)?);
        let outcome = RequestOutcome::Message(normalize(described, &self.context));
        let key = ApiKey::ConsumerGroupDescribe;
        exchanges.push(Exchange::new(key, DESCRIBE_VERSION, outcome));
        Ok(exchanges)
    }

    fn send_heartbeat(&mut self, spec: &ConsumerHeartbeat) -> Result<Exchange, Failure> {
        let (group, key) = (spec.member.group, ApiKey::ConsumerGroupHeartbeat);
        let had_regex = has_regex(&self.describe_consumer_group(group)?);
        let request = requests::consumer_heartbeat(spec, &self.context);
        let mut response = self.call_coordinator(group, key, spec.version, &request)?;
        if let ResponseKind::ConsumerGroupHeartbeat(response) = &mut response
            && response.error_code == 0
        {
            let before = self.context.member(spec.member);
            self.update_member(spec.member, response);
            let after = self.context.member(spec.member);
            // By design, Highwater repeats a pending revocation and Kafka does not.
            if after.generation == before.generation
                && after.assignment == before.assignment
                && !requires_assignment(&request)
                && self.is_reconciling(group, &after.id)?
            {
                response.assignment = None;
            }
        }
        // A new regular expression is resolved in the background, which bumps the group epoch.
        if !had_regex {
            until(REGEX_RESOLUTION_TIMEOUT, "the regex is resolved", || {
                let group = self.describe_consumer_group(group)?;
                let is_bumped = group.group_epoch > group.assignment_epoch;
                Ok((is_bumped || !has_regex(&group)).then_some(()))
            })?;
        }
        Ok(self.to_exchange(key, spec.version, response))
    }

    fn update_member(&mut self, member: MemberRef, response: &ConsumerGroupHeartbeatResponse) {
        let member = self.context.members.entry(member).or_default();
        member.generation = response.member_epoch;
        if let Some(id) = &response.member_id {
            member.id = id.to_string();
        }
        if let Some(assignment) = &response.assignment {
            let topics = assignment.topic_partitions.iter();
            member.assignment = topics
                .map(|topic| (topic.topic_id.to_string(), topic.partitions.clone()))
                .collect();
        }
    }

    fn join_classic_member(&mut self, spec: &ClassicJoin) -> Result<Vec<Exchange>, Failure> {
        let (member, group) = (spec.member, spec.member.group);
        let join = Join {
            member,
            version: spec.version,
            sync_version: spec.sync_version,
            protocols: vec!["range"],
            session_timeout_ms: SESSION_TIMEOUT_MS,
            expires: false,
        };
        let is_consumer_group = !self.describe_consumer_group(group)?.members.is_empty();
        let mut id = match spec.is_restart {
            true => String::new(),
            false => self.context.member(member).id,
        };
        let mut exchanges = Vec::new();
        let mut error_code = self.send_classic_join(&join, &id, &mut exchanges)?;
        if error_code == MEMBER_ID_REQUIRED {
            // A consumer group accepts any ID, and a random one would make the assignment random.
            id = match is_consumer_group {
                true => "classic-member".to_owned(),
                false => self.context.member(member).id,
            };
            error_code = self.send_classic_join(&join, &id, &mut exchanges)?;
        }
        if error_code == 0 {
            let (key, version) = (ApiKey::SyncGroup, spec.sync_version);
            let request = requests::sync_sole_member(spec, &self.context)?;
            let response = self.call_coordinator(group, key, version, &request)?;
            exchanges.push(self.to_exchange(key, version, response));
        }
        Ok(exchanges)
    }

    /// Sends a JoinGroup request, records the exchange and returns the error code.
    fn send_classic_join(
        &mut self,
        join: &Join,
        id: &str,
        exchanges: &mut Vec<Exchange>,
    ) -> Result<i16, Failure> {
        let (key, request) = (ApiKey::JoinGroup, requests::join(join, id, &self.context));
        let response = self.call_coordinator(join.member.group, key, join.version, &request)?;
        let ResponseKind::JoinGroup(joined) = &response else {
            return Err(format!("unexpected response to JoinGroup: {response:?}"));
        };
        let error_code = joined.error_code;
        if [0, MEMBER_ID_REQUIRED].contains(&error_code) {
            let member = member_from_response(joined);
            self.context.members.insert(join.member, member);
        }
        exchanges.push(self.to_exchange(key, join.version, response));
        Ok(error_code)
    }

    fn describe_consumer_group(&mut self, group: u8) -> Result<DescribedGroup, Failure> {
        let request = ConsumerGroupDescribeRequest::default()
            .with_group_ids(vec![GroupId(self.context.group(group))]);
        let request = RequestKind::ConsumerGroupDescribe(request);
        let key = ApiKey::ConsumerGroupDescribe;
        match self.call_coordinator(group, key, DESCRIBE_VERSION, &request)? {
            ResponseKind::ConsumerGroupDescribe(mut response) if response.groups.len() == 1 => {
                Ok(response.groups.remove(0))
            }
            response => Err(format!("unexpected response to {key:?}: {response:?}")),
        }
    }

    fn is_reconciling(&mut self, group: u8, member_id: &str) -> Result<bool, Failure> {
        let group = self.describe_consumer_group(group)?;
        Ok(group.members.iter().any(|member| {
            member.member_id.as_str() == member_id && member.member_epoch < group.group_epoch
        }))
    }

    fn is_classic_rebalance_pending(&mut self, group: u8) -> Result<bool, Failure> {
        let request =
            DescribeGroupsRequest::default().with_groups(vec![GroupId(self.context.group(group))]);
        let request = RequestKind::DescribeGroups(request);
        match self.call_coordinator(group, ApiKey::DescribeGroups, 4, &request)? {
            ResponseKind::DescribeGroups(response) => {
                let mut groups = response.groups.iter();
                Ok(groups.any(|group| group.group_state.ends_with("Rebalance")))
            }
            response => Err(format!(
                "unexpected response to DescribeGroups: {response:?}"
            )),
        }
    }

    fn to_exchange(&self, key: ApiKey, version: i16, response: ResponseKind) -> Exchange {
        let outcome = RequestOutcome::Message(normalize(to_tree(response), &self.context));
        Exchange::new(key, version, outcome)
    }
}

/// Returns whether `request` is a join or a full heartbeat, whose response must have an assignment.
fn requires_assignment(request: &RequestKind) -> bool {
    let RequestKind::ConsumerGroupHeartbeat(request) = request else {
        return false;
    };
    let has_subscription =
        request.subscribed_topic_names.is_some() || request.subscribed_topic_regex.is_some();
    let is_full = has_subscription
        && request.rebalance_timeout_ms != -1
        && request.topic_partitions.is_some();
    request.member_epoch == 0 || is_full
}

fn has_regex(group: &DescribedGroup) -> bool {
    let members = group.members.iter();
    members
        .filter_map(|member| member.subscribed_topic_regex.as_ref())
        .any(|regex| !regex.is_empty())
}
