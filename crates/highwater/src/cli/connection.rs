//! Connects to the cluster that the global options or the environment variables name.

use std::ffi::OsString;
use std::path::PathBuf;
use std::time::Duration;

use client::{ClientError, Cluster, Options};

use super::command_config::{self, ClientSecurity};
use super::failure::FAILED;
use super::{Arguments, Failure};

const BOOTSTRAP_SERVER_VARIABLE: &str = "HIGHWATER_BOOTSTRAP_SERVER";
pub(super) const COMMAND_CONFIG_VARIABLE: &str = "HIGHWATER_COMMAND_CONFIG";
const DEFAULT_BOOTSTRAP_SERVER: &str = "localhost:9092";

pub(crate) fn connect(arguments: &Arguments) -> Result<Cluster, Failure> {
    connect_with_timeout(
        arguments,
        Duration::from_secs_f64(arguments.request_timeout),
    )
}

pub(crate) fn connect_with_timeout(
    arguments: &Arguments,
    timeout: Duration,
) -> Result<Cluster, Failure> {
    let Target { options, sources } = resolve_target(arguments, timeout)?;
    Cluster::connect(options).map_err(|error| match error {
        ClientError::Unreachable { .. } | ClientError::AuthenticationFailed { .. }
            if !sources.is_empty() =>
        {
            Failure::new(FAILED, error.to_string(), sources.join(" "))
        }
        error => error.into(),
    })
}

/// The cluster that a command connects to.
pub(super) struct Target {
    pub(super) options: Options,
    /// One sentence for each option that comes from an environment variable.
    sources: Vec<String>,
}

pub(super) fn resolve_target(arguments: &Arguments, timeout: Duration) -> Result<Target, Failure> {
    let (file, file_source) = match &arguments.command_config {
        Some(file) => (Some(file.clone()), "--command-config"),
        None => (
            variable(COMMAND_CONFIG_VARIABLE).map(PathBuf::from),
            COMMAND_CONFIG_VARIABLE,
        ),
    };
    let security = file
        .as_ref()
        .map(|it| command_config::read(it, file_source));
    let ClientSecurity { encryption, login } = security.transpose()?.unwrap_or_default();
    let from_variable = variable(BOOTSTRAP_SERVER_VARIABLE)
        .filter(|_| arguments.bootstrap_server.is_none())
        .map(|value| value.to_string_lossy().into_owned());
    let bootstrap = arguments
        .bootstrap_server
        .as_ref()
        .or(from_variable.as_ref());
    let options = Options {
        bootstrap: bootstrap
            .map_or(DEFAULT_BOOTSTRAP_SERVER, String::as_str)
            .to_owned(),
        client_id: "highwater".to_owned(),
        timeout,
        tls_config: encryption,
        sasl_credentials: login,
    };
    let mut sources = Vec::new();
    if from_variable.is_some() {
        sources.push(format!("The address is from {BOOTSTRAP_SERVER_VARIABLE}."));
    }
    if let Some(file) = file.filter(|_| arguments.command_config.is_none()) {
        let file = file.display();
        sources.push(format!(
            "The client settings are from {COMMAND_CONFIG_VARIABLE} ({file})."
        ));
    }
    Ok(Target { options, sources })
}

/// Returns the value of an environment variable. An empty value counts as unset.
pub(super) fn variable(name: &str) -> Option<OsString> {
    std::env::var_os(name).filter(|value| !value.is_empty())
}
