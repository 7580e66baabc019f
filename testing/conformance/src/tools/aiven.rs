//! Aiven's tiered storage plugin for Kafka, with its filesystem backend.

use std::path::PathBuf;

use super::Missing;
use super::maven::download_jars;

const PLUGIN_VERSION: &str = "1.0.0";
/// The newest Kafka that can load the plugin. It uses a class that Kafka 4.4 removed.
pub const AIVEN_KAFKA_VERSION: &str = "4.3.1";

/// Locates or downloads the plugin's jars, and returns their directory. Requires Maven.
pub fn aiven_plugin() -> Result<PathBuf, Missing> {
    let artifacts = [
        "tiered-storage-for-apache-kafka-core",
        "tiered-storage-for-apache-kafka-storage-filesystem",
    ];
    let artifacts = artifacts.map(|name| ["io.aiven", name, PLUGIN_VERSION]);
    let name = format!("aiven-{PLUGIN_VERSION}");
    Ok(download_jars(&name, "Aiven's plugin", &artifacts, &[])?.join("lib"))
}
