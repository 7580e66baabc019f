//! Topic creation, configuration and placement, and producer ID allocation.

use std::collections::{BTreeMap, BTreeSet};

use crate::cluster::{Simulation, id, ids};
use controller_core::{
    AlterConfigError, AlterOptions, AssignmentError, ConfigAlteration, ConfigOperation,
    CreatePartitionsError, CreateTopicError, NewPartitions, NewTopic, PlacementError,
    decide_allocate_producer_ids, decide_alter_configs, decide_create_partitions,
    decide_create_topics, decide_delete_topics, decide_incremental_alter_configs, random_topic_id,
};
use metadata::{ConfigResource, Record};
use types::{BrokerEpoch, PartitionIndex, ProducerId};

fn new_topic(simulation: &mut Simulation, name: &str, partitions: i32, factor: i16) -> NewTopic {
    NewTopic {
        name: name.into(),
        id: simulation.topic_id(),
        partition_count: Some(partitions),
        replication_factor: Some(factor),
        seed: 5,
        ..NewTopic::default()
    }
}

fn create_topics(
    simulation: &mut Simulation,
    topic: NewTopic,
) -> Result<controller_core::CreatedTopic, CreateTopicError> {
    let decision = decide_create_topics(simulation.cluster(), &[topic], false);
    simulation.apply(decision).pop().expect("one result")
}

#[test]
fn topic_creation_writes_topic_config_and_partition_records_in_order() {
    let mut simulation = Simulation::with_brokers(3);
    let mut topic = new_topic(&mut simulation, "t", 2, 3);
    topic.configs = vec![("retention.ms".into(), Some("1000".into()))];
    let decision = decide_create_topics(simulation.cluster(), std::slice::from_ref(&topic), false);
    let kinds: Vec<_> = decision.records.iter().map(Record::name).collect();
    assert_eq!(
        kinds,
        [
            "TopicRecord",
            "ConfigRecord",
            "ConfigRecord",
            "PartitionRecord",
            "PartitionRecord"
        ]
    );
    let validated = decide_create_topics(simulation.cluster(), &[topic], true);
    assert_eq!(
        (validated.records.len(), &validated.outcome),
        (0, &decision.outcome)
    );
    let created = simulation
        .apply(decision)
        .pop()
        .expect("one result")
        .expect("created");
    assert_eq!(
        (created.partition_count, created.replication_factor),
        (2, 3)
    );
    // With three replicas, `min.insync.replicas` defaults to 2.
    assert_eq!(
        created
            .config
            .get("min.insync.replicas")
            .map(|value| &**value),
        Some("2")
    );
}

#[test]
fn min_isr_defaults_to_2_for_three_replicas_unless_configured() {
    let mut simulation = Simulation::with_brokers(3);
    let minimum = |created: Result<controller_core::CreatedTopic, _>| {
        created
            .expect("created")
            .config
            .get("min.insync.replicas")
            .map(ToString::to_string)
    };
    let two = new_topic(&mut simulation, "two", 1, 2);
    assert_eq!(minimum(create_topics(&mut simulation, two)), None);
    let mut own = new_topic(&mut simulation, "own", 1, 3);
    own.configs = vec![("min.insync.replicas".into(), Some("1".into()))];
    assert_eq!(
        minimum(create_topics(&mut simulation, own)).as_deref(),
        Some("1")
    );
    simulation.settings.min_in_sync_replicas = Some(1);
    let file = new_topic(&mut simulation, "file", 1, 3);
    assert_eq!(minimum(create_topics(&mut simulation, file)), None);
    simulation.settings.min_in_sync_replicas = Some(2);
    let overridden = new_topic(&mut simulation, "overridden", 1, 3);
    assert_eq!(
        minimum(create_topics(&mut simulation, overridden)).as_deref(),
        Some("2")
    );
    simulation.settings.min_in_sync_replicas = None;
    set_config(
        &mut simulation,
        ConfigResource::all_brokers(),
        "min.insync.replicas",
        "3",
    )
    .expect("it may be set");
    let cluster = new_topic(&mut simulation, "cluster", 1, 3);
    assert_eq!(minimum(create_topics(&mut simulation, cluster)), None);
}

#[test]
fn names_counts_and_assignments_are_validated_per_topic() {
    let mut simulation = Simulation::with_brokers(2);
    simulation.create_topic("a.b", &[1], 1);
    let mut rejection = |change: &dyn Fn(&mut NewTopic)| {
        let mut topic = new_topic(&mut simulation, "new", 1, 1);
        change(&mut topic);
        let decision = decide_create_topics(simulation.cluster(), &[topic], false);
        assert!(decision.records.is_empty());
        decision
            .outcome
            .into_iter()
            .next()
            .expect("one result")
            .expect_err("invalid topic")
    };
    let manual = |assignments: &[(i32, &[i32])]| -> Vec<_> {
        assignments
            .iter()
            .map(|(index, replicas)| (PartitionIndex(*index), ids(replicas)))
            .collect()
    };
    let assign_manually = |topic: &mut NewTopic, assignments: &[(i32, &[i32])]| {
        (topic.partition_count, topic.replication_factor) = (None, None);
        topic.assignments = manual(assignments);
    };
    assert!(matches!(
        rejection(&|topic| topic.name = "no spaces".into()),
        CreateTopicError::InvalidName(_)
    ));
    assert!(matches!(
        rejection(&|topic| topic.name = "a.b".into()),
        CreateTopicError::AlreadyExists(_)
    ));
    assert!(matches!(
        rejection(&|topic| topic.name = "a_b".into()),
        CreateTopicError::NameCollides { .. }
    ));
    assert_eq!(
        rejection(&|topic| topic.partition_count = Some(0)),
        CreateTopicError::InvalidPartitionCount(0)
    );
    assert_eq!(
        rejection(&|topic| topic.replication_factor = Some(-2)),
        CreateTopicError::InvalidReplicationFactor(-2)
    );
    assert_eq!(
        rejection(&|topic| topic.replication_factor = Some(3)),
        CreateTopicError::CannotPlace {
            factor: 3,
            reason: PlacementError::TooFewBrokers {
                factor: 3,
                brokers: 2
            }
        }
    );
    assert_eq!(
        rejection(&|topic| topic.partition_count = Some(10_001)),
        CreateTopicError::TooManyPartitions(10_001)
    );
    assert_eq!(
        rejection(&|topic| topic.partition_count = Some(i32::MAX)),
        CreateTopicError::TooManyPartitions(i32::MAX as usize)
    );
    assert!(matches!(
        rejection(&|topic| topic.configs = vec![("no.such".into(), Some("1".into()))]),
        CreateTopicError::InvalidConfig(_)
    ));
    assert!(matches!(
        rejection(&|topic| topic.configs = vec![("retention.ms".into(), None)]),
        CreateTopicError::NullConfig(_)
    ));
    assert!(matches!(
        rejection(&|topic| topic.assignments = manual(&[(0, &[1])])),
        CreateTopicError::AssignmentWithCount(_)
    ));
    assert_eq!(
        rejection(&|topic| assign_manually(topic, &[(0, &[1]), (2, &[1])])),
        CreateTopicError::PartitionsNotConsecutive
    );
    assert_eq!(
        rejection(&|topic| assign_manually(topic, &[(0, &[1]), (0, &[2])])),
        CreateTopicError::DuplicatePartition(PartitionIndex(0))
    );
    assert_eq!(
        rejection(&|topic| assign_manually(topic, &[(0, &[1]), (1, &[1, 2])])),
        CreateTopicError::InvalidAssignment(AssignmentError::InconsistentReplicationFactor {
            given: 2,
            others: 1
        })
    );
    simulation.fence(&[2]);
    let mut fenced = new_topic(&mut simulation, "new", 1, 1);
    assign_manually(&mut fenced, &[(0, &[2])]);
    assert_eq!(
        create_topics(&mut simulation, fenced),
        Err(CreateTopicError::AssignedBrokersFenced(PartitionIndex(0)))
    );
    let twice = [
        new_topic(&mut simulation, "x", 1, 1),
        new_topic(&mut simulation, "x", 1, 1),
        new_topic(&mut simulation, "y", 1, 1),
    ];
    let decision = decide_create_topics(simulation.cluster(), &twice, false);
    let created: Vec<_> = decision.outcome.iter().map(Result::is_ok).collect();
    assert_eq!(created, [false, false, true]);
    let colliding = [
        new_topic(&mut simulation, "x.y", 1, 1),
        new_topic(&mut simulation, "x_y", 1, 1),
    ];
    let decision = decide_create_topics(simulation.cluster(), &colliding, false);
    let created: Vec<_> = decision.outcome.iter().map(Result::is_ok).collect();
    assert_eq!(created, [true, false]);
}

#[test]
fn replicas_and_leaders_are_spread_evenly_over_brokers() {
    let mut simulation = Simulation::with_brokers(5);
    let topic = new_topic(&mut simulation, "t", 50, 3);
    create_topics(&mut simulation, topic).expect("created");
    assert!(
        simulation.leaderships().values().all(|&count| count == 10),
        "{:?}",
        simulation.leaderships()
    );
    let mut kept = BTreeMap::<_, usize>::new();
    let mut sets = BTreeSet::new();
    for index in 0..50 {
        let partition = simulation.partition_of("t", index);
        sets.insert(partition.replicas.clone());
        partition
            .replicas
            .iter()
            .for_each(|&replica| *kept.entry(replica).or_default() += 1);
    }
    assert!(kept.values().all(|&kept| kept == 30), "{kept:?}");
    assert!(sets.len() > 5, "the pattern repeats");
}

#[test]
fn placement_spans_all_racks_and_balances_leaders() {
    let mut simulation = Simulation::without_brokers();
    for broker in 1..=9 {
        simulation.start_in_rack(broker, ["a", "b", "c"][(broker as usize - 1) / 3]);
    }
    let topic = new_topic(&mut simulation, "t", 27, 3);
    create_topics(&mut simulation, topic).expect("created");
    for index in 0..27 {
        let partition = simulation.partition_of("t", index);
        let racks: BTreeSet<_> = partition
            .replicas
            .iter()
            .map(|replica| (replica.0 - 1) / 3)
            .collect();
        assert_eq!(racks.len(), 3, "{partition:?}");
    }
    assert_eq!(simulation.leaderships().len(), 9);
    assert!(
        simulation.leaderships().values().all(|&count| count == 3),
        "{:?}",
        simulation.leaderships()
    );
}

#[test]
fn fenced_brokers_are_used_only_as_last_resort_followers() {
    let mut simulation = Simulation::with_brokers(4);
    simulation.fence(&[1, 2]);
    let two = new_topic(&mut simulation, "two", 8, 2);
    create_topics(&mut simulation, two).expect("created");
    assert!((0..8).all(|index| {
        simulation
            .partition_of("two", index)
            .replicas
            .iter()
            .all(|replica| replica.0 > 2)
    }));
    let three = new_topic(&mut simulation, "three", 8, 3);
    create_topics(&mut simulation, three).expect("created");
    assert!((0..8).all(|index| simulation.partition_of("three", index).leader.0 > 2));
    assert!((0..8).all(|index| simulation.partition_of("three", index).in_sync.len() == 2));
    simulation.fence(&[3, 4]);
    let none = new_topic(&mut simulation, "none", 1, 1);
    let error = CreateTopicError::CannotPlace {
        factor: 1,
        reason: PlacementError::AllFenced,
    };
    assert_eq!(create_topics(&mut simulation, none), Err(error));
}

#[test]
fn partition_count_can_only_increase() {
    let mut simulation = Simulation::with_brokers(3);
    simulation.create_topic_with("t", &[&[1, 2], &[2, 3]], &[]);
    let more = |count, assignments: Option<&[&[i32]]>| NewPartitions {
        topic: "t".into(),
        count,
        assignments: assignments.map(|list| list.iter().map(|replicas| ids(replicas)).collect()),
        seed: 1,
    };
    let mut add = |request: NewPartitions| {
        let decision = decide_create_partitions(simulation.cluster(), &[request], false);
        simulation.apply(decision).pop().expect("one result")
    };
    assert_eq!(
        add(more(2, None)),
        Err(CreatePartitionsError::NothingToAdd(2))
    );
    assert!(matches!(
        add(more(1, None)),
        Err(CreatePartitionsError::NotAnIncrease { .. })
    ));
    assert!(matches!(
        add(more(-1, None)),
        Err(CreatePartitionsError::NotAnIncrease { .. })
    ));
    assert_eq!(
        add(more(4, Some(&[&[1, 2]]))),
        Err(CreatePartitionsError::AssignmentCount { added: 2, given: 1 })
    );
    assert!(matches!(
        add(more(3, Some(&[&[1, 2, 3]]))),
        Err(CreatePartitionsError::InvalidAssignment(_))
    ));
    assert_eq!(add(more(3, Some(&[&[3, 1]]))), Ok(()));
    assert_eq!(add(more(5, None)), Ok(()));
    assert_eq!(simulation.partition_of("t", 2).replicas, ids(&[3, 1]));
    assert_eq!(
        simulation
            .image
            .topic("t")
            .expect("it exists")
            .partition_count(),
        5
    );
    assert_eq!(simulation.partition_of("t", 4).replicas.len(), 2);
}

#[test]
fn topic_deletion_removes_config_and_frees_name() {
    let mut simulation = Simulation::with_brokers(1);
    simulation.create_topic("t", &[1], 1);
    let old = simulation.image.topic("t").expect("it exists").id;
    let decision = decide_delete_topics(simulation.cluster(), &[old, old]);
    let results = simulation.apply(decision);
    assert!(matches!(results.as_slice(), [Ok(_), Err(_)]));
    assert!(simulation.image.topic("t").is_none() && simulation.image.topic_config("t").is_none());
    simulation.create_topic("t", &[1], 1);
    assert_ne!(simulation.image.topic("t").expect("it exists").id, old);
}

fn set_config(
    simulation: &mut Simulation,
    resource: ConfigResource,
    key: &str,
    value: &str,
) -> Result<(), AlterConfigError> {
    alter_config(
        simulation,
        resource,
        key,
        ConfigOperation::Set(Some(value.into())),
    )
}

fn alter_config(
    simulation: &mut Simulation,
    resource: ConfigResource,
    key: &str,
    operation: ConfigOperation,
) -> Result<(), AlterConfigError> {
    let alteration = ConfigAlteration {
        resource,
        keys: vec![(key.into(), operation)],
    };
    let decision = decide_incremental_alter_configs(
        simulation.cluster(),
        &[alteration],
        AlterOptions::default(),
    );
    simulation.apply(decision).pop().expect("one result")
}

#[test]
fn incremental_alter_configs_supports_all_four_operations() {
    let mut simulation = Simulation::with_brokers(1);
    simulation.create_topic("t", &[1], 1);
    let topic = ConfigResource::topic("t");
    let value = |simulation: &Simulation, key: &str| {
        simulation
            .image
            .topic_config("t")
            .and_then(|config| config.get(key))
            .map(ToString::to_string)
    };
    set_config(&mut simulation, topic.clone(), "retention.ms", "5").expect("set");
    assert_eq!(value(&simulation, "retention.ms").as_deref(), Some("5"));
    alter_config(
        &mut simulation,
        topic.clone(),
        "retention.ms",
        ConfigOperation::Delete,
    )
    .expect("deleted");
    assert_eq!(value(&simulation, "retention.ms"), None);
    alter_config(
        &mut simulation,
        topic.clone(),
        "cleanup.policy",
        ConfigOperation::Append("compact".into()),
    )
    .expect("added");
    assert_eq!(
        value(&simulation, "cleanup.policy").as_deref(),
        Some("delete,compact")
    );
    alter_config(
        &mut simulation,
        topic.clone(),
        "cleanup.policy",
        ConfigOperation::Subtract("delete".into()),
    )
    .expect("taken");
    assert_eq!(
        value(&simulation, "cleanup.policy").as_deref(),
        Some("compact")
    );
    // An unchanged value writes no record.
    let before = simulation.next_offset;
    set_config(&mut simulation, topic.clone(), "cleanup.policy", "compact").expect("the same");
    assert_eq!(simulation.next_offset, before);
    let append = ConfigOperation::Append("1".into());
    assert!(matches!(
        alter_config(&mut simulation, topic.clone(), "retention.ms", append),
        Err(AlterConfigError::NotAList(_))
    ));
    assert!(matches!(
        set_config(&mut simulation, topic.clone(), "retention.ms", "x"),
        Err(AlterConfigError::Invalid(_))
    ));
    assert!(matches!(
        set_config(&mut simulation, topic.clone(), "no.such", "x"),
        Err(AlterConfigError::Invalid(_))
    ));
    let null = ConfigOperation::Set(None);
    assert!(matches!(
        alter_config(&mut simulation, topic, "retention.ms", null),
        Err(AlterConfigError::NullValue(_))
    ));
    let gone = set_config(
        &mut simulation,
        ConfigResource::topic("gone"),
        "retention.ms",
        "1",
    );
    assert!(matches!(gone, Err(AlterConfigError::UnknownTopic(_))));
    let odd = ConfigResource::new(metadata::ConfigResourceType::BROKER, "x");
    assert!(matches!(
        set_config(&mut simulation, odd, "log.cleaner.threads", "1"),
        Err(AlterConfigError::NotABrokerId(_))
    ));
}

#[test]
fn alter_configs_replaces_whole_configuration() {
    let mut simulation = Simulation::with_brokers(1);
    simulation.create_topic_with(
        "t",
        &[&[1]],
        &[("retention.ms", "5"), ("segment.ms", "100000")],
    );
    let keys = vec![
        ("retention.bytes".to_owned(), Some("7".to_owned())),
        ("segment.ms".to_owned(), Some("100000".to_owned())),
    ];
    let alteration = ConfigAlteration {
        resource: ConfigResource::topic("t"),
        keys,
    };
    let decision =
        decide_alter_configs(simulation.cluster(), &[alteration], AlterOptions::default());
    assert_eq!(decision.records.len(), 2);
    simulation
        .apply(decision)
        .pop()
        .expect("one result")
        .expect("altered");
    let config = simulation
        .image
        .topic_config("t")
        .expect("it has one")
        .clone();
    let config: Vec<_> = config
        .iter()
        .map(|(key, value)| (&**key, &**value))
        .collect();
    assert_eq!(config, [("retention.bytes", "7"), ("segment.ms", "100000")]);
}

#[test]
fn min_isr_changes_keep_elr_safe() {
    let mut simulation = Simulation::with_brokers(3);
    let key = "min.insync.replicas";
    let one = set_config(&mut simulation, ConfigResource::broker(id(1)), key, "2");
    assert_eq!(one, Err(AlterConfigError::BrokerLevelMinIsr));
    let gone = alter_config(
        &mut simulation,
        ConfigResource::all_brokers(),
        key,
        ConfigOperation::Delete,
    );
    assert_eq!(gone, Err(AlterConfigError::ClusterMinIsrRemoved));
    // Raising the minimum keeps the ELR. Lowering it lets the leader commit alone, which clears
    // the ELR.
    simulation.create_topic("t", &[1, 2, 3], 2);
    simulation.alter_isr("t", &[1]);
    assert_eq!(
        simulation.partition_state("t"),
        "leader 1 in sync [1] eligible [2,3]"
    );
    set_config(&mut simulation, ConfigResource::topic("t"), key, "3").expect("raised");
    assert_eq!(
        simulation.partition_state("t"),
        "leader 1 in sync [1] eligible [2,3]"
    );
    set_config(&mut simulation, ConfigResource::topic("t"), key, "1").expect("lowered");
    assert_eq!(
        simulation.partition_state("t"),
        "leader 1 in sync [1] eligible []"
    );
    // The cluster-wide default has the same effect on topics without an override.
    set_config(&mut simulation, ConfigResource::all_brokers(), key, "2").expect("raised");
    alter_config(
        &mut simulation,
        ConfigResource::topic("t"),
        key,
        ConfigOperation::Delete,
    )
    .expect("deleted");
    simulation.alter_isr("t", &[1, 2]);
    simulation.alter_isr("t", &[1]);
    assert_eq!(
        simulation.partition_state("t"),
        "leader 1 in sync [1] eligible [2]"
    );
    set_config(&mut simulation, ConfigResource::all_brokers(), key, "1").expect("lowered");
    assert_eq!(
        simulation.partition_state("t"),
        "leader 1 in sync [1] eligible []"
    );
}

#[test]
fn producer_id_blocks_follow_clock_and_never_overlap() {
    let mut simulation = Simulation::with_brokers(2);
    let mut firsts = Vec::new();
    for (broker, now) in [(1, 0), (2, 0), (1, 7), (1, 7), (1, 5), (1, i64::MAX)] {
        let decision = decide_allocate_producer_ids(
            simulation.cluster(),
            id(broker),
            simulation.epoch(broker),
            types::Timestamp(now),
        )
        .expect("its epoch");
        let block = simulation.apply(decision);
        assert_eq!(block.count, 1_000);
        firsts.push(block.first);
    }
    assert_eq!(
        firsts,
        [0, 1_000, 7_000, 8_000, 9_000, 1 << 52].map(ProducerId)
    );
    let (cluster, now) = (simulation.cluster(), types::Timestamp(0));
    assert!(decide_allocate_producer_ids(cluster, id(1), BrokerEpoch(0), now).is_err());
}

#[test]
fn random_topic_id_is_not_reserved_and_has_no_leading_dash() {
    let random = |first| {
        let mut bytes = [0xff; 16];
        bytes[0] = first;
        random_topic_id(bytes)
    };
    for first in 0..=u8::MAX {
        let text = random(first).to_string();
        assert!(!text.starts_with('-'), "{text}");
        assert!(!random(first).is_reserved());
    }
    assert_ne!(random_topic_id([0; 16]), random_topic_id([1; 16]));
    assert!(!random_topic_id([0; 16]).is_reserved());
}

#[test]
fn assignment_exceeding_store_limit_is_rejected() {
    let mut simulation = Simulation::with_brokers(3);
    simulation.settings.topic_bytes_max = Some(200);
    let topic = new_topic(&mut simulation, "t", 4, 3);
    let created = decide_create_topics(simulation.cluster(), &[topic], false);
    simulation.apply(created);
    let mut add = |count: i32| {
        let more = NewPartitions {
            topic: "t".into(),
            count,
            ..NewPartitions::default()
        };
        let decision = decide_create_partitions(simulation.cluster(), &[more], false);
        simulation.apply(decision).pop().expect("one result")
    };
    // The first ten partitions take 12 bytes each, and later ones 13.
    assert_eq!(add(10), Ok(()));
    let rejection = add(17).expect_err("too large");
    let expected = CreatePartitionsError::TooLarge {
        partitions: 17,
        bytes: 211,
        limit: 200,
    };
    assert_eq!(rejection, expected);
    assert!(
        rejection.to_string().contains("jute.maxbuffer"),
        "{rejection}"
    );
}
