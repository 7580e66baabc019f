//! The tests that cover the object store's settings.

use super::proof::{Coverage, static_settings};

macro_rules! client_test {
    ($name:literal) => {
        &[concat!(
            "crates/runtime/environment-os/src/store/tests.rs::",
            $name
        )]
    };
}

pub(super) const COVERAGE: &[Coverage] = &[
    static_settings(
        client_test!("s3_request_is_signed_for_the_configured_key_and_region"),
        &[
            "highwater.remote.url",
            "highwater.remote.endpoint",
            "highwater.remote.region",
            "highwater.remote.access.key.id",
            "highwater.remote.secret.access.key",
        ],
    ),
    static_settings(
        client_test!("path_style_selects_where_the_bucket_is_named"),
        &["highwater.remote.path.style"],
    ),
    static_settings(
        client_test!("environment_credentials_must_be_complete"),
        &["highwater.remote.credentials"],
    ),
    static_settings(
        client_test!("azure_request_is_signed_with_the_account_key"),
        &[
            "highwater.remote.azure.account.name",
            "highwater.remote.azure.account.key",
        ],
    ),
    static_settings(
        client_test!("gcs_request_carries_a_token_signed_with_the_key_file"),
        &["highwater.remote.gcs.key.file"],
    ),
    static_settings(
        &["crates/base/settings/src/object_store/tests.rs::\
           aiven_settings_are_read_below_the_configured_prefix"],
        &[
            "remote.log.storage.manager.class.name",
            "remote.log.storage.manager.impl.prefix",
        ],
    ),
];
