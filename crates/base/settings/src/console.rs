//! The settings of the web console.

use crate::error::ConfigError;
use crate::listeners::read_address;
use crate::read::SettingsReader;

/// The `highwater.console.*` settings.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct ConsoleConfig {
    pub host: String,
    pub port: u16,
    pub client_listener: Option<String>,
    pub url: Option<String>,
    pub insecure: bool,
    pub read_only: bool,
}

/// Returns `None` if the console is disabled.
pub(crate) fn read_console_config(
    read: &SettingsReader<'_, '_>,
    errors: &mut Vec<ConfigError>,
) -> Option<ConsoleConfig> {
    let (host, port) = read_address(read, "highwater.console.listener", 9080, errors)?;
    let text = |key: &str| read.static_text(key).map(str::to_owned);
    Some(ConsoleConfig {
        host,
        port,
        client_listener: text("highwater.console.client.listener"),
        url: text("highwater.console.url"),
        insecure: read.boolean("highwater.console.insecure"),
        read_only: read.boolean("highwater.console.read.only"),
    })
}
