//! The format of classic groups: record type 2.

use std::sync::Arc;

use bytes::Bytes;
use codec::{DecodeError, EncodeError, Reader, Text};
use group_core::{
    Generation, GroupId, GroupMetadata, GroupRecord, InstanceId, MemberId, MemberMetadata,
};
use protocol::Message;
use protocol::records::group::group_metadata::{
    GroupMetadataKey, GroupMetadataValue, MemberMetadata as WireMember,
};
use protocol::records::{decode_value, encode_key, encode_value};
use types::Timestamp;

use super::EncodedRecord;

/// Version in which GroupMetadata values are written.
const GROUP_METADATA_VERSION: i16 = 3;

pub(super) fn encode(
    group: &GroupId,
    value: Option<&GroupMetadata>,
) -> Result<EncodedRecord, EncodeError> {
    let key = GroupMetadataKey {
        group: Text::from(group.as_str()),
    };
    let value = value.map(|value| encode_value(&group_value(value), GROUP_METADATA_VERSION));
    Ok((encode_key(&key)?, value.transpose()?))
}

pub(super) fn decode(key: &mut Reader, value: Option<Bytes>) -> Result<GroupRecord, DecodeError> {
    let key = GroupMetadataKey::decode(key, 0)?;
    let value = value.map(decode_value::<GroupMetadataValue>).transpose()?;
    Ok(GroupRecord::Group {
        group: (&*key.group).into(),
        value: value.map(group_metadata),
    })
}

fn group_value(value: &GroupMetadata) -> GroupMetadataValue {
    let members = value.members.iter().map(|member| WireMember {
        member_id: Text::from(member.member.as_str()),
        group_instance_id: member
            .instance_id
            .as_ref()
            .map(|instance| Text::from(instance.as_str())),
        client_id: Text::from(&*member.client_id),
        client_host: Text::from(&*member.client_host),
        rebalance_timeout: member.rebalance_timeout_ms,
        session_timeout: member.session_timeout_ms,
        subscription: member.subscription.clone(),
        assignment: member.assignment.clone(),
    });
    GroupMetadataValue {
        protocol_type: Text::from(&*value.protocol_type),
        generation: value.generation.0,
        protocol: value.protocol.as_deref().map(Text::from),
        leader: value
            .leader
            .as_ref()
            .map(|leader| Text::from(leader.as_str())),
        current_state_timestamp: value.current_state_timestamp.0,
        members: members.collect(),
    }
}

fn group_metadata(value: GroupMetadataValue) -> GroupMetadata {
    let members = value.members.into_iter().map(|member| MemberMetadata {
        member: MemberId::new(&member.member_id),
        instance_id: member
            .group_instance_id
            .map(|instance| InstanceId::new(&instance)),
        client_id: Arc::from(&*member.client_id),
        client_host: Arc::from(&*member.client_host),
        rebalance_timeout_ms: member.rebalance_timeout,
        session_timeout_ms: member.session_timeout,
        // Copy the bytes, because a slice would keep the whole batch in memory.
        subscription: Bytes::copy_from_slice(&member.subscription),
        assignment: Bytes::copy_from_slice(&member.assignment),
    });
    GroupMetadata {
        protocol_type: Arc::from(&*value.protocol_type),
        generation: Generation(value.generation),
        protocol: value.protocol.map(|protocol| Arc::from(&*protocol)),
        leader: value.leader.map(|leader| MemberId::new(&leader)),
        current_state_timestamp: Timestamp(value.current_state_timestamp),
        members: members.collect(),
    }
}
