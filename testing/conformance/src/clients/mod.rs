//! Test clients: Rust clients that speak the wire protocol, and wrappers of client programs.

pub mod http;
pub(crate) mod load;
pub mod partition;
pub(crate) mod producer;
pub(crate) mod stream;
pub mod transactor;
pub mod wire;
mod worker;

use crate::Failure;
use crate::tools::{self, GoClient, Java, Kcat, Missing, Python};

pub(crate) use worker::Worker;

/// Prefix of a [`Failure`] that means that a test could not run on this machine.
pub(crate) const SKIPPED_PREFIX: &str = "skipped: ";

/// Returns a tool, or a failure that starts with [`SKIPPED_PREFIX`] if the tool is missing.
pub(crate) fn require<T>(tool: &Result<T, Missing>) -> Result<&T, Failure> {
    tool.as_ref()
        .map_err(|missing| format!("{SKIPPED_PREFIX}{missing}"))
}

/// The third-party clients, each of which may be missing.
#[derive(Clone, Debug)]
pub struct Clients {
    /// The command-line client over librdkafka.
    pub kcat: Result<Kcat, Missing>,
    /// Kafka's own tools and client.
    pub java: Result<Java, Missing>,
    /// franz-go.
    pub go: Result<GoClient, Missing>,
    /// confluent-kafka and kafka-python.
    pub python: Result<Python, Missing>,
}

impl Clients {
    /// Locates or downloads every client.
    #[must_use]
    pub fn find() -> Self {
        Self {
            kcat: tools::kcat(),
            java: tools::java(),
            go: tools::go_client(),
            python: tools::python(),
        }
    }

    /// Returns each client's version, or the reason why it is missing.
    #[must_use]
    pub fn versions(&self) -> Vec<String> {
        fn describe<T>(tool: &Result<T, Missing>, version: impl Fn(&T) -> String) -> String {
            tool.as_ref().map_or_else(ToString::to_string, version)
        }
        vec![
            describe(&self.kcat, |kcat| kcat.version.clone()),
            describe(&self.java, |java| {
                format!(
                    "Kafka {} tools, Java {}",
                    tools::KAFKA_VERSION,
                    java.version
                )
            }),
            describe(&self.go, |go| go.version.clone()),
            describe(&self.python, |python| python.version.clone()),
        ]
    }
}
