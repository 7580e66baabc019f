//! The leader and the controller apply different values of `min.insync.replicas`.

use bytes::Bytes;
use environment::Write;
use metadata::ELIGIBLE_LEADER_REPLICAS_VERSION;
use protocol::ErrorCode;
use scenarios::{
    BROKER_RESOURCE, Fixture, SAFE_DOWNGRADE, STORES, Store, TOPIC, TOPIC_RESOURCE,
    alter_configs_request, broker_id, produce_request, update_feature_request,
};
use types::{BrokerId, PartitionIndex};

const MIN_ISR: &str = "min.insync.replicas";
const CONTROLLER: usize = 0;
const LEADER: usize = 1;
const FOLLOWER: usize = 2;
const ELIGIBLE: usize = 3;
const REPLICAS: [usize; 3] = [LEADER, FOLLOWER, ELIGIBLE];

fn new_cluster(store: Store) -> Fixture {
    Fixture::new(store.layout(4, 1), &format!("{MIN_ISR}=2"))
}

/// Starts the cluster, commits one record and stops both followers. The second joins the ELR.
fn start_with_elr(fixture: &mut Fixture) {
    // `cargo xtask mutants` reads the seed from the output.
    println!("seed {}", fixture.seed);
    // With ZooKeeper, the first broker becomes the controller.
    fixture.start_node(CONTROLLER);
    fixture.run_for_secs(3);
    fixture.start();
    fixture.create_assigned_topic(TOPIC, &[&REPLICAS.map(|it| broker_id(it).0)], &[]);
    wait_for(fixture, &REPLICAS, &[]);
    assert_eq!(produce(fixture), ErrorCode::None);
    fixture.stop_node(FOLLOWER);
    fixture.stop_node(ELIGIBLE);
    wait_for(fixture, &[LEADER], &[ELIGIBLE]);
}

/// Runs until the leader's metadata shows this ISR and ELR.
#[track_caller]
fn wait_for(fixture: &mut Fixture, isr: &[usize], elr: &[usize]) {
    let [isr, elr]: [Vec<BrokerId>; 2] =
        [isr, elr].map(|it| it.iter().copied().map(broker_id).collect());
    fixture.wait_until(&format!("ISR {isr:?} and ELR {elr:?}"), |fixture| {
        let image = fixture.broker(LEADER).image();
        let partition = image
            .topic(TOPIC)
            .and_then(|it| it.partition(PartitionIndex(0)));
        partition.is_some_and(|it| it.in_sync == isr && it.eligible_leaders == elr)
    });
}

fn produce(fixture: &mut Fixture) -> ErrorCode {
    let request = produce_request(TOPIC, 0, fixture.batch(None, Some(b"value")));
    let response = fixture.produce_to(LEADER, &request);
    ErrorCode::from_code(response.error_code).expect("a known error code")
}

fn min_isr_on_leader(fixture: &Fixture) -> usize {
    let broker = fixture.broker(LEADER);
    broker.min_in_sync(&broker.image(), TOPIC)
}

/// Stalls the leader's metadata at a record that is too large for its link. Heartbeats and
/// AlterPartition responses still arrive.
fn stall_leader_metadata(fixture: &mut Fixture) {
    let leader = fixture.cluster.process(LEADER);
    fixture.cluster.simulation.drop_large_messages(leader, 4000);
    let key = "leader.replication.throttled.replicas";
    fixture.alter_config((TOPIC_RESOURCE, TOPIC), key, &["9:9"; 2000].join(","));
}

#[test]
fn leader_that_misses_raised_min_isr_commits_nothing_without_elr() {
    for store in STORES {
        for resource in [(TOPIC_RESOURCE, TOPIC), (BROKER_RESOURCE, "")] {
            let fixture = &mut new_cluster(store);
            start_with_elr(fixture);
            let [leader, follower] = [LEADER, FOLLOWER].map(|it| fixture.cluster.process(it));
            fixture
                .cluster
                .simulation
                .partition_one_way(follower, leader);
            fixture.start_node(FOLLOWER);
            fixture.wait_until("the leader knows that the follower is unfenced", |it| {
                it.broker(LEADER).image().is_active(broker_id(FOLLOWER))
            });

            stall_leader_metadata(fixture);
            fixture.alter_config(resource, MIN_ISR, "3");
            fixture.cluster.simulation.heal_one_way(follower, leader);
            fixture.run_for_secs(1);
            assert_eq!(fixture.partition(TOPIC, 0).in_sync.len(), 2);
            assert_eq!(min_isr_on_leader(fixture), 2);
            assert_ne!(
                produce(fixture),
                ErrorCode::None,
                "the ELR lacks this record"
            );

            fixture.cluster.simulation.heal();
            wait_for(fixture, &[LEADER, FOLLOWER], &[ELIGIBLE]);
            fixture.start_node(ELIGIBLE);
            wait_for(fixture, &REPLICAS, &[]);
            assert_eq!(produce(fixture), ErrorCode::None);
        }
    }
}

#[test]
fn leader_with_own_min_isr_in_zookeeper_commits_nothing_without_elr() {
    let fixture = &mut new_cluster(Store::Zookeeper);
    let config = r#"{"version":1,"config":{"min.insync.replicas":"1"}}"#;
    let znodes = [
        ("/config", ""),
        ("/config/brokers", ""),
        ("/config/brokers/2", config),
    ];
    let writes = znodes.map(|(path, data)| Write::Create {
        path: path.into(),
        data: Bytes::from(data),
        ephemeral: false,
    });
    let simulation = &mut fixture.cluster.simulation;
    let written = simulation.with_zookeeper(|it, now| it.write_as_operator(now, &writes));
    written.expect("the znodes are new");
    start_with_elr(fixture);
    assert_eq!(min_isr_on_leader(fixture), 1);
    fixture.run_for_secs(3);
    assert_eq!(produce(fixture), ErrorCode::NotEnoughReplicas);
    fixture.start_node(FOLLOWER);
    wait_for(fixture, &[LEADER, FOLLOWER], &[]);
    assert_eq!(produce(fixture), ErrorCode::None);
}

#[test]
fn elr_left_from_disabled_feature_does_not_block_writes() {
    for store in STORES {
        let fixture = &mut new_cluster(store);
        start_with_elr(fixture);
        let disable = update_feature_request(ELIGIBLE_LEADER_REPLICAS_VERSION, 0, SAFE_DOWNGRADE);
        assert_eq!(fixture.send(1, &disable).error_code, 0);
        let lower = alter_configs_request((BROKER_RESOURCE, "2"), &[(MIN_ISR, Some("1"))]);
        assert_eq!(
            fixture.send_to(LEADER, 1, &lower).responses[0].error_code,
            0
        );
        wait_for(fixture, &[LEADER], &[]);
        assert_eq!(produce(fixture), ErrorCode::None);
    }
}

#[test]
fn minimum_in_some_files_applies_with_and_without_elr() {
    let set_elr = |fixture: &mut Fixture, level, kind| {
        let request = update_feature_request(ELIGIBLE_LEADER_REPLICAS_VERSION, level, kind);
        assert_eq!(fixture.send(1, &request).error_code, 0);
    };
    for (member, enables_elr) in [(0, false), (2, true)] {
        let fixture = &mut Fixture::new(scenarios::Layout::Separate(3), "");
        fixture.cluster.configure(member, "min.insync.replicas=3\n");
        fixture.start();
        set_elr(fixture, 0, SAFE_DOWNGRADE);
        let delete = alter_configs_request((BROKER_RESOURCE, ""), &[(MIN_ISR, None)]);
        assert_eq!(fixture.send(1, &delete).responses[0].error_code, 0);
        if enables_elr {
            set_elr(fixture, 1, scenarios::UPGRADE);
        }
        fixture.create_topic(TOPIC, 3, &[]);
        assert_eq!(min_isr_on_leader(fixture), 3);
    }
}
