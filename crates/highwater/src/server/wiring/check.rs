//! Checks whether a node can start on this machine, without opening a port or changing a file.

use std::sync::Arc;

use authentication::KeySet;
use environment::{Clock as _, Disk};
use environment_os::{DryRunDisk, OsClock, OsEntropy};
use settings::{BrokerConfig, SigningKeys, TokenConfig};

use super::own_address;
use crate::server::{certificates, console, dynamic_security};

/// The results of a startup check.
#[derive(Default)]
pub(crate) struct Findings {
    /// Problems that prevent startup.
    pub(crate) errors: Vec<String>,
    /// Problems that do not prevent startup.
    pub(crate) warnings: Vec<String>,
}

/// Runs the checks that precede every startup, before anything is modified.
pub(crate) fn check(config: &BrokerConfig) -> Findings {
    let mut findings = check_addresses(config);
    // Warnings about the directories are dropped, because the actual startup logs them.
    if let Err(error) = node::open_directories(
        config,
        &offline_environment(Arc::new(DryRunDisk::default())),
    ) {
        findings.errors.push(error.to_string());
    }
    findings
}

/// Performs a dry run of the startup, up to opening the ports. The node may already be running and
/// hold the locks of its log directories.
pub(crate) fn check_all(config: &BrokerConfig) -> Findings {
    let mut config = config.clone();
    let restored = dynamic_security::restore(&mut config);
    own_address::join_if_bootstrap_is_remote(&mut config);
    let config = &config;
    let mut findings = check_addresses(config);
    match restored {
        Ok(restored) => findings.warnings.extend(restored.warnings),
        Err(error) => findings.errors.push(error),
    }
    let disk = Arc::new(DryRunDisk::ignoring_locks());
    let opened = node::open_directories(config, &offline_environment(disk.clone()));
    let holders: Vec<String> = disk.lock_holders().iter().map(u32::to_string).collect();
    let checked = match opened {
        Ok(warnings) if !holders.is_empty() => {
            findings.warnings.extend(warnings);
            findings.warnings.push(format!(
                "process {} uses the log directories: stop it before this node starts",
                holders.join(", ")
            ));
            return findings;
        }
        Ok(_) => node::assemble(
            config.clone(),
            &offline_environment(Arc::new(DryRunDisk::default())),
        ),
        Err(error) => Err(error),
    };
    match checked {
        Ok(assembled) => {
            findings.warnings.extend(assembled.warnings);
            for directory in assembled.log_dirs {
                if let Err(reason) = directory.partitions {
                    findings.warnings.push(format!(
                        "log directory {} would be offline: {reason}",
                        directory.path.display()
                    ));
                }
            }
        }
        Err(error) => findings.errors.push(error.to_string()),
    }
    findings
}

fn check_addresses(config: &BrokerConfig) -> Findings {
    let mut findings = Findings::default();
    match own_address::check_bootstrap(config) {
        Ok(warning) => findings.warnings.extend(warning),
        Err(error) => findings.errors.push(error),
    }
    findings.errors.extend(own_address::check_listeners(config));
    findings
        .errors
        .extend(certificates::find_load_error(config));
    match console::check(config) {
        Ok(warnings) => findings.warnings.extend(warnings),
        Err(error) => findings.errors.push(error),
    }
    let tokens = config.sasl.values().filter_map(|it| it.tokens.as_ref());
    findings
        .errors
        .extend(tokens.filter_map(check_token_keys).take(1));
    findings
}

/// Returns an error if the JWKS file is unusable, because no OAuth token could be validated.
pub(crate) fn check_token_keys(tokens: &TokenConfig) -> Option<String> {
    // Only files are checked. A JWKS endpoint may be down temporarily.
    let SigningKeys::File(path) = &tokens.keys else {
        return None;
    };
    let read = std::fs::read(path).map_err(|error| error.to_string());
    let keys = read.and_then(|text| KeySet::parse(&text).map_err(|error| error.to_string()));
    let reason = keys.err()?;
    let location = path.display();
    Some(format!(
        "sasl.oauthbearer.jwks.endpoint.url names {location}, which cannot be used: {reason}. Name \
         a JSON Web Key Set"
    ))
}

/// Returns the environment for opening the directories of a node that is not started.
pub(crate) fn offline_environment(disk: Arc<dyn Disk>) -> node::NodeEnvironment {
    let clock = OsClock::new();
    node::NodeEnvironment {
        disk,
        entropy: Arc::new(OsEntropy),
        now: clock.now(),
        clock: Arc::new(clock),
        key_servers: Arc::new(node::NoKeyServers),
        security: Arc::new(broker::NoSecurityPlatform),
        diagnostics: None,
    }
}
