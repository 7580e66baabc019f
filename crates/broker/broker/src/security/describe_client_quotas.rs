//! Handles DescribeClientQuotas.

use environment::Reply;
use protocol::messages::describe_client_quotas::{
    DescribeClientQuotasRequest, DescribeClientQuotasResponse, EntityData, EntryData, ValueData,
};
use protocol::{ErrorCode, Text};
use quota_core::{QuotaFilter, QuotaFilterError};
use replicas::runtime::context::Context;
use replicas::runtime::shared::Shared;

use crate::api::access::{Operation, Resource};
use crate::api::request::Request;

pub(crate) fn describe_client_quotas(
    shared: &Shared,
    _: &mut Context<'_>,
    request: &Request<'_>,
    body: DescribeClientQuotasRequest,
) -> Reply {
    let reject = |error: ErrorCode, message: &str| {
        request.reply(&DescribeClientQuotasResponse {
            error_code: error.code(),
            error_message: Some(message.into()),
            entries: None,
            ..DescribeClientQuotasResponse::default()
        })
    };
    if let Err(error) = request.check(Operation::DescribeConfigs, Resource::CLUSTER) {
        return reject(error, error.name());
    }
    let filter = match parse_filter(&body) {
        Ok(filter) => filter,
        Err(error) => return reject(error_code(&error), &error.to_string()),
    };
    let image = shared.image.load();
    let mut entries: Vec<EntryData> = Vec::new();
    let mut last = None;
    // The map is sorted, so the quotas of an entity are adjacent.
    for ((entity, key), value) in image.security_and_quotas().client_quotas.iter() {
        if !filter.matches(entity) {
            continue;
        }
        if last.replace(entity) != Some(entity) {
            let parts = entity.iter().map(|(kind, name)| EntityData {
                entity_type: (&**kind).into(),
                entity_name: name.as_deref().map(Text::from),
            });
            entries.push(EntryData {
                entity: parts.collect(),
                values: Vec::new(),
            });
        }
        if let Some(entry) = entries.last_mut() {
            let key = (&**key).into();
            entry.values.push(ValueData { key, value: *value });
        }
    }
    request.reply(&DescribeClientQuotasResponse {
        error_message: None,
        entries: Some(entries),
        ..DescribeClientQuotasResponse::default()
    })
}

fn parse_filter(body: &DescribeClientQuotasRequest) -> Result<QuotaFilter, QuotaFilterError> {
    let mut filter = QuotaFilter::new(body.strict);
    for component in &body.components {
        let name = component.r#match.as_deref();
        filter.add(&component.entity_type, component.match_type, name)?;
    }
    filter.check()?;
    Ok(filter)
}

fn error_code(error: &QuotaFilterError) -> ErrorCode {
    match error {
        QuotaFilterError::UnknownEntityType(_) => ErrorCode::UnsupportedVersion,
        _ => ErrorCode::InvalidRequest,
    }
}
