//! The requests of share groups and streams groups for the permission tests.

use protocol::messages::*;
use protocol::{ApiKey, ErrorCode};

use super::*;
use crate::permissions::ApiCheck;

/// Sends a request of `check.api`. Returns `false` if that is not one of these groups' APIs.
pub(crate) fn check_api(check: &mut ApiCheck<'_>) -> bool {
    let group_id = || GROUP.into();
    let group = ErrorCode::GroupAuthorizationFailed;
    macro_rules! send {
        ($module:ident::$request:ident { $($field:ident: $value:expr),* }) => {{
            let mut request = $module::$request::default();
            $(request.$field = $value;)*
            check.send(check.api.versions().highest, &request, group)
        }};
    }
    match check.api {
        ApiKey::ShareGroupHeartbeat => send!(share_group_heartbeat::ShareGroupHeartbeatRequest {
            group_id: group_id()
        }),
        ApiKey::ShareGroupDescribe => send!(share_group_describe::ShareGroupDescribeRequest {
            group_ids: vec![group_id()]
        }),
        ApiKey::ShareFetch => send!(share_fetch::ShareFetchRequest {
            group_id: Some(group_id())
        }),
        ApiKey::ShareAcknowledge => send!(share_acknowledge::ShareAcknowledgeRequest {
            group_id: Some(group_id())
        }),
        ApiKey::DescribeShareGroupOffsets => send!(
            describe_share_group_offsets::DescribeShareGroupOffsetsRequest {
                groups: vec![DescribeShareGroupOffsetsRequestGroup {
                    group_id: group_id(),
                    topics: None
                }]
            }
        ),
        ApiKey::AlterShareGroupOffsets => {
            send!(alter_share_group_offsets::AlterShareGroupOffsetsRequest {
                group_id: group_id()
            })
        }
        ApiKey::DeleteShareGroupOffsets => {
            send!(delete_share_group_offsets::DeleteShareGroupOffsetsRequest {
                group_id: group_id()
            })
        }
        ApiKey::StreamsGroupHeartbeat => {
            send!(streams_group_heartbeat::StreamsGroupHeartbeatRequest {
                group_id: group_id()
            })
        }
        ApiKey::StreamsGroupDescribe => {
            send!(streams_group_describe::StreamsGroupDescribeRequest {
                group_ids: vec![group_id()]
            })
        }
        _ => return check_state_api(check),
    }
    true
}

fn check_state_api(check: &mut ApiCheck<'_>) -> bool {
    macro_rules! send {
        ($module:ident::$request:ident) => {{
            let topics = vec![Default::default()];
            let mut request = $module::$request {
                group_id: GROUP.into(),
                topics,
            };
            request.topics[0].partitions.push(Default::default());
            check.send(0, &request, ErrorCode::ClusterAuthorizationFailed)
        }};
    }
    match check.api {
        ApiKey::InitializeShareGroupState => {
            send!(initialize_share_group_state::InitializeShareGroupStateRequest)
        }
        ApiKey::ReadShareGroupState => {
            send!(read_share_group_state::ReadShareGroupStateRequest)
        }
        ApiKey::WriteShareGroupState => {
            send!(write_share_group_state::WriteShareGroupStateRequest)
        }
        ApiKey::DeleteShareGroupState => {
            send!(delete_share_group_state::DeleteShareGroupStateRequest)
        }
        ApiKey::ReadShareGroupStateSummary => {
            send!(read_share_group_state_summary::ReadShareGroupStateSummaryRequest)
        }
        _ => return false,
    }
    true
}

#[test]
fn member_needs_read_on_the_topic() {
    let properties = format!(
        "{}{}",
        crate::permissions::AUTHORIZER,
        crate::permissions::ALLOW_IF_NO_ACL
    );
    let fixture = &mut start_queue(&properties, &ConfigSource::Unset, 2);
    let mut session = Session::new("a");
    session.fetch(fixture, 1);
    fixture.create_acls([allow_other_user((ACL_TOPIC, TOPIC))]);
    fixture.run_for_ms(1000);
    let denied = ErrorCode::TopicAuthorizationFailed.code();
    assert_eq!(session.acknowledge(fixture, (0, 0), ACCEPT), denied);
    let request = ShareFetchRequest {
        topics: Vec::new(),
        ..session.fetch_request(fixture, 1)
    };
    let partition = fixture
        .send(2, &request)
        .responses
        .remove(0)
        .partitions
        .remove(0);
    assert_eq!((partition.error_code, partition.records.len()), (denied, 0));
    assert_eq!(reset_to(fixture, 0), denied);
}
