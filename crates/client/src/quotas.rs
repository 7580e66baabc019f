//! Quotas: which are set, and changes of them.

use protocol::messages::alter_client_quotas::request::{EntityData, EntryData};
use protocol::messages::alter_client_quotas::{AlterClientQuotasRequest, OpData};
use protocol::messages::describe_client_quotas::DescribeClientQuotasRequest;

use crate::admin::check;
use crate::{ClientError, Cluster};

/// Kinds and names; none is the default of the kind.
type Entity = Vec<(String, Option<String>)>;

/// One quota that is set.
pub struct Quota {
    pub entity: Entity,
    pub key: String,
    pub value: f64,
}

/// A new value of a quota, or its removal.
pub struct QuotaChange {
    pub key: &'static str,
    pub value: Option<f64>,
}

impl Cluster {
    /// All quotas, sorted by entity.
    pub fn quotas(&mut self) -> Result<Vec<Quota>, ClientError> {
        let request = DescribeClientQuotasRequest::default();
        let answer = self.retrying(|cluster| cluster.call_any(&request, i16::MAX))?;
        let message = answer.error_message.as_deref();
        check("listing quotas".to_owned(), answer.error_code, message)?;
        let mut quotas = Vec::new();
        for entry in answer.entries.iter().flatten() {
            let entity = entry.entity.iter().map(|part| {
                let name = part.entity_name.as_ref().map(ToString::to_string);
                (part.entity_type.to_string(), name)
            });
            let entity: Entity = entity.collect();
            quotas.extend(entry.values.iter().map(|value| Quota {
                entity: entity.clone(),
                key: value.key.to_string(),
                value: value.value,
            }));
        }
        Ok(quotas)
    }

    /// Changes quotas of one entity.
    pub fn alter_quotas(
        &mut self,
        entity: &[(String, Option<String>)],
        changes: Vec<QuotaChange>,
    ) -> Result<(), ClientError> {
        let parts = entity.iter().map(|(kind, name)| EntityData {
            entity_type: kind.into(),
            entity_name: name.as_ref().map(Into::into),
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
        let answer = self.retrying(|cluster| cluster.call_any(&request, i16::MAX))?;
        for entry in &answer.entries {
            let message = entry.error_message.as_deref();
            check("changing quotas".to_owned(), entry.error_code, message)?;
        }
        Ok(())
    }
}
