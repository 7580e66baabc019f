//! The SCRAM user that nodes use to authenticate to each other.
//!
//! Its password is in the nodes' configuration, because controllers need it before they have any
//! metadata. Credentials in the metadata take precedence. Requests to delete them are rejected,
//! because the configured password would become valid again.
//!
//! A controller always accepts the configured password too. Otherwise a wrong password in the
//! metadata would keep the quorum from forming, and could then never be corrected.

use std::collections::BTreeSet;

use authentication::{Hash, Mechanism};
use protocol::ErrorCode;
use protocol::messages::alter_user_scram_credentials::{
    AlterUserScramCredentialsRequest, AlterUserScramCredentialsResponse,
    AlterUserScramCredentialsResult,
};
use settings::{BrokerConfig, SaslConfig, Secret};

/// Returns the configured password of `user` if it is the nodes' user on this listener.
pub(crate) fn password<'a>(listener: &'a SaslConfig, user: &str, hash: Hash) -> Option<&'a Secret> {
    let node = listener.node_user.as_ref()?;
    (node.user == user && node.mechanism == Mechanism::Scram(hash)).then_some(&node.password)
}

/// Returns the error response for a request that deletes the credentials of a node user in
/// `config`, or `None` for any other request.
///
/// The whole request is rejected. Both the forwarding broker and the controller run this check,
/// since they may be configured with different node users.
#[must_use]
pub fn reject_node_user_deletion(
    config: &BrokerConfig,
    request: &AlterUserScramCredentialsRequest,
) -> Option<AlterUserScramCredentialsResponse> {
    let (user, listener) = request.deletions.iter().find_map(|deletion| {
        let (user, hash) = (
            deletion.name.as_str(),
            Hash::from_number(deletion.mechanism)?,
        );
        let mut listeners = config.sasl.iter();
        let (listener, _) = listeners.find(|(_, sasl)| password(sasl, user, hash).is_some())?;
        Some((user, listener))
    })?;
    let reason = format!(
        "User {user} cannot be deleted: nodes authenticate as this user on listener {listener}, \
         so the password in their configuration would remain valid. Configure another user on all \
         nodes first"
    );
    let deleted = request.deletions.iter().map(|deletion| &deletion.name);
    let users = deleted.chain(request.upsertions.iter().map(|upsertion| &upsertion.name));
    let users: BTreeSet<&str> = users.map(|name| name.as_str()).collect();
    let results = users
        .into_iter()
        .map(|name| AlterUserScramCredentialsResult {
            user: name.into(),
            error_code: ErrorCode::PolicyViolation.code(),
            error_message: Some(match name == user {
                true => reason.as_str().into(),
                false => "The request also deletes a node user".into(),
            }),
        });
    Some(AlterUserScramCredentialsResponse {
        results: results.collect(),
        ..AlterUserScramCredentialsResponse::default()
    })
}
