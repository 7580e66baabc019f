//! `cargo xtask mutants`: plants bugs in a copy of the source tree and checks that the simulator
//! finds each of them.
//!
//! The bugs are text replacements (see [`edits`]) applied to a copy in `target/mutants`, so
//! production code has no hooks for them. All bugs are compiled into one simulator binary, and an
//! environment variable selects which are active.

mod abandoned_copies;
mod accepted_losses;
mod added_segments;
mod availability;
mod balancer;
mod catalog;
mod churn;
mod clocks;
mod consistency;
mod disks;
mod edits;
mod fingerprints;
mod foreign_state;
mod groups;
mod imported_logs;
mod log_copies;
mod lost_records;
mod lost_state;
mod many_logs;
mod migration;
mod min_isr;
mod mistakes;
mod outdated_settings;
mod permissions;
mod postponed_logs;
mod provenance;
mod removed_logs;
mod restored_catalogue;
mod restored_znodes;
mod restores;
mod retention_defaults;
mod returning_files;
mod rewinds;
mod search;
mod share_and_streams;
mod start_offsets;
mod startup_state;
mod substitutes;
mod surviving_copies;
mod table;
mod tiering;
mod timeline;
mod transactions;
mod tree;
mod unexpected_files;
mod voters;
mod zookeeper_tools;

use std::fs;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::sync::mpsc;
use std::time::Instant;

use catalog::{Bug, Finder, all_bugs};
use devtools::root;
use devtools::steps::source_files;
use search::Search;

/// Plants the bugs and searches for each, one per CPU. If `filters` is not empty, runs only the
/// bugs whose number equals a filter or whose name contains one.
pub(crate) fn run(filters: &[String]) -> Result<(), String> {
    let bugs = select(filters)?;
    let tree = tree::prepare()?;
    if bugs
        .iter()
        .any(|it| matches!(it.finder, Finder::Features(_)))
    {
        tree::compile_simulator(&tree, "build")?;
    }
    let (search, next) = (Search::new(&tree), AtomicUsize::new(0));
    let (sender, survivors) = mpsc::channel();
    println!("| bug | histories | result | seconds |\n|---|---|---|---|");
    std::thread::scope(|scope| {
        for _ in 0..std::thread::available_parallelism().map_or(1, usize::from) {
            scope.spawn(|| {
                while let Some(bug) = bugs.get(next.fetch_add(1, Ordering::Relaxed)) {
                    if let Err(reason) = search_and_print(&search, bug) {
                        let line = format!("{}. {}: {reason}", bug.number, bug.mutant.name);
                        sender.send(line).expect("the receiver outlives the scope");
                    }
                }
            });
        }
    });
    let survivors = Vec::from_iter(survivors.try_iter());
    println!(
        "{} of {} bugs found",
        bugs.len() - survivors.len(),
        bugs.len()
    );
    match survivors.is_empty() {
        true => Ok(()),
        false => Err(format!("not found:\n{}", survivors.join("\n"))),
    }
}

/// Checks that the text that each edit replaces still occurs exactly once in its file, and that the
/// tests that must find the bugs still exist.
pub(crate) fn check() -> Result<(), String> {
    edits::edited_files()?;
    let names = function_and_module_names()?;
    for bug in all_bugs() {
        if let Finder::Test { name, .. } = bug.finder
            && !name.split("::").all(|part| names.contains(part))
        {
            let bug = bug.mutant.name;
            return Err(format!(
                "no test matches {name:?}: update {bug:?} in xtask/src/mutants"
            ));
        }
    }
    Ok(())
}

/// Returns the names that a test filter can match, separated by spaces.
fn function_and_module_names() -> Result<String, String> {
    let mut names = String::new();
    for path in source_files()?.iter().filter(|it| it.ends_with(".rs")) {
        let text = fs::read_to_string(root().join(path)).map_err(|it| format!("{path}: {it}"))?;
        for line in text.lines().map(str::trim_start) {
            if let Some(rest) = line
                .strip_prefix("fn ")
                .or_else(|| line.strip_prefix("mod "))
            {
                names.extend(rest.split(['(', ';', ' ']).take(1).chain([" "]));
            }
        }
    }
    Ok(names)
}

/// Type-checks the tree with all bugs planted.
pub(crate) fn compile() -> Result<(), String> {
    tree::compile_simulator(&tree::prepare()?, "check")
}

fn select(filters: &[String]) -> Result<Vec<Bug>, String> {
    if let Some(filter) = filters
        .iter()
        .find(|it| !all_bugs().any(|bug| bug.matches(it)))
    {
        let count = all_bugs().count();
        return Err(format!(
            "no bug matches {filter:?}: use a part of a name, or a number from 1 to {count}"
        ));
    }
    let is_selected = |bug: &Bug| filters.is_empty() || filters.iter().any(|it| bug.matches(it));
    Ok(all_bugs().filter(is_selected).collect())
}

fn search_and_print(search: &Search<'_>, bug: &Bug) -> Result<(), String> {
    let started = Instant::now();
    let result = search.find(bug);
    let text = match &result {
        Ok(failure) => format!("seed {}: {}", failure.seed, failure.violation),
        Err(reason) => format!("NOT FOUND: {reason}"),
    };
    println!(
        "| {}. {} | {} | {:.90} | {:.1} |",
        bug.number,
        bug.mutant.name,
        bug.finder,
        text.replace(['|', '\n'], " "),
        started.elapsed().as_secs_f64()
    );
    result.map(drop)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_edit_applies_exactly_once() {
        assert_eq!(check(), Ok(()));
        assert!(all_bugs().count() >= 20);
    }

    #[test]
    fn filter_must_match_bug() {
        assert_eq!(select(&["1".into()]).map(|it| it.len()), Ok(1));
        assert!(select(&["no such bug".into()]).is_err());
    }
}
