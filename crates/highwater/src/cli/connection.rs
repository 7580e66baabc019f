//! Connects to the cluster that the global options, the environment or the client file names.

use std::ffi::OsString;
use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

use client::{ClientError, Cluster, Options};
use views::command::CommandTarget;

use super::command_config::{self, ClientSettings};
use super::failure::{FAILED, USAGE};
use super::{Arguments, Failure, output};

const BOOTSTRAP_SERVER_VARIABLE: &str = "HIGHWATER_BOOTSTRAP_SERVER";
pub(super) const COMMAND_CONFIG_VARIABLE: &str = "HIGHWATER_COMMAND_CONFIG";
const DEFAULT_BOOTSTRAP_SERVER: &str = "localhost:9092";

pub(crate) fn connect(arguments: &Arguments) -> Result<Cluster, Failure> {
    let timeout = Duration::from_secs_f64(arguments.request_timeout);
    resolve_target(arguments, timeout)?.connect(timeout)
}

/// The cluster that a command connects to.
pub(super) struct Target {
    pub(super) options: Options,
    pub(super) commands: CommandTarget,
    /// One sentence for each option that does not come from the command line.
    sources: Vec<String>,
}

impl Target {
    pub(super) fn connect(&self, timeout: Duration) -> Result<Cluster, Failure> {
        let options = Options {
            timeout,
            ..self.options.clone()
        };
        Cluster::connect(options).map_err(|error| match error {
            ClientError::Unreachable { .. } | ClientError::AuthenticationFailed { .. }
                if !self.sources.is_empty() =>
            {
                Failure::new(FAILED, error.to_string(), self.sources.join(" "))
            }
            error => error.into(),
        })
    }
}

/// Selects the cluster, and directs the commands that later messages suggest to it. A command calls
/// this only once, because the client file may be a pipe.
pub(super) fn resolve_target(arguments: &Arguments, timeout: Duration) -> Result<Target, Failure> {
    let (file, file_source) = match &arguments.command_config {
        Some(file) => (Some(file.clone()), "--command-config"),
        None => (
            variable(COMMAND_CONFIG_VARIABLE).map(PathBuf::from),
            COMMAND_CONFIG_VARIABLE,
        ),
    };
    let settings = file
        .as_ref()
        .map(|it| command_config::read(it, file_source));
    let settings = settings.transpose()?.unwrap_or_default();
    let mut sources = Vec::new();
    let selected = select_bootstrap(arguments, &settings, &mut sources)?;
    let bootstrap = selected.as_deref().unwrap_or(DEFAULT_BOOTSTRAP_SERVER);
    let commands = CommandTarget::new(bootstrap, file.as_deref());
    if selected.is_some() || file.is_some() {
        output::set_target(&commands);
    }
    if let Some(file) = file.filter(|_| arguments.command_config.is_none()) {
        let file = file.display();
        sources.push(format!(
            "The client settings are from {COMMAND_CONFIG_VARIABLE} ({file})."
        ));
    }
    let options = Options {
        bootstrap: bootstrap.to_owned(),
        cluster_id: Arc::default(),
        client_id: "highwater".to_owned(),
        timeout,
        tls_config: settings.encryption,
        sasl_credentials: settings.login,
    };
    Ok(Target {
        options,
        commands,
        sources,
    })
}

/// Returns the addresses from the option, the variable or the client file, in that order of
/// precedence.
fn select_bootstrap(
    arguments: &Arguments,
    settings: &ClientSettings,
    sources: &mut Vec<String>,
) -> Result<Option<String>, Failure> {
    if let Some(addresses) = &arguments.bootstrap_server {
        return Ok(Some(strip_protocols(addresses)));
    }
    let from_file = settings.bootstrap.as_deref().map(strip_protocols);
    if let Some(addresses) = variable(BOOTSTRAP_SERVER_VARIABLE) {
        let addresses = strip_protocols(&addresses.to_string_lossy());
        if let Some(ignored) = from_file.filter(|it| !it.is_empty() && *it != addresses) {
            output::print_warning(&format!(
                "connecting to {addresses} from {BOOTSTRAP_SERVER_VARIABLE}, not to {ignored} \
                 from the client properties file"
            ));
        }
        sources.push(format!("The address is from {BOOTSTRAP_SERVER_VARIABLE}."));
        return Ok(Some(addresses));
    }
    match from_file.as_deref() {
        Some("") => Err(Failure::new(
            USAGE,
            "the client properties file has bootstrap settings, but lists no broker",
            "Set bootstrap.servers in the file, or use --bootstrap-server.",
        )),
        Some(_) => {
            sources.push("The address is from the client properties file.".to_owned());
            Ok(from_file)
        }
        None => Ok(None),
    }
}

/// Removes prefixes such as `SASL_SSL://`, which Kafka's clients also accept and ignore.
fn strip_protocols(addresses: &str) -> String {
    let addresses = addresses.split(',').map(|it| {
        it.split_once("://")
            .map_or(it, |(_, address)| address)
            .trim()
    });
    Vec::from_iter(addresses).join(",")
}

/// Returns the value of an environment variable. An empty value counts as unset.
pub(super) fn variable(name: &str) -> Option<OsString> {
    std::env::var_os(name).filter(|value| !value.is_empty())
}
