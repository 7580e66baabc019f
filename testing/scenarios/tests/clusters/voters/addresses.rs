//! Only addresses that lead to their controller enter the voter set.

use environment::Endpoint;
use environment_sim::Crash;
use node::{InitialController, InitialVoters};
use protocol::ErrorCode;
use protocol::messages::describe_quorum::response::Node;
use protocol::messages::unregister_controller::UnregisterControllerRequest;
use scenarios::{Fixture, Layout, broker_id};
use types::Uuid;

use super::assert_rejected;
use super::steps::{
    describe_request, joining_properties, offline_node, set_kraft_version, start_dynamic,
    start_static, wait_for_leader,
};

fn advertise(fixture: &mut Fixture, member: usize, address: &str) {
    let host = format!("n{}", member + 1);
    let listeners = format!("advertised.listeners=PLAINTEXT://{host}:9092,CONTROLLER://{address}");
    fixture.stop_node(member);
    fixture.cluster.configure(member, &listeners);
    fixture.start_node(member);
    fixture.run_for_secs(3);
}

/// Restarts active controllers until `member` is elected.
fn elect(fixture: &mut Fixture, member: usize) {
    fixture.wait_until("the wanted leader", |fixture| {
        let active = wait_for_leader(fixture);
        if active != member {
            fixture.cluster.crash(active, Crash::Process);
            wait_for_leader(fixture);
            fixture.start_node(active);
            fixture.run_for_secs(3);
        }
        active == member
    });
}

#[test]
fn quorum_with_unusable_address_stays_static() {
    let mut fixture = start_static(1, 3, 3, "");
    for address in ["n1:1", "n2:9093", "n3:9093", "localhost:9093"] {
        advertise(&mut fixture, 0, address);
        for leader in [1, 0] {
            elect(&mut fixture, leader);
            let result = set_kraft_version(&mut fixture, 1);
            let text = format!("controller 1: {address}");
            assert_rejected(result, ErrorCode::InvalidUpdateVersion, &text);
        }
    }
    advertise(&mut fixture, 0, "n1:9093");
    assert_eq!(set_kraft_version(&mut fixture, 1), Ok(()));
}

#[test]
fn unusable_address_does_not_replace_recorded_one() {
    let mut fixture = start_dynamic(7, 3, 3, "");
    let recorded = fixture.controller(1).voters();
    advertise(&mut fixture, 0, "n1:1");
    for leader in [1, 0] {
        elect(&mut fixture, leader);
        assert_eq!(fixture.controller(1).voters(), recorded);
    }
}

/// Formats three voters with the port 1, on which none of them listens.
fn format_with_outdated_addresses() -> Fixture {
    let mut fixture = Fixture::new(Layout::Combined(3), "");
    let controller = |member: usize| InitialController {
        id: broker_id(member),
        endpoint: Endpoint {
            host: format!("n{}", member + 1),
            port: 1,
        },
        directory: Uuid::from_u128(1_000 + member as u128),
    };
    let voters = InitialVoters::Listed((0..3).map(controller).collect());
    for member in 0..3 {
        let (config, environment) =
            offline_node(&mut fixture, member, &joining_properties(member, 3));
        let cluster_id = Uuid::from_u128(2_000).to_string();
        node::format_storage(&config, &environment, &cluster_id, &voters, false)
            .expect("formatted");
    }
    fixture
}

#[test]
fn voters_update_their_outdated_addresses() {
    for has_voter_ids in [true, false] {
        let mut fixture = format_with_outdated_addresses();
        for member in (0..3).filter(|_| !has_voter_ids) {
            (fixture.cluster).replace_properties(member, &joining_properties(member, 3));
        }
        fixture.start_nodes();
        let active = wait_for_leader(&mut fixture);
        fixture.wait_until("the new addresses", |it| {
            let nodes = it.send_to((active, 9093), 2, &describe_request()).nodes;
            let is_current = |it: &&Node| {
                let listener = &it.listeners[0];
                listener.port == 9093 && listener.host.as_str() == format!("n{}", it.node_id)
            };
            nodes.iter().filter(is_current).count() == 3
        });
    }
}

#[test]
fn moved_quorum_does_not_use_its_former_addresses() {
    let mut fixture = format_with_outdated_addresses();
    fixture.start_node(0);
    let voters = fixture.controller(0).voters();
    assert_eq!(Vec::from_iter(voters.values().map(|it| it.port)), [9093; 3]);
}

#[test]
fn moved_voter_that_lists_only_itself_uses_recorded_addresses() {
    let mut fixture = format_with_outdated_addresses();
    (fixture.cluster).replace_properties(0, &joining_properties(0, 1));
    fixture.start_node(0);
    assert_eq!(fixture.controller(0).voters()[&broker_id(1)].port, 1);
}

#[test]
fn voter_that_accepts_no_connections_is_reported() {
    for start in [start_static, start_dynamic] {
        let mut fixture = start(1, 3, 3, "");
        let leader = wait_for_leader(&mut fixture);
        let voter = (leader + 1) % 3;
        let unreachable = |fixture: &mut Fixture| {
            fixture.run_for_secs(20);
            fixture
                .send_to(leader, 2, &describe_request())
                .unreachable_voters
        };
        fixture.stop_node(voter);
        let [from, to] = [leader, voter].map(|it| fixture.cluster.process(it));
        fixture.cluster.simulation.block_connections(from, to);
        fixture.start_node(voter);
        assert_eq!(unreachable(&mut fixture), [broker_id(voter).0]);
        fixture.heal();
        assert!(unreachable(&mut fixture).is_empty());
    }
}

#[test]
fn running_copy_of_a_voter_is_reported() {
    for start in [start_static, start_dynamic] {
        let mut fixture = start(1, 4, 3, "");
        let leader = wait_for_leader(&mut fixture);
        let voter = (leader + 1) % 3;
        let duplicates = |fixture: &mut Fixture| {
            fixture.run_for_secs(10);
            fixture
                .send_to((leader, 9093), 2, &describe_request())
                .duplicate_controllers
        };
        assert!(duplicates(&mut fixture).is_empty());
        fixture.stop_node(3);
        fixture.disk(3).restore(&fixture.disk(voter).copy());
        let properties = joining_properties(voter, 3)
            .replace("inter.broker.listener.name=PLAINTEXT", "")
            + "process.roles=controller\nlisteners=CONTROLLER://n4:9093\n"
            + "controller.quorum.voters=1@n1:9093,2@n2:9093,3@n3:9093\n";
        fixture.cluster.replace_properties(3, &properties);
        fixture.start_node(3);
        assert_eq!(duplicates(&mut fixture), [broker_id(voter).0]);
        fixture.stop_node(3);
        assert!(duplicates(&mut fixture).is_empty());
    }
}

#[test]
fn running_controller_registers_again() {
    let fixture = &mut Fixture::start_new(Layout::Combined(3), "");
    fixture.run_for_secs(5);
    let standby = broker_id((fixture.active_controller() + 1) % 3);
    let controller_id = standby.0;
    let response = fixture.send(0, &UnregisterControllerRequest { controller_id });
    assert_eq!(response.error_code, 0);
    fixture.run_for_secs(5);
    assert!(fixture.image().controllers().contains_key(&standby));
}
