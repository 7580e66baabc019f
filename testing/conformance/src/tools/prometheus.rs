//! Prometheus, and the exporter that shows it a Kafka.

use std::path::{Path, PathBuf};

use super::maven::jars;
use super::{Missing, announce, apt, folder};
use crate::Failure;
use crate::harness::process::{Output, Run};

/// The exporter of Java's metrics.
const EXPORTER: &str = "jmx_prometheus_javaagent";
const EXPORTER_VERSION: &str = "1.0.1";

/// The server and its tool.
#[derive(Clone, Debug)]
pub struct Prometheus {
    programs: PathBuf,
    /// What it says about itself.
    pub version: String,
}

impl Prometheus {
    /// A run of the server with a file of settings and a folder for its data, which serves at `address`.
    #[must_use]
    pub fn server(&self, settings: &Path, data: &Path, address: &str) -> Run {
        Run::new(self.programs.join("prometheus")).args([
            format!("--config.file={}", settings.display()),
            format!("--storage.tsdb.path={}", data.display()),
            format!("--web.listen-address={address}"),
        ])
    }

    /// The answer of the server at `address` to a question: one line for each series, `NAME{LABEL="VALUE", …} => VALUE @[TIME]`.
    /// `time` is that of the question, in seconds of 1970.
    ///
    /// # Errors
    /// It does not answer.
    pub fn ask(&self, address: &str, question: &str, time: Option<f64>) -> Result<String, Failure> {
        let mut run = Run::new(self.programs.join("promtool")).args(["query", "instant"]);
        if let Some(time) = time {
            run = run.args([format!("--time={time:.3}")]);
        }
        let run = run.args([&format!("http://{address}"), question]);
        Ok(run.output().and_then(Output::success)?.text())
    }

    /// Runs the unit tests for alert rules in `file`.
    ///
    /// # Errors
    /// A test fails, or a file is invalid.
    pub fn test_rules(&self, file: &Path) -> Result<(), Failure> {
        let run = Run::new(self.programs.join("promtool")).args(["test", "rules"]);
        run.args([file]).output()?.success().map(drop)
    }
}

/// Finds or fetches Prometheus.
///
/// # Errors
/// There is no `apt-get` or `dpkg`, or the package cannot be fetched.
pub fn prometheus() -> Result<Prometheus, Missing> {
    let folder = folder("prometheus")?;
    let programs = folder.join("usr/bin");
    if !programs.join("prometheus").is_file() {
        announce("Prometheus");
        apt::unpack(&folder, &["prometheus"])?;
    }
    let says = Run::new(programs.join("prometheus")).args(["--version"]);
    let says = says.output().and_then(Output::success).map_err(Missing)?;
    let all = says.all();
    let version = all.split_whitespace().nth(2).unwrap_or("?");
    let version = format!("Prometheus {}", version.trim_end_matches(','));
    Ok(Prometheus { programs, version })
}

/// Finds or fetches the exporter that runs within a Java program: its jar.
///
/// # Errors
/// There is no `mvn`, or the jar cannot be fetched.
pub fn java_exporter() -> Result<PathBuf, Missing> {
    let artifact = ["io.prometheus.jmx", EXPORTER, EXPORTER_VERSION];
    let folder = jars(
        "java-exporter",
        "the exporter of Java's metrics",
        &[artifact],
        &[],
    )?;
    Ok(folder.join(format!("lib/{EXPORTER}-{EXPORTER_VERSION}.jar")))
}
