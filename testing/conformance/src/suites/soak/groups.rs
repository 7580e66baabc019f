//! Members of a classic group whose committed offsets are compared on every replica.

use std::time::Duration;

use codec::Text;
use protocol::ErrorCode;
use protocol::messages::heartbeat::HeartbeatRequest;
use protocol::messages::join_group::{JoinGroupRequest, JoinGroupRequestProtocol};
use protocol::messages::offset_commit::{
    OffsetCommitRequest, OffsetCommitRequestPartition, OffsetCommitRequestTopic,
};
use protocol::messages::offset_fetch::{OffsetFetchRequest, OffsetFetchRequestTopic};
use protocol::messages::sync_group::SyncGroupRequest;

use super::client::{Client, Error, Route, check_error_code, only_element};
use super::history::Outcome;
use super::security::CONSUMER_USER;
use super::topics::LEDGER;
use super::{Context, Random};

const GROUP: &str = "soak-members";
const COMMIT_INTERVAL: Duration = Duration::from_millis(200);

struct Member<'a> {
    client: Client<'a>,
    route: Route,
    id: Text,
    generation: i32,
}

/// Runs a group member until the run ends. It commits offsets for one partition of the `LEDGER`
/// topic, and sometimes starts a rebalance.
pub(super) fn run_member(context: &Context, partition: i32, mut random: Random) {
    let mut member = Member {
        client: Client::new(context, Some(CONSUMER_USER)),
        route: Route::Group(GROUP.to_owned()),
        id: Text::default(),
        generation: -1,
    };
    let mut is_joined = false;
    while context.sleep_unless_stopping(COMMIT_INTERVAL) {
        let result = match is_joined && !random.chance_percent(3) {
            true => member
                .heartbeat()
                .and_then(|()| member.commit(context, partition)),
            false => member
                .join(&mut random)
                .map(|()| context.increment_counter("group joins")),
        };
        is_joined = result.is_ok();
        if result == Err(Error::Rejected(ErrorCode::UnknownMemberId)) {
            member.id = Text::default();
        }
    }
}

impl Member<'_> {
    fn join(&mut self, random: &mut Random) -> Result<(), Error> {
        let request = JoinGroupRequest {
            group_id: Text::from(GROUP),
            session_timeout_ms: 6_000,
            rebalance_timeout_ms: 2_000,
            member_id: self.id.clone(),
            protocol_type: Text::from("soak"),
            // Changed metadata forces a rebalance.
            protocols: vec![JoinGroupRequestProtocol {
                name: Text::from("fixed"),
                metadata: random.next().to_string().into(),
            }],
            ..JoinGroupRequest::default()
        };
        (self.id, self.generation) = self.client.call(&self.route, 3, &request, |response| {
            check_error_code(response.error_code)
                .map(|()| (response.member_id, response.generation_id))
        })?;
        let request = SyncGroupRequest {
            group_id: Text::from(GROUP),
            generation_id: self.generation,
            member_id: self.id.clone(),
            ..SyncGroupRequest::default()
        };
        self.client.call(&self.route, 3, &request, |response| {
            check_error_code(response.error_code)
        })
    }

    fn heartbeat(&mut self) -> Result<(), Error> {
        let request = HeartbeatRequest {
            group_id: Text::from(GROUP),
            generation_id: self.generation,
            member_id: self.id.clone(),
            ..HeartbeatRequest::default()
        };
        self.client.call(&self.route, 3, &request, |response| {
            check_error_code(response.error_code)
        })
    }

    fn commit(&mut self, context: &Context, partition: i32) -> Result<(), Error> {
        let operation = context.history().begin(Outcome::Unknown);
        context.history().add_commit(GROUP, partition, operation);
        let request = OffsetCommitRequest {
            group_id: Text::from(GROUP),
            generation_id_or_member_epoch: self.generation,
            member_id: self.id.clone(),
            topics: vec![OffsetCommitRequestTopic {
                name: Text::from(LEDGER.name),
                partitions: vec![OffsetCommitRequestPartition {
                    partition_index: partition,
                    committed_offset: operation as i64,
                    ..OffsetCommitRequestPartition::default()
                }],
                ..OffsetCommitRequestTopic::default()
            }],
            ..OffsetCommitRequest::default()
        };
        let lost_before = self.client.lost_responses;
        self.client.call(&self.route, 8, &request, |response| {
            check_error_code(only_element(only_element(response.topics)?.partitions)?.error_code)
        })?;
        // A timed-out attempt may still arrive and overwrite a later commit, so in that case the
        // outcome stays unknown.
        if self.client.lost_responses == lost_before {
            context.history().outcomes[operation] = Outcome::Committed;
            context.increment_counter("offset commits");
        }
        Ok(())
    }
}

/// Returns the stable committed offset of a ledger partition, or -1 if there is none.
pub(super) fn committed_offset(
    client: &mut Client<'_>,
    route: &Route,
    group: &str,
    partition: i32,
) -> Result<i64, Error> {
    let request = OffsetFetchRequest {
        group_id: Text::from(group),
        topics: Some(vec![OffsetFetchRequestTopic {
            name: Text::from(LEDGER.name),
            partition_indexes: vec![partition],
        }]),
        require_stable: true,
        ..OffsetFetchRequest::default()
    };
    client.call(route, 7, &request, |response| {
        check_error_code(response.error_code)?;
        let result = only_element(only_element(response.topics)?.partitions)?;
        check_error_code(result.error_code).map(|()| result.committed_offset)
    })
}
