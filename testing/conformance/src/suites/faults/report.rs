//! The report of all fault cases. Results accumulate across runs in the target directory.

use std::collections::BTreeMap;
use std::fmt::{self, Write as _};
use std::path::PathBuf;
use std::time::Duration;

use super::{CaseGroup, FaultCase, Options, Summary, cases};
use crate::clients::{Clients, SKIPPED_PREFIX};
use crate::harness::cluster::Store;
use crate::harness::goal::Verdict;
use crate::{Failure, target, today, write_report};

/// The result of a case on one product, or `None` if it did not run there.
type ProductResult = Option<Result<Summary, Failure>>;

/// The results of one case on one store.
pub(super) struct Row {
    pub(super) verdict: Verdict,
    highwater: ProductResult,
    kafka: ProductResult,
}

impl Row {
    /// Derives the verdict from Highwater's result, or from Kafka's if only Kafka ran.
    pub(super) fn new(group: CaseGroup, highwater: ProductResult, kafka: ProductResult) -> Self {
        // Gaps are compared as they are printed, in tenths of a second.
        let tenths = |gap: Duration| (gap.as_millis() + 50) / 100;
        let verdict = match (highwater.as_ref().or(kafka.as_ref()), &kafka) {
            (Some(Err(error)), _) if error.starts_with(SKIPPED_PREFIX) => Verdict::Missing,
            (Some(Err(_)), _) => Verdict::Missed,
            (_, Some(Err(_))) if group.is_benchmark => Verdict::Missing,
            (Some(Ok(ours)), Some(Ok(kafka))) => {
                Verdict::from_bool(ours.gap.map(tenths) <= kafka.gap.map(tenths))
            }
            _ => Verdict::Met,
        };
        Self {
            verdict,
            highwater,
            kafka,
        }
    }
}

impl fmt::Display for Row {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let [highwater, kafka] = [&self.highwater, &self.kafka].map(|cell| {
            let text = match cell {
                None => "–".to_owned(),
                Some(Ok(summary)) => summary.text.clone(),
                Some(Err(error)) if error.starts_with(SKIPPED_PREFIX) => error.clone(),
                Some(Err(error)) => format!("**failed**: {error}"),
            };
            text.replace('|', "/").replace(['\n', '\t'], " ")
        });
        write!(f, "{} | {highwater} | {kafka}", self.verdict)
    }
}

/// The latest formatted [`Row`] for each [`Report::key`].
pub(super) struct Report(BTreeMap<String, String>);

impl Report {
    fn path() -> PathBuf {
        std::env::var_os("HIGHWATER_FAULT_RESULTS")
            .map_or_else(|| target().join("faults.tsv"), PathBuf::from)
    }

    /// Reads the results of earlier runs.
    pub(super) fn load() -> Self {
        let text = std::fs::read_to_string(Self::path()).unwrap_or_default();
        let rows = text.lines().filter_map(|line| line.split_once('\t'));
        Self(rows.map(|(key, row)| (key.into(), row.into())).collect())
    }

    /// Identifies a case and the variant that it ran in, as in `failover/kill-leader quorum`.
    pub(super) fn key(case: &FaultCase, store: Store, options: &Options) -> String {
        let store = match store {
            Store::Quorum => "quorum",
            Store::Zookeeper => "ZooKeeper",
        };
        let security = if options.secure { ", SASL_SSL" } else { "" };
        let product = if options.only_kafka {
            ", Kafka only"
        } else {
            ""
        };
        format!("{} {store}{security}{product}", case.id())
    }

    pub(super) fn has_passed(&self, key: &str) -> bool {
        let passed = format!("{} ", Verdict::Met);
        self.0.get(key).is_some_and(|row| row.starts_with(&passed))
    }

    /// Records a result and saves all results, so that an interrupted run can be resumed.
    pub(super) fn insert(&mut self, key: String, row: &Row) -> Result<(), Failure> {
        self.0.insert(key, row.to_string());
        let lines = self.0.iter().map(|(key, row)| format!("{key}\t{row}\n"));
        std::fs::write(Self::path(), lines.collect::<String>()).map_err(|error| error.to_string())
    }

    /// Writes `faults.md`, with a table for each group that has results.
    pub(super) fn write(&self, clients: &Clients) -> Result<(), Failure> {
        let versions = clients.versions().join("; ");
        let mut text = format!(
            "# Fault injection\n\nLast updated on {} with {versions}.\n",
            today()
        );
        let mut current_group = "";
        for case in cases::all() {
            let prefix = format!("{} ", case.id());
            for (key, row) in &self.0 {
                let Some(variant) = key.strip_prefix(&prefix) else {
                    continue;
                };
                if current_group != case.group.name {
                    current_group = case.group.name;
                    let _ = write!(
                        text,
                        "\n## {current_group}\n\n{}\n\n| case | description | cluster | goal | \
                         Highwater | Kafka |\n|---|---|---|---|---|---|\n",
                        case.group.description
                    );
                }
                let _ = writeln!(
                    text,
                    "| `{}` | {} | {variant} | {row} |",
                    case.name, case.description
                );
            }
        }
        write_report("faults.md", &text)
    }
}

#[cfg(test)]
mod tests {
    use super::super::write_gap::PARTIAL_FAILURES;
    use super::*;

    #[test]
    fn benchmark_fails_if_gap_is_longer_than_on_kafka() {
        let gap = |ms| {
            Some(Ok(Summary {
                text: String::new(),
                gap: Some(Duration::from_millis(ms)),
            }))
        };
        let failed = || Some(Err(String::new()));
        let verdict = |ours, kafka| Row::new(PARTIAL_FAILURES, ours, kafka).verdict;
        assert_eq!(verdict(gap(3000), gap(4000)), Verdict::Met);
        assert_eq!(verdict(gap(4200), gap(4000)), Verdict::Missed);
        assert_eq!(verdict(failed(), gap(4000)), Verdict::Missed);
        assert_eq!(verdict(gap(3000), failed()), Verdict::Missing);
    }
}
