//! Streams new records, as rows for the page or as JSON for the API.

use std::thread;

use client::AclOperation;
use maud::html;
use views::records::{RecordQuery, Tail, TailUpdate};

use super::rows;
use crate::context::Context;
use crate::error::Error;
use crate::http::{Event, EventSource};
use crate::pages::permissions::AclResource;
use crate::ui::{self, Tone};

/// Size of the markup in one event above which records link to their details, in bytes.
const DETAILS_BYTES_MAX: usize = 128 << 10;

/// Sends an `update` event at the start and whenever there is something to report.
pub(super) fn stream_json(context: &Context, query: RecordQuery) -> Result<EventSource, Error> {
    let tail = open(context, &query)?;
    Ok(follow(tail, |update| vec![Event::json("update", update)]))
}

pub(super) fn stream_rows(context: &Context, query: RecordQuery) -> Result<EventSource, Error> {
    let tail = open(context, &query)?;
    let (mut received, mut skipped) = (0, 0);
    Ok(follow(tail, move |update| {
        received += update.records.len();
        skipped += update.skipped_offsets;
        let rows = html! {
            (rows::records(update.records.iter().rev(), DETAILS_BYTES_MAX))
            (rows::skipped_batches(&update.skipped))
        };
        let status = html! {
            (ui::badge(Tone::Good, "Live")) " " (ui::number(received)) " received"
            @if skipped > 0 { ", " (ui::number(skipped)) " skipped to keep up" }
            (rows::unavailable_partitions(&update.unavailable))
        };
        vec![Event::html("rows", rows), Event::html("status", status)]
    }))
}

fn open(context: &Context, query: &RecordQuery) -> Result<Tail, Error> {
    validate(context, query)?;
    Ok(Tail::open(context.connect()?, query)?)
}

/// Checks the query and the permission. A broker would deny the tail only once a record arrives.
pub(super) fn validate(context: &Context, query: &RecordQuery) -> Result<(), Error> {
    context.run(|cluster| {
        query.validate(cluster)?;
        Ok(AclResource::Topic(query.topic.clone()).require(cluster, AclOperation::Read)?)
    })
}

fn follow(
    mut tail: Tail,
    mut render: impl FnMut(&TailUpdate) -> Vec<Event> + Send + 'static,
) -> EventSource {
    // The unavailable partitions of the previous update, or `None` before the first.
    let mut previous = None;
    Box::new(move || {
        if previous.is_some() {
            thread::sleep(tail.interval());
        }
        let update = tail.poll()?;
        let is_idle = update.records.is_empty()
            && update.skipped.is_empty()
            && update.skipped_offsets == 0
            && previous.as_ref() == Some(&update.unavailable);
        let events = if is_idle { Vec::new() } else { render(&update) };
        previous = Some(update.unavailable);
        Ok(events)
    })
}
