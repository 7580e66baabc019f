//! The runs that a broker's log directories have been through.
//!
//! Directories that are ahead of restored metadata have been through every run that it records.
//! Those of a clone or a drill are ahead of it too, but lack the runs since their backup.

use std::fmt;

use types::{BrokerId, IncarnationId};

use crate::{HistoryStamp, Image};

const RUNS_KEPT: usize = 100;
const STOPPED_SUFFIX: &str = ":stopped";

/// The latest runs, oldest first.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct Lineage {
    runs: Vec<Run>,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
struct Run {
    incarnation: IncarnationId,
    /// Whether a controlled shutdown has begun. A snapshot of the running broker lacks that.
    has_stopped: bool,
}

impl Lineage {
    /// Parses the output of `Display`, and skips malformed entries.
    #[must_use]
    pub fn parse(text: &str) -> Self {
        let runs = text.split(' ').filter_map(|entry| {
            let stopped = entry.strip_suffix(STOPPED_SUFFIX);
            Some(Run {
                incarnation: stopped.unwrap_or(entry).parse().ok()?,
                has_stopped: stopped.is_some(),
            })
        });
        Self {
            runs: runs.collect(),
        }
    }

    /// Returns the lineage that continues with the run of `incarnation`.
    #[must_use]
    pub fn with_run(&self, incarnation: IncarnationId, has_stopped: bool) -> Self {
        let mut runs = self.runs[self.runs.len().saturating_sub(RUNS_KEPT - 1)..].to_vec();
        runs.push(Run {
            incarnation,
            has_stopped,
        });
        Self { runs }
    }
}

impl fmt::Display for Lineage {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        for (index, run) in self.runs.iter().enumerate() {
            let separator = if index == 0 { "" } else { " " };
            let suffix = if run.has_stopped { STOPPED_SUFFIX } else { "" };
            write!(f, "{separator}{}{suffix}", run.incarnation)?;
        }
        Ok(())
    }
}

impl Image {
    /// Returns whether directories have run with another copy of this metadata, and not in the
    /// latest run of `broker` here. Their logs can have higher epochs than newer ones.
    #[must_use]
    pub fn is_forked_from(&self, broker: BrokerId, stamp: HistoryStamp, lineage: &Lineage) -> bool {
        let history = self.directory_history(broker);
        let is_latest_run = |run: &Run| {
            run.incarnation == history.reporter
                && (run.has_stopped || history.shutdown != history.run)
        };
        self.lacks_applied_changes(stamp)
            && self.has_run_as(broker, history.reporter)
            && !lineage.runs.is_empty()
            && !lineage.runs.iter().any(is_latest_run)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn text_keeps_the_latest_runs() {
        let ids = (1..=150).map(IncarnationId::from_u128);
        let lineage = ids.fold(Lineage::parse(""), |lineage, id| {
            Lineage::parse(&lineage.with_run(id, id.0[15] % 2 == 0).to_string())
        });
        assert_eq!(lineage.runs.len(), RUNS_KEPT);
        assert_eq!(
            lineage.runs[..2],
            [(51, false), (52, true)].map(|(id, has_stopped)| Run {
                incarnation: IncarnationId::from_u128(id),
                has_stopped,
            })
        );
    }
}
