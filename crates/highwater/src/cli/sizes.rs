//! `highwater topic sizes` and `highwater cluster sizes`: disk usage by topic, partition and log
//! directory.

use client::Cluster;
use serde::Serialize;
use views::sizes;

use super::arguments::{ClusterSizesCommand, TopicSizesCommand};
use super::failure::PARTIAL;
use super::output::{self, Output};
use super::{Failure, humanize};

/// The suffix of the columns that hold byte counts. Tables omit it and add a unit to the values.
const BYTES_SUFFIX: &str = " bytes";

pub(crate) fn topic_sizes(
    command: &TopicSizesCommand,
    cluster: &mut Cluster,
    output: &Output,
) -> Result<(), Failure> {
    let names = (!command.names.is_empty()).then_some(command.names.as_slice());
    if command.partitions {
        let view = sizes::partition_sizes(cluster, names)?;
        let columns = ["topic", "partition", "size bytes", "on disk bytes"];
        return print_report(&view, &columns, &view.partitions, &view.warnings, output);
    }
    let view = sizes::topic_sizes(cluster, names)?;
    let columns = ["topic", "partitions", "size bytes", "on disk bytes"];
    print_report(&view, &columns, &view.topics, &view.warnings, output)
}

pub(crate) fn cluster_sizes(
    command: &ClusterSizesCommand,
    cluster: &mut Cluster,
    output: &Output,
) -> Result<(), Failure> {
    let Some(broker) = command.broker else {
        let columns = [
            "broker",
            "directory",
            "state",
            "replicas",
            "size bytes",
            "free bytes",
            "capacity bytes",
            "used percent",
        ];
        let view = sizes::directory_sizes(cluster)?;
        return print_report(&view, &columns, &view.directories, &view.warnings, output);
    };
    let view = sizes::replica_sizes(cluster, broker)?;
    let columns = ["topic", "partition", "role", "directory", "size bytes"];
    print_report(&view, &columns, &view.replicas, &view.warnings, output)
}

/// Prints `view` as JSON, or its `items` as a table. Returns a partial success if there are gaps.
fn print_report(
    view: &impl Serialize,
    columns: &[&str],
    items: &[impl Serialize],
    gaps: &[String],
    output: &Output,
) -> Result<(), Failure> {
    if output.is_json() {
        output.print_view(view)?;
    } else {
        let mut rows = output::views_to_rows(columns, items);
        for (cell, column) in rows.iter_mut().flat_map(|row| row.iter_mut().zip(columns)) {
            match cell.as_u64() {
                Some(it) if column.ends_with(BYTES_SUFFIX) => *cell = humanize::bytes(it).into(),
                Some(it) if column.ends_with(" percent") => *cell = format!("{it}%").into(),
                _ => {}
            }
        }
        let headings = columns.iter().map(|it| it.trim_end_matches(BYTES_SUFFIX));
        let headings: Vec<&str> = headings.map(|it| it.trim_end_matches(" percent")).collect();
        output.print_rows(&headings, rows)?;
    }
    for gap in gaps {
        output::print_warning(gap);
    }
    match gaps.is_empty() {
        true => Ok(()),
        false => Err(Failure::silent(PARTIAL)),
    }
}
