//! Installs kafkajs and an OAuth authorization server into the target directory.

use std::path::PathBuf;

use super::{Missing, announce_download, require_program, tool_dir};
use crate::harness::process::{Output, Run};
use crate::root;

/// Node.js with the installed packages.
#[derive(Clone, Debug)]
pub struct Node {
    modules: PathBuf,
    /// The kafkajs and Node.js versions.
    pub version: String,
}

impl Node {
    /// Returns a command that runs a script in `testing/conformance/node`.
    #[must_use]
    pub fn run(&self, file: &str) -> Run {
        let source = root().join("testing/conformance/node").join(file);
        Run::new("node")
            .env("NODE_PATH", &self.modules)
            .args([source])
    }
}

/// Installs the packages if necessary. Requires `node` and `npm`.
pub fn node() -> Result<Node, Missing> {
    require_program("node")?;
    let dir = tool_dir("node")?;
    let modules = dir.join("node_modules");
    let lock_file =
        std::fs::read_to_string(root().join("testing/conformance/node/package-lock.json"));
    let lock_file = lock_file.map_err(|error| Missing(error.to_string()))?;
    // `ready` is a copy of the lock file that was last installed.
    let installed = std::fs::read_to_string(dir.join("ready")).unwrap_or_default();
    if installed != lock_file {
        require_program("npm")?;
        announce_download("the packages of Node.js");
        for file in ["package.json", "package-lock.json"] {
            let source = root().join("testing/conformance/node").join(file);
            std::fs::copy(&source, dir.join(file))
                .map_err(|error| Missing(format!("{}: {error}", source.display())))?;
        }
        Run::new("npm")
            .args(["ci", "--silent"])
            .current_dir(&dir)
            .timeout_seconds(300)
            .output()
            .and_then(Output::require_success)
            .map_err(|reason| Missing(format!("npm: {reason}")))?;
        std::fs::write(dir.join("ready"), &lock_file)
            .map_err(|error| Missing(error.to_string()))?;
    }
    let package = std::fs::read_to_string(modules.join("kafkajs/package.json")).unwrap_or_default();
    let line = package.lines().find(|line| line.contains("\"version\""));
    let library = line.and_then(|line| line.split('"').nth(3)).unwrap_or("?");
    let output = Run::new("node")
        .args(["--version"])
        .output()
        .map_err(Missing)?;
    let version = format!("kafkajs {library}, Node.js {}", output.text().trim());
    Ok(Node { modules, version })
}
