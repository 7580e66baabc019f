//! Downloads jars and their dependencies with Maven.

use std::path::{Path, PathBuf};

use super::{Missing, announce_download, install_once, lock_dir, require_program, tool_dir};
use crate::harness::process::Run;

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
    install_once(&dir, || {
        require_program("mvn")?;
        announce_download(description);
        write(&dir.join("pom.xml"), &render_pom(artifacts))?;
        for (file, text) in files {
            write(&dir.join(file), text)?;
        }
        run_maven(
            &dir,
            &["dependency:copy-dependencies", "-DoutputDirectory=lib"],
        )
    })?;
    Ok(dir)
}

/// Runs Maven in `dir`. A failure is described by its first error, because the last lines of
/// Maven's output are only general advice.
pub(super) fn run_maven(dir: &Path, arguments: &[&str]) -> Result<(), Missing> {
    // All downloads share one local repository.
    let _lock = lock_dir(&tool_dir("maven")?)?;
    let run = Run::new("mvn").args(["-q", "-B"]).args(arguments);
    let output = run.current_dir(dir).timeout_seconds(900).output();
    let output = output.map_err(Missing)?;
    if output.is_success() {
        return Ok(());
    }
    let text = output.combined_text();
    let error = text.lines().find(|line| line.contains("ERROR"));
    let reason = error.map_or_else(|| output.failure_message(), str::to_owned);
    Err(Missing(format!("mvn: {reason}")))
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
