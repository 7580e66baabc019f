//! Authorization servers, as a node sees them: their newest keys.

use settings::KeysEndpoint;

/// Fetches the public keys of authorization servers, again and again.
pub trait KeyServers: Send + Sync {
    /// The newest keys, as JSON. Never waits.
    ///
    /// # Errors
    /// Why there are none yet.
    fn newest(&self, endpoint: &KeysEndpoint) -> Result<Vec<u8>, String>;

    /// A token names a key that is not among them: they are to be fetched soon.
    fn fetch_soon(&self, endpoint: &KeysEndpoint);
}

/// Where there is no network.
#[derive(Clone, Copy, Debug)]
pub struct NoKeyServers;

impl KeyServers for NoKeyServers {
    fn newest(&self, _: &KeysEndpoint) -> Result<Vec<u8>, String> {
        Err("there is no network".to_owned())
    }

    fn fetch_soon(&self, _: &KeysEndpoint) {}
}
