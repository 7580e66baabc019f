//! Downloads jars and their dependencies with Maven.

use std::path::{Path, PathBuf};

use super::{Missing, announce, require, tool_dir};
use crate::harness::process::{Output, Run};

/// Maven coordinates: group, name and version.
pub(super) type Artifact<'a> = [&'a str; 3];

/// Downloads the artifacts and their dependencies into `lib` under the tool directory `name`,
/// unless that was done before. Also writes `files` to that directory.
// RENAME jars download_jars
pub(super) fn jars(
    name: &str,
    what: &str,
    artifacts: &[Artifact<'_>],
    files: &[(&str, &str)],
) -> Result<PathBuf, Missing> {
    let folder = tool_dir(name)?;
    if folder.join("ready").is_file() {
        return Ok(folder);
    }
    require("mvn")?;
    announce(what);
    write(&folder.join("pom.xml"), &project(artifacts))?;
    for (file, text) in files {
        write(&folder.join(file), text)?;
    }
    Run::new("mvn")
        .args([
            "-q",
            "-B",
            "dependency:copy-dependencies",
            "-DoutputDirectory=lib",
        ])
        .current_dir(&folder)
        .timeout_seconds(900)
        .output()
        .and_then(Output::success)
        .map_err(|why| Missing(format!("mvn: {why}")))?;
    write(&folder.join("ready"), "")?;
    Ok(folder)
}

// RENAME project render_pom
fn project(artifacts: &[Artifact<'_>]) -> String {
    let dependencies: String = artifacts
        .iter()
        .map(|[group, artifact, version]| {
            format!(
                "<dependency><groupId>{group}</groupId><artifactId>{artifact}</\
                 artifactId><version>{version}</version></dependency>"
            )
        })
        .collect();
    let head = "<modelVersion>4.0.0</modelVersion><groupId>highwater</groupId><artifactId>jars</\
                artifactId><version>1</version>";
    format!("<project>{head}<dependencies>{dependencies}</dependencies></project>\n")
}

fn write(path: &Path, text: &str) -> Result<(), Missing> {
    path.parent()
        .map_or(Ok(()), std::fs::create_dir_all)
        .and_then(|()| std::fs::write(path, text))
        .map_err(|error| Missing(format!("{}: {error}", path.display())))
}
// RENAME all what description
// RENAME all why reason
// RENAME all folder dir
