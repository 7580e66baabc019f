//! Dead-letter topics and their settings.

use super::*;

const ENABLED: &[(&str, &str)] = &[("errors.deadletterqueue.group.enable", "true")];

/// Rejects the second of two records. Returns the dead letters, each as its value and headers.
fn reject_one(fixture: &mut Fixture, topic: &str) -> Vec<(Option<Vec<u8>>, Vec<String>)> {
    set_group_config(fixture, "errors.deadletterqueue.topic.name", topic);
    let mut session = Session::new("a");
    session.fetch(fixture, 10);
    assert_eq!(session.acknowledge(fixture, (0, 0), ACCEPT), 0);
    assert_eq!(session.acknowledge(fixture, (1, 1), REJECT), 0);
    fixture.run_for_ms(5000);
    assert_eq!(
        progress(fixture),
        (2, 0),
        "the record does not block the partition"
    );
    let batches = read_batches(fixture, topic, 0).0;
    let records = batches
        .iter()
        .flat_map(|it| it.records(1 << 20).expect("valid"))
        .map(Result::unwrap);
    let letters = records.map(|it| {
        let headers = it
            .headers
            .iter()
            .map(|it| String::from_utf8_lossy(it.value.as_ref().expect("a value")).into_owned());
        (it.value.map(|it| it.to_vec()), headers.collect())
    });
    letters.collect()
}

#[test]
fn dead_letter_names_the_record_and_may_copy_it() {
    for (copies, value) in [("false", None), ("true", Some(b"1".to_vec()))] {
        let fixture = &mut start_queue("", &ConfigSource::Unset, 2);
        fixture.create_topic("dlq.orders", 1, ENABLED);
        set_group_config(fixture, "errors.deadletterqueue.copy.record.enable", copies);
        let headers = [TOPIC, "0", "1", GROUP, "1", "Offset rejected by client."];
        assert_eq!(
            reject_one(fixture, "dlq.orders"),
            [(value, headers.map(str::to_owned).to_vec())]
        );
    }
}

#[test]
fn dead_letter_topic_must_be_enabled_and_have_the_prefix() {
    let count = |source: &ConfigSource, configs| {
        let fixture = &mut start_queue("", source, 2);
        fixture.create_topic("failed", 1, configs);
        reject_one(fixture, "failed").len()
    };
    assert_eq!(count(&ConfigSource::Unset, ENABLED), 0);
    for source in
        ConfigSource::for_broker_setting("errors.deadletterqueue.topic.name.prefix", "fail")
    {
        assert_eq!(
            (count(&source, ENABLED), count(&source, &[])),
            (1, 0),
            "{source:?}"
        );
    }
}

#[test]
fn missing_dead_letter_topic_is_created_if_allowed() {
    let count =
        |source: &ConfigSource| reject_one(&mut start_queue("", source, 2), "dlq.new").len();
    assert_eq!(count(&ConfigSource::Unset), 0);
    for source in
        ConfigSource::for_broker_setting("errors.deadletterqueue.auto.create.topics.enable", "true")
    {
        assert_eq!(count(&source), 1, "{source:?}");
    }
}

/// Rejects one batch of records with copying enabled. Returns the key and value size of each dead
/// letter.
fn copy_rejected(
    configs: (&str, &str),
    records: &[(Option<&[u8]>, &[u8])],
) -> Vec<(Vec<u8>, Option<usize>)> {
    let fixture = &mut start_queue("", &ConfigSource::Unset, 1);
    let mut builder = BatchBuilder::new(Offset::ZERO);
    for (key, value) in records {
        builder.append(Timestamp(START_TIME_MS), *key, Some(value), &[]);
    }
    assert_eq!(fixture.produce(TOPIC, builder.build()).error_code, 0);
    fixture.create_topic("dlq.orders", 1, &[ENABLED[0], configs]);
    set_group_config(fixture, "errors.deadletterqueue.copy.record.enable", "true");
    set_group_config(fixture, "errors.deadletterqueue.topic.name", "dlq.orders");
    let mut session = Session::new("a");
    let last = session.fetch(fixture, 100)[0].1;
    assert_eq!(session.acknowledge(fixture, (1, last), REJECT), 0);
    fixture.run_for_ms(5000);
    let batches = read_batches(fixture, "dlq.orders", 0).0;
    let records = batches
        .iter()
        .flat_map(|it| it.records(1 << 20).expect("valid"))
        .map(Result::unwrap);
    records
        .map(|it| {
            (
                it.key.unwrap_or_default().to_vec(),
                it.value.map(|it| it.len()),
            )
        })
        .collect()
}

#[test]
fn record_without_a_key_does_not_discard_other_dead_letters() {
    let letters = copy_rejected(
        ("cleanup.policy", "compact"),
        &[(Some(b"a"), b"1"), (None, b"2"), (Some(b"c"), b"3")],
    );
    assert_eq!(
        letters,
        [(b"a".to_vec(), Some(1)), (b"c".to_vec(), Some(1))]
    );
}

#[test]
fn large_dead_letter_is_compressed_or_loses_only_its_value() {
    let noise: Vec<u8> = (0..5000_u64)
        .map(|it| it.pow(4).wrapping_mul(0x9e37_79b9_7f4a_7c15).to_be_bytes()[0])
        .collect();
    let letters = copy_rejected(
        ("max.message.bytes", "2000"),
        &[(Some(b"a"), &[0; 5000]), (Some(b"b"), &noise)],
    );
    assert_eq!(
        letters,
        [(b"a".to_vec(), Some(5000)), (b"b".to_vec(), None)]
    );
}
