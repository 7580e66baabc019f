//! The end of a reassignment changes the leader and removes a replica. Clients that retry must
//! notice no more than a short pause.

use std::collections::BTreeMap;
use std::time::Duration;

use group_workload::{
    BROKER_SETTINGS, GroupPlan, MemberPlan, Protocol, ProtocolSchedule, Subscription, Workload,
};
use history::{ClientEvent, Entry};
use metadata::Image;
use metadata::internal_topics::{CONSUMER_OFFSETS, TRANSACTION_STATE};
use scenarios::{Fixture, Store, TOPIC};
use simulator::clients::{
    AdminOperation, Clients, LEDGER_PARTITIONS, LEDGER_TOPIC, ProducerSettings, Recorder, Script,
    TransactionalProducerSettings,
};
use types::{BrokerId, Instant};

const NODES: i32 = 4;
const CLIENT_PAUSE: Duration = Duration::from_millis(200);
const GROUP_TIMEOUT: Duration = Duration::from_secs(30);
/// Allows for two retries, each after the client's backoff of 100 ms.
const WRITE_LATENCY_MAX: Duration = Duration::from_millis(250);
/// The errors that Kafka's clients retry after they have refreshed their metadata.
const RETRIABLE_ERRORS: [&str; 6] = [
    "NotLeaderOrFollower",
    "NotCoordinator",
    "CoordinatorLoadInProgress",
    "CoordinatorNotAvailable",
    "ConcurrentTransactions",
    // As in Kafka, Produce reports with this error that the transaction coordinator has moved.
    "transactor: NotEnoughReplicas",
];

fn image(fixture: &Fixture) -> Image {
    fixture.broker(0).image()
}

fn start_producers(clients: &Clients) {
    for (topic, partitions) in [(TOPIC, 1), (LEDGER_TOPIC, LEDGER_PARTITIONS)] {
        clients.submit(AdminOperation::CreateTopic {
            topic: topic.into(),
            partitions,
            replication_factor: 3,
            configs: Vec::new(),
        });
    }
    clients.start_producer(ProducerSettings {
        number: 1,
        partition: (TOPIC.into(), 0),
        acks: -1,
        idempotent: true,
        batch_records_max: 4,
        padding_max: 100,
        keys: None,
        tombstones: false,
        pause_max: CLIENT_PAUSE / 2,
        until: Instant::NEVER,
    });
    for number in [2, 3] {
        clients.start_transactional_producer(TransactionalProducerSettings {
            number,
            transactional_id: format!("t{number}").into(),
            uses_transaction_v1: number == 2,
            timeout: Duration::from_secs(60),
            pause_max: CLIENT_PAUSE,
            script: Script::Ledger,
        });
    }
}

/// Returns a group with one member of each protocol.
fn group_plan() -> GroupPlan {
    let members = [Protocol::Consumer, Protocol::Classic].map(|protocol| MemberPlan {
        protocol: ProtocolSchedule::Fixed(protocol),
        is_static: false,
        is_cooperative: false,
        assignor: None,
        subscriptions: vec![Subscription::Topics(&[LEDGER_TOPIC])],
    });
    GroupPlan {
        name: "billing",
        members: members.into(),
        fault_percent: 0,
        recreated_topic: None,
    }
}

/// Replaces the leader of every partition with the broker that has no replica of it.
fn move_leaders(fixture: &mut Fixture, clients: &Clients) {
    let mut expected = Vec::new();
    for topic in image(fixture).topics().iter() {
        for (&index, partition) in topic.partitions.iter() {
            let mut replicas: Vec<_> = (1..=NODES).map(BrokerId).collect();
            replicas.retain(|id| *id != partition.leader);
            replicas.sort_by_key(|id| partition.replicas.contains(id));
            clients.submit(AdminOperation::Reassign {
                partition: (topic.name.as_str().into(), index.0),
                replicas: Some(replicas.iter().map(|id| id.0).collect()),
            });
            expected.push((topic.id, index, replicas));
        }
    }
    fixture.run_for_secs(2);
    let image = image(fixture);
    for (topic, index, replicas) in expected {
        let partition = image.partition(topic, index).expect("the partition exists");
        assert_eq!(partition.replicas, replicas);
    }
}

/// Returns the longest latency of a write, including retries. Panics if one has failed.
fn longest_write(entries: &[Entry]) -> Duration {
    let mut started = BTreeMap::new();
    let mut longest = Duration::ZERO;
    for entry in entries.iter().filter(|it| &*it.client == "producer-1") {
        match &entry.event {
            ClientEvent::Invoke(_) => drop(started.insert(entry.op, entry.at)),
            ClientEvent::Ok(_) => {
                let since = started.remove(&entry.op).unwrap_or(entry.at);
                longest = longest.max(Duration::from_nanos(entry.at - since));
            }
            _ => panic!("a write failed: {entry:?}"),
        }
    }
    assert!(started.is_empty(), "unfinished writes: {started:?}");
    longest
}

fn assert_moves_fail_no_write(store: Store) {
    simulator::logging::install(None);
    let properties = format!(
        "offsets.topic.num.partitions=1\n\
         transaction.state.log.num.partitions=1\n\
         group.initial.rebalance.delay.ms=0\n\
         min.insync.replicas=2\n\
         {}",
        BROKER_SETTINGS.join("\n")
    );
    let mut fixture = Fixture::new(store.layout(NODES as usize, 3), &properties);
    fixture.start_nodes();
    fixture.run_for_secs(8);
    let recorder = Recorder::default();
    let (_, clients) = fixture.cluster.start_clients(recorder.clone());
    start_producers(&clients);
    fixture.run_for_secs(1);
    let group = clients.start_group_members(group_plan());
    group.update_topics(&image(&fixture), &[LEDGER_TOPIC]);
    fixture.run_for_secs(8);
    // The epochs do change, because the group's metadata hash covers the racks of the replicas.
    let assignments = || -> Vec<_> {
        let memberships = group.lock().memberships().into_iter();
        memberships
            .map(|it| (it.member_id, it.partitions))
            .collect()
    };
    let assignments_before = assignments();
    for topic in [CONSUMER_OFFSETS, TRANSACTION_STATE] {
        assert!(image(&fixture).topic(topic).is_some(), "{topic}");
    }
    let (errors_before, _) = (clients.errors(), recorder.take());
    for _ in 0..2 {
        move_leaders(&mut fixture, &clients);
    }
    group.settle(fixture.now());
    let is_stable = |_: &_| group.lock().convergence_problems().is_empty();
    assert!(
        fixture
            .cluster
            .simulation
            .run_until(GROUP_TIMEOUT, is_stable)
    );
    assert_eq!(assignments(), assignments_before);
    clients.stop_producers();
    fixture.run_for_secs(1);

    let longest = longest_write(&recorder.take());
    assert!(longest < WRITE_LATENCY_MAX, "{longest:?}");
    let mut errors = clients.errors();
    errors.retain(|error, count| errors_before.get(error) != Some(count));
    assert!(!errors.is_empty(), "no client noticed a leader change");
    let is_retriable = |error: &String| RETRIABLE_ERRORS.iter().any(|it| error.ends_with(it));
    assert!(errors.keys().all(is_retriable), "{errors:?}");
    clients.start_final_ledger_read([2, 3]);
    fixture.run_for_secs(2);
    assert_eq!(clients.unfinished(), 0);
    assert_eq!(clients.check_ledger(), [""; 0]);
    assert_eq!(group.lock().violations(), [""; 0]);
}

#[test]
fn moving_leaders_fails_no_write_with_quorum() {
    assert_moves_fail_no_write(Store::Kraft);
}

#[test]
fn moving_leaders_fails_no_write_with_zookeeper() {
    assert_moves_fail_no_write(Store::Zookeeper);
}
