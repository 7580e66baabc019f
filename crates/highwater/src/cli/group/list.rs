//! `highwater group list`: shows every group with its total lag.

use client::{ClientError, Cluster, ListedGroup};
use serde_json::{Value, json};

use super::figures::Figures;
use super::report::{Content, Report, escape_controls};
use crate::cli::humanize;
use crate::cli::output::{self, Output};

struct Row<'a> {
    group: &'a ListedGroup,
    figures: Figures,
    is_partial: bool,
}

pub(super) fn build_report(cluster: &mut Cluster, output: &Output) -> Result<Report, ClientError> {
    let listing = cluster.list_available_groups()?;
    let lags = cluster.lag_of_groups(&listing.groups)?;
    let rows = listing.groups.iter().map(|group| {
        let lag = lags.get(&group.name).and_then(|lag| lag.as_ref().ok());
        Row {
            group,
            figures: lag.map(Figures::of_group).unwrap_or_default(),
            is_partial: lag.is_none_or(|lag| lag.is_partial()),
        }
    });
    let rows: Vec<Row> = rows.collect();
    let content = match output.is_json() {
        true => Content::Json(rows.iter().map(convert_to_json).collect()),
        false => Content::Text(format_table(&rows)),
    };
    let mut warnings = Vec::new();
    if listing.offline_partitions > 0 {
        let partitions = humanize::count(listing.offline_partitions, "offline partition");
        warnings.push(format!(
            "some groups may be missing: __consumer_offsets has {partitions}"
        ));
    }
    let mut errors = lags.values().filter_map(|lag| lag.as_ref().err());
    if let Some(first) = errors.next() {
        let groups = humanize::count(errors.count() + 1, "group");
        warnings.push(format!("the lag of {groups} is unknown: {first}"));
    }
    Ok(Report {
        content,
        warnings,
        omissions: listing.failures,
    })
}

fn convert_to_json(row: &Row) -> Value {
    row.figures.add_to_json(json!({
        "group": row.group.name,
        "state": row.group.state,
        "type": row.group.kind,
        "coordinator": row.group.coordinator,
        "lag_is_partial": row.is_partial,
    }))
}

fn format_table(rows: &[Row]) -> String {
    let shows_lost = rows.iter().any(|row| row.figures.has_lost_records());
    let mut columns = vec!["group", "state", "type", "coordinator"];
    columns.extend(Figures::columns(shows_lost));
    let cells = rows.iter().map(|Row { group, figures, .. }| {
        let mut cells: Vec<Value> = vec![
            escape_controls(&group.name).into(),
            group.state.as_str().into(),
            group.kind.as_str().into(),
            group.coordinator.into(),
        ];
        cells.extend(figures.cells(shows_lost));
        cells
    });
    output::format_table(&columns, &cells.collect::<Vec<_>>())
}
