//! A second process uses the ID of another node with different log directories, as happens when a
//! configuration is copied.

use std::time::Duration;

use environment_sim::Crash;
use protocol::messages::fetch::{FetchRequest, request as fetch};
use scenarios::{Fixture, Store, broker_id};

const CONTROLLER: usize = 0;
const BROKER: usize = 2;
const DUPLICATE: usize = 3;
/// The default of `broker.session.timeout.ms`.
const SESSION_TIMEOUT: Duration = Duration::from_secs(3);
const POLL_INTERVAL: Duration = Duration::from_millis(5);

/// Starts a controller, two brokers, and a second process with the ID of the last broker.
fn start_with_duplicate(seed: u64) -> Fixture {
    let mut fixture = Fixture::with_seed(seed, Store::Kraft.layout(4, 1), "");
    fixture.cluster.copy_node_id(DUPLICATE, BROKER);
    for member in [CONTROLLER, 1, BROKER] {
        fixture.start_node(member);
    }
    assert!(wait_for_owner(
        &mut fixture,
        BROKER,
        Duration::from_secs(20)
    ));
    fixture.start_node(DUPLICATE);
    fixture
}

/// Returns the node that holds the unfenced registration for the duplicated ID.
fn id_owner(fixture: &Fixture) -> Option<usize> {
    let controller = fixture.cluster.controller(CONTROLLER)?;
    let image = controller.image();
    let registered = image.broker(broker_id(BROKER)).filter(|it| !it.fenced)?;
    let host = &registered.endpoints.first()?.host;
    [BROKER, DUPLICATE]
        .into_iter()
        .find(|member| **host == *format!("n{}", member + 1))
}

/// Runs until `member` owns the ID. Returns `false` on timeout.
fn wait_for_owner(fixture: &mut Fixture, member: usize, limit: Duration) -> bool {
    let is_owner = |it: &mut Fixture| id_owner(it) == Some(member);
    let elapsed = fixture.poll(POLL_INTERVAL, limit, is_owner);
    elapsed.is_some_and(|it| it < limit)
}

#[test]
fn running_broker_keeps_id_despite_disconnects_and_pauses() {
    for seed in 0..5 {
        let mut fixture = start_with_duplicate(seed);
        let (controller, broker) = (
            fixture.cluster.process(CONTROLLER),
            fixture.cluster.process(BROKER),
        );
        for round in 0..20 {
            match round % 5 {
                0 => fixture.pause(BROKER, SESSION_TIMEOUT / 2),
                _ => fixture.cluster.simulation.break_links(controller, broker),
            }
            for _ in 0..100 {
                fixture.run_for(POLL_INTERVAL);
                assert_ne!(id_owner(&fixture), Some(DUPLICATE), "seed {seed}, {round}");
            }
        }
        assert!(wait_for_owner(&mut fixture, BROKER, SESSION_TIMEOUT));
    }
}

#[test]
fn restarted_broker_regains_id_before_duplicate_can_take_it() {
    for seed in 0..5 {
        let mut fixture = start_with_duplicate(seed);
        fixture.cluster.crash(BROKER, Crash::Process);
        fixture.run_for_ms(100);
        fixture.start_node(BROKER);
        let is_immediate = wait_for_owner(&mut fixture, BROKER, SESSION_TIMEOUT / 3);
        assert!(is_immediate, "seed {seed}");
        fixture.run_for_secs(1);
        fixture.cluster.crash(BROKER, Crash::Process);
        let is_early = wait_for_owner(&mut fixture, DUPLICATE, SESSION_TIMEOUT / 2);
        assert!(!is_early, "seed {seed}");
        assert!(
            wait_for_owner(&mut fixture, DUPLICATE, SESSION_TIMEOUT),
            "seed {seed}"
        );
    }
}

#[test]
fn second_controller_with_id_of_voter_gets_no_log() {
    let (nodes, voters) = (4, 3);
    let mut fixture = Fixture::new(scenarios::Layout::Mixed { nodes, voters }, "");
    (0..voters).for_each(|member| fixture.start_node(member));
    fixture.run_for_secs(10);
    let former_disk = fixture.disk(2).copy();
    fixture.stop_node(2);
    let properties = "process.roles=controller\nnode.id=3\nlisteners=CONTROLLER://n4:9093\n\
                      controller.listener.names=CONTROLLER\nlog.dirs=/data\n\
                      controller.quorum.voters=1@n1:9093,2@n2:9093,3@n3:9093\n";
    fixture.cluster.replace_properties(DUPLICATE, properties);
    fixture.start_node(DUPLICATE);
    fixture.run_for_secs(30);
    assert!(fixture.controller(DUPLICATE).image().brokers().is_empty());

    // The voter is replaced, and its former disk returns at the other address.
    fixture.cluster.crash(DUPLICATE, Crash::Process);
    fixture.disk(DUPLICATE).restore(&former_disk);
    fixture.disk(2).wipe();
    fixture.start_node(2);
    fixture.run_for_secs(30);
    fixture.create_topic("late", 1, &[]);
    fixture.start_node(DUPLICATE);
    fixture.run_for_secs(30);
    assert!(
        fixture
            .controller(DUPLICATE)
            .image()
            .topic("late")
            .is_none()
    );

    // The next leader has never heard from the real voter.
    (0..voters).for_each(|member| fixture.cluster.crash(member, Crash::Process));
    (0..2).for_each(|member| fixture.start_node(member));
    fixture.run_for_secs(30);
    let leader = fixture.active_controller();
    fixture.cluster.crash(1 - leader, Crash::Process);
    fixture.run_for_secs(10);
    assert!(!fixture.controller(leader).is_active());
}

#[test]
fn known_voter_counts_although_leader_cannot_connect_to_it() {
    let (nodes, voters) = (3, 3);
    let mut fixture = Fixture::start_new(scenarios::Layout::Mixed { nodes, voters }, "");
    (0..voters).for_each(|member| fixture.cluster.crash(member, Crash::Process));
    (0..2).for_each(|member| fixture.start_node(member));
    fixture.run_for_secs(10);
    let leader = fixture.active_controller();
    let [from, to] = [leader, 2].map(|it| fixture.cluster.process(it));
    fixture.cluster.simulation.block_connections(from, to);
    fixture.start_node(2);
    fixture.run_for_secs(10);
    fixture.cluster.crash(1 - leader, Crash::Process);
    fixture.run_for_secs(10);
    assert!(fixture.controller(leader).is_active());
}

/// A Kafka controller exits if its fetch fails with `INVALID_REQUEST`.
#[test]
fn unconfirmed_voter_gets_error_that_kafka_retries() {
    let (nodes, voters) = (3, 3);
    let mut fixture = Fixture::new(scenarios::Layout::Mixed { nodes, voters }, "");
    fixture.start_nodes();
    fixture.run_for_secs(10);
    let leader = fixture.active_controller();
    let mut request = FetchRequest {
        max_wait_ms: 1,
        ..Default::default()
    };
    request.replica_state.replica_id = broker_id((leader + 1) % voters).0;
    request.topics.push(fetch::FetchTopic {
        topic_id: metadata::internal_topics::CLUSTER_METADATA_ID,
        partitions: vec![fetch::FetchPartition {
            replica_directory_id: types::Uuid::from_u128(999),
            current_leader_epoch: 0,
            last_fetched_epoch: 0,
            ..Default::default()
        }],
        ..Default::default()
    });
    let fenced = fixture.send_to((leader, 9093), 17, &request);
    request.topics[0].partitions[0].current_leader_epoch = fenced.responses[0].partitions[0]
        .current_leader
        .leader_epoch;
    let response = fixture.send_to((leader, 9093), 17, &request);
    assert_eq!(
        response.responses[0].partitions[0].error_code,
        protocol::ErrorCode::InvalidVoterKey.code()
    );
}
