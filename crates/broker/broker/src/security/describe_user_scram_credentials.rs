//! Handles DescribeUserScramCredentials. Responses never contain key material.

use std::collections::BTreeMap;

use environment::Reply;
use protocol::messages::describe_user_scram_credentials::response::{
    CredentialInfo, DescribeUserScramCredentialsResult,
};
use protocol::messages::describe_user_scram_credentials::{
    DescribeUserScramCredentialsRequest, DescribeUserScramCredentialsResponse,
};
use protocol::{ErrorCode, Text};
use replicas::runtime::context::Context;
use replicas::runtime::shared::Shared;

use crate::api::access::{Operation, Resource};
use crate::api::request::Request;

pub(crate) fn describe_user_scram_credentials(
    shared: &Shared,
    _: &mut Context<'_>,
    request: &Request<'_>,
    body: DescribeUserScramCredentialsRequest,
) -> Reply {
    if let Err(error) = request.check(Operation::Describe, Resource::CLUSTER) {
        return request.reply(&DescribeUserScramCredentialsResponse {
            error_code: error.code(),
            ..DescribeUserScramCredentialsResponse::default()
        });
    }
    let image = shared.image.load();
    let credentials = &image.security_and_quotas().scram_credentials;
    let mut by_user: BTreeMap<&str, Vec<CredentialInfo>> = BTreeMap::new();
    for ((user, mechanism), record) in credentials.iter() {
        by_user.entry(user).or_default().push(CredentialInfo {
            mechanism: *mechanism,
            iterations: record.iterations,
        });
    }
    // Number of times that each user occurs in the request.
    let mut requested: BTreeMap<Text, usize> = BTreeMap::new();
    for user in body.users.into_iter().flatten() {
        *requested.entry(user.name).or_default() += 1;
    }
    if requested.is_empty() {
        requested = by_user.keys().map(|user| ((*user).into(), 1)).collect();
    }
    let results = requested.into_iter().map(|(user, occurrences)| {
        let (error, message) = match by_user.get(user.as_str()) {
            _ if occurrences > 1 => (
                ErrorCode::DuplicateResource,
                "Cannot describe SCRAM credentials for the same user twice in a single request: ",
            ),
            Some(infos) => {
                return DescribeUserScramCredentialsResult {
                    user,
                    credential_infos: infos.clone(),
                    ..DescribeUserScramCredentialsResult::default()
                };
            }
            None => (
                ErrorCode::ResourceNotFound,
                "Attempt to describe a user credential that does not exist: ",
            ),
        };
        DescribeUserScramCredentialsResult {
            error_code: error.code(),
            error_message: Some(format!("{message}{user}").into()),
            user,
            ..DescribeUserScramCredentialsResult::default()
        }
    });
    request.reply(&DescribeUserScramCredentialsResponse {
        results: results.collect(),
        ..DescribeUserScramCredentialsResponse::default()
    })
}
