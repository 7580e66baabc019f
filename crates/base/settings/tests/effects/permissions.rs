//! The tests that cover authorization settings.

use super::proof::{Coverage, static_settings};

pub(super) const COVERAGE: &[Coverage] = &[static_settings(
    &[
        "crates/highwater/tests/process/permissions.rs::acls_allow_and_deny_client_operations",
        "crates/highwater/tests/process/permissions.rs::allow_everyone_applies_only_to_resources_without_acls",
    ],
    &[
        "authorizer.class.name",
        "super.users",
        "allow.everyone.if.no.acl.found",
        "highwater.audit.log",
    ],
)];
