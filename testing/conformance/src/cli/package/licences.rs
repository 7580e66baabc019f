//! The licences of all crates that are linked into the binary.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt::Write as _;
use std::fs;
use std::path::{Path, PathBuf};

use serde_json::Value;

use crate::steps::cargo;

const LICENCE_FILE_PREFIXES: [&str; 4] = ["LICENSE", "LICENCE", "COPYRIGHT", "NOTICE"];

/// Returns a list of the crates and their licences, followed by each distinct licence text.
pub(super) fn render_licences() -> Result<String, String> {
    let host = format!("{}-unknown-linux-gnu", std::env::consts::ARCH);
    let metadata = cargo(&[
        "metadata",
        "--format-version=1",
        "--locked",
        "--filter-platform",
        &host,
    ])?;
    let metadata: Value = serde_json::from_str(&metadata).map_err(|error| error.to_string())?;
    let linked = linked_packages(&metadata);
    let packages = metadata["packages"].as_array().into_iter().flatten();
    let mut list = String::from("Highwater contains the following libraries.\n\n");
    let mut texts: BTreeMap<String, Vec<String>> = BTreeMap::new();
    for package in packages.filter(|package| {
        !package["source"].is_null() && linked.contains(package["id"].as_str().unwrap_or_default())
    }) {
        let field = |name: &str| package[name].as_str().unwrap_or_default();
        let name = format!("{} {}", field("name"), field("version"));
        let licence = field("license");
        if licence.is_empty() {
            return Err(format!("{name} has no licence"));
        }
        let _ = writeln!(list, "{name}: {licence}");
        let dir = Path::new(field("manifest_path")).parent();
        for file in licence_files(dir.ok_or("a crate without a directory")?) {
            let text = fs::read(&file).map_err(|error| format!("{}: {error}", file.display()))?;
            let text = String::from_utf8_lossy(&text).trim().to_owned();
            let users = texts.entry(text).or_default();
            if !users.contains(&name) {
                users.push(name.clone());
            }
        }
    }
    for (text, users) in texts {
        let _ = write!(
            list,
            "\n{}\n{}\n\n{text}\n",
            "-".repeat(80),
            users.join(", ")
        );
    }
    Ok(list)
}

/// Returns the IDs of the packages that `highwater` depends on, excluding build and dev
/// dependencies.
fn linked_packages(metadata: &Value) -> BTreeSet<&str> {
    let nodes = metadata["resolve"]["nodes"].as_array();
    let nodes = nodes.into_iter().flatten();
    let nodes: BTreeMap<&str, &Value> = nodes
        .filter_map(|node| Some((node["id"].as_str()?, node)))
        .collect();
    let packages = metadata["packages"].as_array().into_iter().flatten();
    let product = packages.filter(|package| package["name"] == "highwater");
    let mut pending: Vec<&str> = product.filter_map(|it| it["id"].as_str()).collect();
    let mut linked = BTreeSet::new();
    while let Some(id) = pending.pop() {
        if !linked.insert(id) {
            continue;
        }
        let dependencies = nodes.get(id).and_then(|node| node["deps"].as_array());
        for dependency in dependencies.into_iter().flatten() {
            let mut kinds = dependency["dep_kinds"].as_array().into_iter().flatten();
            if kinds.any(|kind| kind["kind"].is_null()) {
                pending.extend(dependency["pkg"].as_str());
            }
        }
    }
    linked
}

/// Returns a crate's licence files, including those of vendored code.
fn licence_files(dir: &Path) -> Vec<PathBuf> {
    let mut files = Vec::new();
    let mut pending = vec![dir.to_owned()];
    while let Some(dir) = pending.pop() {
        for entry in fs::read_dir(dir).into_iter().flatten().flatten() {
            let name = entry.file_name().to_string_lossy().to_uppercase();
            let path = entry.path();
            if path.is_dir() {
                pending.push(path);
            } else if LICENCE_FILE_PREFIXES
                .iter()
                .any(|word| name.starts_with(word))
            {
                files.push(path);
            }
        }
    }
    files.sort();
    files
}
