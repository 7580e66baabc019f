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
                let entity = format_entity(&quota.entity).into();
                vec![entity, quota.key.into(), number_to_json(quota.value)]
            });
            output.print_rows(&["entity", "quota", "value"], rows.collect())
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
            let name = format_entity(entity);
            output.print_result(&format!("set: {name}"), &json!({"set": name}))
        }
        QuotaCommand::Remove {
            entity: EntityName(entity),
            quotas,
        } => {
            let name = format_entity(entity);
            let existing = cluster.quotas()?;
            let mut existing = existing
                .iter()
                .filter(|existing| format_entity(&existing.entity) == name);
            if !existing.any(|existing| quotas.iter().any(|quota| quota.key() == existing.key)) {
                let reason = format!("{name} has no such quota");
                return Err(Failure::new(super::failure::REJECTED, reason, ""));
            }
            let changes = quotas.iter().map(|quota| QuotaChange {
                key: quota.key(),
                value: None,
            });
            cluster.alter_quotas(entity, changes.collect())?;
            output.print_result(&format!("removed: {name}"), &json!({"removed": name}))
        }
    }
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
fn format_entity(entity: &[EntityPart]) -> String {
    let mut entity: Vec<_> = entity.iter().collect();
    entity.sort_by(|one, other| other.entity_type.cmp(&one.entity_type));
    let parts = entity.into_iter();
    let parts = parts.map(|part| {
        let name = part.name.as_deref().unwrap_or("*");
        format!("{}:{name}", part.entity_type)
    });
    parts.collect::<Vec<_>>().join(",")
}
