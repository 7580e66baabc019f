//! The Python clients, in an environment of their own.

use std::path::PathBuf;

use super::{Missing, announce, folder, require};
use crate::harness::process::{Output, Run};
use crate::root;

/// The clients, and what they need for every codec.
const CLIENTS: [&str; 6] = [
    "confluent-kafka==2.16.1",
    "kafka-python==3.0.12",
    "lz4",
    "zstandard",
    "python-snappy",
    "crc32c",
];
/// The maintained fork of Faust, what it speaks to brokers with, and the codecs that producers may use.
const FAUST: [&str; 4] = [
    "faust-streaming==0.15.3",
    "aiokafka==0.14.0",
    "mode-streaming==0.7.1",
    "cramjam==2.15.0",
];

/// A Python with the clients.
#[derive(Clone, Debug)]
pub struct Python {
    program: PathBuf,
    /// The clients.
    pub version: String,
}

impl Python {
    /// A run of one of our own programs in `testing/conformance/python`.
    #[must_use]
    pub fn run(&self, file: &str) -> Run {
        let source = root().join("testing/conformance/python").join(file);
        Run::new(&self.program)
            .env("PYTHONDONTWRITEBYTECODE", "1")
            .args([source])
    }
}

/// Finds or makes the environment of the clients.
///
/// # Errors
/// There is no `python3`, or the packages cannot be fetched.
pub fn python() -> Result<Python, Missing> {
    environment("python", "the Python clients", &CLIENTS)
}

/// Finds or makes the environment of Faust.
///
/// # Errors
/// As [`python`].
pub fn faust() -> Result<Python, Missing> {
    environment("faust", "Faust", &FAUST)
}

/// An environment with these packages. The first two are what it is for.
fn environment(name: &str, what: &str, packages: &[&str]) -> Result<Python, Missing> {
    require("python3")?;
    let folder = folder(name)?;
    let program = folder.join("venv/bin/python");
    if !folder.join("ready").is_file() {
        announce(what);
        let make = Run::new("python3")
            .args(["-m", "venv", "venv"])
            .folder(&folder);
        make.limit_seconds(120)
            .output()
            .and_then(Output::success)
            .map_err(Missing)?;
        Run::new(&program)
            .args(["-m", "pip", "install", "-q"])
            .args(packages)
            .folder(&folder)
            .limit_seconds(600)
            .output()
            .and_then(Output::success)
            .map_err(|why| Missing(format!("pip: {why}")))?;
        std::fs::write(folder.join("ready"), "").map_err(|error| Missing(error.to_string()))?;
    }
    let named: Vec<&str> = packages.iter().take(2).copied().collect();
    let version = named.join(", ").replace("==", " ");
    Ok(Python { program, version })
}
