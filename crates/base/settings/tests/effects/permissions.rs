//! The tests that cover authorization settings.

use super::proof::{Proof, in_file};

pub(super) const PROOFS: &[Proof] = &[in_file(
    &[
        "crates/highwater/tests/permissions.rs::a_client_does_what_its_permissions_allow",
        "crates/highwater/tests/permissions.rs::without_acls_everybody_may_do_everything_if_the_file_says_so",
    ],
    &[
        "authorizer.class.name",
        "super.users",
        "allow.everyone.if.no.acl.found",
        "highwater.audit.log",
    ],
)];
