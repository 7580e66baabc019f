//! Opens many connections, each of which is the only member of its own group.

use bytes::Bytes;
use codec::Text;
use conformance::Failure;
use conformance::clients::wire::Connection;
use conformance::harness::cluster::{Cluster, Layout, NewTopic, until};
use protocol::messages::heartbeat::HeartbeatRequest;
use protocol::messages::join_group::{JoinGroupRequest, JoinGroupRequestProtocol};
use protocol::messages::sync_group::SyncGroupRequest;

use super::{STEP_TIMEOUT, measure_restarts, print_memory, run_step};
use crate::brokers::highwater;
use crate::requests::{open_connections, produce_with_retries, single_record};

const CLIENTS: usize = 10_000;
const TOPIC: &str = "clients";
/// The last JoinGroup version that does not require a second request with a member ID.
const JOIN_GROUP_VERSION: i16 = 3;

pub(super) fn run() -> Result<(), Failure> {
    println!(
        "one broker, {CLIENTS} connections and groups; a start ends when all members were found"
    );
    let layout = Layout::combined(1).with_setting("group.initial.rebalance.delay.ms=0");
    let mut cluster = Cluster::start(&highwater(), &layout)?;
    cluster
        .admin()
        .create_topic(&NewTopic::auto_assigned(TOPIC, 1, 1))?;
    until(STEP_TIMEOUT, "groups have a coordinator", || {
        cluster.admin().coordinator("any").map(Some)
    })?;
    let mut open = run_step("connect", || {
        open_connections(&cluster.bootstrap(), CLIENTS)
    })?;
    let batch = single_record(b"a record");
    run_step("a record from each", || {
        open.iter_mut()
            .try_for_each(|it| produce_with_retries(it, TOPIC, 0, &batch))
    })?;
    let heartbeats: Vec<_> = run_step("join", || {
        open.iter_mut()
            .enumerate()
            .map(|(number, it)| join_group(it, number))
            .collect()
    })?;
    print_memory(&cluster)?;
    measure_restarts(
        &mut cluster,
        |_| Ok(()),
        |cluster| {
            let mut connection = Connection::open(&cluster.bootstrap())?;
            heartbeats.iter().try_for_each(|heartbeat| {
                until(STEP_TIMEOUT, "a member is in its group", || {
                    check_error_code(connection.call(JOIN_GROUP_VERSION, heartbeat)?.error_code)
                        .map(Some)
                })
            })
        },
    )
}

/// Joins a new group and returns the member's Heartbeat request.
fn join_group(connection: &mut Connection, number: usize) -> Result<HeartbeatRequest, Failure> {
    let group_id = Text::from(format!("group-{number}"));
    let join = JoinGroupRequest {
        group_id: group_id.clone(),
        session_timeout_ms: 600_000,
        rebalance_timeout_ms: 600_000,
        protocol_type: Text::from("scale"),
        protocols: vec![JoinGroupRequestProtocol {
            name: Text::from("alone"),
            metadata: Bytes::new(),
        }],
        ..JoinGroupRequest::default()
    };
    let joined = connection.call(JOIN_GROUP_VERSION, &join)?;
    check_error_code(joined.error_code)?;
    let (generation_id, member_id) = (joined.generation_id, joined.member_id);
    let sync = SyncGroupRequest {
        group_id: group_id.clone(),
        generation_id,
        member_id: member_id.clone(),
        ..SyncGroupRequest::default()
    };
    check_error_code(connection.call(JOIN_GROUP_VERSION, &sync)?.error_code)?;
    Ok(HeartbeatRequest {
        group_id,
        generation_id,
        member_id,
        ..HeartbeatRequest::default()
    })
}

fn check_error_code(error_code: i16) -> Result<(), Failure> {
    match error_code {
        0 => Ok(()),
        code => Err(format!("error {code}")),
    }
}
