//! The runs that a broker's log directories have been through.
//!
//! Directories that are ahead of restored metadata have been through every run that it records.
//! Those of a clone or a drill are ahead of it too, but lack the runs since their backup, or
//! the progress of the run in which it was made.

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

/// One process of a broker.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Run {
    pub incarnation: IncarnationId,
    /// A number that the broker raises periodically while its logs change.
    pub progress: i32,
    /// Whether a controlled shutdown has begun. A snapshot of the running broker lacks that.
    pub has_stopped: bool,
}

impl Run {
    /// Parses the output of `Display`.
    pub(crate) fn parse(text: &str) -> Option<Self> {
        let stopped = text.strip_suffix(STOPPED_SUFFIX);
        let (incarnation, progress) = stopped.unwrap_or(text).split_once(':')?;
        Some(Self {
            incarnation: incarnation.parse().ok()?,
            progress: progress.parse().ok()?,
            has_stopped: stopped.is_some(),
        })
    }
}

impl fmt::Display for Run {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let suffix = if self.has_stopped { STOPPED_SUFFIX } else { "" };
        write!(f, "{}:{}{suffix}", self.incarnation, self.progress)
    }
}

impl Lineage {
    /// Parses the output of `Display`, and skips malformed entries.
    #[must_use]
    pub fn parse(text: &str) -> Self {
        Self {
            runs: text.split(' ').filter_map(Run::parse).collect(),
        }
    }

    /// Returns the lineage that continues with `run`.
    #[must_use]
    pub fn with_run(&self, run: Run) -> Self {
        let mut runs = self.runs[self.runs.len().saturating_sub(RUNS_KEPT - 1)..].to_vec();
        runs.push(run);
        Self { runs }
    }
}

impl fmt::Display for Lineage {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        for (index, run) in self.runs.iter().enumerate() {
            let separator = if index == 0 { "" } else { " " };
            write!(f, "{separator}{run}")?;
        }
        Ok(())
    }
}

impl Image {
    /// Returns whether directories have run with another copy of this metadata, and not in the
    /// latest stored run of `broker` here. Their logs can have higher epochs than newer ones.
    #[must_use]
    pub fn is_forked_from(&self, broker: BrokerId, stamp: HistoryStamp, lineage: &Lineage) -> bool {
        let history = self.directory_history(broker);
        let Some(stored) = history.stored_run else {
            return false;
        };
        let is_latest_run = |run: &Run| match run.incarnation == stored.incarnation {
            true => (run.progress, run.has_stopped) >= (stored.progress, stored.has_stopped),
            // A later process may have stored its run on other disks, without reporting that.
            false => run.incarnation == history.reporter,
        };
        self.lacks_applied_changes(stamp)
            && !lineage.runs.is_empty()
            && !lineage.runs.iter().any(is_latest_run)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn text_keeps_the_latest_runs() {
        let run = |number: i32| Run {
            incarnation: IncarnationId::from_u128(number.unsigned_abs().into()),
            progress: number,
            has_stopped: number % 2 == 0,
        };
        let lineage = (1..=150).fold(Lineage::parse(""), |lineage, number| {
            Lineage::parse(&lineage.with_run(run(number)).to_string())
        });
        assert_eq!(lineage.runs.len(), RUNS_KEPT);
        assert_eq!(lineage.runs[..2], [run(51), run(52)]);
    }
}
