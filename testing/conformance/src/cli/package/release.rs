//! Collects the files of a release and archives them.

use std::fs;
use std::path::{Path, PathBuf};

use devtools::write_file;

use crate::harness::brokers::{BrokerKind, highwater_dist};
use crate::harness::process::{Output, Run};
use crate::{root, target};

use super::licences;

pub(super) const VERSION: &str = env!("CARGO_PKG_VERSION");

const SHELLS: [&str; 3] = ["bash", "fish", "zsh"];

/// A directory with all files of a release.
pub(super) struct Release {
    pub(super) dir: PathBuf,
}

impl Release {
    /// Builds the binary and collects the release files in an empty directory.
    pub(super) fn build() -> Result<Self, String> {
        let BrokerKind::Highwater(binary) = highwater_dist()? else {
            return Err("not a Highwater binary".to_owned());
        };
        let packages = target().join("package");
        drop(fs::remove_dir_all(&packages));
        let name = format!("highwater-{VERSION}-linux-{}", std::env::consts::ARCH);
        let dir = packages.join(name);
        copy_file(&binary, &dir.join("highwater"))?;
        for file in [
            "LICENSE",
            "NOTICE",
            "packaging/server.properties",
            "packaging/highwater.service",
        ] {
            let name = Path::new(file).file_name().unwrap_or_default();
            copy_file(&root().join(file), &dir.join(name))?;
        }
        write_file(
            &dir.join("THIRD-PARTY-LICENSES"),
            &licences::render_licences()?,
        )?;
        let docs = |arguments: &[&str]| {
            let run = Run::new(&binary).args(["docs"]).args(arguments);
            run.output().and_then(Output::require_success)
        };
        docs(&["man", &dir.join("man").display().to_string()])?;
        for shell in SHELLS {
            let script = docs(&["completions", shell])?.text();
            write_file(&dir.join("completions").join(shell), &script)?;
        }
        Ok(Self { dir })
    }

    /// Creates a `tar.gz` archive and returns its path.
    pub(super) fn build_archive(&self) -> Result<PathBuf, String> {
        let archive = self.dir.with_added_extension("tar.gz");
        let name = self.dir.file_name().unwrap_or_default();
        let run = Run::new("tar")
            .args(["--sort=name", "--owner=0", "--group=0", "--numeric-owner"])
            .args(["-C".as_ref(), self.packages_dir().as_os_str()])
            .args(["-czf".as_ref(), archive.as_os_str(), name]);
        run.output().and_then(Output::require_success)?;
        Ok(archive)
    }

    pub(super) fn packages_dir(&self) -> &Path {
        self.dir.parent().unwrap_or(&self.dir)
    }
}

pub(super) fn copy_file(from: &Path, to: &Path) -> Result<(), String> {
    fs::create_dir_all(to.parent().unwrap_or(to))
        .and_then(|()| fs::copy(from, to).map(drop))
        .map_err(|error| format!("{} to {}: {error}", from.display(), to.display()))
}
