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
    const NEEDS: RequiredPermission = RequiredPermission::Cluster(Operation::Alter);

    // RENAME local asked creation
    // RENAME local refusals rejections
    // RENAME local refusal rejection
    // RENAME local answer result
    // RENAME local is_refused is_rejected
    // RENAME local refused pairs
    // RENAME local why reason
    fn decide(&self, _version: i16, context: &DecisionContext<'_>) -> Outcome<CreateAclsResponse> {
        if context.authorizer.is_none() {
            return Outcome::without_records(self.error_response(ErrorCode::SecurityDisabled));
        }
        let entries = self.creations.iter().map(|asked| {
            let mut id = [0; 16];
            context.entropy.fill(&mut id);
            AccessControlEntryRecord {
                id: random_topic_id(id),
                resource_type: asked.resource_type,
                resource_name: asked.resource_name.detached(),
                pattern_type: asked.resource_pattern_type,
                principal: asked.principal.detached(),
                host: asked.host.detached(),
                operation: asked.operation,
                permission_type: asked.permission_type,
            }
        });
        let entries: Vec<_> = entries.collect();
        let (mut records, outcome) = decide_create_acls(context.image, &entries);
        let refusals = entries.iter().zip(&outcome).map(|(entry, answer)| {
            let record = answer.is_ok().then(|| Record::from(entry.clone()))?;
            context.store.rejection_reason(&[record])
        });
        let refusals: Vec<Option<String>> = refusals.collect();
        let is_refused = |record: &Record| {
            let mut refused = entries.iter().zip(&refusals);
            refused.any(|(entry, refusal)| {
                refusal.is_some()
                    && matches!(record, Record::AccessControlEntry(it) if it.id == entry.id)
            })
        };
        if refusals.iter().any(Option::is_some) {
            records.retain(|record| !is_refused(record));
        }
        let results = outcome.into_iter().zip(refusals);
        let results = results.map(|(answer, refusal)| {
            let (code, message) = match (answer, refusal) {
                (Ok(()), None) => (ErrorCode::None, None),
                (Ok(()), Some(why)) => (ErrorCode::InvalidRequest, Some(why)),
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

    // RENAME local refused result
    fn error_response(&self, error: ErrorCode) -> CreateAclsResponse {
        let refused = AclCreationResult {
            error_code: error.code(),
            error_message: error_message(error),
        };
        CreateAclsResponse {
            results: vec![refused; self.creations.len()],
            ..CreateAclsResponse::default()
        }
    }
}

fn error_message(error: ErrorCode) -> Option<Text> {
    (error == ErrorCode::SecurityDisabled).then(|| NO_AUTHORIZER.into())
}

// RENAME filter parse_filter
fn filter(request: &DeleteAclsFilter) -> Result<AclFilter<'_>, UnknownFilter> {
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
    const NEEDS: RequiredPermission = RequiredPermission::Cluster(Operation::Alter);

    // RENAME local known valid_filters
    // RENAME local refused rejection
    // RENAME local answers matches
    fn decide(&self, _version: i16, context: &DecisionContext<'_>) -> Outcome<DeleteAclsResponse> {
        if context.authorizer.is_none() {
            return Outcome::without_records(self.error_response(ErrorCode::SecurityDisabled));
        }
        let filters: Vec<_> = self.filters.iter().map(filter).collect();
        let known: Vec<_> = filters.iter().flatten().cloned().collect();
        let (records, outcome) = match decide_delete_acls(context.image, &known) {
            Ok(deletion) => deletion,
            Err(error) => {
                let mut refused = self.error_response(ErrorCode::InvalidRequest);
                for result in &mut refused.filter_results {
                    result.error_message = Some(error.to_string().into());
                }
                return Outcome::without_records(refused);
            }
        };
        let mut answers = outcome.into_iter();
        let filter_results = filters.iter().map(|filter| match filter {
            Ok(_) => DeleteAclsFilterResult {
                error_message: None,
                matching_acls: answers.next().iter().flatten().map(matching_acl).collect(),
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

    // RENAME local refused result
    fn error_response(&self, error: ErrorCode) -> DeleteAclsResponse {
        let refused = DeleteAclsFilterResult {
            error_code: error.code(),
            error_message: error_message(error),
            ..DeleteAclsFilterResult::default()
        };
        DeleteAclsResponse {
            filter_results: vec![refused; self.filters.len()],
            ..DeleteAclsResponse::default()
        }
    }
}
