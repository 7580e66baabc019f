//! `highwater group list`: shows every group with its total lag.

use client::{ClientError, Cluster};
use serde_json::Value;
use views::group::{GroupSummary, LagFigures, measure_lag};

use super::report::{Content, Report, escape_controls};
use crate::cli::output::{self, Output};

pub(super) fn build_report(cluster: &mut Cluster, output: &Output) -> Result<Report, ClientError> {
    let listing = cluster.list_available_groups()?;
    let list = measure_lag(cluster, listing, None)?;
    let content = match output.is_json() {
        true => Content::Json(views::to_json(&list.groups)),
        false => Content::Text(format_table(&list.groups)),
    };
    Ok(Report {
        content,
        warnings: list.warnings,
        omissions: list.omissions,
    })
}

fn format_table(rows: &[GroupSummary]) -> String {
    let shows_lost = rows.iter().any(|row| row.figures.has_lost_records());
    let mut columns = vec!["group", "state", "type", "coordinator"];
    columns.extend(LagFigures::columns(shows_lost));
    let cells = rows.iter().map(|group| {
        let mut cells: Vec<Value> = vec![
            escape_controls(&group.group).into(),
            group.state.as_str().into(),
            group.kind.as_str().into(),
            group.coordinator.into(),
        ];
        cells.extend(group.figures.cells(shows_lost));
        cells
    });
    output::format_table(&columns, &cells.collect::<Vec<_>>())
}
