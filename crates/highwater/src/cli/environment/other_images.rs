//! Rejects the variables of other Kafka images that Highwater cannot apply.
//!
//! The startup scripts of those images turn them into listeners, users, certificates or topics. A
//! node that ignored them could accept clients that it was meant to reject. Translating only
//! `KAFKA_CFG_*` would not be safe either, because Bitnami's image also has its own defaults, data
//! volume and certificate directory.

use std::path::Path;

use settings::Properties;

use super::{may_exist, setting_name};
use crate::cli::Failure;
use crate::cli::failure::USAGE;

/// The prefix of broker settings in Bitnami's image.
const SETTING_PREFIX: &str = "KAFKA_CFG_";
/// The directories in which other images and packages keep their settings.
const CONFIG_DIRECTORIES: [&str; 6] = [
    "/bitnami/kafka/config",
    "/etc/highwater",
    "/etc/kafka",
    "/opt/bitnami/kafka/config",
    "/opt/bitnami/kafka/conf",
    "/opt/kafka/config",
];
const CONFIG_FILES: [&str; 3] = [
    "server.properties",
    "kafka.properties",
    "kraft/server.properties",
];

/// Variable names, in which `*` matches any text, and their remedy. The last three entries are for
/// wurstmeister's image, and the others for Bitnami's.
const UNSUPPORTED: [(&[&str], &str); 12] = [
    (
        &[
            "KAFKA_CLIENT_USER",
            "KAFKA_CLIENT_USERS",
            "KAFKA_CLIENT_PASSWORD",
            "KAFKA_CLIENT_PASSWORDS",
            "KAFKA_BROKER_USER",
            "KAFKA_BROKER_PASSWORD",
            "KAFKA_INTER_BROKER_USER",
            "KAFKA_INTER_BROKER_PASSWORD",
            "KAFKA_CONTROLLER_USER",
            "KAFKA_CONTROLLER_PASSWORD",
        ],
        "define users in KAFKA_LISTENER_NAME_<LISTENER>_<MECHANISM>_SASL_JAAS_CONFIG",
    ),
    (
        &["KAFKA_CLIENT_LISTENER_NAME", "KAFKA_CLIENT_SASL_MECHANISM"],
        "use KAFKA_LISTENER_SECURITY_PROTOCOL_MAP and KAFKA_SASL_ENABLED_MECHANISMS",
    ),
    (
        &[
            "KAFKA_CERTIFICATE_PASSWORD",
            "KAFKA_TLS_TYPE",
            "KAFKA_TLS_TRUSTSTORE",
        ],
        "use KAFKA_SSL_KEYSTORE_* and KAFKA_SSL_TRUSTSTORE_*",
    ),
    (
        &["KAFKA_TLS_*AUTH"],
        "use KAFKA_LISTENER_NAME_<LISTENER>_SSL_CLIENT_AUTH, because KAFKA_SSL_CLIENT_AUTH does \
         not apply to SASL_SSL listeners",
    ),
    (
        &[
            "KAFKA_ZOOKEEPER_PROTOCOL",
            "KAFKA_ZOOKEEPER_USER",
            "KAFKA_ZOOKEEPER_PASSWORD",
            "KAFKA_ZOOKEEPER_TLS_*",
        ],
        "use KAFKA_ZOOKEEPER_SSL_* for TLS, and a JAAS file in KAFKA_OPTS for SASL",
    ),
    (
        &["ALLOW_PLAINTEXT_LISTENER"],
        "remove it, and secure each listener in KAFKA_LISTENER_SECURITY_PROTOCOL_MAP",
    ),
    (&["KAFKA_KRAFT_CLUSTER_ID"], "use CLUSTER_ID"),
    (
        &["KAFKA_INITIAL_CONTROLLERS"],
        "use KAFKA_CONTROLLER_QUORUM_VOTERS or `highwater storage format`",
    ),
    (
        &["KAFKA_MOUNTED_CONF_DIR", "KAFKA_OPTS_FILE"],
        "mount settings at /mnt/shared/config/server.properties, and put options in KAFKA_OPTS",
    ),
    (
        &["KAFKA_CREATE_TOPICS"],
        "run `highwater topic create` once the node has started",
    ),
    (
        &[
            "BROKER_ID_COMMAND",
            "HOSTNAME_COMMAND",
            "PORT_COMMAND",
            "RACK_COMMAND",
        ],
        "put the result in KAFKA_NODE_ID, KAFKA_ADVERTISED_LISTENERS or KAFKA_BROKER_RACK",
    ),
    (
        &["CUSTOM_INIT_SCRIPT"],
        "run the script in the container's command",
    ),
];

/// Values that request nothing, in any letter case.
const NEUTRAL_VALUES: [(&str, &str); 5] = [
    ("ALLOW_PLAINTEXT_LISTENER", "yes"),
    ("ALLOW_PLAINTEXT_LISTENER", "true"),
    ("ALLOW_PLAINTEXT_LISTENER", "1"),
    ("KAFKA_TLS_CLIENT_AUTH", "none"),
    ("KAFKA_ZOOKEEPER_PROTOCOL", "plaintext"),
];

/// Fails if a variable would be ignored. The error omits the values, which may be passwords.
pub(super) fn reject_unsupported(
    variables: impl Iterator<Item = (String, String)>,
    properties: &Properties,
) -> Result<(), Failure> {
    let mut lines: Vec<String> = variables
        .filter(|(name, value)| !is_neutral(name, value) && !is_applied(name, value, properties))
        .filter_map(|(name, _)| Some(format!("\n       {name}: {}", find_remedy(&name)?)))
        .collect();
    if lines.is_empty() {
        return Ok(());
    }
    lines.sort_unstable();
    Err(Failure::new(
        USAGE,
        format!(
            "these variables of other Kafka images are not supported:{}",
            lines.concat()
        ),
        "Replace or remove them. To keep existing data, set KAFKA_LOG_DIRS to its directory. \
         Double each underscore in <LISTENER>, as in SASL__SSL. \
         Bitnami's image requires client certificates on SSL listeners by default: to keep that, \
         set KAFKA_SSL_CLIENT_AUTH=required.",
    ))
}

/// Fails if the settings are mounted at a common path other than `expected`.
pub(super) fn reject_unread_file(expected: &Path) -> Result<(), Failure> {
    let directories = CONFIG_DIRECTORIES
        .iter()
        .map(Path::new)
        .chain(expected.parent());
    let mut paths = directories.flat_map(|it| CONFIG_FILES.map(|file| it.join(file)));
    let Some(unread) = paths.find(|it| may_exist(it)) else {
        return Ok(());
    };
    let message = match unread.symlink_metadata() {
        Ok(_) => format!("the settings in {} would be ignored", unread.display()),
        Err(error) => format!("cannot check for settings in {}: {error}", unread.display()),
    };
    Err(Failure::new(
        USAGE,
        message,
        format!("Mount the properties file at {}.", expected.display()),
    ))
}

fn is_neutral(name: &str, value: &str) -> bool {
    value.is_empty() || NEUTRAL_VALUES.contains(&(name, &value.to_lowercase()))
}

/// Returns whether a config provider reads the variable, or its setting has the same value anyway.
fn is_applied(name: &str, value: &str, properties: &Properties) -> bool {
    let reference = format!(":{name}}}");
    let key = standard_name(name).and_then(|it| setting_name(&it));
    key.is_some_and(|key| properties.get(&key) == Some(value))
        || properties.iter().any(|(_, it)| it.contains(&reference))
}

fn standard_name(name: &str) -> Option<String> {
    // Bitnami's image keeps the underscore in these two listener names.
    let setting = name
        .strip_prefix(SETTING_PREFIX)?
        .replace("SASL_SSL_", "SASL__SSL_")
        .replace("SASL_PLAINTEXT_", "SASL__PLAINTEXT_");
    Some(format!("KAFKA_{setting}"))
}

fn find_remedy(name: &str) -> Option<String> {
    // Bitnami's image reads the value of NAME from the file in NAME_FILE.
    let base = name.strip_suffix("_FILE").unwrap_or(name);
    if let Some(standard) = standard_name(base) {
        return Some(format!("use {standard}"));
    }
    let matches = |pattern: &&str| match pattern.split_once('*') {
        Some((start, end)) => base.starts_with(start) && base.ends_with(end),
        None => [name, base].contains(pattern),
    };
    let (_, remedy) = UNSUPPORTED
        .iter()
        .find(|(names, _)| names.iter().any(matches))?;
    Some((*remedy).to_owned())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn no_broker_setting_is_rejected() {
        for setting in settings::broker_settings() {
            let name = format!("KAFKA_{}", setting.name.to_uppercase().replace('.', "_"));
            assert_eq!(find_remedy(&name), None, "{name}");
        }
    }

    #[test]
    fn neutral_applied_and_unrelated_variables_are_accepted() {
        let file = "node.id=1\nssl.key.password=${env:KAFKA_CERTIFICATE_PASSWORD}";
        let variables = [
            ("ALLOW_PLAINTEXT_LISTENER", "Yes"),
            ("KAFKA_CLIENT_USERS", ""),
            ("KAFKA_CFG_NODE_ID", "1"),
            ("KAFKA_CERTIFICATE_PASSWORD", "a"),
            ("KAFKA_CLIENT_USERS_SERVICE_PORT", "80"),
            ("KAFKA_TLS_SERVICE_PORT", "9093"),
        ];
        let variables = variables.map(|(name, value)| (name.to_owned(), value.to_owned()));
        reject_unsupported(variables.into_iter(), &Properties::parse(file).unwrap()).unwrap();
    }
}
