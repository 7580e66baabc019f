//! The packages of the workspace, as Cargo reports them.

use std::path::{Path, PathBuf};

use devtools::steps::cargo;
use devtools::{Failure, root};
use serde_json::Value;

/// A member of the workspace. Names omit the `highwater-` prefix.
#[derive(Default)]
pub(crate) struct Package {
    pub(crate) name: String,
    /// The directory, relative to the workspace.
    pub(crate) directory: PathBuf,
    pub(crate) dependencies: Vec<String>,
    pub(crate) dev_dependencies: Vec<String>,
    /// Whether plain `cargo test` covers the package.
    pub(crate) is_default: bool,
}

pub(crate) fn packages() -> Result<Vec<Package>, Failure> {
    let text = cargo(&["metadata", "--format-version", "1", "--no-deps", "--locked"])?;
    let metadata: Value = serde_json::from_str(&text).map_err(|error| error.to_string())?;
    let parse = |package: &Value| {
        let dependencies = |is_dev: bool| {
            let all = list(&package["dependencies"]).iter();
            all.filter(|it| it["path"].is_string() && (it["kind"] == "dev") == is_dev)
                .map(name_of)
                .collect()
        };
        Package {
            name: name_of(package),
            directory: directory_of(package),
            dependencies: dependencies(false),
            dev_dependencies: dependencies(true),
            is_default: list(&metadata["workspace_default_members"]).contains(&package["id"]),
        }
    };
    Ok(list(&metadata["packages"]).iter().map(parse).collect())
}

pub(crate) fn short_name(package: &str) -> &str {
    package.strip_prefix("highwater-").unwrap_or(package)
}

/// Returns the [directory](Package::directory) of a package or artifact in Cargo's output.
pub(crate) fn directory_of(item: &Value) -> PathBuf {
    let manifest = Path::new(item["manifest_path"].as_str().unwrap_or_default());
    let directory = manifest.parent().unwrap_or(manifest);
    directory.strip_prefix(root()).unwrap_or(directory).into()
}

fn name_of(item: &Value) -> String {
    short_name(item["name"].as_str().unwrap_or_default()).to_owned()
}

fn list(value: &Value) -> &[Value] {
    value.as_array().map_or(&[], Vec::as_slice)
}
