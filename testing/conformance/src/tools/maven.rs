//! Downloads jars and their dependencies with Maven.

use std::path::{Path, PathBuf};

use super::{Missing, announce_download, require_program, tool_dir};
use crate::harness::process::{Output, Run};

/// Maven coordinates: group, name and version.
pub(super) type Artifact<'a> = [&'a str; 3];

/// Downloads the artifacts and their dependencies into `lib` under the tool directory `name`,
/// unless that was done before. Also writes `files` to that directory.
pub(super) fn download_jars(
    name: &str,
    description: &str,
    artifacts: &[Artifact<'_>],
    files: &[(&str, &str)],
) -> Result<PathBuf, Missing> {
    let dir = tool_dir(name)?;
    if dir.join("ready").is_file() {
        return Ok(dir);
    }
    require_program("mvn")?;
    announce_download(description);
    write(&dir.join("pom.xml"), &render_pom(artifacts))?;
    for (file, text) in files {
        write(&dir.join(file), text)?;
    }
    Run::new("mvn")
        .args([
            "-q",
            "-B",
            "dependency:copy-dependencies",
            "-DoutputDirectory=lib",
        ])
        .current_dir(&dir)
        .timeout_seconds(900)
        .output()
        .and_then(Output::require_success)
        .map_err(|reason| Missing(format!("mvn: {reason}")))?;
    write(&dir.join("ready"), "")?;
    Ok(dir)
}

fn render_pom(artifacts: &[Artifact<'_>]) -> String {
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
