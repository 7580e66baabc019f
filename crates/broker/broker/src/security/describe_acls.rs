//! Handles DescribeAcls from this broker's metadata image.

use authorizer_core::AclFilter;
use codec::Text;
use environment::Reply;
use protocol::ErrorCode;
use protocol::messages::describe_acls::response::{AclDescription, DescribeAclsResource};
use protocol::messages::describe_acls::{DescribeAclsRequest, DescribeAclsResponse};
use replicas::runtime::context::Context;
use replicas::runtime::shared::Shared;

use crate::api::access::{Operation, Resource, authorizer};
use crate::api::request::Request;

pub(crate) fn describe_acls(
    shared: &Shared,
    _: &mut Context<'_>,
    request: &Request<'_>,
    requested: DescribeAclsRequest,
) -> Reply {
    let reject = |error: ErrorCode, message: String| {
        request.reply(&DescribeAclsResponse {
            error_code: error.code(),
            error_message: Some(Text::from(message)),
            ..DescribeAclsResponse::default()
        })
    };
    if authorizer(&shared.config).is_none() {
        return reject(
            ErrorCode::SecurityDisabled,
            "No Authorizer is configured.".to_owned(),
        );
    }
    if let Err(error) = request.check(Operation::Describe, Resource::CLUSTER) {
        return reject(error, "DESCRIBE on the cluster is not allowed.".to_owned());
    }
    let pattern = (
        requested.resource_type_filter,
        requested.pattern_type_filter,
    );
    let filter =
        match AclFilter::from_numbers(pattern, (requested.operation, requested.permission_type)) {
            Ok(filter) => filter,
            Err(error) => return reject(ErrorCode::InvalidRequest, error.to_string()),
        };
    let filter = AclFilter {
        name: requested.resource_name_filter.as_deref(),
        principal: requested.principal_filter.as_deref(),
        host: requested.host_filter.as_deref(),
        ..filter
    };
    let image = shared.image.load();
    let acls = &image.security_and_quotas().access_control_entries;
    let patterns = filter.group_by_pattern(acls.values().map(|entry| &**entry));
    let resources = patterns
        .into_iter()
        .map(
            |((resource_type, pattern_type, name), entries)| DescribeAclsResource {
                resource_type,
                resource_name: Text::from(name),
                pattern_type,
                acls: entries
                    .into_iter()
                    .map(|entry| AclDescription {
                        principal: entry.principal.clone(),
                        host: entry.host.clone(),
                        operation: entry.operation,
                        permission_type: entry.permission_type,
                    })
                    .collect(),
            },
        );
    request.reply(&DescribeAclsResponse {
        error_message: None,
        resources: resources.collect(),
        ..DescribeAclsResponse::default()
    })
}
