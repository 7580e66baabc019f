//! Memory and time limits of a search.

use records::{BatchHeader, Compression};
use serde_json::json;
use types::Timestamp;

use super::*;
use crate::records::ScanStop;

#[test]
fn oversized_and_corrupt_batches_are_skipped_visibly() {
    let mut topic = ModelTopic::new(1);
    let log = &mut topic.logs[0];
    log.append(1, b"first");
    for codec in Compression::ALL {
        let mut builder = log.builder().compression(codec);
        builder.append(Timestamp(0), None, Some(&vec![0; 5 << 20]), &[]);
        log.push(builder);
    }
    log.append(1, b"corrupt");
    log.batches[6] = log.batches[6].with_header(BatchHeader {
        crc: 0,
        ..*log.batches[6].header()
    });
    log.append(1, b"last");
    for order in ORDERS {
        let pages = read_pages(
            &mut topic,
            &query(order),
            Limits {
                entries: 3,
                ..limits()
            },
            |_| {},
        );
        assert_eq!(all_records(&pages).count(), 2);
        let mut skipped: Vec<_> = pages.iter().flat_map(|it| &it.skipped).collect();
        skipped.sort_by_key(|it| it.first_offset);
        assert!(skipped.iter().map(|it| it.last_offset).eq(1..=6));
        assert!(skipped[..5].iter().all(|it| it.reason.contains("4 MiB")));
        assert!(skipped[5].reason.contains("checksum"));
    }
}

#[test]
fn large_value_and_headers_are_replaced_by_their_size() {
    let mut topic = ModelTopic::new(1);
    let mut builder = topic.logs[0].builder();
    let headers = vec![(b"".as_slice(), None); 10_000];
    builder.append(Timestamp(5), Some(b""), Some(&vec![0; 65_537]), &headers);
    topic.logs[0].push(builder);
    let page = search_source(&mut topic, &query(RecordOrder::Newest), limits()).unwrap();
    let expected = json!([{
        "topic": "t", "partition": 0, "offset": 0, "timestamp": 5,
        "key": "", "value_bytes": 65_537, "header_count": 10_000,
    }]);
    assert_eq!(crate::to_json(&page.records), expected);
}

#[test]
fn search_reports_each_limit_and_can_continue() {
    let mut topic = ModelTopic::new(1);
    (0..20).for_each(|_| topic.logs[0].append(1, &vec![0; 65_536]));
    for (first_limits, stop, count) in [
        (limits(), ScanStop::PageFull, 15),
        (
            Limits {
                scanned_bytes: 100_000,
                ..limits()
            },
            ScanStop::ByteLimit,
            2,
        ),
        (
            Limits {
                deadline: Instant::now(),
                ..limits()
            },
            ScanStop::TimeLimit,
            0,
        ),
    ] {
        let mut query = query(RecordOrder::Newest);
        let page = search_source(&mut topic, &query, first_limits).unwrap();
        assert_eq!((page.stop, page.records.len()), (stop, count));
        query.cursor = page.cursor;
        let rest = read_pages(&mut topic, &query, limits(), |_| {});
        assert_eq!(all_records(&rest).count(), 20 - count);
    }
}

#[test]
fn search_fetches_about_one_megabyte_per_request() {
    for order in ORDERS {
        let mut topic = ModelTopic::new(1);
        (0..1000).for_each(|_| topic.logs[0].append(10, &[0; 1000]));
        let query = RecordQuery {
            search: Some("x".to_owned()),
            ..query(order)
        };
        let page = search_source(&mut topic, &query, limits()).unwrap();
        assert_eq!(page.stop, ScanStop::End);
        assert!(topic.fetch_count <= 20, "{}", topic.fetch_count);
    }
}
