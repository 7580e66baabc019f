//! The timeline reports each injected fault as the cause, on every broker and in every layout.

use std::collections::BTreeSet;
use std::path::Path;
use std::time::Duration;

use environment::Disk as _;
use environment_sim::{Crash, DiskOperation};
use scenarios::{BROKER_RESOURCE, Fixture, Layout, describe_configs_request};
use simulator::clients::{ProducerSettings, Recorder};
use timeline_core::{
    Cause, Election, Event, EventId, Incident, Journal, Kind, Line, Message, group_events,
};

use crate::one_partition::{
    TOPIC, kill_and_settle, put, restart_with, start_and_settle, start_partition_in, try_put,
    write_file,
};

const FILE: &str = "/data/.highwater-timeline";

fn both_stores(properties: &str, replicas: &[i32]) -> [Fixture; 2] {
    [Layout::Combined(3), Layout::Zookeeper(3)].map(|layout| {
        let mut fixture = start_partition_in(
            layout,
            properties,
            replicas,
            &[("cleanup.policy", "delete")],
        );
        put(&mut fixture, "first", Some("1"));
        fixture
    })
}

/// Returns both stores with combined nodes, and three dedicated controllers with two brokers.
fn all_layouts() -> [Fixture; 3] {
    let mut fixture = Fixture::new(Layout::SeparateQuorum(2), "");
    fixture.start_nodes();
    fixture.run_for_secs(10);
    let [kraft, zookeeper] = both_stores("", &[1, 2, 3]);
    [kraft, zookeeper, fixture]
}

/// Returns the timeline, which must be the same on all running brokers.
#[track_caller]
fn incidents(fixture: &Fixture) -> Vec<Incident> {
    let brokers = (0..fixture.cluster.len()).filter_map(|member| fixture.cluster.broker(member));
    let mut all = brokers.map(|it| group_events(it.timeline().with_journal(Journal::events)));
    let first = all.next().expect("a broker");
    all.for_each(|other| assert_eq!(other, first));
    first
}

/// Returns the newest incident that has `cause` and refers to `member`, or to no node.
#[track_caller]
fn find(fixture: &Fixture, cause: Cause, member: Option<usize>) -> Incident {
    let (all, nodes) = (
        incidents(fixture),
        Vec::from_iter(member.map(|it| it as i32 + 1)),
    );
    let found = all
        .iter()
        .rfind(|it| it.cause == cause && it.nodes == nodes);
    found
        .unwrap_or_else(|| panic!("no {cause:?} of {nodes:?} in {all:?}"))
        .clone()
}

fn has_gap(fixture: &Fixture) -> bool {
    incidents(fixture)
        .iter()
        .any(|it| it.kinds.contains(&Kind::Gap))
}

/// Takes down each broker and the active controller, and expects one new incident within 2 s.
fn assert_one_incident_per_outage(cause: Cause, take_down: fn(&mut Fixture, usize)) {
    for mut fixture in all_layouts() {
        for member in 0..fixture.cluster.len() {
            let is_active = fixture.active_controller() == member;
            let is_broker = fixture.cluster.broker(member).is_some();
            if !is_active && !is_broker {
                continue;
            }
            let mut expected = incidents(&fixture);
            take_down(&mut fixture, member);
            fixture.run_for_secs(2);
            let incident = find(&fixture, cause, Some(member));
            assert_eq!(
                incident.kinds.contains(&Kind::BrokerFenced),
                is_broker,
                "{incident:?}"
            );
            assert_eq!(incident.new_controller.is_some(), is_active, "{incident:?}");
            expected.push(incident);
            assert_eq!(incidents(&fixture), expected);
            start_and_settle(&mut fixture, member);
        }
        assert!(!has_gap(&fixture));
    }
}

#[test]
fn killed_node_is_one_incident_with_refused_connection() {
    assert_one_incident_per_outage(Cause::ConnectionRefused, |fixture, member| {
        fixture.cluster.crash(member, Crash::Process)
    });
}

#[test]
fn stopped_node_is_one_incident_with_controlled_shutdown() {
    assert_one_incident_per_outage(Cause::ControlledShutdown, |fixture, member| {
        fixture.stop_node(member)
    });
}

#[test]
fn paused_controller_is_replaced_and_fenced_without_gap() {
    let causes = [Cause::ControllerUnreachable, Cause::ControllerZnodeDeleted];
    for (mut fixture, cause) in both_stores("", &[1, 2, 3]).into_iter().zip(causes) {
        let member = fixture.active_controller();
        fixture.pause(member, Duration::from_secs(40));
        fixture.run_for_secs(60);
        assert!(find(&fixture, cause, Some(member)).new_controller.is_some());
        let all = incidents(&fixture);
        let fencing = all.iter().find(|it| it.kinds.contains(&Kind::BrokerFenced));
        let cause = fencing.map(|it| it.cause);
        assert!(
            matches!(
                cause,
                Some(Cause::SessionExpired | Cause::ZookeeperSessionEnded)
            ),
            "{all:?}"
        );
        assert!(!has_gap(&fixture), "{all:?}");
    }
}

#[test]
fn paused_broker_has_expired_session_and_catches_up() {
    for mut fixture in both_stores("", &[1, 2, 3]) {
        let member = (fixture.active_controller() + 1) % 3;
        fixture.pause(member, Duration::from_secs(10));
        fixture.run_for_secs(30);
        for cause in [Cause::SessionExpired, Cause::FollowerCaughtUp] {
            assert_eq!(find(&fixture, cause, Some(member)).changes.len(), 1);
        }
    }
}

#[test]
fn silent_follower_with_session_has_stopped_fetching() {
    let properties = "broker.session.timeout.ms=60000\nreplica.lag.time.max.ms=2000";
    for mut fixture in both_stores(properties, &[1, 2, 3]) {
        let member = if fixture.active_controller() == 2 {
            1
        } else {
            2
        };
        fixture.pause(member, Duration::from_secs(5));
        put(&mut fixture, "second", Some("2"));
        fixture.run_for_secs(20);
        let incident = find(&fixture, Cause::FollowerStoppedFetching, Some(member));
        assert_eq!(incident.changes[0].left_isr(), incident.nodes);
    }
}

#[test]
fn slow_follower_that_keeps_fetching_has_lagged() {
    let properties = "replica.fetch.max.bytes=100\nreplica.lag.time.max.ms=2000";
    for mut fixture in both_stores(properties, &[1, 2, 3]) {
        let process = fixture.cluster.process(2);
        fixture
            .cluster
            .simulation
            .set_slowness(process, Duration::from_millis(50));
        let (_, clients) = fixture.cluster.start_clients(Recorder::default());
        clients.start_producer(ProducerSettings {
            number: 1,
            partition: ("users".into(), 0),
            acks: 1,
            idempotent: false,
            batch_records_max: 4,
            padding_max: 100,
            keys: None,
            tombstones: false,
            pause_max: Duration::from_millis(5),
            until: fixture.now() + Duration::from_secs(5),
        });
        fixture.run_for_secs(15);
        // The timelines agree only once the slow node's events have reached the others.
        let simulation = &mut fixture.cluster.simulation;
        simulation.set_slowness(process, Duration::ZERO);
        fixture.run_for_secs(10);
        let incident = find(&fixture, Cause::FollowerLagged, Some(2));
        assert_eq!(incident.changes[0].left_isr(), [3]);
    }
}

#[test]
fn full_disk_is_cause_of_its_election() {
    for mut fixture in both_stores("highwater.disk.reserve.bytes=100000", &[1, 2, 3]) {
        write_file(&fixture, 0, Path::new("/data/ballast"), &vec![0; 6_000_000]);
        fixture.disk(0).set_free_space(90_000);
        assert_ne!(try_put(&mut fixture, "large", Some(&"x".repeat(30_000))), 0);
        fixture.run_for_secs(10);
        let incident = find(&fixture, Cause::DiskFull, Some(0));
        assert!(incident.details.contains("/data"));
        assert_eq!(incident.changes[0].election, Some(Election::Isr));
    }
}

#[test]
fn failed_directory_is_reported_without_topic_name() {
    for mut fixture in both_stores("log.dirs=/data,/other\nmetadata.log.dir=/meta", &[1, 2, 3]) {
        fixture.fail_disk(0, DiskOperation::Write, "/users-", 1_000);
        assert_ne!(try_put(&mut fixture, "second", Some("2")), 0);
        fixture.run_for_secs(10);
        let incident = find(&fixture, Cause::DiskFailed, Some(0));
        assert!(!incident.details.first().expect("a path").contains("users"));
        assert_eq!(incident.changes[0].election, Some(Election::Isr));
    }
}

#[test]
fn unclean_election_and_lost_offsets_are_reported() {
    let properties = "unclean.leader.election.enable=true\nmin.insync.replicas=1";
    for mut fixture in both_stores(properties, &[1, 2]) {
        kill_and_settle(&mut fixture, 1);
        put(&mut fixture, "lost", Some("2"));
        fixture.run_for_secs(10);
        kill_and_settle(&mut fixture, 0);
        start_and_settle(&mut fixture, 1);
        start_and_settle(&mut fixture, 0);
        let mut changes = incidents(&fixture).into_iter().flat_map(|it| it.changes);
        assert!(changes.any(|it| it.election == Some(Election::Unclean)));
        let loss = find(&fixture, Cause::UncleanElection, Some(0));
        assert_eq!(
            loss.changes[0].detail,
            "lost offsets 1 to 1 (record count 1)"
        );
    }
}

#[test]
fn returning_last_replica_is_elected_from_elr() {
    for mut fixture in both_stores("", &[1]) {
        kill_and_settle(&mut fixture, 0);
        start_and_settle(&mut fixture, 0);
        find(&fixture, Cause::Restart, Some(0));
        let incident = find(&fixture, Cause::BrokerReady, Some(0));
        assert_eq!(incident.changes[0].election, Some(Election::Elr));
    }
}

#[test]
fn reassignment_is_reported_despite_unwritable_file_and_stored_later() {
    for mut fixture in both_stores("", &[1, 2]) {
        (0..3).for_each(|member| fixture.fail_disk(member, DiskOperation::Write, FILE, 1_000));
        fixture.reassign(TOPIC, &[2, 3]);
        fixture.run_for_secs(10);
        let started = find(&fixture, Cause::OperatorReassignment, None);
        assert!(started.changes[0].after.is_reassigning);
        let completed = find(&fixture, Cause::ReassignmentCompleted, None);
        assert_eq!(completed.changes[0].after.replicas, [2, 3]);
        (0..3).for_each(|member| fixture.disk(member).clear_faults());
        fixture.run_for_secs(35);
        assert_survives_power_loss(&mut fixture);
    }
}

fn assert_survives_power_loss(fixture: &mut Fixture) {
    let before = incidents(fixture);
    assert_ne!(before, []);
    for member in 0..fixture.cluster.len() {
        fixture.cluster.crash(member, Crash::Machine);
        fixture.start_node(member);
    }
    assert_eq!(incidents(fixture), before);
}

#[test]
fn events_survive_power_loss_of_all_nodes() {
    for mut fixture in all_layouts() {
        fixture.run_for_secs(5);
        assert_survives_power_loss(&mut fixture);
    }
}

#[test]
fn file_stays_bounded_and_keeps_newest_events() {
    let [mut fixture, _] = both_stores("", &[1]);
    for _ in 0..120 {
        let broker = fixture.broker(0);
        let event = Event::new(
            fixture.cluster.simulation.wall().0,
            Kind::Disk,
            Cause::DiskSlow,
            vec![1],
        );
        let event = Event {
            detail: "x".repeat(500),
            ..event
        };
        (0..150).for_each(|_| broker.timeline().record(event.clone()));
        fixture.run_for_secs(1);
        assert!(fixture.disk(0).read(Path::new(FILE)).expect("a file").len() < 7 << 20);
    }
    fixture.run_for_secs(10);
    assert_survives_power_loss(&mut fixture);
}

#[test]
fn events_that_die_with_controller_show_as_gap() {
    for mut fixture in both_stores("", &[1, 2]) {
        fixture.reassign(TOPIC, &[2, 1]);
        let active = fixture.active_controller();
        kill_and_settle(&mut fixture, active);
        assert!(has_gap(&fixture));
    }
}

#[test]
fn client_cannot_add_events() {
    let [mut fixture, _] = both_stores("", &[1]);
    let before = incidents(&fixture);
    let lines = Line::encode(
        Event::new(1, Kind::Disk, Cause::DiskFailed, vec![1]),
        EventId::default,
    );
    let keys = Message {
        lines,
        ..Message::default()
    }
    .encode();
    let keys = Vec::from_iter(keys.iter().map(String::as_str));
    let request = describe_configs_request((BROKER_RESOURCE, ""), Some(&keys));
    let response = fixture.send(4, &request);
    assert!(response.results[0].configs.len() > before.len());
    assert_eq!(incidents(&fixture), before);
}

#[test]
fn shutdown_writes_last_events() {
    for mut fixture in all_layouts() {
        let member = fixture.cluster.len() - 1;
        let event = Event::new(1, Kind::Disk, Cause::DiskSlow, vec![1]);
        let broker = fixture.broker(member);
        broker.timeline().record(event);
        let active = fixture.active_controller();
        for it in BTreeSet::from([active, member]).into_iter().rev() {
            fixture.stop_node(it);
        }
        for (it, kind) in [(member, Kind::Disk), (active, Kind::ControllerResigned)] {
            let content = fixture.disk(it).read(Path::new(FILE)).expect("a file");
            let mut events = Line::decode_file(&content).filter_map(|line| line.decode());
            assert!(events.any(|event| event.kind == kind), "{kind:?}");
        }
    }
}

#[test]
fn loss_of_quorum_is_recorded_during_outage() {
    let [mut fixture, _] = both_stores("", &[1, 2, 3]);
    let active = fixture.active_controller();
    kill_and_settle(&mut fixture, (active + 1) % 3);
    kill_and_settle(&mut fixture, (active + 2) % 3);
    let incident = find(&fixture, Cause::LeadershipLost, Some(active));
    assert_eq!(incident.kinds, [Kind::ControllerResigned].into());
}

#[test]
fn crash_of_all_nodes_is_uncontrolled_restart() {
    // Brokers that share an ISR would be fenced together before they register.
    let [mut fixture, _] = both_stores("", &[1]);
    for member in 0..3 {
        fixture.cluster.crash(member, Crash::Process);
        fixture.start_node(member);
    }
    fixture.run_for_secs(30);
    let active = fixture.active_controller();
    find(&fixture, Cause::UncontrolledRestart, Some(active));
}

#[test]
fn replaced_directory_is_cause_of_registration() {
    let [_, _, mut fixture] = all_layouts();
    restart_with(&mut fixture, 4, "log.dirs=/other");
    find(&fixture, Cause::DirectoryMissing, Some(4));
}
