//! Builds the client of each cloud provider, with credentials from exactly one source.
//!
//! A builder that is given no credentials uses the machine's metadata service. Every source other
//! than `instance` must therefore either supply complete credentials or fail.

use std::net::Ipv4Addr;
use std::path::PathBuf;

use object_store::aws::{AmazonS3Builder, AmazonS3ConfigKey as S3Key};
use object_store::azure::{AzureConfigKey as AzureKey, MicrosoftAzureBuilder};
use object_store::gcp::GoogleCloudStorageBuilder;
use object_store::{ClientOptions, RetryConfig};
use settings::{S3Bucket, Secret, StoreCredentials};

use super::cloud::Cloud;
use super::http::Connector;

/// Looks up an environment variable.
type Variables<'a> = &'a dyn Fn(&str) -> Option<String>;
/// Environment variables that together form credentials, each with the option that it sets.
type VariableSet<K> = &'static [(&'static str, K)];

const AWS_VARIABLES: [VariableSet<S3Key>; 4] = [
    &[
        ("AWS_ACCESS_KEY_ID", S3Key::AccessKeyId),
        ("AWS_SECRET_ACCESS_KEY", S3Key::SecretAccessKey),
    ],
    &[
        ("AWS_WEB_IDENTITY_TOKEN_FILE", S3Key::WebIdentityTokenFile),
        ("AWS_ROLE_ARN", S3Key::RoleArn),
    ],
    &[(
        "AWS_CONTAINER_CREDENTIALS_RELATIVE_URI",
        S3Key::ContainerCredentialsRelativeUri,
    )],
    &[
        (
            "AWS_CONTAINER_CREDENTIALS_FULL_URI",
            S3Key::ContainerCredentialsFullUri,
        ),
        (
            "AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE",
            S3Key::ContainerAuthorizationTokenFile,
        ),
    ],
];

const AZURE_VARIABLES: [VariableSet<AzureKey>; 3] = [
    &[("AZURE_STORAGE_ACCOUNT_KEY", AzureKey::AccessKey)],
    &[
        ("AZURE_FEDERATED_TOKEN_FILE", AzureKey::FederatedTokenFile),
        ("AZURE_CLIENT_ID", AzureKey::ClientId),
        ("AZURE_TENANT_ID", AzureKey::AuthorityId),
    ],
    &[
        ("AZURE_CLIENT_SECRET", AzureKey::ClientSecret),
        ("AZURE_CLIENT_ID", AzureKey::ClientId),
        ("AZURE_TENANT_ID", AzureKey::AuthorityId),
    ],
];

pub(super) fn s3(bucket: &S3Bucket, variable: Variables<'_>) -> Result<Cloud, String> {
    let (mut credentials, token) = match &bucket.credentials {
        StoreCredentials::Static(key) => {
            let id = (S3Key::AccessKeyId, key.id.0.clone());
            let secret = (S3Key::SecretAccessKey, key.secret.0.clone());
            (vec![id, secret], key.session_token.clone().map(|it| it.0))
        }
        StoreCredentials::Environment => (
            read_variables(&AWS_VARIABLES, variable)?,
            variable("AWS_SESSION_TOKEN").filter(|token| !token.is_empty()),
        ),
        StoreCredentials::Instance => (Vec::new(), None),
    };
    credentials.extend(token.map(|token| (S3Key::Token, token)));
    let (endpoint, is_virtual_hosted) = s3_endpoint(bucket);
    let mut builder = AmazonS3Builder::new()
        .with_bucket_name(&bucket.name)
        .with_region(&bucket.region)
        .with_virtual_hosted_style_request(is_virtual_hosted)
        // Not every S3-compatible store has DeleteObjects.
        .with_disable_bulk_delete(true)
        .with_client_options(client_options(endpoint.as_deref()))
        .with_retry(no_retries())
        .with_http_connector(Connector::new()?);
    if let Some(endpoint) = endpoint {
        builder = builder.with_endpoint(endpoint);
    }
    let mut secrets = Vec::new();
    for (key, value) in credentials {
        if value.contains(char::is_control) {
            return Err("the S3 credentials contain a line break or control character".into());
        }
        builder = builder.with_config(key, &value);
        secrets.push(value);
    }
    let client = builder
        .build()
        .map_err(|it| format!("cannot set up the S3 client: {it}"))?;
    Ok(Cloud::new(client, secrets))
}

/// Returns the custom endpoint, if any, and whether the bucket is part of the host name.
pub(super) fn s3_endpoint(bucket: &S3Bucket) -> (Option<String>, bool) {
    let Some(endpoint) = &bucket.endpoint else {
        // Amazon's wildcard certificates do not match a bucket name with dots.
        return (None, !bucket.name.contains('.'));
    };
    let (scheme, rest) = endpoint.split_once("://").unwrap_or_default();
    let host = rest.split([':', '/']).next().unwrap_or_default();
    if bucket.path_style || host.starts_with('[') || host.parse::<Ipv4Addr>().is_ok() {
        return (Some(endpoint.clone()), false);
    }
    (Some(format!("{scheme}://{}.{rest}", bucket.name)), true)
}

pub(super) fn gcs(
    bucket: &str,
    endpoint: Option<&str>,
    credentials: &StoreCredentials<PathBuf>,
    variable: Variables<'_>,
) -> Result<Cloud, String> {
    let mut builder = GoogleCloudStorageBuilder::new()
        .with_bucket_name(bucket)
        .with_disable_bulk_delete(true)
        .with_client_options(client_options(endpoint))
        .with_retry(no_retries())
        .with_http_connector(Connector::new()?);
    if let Some(endpoint) = endpoint {
        builder = builder.with_base_url(endpoint);
    }
    let (builder, source) = match credentials {
        StoreCredentials::Static(path) => (
            builder.with_service_account_path(path.to_string_lossy()),
            "highwater.remote.gcs.key.file",
        ),
        StoreCredentials::Environment => {
            const NAME: &str = "GOOGLE_APPLICATION_CREDENTIALS";
            let found = read_variables(&[&[(NAME, ())]], variable)?;
            let path: String = found.into_iter().map(|((), path)| path).collect();
            (builder.with_application_credentials(path), NAME)
        }
        StoreCredentials::Instance => (builder, "gcloud's application default credentials"),
    };
    // The library's message can quote the key file.
    let invalid = |_| format!("the file of {source} is unreadable or is not a valid JSON key file");
    Ok(Cloud::new(builder.build().map_err(invalid)?, Vec::new()))
}

pub(super) fn azure(
    account: &str,
    container: &str,
    endpoint: Option<&str>,
    credentials: &StoreCredentials<Secret>,
    variable: Variables<'_>,
) -> Result<Cloud, String> {
    let credentials = match credentials {
        StoreCredentials::Static(key) => vec![(AzureKey::AccessKey, key.0.clone())],
        StoreCredentials::Environment => read_variables(&AZURE_VARIABLES, variable)?,
        StoreCredentials::Instance => Vec::new(),
    };
    let credential_type = match credentials.first() {
        None => "managed_identity",
        Some((AzureKey::AccessKey, _)) => "access_key",
        Some((AzureKey::FederatedTokenFile, _)) => "workload_identity",
        Some(_) => "client_secret",
    };
    let mut builder = MicrosoftAzureBuilder::new()
        .with_account(account)
        .with_container_name(container)
        .with_credential_type(credential_type)
        .with_client_options(client_options(endpoint))
        .with_retry(no_retries())
        .with_http_connector(Connector::new()?);
    if let Some(endpoint) = endpoint {
        builder = builder.with_endpoint(endpoint.to_owned());
    }
    let mut secrets = Vec::new();
    for (key, value) in credentials {
        builder = builder.with_config(key, &value);
        secrets.push(value);
    }
    // The library's message can quote part of the key.
    let invalid = |_| "the Azure account key is not valid Base64, or the endpoint is invalid";
    Ok(Cloud::new(builder.build().map_err(invalid)?, secrets))
}

/// Returns the options of the first set whose variables all have values.
fn read_variables<K: Copy>(
    sets: &[VariableSet<K>],
    variable: Variables<'_>,
) -> Result<Vec<(K, String)>, String> {
    let read = |&(name, key): &(&str, K)| Some((key, variable(name).filter(|it| !it.is_empty())?));
    let found = sets.iter().find_map(|set| set.iter().map(read).collect());
    found.ok_or_else(|| {
        let names = |set: &VariableSet<K>| {
            let names: Vec<_> = set.iter().map(|(name, _)| *name).collect();
            names.join(" and ")
        };
        format!(
            "highwater.remote.credentials is environment, but the environment has no credentials. \
             Set {}",
            sets.iter().map(names).collect::<Vec<_>>().join(", or ")
        )
    })
}

fn client_options(endpoint: Option<&str>) -> ClientOptions {
    ClientOptions::new().with_allow_http(endpoint.is_some_and(|it| it.starts_with("http://")))
}

/// The node retries, so that it controls the backoff and counts the failures.
fn no_retries() -> RetryConfig {
    RetryConfig {
        max_retries: 0,
        ..RetryConfig::default()
    }
}
