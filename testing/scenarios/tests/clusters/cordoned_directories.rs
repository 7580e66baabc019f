//! Cordoned log directories (KIP-1066).

use std::time::Duration;

use protocol::ErrorCode;
use protocol::messages::describe_log_dirs::DescribeLogDirsRequest;
use scenarios::{BROKER_RESOURCE, Fixture, Layout, alter_log_dir_request};

const SETTLE_TIME: Duration = Duration::from_secs(5);

fn new_cluster(cordoned: &str) -> Fixture {
    let properties = format!("log.dirs=/data,/data2\ncordoned.log.dirs={cordoned}\n");
    Fixture::new(Layout::Combined(1), &properties)
}

fn start_cluster(cordoned: &str) -> Fixture {
    let mut fixture = new_cluster(cordoned);
    fixture.start_node(0);
    fixture.run_for(SETTLE_TIME);
    fixture
}

/// Sets `cordoned.log.dirs` dynamically, and returns the error code.
fn cordon(fixture: &mut Fixture, value: &str) -> i16 {
    let (error, _) = fixture.try_alter_config((BROKER_RESOURCE, "1"), "cordoned.log.dirs", value);
    fixture.run_for(SETTLE_TIME);
    error
}

/// Returns whether each directory is cordoned, and its number of replicas.
fn describe(fixture: &mut Fixture) -> Vec<(bool, usize)> {
    fixture.run_for(SETTLE_TIME);
    let response = fixture.send(5, &DescribeLogDirsRequest { topics: None });
    let directories = response.results.iter().map(|directory| {
        let counts = directory.topics.iter().map(|topic| topic.partitions.len());
        (directory.is_cordoned, counts.sum())
    });
    directories.collect()
}

#[test]
fn cordoned_directory_gets_no_new_replicas() {
    let mut fixture = start_cluster("/data");
    assert_eq!(fixture.try_create_topic(0, "first"), 0);
    assert_eq!(describe(&mut fixture), [(true, 0), (false, 1)]);
    assert_eq!(cordon(&mut fixture, "/data2"), 0);
    assert_eq!(fixture.try_create_topic(0, "second"), 0);
    assert_eq!(fixture.try_create_topic(0, "third"), 0);
    assert_eq!(describe(&mut fixture), [(false, 2), (true, 1)]);
    let request = alter_log_dir_request("second", &[0], "/data2");
    let response = fixture.send(2, &request);
    let error = response.results[0].partitions[0].error_code;
    assert_eq!(error, ErrorCode::InvalidReplicaAssignment.code());
}

#[test]
fn fully_cordoned_broker_gets_no_new_replicas_until_uncordoned() {
    let mut fixture = start_cluster("");
    assert_eq!(cordon(&mut fixture, "*"), 0);
    let error = fixture.try_create_topic(0, "first");
    assert_eq!(error, ErrorCode::InvalidReplicationFactor.code());
    assert_eq!(cordon(&mut fixture, ""), 0);
    assert_eq!(fixture.try_create_topic(0, "first"), 0);
    assert_eq!(describe(&mut fixture), [(false, 1), (false, 0)]);
}

#[test]
fn unknown_directory_cannot_be_cordoned() {
    let mut fixture = start_cluster("");
    for value in ["/other", "/data,/other", "*,/data"] {
        assert_eq!(
            cordon(&mut fixture, value),
            ErrorCode::InvalidRequest.code()
        );
    }
    assert_eq!(describe(&mut fixture), [(false, 0), (false, 0)]);
    let error = new_cluster("/other")
        .cluster
        .start(0)
        .expect_err("an invalid file");
    assert!(error.contains("is not in log.dirs"), "{error}");
}
