//! `cargo xtask mutants`: plants bugs in a copy of the source tree and checks that the simulator
//! finds each of them.
//!
//! The bugs are text replacements (see [`table`]) applied to a copy in `target/mutants`, so
//! production code has no hooks for them. All bugs are compiled into one simulator binary, and an
//! environment variable selects which are active.

mod availability;
mod balancer;
mod consistency;
mod disks;
mod groups;
mod many_logs;
mod migration;
mod permissions;
mod share_and_streams;
mod table;
mod tiering;
mod timeline;
mod transactions;
mod voters;

use std::cell::LazyCell;
use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};
use std::time::{Instant, SystemTime};

use devtools::steps::git;
use devtools::{root, target};

use availability::AVAILABILITY;
use balancer::BALANCER;
use consistency::CONSISTENCY;
use disks::DISKS;
use groups::GROUPS;
use many_logs::MANY_LOGS;
use migration::MIGRATION;
use permissions::PERMISSIONS;
use share_and_streams::SHARE_AND_STREAMS;
use table::{MUTANTS, Mutant};
use tiering::TIERING;
use timeline::TIMELINE;
use transactions::TRANSACTIONS;
use voters::VOTERS;

const SWITCH_VARIABLE: &str = "HIGHWATER_MUTANT";
/// Maximum number of histories (seeded simulation runs) per bug. Most bugs are found within ten;
/// the hardest needs about 200.
const HISTORIES_MAX: &str = "400";
/// Number of histories to run with no bug enabled.
const BASELINE_HISTORIES: &str = "50";
/// Time limit per bug. It is generous so that the result depends on the number of histories, not on
/// the speed of the machine.
const TIME_LIMIT_MINUTES: &str = "600";
/// The first simulator edition with retention and compaction. An edition is a version of the
/// simulator's test plan generator; later editions add workloads and faults.
const CLEANUP_EDITION: &str = "11";
/// The default version of the simulator's test plan generator. It is the oldest that finds all
/// remaining bugs, and its runs are shorter than those of later versions.
const DEFAULT_EDITION: &str = "6";
/// The first simulator edition with transactions.
const TRANSACTIONS_EDITION: &str = "12";
/// The first simulator edition with deny ACLs.
const PERMISSIONS_EDITION: &str = "17";
/// The first simulator edition with transactions in a compacted topic.
const CONSISTENCY_EDITION: &str = "14";
/// The first simulator edition that delays an ISR expansion until the new member has restarted.
const STALE_EXPANSION_EDITION: &str = "15";
/// The first simulator edition with long-lasting faults.
const AVAILABILITY_EDITION: &str = "16";
/// The first simulator edition with members of the consumer protocol.
const GROUPS_EDITION: &str = "18";
/// The first simulator edition with the balancer.
const BALANCER_EDITION: &str = "19";
/// The first simulator edition with share groups and streams groups.
const SHARE_AND_STREAMS_EDITION: &str = "20";
/// The first simulator edition with tiered storage.
const TIERING_EDITION: &str = "21";

/// Returns all bugs with their numbers, starting at 1.
fn all_mutants() -> impl Iterator<Item = (usize, &'static Mutant)> {
    let tables = [
        MUTANTS,
        TRANSACTIONS,
        PERMISSIONS,
        CONSISTENCY,
        AVAILABILITY,
        DISKS,
        GROUPS,
        BALANCER,
        TIMELINE,
        MANY_LOGS,
        VOTERS,
        MIGRATION,
        SHARE_AND_STREAMS,
        TIERING,
    ];
    (1..).zip(tables.into_iter().flatten())
}

/// Plants the bugs, builds the simulator and runs it for each bug. If `filters` is not empty, runs
/// only the bugs whose number equals a filter or whose name contains one.
pub(crate) fn run(filters: &[String]) -> Result<(), String> {
    let tree = root().join("target/mutants");
    reuse_build_artifacts(&tree)?;
    plant_bugs(&tree)?;
    // Bugs with histories of their own do not need the simulator's binary.
    let simulator = LazyCell::new(|| build(&tree));
    let simulator = || simulator.as_ref().map_err(String::clone);
    let is_selected = |number: usize, mutant: &Mutant| {
        let number = number.to_string();
        filters.is_empty()
            || filters
                .iter()
                .any(|it| *it == number || mutant.name.contains(it.as_str()))
    };
    let mut survivors = Vec::new();
    println!("| bug | found by | histories | seconds |\n|---|---|---|---|");
    if filters.is_empty() {
        let none = "none (baseline)";
        let (found, line) = run_histories(
            simulator()?,
            (0, none),
            AVAILABILITY_EDITION,
            BASELINE_HISTORIES,
        )?;
        println!("{line}");
        if found {
            return Err("the simulator reports a violation with no bug enabled".to_owned());
        }
    }
    for (number, mutant) in all_mutants() {
        if !is_selected(number, mutant) {
            continue;
        }
        let bug = (number, mutant.name);
        let (found, line) = match own_histories(mutant) {
            Some(test) => run_test_histories(&tree, bug, test)?,
            None => run_histories(simulator()?, bug, edition_for(mutant), HISTORIES_MAX)?,
        };
        println!("{line}");
        if !found {
            survivors.push(mutant.name);
        }
    }
    if survivors.is_empty() {
        Ok(())
    } else {
        Err(format!("survived: {}", survivors.join("; ")))
    }
}

/// Returns the simulator edition that finds the bug fastest.
fn edition_for(mutant: &Mutant) -> &'static str {
    let is_in = |table: &[Mutant]| table.iter().any(|it| it.name == mutant.name);
    if is_in(TRANSACTIONS) {
        return TRANSACTIONS_EDITION;
    }
    if is_in(PERMISSIONS) {
        return PERMISSIONS_EDITION;
    }
    if is_in(CONSISTENCY) {
        return CONSISTENCY_EDITION;
    }
    if is_in(GROUPS) {
        return GROUPS_EDITION;
    }
    if is_in(SHARE_AND_STREAMS) {
        return SHARE_AND_STREAMS_EDITION;
    }
    if is_in(TIERING) {
        return TIERING_EDITION;
    }
    if is_in(BALANCER) {
        return BALANCER_EDITION;
    }
    if is_in(AVAILABILITY) {
        return AVAILABILITY_EDITION;
    }
    if mutant.name.starts_with("KIP-903") {
        return STALE_EXPANSION_EDITION;
    }
    let is_cleanup_file = |edit: &table::Edit| {
        let file = edit.file;
        file.contains("/compaction/") || file.contains("/retention")
    };
    match mutant.edits.iter().any(is_cleanup_file) {
        true => CLEANUP_EDITION,
        false => DEFAULT_EDITION,
    }
}

/// Returns an expression that is true if bug `number` is enabled. The environment variable is read
/// once per use site and may list several numbers, separated by commas.
fn switch_expression(number: usize) -> String {
    format!(
        "({{ static ON: std::sync::OnceLock<bool> = std::sync::OnceLock::new(); \
         *ON.get_or_init(|| std::env::var(\"{SWITCH_VARIABLE}\").is_ok_and(|on| \
         on.split(',').any(|it| it == \"{number}\"))) }})"
    )
}

/// Seeds the copy's target directory with existing build artifacts, so that only crates affected by
/// the bugs are recompiled. Artifacts are hard-linked, except for fingerprints and dep-info files,
/// which Cargo overwrites in place.
fn reuse_build_artifacts(tree: &Path) -> Result<(), String> {
    const COPY_SCRIPT: &str = "cp -al \"$1/build\" \"$2/\" && cp -a \"$1/.fingerprint\" \"$2/\" \
        && cp \"$1\"/deps/*.d \"$2/deps/\" \
        && find \"$1/deps\" -name '*.r*' -o -name '*.so' | xargs cp -l -t \"$2/deps\"";
    let (from, to) = (target().join("debug"), tree.join("target/debug"));
    if to.exists() || !from.exists() {
        return Ok(());
    }
    let describe_error = |error: std::io::Error| format!("{}: {error}", to.display());
    fs::create_dir_all(to.join("deps")).map_err(describe_error)?;
    let mut copy = Command::new("sh");
    copy.args(["-c", COPY_SCRIPT, "sh"]).args([&from, &to]);
    match copy.status().map_err(describe_error)?.success() {
        true => Ok(()),
        false => Err(format!("cannot copy {}", from.display())),
    }
}

/// Copies all files that git does not ignore to `tree` and plants the bugs. Skips files that are
/// already up to date.
fn plant_bugs(tree: &Path) -> Result<(), String> {
    let mut edits: BTreeMap<String, Vec<(usize, &table::Edit)>> = BTreeMap::new();
    for (number, mutant) in all_mutants() {
        for edit in mutant.edits {
            let path = format!("crates/{}", edit.file);
            edits.entry(path).or_default().push((number, edit));
        }
    }
    let listed = git(&["ls-files", "--cached", "--others", "--exclude-standard"])?;
    let listed: BTreeSet<&str> = listed.lines().collect();
    for sources in ["crates", "testing"] {
        remove_stale_files(tree, &tree.join(sources), &listed);
    }
    for &path in &listed {
        let from = root().join(path);
        let Ok(mut content) = fs::read(&from) else {
            continue;
        };
        let edits = edits.remove(path);
        if let Some(edits) = &edits {
            content = apply_edits(path, content, edits)?.into_bytes();
        }
        let to = tree.join(path);
        if fs::read(&to).is_ok_and(|existing| existing == content) {
            continue;
        }
        let result = to.parent().map_or(Ok(()), fs::create_dir_all);
        // Preserve the modification time of unedited files so that Cargo does not rebuild them.
        let changed = edits.map_or_else(|| from.metadata()?.modified(), |_| Ok(SystemTime::now()));
        result
            .and_then(|()| fs::write(&to, content))
            .and_then(|()| {
                fs::File::options()
                    .write(true)
                    .open(&to)?
                    .set_modified(changed?)
            })
            .map_err(|error| format!("{}: {error}", to.display()))?;
    }
    match edits.keys().next() {
        None => Ok(()),
        Some(path) => Err(format!("{path} does not exist: update xtask/src/mutants")),
    }
}

/// Removes files that are left from an earlier copy and no longer exist in the source tree.
fn remove_stale_files(tree: &Path, directory: &Path, listed: &BTreeSet<&str>) {
    for entry in fs::read_dir(directory).into_iter().flatten().flatten() {
        let path = entry.path();
        let name = path.strip_prefix(tree).ok().and_then(Path::to_str);
        if path.is_dir() {
            remove_stale_files(tree, &path, listed);
        } else if name.is_some_and(|name| !listed.contains(name)) {
            // Errors are ignored: if a leftover file matters, the build will fail and report it.
            let _ = fs::remove_file(&path);
        }
    }
}

fn apply_edits(
    path: &str,
    content: Vec<u8>,
    edits: &[(usize, &table::Edit)],
) -> Result<String, String> {
    let mut text = String::from_utf8(content).map_err(|error| format!("{path}: {error}"))?;
    for (number, edit) in edits {
        // If an earlier bug has edited the same `if`, its switch now follows the keyword. In that
        // case, match only the condition.
        let occurrences = text.matches(edit.find).count();
        let (find, replace) = if occurrences == 1 {
            (edit.find.to_owned(), edit.replace.to_owned())
        } else {
            let bare = |text: &str| text.strip_prefix("if ").map(str::to_owned);
            match (bare(edit.find), bare(edit.replace)) {
                (Some(find), Some(replace))
                    if occurrences == 0 && text.matches(&find).count() == 1 =>
                {
                    (find, replace)
                }
                _ => {
                    return Err(format!(
                        "{path} contains {:?} {occurrences} times: update xtask/src/mutants",
                        edit.find
                    ));
                }
            }
        };
        text = text.replacen(
            &find,
            &replace.replace("MUTATED", &switch_expression(*number)),
            1,
        );
    }
    Ok(text)
}

fn build(tree: &Path) -> Result<PathBuf, String> {
    // Show the compiler output only on failure, because most bugs cause warnings.
    let built = devtools::build::cargo()
        .current_dir(tree)
        .env("CARGO_TARGET_DIR", tree.join("target"))
        .args(["build", "--quiet", "--locked"])
        .args(devtools::build::debug_build_args("sim"))
        .stdin(Stdio::null())
        .output()
        .map_err(|error| format!("cargo: {error}"))?;
    if built.status.success() {
        Ok(tree.join("target/debug/sim"))
    } else {
        let stderr = String::from_utf8_lossy(&built.stderr);
        Err(format!("the tree with the bugs does not build:\n{stderr}"))
    }
}

/// Runs histories until one violates an invariant. Returns whether one did, and a row for the
/// result table.
fn run_histories(
    simulator: &Path,
    (number, name): (usize, &str),
    edition: &str,
    histories: &str,
) -> Result<(bool, String), String> {
    let started = Instant::now();
    // Only every fourth seed has lasting faults.
    let step = if edition == AVAILABILITY_EDITION {
        "4"
    } else {
        "1"
    };
    let output = Command::new(simulator)
        .env(SWITCH_VARIABLE, number.to_string())
        .args([
            "--minutes",
            TIME_LIMIT_MINUTES,
            "--histories",
            histories,
            "--from",
            step,
            "--step",
            step,
            "--broken",
            "1",
            "--edition",
            edition,
        ])
        .stdin(Stdio::null())
        .output()
        .map_err(|error| format!("{}: {error}", simulator.display()))?;
    let seconds = started.elapsed().as_secs_f64();
    let printed = String::from_utf8_lossy(&output.stdout);
    let broken = printed
        .lines()
        .find_map(|line| line.strip_prefix("BROKEN "));
    let histories = printed
        .lines()
        .find_map(|line| line.split_once(" histories in"))
        .map_or("?", |(count, _)| count);
    let violation = broken.map_or("not found".to_owned(), |line| {
        line.chars().take(90).collect::<String>().replace('|', "/")
    });
    let line = format!("| {number}. {name} | {violation} | {histories} | {seconds:.1} |");
    Ok((broken.is_some(), line))
}

/// Returns the package, target and name of the test that must find a bug, unless the simulator's
/// binary must.
fn own_histories(mutant: &Mutant) -> Option<[&'static str; 3]> {
    let tests = [
        (
            VOTERS,
            [
                "highwater-quorum-core",
                "quorum",
                "voters_change_amid_random_faults",
            ],
        ),
        (
            MIGRATION,
            [
                "highwater-scenarios",
                "clusters",
                "cluster_migrates_amid_random_faults",
            ],
        ),
    ];
    let is_in = |table: &[Mutant]| table.iter().any(|it| it.name == mutant.name);
    tests
        .into_iter()
        .find(|(table, _)| is_in(table))
        .map(|(_, test)| test)
}

/// Like [`run_histories`], for a test that runs random histories.
fn run_test_histories(
    tree: &Path,
    (number, name): (usize, &str),
    [package, target, test]: [&str; 3],
) -> Result<(bool, String), String> {
    let started = Instant::now();
    let output = devtools::build::cargo()
        .current_dir(tree)
        .env("CARGO_TARGET_DIR", tree.join("target"))
        .env(SWITCH_VARIABLE, number.to_string())
        .args(["test", "--quiet", "--locked", "-p", package])
        .args(["--test", target, test])
        .stdin(Stdio::null())
        .output()
        .map_err(|error| format!("cargo: {error}"))?;
    let printed = String::from_utf8_lossy(&output.stdout);
    if !printed.contains("running 1 test") {
        let stderr = String::from_utf8_lossy(&output.stderr);
        return Err(format!("{test} did not run:\n{stderr}"));
    }
    let histories = printed.lines().filter(|it| it.starts_with("seed ")).count();
    let mut failure = printed.lines().skip_while(|it| !it.contains("panicked at"));
    let violation = failure.nth(1).unwrap_or("not found");
    let seconds = started.elapsed().as_secs_f64();
    let line = format!("| {number}. {name} | {violation:.90} | {histories} | {seconds:.1} |");
    Ok((!output.status.success(), line))
}

/// Checks that the text that each edit replaces still occurs exactly once in its file.
pub(crate) fn check() -> Result<(), String> {
    let mut texts: BTreeMap<&str, String> = BTreeMap::new();
    for (number, mutant) in all_mutants() {
        for edit in mutant.edits {
            if !edit.replace.contains("MUTATED") {
                return Err(format!("an edit of {:?} does not use MUTATED", mutant.name));
            }
            let path = root().join("crates").join(edit.file);
            let text = match texts.remove(edit.file) {
                Some(text) => text,
                None => fs::read_to_string(&path)
                    .map_err(|error| format!("{}: {error}", path.display()))?,
            };
            let result = apply_edits(edit.file, text.into_bytes(), &[(number, edit)])?;
            texts.insert(edit.file, result);
        }
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_edit_applies_exactly_once() {
        assert_eq!(check(), Ok(()));
        assert!(all_mutants().count() >= 20);
    }
}
