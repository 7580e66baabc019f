//! `password.encoder.*`: how a broker encrypts the dynamic passwords that are stored in ZooKeeper.

use authentication::Secret;

use super::BrokerConfig;
use crate::read::SettingsReader;

/// The `password.encoder.*` settings.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct PasswordEncoderConfig {
    pub secret: Option<Secret>,
    pub old_secret: Option<Secret>,
    /// `password.encoder.keyfactory.algorithm`.
    pub key_factory: String,
    /// `password.encoder.cipher.algorithm`.
    pub cipher: String,
    /// `password.encoder.key.length`.
    pub key_bits: u32,
    pub iterations: u32,
}

impl BrokerConfig {
    /// Returns the password encoder settings, or `None` in KRaft mode, where passwords are stored
    /// unencrypted.
    pub fn password_encoder(&self) -> Option<PasswordEncoderConfig> {
        self.zookeeper.as_ref()?;
        let read = SettingsReader {
            static_settings: &self.static_settings,
            dynamic: &|_| None,
        };
        let secret = |key| read.static_text(key).map(|text| Secret(text.to_owned()));
        let key_factory = read.text("password.encoder.keyfactory.algorithm");
        Some(PasswordEncoderConfig {
            secret: secret("password.encoder.secret"),
            old_secret: secret("password.encoder.old.secret"),
            key_factory: key_factory.unwrap_or("PBKDF2WithHmacSHA512").to_owned(),
            cipher: read.required("password.encoder.cipher.algorithm"),
            key_bits: read.number("password.encoder.key.length"),
            iterations: read.number("password.encoder.iterations"),
        })
    }
}
