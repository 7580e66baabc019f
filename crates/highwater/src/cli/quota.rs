//! `highwater quota`: lists, sets and removes client quotas.

use client::{Cluster, EntityPart, QuotaChange};
use serde_json::{Value, json};

use super::Failure;
use super::arguments::{EntityName, QuotaCommand};
use super::output::Output;

pub(crate) fn run(
    command: &QuotaCommand,
    cluster: &mut Cluster,
    output: &Output,
) -> Result<(), Failure> {
    match command {
        QuotaCommand::List => {
            let quotas = cluster.quotas()?.into_iter();
            let rows = quotas.map(|quota| {
                let entity = written(&quota.entity).into();
                vec![entity, quota.key.into(), number(quota.value)]
            });
            output.listing(&["entity", "quota", "value"], rows.collect())
        }
        QuotaCommand::Set {
            entity: EntityName(entity),
            values,
        } => {
            let changes = values.iter().map(|(quota, value)| QuotaChange {
                key: quota.key(),
                value: Some(*value),
            });
            cluster.alter_quotas(entity, changes.collect())?;
            let name = written(entity);
            output.done(&format!("set: {name}"), &json!({"set": name}))
        }
        QuotaCommand::Remove {
            entity: EntityName(entity),
            quotas,
        } => {
            let name = written(entity);
            let known = cluster.quotas()?;
            let mut known = known.iter().filter(|known| written(&known.entity) == name);
            if !known.any(|known| quotas.iter().any(|quota| quota.key() == known.key)) {
                let why = format!("{name} has no such quota");
                return Err(Failure::new(super::failure::REFUSED, why, ""));
            }
            let changes = quotas.iter().map(|quota| QuotaChange {
                key: quota.key(),
                value: None,
            });
            cluster.alter_quotas(entity, changes.collect())?;
            output.done(&format!("removed: {name}"), &json!({"removed": name}))
        }
    }
}

/// Converts a quota value to JSON, as an integer if it is a whole number.
fn number(value: f64) -> Value {
    #[allow(clippy::cast_possible_truncation, reason = "the range is checked")]
    match value.fract() == 0.0 && value.abs() < 1e15 {
        true => (value as i64).into(),
        false => value.into(),
    }
}

/// Formats an entity in command-line syntax, with the user first.
// RENAME written format_entity
fn written(entity: &[EntityPart]) -> String {
    let mut entity: Vec<_> = entity.iter().collect();
    entity.sort_by(|one, other| other.entity_type.cmp(&one.entity_type));
    let parts = entity.into_iter();
    let parts = parts.map(|part| {
        let name = part.name.as_deref().unwrap_or("*");
        format!("{}:{name}", part.entity_type)
    });
    parts.collect::<Vec<_>>().join(",")
}
