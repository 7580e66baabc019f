//! The Go test client, built on franz-go.

use std::path::{Path, PathBuf};

use super::{Missing, announce_download, lock_dir, require_program, tool_dir};
use crate::harness::process::{Output, Run};
use crate::root;

/// The compiled Go client.
#[derive(Clone, Debug)]
pub struct GoClient {
    program: PathBuf,
    /// The franz-go and Go versions.
    pub version: String,
}

impl GoClient {
    #[must_use]
    pub fn run(&self) -> Run {
        Run::new(&self.program)
    }

    #[must_use]
    pub fn path(&self) -> &Path {
        &self.program
    }

    /// Returns the name and version of the dependency with the module path `module`.
    #[must_use]
    pub fn version_of(&self, module: &str) -> String {
        let name = module.rsplit('/').next().unwrap_or(module);
        format!("{name} {}", version_of(module))
    }
}

fn version_of(module: &str) -> String {
    let modules =
        std::fs::read_to_string(root().join("testing/conformance/go/go.mod")).unwrap_or_default();
    let line = modules
        .lines()
        .find(|line| line.contains(&format!("{module} v")));
    let version = line.and_then(|line| line.split_whitespace().find(|word| word.starts_with('v')));
    version.unwrap_or("?").to_owned()
}

/// Builds `testing/conformance/go`. Go downloads the modules itself.
pub fn go_client() -> Result<GoClient, Missing> {
    require_program("go")?;
    let dir = tool_dir("go")?;
    let _lock = lock_dir(&dir)?;
    let program = dir.join("client");
    let source = root().join("testing/conformance/go");
    if !program.is_file() {
        announce_download("and building the Go client");
    }
    Run::new("go")
        .args([
            "build".as_ref(),
            "-o".as_ref(),
            program.as_os_str(),
            ".".as_ref(),
        ])
        .current_dir(&source)
        .timeout_seconds(600)
        .output()
        .and_then(Output::require_success)
        .map_err(|reason| Missing(format!("go build: {reason}")))?;
    let go = Run::new("go")
        .args(["env", "GOVERSION"])
        .output()
        .map_err(Missing)?
        .text();
    let version = format!("franz-go {}, {}", version_of("twmb/franz-go"), go.trim());
    Ok(GoClient { program, version })
}
