//! An operator's mistake starts a second quorum with the same cluster ID. No voter loses metadata.

use environment::Disk as _;
use environment_sim::{Crash, DiskCopy};
use node::{InitialVoters, NotReady, ReadinessCheck};
use scenarios::{Fixture, Layout, broker_id, create_topic_request, seeds};
use types::LeaderEpoch;

use super::SNAPSHOTS;
use super::steps::{
    describe_request, has_topic, joining_properties, offline_node, set_kraft_version,
};

const BROKER: usize = 3;

#[derive(Clone, Copy, PartialEq, Debug)]
enum Mistake {
    ListsOnlyItself,
    Standalone,
    Recovery,
}

const MISTAKES: [Mistake; 3] = [
    Mistake::ListsOnlyItself,
    Mistake::Standalone,
    Mistake::Recovery,
];

/// Three dedicated controllers and a broker.
struct Quorums {
    fixture: Fixture,
    cluster_id: String,
    is_dynamic: bool,
}

impl Quorums {
    /// The seed also selects whether the quorum is dynamic, and whether it takes snapshots.
    fn start(seed: u64) -> Self {
        simulator::logging::install(None);
        println!("seed {seed}");
        let properties = if seed & 2 == 0 { "" } else { SNAPSHOTS };
        let mut fixture = Fixture::with_seed(
            seed,
            Layout::Mixed {
                nodes: 4,
                voters: 3,
            },
            properties,
        );
        fixture.start();
        let is_dynamic = seed & 1 == 0;
        if is_dynamic {
            assert_eq!(set_kraft_version(&mut fixture, 1), Ok(()));
        }
        fixture.run_for_secs(2);
        let cluster_id = fixture.controller(0).cluster_id().expect("an ID");
        let mut quorums = Self {
            fixture,
            cluster_id,
            is_dynamic,
        };
        for member in 0..3 {
            quorums.fixture.stop_node(member);
            quorums.start_with(member, &quorums.properties(member));
            quorums.fixture.run_for_secs(2);
        }
        quorums
    }

    fn properties(&self, member: usize) -> String {
        let voters = match self.is_dynamic {
            true => "",
            false => "controller.quorum.voters=1@n1:9093,2@n2:9093,3@n3:9093\n",
        };
        self.properties_without_voters(member) + voters
    }

    fn properties_without_voters(&self, member: usize) -> String {
        let base =
            joining_properties(member, 3).replace("inter.broker.listener.name=PLAINTEXT", "");
        let (id, extra) = (member + 1, &self.fixture.properties);
        format!("{base}process.roles=controller\nlisteners=CONTROLLER://n{id}:9093\n{extra}")
    }

    fn start_with(&mut self, member: usize, properties: &str) {
        self.fixture.cluster.replace_properties(member, properties);
        self.fixture.start_node(member);
    }

    fn crash(&mut self, members: &[usize]) {
        for member in members {
            self.fixture.cluster.crash(*member, Crash::Machine);
        }
    }

    fn create_topic(&mut self, name: &str) {
        let request = create_topic_request(name, 1, 1);
        self.fixture.wait_until("a new topic", |it| {
            it.broker(BROKER).has_started()
                && it.send_to(BROKER, 7, &request).topics[0].error_code == 0
        });
    }

    fn lose_disk(&mut self, member: usize) {
        let process = self.fixture.cluster.process(member);
        self.fixture.cluster.simulation.lose_disk(process);
    }

    /// Makes a stopped controller a quorum of its own, and starts it `starts` times.
    fn commit_mistake(&mut self, member: usize, mistake: Mistake, starts: usize) {
        let mut properties = self.properties_without_voters(member);
        if mistake == Mistake::ListsOnlyItself {
            properties += &format!("controller.quorum.bootstrap.servers=n{}:9093\n", member + 1);
        }
        if mistake != Mistake::Recovery {
            self.lose_disk(member);
        }
        let (config, environment) = offline_node(&mut self.fixture, member, &properties);
        let format = |voters| {
            node::format_storage(&config, &environment, &self.cluster_id, &voters, false)
                .expect("formatted");
        };
        match mistake {
            Mistake::ListsOnlyItself => format(InitialVoters::None),
            Mistake::Standalone => format(InitialVoters::Standalone),
            Mistake::Recovery => {
                node::make_sole_voter(&config, &environment, LeaderEpoch(9)).expect("recovered")
            }
        }
        for start in 0..starts {
            if start > 0 {
                self.crash(&[member]);
            }
            self.start_with(member, &properties);
            self.fixture.run_for_ms(300);
        }
    }

    fn wait_for_topic(&mut self, members: &[usize], name: &str) {
        self.fixture.wait_until(name, |it| {
            members.iter().all(|member| has_topic(it, *member, name))
        });
    }

    fn wait_for_conflicts(&mut self, expected: &[i32]) {
        self.fixture.wait_until("the reported conflicts", |it| {
            it.find_active_controller().is_some_and(|active| {
                it.send_to((active, 9093), 2, &describe_request())
                    .conflicting_controllers
                    == expected
            })
        });
    }

    fn assert_excluded(&self, member: usize) {
        let controller = self.fixture.controller(member).clone();
        assert!(!controller.is_active());
        assert_eq!(
            ReadinessCheck::new(None, Some(controller)).check(),
            Err(NotReady::ConflictingLog)
        );
    }

    /// Runs `storage rejoin`, and checks that the controller then makes a majority with one other.
    fn rejoin(&mut self, member: usize, new_topic: &str, is_interrupted: bool) {
        self.fixture.stop_node(member);
        let properties = self.properties(member);
        let (config, environment) = offline_node(&mut self.fixture, member, &properties);
        node::rejoin_quorum(&config, &environment).expect("set aside");
        if is_interrupted {
            // An interruption can leave only the renamed log.
            self.fixture
                .disk(member)
                .remove_dir_all("/data/__cluster_metadata-0".as_ref())
                .expect("it exists");
            node::rejoin_quorum(&config, &environment).expect("it can be repeated");
        }
        let files = self.fixture.disk(member).files_below("/data".as_ref());
        assert!(
            files
                .iter()
                .any(|it| it.contains("-stray/") && it.ends_with(".log"))
        );
        self.start_with(member, &properties);
        self.wait_for_conflicts(&[]);
        self.fixture.run_for_secs(5);
        self.crash(&[member, (member + 1) % 3]);
        self.fixture.start_node(member);
        self.create_topic(new_topic);
        self.wait_for_topic(&[member], new_topic);
    }

    /// Backs up the controllers in `order`, with a topic before each, and restores all of them.
    fn restore_backups(&mut self, order: [usize; 3]) {
        let mut backups: Vec<(usize, DiskCopy)> = Vec::new();
        for (member, topic) in order.into_iter().zip(["oldest", "older", "newest"]) {
            self.create_topic(topic);
            self.wait_for_topic(&order, topic);
            self.fixture.stop_node(member);
            backups.push((member, self.fixture.disk(member).copy()));
            self.fixture.start_node(member);
        }
        self.crash(&[0, 1, 2, BROKER]);
        self.lose_disk(BROKER);
        for (member, copy) in &backups {
            self.fixture.disk(*member).restore(copy);
        }
    }
}

#[test]
fn intact_voters_ignore_sole_voter_until_it_rejoins() {
    let mistakes = [
        (Mistake::ListsOnlyItself, 9),
        (Mistake::Standalone, 1),
        (Mistake::Standalone, 9),
        (Mistake::Recovery, 1),
    ];
    for (seed, (mistake, starts)) in (0..4).flat_map(|seed| mistakes.map(|it| (seed, it))) {
        let mut quorums = Quorums::start(seed);
        println!("{mistake:?}, {starts} starts");
        quorums.crash(&[2]);
        quorums.create_topic("precious");
        quorums.crash(&[0, 1, BROKER]);
        quorums.commit_mistake(2, mistake, starts);
        for member in [0, 1] {
            quorums.fixture.start_node(member);
            quorums.fixture.run_for_secs(4);
            if mistake != Mistake::Recovery {
                quorums.assert_excluded(2);
            }
        }
        quorums.wait_for_topic(&[0, 1], "precious");
        quorums.wait_for_conflicts(&[3]);
        quorums.assert_excluded(2);
        quorums.crash(&[2]);
        quorums.fixture.start_nodes();
        quorums.assert_excluded(2);
        quorums.create_topic("later");
        quorums.rejoin(2, "rejoined", false);
        quorums.wait_for_topic(&[2], "precious");
    }
}

#[test]
fn careless_operator_makes_no_intact_voter_lose_metadata() {
    for seed in seeds(3) {
        let mut quorums = Quorums::start(seed);
        let mut topics = Vec::new();
        for round in 0..3 {
            let [wrong, first, second] = quorums.fixture.random_order(3)[..] else {
                unreachable!("three numbers");
            };
            quorums.crash(&[wrong]);
            topics.push(format!("topic-{round}"));
            quorums.create_topic(&topics[round]);
            quorums.wait_for_topic(&[first, second], &topics[round]);
            for member in [first, second, BROKER] {
                if member == BROKER || quorums.fixture.random_index(2) == 0 {
                    quorums.crash(&[member]);
                }
            }
            let mistake = MISTAKES[quorums.fixture.random_index(MISTAKES.len())];
            let starts = 1 + quorums.fixture.random_index(9);
            println!("{mistake:?} on member {wrong}, {starts} starts");
            quorums.commit_mistake(wrong, mistake, starts);
            for member in [first, second] {
                if quorums.fixture.cluster.controller(member).is_none() {
                    quorums.fixture.start_node(member);
                }
                let pause_ms = [0, 300, 4_000, 15_000][quorums.fixture.random_index(4)];
                quorums.fixture.run_for_ms(pause_ms);
            }
            quorums.wait_for_conflicts(&[broker_id(wrong).0]);
            quorums.fixture.start_node(BROKER);
            quorums.rejoin(wrong, &format!("rejoined-{round}"), false);
            quorums.fixture.start_nodes();
            for topic in &topics {
                quorums.wait_for_topic(&[0, 1, 2], topic);
            }
        }
    }
}

#[test]
fn recovered_voter_resumes_when_old_majority_stops() {
    let mut quorums = Quorums::start(0);
    quorums.crash(&[2]);
    quorums.create_topic("precious");
    quorums.commit_mistake(2, Mistake::Recovery, 1);
    quorums.fixture.run_for_secs(20);
    quorums.assert_excluded(2);
    quorums.create_topic("later");
    quorums.crash(&[0, BROKER]);
    quorums
        .fixture
        .wait_until("the recovered voter", |it| it.controller(2).is_active());
    quorums.wait_for_conflicts(&[2]);
    quorums.crash(&[1]);
    quorums.wait_for_conflicts(&[]);
}

#[test]
fn last_intact_voter_ignores_quorum_of_two_new_disks() {
    for seed in scenarios::seeds(4) {
        let mut quorums = Quorums::start(seed);
        quorums.create_topic("precious");
        quorums.wait_for_topic(&[0], "precious");
        // A voter applies what the others have committed before it has flushed that itself.
        quorums.fixture.run_for_secs(1);
        quorums.crash(&[0, 1, 2, BROKER]);
        let log = quorums
            .fixture
            .log(0, "__cluster_metadata", 0)
            .expect("a log");
        assert!(String::from_utf8_lossy(&log).contains("precious"));
        quorums.commit_mistake(2, Mistake::Standalone, 9);
        quorums.lose_disk(1);
        quorums.start_with(
            1,
            &(quorums.properties_without_voters(1) + super::AUTO_JOIN),
        );
        quorums
            .fixture
            .wait_until("two voters", |it| it.controller(2).voters().len() == 2);
        quorums.fixture.start_node(0);
        quorums.fixture.run_for_secs(5);
        quorums.wait_for_conflicts(&[1]);
        quorums.crash(&[0, 1, 2]);
        let properties = quorums.properties(0);
        let (config, environment) = offline_node(&mut quorums.fixture, 0, &properties);
        node::make_sole_voter(&config, &environment, LeaderEpoch(9)).expect("recovered");
        quorums.fixture.start_node(0);
        quorums.wait_for_topic(&[0], "precious");
    }
}

#[test]
fn survivor_leads_after_its_shutdown_was_not_committed() {
    let fixture = &mut Fixture::start_new(Layout::Combined(3), "");
    fixture.create_topic("orders", 3, &[]);
    fixture.run_for_secs(2);
    let survivor = fixture.active_controller();
    for lost in (0..3).filter(|it| *it != survivor) {
        fixture.disconnect(survivor, lost);
        fixture.cluster.crash(lost, Crash::Machine);
    }
    fixture.stop_node(survivor);
    let (config, environment) = offline_node(fixture, survivor, &joining_properties(survivor, 3));
    node::make_sole_voter(&config, &environment, LeaderEpoch(9)).expect("recovered");
    fixture.start_node(survivor);
    fixture.wait_until("a leader", |it| {
        it.find_partition("orders", 0)
            .is_some_and(|it| it.has_leader())
    });
}

#[test]
fn newest_backup_leads_if_it_starts_with_older_ones() {
    for seed in seeds(8) {
        let mut quorums = Quorums::start(seed);
        quorums.restore_backups([1, 0, 2]);
        quorums.fixture.start_nodes();
        // The nodes are slow to start, and the newest voter is distant or busy.
        for (member, ms) in [(0, 3000), (1, 3000), (2, 3300)] {
            quorums
                .fixture
                .pause(member, std::time::Duration::from_millis(seed % 2 * ms));
        }
        quorums.wait_for_topic(&[0, 1, 2], "newest");
    }
}

#[test]
fn newest_backup_that_starts_late_keeps_its_log_until_it_rejoins() {
    for seed in 0..4 {
        let mut quorums = Quorums::start(seed);
        quorums.restore_backups([1, 2, 0]);
        for member in [1, 2, BROKER] {
            quorums.fixture.start_node(member);
        }
        quorums.create_topic("restored");
        quorums.crash(&[BROKER]);
        quorums.fixture.start_nodes();
        quorums.fixture.run_for_secs(3);
        quorums.wait_for_conflicts(&[1]);
        quorums.assert_excluded(0);
        quorums.create_topic("later");
        quorums.rejoin(0, "rejoined", true);
        quorums.wait_for_topic(&[0], "restored");
    }
}

#[test]
fn survivor_with_shortened_log_leads_after_recovery() {
    let fixture = &mut Fixture::start_new(Layout::Combined(3), "");
    let path = std::path::Path::new("/data/__cluster_metadata-0/epoch-history");
    fixture.stop_node(0);
    let backup = fixture.disk(0).copy();
    fixture.start_node(0);
    fixture.run_for_secs(10);
    (0..50).for_each(|it| fixture.create_topic(&format!("topic-{it}"), 1, &[]));
    (0..3).for_each(|member| fixture.stop_node(member));
    let history = fixture.disk(0).read(path).unwrap();
    fixture.disk(0).restore(&backup);
    let file = fixture
        .disk(0)
        .open(path, environment::OpenMode::Truncate)
        .unwrap();
    file.write_all_at(&[&history], 0).unwrap();
    let (config, environment) = offline_node(fixture, 0, &joining_properties(0, 3));
    node::make_sole_voter(&config, &environment, LeaderEpoch(9)).expect("recovered");
    fixture.start_node(0);
    fixture.wait_until("a controller", |it| it.find_active_controller().is_some());
}

#[test]
fn quorums_without_common_voter_report_each_other() {
    for mistake in [Mistake::Standalone, Mistake::Recovery] {
        let mut quorums = Quorums::start(0);
        quorums.crash(&[0, 1, 2, BROKER]);
        (0..2).for_each(|member| quorums.commit_mistake(member, mistake, 1));
        for (member, other) in [(0, 2), (1, 1)] {
            quorums.fixture.run_for_secs(15);
            let response = quorums
                .fixture
                .send_to((member, 9093), 2, &describe_request());
            assert_eq!(response.conflicting_controllers, [other]);
        }
    }
}

#[test]
fn quorums_that_only_a_broker_lists_are_reported() {
    let mut quorums = Quorums::start(0);
    quorums.crash(&[0, 1, 2, BROKER]);
    (0..2).for_each(|member| quorums.commit_mistake(member, Mistake::ListsOnlyItself, 1));
    quorums.lose_disk(BROKER);
    quorums.fixture.start_node(BROKER);
    quorums.fixture.run_for_secs(30);
    let response = quorums.fixture.send_to(BROKER, 2, &describe_request());
    assert_eq!(response.conflicting_controllers.len(), 1);
}

#[test]
fn newest_snapshot_leads_although_its_last_commit_is_not_stored() {
    for newest in 0..3 {
        let fixture = &mut Fixture::start_new(Layout::Combined(3), "");
        fixture.run_for_secs(10);
        let mut snapshots = [0, 1, 2].map(|it| fixture.disk(it).copy());
        fixture.create_topic("newest", 1, &[]);
        snapshots[newest] = fixture.disk(newest).copy();
        crate::restores::restore(fixture, &snapshots);
        fixture.start_nodes();
        fixture.run_for_secs(20);
        assert!(fixture.image().topic("newest").is_some(), "{newest}");
    }
}

#[test]
fn survivor_that_has_lost_records_does_not_count_as_voter() {
    let fixture = &mut Fixture::start_new(Layout::Combined(3), "");
    fixture.run_for_secs(3);
    fixture.cluster.crash(0, Crash::Process);
    let (_, environment) = offline_node(fixture, 0, &joining_properties(0, 3));
    let may_vote = || {
        node::inspect_metadata_log("/data".as_ref(), broker_id(0), &environment)
            .unwrap()
            .may_vote
    };
    assert!(may_vote());
    let (disk, path) = (
        fixture.disk(0),
        "/data/__cluster_metadata-0/00000000000000000000.log".as_ref(),
    );
    let content = disk.read(path).unwrap();
    disk.write_atomically(path, &content[..content.len() / 2])
        .unwrap();
    disk.write_atomically("/data/recovery-point-offset-checkpoint".as_ref(), b"")
        .unwrap();
    assert!(!may_vote());
}
