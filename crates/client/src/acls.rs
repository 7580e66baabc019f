//! Lists, creates and deletes ACLs.

use metadata::records::AccessControlEntryRecord;
use protocol::Text;
use protocol::messages::create_acls::{AclCreation, CreateAclsRequest};
use protocol::messages::delete_acls::{DeleteAclsFilter, DeleteAclsRequest};
use protocol::messages::describe_acls::DescribeAclsRequest;

use crate::admin::{check_error_code, empty_response_error};
use crate::{ClientError, Cluster};

/// The `ANY` wildcard in ACL filters.
const ANY: i8 = 1;

impl Cluster {
    /// Returns all ACLs. Their IDs are left unset, because DescribeAcls does not return them.
    pub fn acls(&mut self) -> Result<Vec<AccessControlEntryRecord>, ClientError> {
        let request = DescribeAclsRequest {
            resource_type_filter: ANY,
            resource_name_filter: None,
            pattern_type_filter: ANY,
            principal_filter: None,
            host_filter: None,
            operation: ANY,
            permission_type: ANY,
        };
        let response = self.with_retries(|cluster| cluster.call_any(&request, i16::MAX))?;
        let message = response.error_message.as_deref();
        check_error_code("listing ACLs".to_owned(), response.error_code, message)?;
        let mut entries = Vec::new();
        for resource in &response.resources {
            entries.extend(resource.acls.iter().map(|acl| AccessControlEntryRecord {
                resource_type: resource.resource_type,
                resource_name: resource.resource_name.clone(),
                pattern_type: resource.pattern_type,
                principal: acl.principal.clone(),
                host: acl.host.clone(),
                operation: acl.operation,
                permission_type: acl.permission_type,
                ..AccessControlEntryRecord::default()
            }));
        }
        Ok(entries)
    }

    /// Creates ACLs. Fails with the error of the first rejected entry.
    pub fn create_acls(&mut self, entries: &[AccessControlEntryRecord]) -> Result<(), ClientError> {
        let creations = entries.iter().map(|entry| AclCreation {
            resource_type: entry.resource_type,
            resource_name: entry.resource_name.clone(),
            resource_pattern_type: entry.pattern_type,
            principal: entry.principal.clone(),
            host: entry.host.clone(),
            operation: entry.operation,
            permission_type: entry.permission_type,
        });
        let request = CreateAclsRequest {
            creations: creations.collect(),
        };
        let response = self.with_retries(|cluster| cluster.call_any(&request, i16::MAX))?;
        for result in &response.results {
            let message = result.error_message.as_deref();
            check_error_code("adding an ACL".to_owned(), result.error_code, message)?;
        }
        Ok(())
    }

    /// Deletes the ACLs that match `entries` exactly, and returns their number.
    pub fn delete_acls(
        &mut self,
        entries: &[AccessControlEntryRecord],
    ) -> Result<usize, ClientError> {
        let some = |text: &Text| Some(text.clone());
        let filters = entries.iter().map(|entry| DeleteAclsFilter {
            resource_type_filter: entry.resource_type,
            resource_name_filter: some(&entry.resource_name),
            pattern_type_filter: entry.pattern_type,
            principal_filter: some(&entry.principal),
            host_filter: some(&entry.host),
            operation: entry.operation,
            permission_type: entry.permission_type,
        });
        let request = DeleteAclsRequest {
            filters: filters.collect(),
        };
        let response = self.with_retries(|cluster| cluster.call_any(&request, i16::MAX))?;
        if response.filter_results.len() != entries.len() {
            return Err(empty_response_error("DeleteAcls"));
        }
        let mut deleted = 0;
        for result in &response.filter_results {
            let message = result.error_message.as_deref();
            check_error_code("removing an ACL".to_owned(), result.error_code, message)?;
            deleted += result.matching_acls.len();
        }
        Ok(deleted)
    }
}
