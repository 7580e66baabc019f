//! The PostgreSQL server from Debian's packages.

use std::path::{Path, PathBuf};

use super::{Missing, announce_download, apt, require_program, tool_dir};
use crate::Failure;
use crate::harness::process::{Output, Run};

/// UID of `nobody`, because PostgreSQL does not run as root.
const NOBODY_UID: u32 = 65534;

/// The unpacked PostgreSQL binaries.
#[derive(Clone, Debug)]
pub struct Postgres {
    bin_dir: PathBuf,
    /// `LD_LIBRARY_PATH` with the libraries that the host may lack.
    library_path: String,
    pub version: String,
}

/// Locates or downloads the PostgreSQL version of this Debian release.
pub fn postgres() -> Result<Postgres, Missing> {
    require_program("setpriv")?;
    let dir = tool_dir("postgresql")?;
    let versions = dir.join("usr/lib/postgresql");
    if !versions.is_dir() {
        announce_download("PostgreSQL");
        // `postgresql` is a metapackage that depends on the versioned package.
        let listed = Run::new("apt-cache")
            .args(["depends", "postgresql"])
            .output();
        let listed = listed
            .and_then(Output::require_success)
            .map_err(Missing)?
            .text();
        let package = listed
            .lines()
            .find_map(|line| line.trim().strip_prefix("Depends: "));
        apt::unpack_with_dependencies(&dir, package.unwrap_or("postgresql"))?;
    }
    let version = std::fs::read_dir(&versions)
        .ok()
        .and_then(|mut listed| listed.next()?.ok());
    let version =
        version.ok_or_else(|| Missing("PostgreSQL's package has no version".to_owned()))?;
    let triple = format!("{}-linux-gnu", std::env::consts::ARCH);
    let mut found = Postgres {
        bin_dir: version.path().join("bin"),
        library_path: format!("{0}/usr/lib/{triple}:{0}/lib/{triple}", dir.display()),
        version: String::new(),
    };
    let output = found.run("postgres").args(["--version"]).output();
    let output = output
        .and_then(Output::require_success)
        .map_err(Missing)?
        .text();
    let number = output
        .split(' ')
        .find(|word| word.starts_with(|first: char| first.is_ascii_digit()));
    found.version = format!("PostgreSQL {}", number.unwrap_or("?").trim());
    Ok(found)
}

impl Postgres {
    /// Creates the directory `data` and initializes a database in it.
    pub fn create(&self, data: &Path) -> Result<(), Failure> {
        std::fs::create_dir(data).map_err(|error| format!("{}: {error}", data.display()))?;
        if is_root() {
            let chowned = std::os::unix::fs::chown(data, Some(NOBODY_UID), Some(NOBODY_UID));
            chowned.map_err(|error| format!("{}: {error}", data.display()))?;
        }
        let create =
            self.run("initdb")
                .args(["--no-sync", "--auth=trust", "--username=postgres", "-D"]);
        create
            .args([data])
            .output()
            .and_then(Output::require_success)?;
        Ok(())
    }

    /// Returns a command that serves `data` on a loopback port. Each setting has the form
    /// `wal_level=logical`.
    #[must_use]
    pub fn server(&self, data: &Path, port: u16, settings: &[&str]) -> Run {
        let port = format!("port={port}");
        let all = [
            "listen_addresses=127.0.0.1",
            "unix_socket_directories=",
            "fsync=off",
            &port,
        ];
        let all = all
            .iter()
            .chain(settings)
            .flat_map(|setting| ["-c", setting]);
        self.run("postgres").args(["-D"]).args([data]).args(all)
    }

    fn run(&self, program: &str) -> Run {
        let run = Run::new(self.bin_dir.join(program)).env("LD_LIBRARY_PATH", &self.library_path);
        if !is_root() {
            return run;
        }
        let id = NOBODY_UID.to_string();
        run.wrapped_in(&["setpriv", "--reuid", &id, "--regid", &id, "--clear-groups"])
    }
}

fn is_root() -> bool {
    rustix::process::geteuid().is_root()
}
