//! A bounded set of events, and the cursor that summarizes it.

use std::collections::{BTreeMap, BTreeSet};

use crate::{Event, EventId, Line, LogSpan};

/// Maximum size of a journal. The oldest events are evicted beyond it.
pub const JOURNAL_BYTES_MAX: usize = 4 * 1024 * 1024;
/// Approximate memory that a line uses in addition to its text.
const LINE_OVERHEAD_BYTES: usize = 192;
/// Maximum size of the lines in one message.
const MESSAGE_BYTES_MAX: usize = 256 * 1024;
/// Maximum number of ID ranges, so that a cursor fits in one protocol string.
pub(crate) const RANGES_MAX: usize = 512;

/// Describes the events that a journal does not need, because it has them or they are too old.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct Cursor {
    /// Time of the newest evicted event.
    pub(crate) horizon_ms: Option<i64>,
    /// The last sequence number of each range of consecutive IDs, by its first ID.
    pub(crate) ranges: BTreeMap<EventId, u32>,
}

impl Cursor {
    fn range_of(&self, id: EventId) -> Option<(EventId, u32)> {
        let (&first, &last) = self.ranges.range(..=id).next_back()?;
        (first.has_same_source(id) && id.sequence <= last).then_some((first, last))
    }

    fn needs(&self, line: &Line) -> bool {
        Some(line.at_ms) > self.horizon_ms && self.range_of(line.id).is_none()
    }

    fn insert(&mut self, id: EventId) {
        let previous = id.sequence.checked_sub(1);
        let previous = previous.and_then(|it| self.range_of(id.with_sequence(it)));
        let next = id.sequence.checked_add(1);
        let last = next.and_then(|it| self.ranges.remove(&id.with_sequence(it)));
        let first = previous.map_or(id, |(first, _)| first);
        self.ranges.insert(first, last.unwrap_or(id.sequence));
    }

    fn remove(&mut self, id: EventId) {
        let Some((first, last)) = self.range_of(id) else {
            return;
        };
        self.ranges.remove(&first);
        if first < id {
            self.ranges.insert(first, id.sequence - 1);
        }
        if id.sequence < last {
            self.ranges.insert(id.with_sequence(id.sequence + 1), last);
        }
    }
}

#[derive(Clone, Debug, Default)]
pub struct Journal {
    lines: BTreeMap<EventId, Line>,
    by_time: BTreeSet<(i64, EventId)>,
    cursor: Cursor,
    bytes: usize,
}

fn size_of_line(line: &Line) -> usize {
    line.text().len() + LINE_OVERHEAD_BYTES
}

/// Returns the lines that fit in one message, and whether any remain.
fn fill_message<'a>(lines: impl Iterator<Item = &'a Line>) -> (Vec<Line>, bool) {
    let mut bytes = 0;
    let fitting = lines.take_while(|line| {
        bytes += size_of_line(line);
        bytes <= MESSAGE_BYTES_MAX
    });
    (fitting.cloned().collect(), bytes > MESSAGE_BYTES_MAX)
}

impl Journal {
    /// Adds a line. Returns false if it is a duplicate, or not newer than an evicted line.
    pub fn insert(&mut self, line: Line) -> bool {
        if !self.cursor.needs(&line) {
            return false;
        }
        self.bytes += size_of_line(&line);
        self.cursor.insert(line.id);
        self.by_time.insert((line.at_ms, line.id));
        self.lines.insert(line.id, line);
        self.evict();
        true
    }

    /// Evicts the oldest lines. The lines of one event have the same time and leave together.
    fn evict(&mut self) {
        while let Some(&(at_ms, id)) = self.by_time.first()
            && (self.bytes > JOURNAL_BYTES_MAX
                || self.cursor.ranges.len() > RANGES_MAX
                || Some(at_ms) == self.cursor.horizon_ms)
        {
            self.by_time.pop_first();
            self.bytes -= self.lines.remove(&id).as_ref().map_or(0, size_of_line);
            self.cursor.remove(id);
            self.cursor.horizon_ms = Some(at_ms);
        }
    }

    #[must_use]
    pub fn cursor(&self) -> &Cursor {
        &self.cursor
    }

    /// Returns all lines, oldest first.
    pub fn lines(&self) -> impl DoubleEndedIterator<Item = &Line> {
        self.by_time.iter().filter_map(|(_, id)| self.lines.get(id))
    }

    /// Decodes all events, oldest first.
    #[must_use]
    pub fn events(&self) -> Vec<Event> {
        self.lines().filter_map(Line::decode).collect()
    }

    /// Returns as many of the lines that `other` needs as fit in one message, and whether any
    /// remain. If none is needed, the cost depends only on the number of ranges.
    #[must_use]
    pub fn missing_from(&self, other: &Cursor) -> (Vec<Line>, bool) {
        let candidates = self.cursor.ranges.iter().flat_map(|(&first, &last)| {
            let covered = other.range_of(first).map(|(_, covered)| covered.min(last));
            let from = covered.map_or(first, |it| first.with_sequence(it));
            self.lines.range(from..=first.with_sequence(last))
        });
        fill_message(
            candidates
                .map(|(_, line)| line)
                .filter(|it| other.needs(it)),
        )
    }

    /// Returns the newest lines that fit in one message.
    #[must_use]
    pub fn newest(&self) -> Vec<Line> {
        fill_message(self.lines().rev()).0
    }

    /// Returns whether an event describes metadata records in `span`.
    #[must_use]
    pub fn describes(&self, span: LogSpan) -> bool {
        let mut spans = self.lines().rev().filter_map(|line| line.described_span);
        spans.any(|it| it.overlaps(span))
    }
}
