//! The join step: a member joins its group, and the group rebalances. Instead of sleeping, the
//! clients poll the coordinator until it has processed a request.

use std::net::SocketAddr;

use kafka_protocol::messages::{
    ApiKey, DescribeGroupsRequest, FindCoordinatorRequest, GroupId, HeartbeatRequest,
    JoinGroupResponse, LeaveGroupRequest, RequestKind, ResponseKind,
};
use kafka_protocol::protocol::StrBytes;

use super::clients::Clients;
use super::connection::RawConnection;
use super::context::Member;
use super::normalization::normalize;
use super::requests;
use super::response::{Exchange, RequestOutcome, decode, to_tree};
use super::spec::{Join, MemberRef};
use crate::Failure;
use crate::harness::cluster::until;

/// Error code of the response that assigns a new member its ID.
pub(super) const MEMBER_ID_REQUIRED: i16 = 79;
/// First client number reserved for group membership requests.
const FIRST_MEMBER_CLIENT: u8 = 100;
/// Timeout for the coordinator to process a JoinGroup request.
const JOIN_TIMEOUT: std::time::Duration = std::time::Duration::from_secs(15);
/// Timeout for the coordinator to expire a silent member.
const EXPIRY_TIMEOUT: std::time::Duration = std::time::Duration::from_secs(60);

/// Session timeout of rejoining members.
pub(super) const SESSION_TIMEOUT_MS: i32 = 600_000;

/// An in-flight JoinGroup request and the connection on which its response arrives.
struct PendingJoin {
    member: MemberRef,
    id: String,
    connection: RawConnection,
}

impl Clients {
    /// Joins the member, rejoins the others if a rebalance starts, and sends SyncGroup for all.
    pub(super) fn join(&mut self, join: &Join) -> Result<Vec<Exchange>, Failure> {
        let member_ref = join.member;
        // Skip the expiry if the member has joined before: a static member keeps its previous
        // session timeout, so it would not expire in time.
        let rejoin = Join {
            session_timeout_ms: SESSION_TIMEOUT_MS,
            expires: false,
            ..join.clone()
        };
        let join = match join.expires && self.context.members.contains_key(&member_ref) {
            true => &rejoin,
            false => join,
        };
        let mut exchanges = Vec::new();
        let mut connection = self.member_connection(member_ref)?;
        // A static member always joins as if restarted. A dynamic member keeps its ID.
        let mut id = match member_ref.is_static() {
            true => String::new(),
            false => self.context.member(member_ref).id,
        };
        if id.is_empty() && !member_ref.is_static() && join.version >= 4 {
            connection.send_request(
                ApiKey::JoinGroup,
                join.version,
                &requests::join(join, &id, &self.context),
            )?;
            let result = self.read_join_response(join, &mut connection, member_ref, &mut exchanges);
            match result {
                Some(result) if result.error_code == MEMBER_ID_REQUIRED => {
                    id = result.member_id.to_string();
                }
                _ => return Ok(exchanges),
            }
        }
        let current_ids = self.member_ids(member_ref.group)?;
        let before = current_ids.len();
        // Members that the coordinator has removed do not rejoin.
        let mut others = self.other_members(member_ref);
        others.retain(|other| current_ids.contains(&self.context.member(*other).id));
        let is_new = !self.context.members.contains_key(&member_ref);
        connection.send_request(
            ApiKey::JoinGroup,
            join.version,
            &requests::join(join, &id, &self.context),
        )?;
        let mut sent = vec![PendingJoin {
            member: member_ref,
            id,
            connection,
        }];
        if let Some(first) = others.first() {
            let is_processed =
                self.wait_for_join(&mut sent[0].connection, *first, is_new.then_some(before));
            if is_processed {
                for other in &others {
                    sent.push(self.send_rejoin(*other, join)?);
                }
            }
        }
        self.complete_rebalance(join, sent, &mut exchanges)?;
        Ok(exchanges)
    }

    /// Sends JoinGroup for an existing member during the rebalance that `join` triggered.
    fn send_rejoin(&mut self, member: MemberRef, join: &Join) -> Result<PendingJoin, Failure> {
        let rejoin = Join {
            member,
            session_timeout_ms: SESSION_TIMEOUT_MS,
            ..join.clone()
        };
        let id = self.context.member(member).id;
        let mut connection = self.member_connection(member)?;
        let request = requests::join(&rejoin, &id, &self.context);
        connection.send_request(ApiKey::JoinGroup, join.version, &request)?;
        Ok(PendingJoin {
            member,
            id,
            connection,
        })
    }

    /// Reads the JoinGroup responses and syncs the members that joined, the leader last.
    fn complete_rebalance(
        &mut self,
        join: &Join,
        sent: Vec<PendingJoin>,
        exchanges: &mut Vec<Exchange>,
    ) -> Result<(), Failure> {
        let mut joined = Vec::new();
        for mut pending in sent {
            let result =
                self.read_join_response(join, &mut pending.connection, pending.member, exchanges);
            match result {
                Some(result) if result.error_code == 0 => joined.push(pending),
                // Remove a member whose join failed. It already has an ID, so the group would wait
                // for it to join.
                _ => self.leave(pending.member.group, &pending.id)?,
            }
        }
        joined.sort_by_key(|pending| !self.context.member(pending.member).member_ids.is_empty());
        for pending in &mut joined {
            let member = self.context.member(pending.member);
            let request = requests::sync(pending.member, join.sync_version, &member, &self.context);
            pending
                .connection
                .send_request(ApiKey::SyncGroup, join.sync_version, &request)?;
        }
        for mut pending in joined {
            let result = match pending.connection.receive() {
                Ok(frame) => match decode(ApiKey::SyncGroup, join.sync_version, frame) {
                    Ok(response) => {
                        RequestOutcome::Message(normalize(to_tree(response), &self.context))
                    }
                    Err(reason) => RequestOutcome::Unreadable(reason),
                },
                Err(result) => result,
            };
            exchanges.push(Exchange::new(ApiKey::SyncGroup, join.sync_version, result));
            let broker = self.coordinator(pending.member.group)?;
            self.release_connection(client_number(pending.member), broker, pending.connection);
        }
        if join.expires {
            until(
                EXPIRY_TIMEOUT,
                "the coordinator removes a silent member",
                || {
                    let id = self.context.member(join.member).id;
                    Ok((!self.member_ids(join.member.group)?.contains(&id)).then_some(()))
                },
            )?;
            self.context.members.remove(&join.member);
        }
        Ok(())
    }

    /// Reads a JoinGroup response and updates the member's state.
    fn read_join_response(
        &mut self,
        join: &Join,
        connection: &mut RawConnection,
        member_ref: MemberRef,
        exchanges: &mut Vec<Exchange>,
    ) -> Option<JoinGroupResponse> {
        let read = match connection.receive() {
            Ok(frame) => {
                decode(ApiKey::JoinGroup, join.version, frame).map_err(RequestOutcome::Unreadable)
            }
            Err(result) => Err(result),
        };
        let (result, response) = match read {
            Ok(ResponseKind::JoinGroup(response)) => {
                if response.error_code == 0 {
                    self.context
                        .members
                        .insert(member_ref, member_from_response(&response));
                }
                let response = ResponseKind::JoinGroup(response);
                (
                    RequestOutcome::Message(normalize(to_tree(response.clone()), &self.context)),
                    Some(response),
                )
            }
            Ok(_) => (
                RequestOutcome::Unreadable("another response".to_owned()),
                None,
            ),
            Err(result) => (result, None),
        };
        exchanges.push(Exchange::new(ApiKey::JoinGroup, join.version, result));
        match response {
            Some(ResponseKind::JoinGroup(response)) => Some(response),
            _ => None,
        }
    }

    fn leave(&mut self, group: u8, id: &str) -> Result<(), Failure> {
        let request = LeaveGroupRequest::default()
            .with_group_id(GroupId(self.context.group(group)))
            .with_member_id(StrBytes::from_string(id.to_owned()));
        let request = RequestKind::LeaveGroup(request);
        self.call_coordinator(group, ApiKey::LeaveGroup, 2, &request)
            .map(drop)
    }

    fn member_connection(&mut self, member_ref: MemberRef) -> Result<RawConnection, Failure> {
        let broker = self.coordinator(member_ref.group)?;
        self.take_connection(client_number(member_ref), broker)
    }

    /// Returns the other members of the group, as known to the clients.
    fn other_members(&self, member_ref: MemberRef) -> Vec<MemberRef> {
        let members = self.context.members.keys().copied();
        members
            .filter(|other| other.group == member_ref.group && *other != member_ref)
            .collect()
    }

    /// Waits until the coordinator has processed the join, as shown by a response, an additional
    /// member or a rebalance. Returns whether the other members must rejoin. After a timeout it
    /// returns `true`, so that their responses expose any difference.
    fn wait_for_join(
        &mut self,
        connection: &mut RawConnection,
        other: MemberRef,
        before: Option<usize>,
    ) -> bool {
        let seen = until(JOIN_TIMEOUT, "the coordinator sees a new member", || {
            if connection.is_readable() {
                return Ok(Some(false));
            }
            let is_processed = match before {
                Some(before) => self.member_count(other.group)? > before,
                None => self.is_rebalancing(other)?,
            };
            Ok(is_processed.then_some(true))
        });
        seen.unwrap_or(true)
    }

    fn is_rebalancing(&mut self, member_ref: MemberRef) -> Result<bool, Failure> {
        let member = self.context.member(member_ref);
        let request = HeartbeatRequest::default()
            .with_group_id(GroupId(self.context.group(member_ref.group)))
            .with_generation_id(member.generation)
            .with_member_id(StrBytes::from_string(member.id));
        let request = RequestKind::Heartbeat(request);
        let result = self.call_coordinator(member_ref.group, ApiKey::Heartbeat, 2, &request)?;
        Ok(matches!(result, ResponseKind::Heartbeat(result) if result.error_code != 0))
    }

    fn member_count(&mut self, group: u8) -> Result<usize, Failure> {
        self.member_ids(group).map(|ids| ids.len())
    }

    fn member_ids(&mut self, group: u8) -> Result<Vec<String>, Failure> {
        let id = GroupId(self.context.group(group));
        let request = DescribeGroupsRequest::default().with_groups(vec![id]);
        let request = RequestKind::DescribeGroups(request);
        let result = self.call_coordinator(group, ApiKey::DescribeGroups, 4, &request)?;
        let ResponseKind::DescribeGroups(result) = result else {
            return Err("no groups".to_owned());
        };
        let members = result.groups.iter().flat_map(|group| &group.members);
        Ok(members.map(|member| member.member_id.to_string()).collect())
    }

    pub(super) fn call_coordinator(
        &mut self,
        group: u8,
        key: ApiKey,
        version: i16,
        request: &RequestKind,
    ) -> Result<ResponseKind, Failure> {
        let broker = self.coordinator(group)?;
        let mut connection = self.take_connection(FIRST_MEMBER_CLIENT, broker)?;
        let result = connection.call(key, version, request);
        self.release_connection(FIRST_MEMBER_CLIENT, broker, connection);
        result
    }

    /// Returns the index of the group's coordinator.
    fn coordinator(&mut self, group: u8) -> Result<usize, Failure> {
        if self.brokers.len() == 1 {
            return Ok(0);
        }
        let request = FindCoordinatorRequest::default().with_key(self.context.group(group));
        let mut connection = self.take_connection(FIRST_MEMBER_CLIENT, 0)?;
        let request = RequestKind::FindCoordinator(request);
        let result = connection.call(ApiKey::FindCoordinator, 3, &request)?;
        self.release_connection(FIRST_MEMBER_CLIENT, 0, connection);
        let ResponseKind::FindCoordinator(result) = result else {
            return Err("no coordinator".to_owned());
        };
        let port = |address: &SocketAddr| i32::from(address.port()) == result.port;
        let broker = self.brokers.iter().position(port);
        broker.ok_or_else(|| format!("the coordinator is not a known broker: {result:?}"))
    }
}

/// Returns the member's client number. Each member needs its own connection, because JoinGroup
/// blocks until the others rejoin.
fn client_number(member_ref: MemberRef) -> u8 {
    FIRST_MEMBER_CLIENT + 1 + member_ref.group * 10 + member_ref.index
}

pub(super) fn member_from_response(response: &JoinGroupResponse) -> Member {
    let protocol = response.protocol_name.as_ref().map(ToString::to_string);
    Member {
        id: response.member_id.to_string(),
        generation: response.generation_id,
        protocol: protocol.unwrap_or_default(),
        member_ids: response
            .members
            .iter()
            .map(|member| member.member_id.to_string())
            .collect(),
        assignment: Vec::new(),
    }
}
