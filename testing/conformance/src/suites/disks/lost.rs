//! Lost metadata files. The broker must either recreate them or fail to start with a message that
//! names the file and the remedy, and no partition may lose data. Also covers a metadata log that
//! is corrupted while the broker runs.

use std::collections::BTreeMap;
use std::fs;
use std::os::unix::fs::FileExt;
use std::path::{Path, PathBuf};
use std::time::Duration;

use super::{admin, produce, read_all};
use crate::Failure;
use crate::harness::brokers::{Broker, BrokerKind};
use crate::harness::cluster::{NewTopic, until};
use crate::report::Outcome;

const TOPIC: &str = "kept";
const RECORDS: i64 = 20;
/// Timeout for the corruption to be detected and repaired.
const TIMEOUT: Duration = Duration::from_secs(30);

/// A set of files to remove before a restart.
struct MissingFilesCase {
    name: &'static str,
    /// Selects the paths to remove, relative to the log directory.
    should_remove: fn(&str) -> bool,
    /// Fragments that the startup error must contain. Empty if the broker must start.
    expected_error: &'static [&'static str],
}

const METADATA_DIR: &str = "__cluster_metadata-0";

const CASES: [MissingFilesCase; 6] = [
    MissingFilesCase {
        name: "meta.properties",
        should_remove: |path| path == "meta.properties",
        expected_error: &["meta.properties", "restore the file"],
    },
    MissingFilesCase {
        name: "the directory of the metadata log",
        should_remove: |path| path == METADATA_DIR,
        expected_error: &[METADATA_DIR, "from a backup"],
    },
    MissingFilesCase {
        name: "all files of the metadata log, but not its vote",
        should_remove: |path| {
            let mut parts = path.split('/');
            parts.next() == Some(METADATA_DIR)
                && parts.next().is_some_and(|name| !name.contains("-state"))
        },
        expected_error: &[METADATA_DIR, "from a backup"],
    },
    MissingFilesCase {
        name: "the vote of the controller",
        should_remove: |path| path.ends_with("quorum-state") || path.ends_with("voter-state"),
        expected_error: &[],
    },
    MissingFilesCase {
        name: "all checkpoints and markers",
        should_remove: |path| {
            !path.contains('/')
                && (path.ends_with("-checkpoint")
                    || path.starts_with(".kafka")
                    || path.starts_with(".highwater"))
        },
        expected_error: &[],
    },
    MissingFilesCase {
        name: "everything beside the segments of the partitions",
        should_remove: |path| {
            path.starts_with(TOPIC) && path.contains('/') && !path.ends_with(".log")
        },
        expected_error: &[],
    },
];

/// Runs each case after a clean shutdown and after a kill.
pub(super) fn suite(kind: &BrokerKind) -> Vec<Outcome> {
    const MISSING_FILES_CHECK: &str = "disks: missing metadata deletes nothing";
    const CORRUPTION_CHECK: &str =
        "disks: a metadata log that is corrupt is repaired before the next start";
    let corruption_outcome = Outcome::of(CORRUPTION_CHECK, repairs_corruption(kind));
    let mut broker = match start_with_records(kind, &[]) {
        Ok(broker) => broker,
        Err(reason) => {
            return vec![
                corruption_outcome,
                Outcome::of::<()>(MISSING_FILES_CHECK, Err(reason)),
            ];
        }
    };
    let mut outcomes = vec![corruption_outcome];
    for (killed, shutdown) in [(false, "a stop"), (true, "a kill")] {
        for loss in &CASES {
            let name = format!("{MISSING_FILES_CHECK}: {}, after {shutdown}", loss.name);
            let result = check_loss(&mut broker, loss, killed);
            let failed = result.is_err();
            outcomes.push(Outcome::of(name, result));
            if failed {
                // The remaining cases would start from a broken state.
                return outcomes;
            }
        }
    }
    outcomes
}

fn start_with_records(kind: &BrokerKind, settings: &[&str]) -> Result<Broker, Failure> {
    let broker = Broker::start(kind.clone(), settings)?;
    admin(&broker).create_topic(&NewTopic::auto_assigned(TOPIC, 1, 1))?;
    for _ in 0..RECORDS {
        let code = produce(&broker, TOPIC, &[b'v'; 1000])?;
        if code != 0 {
            return Err(format!("a record was rejected with error {code}"));
        }
    }
    Ok(broker)
}

fn check_loss(broker: &mut Broker, loss: &MissingFilesCase, killed: bool) -> Result<(), Failure> {
    match killed {
        true => broker.kill(),
        false => broker.stop()?,
    }
    let data = broker.data_dir();
    let before = read_segments(&data)?;
    let aside = data.with_extension("aside");
    let removed = move_aside(&data, &aside, loss.should_remove)?;
    if removed.is_empty() {
        return Err("no files matched".to_owned());
    }
    if !loss.expected_error.is_empty() {
        let Err(reason) = broker.start_and_wait() else {
            return Err("the broker started despite the missing files".to_owned());
        };
        if let Some(missing) = loss
            .expected_error
            .iter()
            .find(|word| !reason.contains(**word))
        {
            return Err(format!("\"{missing}\" is not in: {reason}"));
        }
        if read_segments(&data)? != before {
            return Err("the failed start changed segments".to_owned());
        }
        restore(&data, &aside, &removed)?;
    }
    broker.start_and_wait()?;
    let actual = read_all(broker, TOPIC)?;
    if actual != RECORDS {
        return Err(format!("{actual} of {RECORDS} records are there"));
    }
    // The next case starts from the files that the broker has now.
    drop(fs::remove_dir_all(&aside));
    Ok(())
}

/// Checks that a running standalone broker detects a corrupt metadata log and replaces it with a
/// snapshot. After a restart it would have no other voter to recover the log from.
fn repairs_corruption(kind: &BrokerKind) -> Result<(), Failure> {
    let mut broker = start_with_records(kind, &["highwater.scrub.interval.ms=1000"])?;
    let directory = broker.data_dir().join(METADATA_DIR);
    let corrupt = || -> std::io::Result<()> {
        let path = directory.join("00000000000000000000.log");
        let file = fs::File::options().read(true).write(true).open(path)?;
        let (mut byte, at) = ([0], file.metadata()?.len() / 2);
        file.read_exact_at(&mut byte, at)?;
        file.write_all_at(&[byte[0] ^ 0x10], at)
    };
    corrupt().map_err(|error| format!("{}: {error}", directory.display()))?;
    until(TIMEOUT, "a snapshot is written", || {
        let files = fs::read_dir(&directory).map_err(|error| error.to_string())?;
        let mut names = files.flatten().map(|file| file.file_name());
        let actual = names.any(|name| name.to_string_lossy().ends_with(".checkpoint"));
        Ok(actual.then_some(()))
    })?;
    broker.kill();
    broker.start_and_wait()?;
    match read_all(&broker, TOPIC)? {
        RECORDS => Ok(()),
        actual => Err(format!("{actual} of {RECORDS} records are there")),
    }
}

/// Returns the contents of the test topic's segments, including those in stray directories.
fn read_segments(data: &Path) -> Result<BTreeMap<String, Vec<u8>>, Failure> {
    let all = list_paths(data)?.into_iter();
    let segments = all.filter(|path| path.contains(TOPIC) && path.ends_with(".log"));
    segments
        .map(|path| {
            let content = fs::read(data.join(&path));
            let content = content.map_err(|error| format!("{path}: {error}"))?;
            Ok((path, content))
        })
        .collect()
}

/// Lists a directory two levels deep, as relative paths.
fn list_paths(data: &Path) -> Result<Vec<String>, Failure> {
    let list = |at: &Path| -> Result<Vec<PathBuf>, Failure> {
        let entries = fs::read_dir(at).map_err(|error| format!("{}: {error}", at.display()))?;
        Ok(entries.flatten().map(|entry| entry.path()).collect())
    };
    let mut all = Vec::new();
    for path in list(data)? {
        if path.is_dir() {
            all.extend(list(&path)?);
        }
        all.push(path);
    }
    let relative = all.iter().filter_map(|path| path.strip_prefix(data).ok());
    Ok(relative.map(|path| path.display().to_string()).collect())
}

/// Moves the selected files to `aside` and returns their paths.
fn move_aside(
    data: &Path,
    aside: &Path,
    is_selected: fn(&str) -> bool,
) -> Result<Vec<String>, Failure> {
    let removed: Vec<String> = list_paths(data)?
        .into_iter()
        .filter(|path| is_selected(path))
        .collect();
    move_files(data, aside, &removed)?;
    Ok(removed)
}

fn restore(data: &Path, aside: &Path, removed: &[String]) -> Result<(), Failure> {
    for path in removed {
        // The failed start may have created a file with this name.
        drop(fs::remove_file(data.join(path)));
    }
    move_files(aside, data, removed)
}

fn move_files(from: &Path, to: &Path, paths: &[String]) -> Result<(), Failure> {
    for path in paths {
        let target = to.join(path);
        let moved = target
            .parent()
            .map_or(Ok(()), fs::create_dir_all)
            .and_then(|()| fs::rename(from.join(path), &target));
        moved.map_err(|error| format!("{path}: {error}"))?;
    }
    Ok(())
}
