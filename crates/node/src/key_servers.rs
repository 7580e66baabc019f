//! The source of the public keys that verify OAuth tokens.

use std::sync::Arc;

use authentication::KeySet;
use settings::SigningKeys;

/// Caches the key sets of authorization servers and files, and refreshes them in the background.
pub trait KeyServers: Send + Sync {
    /// Returns the cached keys, or the reason why there are none. Never waits for a server.
    fn cached_keys(&self, source: &SigningKeys) -> Result<Arc<KeySet>, String>;

    /// Requests an early refresh, because a token names an unknown key.
    fn request_refresh(&self, source: &SigningKeys);
}

/// A stub for nodes that never verify tokens.
#[derive(Clone, Copy, Debug)]
pub struct NoKeyServers;

impl KeyServers for NoKeyServers {
    fn cached_keys(&self, _: &SigningKeys) -> Result<Arc<KeySet>, String> {
        Err("this node does not load keys".to_owned())
    }

    fn request_refresh(&self, _: &SigningKeys) {}
}
