//! `highwater storage strays`: lists, reads and deletes the `-stray` directories on this machine.

use std::io::{self, BufWriter, Write as _};
use std::ops::ControlFlow;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use client::FetchedRecord;
use environment_os::OsDisk;
use partition_log::{DirectoryKind, LogError, Stray, read_segments};
use records::{AppendLimits, Batch, BatchError, Record};
use serde_json::json;
use types::Offset;

use super::arguments::{Confirmation, StraysCommand};
use super::confirm::{self, Prompt};
use super::consume::format::Format;
use super::output::{self, Output};
use super::{Failure, failure, humanize, server};

const COLUMNS: [&str; 8] = [
    "partition",
    "cause",
    "first offset",
    "last offset",
    "size",
    "since",
    "expires",
    "path",
];

pub(super) fn run(command: &StraysCommand, output: &Output) -> Result<(), Failure> {
    match command {
        StraysCommand::List {
            directories,
            config,
            sources,
        } => match config {
            Some(file) => list(&server::read_node_config(file, *sources)?.log_dirs, output),
            None => list(directories, output),
        },
        StraysCommand::Read { path, format } => read(
            &open_for_reading(path)?,
            &Format::select(format.as_deref(), output.is_json())?,
        ),
        StraysCommand::Delete {
            paths,
            confirmation,
        } => delete(paths, *confirmation, output),
    }
}

fn to_failure(error: LogError) -> Failure {
    Failure::failed(error.to_string())
}

fn open(path: &Path) -> Result<Stray, Failure> {
    // A symbolic link that is named like a stray may point to a log in use.
    let target = path.canonicalize().unwrap_or_else(|_| path.to_owned());
    Stray::open(&OsDisk, &target)
        .map_err(to_failure)?
        .ok_or_else(|| {
            Failure::new(
                failure::USAGE,
                format!("{} is not an existing -stray directory", path.display()),
                "Use a path that `highwater storage strays list LOG_DIR` prints on the broker.",
            )
        })
}

/// The segments that `strays read` prints.
struct Source {
    topic: Arc<str>,
    partition: i32,
    files: Vec<(Offset, PathBuf)>,
}

/// Also opens the log of an unknown topic, which keeps its name, and a single segment. That may be
/// a downloaded object, and does not name its partition.
fn open_for_reading(path: &Path) -> Result<Source, Failure> {
    if path.is_file() {
        let name = path.file_name().and_then(|it| it.to_str());
        let base = name.and_then(|it| it.split(['.', '-']).next()?.parse().ok());
        let base = base.ok_or_else(|| {
            Failure::new(
                failure::USAGE,
                format!(
                    "the name of {} does not start with an offset",
                    path.display()
                ),
                "Keep the name of the segment or object, such as 00000000000000000000.log.",
            )
        })?;
        return Ok(Source {
            topic: Arc::from(""),
            partition: -1,
            files: vec![(Offset(base), path.to_owned())],
        });
    }
    let log = Stray::open_as(&OsDisk, path, DirectoryKind::Log).map_err(to_failure)?;
    let stray = log.map_or_else(|| open(path), Ok)?;
    Ok(Source {
        topic: Arc::from(stray.name.topic.as_str()),
        partition: stray.name.partition.0,
        files: stray.segment_files(&OsDisk).map_err(to_failure)?,
    })
}

fn list(directories: &[PathBuf], output: &Output) -> Result<(), Failure> {
    let mut rows = Vec::new();
    for directory in directories {
        for stray in Stray::list(&OsDisk, directory).map_err(to_failure)? {
            let size = stray.size_bytes(&OsDisk).map_err(to_failure)?;
            let (since, tail) = (stray.since.map(|it| it.0), stray.tail.as_ref());
            let (size, since) = match output.is_json() {
                true => (json!(size), json!(since)),
                false => (
                    json!(humanize::bytes(size)),
                    json!(since.map(humanize::timestamp)),
                ),
            };
            rows.push(vec![
                json!(stray.name.to_string()),
                json!(tail.map_or("unassigned", |it| it.cause.name())),
                json!(tail.map(|it| it.offsets.start.0)),
                json!(tail.map(|it| it.offsets.end.0 - 1)),
                size,
                since,
                json!(stray.expires),
                json!(stray.path.display().to_string()),
            ]);
        }
    }
    output.print_rows(&COLUMNS, rows)
}

fn decode(batch: &Batch) -> Result<Vec<Record>, BatchError> {
    match batch.header().is_control() {
        true => Ok(Vec::new()),
        false => batch.records(AppendLimits::INFLATED_BYTES_MAX)?.collect(),
    }
}

fn read(source: &Source, format: &Format) -> Result<(), Failure> {
    let mut out = BufWriter::new(io::stdout().lock());
    let (mut written, mut malformed_bytes) = (Ok(()), 0);
    let corrupt_bytes = read_segments(&OsDisk, &source.files, |batch| {
        let records = decode(batch).inspect_err(|_| malformed_bytes += batch.bytes().len() as u64);
        written = records.into_iter().flatten().try_for_each(|record| {
            let (topic, partition) = (Arc::clone(&source.topic), source.partition);
            format.write(
                &mut out,
                &FetchedRecord {
                    topic,
                    partition,
                    record,
                },
            )
        });
        match written {
            Ok(()) => ControlFlow::Continue(()),
            Err(_) => ControlFlow::Break(()),
        }
    });
    match written.and_then(|()| out.flush()) {
        Err(error) if error.kind() == io::ErrorKind::BrokenPipe => return Ok(()),
        written => written.map_err(|error| output::write_failure(&error))?,
    }
    match corrupt_bytes.map_err(to_failure)? + malformed_bytes {
        0 => Ok(()),
        skipped => Err(Failure::new(
            failure::PARTIAL,
            format!("skipped {} of corrupt records", humanize::bytes(skipped)),
            "Another replica may have set aside an intact copy.",
        )),
    }
}

fn delete(paths: &[PathBuf], confirmation: Confirmation, output: &Output) -> Result<(), Failure> {
    let strays: Vec<Stray> = paths.iter().map(|it| open(it)).collect::<Result<_, _>>()?;
    let names = Vec::from_iter(paths.iter().map(|it| it.display().to_string()));
    if !confirmation.dry_run {
        let prompt = Prompt::new("These may be the only copy of their records. Delete them?");
        confirm::ask_locally(confirmation.yes, &prompt.details(names.clone()))?;
        for stray in strays {
            stray.delete(&OsDisk).map_err(to_failure)?;
        }
    }
    let verb = if confirmation.dry_run {
        "would delete"
    } else {
        "deleted"
    };
    output.print_result(
        &format!("{verb} {}", names.join(", ")),
        &json!({"deleted": names, "dry_run": confirmation.dry_run}),
    )
}
