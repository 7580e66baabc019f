//! Tests of the object store settings.

use super::*;
use crate::{BrokerConfig, ConfigReport, Properties, non_default_settings};

const KEYS: &str =
    "highwater.remote.access.key.id=hunter1\nhighwater.remote.secret.access.key=hunter2";
const AIVEN: &str = "\
    remote.log.storage.manager.class.name=io.aiven.kafka.tieredstorage.RemoteStorageManager";
const AIVEN_S3: &str = "\
    rsm.config.storage.backend.class=io.aiven.kafka.tieredstorage.storage.s3.S3Storage\n\
    rsm.config.storage.s3.bucket.name=logs";

fn properties(lines: &[&str]) -> Properties {
    let text = format!("{ENABLE}=true\n{}", lines.join("\n"));
    Properties::parse(&text).expect("well formed")
}

fn check(lines: &[&str]) -> ConfigReport {
    BrokerConfig::check(&properties(lines), "box")
}

fn store(lines: &[&str]) -> ObjectStoreConfig {
    let report = check(lines);
    assert_eq!(report.errors, []);
    let config = report.config.expect("no errors");
    assert!(!format!("{config:?}").contains("hunter"));
    config.object_store.expect("a store")
}

fn warnings(lines: &[&str]) -> Vec<String> {
    let warnings = check(lines).warnings;
    warnings.iter().map(ToString::to_string).collect()
}

#[track_caller]
fn assert_rejected(lines: &[&str], expected: &str) {
    let errors = check(lines).errors;
    let [error] = &errors[..] else {
        panic!("{lines:?}: {errors:?}");
    };
    let error = error.to_string();
    assert!(error.contains(expected), "{error}");
    let changed = format!("{:?}", non_default_settings(&properties(lines)));
    assert!(!error.contains("hunter") && !changed.contains("hunter"));
}

#[test]
fn url_prefix_is_a_directory() {
    for (url, normalized) in [
        ("s3://logs", "s3://logs/"),
        ("s3://logs/", "s3://logs/"),
        ("s3://logs/a/b", "s3://logs/a/b/"),
        ("s3://logs/a/b/", "s3://logs/a/b/"),
        ("file:///mnt/a b@c", "file:///mnt/a b@c/"),
    ] {
        assert_eq!(store(&[&format!("{URL}={url}"), KEYS]).url(), normalized);
    }
}

#[test]
fn malformed_addresses_are_rejected_without_printing_secrets() {
    for (url, expected) in [
        ("logs", "Expected s3://BUCKET/PREFIX"),
        ("https://logs", "Expected s3://BUCKET/PREFIX"),
        ("s3://", "bucket name must start"),
        ("s3://a:9000/b", "bucket name must start"),
        ("s3://logs//a", "must not start with `/`"),
        ("s3://logs/a/..", "`..`"),
        ("file://relative/path", "must be absolute"),
        ("s3://id:hunter/2@logs", "must not contain credentials"),
        ("az://logs?sig=hunter2", "must not contain credentials"),
    ] {
        assert_rejected(&[&format!("{URL}={url}"), KEYS], expected);
    }
    let url = "highwater.remote.url=s3://logs";
    for endpoint in [
        "minio:9000",
        "ftp://a",
        "http://",
        "http://a:x",
        "http://a b",
    ] {
        let endpoint = format!("{ENDPOINT}={endpoint}");
        assert_rejected(&[url, KEYS, &endpoint], "Expected https://HOST");
    }
    let endpoint = "highwater.remote.endpoint=http://a:hunter2@b";
    assert_rejected(&[url, KEYS, endpoint], "must not contain credentials");
    assert_rejected(&[url, KEYS, "highwater.remote.region=a/b"], "The region");
}

#[test]
fn broker_needs_a_store_only_if_tiering_is_enabled() {
    assert_rejected(&[], "Set highwater.remote.url");
    let disabled = [
        "remote.log.storage.system.enable=false",
        "remote.log.storage.manager.class.name=com.example.Plugin",
        "highwater.remote.url=s3://logs",
    ];
    assert_eq!(check(&disabled).config.expect("valid").object_store, None);
    let warning = format!("{URL} has no effect: {ENABLE} is false");
    assert!(warnings(&disabled).contains(&warning));
    let controller = check(&[
        "process.roles=controller\nnode.id=1\nlisteners=CONTROLLER://a:1",
        "controller.listener.names=CONTROLLER\ncontroller.quorum.voters=1@a:1",
    ]);
    assert_eq!(controller.config.expect("valid").object_store, None);
}

#[test]
fn credentials_never_fall_back_to_another_source() {
    let s3 = "highwater.remote.url=s3://logs";
    assert_rejected(&[s3], "highwater.remote.access.key.id is missing");
    assert_rejected(&[AIVEN, AIVEN_S3], "environment or instance");
    assert_rejected(&["highwater.remote.url=gs://logs"], GCS_KEY_FILE);
    let azure = "highwater.remote.url=az://logs";
    assert_rejected(&[azure], AZURE_ACCOUNT_NAME);
    let account = "highwater.remote.azure.account.name=a";
    assert_rejected(&[azure, account], AZURE_ACCOUNT_KEY);
    let instance = "highwater.remote.credentials=instance";
    assert_rejected(&[s3, KEYS, instance], "only used for static credentials");
    let StoreBackend::S3(bucket) = store(&[AIVEN, AIVEN_S3, instance]).backend else {
        panic!("not S3");
    };
    assert_eq!(bucket.credentials, StoreCredentials::Instance);
}

#[test]
fn aiven_s3_settings_select_the_same_bucket() {
    let lines = [
        AIVEN,
        AIVEN_S3,
        "rsm.config.key.prefix=a/b-",
        "rsm.config.chunk.size=4194304",
        "rsm.config.encryption.enabled=false",
        "rsm.config.storage.s3.region=eu-west-1",
        "rsm.config.storage.s3.endpoint.url=https://minio:9000/",
        "rsm.config.storage.s3.path.style.access.enabled=true",
        "rsm.config.storage.aws.access.key.id=hunter1",
        "rsm.config.storage.aws.secret.access.key=hunter2",
        "rsm.config.storage.aws.session.token=hunter3",
    ];
    let backend = StoreBackend::S3(S3Bucket {
        name: "logs".into(),
        region: "eu-west-1".into(),
        endpoint: Some("https://minio:9000".into()),
        path_style: true,
        credentials: StoreCredentials::Static(AccessKey {
            id: Secret("hunter1".into()),
            secret: Secret("hunter2".into()),
            session_token: Some(Secret("hunter3".into())),
        }),
    });
    let prefix = "a/b-".into();
    assert_eq!(store(&lines), ObjectStoreConfig { backend, prefix });
    assert_eq!(
        warnings(&lines),
        ["rsm.config.chunk.size has no effect: only Aiven's plugin uses it"]
    );
}

#[test]
fn aiven_settings_are_read_below_the_configured_prefix() {
    let lines = [
        AIVEN,
        "remote.log.storage.manager.impl.prefix=aiven.",
        "aiven.storage.backend.class=\
         io.aiven.kafka.tieredstorage.storage.filesystem.FileSystemStorage",
        "aiven.storage.root=/mnt/tiered",
    ];
    assert_eq!(store(&lines).url(), "file:///mnt/tiered/");
    assert_eq!(warnings(&lines), [""; 0]);
}

#[test]
fn unreadable_formats_are_rejected_even_with_a_url() {
    let url = "highwater.remote.url=file:///mnt";
    let encrypted = "rsm.config.encryption.enabled=TRUE";
    assert_rejected(&[AIVEN, url, encrypted], "encrypted segments");
    let iceberg = "rsm.config.segment.format=iceberg";
    assert_rejected(&[AIVEN, AIVEN_S3, iceberg], "Iceberg segments");
    let other = "remote.log.storage.manager.class.name=com.example.Plugin";
    assert_rejected(&[other, url], "loads no plugins");
    let gcs =
        "rsm.config.storage.backend.class=io.aiven.kafka.tieredstorage.storage.gcs.GcsStorage";
    assert_rejected(&[AIVEN, gcs], "Also set highwater.remote.url");
    assert_eq!(store(&[AIVEN, gcs, url]).url(), "file:///mnt/");
    assert!(warnings(&[AIVEN, gcs, url])[0].ends_with("takes precedence"));
}
