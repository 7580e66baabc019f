//! Apicurio Registry, a schema registry.

use std::path::{Path, PathBuf};

use super::maven::run_maven;
use super::{Missing, announce_download, install_once, require_program, tool_dir};
use crate::harness::process::{Output, Run};

pub const APICURIO_VERSION: &str = "3.3.3";
const JAVA_VERSION_MIN: u32 = 21;

/// The registry's server, and a JVM that can run it.
#[derive(Clone, Debug)]
pub struct Apicurio {
    java: PathBuf,
    jar: PathBuf,
}

impl Apicurio {
    /// Returns a command that runs the server with system properties of the form `NAME=VALUE`.
    #[must_use]
    pub fn server(&self, properties: &[String]) -> Run {
        Run::new(&self.java)
            .args(["-Xmx512m", "-XX:+UseSerialGC", "-XX:TieredStopAtLevel=1"])
            .args(properties.iter().map(|property| format!("-D{property}")))
            .args([Path::new("-jar"), &self.jar])
    }
}

/// Locates or downloads the registry. Requires Maven, and a recent JVM in `/usr/lib/jvm`.
pub fn apicurio() -> Result<Apicurio, Missing> {
    let homes = std::fs::read_dir("/usr/lib/jvm").into_iter().flatten();
    let mut homes = homes.flatten().map(|entry| entry.path());
    let home = homes.find(|home| java_version(home) >= Some(JAVA_VERSION_MIN));
    let home = home.ok_or_else(|| Missing(format!("no Java {JAVA_VERSION_MIN} or later")))?;
    let dir = tool_dir(&format!("apicurio-{APICURIO_VERSION}"))?;
    install_once(&dir, || download(&dir))?;
    Ok(Apicurio {
        java: home.join("bin/java"),
        jar: dir.join("quarkus-run.jar"),
    })
}

fn download(dir: &Path) -> Result<(), Missing> {
    require_program("mvn")?;
    announce_download("Apicurio Registry");
    let artifact =
        format!("-Dartifact=io.apicurio:apicurio-registry-app:{APICURIO_VERSION}:tar.gz:all");
    let output_directory = format!("-DoutputDirectory={}", dir.display());
    run_maven(dir, &["dependency:copy", &artifact, &output_directory])?;
    let archive = format!("apicurio-registry-app-{APICURIO_VERSION}-all.tar.gz");
    let unpack = Run::new("tar").args(["-xzf", &archive]).current_dir(dir);
    let unpacked = unpack.timeout_seconds(900).output();
    unpacked
        .and_then(Output::require_success)
        .map_err(Missing)?;
    Ok(())
}

fn java_version(home: &Path) -> Option<u32> {
    let release = std::fs::read_to_string(home.join("release")).ok()?;
    let (_, version) = release.split_once("JAVA_VERSION=\"")?;
    version.split(['.', '"']).next()?.parse().ok()
}
