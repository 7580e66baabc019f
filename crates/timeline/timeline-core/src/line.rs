//! The text encoding of events, which files and requests share. See `docs/formats.md`.

use std::collections::BTreeMap;
use std::fmt;
use std::sync::Arc;

use crate::{Cause, Change, Election, Event, EventId, Kind, LogSpan, PartitionState};

/// Maximum length of a line. Strings in Kafka's protocol have at most 32,767 bytes.
const LINE_BYTES_MAX: usize = 32_000;
/// Maximum length of the changes in one line. A larger event is split.
const CHANGES_BYTES_MAX: usize = 16 * 1024;
/// Limits one event to a quarter of the journal.
const LINES_PER_EVENT_MAX: usize = 64;
const PARTITIONS_PER_CHANGE_MAX: usize = 500;
const DETAIL_CHARS_MAX: usize = 500;

/// An encoded event, with the fields that a journal needs.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Line {
    pub(crate) id: EventId,
    pub(crate) at_ms: i64,
    /// The metadata records that the event describes.
    pub(crate) described_span: Option<LogSpan>,
    text: Arc<str>,
}

impl Line {
    /// Encodes an event as one or more lines, and takes an ID for each from `next_id`.
    pub fn encode(mut event: Event, mut next_id: impl FnMut() -> EventId) -> Vec<Self> {
        let mut groups: BTreeMap<Change, Vec<i32>> = BTreeMap::new();
        for mut change in std::mem::take(&mut event.changes) {
            let partitions = std::mem::take(&mut change.partitions);
            groups.entry(change).or_default().extend(partitions);
        }
        let (mut bodies, mut body) = (Vec::new(), String::new());
        for (change, partitions) in &groups {
            for partitions in partitions.chunks(PARTITIONS_PER_CHANGE_MAX) {
                let text = encode_change(change, partitions);
                if body.len() + text.len() <= CHANGES_BYTES_MAX {
                    body.push_str(&text);
                } else if bodies.len() + 1 < LINES_PER_EVENT_MAX {
                    bodies.push(std::mem::replace(&mut body, text));
                } else {
                    event.omitted_partitions += partitions.len();
                }
            }
        }
        bodies.push(body);
        let lines = bodies.iter().filter_map(|body| {
            event.id = next_id();
            let text = encode_header(&event) + body;
            event.omitted_partitions = 0;
            Self::parse(&text)
        });
        lines.collect()
    }

    /// Returns `None` if the line is too long or its header is malformed.
    #[must_use]
    pub fn parse(text: &str) -> Option<Self> {
        if text.len() > LINE_BYTES_MAX || text.contains('\n') {
            return None;
        }
        let header = decode_header(text.split('\t').next()?)?;
        Some(Self {
            id: header.id,
            at_ms: header.at_ms,
            described_span: header.span.filter(|_| header.kind != Kind::Gap),
            text: text.into(),
        })
    }

    #[must_use]
    pub fn id(&self) -> EventId {
        self.id
    }

    #[must_use]
    pub fn text(&self) -> &str {
        &self.text
    }

    /// Returns `None` if a change is malformed.
    #[must_use]
    pub fn decode(&self) -> Option<Event> {
        let mut sections = self.text.split('\t');
        let mut event = decode_header(sections.next()?)?;
        event.changes = sections.map(decode_change).collect::<Option<_>>()?;
        Some(event)
    }

    /// Removes the changes of all topics that are not visible.
    pub fn retain_topics(&mut self, mut is_visible: impl FnMut(&str) -> bool) {
        let mut sections = self.text.split('\t');
        let mut kept = Vec::from_iter(sections.next());
        kept.extend(sections.filter(|it| it.split(' ').next().is_some_and(&mut is_visible)));
        self.text = kept.join("\t").into();
    }

    /// Formats lines for a file, each with its checksum.
    #[must_use]
    pub fn encode_file(lines: &[Self]) -> String {
        let with_checksum = |line: &Self| {
            format!(
                "{:08x} {}\n",
                crc32c::crc32c(line.text.as_bytes()),
                line.text
            )
        };
        lines.iter().map(with_checksum).collect()
    }

    /// Returns the intact lines of a file.
    pub fn decode_file(content: &[u8]) -> impl Iterator<Item = Self> {
        content.split(|byte| *byte == b'\n').filter_map(|line| {
            let (checksum, text) = std::str::from_utf8(line).ok()?.split_once(' ')?;
            let checksum = u32::from_str_radix(checksum, 16).ok()?;
            Self::parse(text).filter(|_| checksum == crc32c::crc32c(text.as_bytes()))
        })
    }
}

impl fmt::Display for EventId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}.{:x}.{}", self.node, self.start, self.sequence)
    }
}

impl EventId {
    pub(crate) fn parse(text: &str) -> Option<Self> {
        let [node, start, sequence] = split(text, '.')?;
        Some(Self {
            node: node.parse().ok()?,
            start: u64::from_str_radix(start, 16).ok()?,
            sequence: sequence.parse().ok()?,
        })
    }
}

/// Splits text into exactly `N` fields. The last one may contain the separator.
pub(crate) fn split<const N: usize>(text: &str, separator: char) -> Option<[&str; N]> {
    let mut parts = text.splitn(N, separator);
    let mut fields = [""; N];
    for field in &mut fields {
        *field = parts.next()?;
    }
    Some(fields)
}

fn encode_list(numbers: &[i32]) -> String {
    let numbers: Vec<String> = numbers.iter().map(ToString::to_string).collect();
    numbers.join(",")
}

fn decode_list(text: &str) -> Option<Vec<i32>> {
    text.split_terminator(',')
        .map(|it| it.parse().ok())
        .collect()
}

fn sanitize(detail: &str) -> String {
    let characters = detail.chars().take(DETAIL_CHARS_MAX);
    characters
        .map(|it| if it.is_control() { ' ' } else { it })
        .collect()
}

fn encode_header(event: &Event) -> String {
    let span = event.span.map(|LogSpan { after, through }| {
        format!("{}/{}/{}/{}", after.0, after.1, through.0, through.1)
    });
    format!(
        "{} {} {} {} {} {} {} {} {}",
        event.id,
        event.at_ms,
        event.kind.name(),
        event.cause.name(),
        encode_list(&event.nodes),
        span.unwrap_or_default(),
        encode_list(event.ended_epoch.as_slice()),
        event.omitted_partitions,
        sanitize(&event.detail),
    )
}

fn decode_header(text: &str) -> Option<Event> {
    let [id, at_ms, kind, cause, nodes, span, epoch, omitted, detail] = split(text, ' ')?;
    Some(Event {
        id: EventId::parse(id)?,
        at_ms: at_ms.parse().ok()?,
        kind: Kind::parse(kind),
        cause: Cause::parse(cause),
        nodes: decode_list(nodes)?,
        span: decode_span(span),
        ended_epoch: epoch.parse().ok(),
        omitted_partitions: omitted.parse::<u32>().ok()? as usize,
        detail: sanitize(detail),
        changes: Vec::new(),
    })
}

fn decode_span(text: &str) -> Option<LogSpan> {
    let [after_epoch, after_offset, epoch, offset] = split(text, '/')?;
    Some(LogSpan {
        after: (after_epoch.parse().ok()?, after_offset.parse().ok()?),
        through: (epoch.parse().ok()?, offset.parse().ok()?),
    })
}

fn encode_change(change: &Change, partitions: &[i32]) -> String {
    format!(
        "\t{} {} {} {} {} {} {}",
        change.topic,
        encode_list(partitions),
        change.epoch,
        encode_state(&change.before),
        encode_state(&change.after),
        change.election.map_or("", Election::name),
        sanitize(&change.detail),
    )
}

fn decode_change(text: &str) -> Option<Change> {
    let [topic, partitions, epoch, before, after, election, detail] = split(text, ' ')?;
    Some(Change {
        topic: topic.to_owned(),
        partitions: decode_list(partitions)?,
        epoch: epoch.parse().ok()?,
        before: decode_state(before)?,
        after: decode_state(after)?,
        election: (!election.is_empty()).then(|| Election::parse(election)),
        detail: sanitize(detail),
    })
}

fn encode_state(state: &PartitionState) -> String {
    format!(
        "{}/{}/{}/{}",
        encode_list(state.leader.as_slice()),
        encode_list(&state.isr),
        encode_list(&state.replicas),
        if state.is_reassigning { "r" } else { "" },
    )
}

fn decode_state(text: &str) -> Option<PartitionState> {
    let [leader, isr, replicas, flags] = split(text, '/')?;
    Some(PartitionState {
        leader: leader.parse().ok(),
        isr: decode_list(isr)?,
        replicas: decode_list(replicas)?,
        is_reassigning: flags.contains('r'),
    })
}
