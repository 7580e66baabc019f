//! Paging returns every record exactly once.

#![allow(clippy::too_many_lines, reason = "tests")]

use std::collections::BTreeMap;

use protocol::messages::fetch::AbortedTransaction;
use records::{Compression, ControlRecordType};
use types::{Offset, ProducerEpoch, ProducerId, Timestamp};

use super::model::{ModelLog, Random};
use super::*;

/// A record as the generator wrote it.
struct ExpectedRecord {
    offset: i64,
    timestamp: i64,
    producer: i64,
    is_match: bool,
    is_visible: bool,
}

/// Fills a log with compaction gaps and the interleaved transactions of producers 1 and 2.
fn generate(
    log: &mut ModelLog,
    random: &mut Random,
    jitter: i64,
    read_committed: bool,
) -> Vec<ExpectedRecord> {
    let (mut expected, mut open, mut clock) = (Vec::<ExpectedRecord>::new(), BTreeMap::new(), 0);
    for _ in 0..random.below(30) {
        log.end += [0, 0, 0, 0, 3, 1_000_000][random.below(6) as usize];
        let (producer, mut builder) = (random.below(3), log.builder());
        if producer > 0 {
            builder = builder
                .producer(ProducerId(producer), ProducerEpoch(0), 0)
                .transactional();
        }
        if random.below(2) == 0
            && let Some(first_offset) = open.remove(&producer)
        {
            let kind =
                [ControlRecordType::Abort, ControlRecordType::Commit][random.below(2) as usize];
            if kind == ControlRecordType::Abort && read_committed {
                log.aborted.push((
                    AbortedTransaction {
                        producer_id: producer,
                        first_offset,
                    },
                    log.end,
                ));
                for record in &mut expected {
                    record.is_visible &=
                        record.producer != producer || record.offset < first_offset;
                }
            }
            builder = builder.control();
            builder.append(Timestamp(0), Some(&kind.key()), Some(&[0; 6]), &[]);
        } else {
            if producer > 0 {
                open.entry(producer).or_insert(log.end);
            }
            builder = builder
                .compression(Compression::from_id(random.below(12) as u8).unwrap_or_default());
            for _ in 0..=random.below(6) {
                clock += random.below(4);
                let offset = builder.next_offset().0 + random.below(2);
                let (timestamp, is_match) = (clock + random.below(jitter), random.below(3) == 0);
                let value = vec![b'.'; if random.below(40) == 0 { 50_000 } else { 9 }];
                let key = is_match.then_some(b"needle".as_slice());
                builder.append_at(Offset(offset), Timestamp(timestamp), key, Some(&value), &[]);
                expected.push(ExpectedRecord {
                    offset,
                    timestamp,
                    producer,
                    is_match,
                    is_visible: true,
                });
            }
        }
        log.push(builder);
    }
    log.last_stable = open.into_values().min().filter(|_| read_committed);
    for record in &mut expected {
        record.is_visible &= log.last_stable.is_none_or(|end| record.offset < end);
    }
    expected
}

fn check_seed(seed: u64) -> usize {
    let random = &mut Random(seed);
    let mut topic = ModelTopic::new(1 + random.below(6) as usize);
    let mut flip = || random.below(2) == 0;
    let [
        is_newest,
        is_ordered,
        read_committed,
        has_filter,
        has_seek,
        has_budget,
        has_changes,
    ] = [(); 7].map(|()| flip());
    topic.segment_batches = 1 + random.below(12) as usize;
    let jitter = if is_ordered { 1 } else { 100 };
    let written: Vec<_> = topic
        .logs
        .iter_mut()
        .map(|log| generate(log, random, jitter, read_committed))
        .collect();
    let ends: Vec<i64> = topic.logs.iter().map(|log| log.end).collect();
    let seek_time = 1 + random.below(80);
    let query = RecordQuery {
        search: has_filter.then(|| "needle".to_owned()),
        mode: crate::records::MatchMode::Key,
        from: has_seek.then(|| format!("@{seek_time}")),
        ..query(ORDERS[usize::from(is_newest)])
    };
    let limits = Limits {
        entries: 2 + random.below(25) as usize,
        page_bytes: 1000 << random.below(8),
        scanned_bytes: if has_budget { 300 } else { usize::MAX },
        ..limits()
    };
    let mut changes = if has_changes { 0..4 } else { 0..0 };
    let pages = read_pages(&mut topic, &query, limits, |topic| {
        if changes.next().is_some() {
            let log = &mut topic.logs[random.below(ends.len() as i64) as usize];
            log.pending_start = log.pending_start.max(random.below(log.end / 2 + 1));
            log.failing_fetches = random.below(2) as usize;
            log.append(1, b"late");
        }
    });
    for page in &pages {
        assert!(
            page.unavailable.is_empty() && page.skipped.is_empty(),
            "seed {seed}"
        );
        for record in &page.records {
            let range = page
                .scanned
                .iter()
                .find(|it| it.partition == record.partition)
                .unwrap();
            assert!(
                (range.first_offset..=range.last_offset).contains(&record.offset),
                "seed {seed}"
            );
        }
    }
    let sign = if is_newest { -1 } else { 1 };
    for (index, records) in written.iter().enumerate() {
        let actual = all_records(&pages).filter(|it| it.partition == index as i32);
        let mut actual: Vec<i64> = actual.map(|it| it.offset).collect();
        assert!(
            actual.is_sorted_by(|a, b| a * sign < b * sign),
            "seed {seed}"
        );
        actual.sort_unstable();
        actual.retain(|offset| is_newest || *offset < ends[index]);
        let seek = records
            .iter()
            .find(|it| it.timestamp >= seek_time)
            .map_or(i64::MAX, |it| it.offset);
        let expected = records
            .iter()
            .filter(|it| it.is_visible && (it.is_match || !has_filter));
        let mut expected: Vec<i64> = expected.map(|it| it.offset).collect();
        expected.retain(|offset| !has_seek || (*offset < seek) == is_newest);
        // Records that retention deleted during the search may or may not have been returned.
        expected.retain(|offset| *offset >= topic.logs[index].start || actual.contains(offset));
        assert_eq!(actual, expected, "seed {seed}, partition {index}");
    }
    if is_ordered && !has_budget && !has_changes {
        assert!(
            all_records(&pages).is_sorted_by_key(|it| it.timestamp * sign),
            "seed {seed}"
        );
    }
    all_records(&pages).count()
}

#[test]
fn paging_matches_model_for_random_logs() {
    let records: usize = (0..500).map(check_seed).sum();
    assert!(records > 10_000, "{records}");
}

#[test]
fn wide_topic_is_read_in_sets_with_few_requests() {
    let mut topic = ModelTopic::new(3000);
    for log in topic.logs.iter_mut().step_by(4) {
        log.append(2, b"v");
    }
    let query = query(RecordOrder::Newest);
    let first = search_source(&mut topic, &query, limits()).unwrap();
    assert_eq!(
        (first.records.len(), first.next_partition),
        (100, Some(800))
    );
    assert!(topic.fetch_count <= 6, "{}", topic.fetch_count);

    let pages = read_pages(
        &mut topic,
        &query,
        Limits {
            entries: 70,
            ..limits()
        },
        |_| {},
    );
    let mut actual: Vec<_> = all_records(&pages)
        .map(|it| (it.partition, it.offset))
        .collect();
    actual.sort_unstable();
    let expected: Vec<_> = (0..3000)
        .step_by(4)
        .flat_map(|it| [(it, 0), (it, 1)])
        .collect();
    assert_eq!(actual, expected);
}

#[test]
fn offline_partition_is_reported_and_read_after_recovery() {
    for order in ORDERS {
        let mut topic = ModelTopic::new(2);
        topic.logs.iter_mut().for_each(|log| log.append(150, b"v"));
        topic.logs[1].is_offline = true;
        let pages = read_pages(&mut topic, &query(order), limits(), |_| {});
        assert_eq!(all_records(&pages).count(), 150);
        assert!(pages.iter().all(|it| it.unavailable[0].partitions == [1]));

        let pages = read_pages(&mut topic, &query(order), limits(), |it| {
            it.logs[1].is_offline = false
        });
        assert_eq!(all_records(&pages).count(), 300);
    }
}

#[test]
fn start_offset_is_included_in_both_directions() {
    let mut topic = ModelTopic::new(1);
    topic.logs[0].append(4, b"v");
    for (from, expected) in [
        ("2", [vec![2, 3], vec![2, 1, 0]]),
        ("0", [vec![0, 1, 2, 3], vec![0]]),
        ("-3", [vec![1, 2, 3], vec![1, 0]]),
        ("9223372036854775807", [vec![], vec![3, 2, 1, 0]]),
    ] {
        let actual = ORDERS.map(|order| {
            let query = RecordQuery {
                from: Some(from.to_owned()),
                ..query(order)
            };
            offsets(&search_source(&mut topic, &query, limits()).unwrap().records)
        });
        assert_eq!(actual, expected, "{from}");
    }
}

#[test]
fn cursor_of_recreated_topic_is_rejected() {
    let mut topic = ModelTopic::new(1);
    topic.logs[0].append(150, b"v");
    let mut query = query(RecordOrder::Newest);
    query.cursor = search_source(&mut topic, &query, limits()).unwrap().cursor;
    topic.id = "other";
    let failure = search_source(&mut topic, &query, limits()).unwrap_err();
    assert!(failure.to_string().contains("recreated"));
}
