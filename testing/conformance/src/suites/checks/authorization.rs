//! Runs a real OAuth authorization server that issues tokens for SASL/OAUTHBEARER clients.

use std::path::Path;
use std::time::Duration;

use serde_json::Value;

use crate::Failure;
use crate::harness::cluster::until;
use crate::harness::process::BackgroundProcess;
use crate::tools;

/// Timeout for the server to issue its first token.
const START_TIMEOUT: Duration = Duration::from_secs(30);

/// A running server, stopped on drop.
pub(super) struct AuthorizationServer {
    /// The `iss` claim of its tokens.
    pub(super) issuer: String,
    pub(super) jwks_url: String,
    /// A token for the user `alice`.
    pub(super) token: String,
    _running: BackgroundProcess,
}

impl AuthorizationServer {
    /// Starts the server, which writes its log to `directory`.
    pub(super) fn start(directory: &Path) -> Result<Self, Failure> {
        let node = tools::node().map_err(|missing| missing.to_string())?;
        std::fs::create_dir_all(directory).map_err(|error| error.to_string())?;
        let log = directory.join("authorization.log");
        // A log left by an earlier server would contain the wrong address.
        drop(std::fs::remove_file(&log));
        let mut running = node.run("authorization.js").start(&log)?;
        let fields = until(
            START_TIMEOUT,
            "the authorization server has a token",
            || {
                let text = running.log_text();
                if !running.is_alive() {
                    return Err(format!("the authorization server exited: {text}"));
                }
                let mut lines = text.lines().filter(|line| line.starts_with('{'));
                Ok(lines.find_map(|line| serde_json::from_str::<Value>(line).ok()))
            },
        )?;
        let text = |name: &str| {
            let value = fields.get(name).and_then(Value::as_str);
            value
                .map(str::to_owned)
                .ok_or_else(|| format!("the authorization server did not report {name}: {fields}"))
        };
        Ok(Self {
            issuer: text("issuer")?,
            jwks_url: text("keys")?,
            token: text("token")?,
            _running: running,
        })
    }

    /// Returns the token with an invalid signature.
    pub(super) fn forged_token(&self) -> String {
        let (signed, signature) = self.token.rsplit_once('.').unwrap_or_default();
        let reversed: String = signature.chars().rev().collect();
        format!("{signed}.{reversed}")
    }
}
