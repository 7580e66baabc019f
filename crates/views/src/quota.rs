//! Lists client quotas.

use client::{Cluster, EntityPart};
use schemars::JsonSchema;
use serde::Serialize;
use serde_json::Value;

use crate::Failure;

/// One quota of a user, client ID or IP address.
#[derive(Clone, Debug, Serialize, JsonSchema)]
pub struct ClientQuota {
    /// The entity, such as `user:alice,client-id:app`. The name `*` stands for the default.
    pub entity: String,
    /// The quota's key, such as `producer_byte_rate`.
    pub quota: String,
    #[schemars(with = "f64")]
    pub value: Value,
}

pub fn list(cluster: &mut Cluster) -> Result<Vec<ClientQuota>, Failure> {
    let quotas = cluster.quotas()?.into_iter().map(|quota| ClientQuota {
        entity: format_entity(&quota.entity),
        quota: quota.key,
        value: number_to_json(quota.value),
    });
    Ok(quotas.collect())
}

/// Converts a quota value to JSON, as an integer if it is a whole number.
fn number_to_json(value: f64) -> Value {
    #[allow(clippy::cast_possible_truncation, reason = "the range is checked")]
    match value.fract() == 0.0 && value.abs() < 1e15 {
        true => (value as i64).into(),
        false => value.into(),
    }
}

/// Formats an entity in command-line syntax, with the user first.
pub fn format_entity(entity: &[EntityPart]) -> String {
    let mut entity: Vec<_> = entity.iter().collect();
    entity.sort_by(|one, other| other.entity_type.cmp(&one.entity_type));
    let parts = entity.into_iter();
    let parts = parts.map(|part| {
        let name = part.name.as_deref().unwrap_or("*");
        format!("{}:{name}", part.entity_type)
    });
    parts.collect::<Vec<_>>().join(",")
}
