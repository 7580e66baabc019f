//! AlterClientQuotas (49).

use std::collections::BTreeMap;

use authorizer_core::Operation;
use metadata::QuotaEntity;
use protocol::messages::alter_client_quotas::request::EntityData as EntityComponent;
use protocol::messages::alter_client_quotas::response::{EntityData, EntryData};
use protocol::messages::alter_client_quotas::{
    AlterClientQuotasRequest, AlterClientQuotasResponse,
};
use protocol::{ErrorCode, Text};
use quota_core::{AlterQuotaError, QuotaAlteration, decide_alter_client_quotas};

use crate::error_map::ToErrorCode;
use crate::job::{Decide, DecisionContext, Outcome, RequiredPermission};

impl ToErrorCode for AlterQuotaError {
    fn error_code(&self) -> ErrorCode {
        match self {
            Self::TooMany(_) => ErrorCode::PolicyViolation,
            _ => ErrorCode::InvalidRequest,
        }
    }
}

/// Converts the entity in a request. As in Kafka, the last name wins if an entity type is repeated.
fn to_quota_entity(components: &[EntityComponent]) -> QuotaEntity {
    let parts = components.iter().map(|part| {
        let name = part.entity_name.as_deref().map(Into::into);
        (part.entity_type.as_str().into(), name)
    });
    let parts: BTreeMap<_, _> = parts.collect();
    parts.into_iter().collect()
}

fn result_entry(entity: &QuotaEntity, error: ErrorCode, message: Option<Text>) -> EntryData {
    let parts = entity.iter().map(|(kind, name)| EntityData {
        entity_type: (&**kind).into(),
        entity_name: name.as_deref().map(Text::from),
    });
    EntryData {
        error_code: error.code(),
        error_message: message,
        entity: parts.collect(),
    }
}

impl Decide for AlterClientQuotasRequest {
    const REQUIRED_PERMISSION: RequiredPermission =
        RequiredPermission::Cluster(Operation::AlterConfigs);

    fn decide(
        &self,
        _version: i16,
        context: &DecisionContext<'_>,
    ) -> Outcome<AlterClientQuotasResponse> {
        let alterations = self.entries.iter().map(|entry| {
            let values = entry.ops.iter();
            let values =
                values.map(|op| (op.key.as_str().into(), (!op.remove).then_some(op.value)));
            QuotaAlteration {
                entity: to_quota_entity(&entry.entity),
                values: values.collect(),
            }
        });
        let alterations: Vec<_> = alterations.collect();
        let (mut records, results) = decide_alter_client_quotas(context.image, &alterations);
        if self.validate_only {
            records.clear();
        }
        let entries = results.iter().map(|(entity, outcome)| match outcome {
            Ok(()) => result_entry(entity, ErrorCode::None, None),
            Err(error) => result_entry(entity, error.error_code(), Some(error.to_string().into())),
        });
        let response = AlterClientQuotasResponse {
            entries: entries.collect(),
            ..AlterClientQuotasResponse::default()
        };
        Outcome::new(records, response)
    }

    fn error_response(&self, error: ErrorCode) -> AlterClientQuotasResponse {
        reject_all_entries(self, error, error.name())
    }
}

fn reject_all_entries(
    request: &AlterClientQuotasRequest,
    error: ErrorCode,
    message: &str,
) -> AlterClientQuotasResponse {
    let entries = request.entries.iter();
    let entries = entries
        .map(|entry| result_entry(&to_quota_entity(&entry.entity), error, Some(message.into())));
    AlterClientQuotasResponse {
        entries: entries.collect(),
        ..AlterClientQuotasResponse::default()
    }
}
