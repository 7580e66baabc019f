//! Checks that the current binary opens the data of earlier releases and still supports their
//! interfaces.
//!
//! `testing/conformance/released/COMMIT` is recorded once with the binary of that commit, and never
//! changes.

mod compaction;
mod data;
mod features;
mod groups;
mod offered;
mod quorum;
mod routes;
mod security;
mod tiering;
mod transactions;

use std::path::{Path, PathBuf};

use protocol::ErrorCode;

use crate::harness::brokers::BrokerKind;
use crate::report::Outcome;
use crate::{Failure, root};

pub use data::VARIANTS;
pub(crate) use transactions::CommittedView;

const V0_1: &str = "fa2b89d";
const V0_2: &str = "edbad26";
const V0_3: &str = "bf6062e";

/// The commits of all releases, oldest first. Each has a [`release_dir`].
pub const RELEASES: [&str; 3] = [V0_1, V0_2, V0_3];

/// Returns whether a recording is of the release `commit` or a later one. A release that is not
/// listed yet is the latest.
fn is_at_least(release: &Path, commit: &str) -> bool {
    let mut earlier = RELEASES.iter().take_while(|it| **it != commit);
    !earlier.any(|it| release.ends_with(it))
}

/// A lifetime for recorded data that must not expire, in milliseconds.
const CENTURY_MS: &str = "3155760000000";

/// Returns the directory with a release's recording.
#[must_use]
pub fn release_dir(commit: &str) -> PathBuf {
    root().join("testing/conformance/released").join(commit)
}

/// Records a release's data and interfaces. Fails if the recording already exists.
pub fn record(kind: &BrokerKind, commit: &str) -> Result<(), Failure> {
    let dir = release_dir(commit);
    if dir.exists() {
        return Err(format!(
            "{} already exists; a release is recorded only once",
            dir.display()
        ));
    }
    std::fs::create_dir_all(&dir).map_err(|error| error.to_string())?;
    offered::record(kind, &dir)?;
    for state in &VARIANTS {
        data::record(kind, state, &dir)?;
    }
    Ok(())
}

/// Opens every release's data with the current binary, and checks that no interface was removed.
#[must_use]
pub fn check(kind: &BrokerKind) -> Vec<Outcome> {
    let mut outcomes = Vec::new();
    let interfaces = offered::current(kind);
    for name in RELEASES {
        let release = release_dir(name);
        let check_name =
            format!("released {name}: commands, flags, settings, metrics, requests and routes");
        let result = interfaces
            .clone()
            .and_then(|it| offered::check(&it, &release));
        outcomes.push(Outcome::of(&check_name, result));
        for state in &VARIANTS {
            let check_name = format!("released {name}: data, {}", state.name);
            outcomes.push(data::check(kind, state, &release, &check_name));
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
        let entries = std::fs::read_dir(release_dir("")).unwrap();
        let recorded: BTreeSet<PathBuf> = entries.map(|entry| entry.unwrap().path()).collect();
        assert_eq!(recorded, BTreeSet::from(RELEASES.map(release_dir)));
    }
}
