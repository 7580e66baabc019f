//! Invalid requests to create, expand, delete and describe topics.

use protocol::messages::create_partitions::{
    CreatePartitionsAssignment, CreatePartitionsRequest, CreatePartitionsTopic,
};
use protocol::messages::create_topics::{
    CreatableReplicaAssignment, CreatableTopic, CreatableTopicConfig, CreateTopicsRequest,
};
use protocol::messages::delete_topics::{DeleteTopicState, DeleteTopicsRequest};
use protocol::messages::describe_topic_partitions::request::Cursor;
use protocol::messages::describe_topic_partitions::{DescribeTopicPartitionsRequest, TopicRequest};
use protocol::messages::metadata::{MetadataRequest, MetadataRequestTopic};

use super::{MISSING_TOPIC, MISSING_TOPIC_ID, Recorder, TOPIC, text};
use crate::Failure;

pub(super) fn run_cases(recorder: &mut Recorder) -> Result<(), Failure> {
    create_cases(recorder)?;
    create_with_settings(recorder)?;
    assignment_cases(recorder)?;
    delete_cases(recorder)?;
    create_partitions(recorder)?;
    metadata_cases(recorder)?;
    authorized_operations(recorder)?;
    describe_cases(recorder)
}

fn topic(name: &str, partitions: i32, replicas: i16) -> CreatableTopic {
    CreatableTopic {
        name: text(name),
        num_partitions: partitions,
        replication_factor: replicas,
        ..CreatableTopic::default()
    }
}

fn create_request(topics: Vec<CreatableTopic>) -> CreateTopicsRequest {
    CreateTopicsRequest {
        topics,
        timeout_ms: 10_000,
        validate_only: false,
    }
}

fn validate_request(topics: Vec<CreatableTopic>) -> CreateTopicsRequest {
    CreateTopicsRequest {
        validate_only: true,
        ..create_request(topics)
    }
}

fn create_cases(recorder: &mut Recorder) -> Result<(), Failure> {
    let long = "x".repeat(250);
    for name in [
        "",
        ".",
        "..",
        "a b",
        "a/b",
        &long,
        "ü",
        TOPIC,
        "__cluster_metadata",
    ] {
        let case = format!("a topic named {:.20}", format!("{name:?}"));
        recorder.record(&case, 7, &validate_request(vec![topic(name, 1, 1)]))?;
    }
    for (partitions, replicas) in [
        (0, 1),
        (-2, 1),
        (1, 0),
        (1, -2),
        (1, 7),
        (20_000, 1),
        (0, 0),
    ] {
        let case = format!("{partitions} partitions of {replicas} replicas");
        recorder.record(
            &case,
            7,
            &validate_request(vec![topic("new", partitions, replicas)]),
        )?;
    }
    let twice = vec![topic("twice", 1, 1), topic("twice", 2, 1), topic("", 2, 1)];
    recorder.record("a name twice", 7, &validate_request(twice))?;
    recorder.record("no topics", 7, &create_request(Vec::new()))?;
    recorder.record(
        "an old version",
        2,
        &create_request(vec![topic(TOPIC, 1, 1)]),
    )?;
    recorder.record(
        "validated only",
        4,
        &validate_request(vec![topic("new", 3, 1)]),
    )?;
    recorder.record_with(
        "validated only",
        7,
        &validate_request(vec![topic("new", 3, 1)]),
        |response| {
            for topic in &mut response.topics {
                topic.topic_id = protocol::Uuid::ZERO;
                topic.configs.iter_mut().for_each(Vec::clear);
            }
        },
    )?;
    recorder.record(
        "a dotted name",
        4,
        &create_request(vec![topic("alike.name", 1, 1)]),
    )?;
    recorder.record(
        "a name alike",
        4,
        &create_request(vec![topic("alike_name", 1, 1)]),
    )?;
    Ok(())
}

fn create_with_settings(recorder: &mut Recorder) -> Result<(), Failure> {
    let with = |name: &str, value: Option<&str>| CreatableTopic {
        configs: vec![CreatableTopicConfig {
            name: text(name),
            value: value.map(text),
        }],
        ..topic("new", 1, 1)
    };
    for (name, value) in [
        ("no.such.setting", Some("1")),
        ("retention.ms", Some("soon")),
        ("retention.ms", Some("-2")),
        ("retention.ms", None),
        ("cleanup.policy", Some("nothing")),
        ("min.insync.replicas", Some("0")),
        ("", Some("1")),
    ] {
        let case = format!("{name:?} set to {value:?}");
        recorder.record(&case, 7, &validate_request(vec![with(name, value)]))?;
    }
    Ok(())
}

/// Case name, partition count, replication factor, and the replicas of each partition.
type AssignmentCase = (&'static str, i32, i16, &'static [(i32, &'static [i32])]);

fn assignment_cases(recorder: &mut Recorder) -> Result<(), Failure> {
    let assigned = |name: &str, partitions: i32, replicas: i16, lists: &[(i32, &[i32])]| {
        let assignments = lists
            .iter()
            .map(|(index, brokers)| CreatableReplicaAssignment {
                partition_index: *index,
                broker_ids: brokers.to_vec(),
            });
        CreatableTopic {
            assignments: assignments.collect(),
            ..topic(name, partitions, replicas)
        }
    };
    let cases: [AssignmentCase; 8] = [
        ("assigned, and a number of partitions", 1, -1, &[(0, &[0])]),
        ("assigned, and a number of replicas", -1, 1, &[(0, &[0])]),
        ("assigned to nobody", -1, -1, &[(0, &[])]),
        ("assigned to an unknown broker", -1, -1, &[(0, &[7])]),
        ("assigned to a negative broker", -1, -1, &[(0, &[-1])]),
        ("assigned to a broker twice", -1, -1, &[(0, &[0, 0])]),
        ("assigned with a gap", -1, -1, &[(0, &[0]), (2, &[0])]),
        (
            "a partition assigned twice",
            -1,
            -1,
            &[(0, &[0]), (0, &[0])],
        ),
    ];
    for (case, partitions, replicas, lists) in cases {
        let topic = assigned("new", partitions, replicas, lists);
        recorder.record(case, 7, &validate_request(vec![topic]))?;
    }
    Ok(())
}

fn delete_cases(recorder: &mut Recorder) -> Result<(), Failure> {
    let entry = |name: Option<&str>, topic_id| DeleteTopicState {
        name: name.map(text),
        topic_id,
    };
    let zero = protocol::Uuid::ZERO;
    let cases = [
        ("an unknown name", vec![entry(Some(MISSING_TOPIC), zero)]),
        ("a name that is none", vec![entry(Some("a b"), zero)]),
        ("an empty name", vec![entry(Some(""), zero)]),
        ("an unknown id", vec![entry(None, MISSING_TOPIC_ID)]),
        (
            "name and id",
            vec![entry(Some(MISSING_TOPIC), MISSING_TOPIC_ID)],
        ),
        ("neither name nor id", vec![entry(None, zero)]),
        (
            "an unknown name twice",
            vec![
                entry(Some(MISSING_TOPIC), zero),
                entry(Some(MISSING_TOPIC), zero),
            ],
        ),
        (
            "an unknown id twice",
            vec![entry(None, MISSING_TOPIC_ID), entry(None, MISSING_TOPIC_ID)],
        ),
        (
            "a topic by name and by id",
            vec![entry(Some(TOPIC), zero), entry(None, recorder.topic_id)],
        ),
        (
            "a topic by name twice",
            vec![entry(Some(TOPIC), zero), entry(Some(TOPIC), zero)],
        ),
        ("nothing", Vec::new()),
    ];
    for (case, topics) in cases {
        let request = DeleteTopicsRequest {
            topics,
            timeout_ms: 10_000,
            ..DeleteTopicsRequest::default()
        };
        recorder.record_with(case, 6, &request, |response| {
            // The order of the results is unspecified.
            response
                .responses
                .sort_by_key(|response| format!("{response:?}"));
        })?;
    }
    let old = DeleteTopicsRequest {
        topic_names: vec![text(MISSING_TOPIC)],
        timeout_ms: 10_000,
        ..DeleteTopicsRequest::default()
    };
    recorder.record("an unknown name", 5, &old)?;
    recorder.record("an unknown name", 1, &old)
}

fn create_partitions(recorder: &mut Recorder) -> Result<(), Failure> {
    let expand = |name: &str, count: i32, lists: Option<&[&[i32]]>| CreatePartitionsTopic {
        name: text(name),
        count,
        assignments: lists.map(|lists| {
            let lists = lists.iter().map(|brokers| CreatePartitionsAssignment {
                broker_ids: brokers.to_vec(),
            });
            lists.collect()
        }),
    };
    let cases = [
        ("an unknown topic", vec![expand(MISSING_TOPIC, 3, None)]),
        ("a name that is none", vec![expand("a b", 3, None)]),
        ("as many as there are", vec![expand(TOPIC, 2, None)]),
        ("fewer than there are", vec![expand(TOPIC, 1, None)]),
        ("no partitions", vec![expand(TOPIC, 0, None)]),
        ("a negative count", vec![expand(TOPIC, -5, None)]),
        ("far too many", vec![expand(TOPIC, 20_000, None)]),
        ("too few lists", vec![expand(TOPIC, 4, Some(&[&[0]]))]),
        (
            "too many lists",
            vec![expand(TOPIC, 3, Some(&[&[0], &[0]]))],
        ),
        ("no lists", vec![expand(TOPIC, 3, Some(&[]))]),
        ("an unknown broker", vec![expand(TOPIC, 3, Some(&[&[7]]))]),
        ("an empty list", vec![expand(TOPIC, 3, Some(&[&[]]))]),
        ("a broker twice", vec![expand(TOPIC, 3, Some(&[&[0, 0]]))]),
        (
            "a topic twice",
            vec![
                expand(TOPIC, 3, None),
                expand(TOPIC, 4, None),
                expand(MISSING_TOPIC, 4, None),
            ],
        ),
        ("a good one", vec![expand(TOPIC, 3, None)]),
        ("nothing", Vec::new()),
    ];
    for (case, topics) in cases {
        let request = CreatePartitionsRequest {
            topics,
            timeout_ms: 10_000,
            validate_only: true,
        };
        recorder.record_with(case, 3, &request, |response| {
            response.results.sort_by_key(|result| format!("{result:?}"));
        })?;
    }
    Ok(())
}

fn metadata_cases(recorder: &mut Recorder) -> Result<(), Failure> {
    let entry = |name: Option<&str>, topic_id| MetadataRequestTopic {
        name: name.map(text),
        topic_id,
    };
    let zero = protocol::Uuid::ZERO;
    let cases = [
        (
            12,
            "an unknown name",
            vec![entry(Some(MISSING_TOPIC), zero)],
        ),
        (12, "a name that is none", vec![entry(Some("a b"), zero)]),
        (12, "an empty name", vec![entry(Some(""), zero)]),
        (12, "an unknown id", vec![entry(None, MISSING_TOPIC_ID)]),
        (
            12,
            "an unknown name with an id",
            vec![entry(Some(MISSING_TOPIC), MISSING_TOPIC_ID)],
        ),
        (
            12,
            "a name with an unknown id",
            vec![entry(Some(TOPIC), MISSING_TOPIC_ID)],
        ),
        (
            12,
            "an id with an unknown name",
            vec![entry(Some(MISSING_TOPIC), recorder.topic_id)],
        ),
        (12, "an id", vec![entry(None, recorder.topic_id)]),
        (12, "neither name nor id", vec![entry(None, zero)]),
        (
            12,
            "a name twice",
            vec![entry(Some(TOPIC), zero), entry(Some(TOPIC), zero)],
        ),
        (12, "nothing", Vec::new()),
        (
            10,
            "an id before its time",
            vec![entry(Some(TOPIC), MISSING_TOPIC_ID)],
        ),
        (4, "an unknown name", vec![entry(Some(MISSING_TOPIC), zero)]),
        (4, "a topic", vec![entry(Some(TOPIC), zero)]),
        (9, "a topic", vec![entry(Some(TOPIC), zero)]),
        (13, "a topic", vec![entry(Some(TOPIC), zero)]),
        (1, "nothing", Vec::new()),
    ];
    for (version, case, topics) in cases {
        let request = MetadataRequest {
            topics: Some(topics),
            allow_auto_topic_creation: version < 4,
            ..MetadataRequest::default()
        };
        recorder.record_with(case, version, &request, |response| {
            response.topics.sort_by_key(|topic| format!("{topic:?}"));
            for topic in &mut response.topics {
                topic
                    .partitions
                    .sort_by_key(|partition| partition.partition_index);
            }
        })?;
    }
    Ok(())
}

fn authorized_operations(recorder: &mut Recorder) -> Result<(), Failure> {
    let entry = |name: &str| MetadataRequestTopic {
        name: Some(text(name)),
        ..MetadataRequestTopic::default()
    };
    for version in [8, 12] {
        let operations = MetadataRequest {
            topics: Some(vec![entry(TOPIC), entry(MISSING_TOPIC)]),
            allow_auto_topic_creation: false,
            include_cluster_authorized_operations: version <= 10,
            include_topic_authorized_operations: true,
        };
        recorder.record_with("allowed operations", version, &operations, |response| {
            response.topics.sort_by_key(|topic| format!("{topic:?}"));
            for topic in &mut response.topics {
                topic.partitions.clear();
            }
        })?;
    }
    Ok(())
}

fn describe_cases(recorder: &mut Recorder) -> Result<(), Failure> {
    let cursor = |topic: &str, partition_index| {
        let topic_name = text(topic);
        Some(Cursor {
            topic_name,
            partition_index,
        })
    };
    let cases = [
        ("an unknown topic", vec![MISSING_TOPIC], 10, None),
        ("a name that is none", vec!["a b"], 10, None),
        ("an empty name", vec![""], 10, None),
        ("a limit of none", vec![TOPIC], 0, None),
        ("a negative limit", vec![TOPIC], -3, None),
        ("a limit of one", vec![TOPIC], 1, None),
        ("a name twice", vec![TOPIC, TOPIC], 10, None),
        ("from the second", vec![TOPIC], 10, cursor(TOPIC, 1)),
        ("from beyond the last", vec![TOPIC], 10, cursor(TOPIC, 9)),
        (
            "from a negative partition",
            vec![TOPIC],
            10,
            cursor(TOPIC, -1),
        ),
        (
            "from an unknown topic",
            vec![TOPIC],
            10,
            cursor(MISSING_TOPIC, 0),
        ),
        ("from an earlier topic", vec![TOPIC], 10, cursor("a", 0)),
        (
            "from an unknown topic that is asked for",
            vec![MISSING_TOPIC],
            10,
            cursor(MISSING_TOPIC, 0),
        ),
    ];
    for (case, names, response_partition_limit, cursor) in cases {
        let topics = names
            .into_iter()
            .map(|name| TopicRequest { name: text(name) });
        let request = DescribeTopicPartitionsRequest {
            topics: topics.collect(),
            response_partition_limit,
            cursor,
        };
        recorder.record(case, 0, &request)?;
    }
    Ok(())
}
