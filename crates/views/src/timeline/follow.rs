//! Follows the timeline as it grows.

use std::collections::BTreeMap;
use std::thread;
use std::time::Duration;

use client::Cluster;

use super::{Timeline, TimelineEntry, TimelineFilter, TimelineReader};
use crate::Failure;

const POLL_INTERVAL: Duration = Duration::from_millis(500);

pub struct TimelineFollower {
    reader: TimelineReader,
    filter: TimelineFilter,
    /// The number of existing entries to return. `None` after the first poll.
    backlog: Option<usize>,
    seen: BTreeMap<String, TimelineEntry>,
    warning: Option<String>,
}

impl TimelineFollower {
    pub fn new(filter: TimelineFilter) -> Self {
        Self {
            reader: TimelineReader::default(),
            backlog: Some(filter.limit),
            filter: TimelineFilter {
                limit: usize::MAX,
                ..filter
            },
            seen: BTreeMap::new(),
            warning: None,
        }
    }

    /// Returns the entries that are new or have changed, and the warning if it is new. Every call
    /// but the first waits for half a second.
    pub fn poll(&mut self, cluster: &mut Cluster) -> Result<Timeline, Failure> {
        if self.backlog.is_none() {
            thread::sleep(POLL_INTERVAL);
        }
        let mut timeline = match self.reader.read(cluster, &self.filter) {
            Ok(timeline) => self.retain_unseen(timeline),
            Err(failure) if failure.is_permanent() || self.backlog.is_some() => {
                return Err(failure);
            }
            Err(_) => Timeline {
                entries: Vec::new(),
                next: None,
                history_start: None,
                warning: Some("the cluster does not respond: trying again".to_owned()),
            },
        };
        let previous = std::mem::replace(&mut self.warning, timeline.warning.clone());
        timeline.warning.take_if(|_| previous == self.warning);
        Ok(timeline)
    }

    pub(super) fn retain_unseen(&mut self, mut timeline: Timeline) -> Timeline {
        let all = std::mem::take(&mut timeline.entries);
        let unseen = all.iter().filter(|it| self.seen.get(&it.id) != Some(it));
        timeline.entries = unseen
            .take(self.backlog.take().unwrap_or(usize::MAX))
            .cloned()
            .collect();
        self.seen = all.into_iter().map(|it| (it.id.clone(), it)).collect();
        timeline
    }
}
