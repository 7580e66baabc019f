//! Third-party programs. Each is located on this machine, or downloaded once into the target
//! directory.

mod aiven;
mod apicurio;
mod apt;
mod conda;
mod debian;
mod go;
mod java;
mod java_program;
mod maven;
mod minio;
mod node;
mod postgres;
mod preload;
mod prometheus;
mod python;
mod strace;
mod tree;
mod zookeeper;

use std::fs::File;
use std::path::{Path, PathBuf};

pub use aiven::{AIVEN_KAFKA_VERSION, aiven_plugin};
pub use apicurio::{APICURIO_VERSION, Apicurio, apicurio};
pub use apt::{Kcat, kcat, text_corpus_files};
pub use conda::{docker_compose, helm, shellcheck};
pub use debian::debian;
pub use go::{GoClient, go_client};
pub use java::{Java, KAFKA_3_VERSION, KAFKA_4_VERSIONS, KAFKA_VERSION, java, kafka_3, kafka_4};
pub use java_program::{JavaProgram, java_jars, java_program};
pub use minio::{Minio, MinioServer, minio};
pub use node::{Node, node};
pub use postgres::{Postgres, postgres};
pub use preload::{counting_library, disk_fault_library, faketime};
pub use prometheus::{Prometheus, java_exporter, prometheus};
pub use python::{Python, faust, python};
pub use strace::{Strace, strace};
pub use tree::{Tree, ZnodeInfo};
pub use zookeeper::{ServerOptions, ZOOKEEPER_VERSION, Zookeeper, ZookeeperServers, zookeeper};

use crate::target;

/// The reason why a tool is unavailable.
#[derive(Clone, Debug)]
pub struct Missing(pub String);

impl std::fmt::Display for Missing {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str(&self.0)
    }
}

/// Creates and returns the download directory of a tool.
fn tool_dir(name: &str) -> Result<PathBuf, Missing> {
    let dir = target().join("tools").join(name);
    std::fs::create_dir_all(&dir)
        .map_err(|error| Missing(format!("{}: {error}", dir.display())))?;
    Ok(dir)
}

/// Locks a directory until the result is dropped. Concurrent callers wait, also those in other
/// processes: two installers that write the same files make each other fail.
fn lock_dir(dir: &Path) -> Result<File, Missing> {
    File::open(dir)
        .and_then(|file| file.lock().map(|()| file))
        .map_err(|error| Missing(format!("{}: {error}", dir.display())))
}

/// Calls `install` with `dir` locked, unless it has succeeded for `dir` before.
fn install_once(dir: &Path, install: impl FnOnce() -> Result<(), Missing>) -> Result<(), Missing> {
    let failed = |error| Missing(format!("{}: {error}", dir.display()));
    let _lock = lock_dir(dir)?;
    let ready = dir.join("ready");
    if ready.is_file() {
        return Ok(());
    }
    install()?;
    std::fs::write(ready, "").map_err(failed)
}

fn is_on_path(program: &str) -> bool {
    let paths = std::env::var_os("PATH").unwrap_or_default();
    std::env::split_paths(&paths).any(|dir| dir.join(program).is_file())
}

fn require_program(program: &str) -> Result<(), Missing> {
    if is_on_path(program) {
        Ok(())
    } else {
        Err(Missing(format!("no {program}")))
    }
}

/// Prints a progress message before a slow download.
fn announce_download(description: &str) {
    eprintln!("fetching {description} …");
}

#[cfg(test)]
mod tests {
    use std::fs::TryLockError;

    use super::*;

    #[test]
    fn installation_excludes_other_installers() {
        let dir = tempfile::tempdir().unwrap();
        let try_lock = || File::open(dir.path()).unwrap().try_lock();
        let install = || {
            assert!(matches!(try_lock(), Err(TryLockError::WouldBlock)));
            Ok(())
        };
        install_once(dir.path(), install).unwrap();
    }

    #[test]
    fn only_a_failed_installation_is_repeated() {
        let dir = tempfile::tempdir().unwrap();
        let fail = || Err(Missing("no network".to_owned()));
        assert!(install_once(dir.path(), fail).is_err());
        assert!(install_once(dir.path(), fail).is_err());
        install_once(dir.path(), || Ok(())).unwrap();
        install_once(dir.path(), fail).unwrap();
    }
}
