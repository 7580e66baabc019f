//! Reads settings from environment variables, following the conventions of Kafka's container image.

mod other_images;

use std::io::ErrorKind;
use std::path::Path;

use environment::Disk as _;
use environment_os::{OsDisk, read_text};
use partition_log::LogDirectory;
use settings::{BrokerConfig, Properties};

use super::arguments::ServerCommand;
use super::connection::variable;
use super::failure::USAGE;
use super::{Failure, broker_id, log, server};
use crate::server::wiring;

const PREFIX: &str = "KAFKA_";
/// The variable that sets the ID of a new cluster.
const CLUSTER_ID: &str = "CLUSTER_ID";
const ROOT_LOG_LEVEL: &str = "KAFKA_LOG4J_ROOT_LOGLEVEL";
/// Variables that configure Kafka's loggers, which Highwater does not have.
const LOGGER_VARIABLES: [&str; 2] = ["KAFKA_LOG4J_LOGGERS", "KAFKA_LOG4J_OPTS"];

/// Variables that configure the JVM and logging in Kafka's image. They are not broker settings.
const IGNORED_VARIABLES: [&str; 13] = [
    "KAFKA_GC_LOG_OPTS",
    "KAFKA_HEAP_OPTS",
    "KAFKA_JMX_HOSTNAME",
    "KAFKA_JMX_OPTS",
    "KAFKA_JMX_PORT",
    "KAFKA_JVM_PERFORMANCE_OPTS",
    "KAFKA_LOG4J_LOGGERS",
    "KAFKA_LOG4J_OPTS",
    "KAFKA_LOG4J_ROOT_LOGLEVEL",
    "KAFKA_OPTS",
    "KAFKA_TOOLS_LOG4J_LOGLEVEL",
    "KAFKA_TOOLS_LOG4J_OPTS",
    "KAFKA_VERSION",
];

/// The directory that contains the files named by [`SECRET_FILES`].
const SECRETS_DIRECTORY: &str = "/etc/kafka/secrets";

const TRUST_STORE: &str = "ssl.truststore.location";

/// Variables of Kafka's image that name a file, each with the setting that it provides. A
/// `.location` setting gets the file's path, and a password setting gets the file's content.
const SECRET_FILES: [(&str, &str); 5] = [
    ("KAFKA_SSL_KEYSTORE_FILENAME", "ssl.keystore.location"),
    ("KAFKA_SSL_KEYSTORE_CREDENTIALS", "ssl.keystore.password"),
    ("KAFKA_SSL_KEY_CREDENTIALS", "ssl.key.password"),
    ("KAFKA_SSL_TRUSTSTORE_FILENAME", TRUST_STORE),
    (
        "KAFKA_SSL_TRUSTSTORE_CREDENTIALS",
        "ssl.truststore.password",
    ),
];

/// Defaults for a container without any settings: a single node that serves clients on the
/// container's host.
const SINGLE_NODE_DEFAULTS: [(&str, &str); 6] = [
    ("process.roles", "broker,controller"),
    ("node.id", "1"),
    ("controller.quorum.voters", "1@localhost:9093"),
    ("controller.listener.names", "CONTROLLER"),
    ("listeners", "PLAINTEXT://:9092,CONTROLLER://localhost:9093"),
    ("advertised.listeners", "PLAINTEXT://localhost:9092"),
];

/// The default data directory of the package and the container image.
const DATA_DIRECTORY: &str = "/var/lib/highwater";

/// Runs a node with the settings from its optional file and from the environment, which takes
/// precedence.
pub(super) fn run(command: &ServerCommand) -> Result<(), Failure> {
    let level = root_log_level();
    let _finish = log::start(level.unwrap_or("info"));
    server::log_start("variables");
    if level.is_none() {
        tracing::warn!(
            "{ROOT_LOG_LEVEL} has no effect: use OFF, ERROR, WARN, INFO, DEBUG or TRACE"
        );
    }
    for name in LOGGER_VARIABLES
        .into_iter()
        .filter(|it| variable(it).is_some())
    {
        tracing::warn!(
            "{name} has no effect: set the levels of individual loggers in HIGHWATER_LOG"
        );
    }
    let properties = read(command.file.as_deref(), &command.overrides)?;
    let mut properties = server::resolve(&properties, "the environment")?;
    broker_id::generate_if_missing(&mut properties)?;
    let config = server::parse_config(&properties, "the environment")?;
    let cluster_id = std::env::var(CLUSTER_ID).unwrap_or_default();
    format_storage(&config, cluster_id.trim())?;
    wiring::run(config).map_err(Failure::failed)
}

/// Returns the log level that the environment selects, or `None` if it is not a Log4j level.
fn root_log_level() -> Option<&'static str> {
    let level = std::env::var(ROOT_LOG_LEVEL).unwrap_or_default();
    match level.trim().to_lowercase().as_str() {
        "" => Some("info"),
        "fatal" => Some("error"),
        "all" => Some("trace"),
        level => ["off", "error", "warn", "info", "debug", "trace"]
            .into_iter()
            .find(|it| *it == level),
    }
}

/// Merges the file, if it exists, the environment and `overrides`, in rising order of precedence.
pub(super) fn read(
    file: Option<&Path>,
    overrides: &[(String, String)],
) -> Result<Properties, Failure> {
    let file = match file {
        Some(file) if may_exist(file) => server::read(file)?,
        Some(file) => {
            other_images::reject_unread_file(file)?;
            tracing::info!("{} does not exist", file.display());
            Properties::default()
        }
        None => Properties::default(),
    };
    let mut properties = merge_variables(file, variables());
    let variable = |name: &str| std::env::var(name).ok();
    add_secrets(&mut properties, Path::new(SECRETS_DIRECTORY), variable)?;
    for (key, value) in overrides {
        properties.set(key, value);
    }
    other_images::reject_unsupported(variables(), &properties)?;
    Ok(properties)
}

/// Returns `true` also for a dangling link, and for a path in a directory that cannot be read.
fn may_exist(path: &Path) -> bool {
    !path
        .symlink_metadata()
        .is_err_and(|it| it.kind() == ErrorKind::NotFound)
}

/// Returns all environment variables that are valid UTF-8.
fn variables() -> impl Iterator<Item = (String, String)> {
    let text = |(name, value): (std::ffi::OsString, std::ffi::OsString)| {
        Some((name.into_string().ok()?, value.into_string().ok()?))
    };
    std::env::vars_os().filter_map(text)
}

fn merge_variables(
    mut properties: Properties,
    variables: impl Iterator<Item = (String, String)>,
) -> Properties {
    for (name, value) in variables {
        if let Some(key) = setting_name(&name) {
            properties.set(key, value);
        }
    }
    if properties.iter().next().is_none() {
        tracing::warn!(
            "no configuration given; starting a single-node cluster without authentication"
        );
        for (key, value) in SINGLE_NODE_DEFAULTS {
            properties.set(key, value);
        }
    }
    let text = |key| properties.get(key).map_or("", str::trim);
    let advertised = text("advertised.listeners").to_owned();
    let has_listeners = !text("listeners").is_empty() || advertised.is_empty();
    let has_directory = !text("log.dirs").is_empty() || !text("log.dir").is_empty();
    if !has_listeners {
        properties.set("listeners", listeners_from_advertised(&advertised));
    }
    if !has_directory {
        properties.set("log.dirs", DATA_DIRECTORY);
    }
    properties
}

/// Applies the variables of [`SECRET_FILES`].
///
/// Kafka's image uses these variables only if the name of an advertised listener ends in `SSL`, and
/// the trust store variables only if client authentication is also enabled. Under the same
/// conditions, they override existing settings here. Otherwise they only fill in missing settings,
/// and only from files that exist. The trust store is set even if its file is missing, so that a
/// listener that needs it fails instead of trusting other CAs.
fn add_secrets(
    properties: &mut Properties,
    directory: &Path,
    variable: impl Fn(&str) -> Option<String>,
) -> Result<(), Failure> {
    let contains = |name: &str, text: &str| variable(name).is_some_and(|it| it.contains(text));
    let has_tls = contains("KAFKA_ADVERTISED_LISTENERS", "SSL://");
    let mut client_auth = ["required", "requested"].into_iter();
    let has_client_auth = client_auth.any(|value| contains("KAFKA_SSL_CLIENT_AUTH", value));
    for (name, key) in SECRET_FILES {
        let Some(file) = variable(name).filter(|file| !file.is_empty()) else {
            continue;
        };
        let path = directory.join(file.trim_start_matches('/'));
        let overrides = has_tls && (has_client_auth || !key.starts_with("ssl.truststore."));
        if !overrides && properties.get(key).is_some() {
            continue;
        }
        if !overrides && !path.exists() {
            tracing::warn!("{name} does not name a file in {}", directory.display());
            // A trust store location would conflict with a trust store given as PEM text.
            let is_text = |(key, _): (&str, &str)| key.ends_with("ssl.truststore.certificates");
            if key != TRUST_STORE || properties.iter().any(is_text) {
                continue;
            }
        }
        if key.ends_with(".location") {
            properties.set(key, path.display().to_string());
            continue;
        }
        // Keep the variable's value out of the error: it may mistakenly hold the password itself.
        let password = read_text(&path).map_err(|error| {
            let message = format!("cannot read the file that {name} names: {error}");
            let remedy = format!(
                "Set it to the name of a file in {} that contains the password.",
                directory.display()
            );
            Failure::new(USAGE, message, remedy)
        })?;
        properties.set(key, password.trim_end_matches(['\r', '\n']));
    }
    Ok(())
}

/// Converts a variable name to a setting name: `_` becomes a dot, `__` an underscore and `___` a
/// dash.
fn setting_name(variable: &str) -> Option<String> {
    let name = variable.strip_prefix(PREFIX)?;
    let names_file = SECRET_FILES.iter().any(|(name, _)| *name == variable);
    if name.is_empty() || names_file || IGNORED_VARIABLES.contains(&variable) {
        return None;
    }
    let dots = name.to_lowercase().replace('_', ".");
    Some(dots.replace("...", "-").replace("..", "_"))
}

/// Derives `listeners` from `advertised.listeners`: the same names and ports, bound to all
/// interfaces.
fn listeners_from_advertised(advertised: &str) -> String {
    let listener = |listener: &str| {
        let parts = listener.trim().split_once("://");
        let parts = parts.and_then(|(name, address)| Some((name, address.rsplit_once(':')?.1)));
        match parts {
            Some((name, port)) => format!("{name}://:{port}"),
            None => listener.to_owned(),
        }
    };
    let listeners: Vec<String> = advertised.split(',').map(listener).collect();
    listeners.join(",")
}

/// Writes the cluster ID to a new node's directories, as `kafka-storage format` does. An existing
/// node keeps its ID.
fn format_storage(config: &BrokerConfig, id: &str) -> Result<(), Failure> {
    let is_valid = |c: char| c.is_ascii_alphanumeric() || c == '-' || c == '_';
    if !id.chars().all(is_valid) {
        let message =
            format!("{CLUSTER_ID}={id} has characters other than letters, digits, - and _");
        return Err(Failure::usage(message));
    }
    let directories = || config.log_dirs.iter().chain([&config.metadata_log_dir]);
    if id.is_empty()
        || config.zookeeper.is_some()
        || !directories().all(|it| is_missing_or_empty(it))
    {
        let stored = directories().find_map(|it| LogDirectory::cluster_id_at(&OsDisk, it));
        if let Some(stored) = stored.filter(|stored| !id.is_empty() && stored != id) {
            tracing::warn!(
                "{CLUSTER_ID}={id} has no effect: the log directories belong to cluster {stored}"
            );
        }
        return Ok(());
    }
    let content = format!("version=1\ncluster.id={id}\nnode.id={}\n", config.node_id.0);
    for directory in directories() {
        std::fs::create_dir_all(directory)
            .and_then(|()| {
                OsDisk.write_atomically(&directory.join("meta.properties"), content.as_bytes())
            })
            .map_err(|error| Failure::failed(format!("{}: {error}", directory.display())))?;
    }
    Ok(())
}

/// Returns whether a log directory is missing or empty, ignoring `lost+found`.
fn is_missing_or_empty(directory: &Path) -> bool {
    std::fs::read_dir(directory).map_or(true, |entries| {
        entries
            .flatten()
            .all(|entry| entry.file_name() == "lost+found")
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    fn merged_lines(file: &str, variables: &[(&str, &str)]) -> Vec<String> {
        let file = Properties::parse(file).expect("well formed");
        let variables = variables.iter();
        let variables = variables.map(|(name, value)| ((*name).to_owned(), (*value).to_owned()));
        let merged = merge_variables(file, variables);
        merged
            .iter()
            .map(|(key, value)| format!("{key}={value}"))
            .collect()
    }

    fn config(properties: &[String]) -> BrokerConfig {
        let properties = Properties::parse(&properties.join("\n")).expect("well formed");
        let config = BrokerConfig::from_properties(&properties, "box");
        config.expect("accepted").0
    }

    #[test]
    fn variable_names_map_to_settings_as_in_kafka_image() {
        for (variable, expected) in [
            ("KAFKA_ABC_DEF", Some("abc.def")),
            ("KAFKA_ABC__DEF", Some("abc_def")),
            ("KAFKA_ABC___DEF", Some("abc-def")),
            ("KAFKA_NODE_ID", Some("node.id")),
            ("KAFKA_HEAP_OPTS", None),
            ("KAFKA_LOG4J_ROOT_LOGLEVEL", None),
            ("KAFKA_SSL_KEYSTORE_FILENAME", None),
            ("KAFKA_", None),
            ("HOME", None),
        ] {
            assert_eq!(setting_name(variable).as_deref(), expected, "{variable}");
        }
    }

    #[test]
    fn tls_variables_name_files_in_the_secrets_directory() {
        let dir = tempfile::tempdir().expect("a directory");
        for (name, text) in [
            ("keys.jks", ""),
            ("trust.jks", ""),
            ("creds", "hunter2\r\n"),
        ] {
            std::fs::write(dir.path().join(name), text).expect("written");
        }
        let apply = |file: &str, extra_variables: &[(&str, &str)]| {
            let files = SECRET_FILES.map(|(name, _)| name).into_iter();
            let files = files.zip(["keys.jks", "creds", "creds", "trust.jks", "creds"]);
            let variables: Vec<_> = extra_variables.iter().copied().chain(files).collect();
            let variable = |name: &str| {
                let entry = variables.iter().find(|(key, _)| *key == name);
                entry.map(|(_, value)| (*value).to_owned())
            };
            let mut properties = Properties::parse(file).expect("well formed");
            add_secrets(&mut properties, dir.path(), variable).map_err(|it| it.to_string())?;
            let values = SECRET_FILES.map(|(_, key)| properties.get(key).unwrap_or("-"));
            Ok::<_, String>(
                values
                    .join(" ")
                    .replace(&dir.path().display().to_string(), ""),
            )
        };
        let all = Ok("/keys.jks hunter2 hunter2 /trust.jks hunter2".to_owned());
        let file_settings = "ssl.keystore.location=a\nssl.truststore.location=b";
        let tls = ("KAFKA_ADVERTISED_LISTENERS", "SASL_SSL://host:9093");
        assert_eq!(apply("", &[]), all);
        assert_eq!(
            apply(file_settings, &[tls, ("KAFKA_SSL_CLIENT_AUTH", "required")]),
            all
        );
        assert_eq!(
            apply(file_settings, &[tls]).as_deref(),
            Ok("/keys.jks hunter2 hunter2 b hunter2")
        );
        assert_eq!(
            apply(file_settings, &[]).as_deref(),
            Ok("a hunter2 hunter2 b hunter2")
        );
        let missing = ("KAFKA_SSL_KEY_CREDENTIALS", "hunter3");
        assert_eq!(
            apply(file_settings, &[missing]).as_deref(),
            Ok("a hunter2 - b hunter2")
        );
        // If the trust store is not mounted, the node must not fall back to the system's CAs.
        let unmounted = [("KAFKA_SSL_TRUSTSTORE_FILENAME", "unmounted.jks")];
        assert_eq!(
            apply("", &unmounted).as_deref(),
            Ok("/keys.jks hunter2 hunter2 /unmounted.jks hunter2")
        );
        // A location would conflict with a store that is set as PEM text.
        assert_eq!(
            apply("listener.name.a.ssl.truststore.certificates=b", &unmounted).as_deref(),
            Ok("/keys.jks hunter2 hunter2 - hunter2")
        );
        let error = apply("", &[tls, missing]).expect_err("no such file");
        assert!(
            error.contains(missing.0) && !error.contains(missing.1),
            "{error}"
        );
    }

    #[test]
    fn container_without_settings_runs_single_node_cluster() {
        let properties = merged_lines("", &[("KAFKA_HEAP_OPTS", "-Xmx1G"), ("PATH", "/bin")]);
        let config = config(&properties);
        assert!(config.roles.broker && config.roles.controller);
        assert_eq!(config.quorum.voters.len(), 1);
        assert_eq!(config.advertised_listeners[0].host, "localhost");
        assert_eq!(config.log_dirs, [Path::new(DATA_DIRECTORY)]);
    }

    #[test]
    fn variables_override_file_and_disable_single_node_defaults() {
        let variables = [("KAFKA_NODE_ID", "7"), ("KAFKA_LOG_DIRS", "/data")];
        assert_eq!(
            merged_lines("node.id=1\nbroker.rack=a\n", &variables),
            ["broker.rack=a", "log.dirs=/data", "node.id=7"]
        );
        assert_eq!(
            merged_lines("", &variables),
            ["log.dirs=/data", "node.id=7"]
        );
    }

    #[test]
    fn listeners_default_to_advertised_ports() {
        let value = "A://host:9092,B://[::1]:19092";
        let variables = [("KAFKA_ADVERTISED_LISTENERS", value)];
        let merged = |file| merged_lines(file, &variables).join("\n");
        assert!(merged("").contains("\nlisteners=A://:9092,B://:19092\n"));
        assert!(merged("listeners=A://:1").contains("\nlisteners=A://:1\n"));
    }

    #[test]
    fn cluster_id_variable_applies_only_to_new_node() {
        let dir = tempfile::tempdir().expect("a directory");
        let path = dir.path().join("new");
        let config = config(&[format!("log.dirs={}", path.display())]);
        let stored = || LogDirectory::cluster_id_at(&OsDisk, &path);
        format_storage(&config, "").expect("nothing to do");
        assert_eq!(stored(), None);
        format_storage(&config, "a\nnode.id=9").expect_err("not an id");
        assert_eq!(stored(), None);
        format_storage(&config, "4L6g3nShT-eMCtK--X86sw").expect("formatted");
        assert_eq!(stored().as_deref(), Some("4L6g3nShT-eMCtK--X86sw"));
        format_storage(&config, "other").expect("ignored");
        assert_eq!(stored().as_deref(), Some("4L6g3nShT-eMCtK--X86sw"));
    }
}
