//! Debian packages, which are unpacked into the target directory instead of being installed.

use std::path::{Path, PathBuf};

use super::{Missing, announce_download, lock_dir, require_program, tool_dir};
use crate::harness::process::{Output, Run};

/// Libraries that kcat needs and that a minimal machine may lack, with the packages that provide
/// them.
const LIBRARIES: [(&str, &[&str]); 7] = [
    ("libsasl2", &["libsasl2-2"]),
    ("liblz4", &["liblz4-1"]),
    ("libzstd", &["libzstd1"]),
    ("libcurl", &["libcurl4", "libcurl4t64"]),
    ("libssl", &["libssl3", "libssl3t64"]),
    ("libcrypto", &["libssl3", "libssl3t64"]),
    ("libz.", &["zlib1g"]),
];

/// kcat, the command-line client built on librdkafka.
#[derive(Clone, Debug)]
pub struct Kcat {
    program: PathBuf,
    libraries: PathBuf,
    /// The kcat and librdkafka versions.
    pub version: String,
}

impl Kcat {
    /// Returns a kcat command for the given brokers.
    #[must_use]
    pub fn run(&self, bootstrap: &str) -> Run {
        self.base_command().args(["-b", bootstrap])
    }

    fn base_command(&self) -> Run {
        Run::new(&self.program).env("LD_LIBRARY_PATH", &self.libraries)
    }
}

/// Locates or downloads kcat. Requires `apt-get` and `dpkg`.
pub fn kcat() -> Result<Kcat, Missing> {
    let dir = tool_dir("kcat")?;
    let _lock = lock_dir(&dir)?;
    let triple = format!("{}-linux-gnu", std::env::consts::ARCH);
    let (program, libraries) = (dir.join("usr/bin/kcat"), dir.join("usr/lib").join(triple));
    let mut kcat = Kcat {
        program,
        libraries,
        version: String::new(),
    };
    if !kcat.program.is_file() {
        announce_download("kcat");
        unpack(&dir, &["kcat", "librdkafka1", "libyajl2"])?;
        fetch_missing_libraries(&kcat, &dir)?;
    }
    let output = kcat
        .base_command()
        .args(["-V"])
        .output()
        .and_then(Output::require_success)
        .map_err(Missing)?;
    let version = output
        .text()
        .lines()
        .find(|line| line.starts_with("Version"))
        .map(str::to_owned);
    let all = version.unwrap_or_default();
    let word = |after: &str| {
        all.split_once(after)
            .and_then(|(_, rest)| rest.split([' ', ')']).next())
            .unwrap_or("?")
    };
    kcat.version = format!(
        "kcat {}, librdkafka {}",
        word("Version "),
        word("librdkafka ")
    );
    Ok(kcat)
}

/// Downloads the shared libraries that kcat is missing.
fn fetch_missing_libraries(kcat: &Kcat, dir: &Path) -> Result<(), Missing> {
    for _ in 0..LIBRARIES.len() {
        let listed = Run::new("ldd")
            .env("LD_LIBRARY_PATH", &kcat.libraries)
            .args([&kcat.program]);
        let listed = listed.output().map_err(Missing)?.text();
        let Some(line) = listed.lines().find(|line| line.contains("not found")) else {
            return Ok(());
        };
        let packages = LIBRARIES.iter().find(|(library, _)| line.contains(library));
        let (_, packages) =
            packages.ok_or_else(|| Missing(format!("kcat needs {}", line.trim())))?;
        let fetched = packages
            .iter()
            .any(|package| unpack(dir, &[package]).is_ok());
        if !fetched {
            return Err(Missing(format!("kcat needs {}", line.trim())));
        }
    }
    Ok(())
}

/// Unpacks a package and all its dependencies that are not installed.
pub(super) fn unpack_with_dependencies(dir: &Path, package: &str) -> Result<(), Missing> {
    require_program("apt-get")?;
    let install = ["install", "--simulate", "--no-install-recommends", package];
    let simulated = run_apt_get(|| Run::new("apt-get").args(install))?;
    let installed = simulated
        .lines()
        .filter_map(|line| line.strip_prefix("Inst "));
    let mut packages: Vec<&str> = installed
        .filter_map(|line| line.split(' ').next())
        .collect();
    if !packages.contains(&package) {
        packages.push(package);
    }
    unpack(dir, &packages)
}

/// Runs an `apt-get` command and returns its output. If it fails, updates the package lists and
/// retries once.
fn run_apt_get(run: impl Fn() -> Run) -> Result<String, Missing> {
    // `apt-get update` fails if another one is running.
    let _lock = lock_dir(&tool_dir("apt")?)?;
    let attempt = || {
        run()
            .timeout_seconds(300)
            .output()
            .and_then(Output::require_success)
    };
    if let Ok(output) = attempt() {
        return Ok(output.text());
    }
    let update = Run::new("apt-get").args(["update", "-q"]);
    let updated = update
        .timeout_seconds(300)
        .output()
        .and_then(Output::require_success);
    updated.map_err(|reason| Missing(format!("apt-get update: {reason}")))?;
    let output = attempt().map_err(|reason| Missing(format!("apt-get: {reason}")))?;
    Ok(output.text())
}

/// Downloads and unpacks packages.
pub(super) fn unpack(dir: &Path, packages: &[&str]) -> Result<(), Missing> {
    require_program("apt-get")?;
    require_program("dpkg")?;
    let download = || Run::new("apt-get").args(["download", "-q"]).args(packages);
    run_apt_get(|| download().current_dir(dir))?;
    let listed = std::fs::read_dir(dir).map_err(|error| Missing(error.to_string()))?;
    for entry in listed.flatten() {
        let path = entry.path();
        if path.extension().is_some_and(|extension| extension == "deb") {
            let run = Run::new("dpkg").args(["-x".as_ref(), path.as_os_str(), dir.as_os_str()]);
            run.output()
                .and_then(Output::require_success)
                .map_err(Missing)?;
            std::fs::remove_file(&path).map_err(|error| Missing(error.to_string()))?;
        }
    }
    Ok(())
}

/// Returns about 30 MB of real text: the files of the Unicode Character Database.
pub fn text_corpus_files() -> Result<Vec<PathBuf>, Missing> {
    let dir = tool_dir("unicode-data")?;
    let texts = dir.join("usr/share/unicode");
    if !texts.is_dir() {
        announce_download("the data set");
        unpack(&dir, &["unicode-data"])?;
    }
    let listed = std::fs::read_dir(&texts).map_err(|error| Missing(error.to_string()))?;
    let is_text = |path: &PathBuf| path.extension().is_some_and(|extension| extension == "txt");
    let mut files: Vec<_> = listed
        .flatten()
        .map(|entry| entry.path())
        .filter(is_text)
        .collect();
    files.sort();
    Ok(files)
}
