//! The voters of a running quorum are added, removed and replaced.

mod addresses;
mod careless_operator;
mod earlier_release;
mod moved_log;
mod recovery;
mod second_quorum;
pub(crate) mod steps;

use environment_sim::Crash;
use node::InitialVoters;
use protocol::ErrorCode;
use protocol::messages::create_topics::CreateTopicsRequest;
use scenarios::{Fixture, Layout, PendingRequest, broker_id, create_topic_request};
use types::Uuid;

use steps::{
    Rejection, add_request, add_voter, directory_id, joining_properties, offline_node,
    remove_request, remove_voter, replace_disk, send_add, send_remove, set_kraft_version,
    start_dynamic, start_static, voter_ids, wait_for_leader,
};

const SNAPSHOTS: &str = "metadata.log.max.record.bytes.between.snapshots=1000\n";
const AUTO_JOIN: &str = "controller.quorum.auto.join.enable=true\n";

#[track_caller]
fn assert_rejected(result: Result<(), Rejection>, code: ErrorCode, text: &str) {
    let (actual, message) = result.expect_err(text);
    assert!(
        actual == code && message.contains(text),
        "{actual}: {message}"
    );
}

#[test]
fn quorum_grows_from_one_voter_and_replaces_it() {
    for (seed, properties) in [(1, ""), (2, SNAPSHOTS)] {
        let mut fixture = start_static(seed, 4, 1, properties);
        assert_rejected(
            add_voter(&mut fixture, 1),
            ErrorCode::UnsupportedVersion,
            "kraft.version",
        );
        assert_eq!(set_kraft_version(&mut fixture, 1), Ok(()));
        assert_rejected(
            remove_voter(&mut fixture, 0),
            ErrorCode::InvalidRequest,
            "last voter",
        );
        for member in 1..4 {
            assert_eq!(add_voter(&mut fixture, member), Ok(()));
        }
        assert_eq!(remove_voter(&mut fixture, 0), Ok(()));
        assert_ne!(wait_for_leader(&mut fixture), 0);
        for member in 0..4 {
            fixture.cluster.crash(member, Crash::Machine);
        }
        // The first node's file still names it as the only voter.
        for member in 0..4 {
            fixture.start_node(member);
        }
        assert_ne!(wait_for_leader(&mut fixture), 0);
        assert_eq!(voter_ids(&fixture), [2, 3, 4]);
        assert_eq!(fixture.try_create_topic(0, "later"), 0);
        fixture.wait_for_acks(20);
        fixture.assert_no_records_lost();
    }
}

#[test]
fn upgrade_needs_every_voter_and_cannot_be_reverted() {
    let mut fixture = start_static(3, 3, 3, "");
    let standby = (wait_for_leader(&mut fixture) + 1) % 3;
    fixture.cluster.crash(standby, Crash::Process);
    let text = format!("changes of the voters: {}.", broker_id(standby).0);
    assert_rejected(
        set_kraft_version(&mut fixture, 1),
        ErrorCode::InvalidUpdateVersion,
        &text,
    );
    fixture.start_node(standby);
    fixture.run_for_ms(2_000);
    assert_eq!(set_kraft_version(&mut fixture, 1), Ok(()));
    assert_rejected(
        set_kraft_version(&mut fixture, 0),
        ErrorCode::InvalidUpdateVersion,
        "static again",
    );
}

#[test]
fn invalid_changes_are_rejected_without_effect() {
    let mut fixture = start_dynamic(4, 5, 3, "");
    assert_rejected(
        add_voter(&mut fixture, 1),
        ErrorCode::DuplicateVoter,
        "already a voter",
    );
    assert_rejected(
        remove_voter(&mut fixture, 3),
        ErrorCode::VoterNotFound,
        "not a voter",
    );
    let valid = add_request(&fixture, 3);
    let mut check =
        |change: fn(&mut protocol::messages::add_raft_voter::AddRaftVoterRequest), code, text| {
            let mut request = valid.clone();
            change(&mut request);
            assert_rejected(send_add(&mut fixture, &request), code, text);
        };
    check(
        |it| it.cluster_id = Some("x".into()),
        ErrorCode::InconsistentClusterId,
        "another cluster",
    );
    check(
        |it| it.voter_id = -1,
        ErrorCode::InvalidRequest,
        "not a valid voter",
    );
    check(
        |it| it.listeners.clear(),
        ErrorCode::InvalidRequest,
        "no listener named CONTROLLER",
    );
    check(
        |it| it.listeners[0].host = "a\nb".into(),
        ErrorCode::InvalidRequest,
        "printable",
    );
    check(
        |it| it.listeners[0].port = 1,
        ErrorCode::RequestTimedOut,
        "n4:1 refuses connections",
    );
    check(
        |it| it.listeners[0].host = "n5".into(),
        ErrorCode::RequestTimedOut,
        "is another node",
    );

    let active = wait_for_leader(&mut fixture);
    let (dead, live) = ((active + 1) % 3, (active + 2) % 3);
    fixture.cluster.crash(dead, Crash::Process);
    let removal = remove_request(&fixture, live);
    let first = fixture.begin_send((active, 9093), 0, &removal);
    fixture.run_for_ms(100);
    assert_rejected(
        add_voter(&mut fixture, 3),
        ErrorCode::RequestTimedOut,
        "in progress",
    );
    fixture.wait_until("the first request fails", |_| first.is_finished());
    assert_rejected(
        remove_voter(&mut fixture, live),
        ErrorCode::RequestTimedOut,
        "lose its majority",
    );
    assert_eq!(voter_ids(&fixture), [1, 2, 3]);
    assert_eq!(remove_voter(&mut fixture, dead), Ok(()));
}

#[test]
fn replaced_disk_votes_only_after_a_membership_change() {
    for removes_first in [false, true] {
        let mut fixture = start_dynamic(5, 3, 3, "");
        let standby = (wait_for_leader(&mut fixture) + 1) % 3;
        let old = remove_request(&fixture, standby);
        if removes_first {
            assert_eq!(send_remove(&mut fixture, &old), Ok(()));
        }
        replace_disk(&mut fixture, standby);
        fixture.run_for_ms(5_000);
        if !removes_first {
            assert_rejected(
                add_voter(&mut fixture, standby),
                ErrorCode::DuplicateVoter,
                "remove it first",
            );
            let live = 3 - wait_for_leader(&mut fixture) - standby;
            assert_rejected(
                remove_voter(&mut fixture, live),
                ErrorCode::RequestTimedOut,
                "lose its majority",
            );
            assert_eq!(send_remove(&mut fixture, &old), Ok(()));
        }
        assert_eq!(add_voter(&mut fixture, standby), Ok(()));
        let active = wait_for_leader(&mut fixture);
        fixture.cluster.crash(active, Crash::Process);
        assert_ne!(wait_for_leader(&mut fixture), active);
        fixture.wait_for_acks(20);
        fixture.assert_no_records_lost();
    }
}

#[test]
fn controllers_join_automatically_but_not_after_their_removal() {
    let mut fixture = start_dynamic(6, 3, 1, AUTO_JOIN);
    fixture.wait_until("all have joined", |it| voter_ids(it) == [1, 2, 3]);
    fixture.run_for_ms(1_000);
    replace_disk(&mut fixture, 2);
    fixture.run_for_ms(10_000);
    assert_eq!(
        remove_voter(&mut fixture, 2),
        Ok(()),
        "the new disk is the voter"
    );
    fixture.run_for_ms(10_000);
    assert_eq!(voter_ids(&fixture), [1, 2]);
}

/// Requests a topic and a change of the voters from `member`, without waiting. Returns the topic's
/// request.
fn request_changes(
    fixture: &mut Fixture,
    via: usize,
    subject: usize,
    topic: &str,
) -> PendingRequest<CreateTopicsRequest> {
    if voter_ids(fixture).contains(&broker_id(subject).0) {
        let request = remove_request(fixture, subject);
        fixture.begin_send(via, 0, &request);
    } else {
        let request = add_request(fixture, subject);
        fixture.begin_send(via, 1, &request);
    }
    let request = create_topic_request(topic, 1, 1);
    fixture.begin_send(via, 7, &request)
}

fn run_history(seed: u64) -> usize {
    const NODES: usize = 5;
    let properties = if seed.is_multiple_of(2) {
        SNAPSHOTS
    } else {
        ""
    };
    let mut fixture = start_dynamic(seed, NODES, 3, properties);
    fixture.run_for_ms(1_000);
    for member in 0..NODES {
        let properties = joining_properties(member, NODES) + properties;
        fixture.cluster.replace_properties(member, &properties);
    }
    let mut random = fixture.cluster.simulation.random().fork(1);
    let (mut topics, mut voter_sets) = (Vec::new(), vec![voter_ids(&fixture)]);
    for round in 0..25 {
        let [via, subject, victim] =
            [(); 3].map(|()| usize::try_from(random.below(5)).expect("small"));
        let name = format!("topic-{round}");
        topics.push((request_changes(&mut fixture, via, subject, &name), name));
        fixture.run_for_ms(random.below(600));
        match random.below(4) {
            0 if fixture.cluster.controller(victim).is_some() => {
                fixture.cluster.crash(victim, Crash::Machine)
            }
            1 => {
                for other in (0..NODES).filter(|it| *it != victim) {
                    fixture.disconnect_one_way(victim, other);
                }
            }
            _ => repair(&mut fixture),
        }
        fixture.run_for_ms(random.below(2_000));
        voter_sets.extend(Some(voter_ids(&fixture)).filter(|it| !it.is_empty()));
    }
    repair(&mut fixture);
    fixture.run_for_ms(10_000);
    for (request, name) in topics {
        let response = request.response();
        if response.is_some_and(|it| it.topics[0].error_code == 0) {
            for member in 0..NODES {
                let image = fixture.controller(member).image();
                let has_topic = image.topics().iter().any(|it| it.name.as_str() == name);
                assert!(has_topic, "seed {seed}: node {member} lacks {name}");
            }
        }
    }
    fixture.wait_for_acks(20);
    fixture.assert_no_records_lost();
    voter_sets.dedup();
    voter_sets.len() - 1
}

fn repair(fixture: &mut Fixture) {
    fixture.heal();
    fixture.start_nodes();
}

#[test]
#[ignore = "slow"]
fn voters_change_amid_crashes_and_partitions() {
    let changes: usize = (0..8)
        .inspect(|seed| println!("seed {seed}"))
        .map(run_history)
        .sum();
    assert!(changes > 30, "only {changes} changes");
}

#[test]
fn dynamic_quorum_is_described_in_every_version() {
    let mut fixture = start_dynamic(9, 4, 3, "");
    let request = steps::describe_request();
    for version in 0..=2 {
        let response = fixture.send(version, &request);
        let voters = &response.topics[0].partitions[0].current_voters;
        let has_directory = voters[0].replica_directory_id == directory_id(&fixture, 0);
        assert_eq!((voters.len(), has_directory), (3, version == 2));
    }
}

#[test]
fn removed_leader_does_not_join_again() {
    let mut fixture = start_dynamic(10, 3, 1, AUTO_JOIN);
    fixture.wait_until("all have joined", |it| voter_ids(it) == [1, 2, 3]);
    fixture.run_for_ms(1_000);
    assert_eq!(
        (wait_for_leader(&mut fixture), remove_voter(&mut fixture, 0)),
        (0, Ok(()))
    );
    fixture.run_for_ms(10_000);
    assert_eq!(voter_ids(&fixture), [2, 3]);
}

#[test]
fn broker_with_ids_of_voter_does_not_count_towards_majority() {
    for (seed, start) in (11..).zip([start_static, start_dynamic]) {
        println!("seed {seed}");
        let mut fixture = start(seed, 3, 3, "");
        let active = wait_for_leader(&mut fixture);
        let (broker, third) = ((active + 1) % 3, (active + 2) % 3);
        fixture.stop_node(broker);
        let listener = format!("listeners=PLAINTEXT://n{}:9092", broker + 1);
        let properties = joining_properties(broker, 3) + "process.roles=broker\n" + &listener;
        fixture.cluster.replace_properties(broker, &properties);
        fixture.start_node(broker);
        fixture.wait_until("the broker", |it| it.broker(broker).has_started());
        fixture.create_topic("orders", 1, &[]);
        fixture.run_for_secs(2);
        let active = wait_for_leader(&mut fixture);
        let response = fixture.send_to((active, 9093), 2, &steps::describe_request());
        let quorum = &response.topics[0].partitions[0];
        let voters = quorum.current_voters.iter();
        let behind = voters.filter(|it| it.log_end_offset < quorum.high_watermark);
        assert_eq!(
            Vec::from_iter(behind.map(|it| it.replica_id)),
            [broker_id(broker).0]
        );
        fixture.cluster.crash(third, Crash::Process);
        fixture.wait_until("a resignation", |it| it.find_active_controller().is_none());
    }
}

#[test]
fn unformatted_voters_adopt_cluster_id_of_formatted_ones() {
    for formatted in [0..1, 1..3, 2..3] {
        let mut fixture = Fixture::new(Layout::Combined(3), "");
        for member in formatted {
            let properties = format!("node.id={}\nlog.dirs=/data", member + 1);
            let (config, environment) = offline_node(&mut fixture, member, &properties);
            let cluster_id = Uuid::from_u128(2_000).to_string();
            node::format_storage(
                &config,
                &environment,
                &cluster_id,
                &InitialVoters::None,
                false,
            )
            .unwrap();
        }
        fixture.start();
        assert!((0..3).all(|member| fixture.is_serving(member)));
    }
}
