//! Prometheus, and the JMX exporter that exposes Kafka's metrics to it.

use std::path::{Path, PathBuf};

use super::maven::download_jars;
use super::{Missing, announce_download, apt, tool_dir};
use crate::Failure;
use crate::harness::process::{Output, Run};

/// Maven artifact of the JMX exporter.
const EXPORTER_ARTIFACT: &str = "jmx_prometheus_javaagent";
const EXPORTER_VERSION: &str = "1.0.1";

/// The `prometheus` and `promtool` binaries.
#[derive(Clone, Debug)]
pub struct Prometheus {
    bin_dir: PathBuf,
    pub version: String,
}

impl Prometheus {
    /// Returns a command that runs the server on `address` with the given config file and data
    /// directory.
    #[must_use]
    pub fn server(&self, settings: &Path, data: &Path, address: &str) -> Run {
        Run::new(self.bin_dir.join("prometheus")).args([
            format!("--config.file={}", settings.display()),
            format!("--storage.tsdb.path={}", data.display()),
            format!("--web.listen-address={address}"),
        ])
    }

    /// Evaluates a query on the server at `address`, optionally at a Unix time in seconds. Returns
    /// one line per series: `NAME{LABEL="VALUE", …} => VALUE @[TIME]`.
    pub fn query(
        &self,
        address: &str,
        question: &str,
        time: Option<f64>,
    ) -> Result<String, Failure> {
        let mut run = Run::new(self.bin_dir.join("promtool")).args(["query", "instant"]);
        if let Some(time) = time {
            run = run.args([format!("--time={time:.3}")]);
        }
        let run = run.args([&format!("http://{address}"), question]);
        Ok(run.output().and_then(Output::require_success)?.text())
    }

    /// Runs the alert rule unit tests in `file`.
    pub fn test_rules(&self, file: &Path) -> Result<(), Failure> {
        let run = Run::new(self.bin_dir.join("promtool")).args(["test", "rules"]);
        run.args([file]).output()?.require_success().map(drop)
    }
}

/// Locates or downloads Prometheus.
pub fn prometheus() -> Result<Prometheus, Missing> {
    let dir = tool_dir("prometheus")?;
    let programs = dir.join("usr/bin");
    if !programs.join("prometheus").is_file() {
        announce_download("Prometheus");
        apt::unpack(&dir, &["prometheus"])?;
    }
    let output = Run::new(programs.join("prometheus")).args(["--version"]);
    let output = output
        .output()
        .and_then(Output::require_success)
        .map_err(Missing)?;
    let all = output.combined_text();
    let version = all.split_whitespace().nth(2).unwrap_or("?");
    let version = format!("Prometheus {}", version.trim_end_matches(','));
    Ok(Prometheus {
        bin_dir: programs,
        version,
    })
}

/// Locates or downloads the JMX exporter's Java agent. Requires Maven.
pub fn java_exporter() -> Result<PathBuf, Missing> {
    let artifact = ["io.prometheus.jmx", EXPORTER_ARTIFACT, EXPORTER_VERSION];
    let dir = download_jars("java-exporter", "the JMX exporter", &[artifact], &[])?;
    Ok(dir.join(format!("lib/{EXPORTER_ARTIFACT}-{EXPORTER_VERSION}.jar")))
}
