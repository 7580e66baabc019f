//! Tests of searches and tails against a model of a topic.

mod filters;
mod limits;
mod model;
mod paging;
mod tail;

use std::time::{Duration, Instant};

use self::model::ModelTopic;
use super::scan::{INLINE_BYTES_MAX, Limits};
use super::search::{page_limits, search_source};
use super::{RecordOrder, RecordPage, RecordQuery, RecordView};

const ORDERS: [RecordOrder; 2] = [RecordOrder::Oldest, RecordOrder::Newest];

/// Returns the limits of a real search, with a deadline that a slow machine does not reach.
fn limits() -> Limits {
    Limits {
        deadline: Instant::now() + Duration::from_secs(3600),
        ..page_limits(None, INLINE_BYTES_MAX).unwrap()
    }
}

fn query(order: RecordOrder) -> RecordQuery {
    RecordQuery {
        topic: "t".to_owned(),
        order,
        ..RecordQuery::default()
    }
}

/// Follows the cursor to the last page, and calls `between_pages` after each other page.
fn read_pages(
    topic: &mut ModelTopic,
    query: &RecordQuery,
    limits: Limits,
    mut between_pages: impl FnMut(&mut ModelTopic),
) -> Vec<RecordPage> {
    let (mut query, mut pages) = (query.clone(), Vec::new());
    loop {
        let page = search_source(topic, &query, limits).unwrap();
        assert!(page.records.len() <= limits.entries);
        assert!(pages.len() < 5000, "the search does not end");
        query.cursor = page.cursor.clone();
        pages.push(page);
        if query.cursor.is_none() {
            return pages;
        }
        between_pages(topic);
    }
}

fn all_records(pages: &[RecordPage]) -> impl Iterator<Item = &RecordView<'static>> {
    pages.iter().flat_map(|page| &page.records)
}

fn offsets(records: &[RecordView<'_>]) -> Vec<i64> {
    records.iter().map(|record| record.offset).collect()
}
