//! Settings of the object store that holds tiered segments.

use crate::setting::{Kind, Setting};

pub(super) const SETTINGS: &[Setting] = &[
    Setting::highwater_only("highwater.remote.url", Kind::Text, "").doc(
        "Location of tiered segments: s3://BUCKET/PREFIX, gs://BUCKET/PREFIX, \
         az://CONTAINER/PREFIX or file:///DIRECTORY. It must be the same on all brokers.",
    ),
    Setting::highwater_only("highwater.remote.credentials", Kind::Text, "static")
        .one_of(&["static", "environment", "instance"])
        .doc(
            "Source of the object store credentials: these settings (static), the cloud \
             provider's environment variables (environment), or the machine's metadata service \
             (instance). There is no fallback from one to another.",
        ),
    Setting::highwater_only("highwater.remote.endpoint", Kind::Text, "").doc(
        "URL of the object store, such as https://minio.example.com:9000. If not set, the cloud \
         provider's endpoint is used.",
    ),
    Setting::highwater_only("highwater.remote.region", Kind::Text, "us-east-1")
        .doc("Region of the S3 bucket."),
    Setting::highwater_only("highwater.remote.path.style", Kind::Boolean, "true").doc(
        "Whether S3 requests to highwater.remote.endpoint have the bucket in the path instead of \
         the host name.",
    ),
    Setting::highwater_only("highwater.remote.access.key.id", Kind::Password, "")
        .doc("ID of the S3 access key, for static credentials."),
    Setting::highwater_only("highwater.remote.secret.access.key", Kind::Password, "")
        .doc("Secret of the S3 access key, for static credentials."),
    Setting::highwater_only("highwater.remote.gcs.key.file", Kind::Text, "")
        .doc("Path of the JSON key file of a Google service account, for static credentials."),
    Setting::highwater_only("highwater.remote.azure.account.name", Kind::Text, "")
        .doc("Name of the Azure storage account."),
    Setting::highwater_only("highwater.remote.azure.account.key", Kind::Password, "")
        .doc("Access key of the Azure storage account, for static credentials."),
];
