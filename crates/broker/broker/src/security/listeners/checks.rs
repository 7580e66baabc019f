//! Rejects dynamic settings that parse, but would have no effect or lock out other nodes.

use authentication::{Credentials, Mechanism};
use settings::{BrokerConfig, SaslConfig, applies_to_listener};

/// Checks that `key` applies to a listener that this node has or connects to.
pub(crate) fn check_listener_name(config: &BrokerConfig, key: &str) -> Result<(), String> {
    let listener_names = config.listeners.iter().map(|it| &it.name);
    let mut names: Vec<_> = listener_names
        .chain(&config.controller_listener_names)
        .collect();
    if names.iter().any(|name| applies_to_listener(key, name)) {
        return Ok(());
    }
    names.sort_unstable();
    names.dedup();
    let prefix = |name: &&String| format!("listener.name.{}.", name.to_lowercase());
    let prefixes: Vec<_> = names.iter().map(prefix).collect();
    Err(format!(
        "{key} does not name a listener of this broker. Use one of these prefixes: {}",
        prefixes.join(", ")
    ))
}

/// Checks that the PLAIN users in `new` include `login`, the credentials for inter-node
/// connections. The check is skipped if `previous` did not include this node's credentials either.
/// In that case each node has its own user, and this node cannot know which users are needed.
pub(super) fn check_node_login(
    previous: &SaslConfig,
    new: &SaslConfig,
    login: Option<&Credentials>,
) -> Result<(), String> {
    let rejects = |config: &SaslConfig, login: Option<&Credentials>| {
        login.is_some_and(|login| {
            login.mechanism == Mechanism::Plain
                && config.users.get(&login.user) != Some(&login.password)
        })
    };
    if rejects(new, login) && !rejects(previous, previous.node_user.as_ref()) {
        return Err(
            "The PLAIN users do not include the user and password with which the nodes \
             authenticate. To change them, add a second user on all brokers, switch username and \
             password to it on all brokers, and then remove the first"
                .to_owned(),
        );
    }
    Ok(())
}
