//! The cluster's timeline: what changed, and why.

mod entry;
mod follow;
mod sentences;
#[cfg(test)]
mod tests;

use client::{ClientError, Cluster, OffsetSpec};
use protocol::ErrorCode;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use timeline_core::{Change, Incident, Journal, SyncStatus, group_events};

use crate::failure::USAGE;
use crate::position::{now_ms, parse_duration, parse_position};
use crate::{Failure, humanize};

pub use entry::{
    TimelineChange, TimelineCounts, TimelineEntry, TimelineKind, TimelinePartitionState,
    TimelineSeverity,
};
pub use follow::TimelineFollower;

const LIMIT_DEFAULT: usize = 50;
const LIMIT_MAX: usize = 1_000;
/// Maximum number of changes per entry, unless the entry is selected by its ID.
const CHANGES_MAX: usize = 10;

#[derive(Clone, Debug, Default, Deserialize, JsonSchema)]
pub struct TimelineQuery {
    /// Only entries since this time: a duration before now (`1h`) or an RFC 3339 timestamp.
    pub since: Option<String>,
    /// Only entries that started before this time.
    pub until: Option<String>,
    /// Only entries that involve this broker or controller.
    pub broker: Option<i32>,
    /// Only the changes to this topic.
    pub topic: Option<String>,
    pub kind: Option<TimelineKind>,
    /// Only the entry with this ID, with all of its changes.
    pub id: Option<String>,
    /// Only entries older than the one with this ID. Pass `next` to get the next page.
    pub before: Option<String>,
    /// Maximum number of entries, from 1 to 1000. The default is 50.
    pub limit: Option<usize>,
}

#[derive(Clone, Debug, Serialize, JsonSchema)]
pub struct Timeline {
    /// The matching entries, newest first. Gaps match every broker, topic and kind.
    pub entries: Vec<TimelineEntry>,
    /// The value of `before` for the next page, or null on the last page.
    pub next: Option<String>,
    /// The time of the oldest event that the cluster still has.
    pub history_start: Option<String>,
    /// The reason why recent events may be missing, or null.
    pub warning: Option<String>,
}

/// A validated query.
#[derive(Debug)]
pub struct TimelineFilter {
    query: TimelineQuery,
    since_ms: i64,
    until_ms: i64,
    limit: usize,
}

impl TimelineQuery {
    pub fn validate(&self) -> Result<TimelineFilter, Failure> {
        let limit = self.limit.unwrap_or(LIMIT_DEFAULT);
        if !(1..=LIMIT_MAX).contains(&limit) {
            let message = format!("the limit must be from 1 to {LIMIT_MAX}, but is {limit}");
            return Err(Failure::new(
                USAGE,
                message,
                "Read longer histories page by page.",
            ));
        }
        let parse = |name, text: &Option<String>, default| {
            text.as_deref()
                .map_or(Ok(default), |it| parse_time(name, it.trim()))
        };
        let since_ms = parse("since", &self.since, i64::MIN)?;
        let until_ms = parse("until", &self.until, i64::MAX)?;
        if let (Some(since), Some(until)) = (&self.since, &self.until)
            && since_ms > until_ms
        {
            let message = format!("since {since:?} is later than until {until:?}");
            return Err(Failure::new(
                USAGE,
                message,
                "Swap the two values. A duration counts back from now.",
            ));
        }
        Ok(TimelineFilter {
            since_ms,
            until_ms,
            query: self.clone(),
            limit,
        })
    }
}

fn parse_time(name: &str, text: &str) -> Result<i64, Failure> {
    match (parse_duration(text), parse_position(name, text, now_ms())) {
        (Some(duration_ms), _) => Ok(now_ms().saturating_sub(duration_ms)),
        (_, Ok(OffsetSpec::AtTime(time))) => Ok(time),
        _ => Err(Failure::new(
            USAGE,
            format!("{name} {text:?} is not a valid time"),
            "Use a duration before now (1h30m) or a timestamp with a time zone \
             (2026-01-31T09:00:00Z).",
        )),
    }
}

impl TimelineFilter {
    /// Returns the entry for an incident, or `None` if it does not match.
    fn apply(&self, incident: &Incident, summary: &TimelineEntry) -> Option<TimelineEntry> {
        let query = &self.query;
        if incident.end_ms < self.since_ms
            || incident.start_ms >= self.until_ms
            || query.id.as_ref().is_some_and(|id| *id != summary.id)
        {
            return None;
        }
        if summary.kinds.contains(&TimelineKind::Gap) {
            return Some(summary.clone());
        }
        let has_topic = |it: &&Change| query.topic.as_ref().is_none_or(|topic| *topic == it.topic);
        let changes: Vec<&Change> = incident.changes.iter().filter(has_topic).collect();
        let mut entry = match query.topic {
            Some(_) if changes.is_empty() && incident.omitted_partitions == 0 => return None,
            Some(_) => TimelineEntry::summarize(incident, &changes),
            None => summary.clone(),
        };
        if query.kind.is_some_and(|it| !entry.kinds.contains(&it))
            || query
                .broker
                .is_some_and(|it| !entry.involved_nodes.contains(&it))
        {
            return None;
        }
        let limit = if query.id.is_some() {
            usize::MAX
        } else {
            CHANGES_MAX
        };
        entry.changes = changes
            .iter()
            .take(limit)
            .map(|it| TimelineChange::new(it))
            .collect();
        entry.more_changes = changes.len() - entry.changes.len();
        Some(entry)
    }
}

/// A local copy of the timeline. Repeated reads transfer only new events.
#[derive(Default)]
pub struct TimelineReader {
    journal: Journal,
    /// The journal's cursor when `incidents` was computed.
    grouped_at: timeline_core::Cursor,
    /// Newest first, each with its entry without changes.
    incidents: Vec<(Incident, TimelineEntry)>,
}

impl TimelineReader {
    /// Fails with `UNSUPPORTED_VERSION` if the cluster has no timeline.
    pub fn read(
        &mut self,
        cluster: &mut Cluster,
        filter: &TimelineFilter,
    ) -> Result<Timeline, Failure> {
        let status = cluster.update_timeline(&mut self.journal)?.ok_or_else(|| {
            let reason = "the timeline needs Highwater, but this broker runs Apache Kafka or an \
                          earlier release";
            let code = ErrorCode::UnsupportedVersion.code();
            ClientError::rejected("reading the timeline", code, Some(reason))
        })?;
        self.select(filter, status)
    }

    fn regroup(&mut self) {
        if self.grouped_at == *self.journal.cursor() {
            return;
        }
        self.grouped_at = self.journal.cursor().clone();
        let incidents = group_events(self.journal.events()).into_iter().rev();
        let with_summary = |incident: Incident| {
            let summary = TimelineEntry::summarize(&incident, &Vec::from_iter(&incident.changes));
            (incident, summary)
        };
        self.incidents = incidents.map(with_summary).collect();
    }

    fn select(&mut self, filter: &TimelineFilter, status: SyncStatus) -> Result<Timeline, Failure> {
        self.regroup();
        if let Some(id) = &filter.query.id
            && !self.incidents.iter().any(|(_, entry)| entry.id == *id)
        {
            return Err(Failure::new(
                USAGE,
                format!("the timeline has no entry with the ID {id:?}"),
                "List the entries again. An ID changes when a more specific cause arrives.",
            ));
        }
        let mut candidates = self.incidents.iter();
        if let Some(id) = &filter.query.before
            && !candidates.any(|(_, entry)| entry.id == *id)
        {
            let message = format!("the timeline has no entry with the ID {id:?}");
            return Err(Failure::new(
                USAGE,
                message,
                "Start again from the first page.",
            ));
        }
        let mut matching = candidates.filter_map(|(it, summary)| filter.apply(it, summary));
        let entries: Vec<TimelineEntry> = matching.by_ref().take(filter.limit).collect();
        let oldest = self.incidents.last();
        Ok(Timeline {
            next: matching.next().and(entries.last()).map(|it| it.id.clone()),
            entries,
            history_start: oldest.map(|(it, _)| humanize::timestamp(it.start_ms)),
            warning: sentences::warning(status).map(str::to_owned),
        })
    }
}
