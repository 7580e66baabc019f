//! The public interfaces of a release: commands, flags, settings, metrics, API versions and routes.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt::Write as _;
use std::path::Path;

use protocol::messages::api_versions::ApiVersionsRequest;

use super::{V0_3, is_at_least, read, routes, write};
use crate::Failure;
use crate::clients::wire::Connection;
use crate::harness::brokers::{Broker, BrokerKind};
use crate::harness::process::Run;

type ListEntriesFn = fn(&BrokerKind) -> Result<BTreeSet<String>, Failure>;

const ROUTES_FILE: &str = "routes.txt";

/// For each interface list: its file name, the function that records it, and the function that
/// returns the current entries. The current entries may be a superset of the recorded ones.
const INTERFACE_LISTS: [(&str, ListEntriesFn, ListEntriesFn); 5] = [
    ("commands.txt", commands, commands),
    ("settings.txt", settings, mentioned_settings),
    ("metrics.txt", metrics, mentioned_metrics),
    (
        "requests.txt",
        supported_api_versions,
        supported_api_versions,
    ),
    (ROUTES_FILE, routes::list, routes::list),
];

pub(super) fn record(kind: &BrokerKind, dir: &Path) -> Result<(), Failure> {
    for (file, source, _) in INTERFACE_LISTS {
        let mut text = String::new();
        for line in source(kind)? {
            let _ = writeln!(text, "{line}");
        }
        write(&dir.join(file), &text)?;
    }
    Ok(())
}

/// Returns the entries that a binary offers, for each of [`INTERFACE_LISTS`].
pub(super) fn current(kind: &BrokerKind) -> Result<Vec<BTreeSet<String>>, Failure> {
    INTERFACE_LISTS
        .iter()
        .map(|(_, _, source)| source(kind))
        .collect()
}

/// Checks that every interface of the release still exists.
pub(super) fn check(current: &[BTreeSet<String>], release: &Path) -> Result<(), Failure> {
    let mut missing = Vec::new();
    for ((file, ..), now) in INTERFACE_LISTS.into_iter().zip(current) {
        if file == ROUTES_FILE && !is_at_least(release, V0_3) {
            continue;
        }
        let before = read(&release.join(file))?;
        missing.extend(
            before
                .lines()
                .filter(|line| !now.contains(*line))
                .map(str::to_owned),
        );
    }
    match missing.is_empty() {
        true => Ok(()),
        false => Err(format!("no longer offered:\n{}", missing.join("\n"))),
    }
}

fn cli_output(kind: &BrokerKind, arguments: &[&str]) -> Result<String, Failure> {
    let BrokerKind::Highwater(program) = kind else {
        return Err("only Highwater's own releases are recorded".to_owned());
    };
    Ok(Run::new(program)
        .args(arguments)
        .output()?
        .require_success()?
        .text())
}

/// Returns every command and flag in the help output.
fn commands(kind: &BrokerKind) -> Result<BTreeSet<String>, Failure> {
    let mut entries = BTreeSet::new();
    let mut pending: Vec<Vec<String>> = vec![Vec::new()];
    while let Some(command) = pending.pop() {
        let mut arguments: Vec<&str> = command.iter().map(String::as_str).collect();
        arguments.push("--help");
        let help = cli_output(kind, &arguments)?;
        let name = command.join(" ");
        let mut in_commands = false;
        for line in help.lines() {
            if !line.starts_with(' ') {
                in_commands = line == "Commands:";
            } else if in_commands && line.starts_with("  ") && !line.starts_with("   ") {
                let next = line.split_whitespace().next().unwrap_or_default();
                if next != "help" {
                    pending.push([&command[..], &[next.to_owned()]].concat());
                }
            } else if line.trim_start().starts_with('-') {
                let flags = line
                    .split_whitespace()
                    .take_while(|word| word.starts_with('-'));
                entries.extend(flags.map(|flag| format!("{name} {}", flag.trim_end_matches(','))));
            }
        }
        entries.insert(name);
    }
    Ok(entries)
}

/// Returns the setting names in the tables and lists of `docs config`.
fn settings(kind: &BrokerKind) -> Result<BTreeSet<String>, Failure> {
    let page = cli_output(kind, &["docs", "config"])?;
    let items = page.lines().filter(|line| line.starts_with("- "));
    let mut keys = first_column(&page);
    keys.extend(
        items
            .flat_map(backquoted_strings)
            .filter(|name| name.contains('.')),
    );
    Ok(keys)
}

fn metrics(kind: &BrokerKind) -> Result<BTreeSet<String>, Failure> {
    Ok(first_column(&cli_output(kind, &["docs", "metrics"])?))
}

fn first_column(tables: &str) -> BTreeSet<String> {
    let rows = tables.lines().filter_map(|line| line.strip_prefix("| `"));
    let names = rows.filter_map(|row| row.split('`').next());
    names.map(str::to_owned).collect()
}

fn mentioned_settings(kind: &BrokerKind) -> Result<BTreeSet<String>, Failure> {
    Ok(backquoted_strings(&cli_output(kind, &["docs", "config"])?))
}

/// Returns metric names both with and without their labels, because a metric may gain labelled
/// series in addition to the unlabelled one.
fn mentioned_metrics(kind: &BrokerKind) -> Result<BTreeSet<String>, Failure> {
    let mut names = backquoted_strings(&cli_output(kind, &["docs", "metrics"])?);
    let bare: Vec<String> = names
        .iter()
        .filter_map(|name| name.split_once(' '))
        .map(|(name, _)| name.to_owned())
        .collect();
    names.extend(bare);
    Ok(names)
}

fn backquoted_strings(page: &str) -> BTreeSet<String> {
    let lines = page
        .lines()
        .flat_map(|line| line.split('`').skip(1).step_by(2));
    lines.map(str::to_owned).collect()
}

fn supported_api_versions(kind: &BrokerKind) -> Result<BTreeSet<String>, Failure> {
    let broker = Broker::start(kind.clone(), &[])?;
    let mut connection = Connection::open(&broker.bootstrap())?;
    let response = connection.call(2, &ApiVersionsRequest::default())?;
    if response.api_keys.is_empty() {
        return Err(format!(
            "no requests are listed: error {}",
            response.error_code
        ));
    }
    let mut entries = BTreeMap::new();
    for api in &response.api_keys {
        entries.insert(api.api_key, api.min_version..=api.max_version);
    }
    let versions = entries.into_iter().flat_map(|(key, versions)| {
        versions.map(move |version| format!("request {key} version {version}"))
    });
    Ok(versions.collect())
}
