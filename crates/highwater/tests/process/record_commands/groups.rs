//! Tests of `consume --group` and of the `group` commands.

use super::*;

/// Returns the remaining broker of two, just after the other has stopped. The group `billing` has
/// offsets in the topic `online`, and in `split`, which has an offline partition.
pub(super) fn start_cluster_with_stopped_broker() -> TestBroker {
    let port = nodes::free_port();
    let quorum = format!(
        "listener.security.protocol.map=CLIENTS:PLAINTEXT,CONTROLLER:PLAINTEXT\n\
         controller.listener.names=CONTROLLER\n\
         controller.quorum.voters=1@127.0.0.1:{port}\n"
    );
    let broker = TestBroker::start_with(&format!(
        "{quorum}process.roles=broker,controller\n\
         listeners=CLIENTS://127.0.0.1:0,CONTROLLER://127.0.0.1:{port}"
    ));
    broker.create_hourly_topic("online", 2);
    broker.run("group reset-offsets billing --topic online --to 0");
    let second = TestBroker::start_with(&format!("{quorum}process.roles=broker\nnode.id=2"));
    broker.run("topic create split --partitions 2 --replication-factor 1");
    broker.run("group reset-offsets billing --topic split --to 0");
    second.0.stop(Signal::TERM);
    wait_until("a partition is offline", || {
        broker.run("topic list").contains("without a leader")
    });
    broker
}

#[test]
fn group_consumes_and_resets_several_topics() {
    let broker = TestBroker::start();
    broker.create_hourly_topic("a", 3);
    broker.create_hourly_topic("b", 4);
    let consume = |options| broker.consume(&format!("a b a -f %t%s\\n {options}"));
    assert_eq!(consume("--offset -1 -e"), "a2 b3");
    assert_eq!(consume("-g billing --until 2"), "a0 a1 b0 b1");
    assert_eq!(consume("-g billing --until 1"), "");
    assert_eq!(consume("-g billing -e"), "a2 b2 b3");

    broker.run("group reset-offsets billing --all-topics --to 2020-01-01T01:30:00Z");
    broker.run("group reset-offsets billing --topic b --shift-by -1");
    broker.run("group reset-offsets billing --topic a --topic b --to earliest --dry-run");
    // Offset 4 exists only in `b`, so neither topic is reset.
    broker.assert_fails(
        "group reset-offsets billing --all-topics --to 4",
        "",
        REJECTED,
        "a-0",
    );
    assert_eq!(consume("-g billing -e"), "a2 b1 b2 b3");
}

#[test]
fn reset_of_active_group_is_rejected() {
    let broker = TestBroker::start();
    broker.create_hourly_topic("orders", 1);
    let mut member = broker.spawn("consume orders -g billing --from-beginning --max 2");
    let mut printed = BufReader::new(member.stdout.take().expect("piped"));
    printed
        .read_line(&mut String::new())
        .expect("the first record");
    let reset = "group reset-offsets billing --topic orders --to earliest";
    broker.assert_fails(reset, "", REJECTED, "has 1 active member");
    broker.run_successfully("produce orders", "last\n");
    assert!(member.wait().expect("it exits").success());
    broker.run(reset);
}

#[test]
fn range_resets_committed_offset_beyond_end() {
    let broker = TestBroker::start();
    broker.create_hourly_topic("orders", 2);
    broker.run("group reset-offsets billing --topic orders --to 0");
    let commit = OffsetCommitRequest {
        group_id: "billing".into(),
        generation_id_or_member_epoch: -1,
        topics: vec![OffsetCommitRequestTopic {
            name: "orders".into(),
            partitions: vec![OffsetCommitRequestPartition {
                committed_offset: 1000,
                ..Default::default()
            }],
            ..Default::default()
        }],
        ..Default::default()
    };
    broker.call_until_accepted(8, &commit, |response| {
        response.topics[0].partitions[0].error_code
    });
    let (values, warning) = broker.run_successfully("consume orders -g billing --until end", "");
    assert_eq!(values, "0\n1\n");
    assert!(warning.contains("offset 1000 is out of range"), "{warning}");
}

#[test]
fn commit_is_retried_while_coordinator_restarts() {
    let port = nodes::free_port();
    let mut broker = TestBroker::start_with(&format!("listeners=CLIENTS://127.0.0.1:{port}"));
    // The records fit in one fetch response, but not in the pipe.
    broker.create_filled_topic("orders", 500);
    let consume = "consume orders -g billing --until latest";
    let (child, stdout) = broker.spawn_until_output(consume);
    broker.0.kill();
    // Depending on when its next commit is due, the member may pause until the node is back.
    let reader = std::thread::spawn(move || stdout.lines().count());
    broker.0.restart();
    assert_eq!(reader.join().expect("the output"), 500);
    assert_exits_with(child, 0, "");
    assert_eq!(broker.run(consume), "");
}

#[test]
fn offline_partition_is_reported_after_others_are_read() {
    let broker = start_cluster_with_stopped_broker();
    let output = broker.run_with_input("consume online split -g billing --timeout 1", "");
    let stderr = String::from_utf8_lossy(&output.stderr);
    assert_eq!(output.stdout, b"0\n1\n", "{stderr}");
    assert_eq!(output.status.code(), Some(FAILED), "{stderr}");
    assert!(stderr.contains("LEADER_NOT_AVAILABLE"), "{stderr}");
}

#[test]
fn reset_of_all_topics_selects_only_committed_partitions() {
    let broker = TestBroker::start();
    broker.run("topic create orders --partitions 2");
    broker.run_successfully("produce orders -p 0", "a\n");
    broker.run("group reset-offsets billing --topic orders -p 0 --to 0");
    let shift = "group reset-offsets billing --all-topics --shift-by 1";
    assert_eq!(broker.run(shift).matches("orders").count(), 1);
    broker.assert_fails(shift, "", REJECTED, "Use a smaller --shift-by");
}

#[test]
fn offsets_of_empty_group_id_can_be_reset() {
    let broker = TestBroker::start();
    broker.create_hourly_topic("orders", 1);
    let table = broker.run("group reset-offsets '' --topic orders --to latest");
    assert!(table.ends_with(" 1\n"), "{table}");
}

#[test]
fn group_list_succeeds_just_after_broker_has_stopped() {
    let broker = start_cluster_with_stopped_broker();
    let groups = broker.run("group list --request-timeout 2");
    assert!(groups.contains("billing"), "{groups}");
}

#[test]
fn group_list_warns_if_offsets_cannot_be_fetched() {
    let broker = TestBroker::start_with(
        "authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer\n\
         allow.everyone.if.no.acl.found=true",
    );
    broker.create_hourly_topic("orders", 2);
    broker.run("group reset-offsets billing --topic orders --to 0");
    broker.run("acl add owner read group:billing");
    wait_until("the ACL is listed", || {
        broker.run("acl list").contains("billing")
    });
    let (groups, warnings) = broker.run_successfully("group list", "");
    assert!(groups.contains("billing"), "{groups}");
    assert!(
        warnings.contains("the lag of 1 group is unknown"),
        "{warnings}"
    );
}

#[test]
fn failed_last_commit_is_reported() {
    let mut broker = TestBroker::start();
    broker.create_filled_topic("orders", 500);
    // Loads the coordinator, which can take longer than the consumer's request timeout.
    broker.run("group reset-offsets billing --topic orders --to 0");
    let consume = "consume orders -g billing --until latest --request-timeout 3";
    let (child, stdout) = broker.spawn_until_output(consume);
    broker.0.kill();
    assert!(stdout.lines().count() > 0);
    assert_exits_with(child, FAILED, "the last offsets could not be committed");
}
