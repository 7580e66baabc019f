//! The join step: a member joins its group, and the group rebalances. Instead of sleeping, the
//! clients poll the coordinator until it has processed a request.

use std::net::SocketAddr;

use kafka_protocol::messages::{
    ApiKey, DescribeGroupsRequest, FindCoordinatorRequest, GroupId, HeartbeatRequest,
    JoinGroupResponse, LeaveGroupRequest, RequestKind, ResponseKind,
};
use kafka_protocol::protocol::StrBytes;

use super::answer::{Answer, Said, decode, tree};
use super::ask::{Join, Who};
use super::clients::Clients;
use super::known::Member;
use super::link::Link;
use super::normal::normal;
use super::requests;
use crate::Failure;
use crate::harness::cluster::until;

/// Error code of the response that assigns a new member its ID.
const MEMBER_ID_REQUIRED: i16 = 79;
/// First client number reserved for group membership requests.
const FIRST_CLIENT: u8 = 100;
/// Timeout for the coordinator to process a JoinGroup request.
// RENAME SEEN_LIMIT JOIN_TIMEOUT
const SEEN_LIMIT: std::time::Duration = std::time::Duration::from_secs(15);
/// Timeout for the coordinator to expire a silent member.
// RENAME LIMIT EXPIRY_TIMEOUT
const LIMIT: std::time::Duration = std::time::Duration::from_secs(60);

/// Session timeout of rejoining members.
// RENAME SESSION_MS SESSION_TIMEOUT_MS
const SESSION_MS: i32 = 600_000;

/// An in-flight JoinGroup request and the connection on which its response arrives.
// RENAME Sent PendingJoin
struct Sent {
    // RENAME who member
    who: Who,
    id: String,
    // RENAME link connection
    link: Link,
}

impl Clients {
    /// Joins the member, rejoins the others if a rebalance starts, and sends SyncGroup for all.
    pub(super) fn join(&mut self, join: &Join) -> Result<Vec<Said>, Failure> {
        let who = join.who;
        // A returning static member keeps its previous session timeout, so it would not expire in
        // time.
        let again = Join {
            session_timeout_ms: SESSION_MS,
            expires: false,
            ..join.clone()
        };
        let join = match join.expires && self.known.members.contains_key(&who) {
            true => &again,
            false => join,
        };
        // RENAME said exchanges
        let mut said = Vec::new();
        // RENAME link connection
        let mut link = self.member_link(who)?;
        // A static member always joins as if restarted. A dynamic member keeps its ID.
        let mut id = match who.is_static() {
            true => String::new(),
            false => self.known.member(who).id,
        };
        if id.is_empty() && !who.is_static() && join.version >= 4 {
            link.ask(
                ApiKey::JoinGroup,
                join.version,
                &requests::join(join, &id, &self.known),
            )?;
            let answer = self.joined(join, &mut link, who, &mut said);
            match answer {
                Some(answer) if answer.error_code == MEMBER_ID_REQUIRED => {
                    id = answer.member_id.to_string();
                }
                _ => return Ok(said),
            }
        }
        let there = self.ids_at_coordinator(who.group)?;
        let before = there.len();
        // Members that the coordinator has removed do not rejoin.
        let mut others = self.others(who);
        others.retain(|other| there.contains(&self.known.member(*other).id));
        let is_new = !self.known.members.contains_key(&who);
        link.ask(
            ApiKey::JoinGroup,
            join.version,
            &requests::join(join, &id, &self.known),
        )?;
        let mut sent = vec![Sent { who, id, link }];
        if let Some(first) = others.first() {
            let is_seen = self.wait_until_seen(&mut sent[0].link, *first, is_new.then_some(before));
            if is_seen {
                for other in &others {
                    let again = Join {
                        who: *other,
                        session_timeout_ms: SESSION_MS,
                        ..join.clone()
                    };
                    let id = self.known.member(*other).id;
                    // RENAME link connection
                    let mut link = self.member_link(*other)?;
                    let request = requests::join(&again, &id, &self.known);
                    link.ask(ApiKey::JoinGroup, join.version, &request)?;
                    let who = *other;
                    sent.push(Sent { who, id, link });
                }
            }
        }
        self.finish(join, sent, &mut said)?;
        Ok(said)
    }

    /// Reads the JoinGroup responses and syncs the members that joined, the leader last.
    // RENAME finish complete_rebalance
    fn finish(
        &mut self,
        join: &Join,
        sent: Vec<Sent>,
        // RENAME said exchanges
        said: &mut Vec<Said>,
    ) -> Result<(), Failure> {
        let mut joined = Vec::new();
        for mut one in sent {
            let answer = self.joined(join, &mut one.link, one.who, said);
            match answer {
                Some(answer) if answer.error_code == 0 => joined.push(one),
                // Otherwise the group would wait for this member, which has an ID but has not
                // joined.
                _ => self.leave(one.who.group, &one.id)?,
            }
        }
        joined.sort_by_key(|one| !self.known.member(one.who).followers.is_empty());
        for one in &mut joined {
            let member = self.known.member(one.who);
            let request = requests::sync(one.who, join.sync_version, &member, &self.known);
            one.link
                .ask(ApiKey::SyncGroup, join.sync_version, &request)?;
        }
        for mut one in joined {
            let answer = match one.link.receive() {
                Ok(frame) => match decode(ApiKey::SyncGroup, join.sync_version, frame) {
                    Ok(response) => Answer::Message(normal(tree(response), &self.known)),
                    Err(why) => Answer::Unreadable(why),
                },
                Err(answer) => answer,
            };
            said.push(Said::new(ApiKey::SyncGroup, join.sync_version, answer));
            let broker = self.coordinator(one.who.group)?;
            self.keep(client(one.who), broker, one.link);
        }
        if join.expires {
            until(LIMIT, "the coordinator removes a silent member", || {
                let id = self.known.member(join.who).id;
                Ok((!self.ids_at_coordinator(join.who.group)?.contains(&id)).then_some(()))
            })?;
            self.known.members.remove(&join.who);
        }
        Ok(())
    }

    /// Reads a JoinGroup response and updates the member's state.
    // RENAME joined read_join_response
    fn joined(
        &mut self,
        join: &Join,
        // RENAME link connection
        link: &mut Link,
        // RENAME who member_ref
        who: Who,
        // RENAME said exchanges
        said: &mut Vec<Said>,
    ) -> Option<JoinGroupResponse> {
        let read = match link.receive() {
            Ok(frame) => decode(ApiKey::JoinGroup, join.version, frame).map_err(Answer::Unreadable),
            Err(answer) => Err(answer),
        };
        let (answer, response) = match read {
            Ok(ResponseKind::JoinGroup(response)) => {
                if response.error_code == 0 {
                    self.known.members.insert(who, member(&response));
                }
                let response = ResponseKind::JoinGroup(response);
                (
                    Answer::Message(normal(tree(response.clone()), &self.known)),
                    Some(response),
                )
            }
            Ok(_) => (Answer::Unreadable("another response".to_owned()), None),
            Err(answer) => (answer, None),
        };
        said.push(Said::new(ApiKey::JoinGroup, join.version, answer));
        match response {
            Some(ResponseKind::JoinGroup(response)) => Some(response),
            _ => None,
        }
    }

    fn leave(&mut self, group: u8, id: &str) -> Result<(), Failure> {
        let request = LeaveGroupRequest::default()
            .with_group_id(GroupId(self.known.group(group)))
            .with_member_id(StrBytes::from_string(id.to_owned()));
        let request = RequestKind::LeaveGroup(request);
        self.call(group, ApiKey::LeaveGroup, 2, &request).map(drop)
    }

    // RENAME member_link member_connection
    // RENAME who member_ref
    fn member_link(&mut self, who: Who) -> Result<Link, Failure> {
        let broker = self.coordinator(who.group)?;
        self.link(client(who), broker)
    }

    /// Returns the other members of the group, as known to the clients.
    // RENAME others other_members
    // RENAME who member_ref
    fn others(&self, who: Who) -> Vec<Who> {
        let members = self.known.members.keys().copied();
        members
            .filter(|other| other.group == who.group && *other != who)
            .collect()
    }

    /// Waits until the coordinator has processed the join, as shown by a response, an additional
    /// member or a rebalance. Returns whether the other members must rejoin. On timeout they rejoin
    /// as well, and their responses expose any difference.
    // RENAME wait_until_seen wait_for_join
    // RENAME link connection
    fn wait_until_seen(&mut self, link: &mut Link, other: Who, before: Option<usize>) -> bool {
        let seen = until(SEEN_LIMIT, "the coordinator sees a new member", || {
            if link.has_answer() {
                return Ok(Some(false));
            }
            let is_seen = match before {
                Some(before) => self.members_at_coordinator(other.group)? > before,
                None => self.is_rebalancing(other)?,
            };
            Ok(is_seen.then_some(true))
        });
        seen.unwrap_or(true)
    }

    // RENAME who member_ref
    fn is_rebalancing(&mut self, who: Who) -> Result<bool, Failure> {
        let member = self.known.member(who);
        let request = HeartbeatRequest::default()
            .with_group_id(GroupId(self.known.group(who.group)))
            .with_generation_id(member.generation)
            .with_member_id(StrBytes::from_string(member.id));
        let request = RequestKind::Heartbeat(request);
        let answer = self.call(who.group, ApiKey::Heartbeat, 2, &request)?;
        Ok(matches!(answer, ResponseKind::Heartbeat(answer) if answer.error_code != 0))
    }

    // RENAME members_at_coordinator member_count
    fn members_at_coordinator(&mut self, group: u8) -> Result<usize, Failure> {
        self.ids_at_coordinator(group).map(|ids| ids.len())
    }

    // RENAME ids_at_coordinator member_ids
    fn ids_at_coordinator(&mut self, group: u8) -> Result<Vec<String>, Failure> {
        let id = GroupId(self.known.group(group));
        let request = DescribeGroupsRequest::default().with_groups(vec![id]);
        let request = RequestKind::DescribeGroups(request);
        let answer = self.call(group, ApiKey::DescribeGroups, 4, &request)?;
        let ResponseKind::DescribeGroups(answer) = answer else {
            return Err("no groups".to_owned());
        };
        let members = answer.groups.iter().flat_map(|group| &group.members);
        Ok(members.map(|member| member.member_id.to_string()).collect())
    }

    /// Sends a request to the group's coordinator.
    fn call(
        &mut self,
        group: u8,
        key: ApiKey,
        version: i16,
        request: &RequestKind,
    ) -> Result<ResponseKind, Failure> {
        let broker = self.coordinator(group)?;
        // RENAME link connection
        let mut link = self.link(FIRST_CLIENT, broker)?;
        let answer = link.call(key, version, request);
        self.keep(FIRST_CLIENT, broker, link);
        answer
    }

    /// Returns the index of the group's coordinator.
    fn coordinator(&mut self, group: u8) -> Result<usize, Failure> {
        if self.brokers.len() == 1 {
            return Ok(0);
        }
        let request = FindCoordinatorRequest::default().with_key(self.known.group(group));
        // RENAME link connection
        let mut link = self.link(FIRST_CLIENT, 0)?;
        let request = RequestKind::FindCoordinator(request);
        let answer = link.call(ApiKey::FindCoordinator, 3, &request)?;
        self.keep(FIRST_CLIENT, 0, link);
        let ResponseKind::FindCoordinator(answer) = answer else {
            return Err("no coordinator".to_owned());
        };
        let port = |address: &SocketAddr| i32::from(address.port()) == answer.port;
        let broker = self.brokers.iter().position(port);
        broker.ok_or_else(|| format!("the coordinator is not a known broker: {answer:?}"))
    }
}

/// Returns the member's client number. Each member needs its own connection, because JoinGroup
/// blocks until the others rejoin.
// RENAME who member_ref
fn client(who: Who) -> u8 {
    FIRST_CLIENT + 1 + who.group * 10 + who.member
}

fn member(response: &JoinGroupResponse) -> Member {
    let protocol = response.protocol_name.as_ref().map(ToString::to_string);
    Member {
        id: response.member_id.to_string(),
        generation: response.generation_id,
        protocol: protocol.unwrap_or_default(),
        followers: response
            .members
            .iter()
            .map(|member| member.member_id.to_string())
            .collect(),
    }
}
