//! Checks whether a node can start on this machine, without opening a port or changing a file.

use std::sync::Arc;

use authentication::KeySet;
use environment::{Clock as _, Disk};
use environment_os::{DryRunDisk, OsClock, OsEntropy};
use settings::{BrokerConfig, SigningKeys, TokenConfig};

use super::own_address;
use crate::server::{certificates, dynamic_security};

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
    let mut found = check_addresses(config);
    // Warnings about the directories are dropped, because the actual startup logs them.
    if let Err(error) = node::open_directories(config, &ports(Arc::new(DryRunDisk::default()))) {
        found.errors.push(error.to_string());
    }
    found
}

/// Performs a dry run of the startup, up to opening the ports. The node may already be running and
/// hold the locks of its log directories.
pub(crate) fn check_all(config: &BrokerConfig) -> Findings {
    let mut config = config.clone();
    let restored = dynamic_security::restore(&mut config);
    let config = &config;
    let mut found = check_addresses(config);
    match restored {
        Ok(restored) => found.warnings.extend(restored.warnings),
        Err(error) => found.errors.push(error),
    }
    let disk = Arc::new(DryRunDisk::ignoring_locks());
    let opened = node::open_directories(config, &ports(disk.clone()));
    let users: Vec<String> = disk.holders().iter().map(u32::to_string).collect();
    let checked = match opened {
        Ok(warnings) if !users.is_empty() => {
            found.warnings.extend(warnings);
            found.warnings.push(format!(
                "process {} uses the log directories: stop it before this node starts",
                users.join(", ")
            ));
            return found;
        }
        Ok(_) => node::assemble(config.clone(), &ports(Arc::new(DryRunDisk::default()))),
        Err(error) => Err(error),
    };
    match checked {
        Ok(assembled) => {
            found.warnings.extend(assembled.warnings);
            for directory in assembled.log_dirs {
                if let Err(reason) = directory.partitions {
                    found.warnings.push(format!(
                        "log directory {} would be offline: {reason}",
                        directory.path.display()
                    ));
                }
            }
        }
        Err(error) => found.errors.push(error.to_string()),
    }
    found
}

fn check_addresses(config: &BrokerConfig) -> Findings {
    let mut found = Findings::default();
    match own_address::check_bootstrap(config) {
        Ok(warning) => found.warnings.extend(warning),
        Err(error) => found.errors.push(error),
    }
    found.errors.extend(own_address::check_listeners(config));
    found.errors.extend(certificates::check(config));
    let tokens = config.sasl.values().filter_map(|it| it.tokens.as_ref());
    found
        .errors
        .extend(tokens.filter_map(check_token_keys).take(1));
    found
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
    let shown = path.display();
    Some(format!(
        "sasl.oauthbearer.jwks.endpoint.url names {shown}, which cannot be used: {reason}. Name a \
         JSON Web Key Set"
    ))
}

// RENAME ports dry_run_environment
fn ports(disk: Arc<dyn Disk>) -> node::NodeEnvironment {
    let clock = OsClock::new();
    node::NodeEnvironment {
        disk,
        entropy: Arc::new(OsEntropy),
        now: clock.now(),
        clock: Arc::new(clock),
        key_servers: Arc::new(node::NoKeyServers),
        security: Arc::new(broker::NoSecurityPlatform),
    }
}
// RENAME all found findings
// RENAME all users holders
// RENAME all shown location
