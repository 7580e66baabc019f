//! Describes and alters client quotas.

use protocol::messages::alter_client_quotas::request::{EntityData, EntryData};
use protocol::messages::alter_client_quotas::{AlterClientQuotasRequest, OpData};
use protocol::messages::describe_client_quotas::DescribeClientQuotasRequest;

use crate::admin::check_error_code;
use crate::{ClientError, Cluster};

/// One component of a quota entity: a user, a client ID or an IP address.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct EntityPart {
    pub entity_type: String,
    /// `None` for the default of the entity type.
    pub name: Option<String>,
}

/// One configured quota of an entity.
#[derive(Clone, Debug)]
pub struct Quota {
    pub entity: Vec<EntityPart>,
    pub key: String,
    pub value: f64,
}

/// Sets a quota, or removes it if `value` is `None`.
pub struct QuotaChange {
    pub key: &'static str,
    pub value: Option<f64>,
}

impl Cluster {
    /// Returns all quotas, in the order of the broker's response.
    pub fn quotas(&mut self) -> Result<Vec<Quota>, ClientError> {
        let request = DescribeClientQuotasRequest::default();
        let response = self.with_retries(|cluster| cluster.call_any(&request, i16::MAX))?;
        let message = response.error_message.as_deref();
        check_error_code("listing quotas".to_owned(), response.error_code, message)?;
        let mut quotas = Vec::new();
        for entry in response.entries.iter().flatten() {
            let entity = entry.entity.iter().map(|part| EntityPart {
                entity_type: part.entity_type.to_string(),
                name: part.entity_name.as_ref().map(ToString::to_string),
            });
            let entity: Vec<EntityPart> = entity.collect();
            quotas.extend(entry.values.iter().map(|value| Quota {
                entity: entity.clone(),
                key: value.key.to_string(),
                value: value.value,
            }));
        }
        Ok(quotas)
    }

    /// Sets or removes quotas of one entity.
    pub fn alter_quotas(
        &mut self,
        entity: &[EntityPart],
        changes: Vec<QuotaChange>,
    ) -> Result<(), ClientError> {
        let parts = entity.iter().map(|part| EntityData {
            entity_type: part.entity_type.as_str().into(),
            entity_name: part.name.as_ref().map(Into::into),
        });
        let ops = changes.into_iter().map(|change| OpData {
            key: change.key.into(),
            value: change.value.unwrap_or_default(),
            remove: change.value.is_none(),
        });
        let request = AlterClientQuotasRequest {
            entries: vec![EntryData {
                entity: parts.collect(),
                ops: ops.collect(),
            }],
            validate_only: false,
        };
        let response = self.with_retries(|cluster| cluster.call_any(&request, i16::MAX))?;
        for entry in &response.entries {
            let message = entry.error_message.as_deref();
            check_error_code("changing quotas".to_owned(), entry.error_code, message)?;
        }
        Ok(())
    }
}
