//! What earlier releases stored and offered, and whether today's binary still opens and offers all of it.
//!
//! `testing/conformance/released/COMMIT` is written once, by the binary of that commit; it is never written again.

mod compaction;
mod data;
mod features;
mod offered;
mod security;
mod transactions;

use std::path::{Path, PathBuf};

use protocol::ErrorCode;

use crate::harness::brokers::Kind;
use crate::report::Outcome;
use crate::{Failure, root};

pub use data::STATES;
pub(crate) use transactions::CommittedView;

/// The commits of all releases, oldest first. Each has a [`folder`].
pub const RELEASES: [&str; 2] = ["fa2b89d", "edbad26"];

/// A lifetime for recorded data that must not expire, in milliseconds.
const CENTURY_MS: &str = "3155760000000";

/// The folder of a release.
#[must_use]
pub fn folder(commit: &str) -> PathBuf {
    root().join("testing/conformance/released").join(commit)
}

/// Records what the binary of a release stores and offers.
///
/// # Errors
/// The folder exists already, or the binary does not run.
pub fn record(kind: &Kind, commit: &str) -> Result<(), Failure> {
    let folder = folder(commit);
    if folder.exists() {
        return Err(format!(
            "{} exists: what a release stored is recorded once",
            folder.display()
        ));
    }
    std::fs::create_dir_all(&folder).map_err(|error| error.to_string())?;
    offered::record(kind, &folder)?;
    for state in &STATES {
        data::record(kind, state, &folder)?;
    }
    Ok(())
}

/// Opens the data of every release with this binary, and compares what both offer.
#[must_use]
pub fn check(kind: &Kind) -> Vec<Outcome> {
    let mut outcomes = Vec::new();
    for name in RELEASES {
        let release = folder(name);
        let what = format!("released {name}: commands, flags, settings, metrics and requests");
        outcomes.push(Outcome::of(&what, offered::check(kind, &release)));
        for state in &STATES {
            let what = format!("released {name}: data, {}", state.name);
            outcomes.push(data::check(kind, state, &release, &what));
        }
    }
    outcomes
}

fn check_error(request: &str, code: i16) -> Result<(), Failure> {
    match ErrorCode::from_code(code) {
        Some(ErrorCode::None) => Ok(()),
        Some(error) => Err(format!("{request}: {error:?}")),
        None => Err(format!("{request}: error {code}")),
    }
}

fn read(path: &Path) -> Result<String, Failure> {
    std::fs::read_to_string(path).map_err(|error| format!("{}: {error}", path.display()))
}

fn write(path: &Path, text: &str) -> Result<(), Failure> {
    std::fs::write(path, text).map_err(|error| format!("{}: {error}", path.display()))
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use super::*;

    #[test]
    fn every_recorded_release_is_listed() {
        let entries = std::fs::read_dir(folder("")).unwrap();
        let recorded: BTreeSet<PathBuf> = entries.map(|entry| entry.unwrap().path()).collect();
        assert_eq!(recorded, BTreeSet::from(RELEASES.map(folder)));
    }
}
