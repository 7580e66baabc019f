//! CreateAcls (30) and DeleteAcls (31).

use std::sync::Arc;

use authorizer_core::{
    AclFilter, Operation, UnknownFilter, decide_create_acls, decide_delete_acls,
};
use controller_core::random_topic_id;
use metadata::Record;
use metadata::records::AccessControlEntryRecord;
use protocol::messages::create_acls::{AclCreationResult, CreateAclsRequest, CreateAclsResponse};
use protocol::messages::delete_acls::request::DeleteAclsFilter;
use protocol::messages::delete_acls::response::{DeleteAclsFilterResult, DeleteAclsMatchingAcl};
use protocol::messages::delete_acls::{DeleteAclsRequest, DeleteAclsResponse};
use protocol::{ErrorCode, Text};

use crate::error_map::ToErrorCode;
use crate::job::{Decide, DecisionContext, Outcome, RequiredPermission};

const NO_AUTHORIZER: &str = "No Authorizer is configured.";

impl Decide for CreateAclsRequest {
    const REQUIRED_PERMISSION: RequiredPermission = RequiredPermission::Cluster(Operation::Alter);

    fn decide(&self, _version: i16, context: &DecisionContext<'_>) -> Outcome<CreateAclsResponse> {
        if context.authorizer.is_none() {
            return Outcome::without_records(self.error_response(ErrorCode::SecurityDisabled));
        }
        let entries = self.creations.iter().map(|creation| {
            let mut id = [0; 16];
            context.entropy.fill(&mut id);
            AccessControlEntryRecord {
                id: random_topic_id(id),
                resource_type: creation.resource_type,
                resource_name: creation.resource_name.detached(),
                pattern_type: creation.resource_pattern_type,
                principal: creation.principal.detached(),
                host: creation.host.detached(),
                operation: creation.operation,
                permission_type: creation.permission_type,
            }
        });
        let entries: Vec<_> = entries.collect();
        let (mut records, outcome) = decide_create_acls(context.image, &entries);
        let rejections = entries.iter().zip(&outcome).map(|(entry, result)| {
            let record = result.is_ok().then(|| Record::from(entry.clone()))?;
            context.store.rejection_reason(&[record])
        });
        let rejections: Vec<Option<String>> = rejections.collect();
        let is_rejected = |record: &Record| {
            let mut pairs = entries.iter().zip(&rejections);
            pairs.any(|(entry, rejection)| {
                rejection.is_some()
                    && matches!(record, Record::AccessControlEntry(it) if it.id == entry.id)
            })
        };
        if rejections.iter().any(Option::is_some) {
            records.retain(|record| !is_rejected(record));
        }
        let results = outcome.into_iter().zip(rejections);
        let results = results.map(|(result, rejection)| {
            let (code, message) = match (result, rejection) {
                (Ok(()), None) => (ErrorCode::None, None),
                (Ok(()), Some(reason)) => (ErrorCode::InvalidRequest, Some(reason)),
                (Err(error), _) => (error.error_code(), Some(error.to_string())),
            };
            AclCreationResult {
                error_code: code.code(),
                error_message: message.map(Into::into),
            }
        });
        let response = CreateAclsResponse {
            results: results.collect(),
            ..CreateAclsResponse::default()
        };
        Outcome::new(records, response)
    }

    fn error_response(&self, error: ErrorCode) -> CreateAclsResponse {
        let result = AclCreationResult {
            error_code: error.code(),
            error_message: error_message(error),
        };
        CreateAclsResponse {
            results: vec![result; self.creations.len()],
            ..CreateAclsResponse::default()
        }
    }
}

fn error_message(error: ErrorCode) -> Option<Text> {
    (error == ErrorCode::SecurityDisabled).then(|| NO_AUTHORIZER.into())
}

fn parse_filter(request: &DeleteAclsFilter) -> Result<AclFilter<'_>, UnknownFilter> {
    let pattern = (request.resource_type_filter, request.pattern_type_filter);
    let filter = AclFilter::from_numbers(pattern, (request.operation, request.permission_type))?;
    Ok(AclFilter {
        name: request.resource_name_filter.as_deref(),
        principal: request.principal_filter.as_deref(),
        host: request.host_filter.as_deref(),
        ..filter
    })
}

fn matching_acl(entry: &Arc<AccessControlEntryRecord>) -> DeleteAclsMatchingAcl {
    DeleteAclsMatchingAcl {
        error_code: ErrorCode::None.code(),
        error_message: None,
        resource_type: entry.resource_type,
        resource_name: entry.resource_name.clone(),
        pattern_type: entry.pattern_type,
        principal: entry.principal.clone(),
        host: entry.host.clone(),
        operation: entry.operation,
        permission_type: entry.permission_type,
    }
}

impl Decide for DeleteAclsRequest {
    const REQUIRED_PERMISSION: RequiredPermission = RequiredPermission::Cluster(Operation::Alter);

    fn decide(&self, _version: i16, context: &DecisionContext<'_>) -> Outcome<DeleteAclsResponse> {
        if context.authorizer.is_none() {
            return Outcome::without_records(self.error_response(ErrorCode::SecurityDisabled));
        }
        let filters: Vec<_> = self.filters.iter().map(parse_filter).collect();
        let valid_filters: Vec<_> = filters.iter().flatten().cloned().collect();
        let (records, outcome) = match decide_delete_acls(context.image, &valid_filters) {
            Ok(deletion) => deletion,
            Err(error) => {
                let mut rejection = self.error_response(ErrorCode::InvalidRequest);
                for result in &mut rejection.filter_results {
                    result.error_message = Some(error.to_string().into());
                }
                return Outcome::without_records(rejection);
            }
        };
        let mut matches = outcome.into_iter();
        let filter_results = filters.iter().map(|filter| match filter {
            Ok(_) => DeleteAclsFilterResult {
                error_message: None,
                matching_acls: matches.next().iter().flatten().map(matching_acl).collect(),
                ..DeleteAclsFilterResult::default()
            },
            Err(error) => DeleteAclsFilterResult {
                error_code: ErrorCode::InvalidRequest.code(),
                error_message: Some(error.to_string().into()),
                ..DeleteAclsFilterResult::default()
            },
        });
        let response = DeleteAclsResponse {
            filter_results: filter_results.collect(),
            ..DeleteAclsResponse::default()
        };
        Outcome::new(records, response)
    }

    fn error_response(&self, error: ErrorCode) -> DeleteAclsResponse {
        let result = DeleteAclsFilterResult {
            error_code: error.code(),
            error_message: error_message(error),
            ..DeleteAclsFilterResult::default()
        };
        DeleteAclsResponse {
            filter_results: vec![result; self.filters.len()],
            ..DeleteAclsResponse::default()
        }
    }
}
