//! A real authorization server, whose tokens clients log in with.

use std::path::Path;
use std::time::Duration;

use serde_json::Value;

use crate::Failure;
use crate::harness::cluster::until;
use crate::harness::process::Running;
use crate::tools;

/// Longest wait for the first token.
const START_LIMIT: Duration = Duration::from_secs(30);

/// The server, ended when this is dropped.
pub(super) struct Authorization {
    /// Its name in tokens.
    pub(super) issuer: String,
    /// The URL of its public keys.
    pub(super) keys: String,
    /// A token for the user `alice`.
    pub(super) token: String,
    _running: Running,
}

impl Authorization {
    /// Starts it, with its log in a folder.
    pub(super) fn start(folder: &Path) -> Result<Self, Failure> {
        let node = tools::node().map_err(|missing| missing.to_string())?;
        std::fs::create_dir_all(folder).map_err(|error| error.to_string())?;
        let log = folder.join("authorization.log");
        // That of an earlier server names another place.
        drop(std::fs::remove_file(&log));
        let mut running = node.run("authorization.js").start(&log)?;
        let fields = until(START_LIMIT, "the authorization server has a token", || {
            let text = running.log_text();
            if !running.is_alive() {
                return Err(format!("the authorization server has ended: {text}"));
            }
            let mut lines = text.lines().filter(|line| line.starts_with('{'));
            Ok(lines.find_map(|line| serde_json::from_str::<Value>(line).ok()))
        })?;
        let text = |name: &str| {
            let found = fields.get(name).and_then(Value::as_str);
            found
                .map(str::to_owned)
                .ok_or_else(|| format!("the authorization server says no {name}: {fields}"))
        };
        Ok(Self {
            issuer: text("issuer")?,
            keys: text("keys")?,
            token: text("token")?,
            _running: running,
        })
    }

    /// The token with another signature.
    pub(super) fn forged(&self) -> String {
        let (signed, signature) = self.token.rsplit_once('.').unwrap_or_default();
        let other: String = signature.chars().rev().collect();
        format!("{signed}.{other}")
    }
}
