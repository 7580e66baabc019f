//! `highwater server`: runs a node from a properties file.

pub(super) mod check;
mod takeover;

use std::io::{Error, ErrorKind};
use std::path::{Path, PathBuf};

use environment_os::read_text;
use settings::{
    AppliedJvmOptions, BrokerConfig, ConfigError, ConfigReport, HostEnvironment, Properties,
};

use super::arguments::{ServerCommand, SettingSources};
use super::failure::USAGE;
use super::{Failure, broker_id, log, signals};
use crate::server::wiring;

pub(crate) fn run(command: &ServerCommand) -> Result<(), Failure> {
    let _finish = log::start("info");
    if let Some(parent) = command.stop_with_parent
        && !signals::stop_with_parent(parent)
    {
        return Ok(());
    }
    let file = required_file(command.file.as_deref())?;
    let origin = file.display().to_string();
    log_start(&origin);
    let properties = read_with_overrides(file, &command.overrides)?;
    let mut properties = resolve(&properties, &origin)?;
    broker_id::generate_if_missing(&mut properties)?;
    let config = parse_config(&properties, &origin)?;
    wiring::run(config).map_err(Failure::failed)
}

/// Returns the file argument, which may be omitted only with `--from-environment`.
fn required_file(file: Option<&Path>) -> Result<&Path, Failure> {
    file.ok_or_else(|| Failure::usage("specify a properties file or --from-environment"))
}

/// Logs the version and the source of the settings.
pub(super) fn log_start(origin: &str) {
    let version = env!("HIGHWATER_VERSION");
    tracing::info!("Highwater {version} starts with {origin}");
}

pub(super) fn read(file: &Path) -> Result<Properties, Failure> {
    let path = file.display();
    let text = read_text(file).map_err(|error| read_failure(file, &error))?;
    Properties::parse(&text)
        .map_err(|error| Failure::new(USAGE, format!("{path}, {error}"), "Correct that line."))
}

/// Reads a properties file and applies `overrides`.
fn read_with_overrides(file: &Path, overrides: &[(String, String)]) -> Result<Properties, Failure> {
    let mut properties = read(file)?;
    for (key, value) in overrides {
        properties.set(key, value);
    }
    Ok(properties)
}

/// Gives config providers access to this process's files and environment variables.
pub(super) struct OsHostEnvironment;

impl HostEnvironment for OsHostEnvironment {
    fn file(&self, path: &Path) -> Result<String, String> {
        read_text(path).map_err(|error| error.to_string())
    }

    fn real_path(&self, path: &Path) -> Result<PathBuf, String> {
        path.canonicalize().map_err(|error| error.to_string())
    }

    fn variable(&self, name: &str) -> Option<String> {
        std::env::var(name).ok()
    }
}

/// Resolves config provider references, and applies the JVM options and the JAAS file. If a
/// reference cannot be resolved, continues with the unresolved values, so that the remaining errors
/// are reported too.
fn resolve_with_errors(properties: &Properties) -> AppliedJvmOptions {
    match settings::resolve(properties, &OsHostEnvironment) {
        Ok(resolved) => settings::apply_jvm_options(&resolved, &OsHostEnvironment),
        Err(errors) => {
            let mut applied = settings::apply_jvm_options(properties, &OsHostEnvironment);
            applied.errors.splice(..0, errors);
            applied
        }
    }
}

/// Like [`resolve_with_errors`], but logs the warnings and fails on errors.
pub(super) fn resolve(properties: &Properties, origin: &str) -> Result<Properties, Failure> {
    report_problems(resolve_with_errors(properties), origin)
}

/// Like [`resolve`], but leaves the references unresolved if one is invalid. For commands that only
/// read a node's properties file and may lack access to its secrets.
pub(super) fn resolve_if_possible(
    properties: &Properties,
    origin: &str,
) -> Result<Properties, Failure> {
    let resolved = settings::resolve(properties, &OsHostEnvironment);
    let properties = resolved.as_ref().unwrap_or(properties);
    report_problems(
        settings::apply_jvm_options(properties, &OsHostEnvironment),
        origin,
    )
}

fn report_problems(applied: AppliedJvmOptions, origin: &str) -> Result<Properties, Failure> {
    for warning in applied.warnings {
        tracing::warn!("{warning}");
    }
    match applied.errors.is_empty() {
        true => Ok(applied.properties),
        false => Err(invalid_config_error(origin, &applied.errors)),
    }
}

fn invalid_config_error(origin: &str, errors: &[ConfigError]) -> Failure {
    let lines: Vec<String> = errors.iter().map(ToString::to_string).collect();
    let message = format!(
        "{origin} cannot be used:\n       {}",
        lines.join("\n       ")
    );
    let remedy = "`highwater docs config` lists all settings.";
    Failure::new(USAGE, message, remedy)
}

fn read_failure(file: &Path, error: &Error) -> Failure {
    let path = file.display();
    let (reason, remedy) = match error.kind() {
        ErrorKind::NotFound => (
            "there is no such file".to_owned(),
            "Specify a Kafka server.properties file, or try `highwater dev`.".to_owned(),
        ),
        ErrorKind::IsADirectory => (
            "it is a directory".to_owned(),
            format!(
                "Specify a file, such as {}.",
                file.join("server.properties").display()
            ),
        ),
        ErrorKind::PermissionDenied => (
            "permission denied".to_owned(),
            "Give the user that runs Highwater read access.".to_owned(),
        ),
        _ => (error.to_string(), String::new()),
    };
    Failure::new(USAGE, format!("cannot read {path}: {reason}"), remedy)
}

/// Reads the configuration of a node that this process does not start.
pub(super) fn read_config(file: &Path) -> Result<BrokerConfig, Failure> {
    let origin = file.display().to_string();
    parse_config(&resolve_if_possible(&read(file)?, &origin)?, &origin)
}

/// Like [`read_config`], but also applies the environment variables if `sources` has them.
pub(super) fn read_node_config(
    file: &Path,
    sources: SettingSources,
) -> Result<BrokerConfig, Failure> {
    if !sources.from_environment {
        return read_config(file);
    }
    let (properties, origin) = (
        super::environment::read(Some(file), &[])?,
        "the environment",
    );
    parse_config(&resolve_if_possible(&properties, origin)?, origin)
}

/// Parses the properties. Reports all errors at once, and logs warnings such as ignored settings.
pub(super) fn parse_config(properties: &Properties, origin: &str) -> Result<BrokerConfig, Failure> {
    let ConfigReport {
        config,
        warnings,
        errors,
    } = check_settings(properties);
    for warning in warnings {
        tracing::warn!("{warning}");
    }
    config.ok_or_else(|| invalid_config_error(origin, &errors))
}

/// Validates the properties. A node ID that is missing from the file is read from the log
/// directories.
fn check_settings(properties: &Properties) -> ConfigReport {
    let mut properties = properties.clone();
    broker_id::apply_stored_id(&mut properties);
    let host_name = wiring::host_name();
    let checked = BrokerConfig::check(&properties, &host_name);
    let config = checked.config.as_ref();
    let without_id = config.filter(|config| !config.node_id_is_set);
    match without_id.and_then(wiring::stored_node_id) {
        Some(id) => {
            properties.set("node.id", id);
            BrokerConfig::check(&properties, &host_name)
        }
        None => checked,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn config_provider_follows_symlinks_only_within_allowed_paths() {
        let dir = tempfile::tempdir().expect("a directory");
        let volume = dir.path().join("volume");
        std::fs::create_dir_all(volume.join("..1")).expect("created");
        for file in ["..1/secret", "../other"] {
            std::fs::write(volume.join(file), "key=hunter2").expect("written");
        }
        for (link, target) in [
            ("..data", "..1"),
            ("inside", "..data/secret"),
            ("outside", "../other"),
        ] {
            std::os::unix::fs::symlink(target, volume.join(link)).expect("linked");
        }
        let volume = volume.display();
        for (link, is_allowed) in [("inside", true), ("outside", false)] {
            let text = format!(
                "config.providers=file\n\
                 config.providers.file.class=org.apache.kafka.common.config.provider.FileConfigProvider\n\
                 config.providers.file.param.allowed.paths={volume}\n\
                 ssl.key.password=${{file:{volume}/{link}:key}}"
            );
            let properties = Properties::parse(&text).expect("well formed");
            assert_eq!(
                settings::resolve(&properties, &OsHostEnvironment).is_ok(),
                is_allowed,
                "{link}"
            );
        }
    }

    #[test]
    fn missing_secret_fails_node_but_not_read_only_command() {
        let text = "config.providers=env\n\
                    config.providers.env.class=org.apache.kafka.common.config.provider.EnvVarConfigProvider\n\
                    ssl.key.password=${env:HIGHWATER_TEST_UNSET}";
        let properties = Properties::parse(text).expect("well formed");
        resolve(&properties, "file").expect_err("the variable is not set");
        resolve_if_possible(&properties, "file").expect("accepted");
    }
}
