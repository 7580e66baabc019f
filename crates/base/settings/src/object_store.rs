//! The location and credentials of the object store that holds tiered segments.

mod aiven;
mod values;

use std::path::PathBuf;

use authentication::Secret;

pub(crate) use aiven::is_plugin_key;
use values::{Value, parse_directory, parse_endpoint, parse_name, parse_prefix};

use crate::error::{ConfigError, Warning};
use crate::read::SettingsReader;

const ENABLE: &str = "remote.log.storage.system.enable";
const URL: &str = "highwater.remote.url";
const CREDENTIALS: &str = "highwater.remote.credentials";
const ENDPOINT: &str = "highwater.remote.endpoint";
const ACCESS_KEY_ID: &str = "highwater.remote.access.key.id";
const SECRET_ACCESS_KEY: &str = "highwater.remote.secret.access.key";
const GCS_KEY_FILE: &str = "highwater.remote.gcs.key.file";
const AZURE_ACCOUNT_NAME: &str = "highwater.remote.azure.account.name";
const AZURE_ACCOUNT_KEY: &str = "highwater.remote.azure.account.key";

#[derive(Clone, PartialEq, Eq, Debug)]
pub struct ObjectStoreConfig {
    pub backend: StoreBackend,
    /// Prepended to every key. As in Aiven's plugin, it need not end with `/`.
    pub prefix: String,
}

/// A bucket or directory. Endpoints have no trailing `/`, and `None` selects the provider's own.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum StoreBackend {
    Directory(PathBuf),
    S3(S3Bucket),
    Gcs {
        bucket: String,
        endpoint: Option<String>,
        /// Static credentials are the path of a service account key.
        credentials: StoreCredentials<PathBuf>,
    },
    Azure {
        account: String,
        container: String,
        endpoint: Option<String>,
        /// Static credentials are an account key.
        credentials: StoreCredentials<Secret>,
    },
}

#[derive(Clone, PartialEq, Eq, Debug)]
pub struct S3Bucket {
    pub name: String,
    pub region: String,
    pub endpoint: Option<String>,
    /// Whether requests to `endpoint` have the bucket in the path instead of the host name.
    pub path_style: bool,
    pub credentials: StoreCredentials<AccessKey>,
}

/// `highwater.remote.credentials`.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum StoreCredentials<T> {
    Static(T),
    Environment,
    Instance,
}

#[derive(Clone, PartialEq, Eq, Debug)]
pub struct AccessKey {
    pub id: Secret,
    pub secret: Secret,
    pub session_token: Option<Secret>,
}

impl ObjectStoreConfig {
    /// Returns the location as a URL, for messages.
    pub fn url(&self) -> String {
        let base = match &self.backend {
            StoreBackend::Directory(root) => format!("file://{}", root.display()),
            StoreBackend::S3(bucket) => format!("s3://{}", bucket.name),
            StoreBackend::Gcs { bucket, .. } => format!("gs://{bucket}"),
            StoreBackend::Azure { container, .. } => format!("az://{container}"),
        };
        format!("{}/{}", base.trim_end_matches('/'), self.prefix)
    }
}

/// Returns `None` unless the node is a broker with tiered storage enabled.
pub(crate) fn read_object_store(
    read: &SettingsReader<'_, '_>,
    is_broker: bool,
    warnings: &mut Vec<Warning>,
    errors: &mut Vec<ConfigError>,
) -> Option<ObjectStoreConfig> {
    // Checked even if unused, because DescribeConfigs returns these values.
    let urls = [URL, ENDPOINT].map(|key| Value::find(read, key));
    let mut urls = urls.iter().flatten();
    if let Some(error) = urls.find_map(|url| url.reject_secrets().err()) {
        errors.push(error);
        return None;
    }
    let url = Value::find(read, URL);
    if !read.boolean(ENABLE) {
        warnings.extend(url.map(|_| Warning::no_effect(URL, &format!("{ENABLE} is false"))));
        return None;
    }
    if !is_broker {
        return None;
    }
    let config = aiven::Plugin::find(read).and_then(|plugin| match (url, plugin) {
        (Some(url), plugin) => {
            let reason = format!("{URL} takes precedence");
            warnings.extend(plugin.iter().flat_map(|it| it.unread_keys(&reason)));
            from_url(read, &url)
        }
        (None, Some(mut plugin)) => {
            let config = plugin.read_store()?;
            warnings.extend(plugin.unread_keys("only Aiven's plugin uses it"));
            Ok(config)
        }
        (None, None) => {
            Err(
                ConfigError::new(ENABLE, Some("true"), "No object store is configured")
                    .remedy(format!("Set {URL}, for example to s3://BUCKET/PREFIX")),
            )
        }
    });
    config.map_err(|error| errors.push(error)).ok()
}

fn from_url(
    read: &SettingsReader<'_, '_>,
    url: &Value<'_>,
) -> Result<ObjectStoreConfig, ConfigError> {
    let (scheme, rest) = url.text.split_once("://").unwrap_or_default();
    if scheme == "file" {
        return Ok(ObjectStoreConfig {
            backend: StoreBackend::Directory(parse_directory(url, rest)?),
            prefix: String::new(),
        });
    }
    let (name, path) = rest.split_once('/').unwrap_or((rest, ""));
    let name = || parse_name(url, "bucket name", name);
    let endpoint = parse_endpoint(Value::find(read, ENDPOINT))?;
    let backend = match scheme {
        "s3" => StoreBackend::S3(S3Bucket {
            name: name()?,
            region: read_region(read)?,
            endpoint,
            path_style: read.boolean("highwater.remote.path.style"),
            credentials: read_s3_credentials(read)?,
        }),
        "gs" => StoreBackend::Gcs {
            bucket: name()?,
            endpoint,
            credentials: read_credentials(read, [GCS_KEY_FILE], |[path]| path.into())?,
        },
        "az" => StoreBackend::Azure {
            container: name()?,
            account: read_azure_account(read)?,
            endpoint,
            credentials: read_credentials(read, [AZURE_ACCOUNT_KEY], |[key]| Secret(key))?,
        },
        _ => {
            return Err(url.error(
                "Expected s3://BUCKET/PREFIX, gs://BUCKET/PREFIX, az://CONTAINER/PREFIX or \
                 file:///DIRECTORY",
            ));
        }
    };
    let mut prefix = path.to_owned();
    if !prefix.is_empty() && !prefix.ends_with('/') {
        prefix.push('/');
    }
    let prefix = parse_prefix(url, &prefix)?;
    Ok(ObjectStoreConfig { backend, prefix })
}

fn read_region(read: &SettingsReader<'_, '_>) -> Result<String, ConfigError> {
    let key = "highwater.remote.region";
    match Value::find(read, key) {
        Some(region) => parse_name(&region, "region", region.text),
        None => Ok(read.required(key)),
    }
}

fn read_azure_account(read: &SettingsReader<'_, '_>) -> Result<String, ConfigError> {
    let account = Value::require(read, AZURE_ACCOUNT_NAME)?;
    parse_name(&account, "account name", account.text)
}

fn read_s3_credentials(
    read: &SettingsReader<'_, '_>,
) -> Result<StoreCredentials<AccessKey>, ConfigError> {
    read_credentials(read, [ACCESS_KEY_ID, SECRET_ACCESS_KEY], |[id, secret]| {
        AccessKey {
            id: Secret(id),
            secret: Secret(secret),
            session_token: None,
        }
    })
}

/// Reads the source of the credentials. `keys` must all be set for static credentials, and must
/// not be set otherwise.
fn read_credentials<T, const N: usize>(
    read: &SettingsReader<'_, '_>,
    keys: [&str; N],
    build: impl FnOnce([String; N]) -> T,
) -> Result<StoreCredentials<T>, ConfigError> {
    let source = read.required(CREDENTIALS);
    let is_set = |key: &&&str| read.static_text(key).is_some();
    if source == "static" {
        if let Some(key) = keys.iter().find(|key| !is_set(key)) {
            let reason = format!("{key} is missing: the object store needs credentials");
            let remedy = format!("Set it, or set {CREDENTIALS} to environment or instance");
            return Err(ConfigError::new(key, None, reason).remedy(remedy));
        }
        let values = keys.map(|key| read.required(key));
        return Ok(StoreCredentials::Static(build(values)));
    }
    if let Some(key) = keys.iter().find(is_set) {
        let reason = format!("{key} is set, but is only used for static credentials");
        return Err(ConfigError::new(CREDENTIALS, Some(&source), reason).remedy("Remove either"));
    }
    Ok(match source.as_str() {
        "instance" => StoreCredentials::Instance,
        _ => StoreCredentials::Environment,
    })
}

#[cfg(test)]
mod tests;
