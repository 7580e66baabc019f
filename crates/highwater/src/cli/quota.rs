//! `highwater quota`: lists, sets and removes client quotas.

use client::{Cluster, QuotaChange};
use serde_json::json;
use views::quota::format_entity;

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
            let quotas = views::quota::list(cluster)?;
            if output.is_json() {
                return output.print_view(&quotas);
            }
            let rows = quotas
                .into_iter()
                .map(|it| vec![it.entity.into(), it.quota.into(), it.value]);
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
