//! `cargo xtask codegen`: generates Rust code from Kafka's message schemas.
//!
//! By default, the code is regenerated from the committed schemas. With `--jars DIR`, the schemas
//! are first regenerated from the JSON files in Kafka's jars. `--check` writes nothing and fails if
//! the committed code is stale.

mod emit;
mod extensions;
mod golden;
mod json;
mod output;
mod schema;

pub(crate) use output::GENERATED_DIRECTORIES;

use std::collections::BTreeMap;
use std::fs;
use std::path::{Path, PathBuf};

use devtools::root;

/// File contents by path, relative to the workspace root.
pub(crate) type Files = BTreeMap<String, String>;

#[derive(Default, clap::Args)]
pub(crate) struct Options {
    /// Write nothing, and fail if the committed code is stale
    #[arg(long)]
    pub(crate) check: bool,
    /// Regenerate the golden files with Kafka's serializers instead
    #[arg(long)]
    pub(crate) golden: bool,
    /// Directory with Kafka's jars, from which the schemas are regenerated first
    #[arg(long, value_name = "DIR")]
    pub(crate) jars: Option<PathBuf>,
}

pub(crate) fn run(
    Options {
        check,
        golden,
        jars,
    }: Options,
) -> Result<(), String> {
    let root = root();
    if golden {
        let jars = jars.ok_or("--golden needs --jars DIR with Kafka's jars")?;
        return golden::run(&root, &jars);
    }
    if let Some(jars) = jars {
        let mut schemas = json::convert_schemas(&jars)?;
        extensions::add(&mut schemas)?;
        replace_files(
            &root,
            &schemas,
            &[
                "crates/formats/protocol/schemas",
                "crates/formats/metadata/schemas",
            ],
        )?;
    }
    let files = output::generate_files(&root)?;
    if check {
        check_up_to_date(&root, &files)
    } else {
        replace_files(&root, &files, &output::GENERATED_DIRECTORIES)
    }
}

/// Writes `files` and deletes all other files in `directories`.
fn replace_files(root: &Path, files: &Files, directories: &[&str]) -> Result<(), String> {
    for directory in directories {
        for path in list_files(root, directory)? {
            if !files.contains_key(&path) {
                fs::remove_file(root.join(&path)).map_err(|e| format!("{path}: {e}"))?;
            }
        }
    }
    let mut written = 0;
    for (path, text) in files {
        let target = root.join(path);
        if fs::read_to_string(&target).is_ok_and(|existing| existing == *text) {
            continue;
        }
        fs::create_dir_all(target.parent().unwrap_or(root)).map_err(|e| format!("{path}: {e}"))?;
        fs::write(&target, text).map_err(|e| format!("{path}: {e}"))?;
        written += 1;
    }
    println!("codegen: {written} of {} files written", files.len());
    Ok(())
}

fn check_up_to_date(root: &Path, files: &Files) -> Result<(), String> {
    let mut stale = Vec::new();
    for (path, text) in files {
        if fs::read_to_string(root.join(path)).ok().as_ref() != Some(text) {
            stale.push(path.clone());
        }
    }
    for directory in output::GENERATED_DIRECTORIES {
        stale.extend(
            list_files(root, directory)?
                .into_iter()
                .filter(|path| !files.contains_key(path)),
        );
    }
    if stale.is_empty() {
        return Ok(());
    }
    Err(format!(
        "{} generated files are out of date; run `cargo xtask codegen`:\n  {}",
        stale.len(),
        stale.join("\n  ")
    ))
}

/// Recursively lists the files in `directory`, sorted and relative to the workspace root.
pub(crate) fn list_files(root: &Path, directory: &str) -> Result<Vec<String>, String> {
    let mut paths = Vec::new();
    let Ok(entries) = fs::read_dir(root.join(directory)) else {
        return Ok(paths);
    };
    for entry in entries {
        let entry = entry.map_err(|e| format!("{directory}: {e}"))?;
        let path = format!("{directory}/{}", entry.file_name().to_string_lossy());
        if entry.path().is_dir() {
            paths.extend(list_files(root, &path)?);
        } else {
            paths.push(path);
        }
    }
    paths.sort();
    Ok(paths)
}
