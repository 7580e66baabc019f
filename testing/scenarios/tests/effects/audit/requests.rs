//! Requests that several audit tests send.

use alter_client_quotas::request::{EntityData, EntryData, OpData};
use bytes::Bytes;
use protocol::messages::*;
use scenarios::{Fixture, TOPIC, offset_commit_request};

/// A value that must never be logged.
pub(super) const SECRET: &str = "7654321";

pub(super) fn commit_offset(fixture: &mut Fixture, group: &str) {
    let find = find_coordinator::FindCoordinatorRequest {
        coordinator_keys: vec![group.into()],
        ..Default::default()
    };
    fixture.send(4, &find);
    fixture.run_for_ms(1000);
    let request = offset_commit_request(group, TOPIC, 0);
    let coordinator = fixture.send(4, &find).coordinators[0].node_id;
    let member = usize::try_from(coordinator - 1).expect("a coordinator");
    let response = fixture.send_to(member, 7, &request);
    assert_eq!(response.topics[0].partitions[0].error_code, 0);
}

pub(super) fn quota_request(
    users: &[String],
    remove: bool,
) -> alter_client_quotas::AlterClientQuotasRequest {
    let entry = |user: &String| EntryData {
        entity: vec![EntityData {
            entity_type: "user".into(),
            entity_name: Some(user.as_str().into()),
        }],
        ops: vec![OpData {
            key: "producer_byte_rate".into(),
            value: SECRET.parse().expect("a number"),
            remove,
        }],
    };
    alter_client_quotas::AlterClientQuotasRequest {
        entries: users.iter().map(entry).collect(),
        validate_only: false,
    }
}

pub(super) fn scram_request(
    set: &[String],
    delete: &[&str],
) -> alter_user_scram_credentials::AlterUserScramCredentialsRequest {
    use alter_user_scram_credentials::*;
    let upsertion = |name: &String| ScramCredentialUpsertion {
        name: name.as_str().into(),
        mechanism: 1,
        iterations: 4096,
        salt: SECRET.into(),
        salted_password: Bytes::from_static(&[7; 32]),
    };
    let deletion = |name: &&str| ScramCredentialDeletion {
        name: (*name).into(),
        mechanism: 1,
    };
    AlterUserScramCredentialsRequest {
        upsertions: set.iter().map(upsertion).collect(),
        deletions: delete.iter().map(deletion).collect(),
    }
}
