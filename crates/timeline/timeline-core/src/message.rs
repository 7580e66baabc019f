//! The message that journals exchange, as a list of strings in DescribeConfigs.

use crate::event::named_enum;
use crate::journal::RANGES_MAX;
use crate::line::split;
use crate::{Cursor, EventId, Line};

/// Pseudo config key of the cluster defaults, and the first string of every message.
pub const TIMELINE_KEY: &str = "highwater.timeline.v1";

named_enum! {
    /// The result of a broker's last exchange with the active controller.
    SyncStatus {
        Current = "current",
        Unreachable = "unreachable",
        /// The controller runs Kafka or an earlier release.
        Unsupported = "unsupported",
    }
}

/// A request or a response.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct Message {
    /// The sender's cursor.
    pub cursor: Cursor,
    /// Events for the receiver.
    pub lines: Vec<Line>,
    /// Whether the sender has further events for the receiver, or is about to record some.
    pub has_more: bool,
    /// In a response, `Current` if the sender is the active controller or in contact with it.
    pub status: SyncStatus,
}

impl Message {
    /// Returns the number of leading lines that fit in `bytes_max`.
    #[must_use]
    pub fn lines_within(&self, bytes_max: usize) -> usize {
        let mut bytes = 0;
        let fitting = self.lines.iter().take_while(|line| {
            bytes += line.text().len();
            bytes <= bytes_max
        });
        fitting.count()
    }

    /// Returns the keys of a request, or the values of a response.
    #[must_use]
    pub fn encode(&self) -> Vec<String> {
        let ranges = self.cursor.ranges.iter();
        let ranges: Vec<String> = ranges.map(|(id, last)| format!("{id}:{last}")).collect();
        let horizon = self.cursor.horizon_ms.map(|it| it.to_string());
        let header = format!(
            "{} {} {} {}",
            self.status.name(),
            self.has_more,
            horizon.unwrap_or_default(),
            ranges.join(",")
        );
        let mut strings = vec![TIMELINE_KEY.to_owned(), header];
        strings.extend(self.lines.iter().map(|line| line.text().to_owned()));
        strings
    }

    /// Returns `None` if the message is malformed.
    pub fn decode<'a>(mut strings: impl Iterator<Item = &'a str>) -> Option<Self> {
        strings.next().filter(|key| *key == TIMELINE_KEY)?;
        let [status, has_more, horizon, ranges] = split(strings.next()?, ' ')?;
        let ranges = ranges.split_terminator(',').take(RANGES_MAX).map(|range| {
            let (first, last) = range.split_once(':')?;
            Some((EventId::parse(first)?, last.parse().ok()?))
        });
        Some(Self {
            cursor: Cursor {
                horizon_ms: horizon.parse().ok(),
                ranges: ranges.collect::<Option<_>>()?,
            },
            lines: strings.map(Line::parse).collect::<Option<_>>()?,
            has_more: has_more.parse().ok()?,
            status: SyncStatus::parse(status),
        })
    }
}
