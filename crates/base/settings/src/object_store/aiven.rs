//! Reads the settings of Aiven's tiered storage plugin, so that one properties file serves both
//! Kafka and Highwater.

use std::collections::BTreeSet;

use authentication::Secret;

use super::values::{Value, parse_endpoint, parse_name, parse_prefix};
use super::{
    AccessKey, CREDENTIALS, ENABLE, ObjectStoreConfig, S3Bucket, StoreBackend, StoreCredentials,
    URL, read_region, read_s3_credentials,
};
use crate::error::{ConfigError, Warning};
use crate::properties::Properties;
use crate::read::SettingsReader;

const CLASS: &str = "remote.log.storage.manager.class.name";
const KEY_PREFIX: &str = "remote.log.storage.manager.impl.prefix";
const DEFAULT_KEY_PREFIX: &str = "rsm.config.";
const PLUGIN: &str = "io.aiven.kafka.tieredstorage.RemoteStorageManager";
const S3_BACKEND: &str = "io.aiven.kafka.tieredstorage.storage.s3.S3Storage";
const FILESYSTEM_BACKEND: &str =
    "io.aiven.kafka.tieredstorage.storage.filesystem.FileSystemStorage";

/// Returns whether `key` is a setting of the enabled plugin, which [`Plugin`] reports on.
pub(crate) fn is_plugin_key(key: &str, properties: &Properties) -> bool {
    let get = |key| {
        properties
            .get(key)
            .map(str::trim)
            .filter(|it| !it.is_empty())
    };
    get(ENABLE).is_some_and(|it| it.eq_ignore_ascii_case("true"))
        && get(CLASS).is_some()
        && key.starts_with(get(KEY_PREFIX).unwrap_or(DEFAULT_KEY_PREFIX))
}

/// The plugin's settings. Names are relative to `prefix`.
pub(super) struct Plugin<'r, 'l, 'a> {
    read: &'r SettingsReader<'l, 'a>,
    prefix: &'r str,
    read_keys: BTreeSet<String>,
}

impl<'r, 'l, 'a> Plugin<'r, 'l, 'a> {
    /// Returns `None` if no plugin is configured. Fails if Highwater could not read the objects
    /// that the plugin writes.
    pub(super) fn find(read: &'r SettingsReader<'l, 'a>) -> Result<Option<Self>, ConfigError> {
        let Some(class) = Value::find(read, CLASS) else {
            return Ok(None);
        };
        if class.text != PLUGIN {
            let reason =
                format!("Highwater loads no plugins, and reads only the objects of {PLUGIN}");
            let remedy = format!("If no segments are tiered yet, remove it and set {URL}");
            return Err(class.error(reason).remedy(remedy));
        }
        let mut plugin = Self {
            read,
            prefix: read.static_text(KEY_PREFIX).unwrap_or(DEFAULT_KEY_PREFIX),
            read_keys: BTreeSet::new(),
        };
        for (name, supported, mode) in [
            ("encryption.enabled", "false", "encrypted"),
            ("segment.format", "kafka", "Iceberg"),
        ] {
            let value = plugin.get(name);
            if let Some(value) = value.filter(|it| !it.text.eq_ignore_ascii_case(supported)) {
                let reason = format!("Highwater cannot read or write the plugin's {mode} segments");
                let remedy = format!("Set it to {supported} once no such segments remain");
                return Err(value.error(reason).remedy(remedy));
            }
        }
        Ok(Some(plugin))
    }

    /// Returns a warning for each of the plugin's keys that has not been read.
    pub(super) fn unread_keys(&self, reason: &str) -> Vec<Warning> {
        let keys = self.read.static_settings.keys();
        keys.filter(|key| key.starts_with(self.prefix) && !self.read_keys.contains(*key))
            .map(|key| Warning::no_effect(key, reason))
            .collect()
    }

    pub(super) fn read_store(&mut self) -> Result<ObjectStoreConfig, ConfigError> {
        let class = self.require("storage.backend.class")?;
        let backend = match class.text {
            S3_BACKEND => StoreBackend::S3(self.read_bucket()?),
            FILESYSTEM_BACKEND => {
                StoreBackend::Directory(self.require("storage.root")?.text.into())
            }
            _ => {
                let reason = "Highwater reads only the settings of the S3 and filesystem backends";
                let remedy = format!("Also set {URL} to the same bucket and prefix");
                return Err(class.error(reason).remedy(remedy));
            }
        };
        let prefix = self.get("key.prefix");
        let prefix = prefix.map(|it| parse_prefix(&it, it.text)).transpose()?;
        let prefix = prefix.unwrap_or_default();
        Ok(ObjectStoreConfig { backend, prefix })
    }

    fn read_bucket(&mut self) -> Result<S3Bucket, ConfigError> {
        let bucket = self.require("storage.s3.bucket.name")?;
        let region = match self.get("storage.s3.region") {
            Some(region) => parse_name(&region, "region", region.text)?,
            None => read_region(self.read)?,
        };
        let path_style = match self.get("storage.s3.path.style.access.enabled") {
            None => false,
            Some(value) => (value.text.to_ascii_lowercase().parse())
                .map_err(|_| value.error("Expected value to be either true or false"))?,
        };
        Ok(S3Bucket {
            name: parse_name(&bucket, "bucket name", bucket.text)?,
            region,
            endpoint: parse_endpoint(self.get("storage.s3.endpoint.url"))?,
            path_style,
            credentials: self.read_credentials()?,
        })
    }

    /// Uses the plugin's access key if it has one. Otherwise the plugin would try a chain of
    /// sources, so Highwater's own settings must select one.
    fn read_credentials(&mut self) -> Result<StoreCredentials<AccessKey>, ConfigError> {
        let is_static = self.read.required(CREDENTIALS) == "static";
        let Some(id) = is_static
            .then(|| self.get("storage.aws.access.key.id"))
            .flatten()
        else {
            return read_s3_credentials(self.read);
        };
        let secret = |value: Value<'_>| Secret(value.text.to_owned());
        Ok(StoreCredentials::Static(AccessKey {
            id: secret(id),
            secret: secret(self.require("storage.aws.secret.access.key")?),
            session_token: self.get("storage.aws.session.token").map(secret),
        }))
    }

    fn mark_read(&mut self, name: &str) -> String {
        let key = format!("{}{name}", self.prefix);
        self.read_keys.insert(key.clone());
        key
    }

    fn get(&mut self, name: &str) -> Option<Value<'l>> {
        Value::find(self.read, &self.mark_read(name))
    }

    fn require(&mut self, name: &str) -> Result<Value<'l>, ConfigError> {
        Value::require(self.read, &self.mark_read(name))
    }
}
