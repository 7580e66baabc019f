//! Records denials and administrative changes, both in the audit log and in the node's log.

use std::fmt::{self, Display};

use crate::audit::{AUDIT, AuditLine, Escaped};
use crate::authorizer::Rule;
use crate::requester::Origin;
use crate::resource::{Operation, Resource};

/// The `tracing` target of denials in the node's log.
pub const DENIALS: &str = "authorizer";
/// The `tracing` target of administrative changes in the node's log.
const CHANGES: &str = "admin";
/// Maximum number of changes per request in the node's log. The audit log has all of them.
const LOGGED_CHANGES_MAX: usize = 1_000;

/// One administrative change. Never contains the value of a setting or a secret.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Change {
    action: &'static str,
    resource_type: &'static str,
    name: String,
    details: Vec<(&'static str, String)>,
}

impl Change {
    /// Creates a change such as `delete_topic` of the `TOPIC` named `orders`.
    #[must_use]
    pub fn new(action: &'static str, resource_type: &'static str, name: impl Display) -> Self {
        Self {
            action,
            resource_type,
            name: name.to_string(),
            details: Vec::new(),
        }
    }

    /// Creates a change of a resource that ACLs protect.
    #[must_use]
    pub fn of(action: &'static str, resource: Resource<'_>) -> Self {
        Self::new(action, resource.resource_type.name(), resource.name)
    }

    /// Adds a field.
    #[must_use]
    pub fn with(mut self, field: &'static str, value: impl Display) -> Self {
        self.details.push((field, value.to_string()));
        self
    }

    fn resource(&self) -> String {
        match self.name.as_str() {
            "" => self.resource_type.to_owned(),
            name => format!("{} {name}", self.resource_type),
        }
    }
}

impl Display for Change {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} {}", self.action, Escaped(&self.resource()))?;
        let mut details = self.details.iter();
        details.try_for_each(|(field, value)| write!(f, ", {field} {}", Escaped(value)))
    }
}

impl Origin {
    /// Records changes that have taken effect.
    pub fn record_changes(&self, changes: impl IntoIterator<Item = Change>) {
        self.record("changed", changes);
    }

    /// Records changes that may or may not be committed, because this node lost its leadership or
    /// timed out while writing them.
    pub fn record_unconfirmed_changes(&self, changes: impl IntoIterator<Item = Change>) {
        self.record("change_unconfirmed", changes);
    }

    fn record(&self, event: &'static str, changes: impl IntoIterator<Item = Change>) {
        let (principal, host) = (Escaped(&self.client.principal), Escaped(&self.client.host));
        let request = self.request;
        let mut count = 0;
        for change in changes {
            let resource = change.resource();
            let mut fields: Vec<(_, &dyn Display)> = vec![
                ("request", &request),
                ("action", &change.action),
                ("resource", &resource),
                ("resources", &change.name),
            ];
            for (field, value) in &change.details {
                fields.push((field, value));
            }
            self.audit(event, &fields);
            count += 1;
            if count <= LOGGED_CHANGES_MAX {
                tracing::info!(target: CHANGES, %principal, %host, %request, "{event}: {change}");
            }
        }
        if count > LOGGED_CHANGES_MAX {
            tracing::info!(
                target: CHANGES, %principal, %host, %request,
                "{event}: {} more changes are listed only in the audit log (highwater.audit.log)",
                count - LOGGED_CHANGES_MAX
            );
        }
    }

    pub(crate) fn record_denial(
        &self,
        operation: Operation,
        resource: Resource<'_>,
        rule: Rule<'_>,
    ) {
        let request = self.request;
        let fields: [(_, &dyn Display); 4] = [
            ("request", &request),
            ("operation", &operation),
            ("resource", &resource),
            ("rule", &rule),
        ];
        self.audit("denied", &fields);
        let (principal, host) = (Escaped(&self.client.principal), Escaped(&self.client.host));
        tracing::info!(
            target: DENIALS, %principal, %host, %request,
            "denied {operation} on {}: {}", Escaped(&resource), Escaped(&rule)
        );
    }

    fn audit(&self, event: &'static str, fields: &[(&'static str, &dyn Display)]) {
        let client = &self.client;
        tracing::info!(target: AUDIT, "{}", AuditLine { event, client, fields });
    }
}
