//! `highwater cluster log-level`: shows and changes the log levels of running brokers.

use std::collections::BTreeMap;
use std::time::Duration;

use client::{ClientError, Cluster, ConfigEntry};
use protocol::ErrorCode;
use serde_json::Value;

use crate::cli::Failure;
use crate::cli::arguments::LogLevelCommand;
use crate::cli::failure::REJECTED;
use crate::cli::output::{self, Output};

const ROOT: &str = "root";

pub(super) fn run(
    command: &LogLevelCommand,
    cluster: &mut Cluster,
    output: &Output,
) -> Result<(), Failure> {
    let mut brokers = command.brokers.clone();
    if brokers.is_empty() {
        brokers.extend(cluster.brokers().map(|broker| broker.id));
    }
    let changes: Vec<_> = command.levels.iter().map(|it| parse_level(it)).collect();
    let results = if command.reset {
        reset_all_loggers(&brokers, cluster)
    } else if changes.is_empty() {
        BTreeMap::new()
    } else {
        let duration = command
            .duration
            .map(|it| Duration::from_millis(it.unsigned_abs()));
        cluster.alter_log_levels(&brokers, &changes, duration)
    };
    let mut failures = Vec::new();
    for (broker, result) in results {
        if let Err(error) = result {
            brokers.retain(|it| *it != broker);
            failures.push(change_failure(error, command));
        }
    }
    let (mut rows, mut done) = (Vec::new(), 0);
    for (broker, result) in cluster.log_levels(&brokers) {
        match result {
            Ok(loggers) if loggers.is_empty() => {
                let message = format!("the release on broker {broker} has no live log levels");
                failures.push(Failure::failed(message));
            }
            Ok(loggers) => {
                done += 1;
                let listed = |it: &&ConfigEntry| {
                    changes.is_empty() || changes.iter().any(|(name, _)| *name == it.name)
                };
                rows.extend(loggers.iter().filter(listed).map(|it| -> Vec<Value> {
                    vec![
                        broker.into(),
                        it.name.as_str().into(),
                        it.value.clone().into(),
                    ]
                }));
            }
            Err(error) => failures.push(error.into()),
        }
    }
    if done > 0 {
        output.print_rows(&["broker", "logger", "level"], rows)?;
        let mut levels = changes.iter().filter_map(|(_, level)| level.as_deref());
        let is_verbose = levels.any(|level| ["DEBUG", "TRACE"].contains(&level));
        if is_verbose && command.duration.is_none() && !output.is_json() {
            output::print_text("Highwater resets debug and trace after 30 minutes; see --for\n")?;
        }
    }
    Failure::combine(done, failures)
}

fn parse_level(text: &str) -> (String, Option<String>) {
    let (logger, level) = text.split_once('=').unwrap_or((ROOT, text));
    (logger.to_owned(), Some(level.to_uppercase()))
}

/// Resets each broker's own loggers, which differ between releases and from Kafka's.
fn reset_all_loggers(
    brokers: &[i32],
    cluster: &mut Cluster,
) -> BTreeMap<i32, Result<(), ClientError>> {
    let mut results = BTreeMap::new();
    for (broker, loggers) in cluster.log_levels(brokers) {
        match loggers {
            Ok(loggers) => {
                let changes: Vec<_> = loggers.into_iter().map(|it| (it.name, None)).collect();
                results.extend(cluster.alter_log_levels(&[broker], &changes, None));
            }
            Err(error) => drop(results.insert(broker, Err(error))),
        }
    }
    results
}

fn change_failure(error: ClientError, command: &LogLevelCommand) -> Failure {
    match error.code() {
        Some(ErrorCode::InvalidRequest) if command.reset => {
            let remedy = "Kafka cannot reset its levels. Set them with `highwater cluster \
                          log-level info --broker ID`.";
            Failure::new(REJECTED, error.to_string(), remedy)
        }
        // The broker's message lists the valid loggers or levels.
        Some(ErrorCode::InvalidConfig) => Failure::new(REJECTED, error.to_string(), ""),
        _ => error.into(),
    }
}
